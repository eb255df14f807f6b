"""A Delta table in a bucket: appends, merges, compaction and time travel."""

import json
import sys

import pytest

import installed
import page
import pypi
from databases import must
from programs import each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

SMALL = {"spark.ui.enabled": "false", "spark.sql.shuffle.partitions": 2, "spark.databricks.delta.snapshotPartitions": 2,
         "spark.driver.host": "127.0.0.1", "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1"}
TABLE = "delta.`s3a://lake/orders`"


@pytest.fixture(scope="module")
def python():
    return pypi.install(f"pyspark=={page.version('Spark')}", python=sys.executable) / "python"


@pytest.fixture(scope="module")
def jars():
    return ",".join(map(str, installed.jars(*page.packages("Spark")).glob("*.jar")))


def test_each_version_of_a_table_stays(python, jars, cluster, programs):
    must(cluster, "fs", "mkdir", "-p", "/buckets/lake")
    settings = " ".join(f"--conf {name}={value}" for name, value in (page.settings("Spark") | SMALL).items())
    programs.environment |= {"PYSPARK_PYTHON": str(python), "PYSPARK_SUBMIT_ARGS": f"--jars {jars} {settings} pyspark-shell"}
    ask = programs.client(python, installed.PYTHON_SOURCES / "spark_sql.py")

    def sql(statement):
        answer = ask(statement)
        assert answer.startswith("["), answer
        return json.loads(answer)

    def totals(version=""):
        return sql(f"SELECT count(*), sum(amount) FROM {TABLE} {version}")

    sql(f"CREATE TABLE {TABLE} USING delta AS SELECT id, 1 AS amount FROM range(1000)")
    for node in each_node_killed(cluster):
        rows = 1000 * (node + 2)
        sql(f"MERGE INTO {TABLE} old USING (SELECT id, 1 AS amount FROM range({rows})) new ON old.id = new.id "
            "WHEN MATCHED THEN UPDATE SET amount = old.amount + 1 WHEN NOT MATCHED THEN INSERT *")
        assert totals() == [[rows, sum(range(1000, rows + 1, 1000))]]
    sql(f"OPTIMIZE {TABLE}")
    assert totals() == [[4000, 10000]]
    assert totals("VERSION AS OF 1") == [[2000, 3000]]
