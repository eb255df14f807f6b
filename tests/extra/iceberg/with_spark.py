"""Run by test_iceberg_clients.py, in the Python that has Spark. Both append and delete, and must then read the same rows."""

import concurrent.futures
import itertools
import os
import sys
import threading

import psycopg
from pyspark.sql import SparkSession

spark = (SparkSession.builder.master("local[1]").config("spark.jars", sys.argv[1]).config("spark.ui.enabled", "false")
         .config("spark.driver.extraJavaOptions", "-XX:TieredStopAtLevel=1").config("spark.sql.shuffle.partitions", "1")
         .config("spark.sql.extensions", "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions")
         .config("spark.sql.catalog.here", "org.apache.iceberg.spark.SparkCatalog")
         .config("spark.sql.catalog.here.type", "rest").config("spark.sql.catalog.here.cache-enabled", "false")
         .config("spark.sql.catalog.here.uri", os.environ["PYICEBERG_CATALOG__HERE__URI"])
         .config("spark.sql.defaultCatalog", "here").getOrCreate())
spark.sparkContext.setLogLevel("OFF")
connection = psycopg.connect(os.environ["SQL_URLS"].split()[1], autocommit=True)


def in_sql(text):
    cursor = connection.execute(text)
    return cursor.description and cursor.fetchall()


def in_spark(text):
    return [tuple(row) for row in spark.sql(text).collect()]


def in_both(query):
    rows = in_spark(query)
    assert in_sql(query) == rows, query
    return rows


class Writer:
    """Appends rows in threes, and deletes the second of each. It knows which rows are there, and which may be."""

    def __init__(self, name, run, is_in_doubt):
        self.name, self.run, self.is_in_doubt = name, run, is_in_doubt
        self.present, self.doubtful, self.commits = set(), set(), 0

    def attempt(self, text, numbers, change):
        rows = {(self.name, n) for n in numbers}
        try:
            self.run(text)
            change(rows)
            self.commits += 1
        except Exception as error:
            print(f"{self.name}: {str(error).strip()[:300]!r}", flush=True)
            self.doubtful |= rows if self.is_in_doubt(error) else set()

    def step(self, number):
        numbers = range(3 * number, 3 * number + 3)
        self.attempt("INSERT INTO public.shared VALUES " + ", ".join(f"('{self.name}', {n})" for n in numbers), numbers,
                     self.present.update)
        self.attempt(f"DELETE FROM public.shared WHERE writer = '{self.name}' AND n = {numbers[1]}", [numbers[1]],
                     self.present.difference_update)


in_sql("CREATE TABLE shared (writer text NOT NULL, n smallint) WITH (format = 'iceberg')")
in_spark("ALTER TABLE public.shared SET TBLPROPERTIES ('commit.retry.num-retries' = '20')")
ours = Writer("sql", in_sql, lambda error: error.sqlstate in (None, "40003"))
theirs = Writer("spark", in_spark, lambda error: "CommitStateUnknown" in str(error))
ended = threading.Event()


def write_in_sql():
    for number in itertools.takewhile(lambda _: not ended.wait(1), itertools.count()):
        ours.step(number)


with concurrent.futures.ThreadPoolExecutor() as pool:
    beside = pool.submit(write_in_sql)
    try:
        for step in range(12):
            if step == 3:
                print("kill a node", flush=True)
            if step == 6:
                in_spark("ALTER TABLE public.shared SET TBLPROPERTIES ('write.delete.mode' = 'merge-on-read')")
            theirs.step(step)
    finally:
        ended.set()
    beside.result()
found, doubtful = in_both("SELECT * FROM public.shared ORDER BY 1, 2"), ours.doubtful | theirs.doubtful
assert len(set(found)) == len(found) and set(found) - doubtful == (ours.present | theirs.present) - doubtful
print(f"{ours.commits} commits of SQL, {theirs.commits} of Spark, {len(found)} rows, {len(doubtful)} in doubt")
assert min(ours.commits, theirs.commits) >= 12

in_spark("CREATE NAMESPACE lake")
in_spark("CREATE TABLE lake.marked TBLPROPERTIES ('write.delete.mode' = 'merge-on-read', 'write.update.mode' = 'merge-on-read') "
         "AS SELECT id, CAST(id / 4 AS decimal(9, 2)) AS price FROM range(1000)")
in_spark("DELETE FROM lake.marked WHERE id % 10 = 3")
in_spark("UPDATE lake.marked SET price = 0 WHERE id < 5")
assert in_spark("SELECT count(*) > 0 FROM lake.marked.delete_files") == [(True,)]
assert in_both("SELECT count(*), max(id), sum(price) FROM lake.marked")[0][0] == 900
connection.execute("BEGIN; DELETE FROM lake.marked WHERE id = 500")
in_spark("DELETE FROM lake.marked WHERE id = 501")
try:
    connection.execute("COMMIT")
    raise AssertionError("the rewritten file has brought a deleted row back")
except psycopg.errors.SerializationFailure:
    in_sql("DELETE FROM lake.marked WHERE id = 500")
assert len(in_both("SELECT * FROM lake.marked ORDER BY id")) == 898
in_spark("CALL system.rewrite_manifests('lake.marked')")
in_spark("CALL system.expire_snapshots('lake.marked', TIMESTAMP '2100-01-01 00:00:00')")
in_spark("ALTER TABLE lake.marked ALTER COLUMN price TYPE decimal(20, 2)")
in_sql("INSERT INTO lake.marked VALUES (-1, 1e15)")
assert len(in_both("SELECT * FROM lake.marked WHERE price > 200 ORDER BY id")) == 180

in_sql("""CREATE TABLE lake.types WITH (format = 'iceberg') AS SELECT n, n::bigint * n AS long, n % 3 = 0 AS flag,
          (n / 7.0)::float8 AS double, (n / 4.0)::real AS single, (n / 4.0)::numeric(8, 2) AS narrow,
          (n * 1e20)::numeric(38, 4) AS wide, nullif(md5(n::text), md5('7')) AS "a text", md5(n::text)::bytea AS bytes,
          md5(n::text)::uuid AS id, date '1969-01-01' + n AS day, timestamp '2027-01-01' + n * interval '1 s' AS at,
          ARRAY[n, NULL] AS list FROM generate_series(1, 50000) AS n""")
in_spark("INSERT INTO lake.types SELECT * FROM lake.types WHERE n < 100")
for columns in "n, long, flag, double, single * 4, narrow, wide, bytes, day, at", "n, CAST(id AS varchar(36)), list":
    assert len(in_both(f"SELECT {columns} FROM lake.types WHERE n < 100 OR n > 49990 ORDER BY n")) == 208
assert in_spark("SELECT count(`a text`) FROM lake.types") == [(50_097,)]

in_spark("CREATE TABLE lake.orc TBLPROPERTIES ('write.format.default' = 'orc') AS SELECT 1 AS n")
try:
    in_sql("TABLE lake.orc")
    raise AssertionError("ORC was read")
except psycopg.errors.FeatureNotSupported as refusal:
    assert "ORC" in str(refusal)
in_spark("DROP TABLE lake.orc PURGE")
