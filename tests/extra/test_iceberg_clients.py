"""pyiceberg and Spark use the tables of our SQL, and pyiceberg's own tests of catalogs run. Opt-in:

  ASTERISM_ICEBERG_PYTHON  a Python with pyiceberg[pyarrow,pyiceberg-core], pyspark 4.0, psycopg and pytest; for pyiceberg's
                           tests also with pytest-lazy-fixtures, boto3, moto, sqlalchemy and thrift
  ASTERISM_PYICEBERG       a checkout of github.com/apache/iceberg-python, of the same version
  ASTERISM_ICEBERG_JARS    a folder with iceberg-spark-runtime-4.0_2.13 and iceberg-aws-bundle
"""

import os
import pathlib
import re
import subprocess

import pytest

from emergency import wait_until_all_are_up

pytestmark = pytest.mark.extra(seconds=450, prints=True)

PROGRAMS = pathlib.Path(__file__).with_name("iceberg")


def variable(name):
    return os.environ.get(name) or pytest.skip(f"{name} is not set")


def environment(cluster):
    """No client searches for a key or a region."""
    node = cluster.nodes[0]
    catalog = f"http://{node['address']}:{node['iceberg']}"
    return {**os.environ, "AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": "any",
            "AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL": f"http://{node['address']}:{node['s3']}",
            "PYICEBERG_CATALOG__HERE__URI": catalog, "PYICEBERG_TEST_CATALOG": "here", "PYTHONDONTWRITEBYTECODE": "1",
            "PYICEBERG_CATALOG__HERE__SUPPORTS_NESTED_NAMESPACES": "false", "SPARK_LOCAL_IP": "127.0.0.1",
            "SQL_URLS": " ".join(f"postgresql://u@{each['address']}:{each['sql']}/d" for each in cluster.nodes)}


def run_pytest(cluster, *arguments, cwd=None):
    return subprocess.run([variable("ASTERISM_ICEBERG_PYTHON"), "-m", "pytest", "-q", "-p", "no:cacheprovider", *arguments],
                          env=environment(cluster), cwd=cwd, text=True, stdout=subprocess.PIPE, timeout=900)


def test_pyiceberg_and_sql_share_tables(cluster):
    done = run_pytest(cluster, "--noconftest", "--tb=short", PROGRAMS / "with_pyiceberg.py")
    assert done.returncode == 0, done.stdout


def test_the_catalog_passes_pyicebergs_tests(cluster):
    """Its other catalogs are left out. A namespace has one level here."""
    done = run_pytest(cluster, "tests/integration/test_catalog.py", "-k", "rest_test_catalog", "--disable-warnings",
                      cwd=variable("ASTERISM_PYICEBERG"))
    assert done.returncode == 0, done.stdout
    passed, left_out = re.search(r"(\d+) passed, (\d+) skipped", done.stdout).groups()
    print(f"{passed} of pyiceberg's tests pass")
    assert int(left_out) == 2, "only those of nested namespaces"


def test_spark_and_sql_write_one_table_while_a_node_is_killed(cluster, tmp_path):
    python = variable("ASTERISM_ICEBERG_PYTHON")
    jars = ",".join(map(str, pathlib.Path(variable("ASTERISM_ICEBERG_JARS")).glob("*.jar")))
    with subprocess.Popen([python, PROGRAMS / "with_spark.py", jars], env={**environment(cluster), "PYSPARK_PYTHON": python},
                          cwd=tmp_path, text=True, stdout=subprocess.PIPE) as program:
        for line in program.stdout:
            print(line, end="")
            if line == "kill a node\n":
                cluster.kill(2)
    assert program.returncode == 0
    cluster.start(2)
    wait_until_all_are_up(cluster)
