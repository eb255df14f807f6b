"""Run by test_iceberg_clients.py, in the Python that has pyiceberg."""

import datetime
import decimal
import os
import uuid

import psycopg
import pyarrow as pa
import pyarrow.parquet
import pytest
from psycopg import errors
from pyiceberg.catalog import load_catalog
from pyiceberg.transforms import BucketTransform, IdentityTransform
from pyiceberg.types import DoubleType, LongType, StringType

catalog = load_catalog("here")
connection = psycopg.connect(os.environ["SQL_URLS"].split()[1], autocommit=True)


def sql(text):
    cursor = connection.execute(text)
    return cursor.description and cursor.fetchall()


def rows(table, **scan):
    return sorted((tuple(row.values()) for row in catalog.load_table(table).scan(**scan).to_arrow().to_pylist()), key=repr)


def test_each_reads_and_writes_all_types_of_the_other():
    row = (1, 2, 3, True, 1.5, 2.5, decimal.Decimal("-1.25"), decimal.Decimal("1e25"), "é", b"\0", uuid.UUID(int=7),
           datetime.date(1969, 1, 2), datetime.datetime(2027, 1, 2, 3),
           datetime.datetime(2027, 1, 2, tzinfo=datetime.timezone.utc), [1, None])
    sql("""CREATE TABLE types (a smallint NOT NULL, b int, c bigint, d boolean, e real, f float8, g numeric(8, 2),
           h numeric(38, 3), "I i" text, j bytea, k uuid, l date, m timestamp, n timestamptz, o int[])
           WITH (format = 'iceberg')""")
    connection.execute(f"INSERT INTO types VALUES ({', '.join(['%s'] * len(row))})", row)
    assert rows("public.types") == [row]
    for condition, count in [("g == '-1.25'", 1), ("g > '0.00'", 0), ("l < '1970-01-01'", 1), ("c > 3", 0), ("b IS NULL", 0)]:
        assert len(list(catalog.load_table("public.types").scan(row_filter=condition).plan_files())) == count, condition
    table = catalog.load_table("public.types")
    sql("CREATE TABLE listed WITH (format = 'iceberg') AS SELECT 1 AS n")
    assert len(catalog.load_table("public.listed").inspect.entries()) == 1
    table.append(table.scan().to_arrow().cast(table.schema().as_arrow()))
    assert sql("TABLE types") == [row, row]
    assert sql("SELECT count(*) FROM types WHERE g = -1.25 AND h > 1 AND l < '1970-01-01' AND m > '2027-01-01'") == [(2,)]
    assert sql("SELECT count(*) FROM types WHERE g > -1.25") == [(0,)]


def test_changes_of_both_and_earlier_snapshots():
    catalog.create_namespace("shop")
    some = pa.table({"n": pa.array(range(6), pa.int32()), "word": list("abcdef")})
    with catalog.create_table_transaction("shop.staged", some.schema) as staged:
        staged.append(some)
    catalog.rename_table("shop.staged", "shop.words")
    sql("UPDATE shop.words SET word = upper(word) WHERE n < 2")
    table = catalog.load_table("shop.words")
    table.delete("n == 5")
    with table.update_schema() as schema:
        schema.update_column("n", LongType()).rename_column("word", "name")
    table.update_schema().add_column("word", DoubleType()).commit()
    sql("INSERT INTO shop.words VALUES (5000000000, 'g', 0.5)")
    sql("DELETE FROM shop.words WHERE name = 'c'")
    expected = [(0, "A", None), (1, "B", None), (3, "d", None), (4, "e", None), (5_000_000_000, "g", 0.5)]
    assert sql("TABLE shop.words ORDER BY n") == rows("shop.words") == expected
    assert len(rows("shop.words", snapshot_id=table.snapshots()[0].snapshot_id)) == 6
    for n in range(20):
        sql(f"INSERT INTO shop.words VALUES ({-n})")
    assert len(rows("shop.words")) == 25 and len(catalog.load_table("shop.words").inspect.manifests()) < 20
    sql("TRUNCATE shop.words")
    assert rows("shop.words") == []


def test_a_partitioned_table_is_only_read():
    some = pa.table({"n": range(100), "kind": ["a", "b"] * 50})
    table = catalog.create_table("public.parts", some.schema)
    with table.update_spec() as spec:
        spec.add_field("kind", IdentityTransform()).add_field("n", BucketTransform(3), "bucket")
    table.append(some)
    table.update_schema().add_column("more", StringType()).commit()
    assert sql("SELECT kind, sum(n), count(more) FROM parts GROUP BY 1 ORDER BY 1") == [("a", 2450, 0), ("b", 2500, 0)]
    assert "6, of which 3 are skipped" in str(sql("EXPLAIN ANALYZE SELECT n FROM parts WHERE kind = 'a'"))
    with pytest.raises(errors.FeatureNotSupported, match="partition spec"):
        sql("DELETE FROM parts")


def test_a_file_without_field_ids_is_refused():
    some = pa.table({"n": [1]})
    table = catalog.create_table("public.adopted", some.schema)
    with table.io.new_output(table.location() + "/data/1.parquet").create() as file:
        pyarrow.parquet.write_table(some, file)
    table.add_files([table.location() + "/data/1.parquet"])
    with pytest.raises(errors.FeatureNotSupported, match="1.parquet.*field ids"):
        sql("TABLE adopted")
