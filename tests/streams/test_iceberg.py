"""Iceberg tables in SQL, and their REST catalog. These need DuckDB's library.

Other writers: tests/extra/test_iceberg_clients.py"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import socket
import threading

import psycopg
import pytest
import requests
from psycopg import errors

from cluster import OTHER_PORT_OFFSET, Cluster, command, peak_resident_mb, wait_until
from emergency import must, wait_until_all_are_up
from s3 import PASSWORD, Endpoint, guarded_cluster, keys
from stalls import measured
from views import Sql, produce

pytestmark = pytest.mark.long(seconds=260)

ICEBERG = "WITH (format = 'iceberg')"


@pytest.fixture
def sql(cluster):
    with Sql(cluster) as connection:
        yield connection


def rest(cluster, method, path, body=None, node=0, **more):
    address = f"http://{cluster.nodes[node]['address']}:{cluster.nodes[node]['iceberg']}"
    return requests.request(method, f"{address}/v1/{path}", json=body, timeout=90, **more)


def metadata(cluster, table):
    answer = rest(cluster, "GET", f"namespaces/public/tables/{table}")
    assert answer.status_code == 200, answer.text
    return answer.json()["metadata"]


def commit(cluster, table, *updates, requirements=(), **more):
    return rest(cluster, "POST", f"namespaces/public/tables/{table}", {"requirements": requirements, "updates": updates}, **more)


def change_fields(cluster, table, change):
    now = metadata(cluster, table)
    fields = change(next(each for each in now["schemas"] if each["schema-id"] == now["current-schema-id"])["fields"])
    return commit(cluster, table, {"action": "add-schema", "schema": {"type": "struct", "fields": fields}},
                  {"action": "set-current-schema", "schema-id": -1})


def store_fields(cluster, table, change):
    """Gives the table a schema behind the catalog's back, as an earlier release would have accepted it."""
    now = metadata(cluster, table)
    number = max(each["schema-id"] for each in now["schemas"]) + 1
    fields = change(next(each for each in now["schemas"] if each["schema-id"] == now["current-schema-id"])["fields"])
    now["schemas"].append({"type": "struct", "schema-id": number, "fields": fields})
    now |= {"current-schema-id": number, "last-column-id": max(each["id"] for each in fields)}
    folder, name = now["location"].removeprefix("s3://iceberg/"), f"{number}000-stored.metadata.json"
    s3 = Endpoint(cluster).boto()
    s3.put_object(Bucket="iceberg", Key=f"{folder}/metadata/{name}", Body=json.dumps(now))
    s3.put_object(Bucket="iceberg", Key=f"{folder}/_head/{name}", Body=b"")


def await_compaction(cluster, table):
    wait_until(lambda: metadata(cluster, table)["snapshots"][-1]["summary"]["operation"] == "replace", 60, "compaction",
               every=0.5)


def stored_texts(sql, table, column):
    """The column as the table's current files have it."""
    texts = []
    for location, in sql(f"SELECT DISTINCT _file FROM {table}"):
        path = location.replace("s3://", "/buckets/")
        sql(f"CREATE TABLE one_file ({column} text) WITH (file = '{path}', format = 'parquet')")
        texts += [text for text, in sql("TABLE one_file")]
        sql("DROP TABLE one_file")
    return collections.Counter(texts)


def objects(cluster, location):
    return keys(Endpoint(cluster).boto(), "iceberg", Prefix=location.removeprefix("s3://iceberg/") + "/")


def data_files(cluster, table):
    return [key for key in objects(cluster, metadata(cluster, table)["location"]) if key.endswith(".parquet")]


def test_rows_are_written_at_one_node_and_read_at_the_others(cluster, sql):
    sql(f"CREATE TABLE sales (item int NOT NULL, price numeric(8, 2) DEFAULT 1.5) {ICEBERG}")
    assert sql("TABLE sales") == []
    assert sql("INSERT INTO sales (item) VALUES (1) RETURNING price::text") == [("1.50",)]
    sql("INSERT INTO sales SELECT n % 10, n / 4.0 FROM generate_series(1, 1000) AS n")
    with sql.connection.cursor().copy("COPY sales FROM STDIN") as copy:
        copy.write("7\t0.25\n8\t\\N\n")
    with Sql(cluster, 1) as second, Sql(cluster, 2) as third:
        assert second("SELECT count(*), count(price), sum(price)::text FROM sales") == [(1003, 1002, "125126.75")]
        assert second.connection.execute("UPDATE sales SET price = price + 1 WHERE item = 7").rowcount == 101
        assert third.connection.execute("DELETE FROM sales WHERE item < (SELECT max(item) - 2 FROM sales)").rowcount == 701
        third(f"CREATE TABLE sevens {ICEBERG} AS SELECT * FROM sales WHERE item = 7")
    assert sql("SELECT count(*), sum(price)::text FROM sevens") == [(101, "12651.25")]
    sql("TRUNCATE sales; INSERT INTO sales VALUES (3, 3)")
    assert sql("SELECT item, _pos, _file LIKE 's3://iceberg/sales-%' FROM sales") == [(3, 0, True)]
    assert metadata(cluster, "sales")["snapshots"][-1]["summary"]["total-records"] == "1"
    location = metadata(cluster, "sales")["location"]
    sql("DROP TABLE sales")
    assert objects(cluster, location) == []


def test_every_type_and_name_comes_back(sql):
    definition = """a boolean, b smallint, c int, d bigint, e real, f float8, g numeric(38, 10), "it's" varchar(5), "É" text,
                    "é" bytea, k uuid, l date, m timestamp(3), n timestamptz, o jsonb, p int[], q text[], r numeric(4, 1)[]"""
    values = """(true, -32768, 1, -9223372036854775808, 'NaN', '-0', -1e27, 'abc', repeat('é', 500), '\\x00ff',
                 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'infinity', '1969-12-31 23:59:59.9996', '2024-03-31 01:30+02',
                 '{"b": [1.0], "a": null}', '{1,NULL}', '{}', '{1.25}')"""
    for table, options in ("plain_types", ""), ("types", ICEBERG):
        sql(f"CREATE TABLE {table} ({definition}) {options}")
        sql(f"INSERT INTO {table} VALUES {values}; INSERT INTO {table} DEFAULT VALUES; INSERT INTO {table} (c) VALUES (9)")
        sql(f"DELETE FROM {table} WHERE c = 9")

    def texts(table):
        with sql.connection.cursor().copy(f"COPY (SELECT * FROM {table} ORDER BY a) TO STDOUT") as copy:
            return b"".join(map(bytes, copy))
    assert texts("types") == texts("plain_types")


@pytest.mark.parametrize("statement, error, words", [
    (f"CREATE TABLE u (a int PRIMARY KEY) {ICEBERG}", errors.FeatureNotSupported, "primary key"),
    (f"CREATE TABLE u (a numeric) {ICEBERG}", errors.FeatureNotSupported, r"numeric\(18, 2\)"),
    (f"CREATE TABLE u (a interval) {ICEBERG}", errors.FeatureNotSupported, "interval"),
    (f"CREATE TABLE u (_pos int) {ICEBERG}", errors.DuplicateColumn, "_pos"),
    ("CREATE TABLE u (a int) WITH (format = 'iceberg', file = '/u')", errors.InvalidParameterValue, "file"),
    (f"CREATE TABLE u {ICEBERG} AS SELECT 1 / (600000 - n) AS a FROM generate_series(1, 600000) AS n", errors.DivisionByZero, ""),
    (f"CREATE TABLE kept (a int) {ICEBERG}", errors.DuplicateTable, "kept"),
    ("CREATE MATERIALIZED VIEW u AS TABLE kept", errors.FeatureNotSupported, "Iceberg"),
    ("SELECT * FROM changes(kept)", errors.WrongObjectType, "kept"),
    ("ALTER TABLE kept ADD c int", errors.FeatureNotSupported, "kept"),
    ("INSERT INTO kept VALUES (2), (NULL)", errors.NotNullViolation, "kept"),
    ("INSERT INTO kept VALUES (2, 'NaN')", errors.NumericValueOutOfRange, "NaN"),
    ("INSERT INTO kept (_pos) VALUES (2)", errors.UndefinedColumn, "_pos"),
    ("INSERT INTO kept SELECT 1 / (600000 - n) FROM generate_series(1, 600000) AS n", errors.DivisionByZero, ""),
    ("INSERT INTO kept VALUES (2); TABLE kept", errors.FeatureNotSupported, "cannot read"),
    ("INSERT INTO kept VALUES (2); TRUNCATE kept", errors.FeatureNotSupported, "cannot read"),
    ("INSERT INTO kept VALUES (2); INSERT INTO plain VALUES (2)", errors.FeatureNotSupported, "no other table"),
    ("INSERT INTO plain VALUES (2); INSERT INTO kept VALUES (2)", errors.FeatureNotSupported, "no other table"),
    ("BEGIN; INSERT INTO kept VALUES (2); SAVEPOINT s", errors.FeatureNotSupported, "savepoints"),
    ("BEGIN; SAVEPOINT s; INSERT INTO kept VALUES (2)", errors.FeatureNotSupported, "savepoints")])
def test_a_refused_statement_leaves_no_row_and_no_file(cluster, sql, statement, error, words):
    sql(f"CREATE TABLE IF NOT EXISTS kept (a int NOT NULL, b numeric(3)) {ICEBERG}; CREATE TABLE IF NOT EXISTS plain (a int)")
    with pytest.raises(error, match=words):
        sql(statement)
    sql("ROLLBACK")
    assert sql("TABLE kept") == sql("TABLE plain") == []
    s3 = Endpoint(cluster).boto()
    wait_until(lambda: not data_files(cluster, "kept") + keys(s3, "iceberg", Prefix="u-"), 60, "the files to go", every=0.1)


def test_a_transaction_is_one_snapshot_and_repeats_its_reads(cluster, sql):
    with Sql(cluster, 1) as other:
        sql(f"BEGIN; CREATE TABLE days (day int) {ICEBERG}; INSERT INTO days VALUES (1), (2); COMMIT")
        other("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE days")
        sql("BEGIN; DELETE FROM days WHERE day = 1")
        sql.connection.cursor().executemany("INSERT INTO days VALUES (%s)", [(3,), (4,)])
        sql("COMMIT")
        assert other("TABLE days ORDER BY 1") == [(1,), (2,)]
        other("COMMIT; BEGIN; DELETE FROM days; ROLLBACK")
        assert other("TABLE days ORDER BY 1") == [(2,), (3,), (4,)]
        assert [each["summary"]["operation"] for each in metadata(cluster, "days")["snapshots"]] == ["append", "overwrite"]

        sql("BEGIN; UPDATE days SET day = 20 WHERE day = 2")
        other("DELETE FROM days WHERE day = 3")
        with pytest.raises(errors.SerializationFailure):
            sql("COMMIT")
        assert sql("TABLE days ORDER BY 1") == [(2,), (4,)]
        location = metadata(cluster, "days")["location"]
        sql("BEGIN; DROP TABLE days; ROLLBACK")
        assert objects(cluster, location)
        sql("BEGIN; DROP TABLE days; COMMIT")
        assert not objects(cluster, location)


def test_a_large_insert_becomes_files_that_all_nodes_scan_or_skip(sql):
    sql(f"CREATE TABLE numbers (n bigint, digest varchar(32)) {ICEBERG}")
    sql("""INSERT INTO numbers SELECT n, md5(n::text) FROM generate_series(1, 800000) AS half,
           unnest(ARRAY[2 * half - 1, 2 * half]) AS n""")

    def plan(condition):
        return "\n".join(line for line, in sql(f"EXPLAIN ANALYZE SELECT count(*), max(digest) FROM numbers WHERE {condition}"))
    assert "4, of which 0 are skipped" in plan("n > 0") and plan("n > 0").count("splits=") == 3
    assert "decoded=0" in plan("n > 0") and "aggregated=0" not in plan("n > 0")
    assert "4, of which 3 are skipped" in plan("n BETWEEN 600000 AND 600010")
    assert "4, of which 4 are skipped" in plan("digest IS NULL OR digest > 'g'")
    untouched = sql("SELECT DISTINCT _file FROM numbers WHERE n < 9")
    sql("DELETE FROM numbers WHERE n = 700000")
    assert sql("SELECT DISTINCT _file FROM numbers WHERE n < 9") == untouched
    assert sql("SELECT count(*), sum(n) FROM numbers") == [(1_599_999, 800_000 * 1_600_001 - 700_000)]


def test_queries_over_ten_times_the_memory_end_and_hold_up_no_ping(tmp_path):
    memory_mib, rows = 64, 660_000
    cluster = Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, memory=memory_mib)
    with cluster, Sql(cluster) as sql:
        sql(f"CREATE TABLE wide (n int, body text) {ICEBERG}")
        # Each row has 1 KiB, and no two are equal.
        for first in range(0, rows, rows // 66):
            sql(f"INSERT INTO wide SELECT n, repeat(md5(n::text), 32) FROM generate_series({first + 1}, {first + rows // 66}) n")
    # The rows of a write wait beside the budget, so the peak is that of a new process.
    with cluster, Sql(cluster) as sql:
        with measured(cluster, "queries over 640 MiB") as waits:
            assert sql("SELECT sum(length(body)) FROM wide") == [(rows * 1024,)]
            assert sql("SELECT count(*), max(c) FROM (SELECT count(*) c FROM wide GROUP BY body) g") == [(rows, 1)]
        assert waits[0] < 100
        assert peak_resident_mb(cluster.nodes[0]["pid"]) < memory_mib + 128


def test_small_files_are_compacted_and_only_those_of_expired_snapshots_are_removed(cluster, sql):
    sql("CREATE TABLE small (n int) WITH (format = 'iceberg', history = '0 s')")
    stranger = metadata(cluster, "small")["location"].removeprefix("s3://iceberg/") + "/data/uncommitted.parquet"
    Endpoint(cluster).boto().put_object(Bucket="iceberg", Key=stranger, Body=b"of another writer")
    for n in range(40):
        sql("INSERT INTO small VALUES (%s)", n)

    def is_tidy():
        now = metadata(cluster, "small")
        return len(now["snapshots"]) == 1 and len(data_files(cluster, "small")) - 1 == int(
            now["snapshots"][0]["summary"]["total-data-files"]) < 8
    wait_until(is_tidy, 120, "compaction and expiry", every=0.5)
    assert stranger in data_files(cluster, "small")
    assert sql("TABLE small ORDER BY 1") == [(n,) for n in range(40)]


def test_compaction_waits_for_an_update_and_history_can_be_shortened(cluster, sql):
    def files():
        return int(metadata(cluster, "busy")["snapshots"][-1]["summary"]["total-data-files"])

    def add_small_files(table):
        for n in range(10):
            other(f"INSERT INTO {table} VALUES ({n})")

    sql(f"CREATE TABLE busy {ICEBERG} AS SELECT -1 AS n")
    sql(f"CREATE TABLE calm (n int) {ICEBERG}")
    with Sql(cluster, 1) as other, sql.connection.transaction():
        sql("UPDATE busy SET n = -2")
        add_small_files("busy")
        # One node tends its tables in the order of their names.
        add_small_files("calm")
        wait_until(lambda: len(other("SELECT DISTINCT _file FROM calm")) < 8, 60, "the other table's compaction", every=0.5)
        assert files() == 11
    wait_until(lambda: files() == 1, 60, "compaction", every=0.5)
    assert sql("SELECT min(n), count(*) FROM busy") == [(-2, 11)]

    sql("TRUNCATE busy")
    sql("ALTER TABLE busy SET (history = '0 s', compaction = false)")
    wait_until(lambda: not data_files(cluster, "busy"), 60, "the removal of the files", every=0.5)
    sql("ALTER TABLE busy RESET (history)")
    assert metadata(cluster, "busy")["properties"] == {"asterism.compaction": "false"}
    for change, error in [("SET (format = 'csv')", errors.InvalidParameterValue), ("ADD m int", errors.FeatureNotSupported),
                          ("SET (history = '1 year')", errors.InvalidParameterValue)]:
        with pytest.raises(error):
            sql(f"ALTER TABLE busy {change}")
    with pytest.raises(errors.ActiveSqlTransaction), sql.connection.transaction():
        sql("ALTER TABLE busy RESET (compaction)")


def test_a_replaced_file_is_an_error_and_an_earlier_pointer_brings_the_table_back(cluster, sql):
    s3 = Endpoint(cluster).boto()
    sql(f"CREATE TABLE mended {ICEBERG} AS SELECT 1 AS n")
    intact = rest(cluster, "GET", "namespaces/public/tables/mended").json()["metadata-location"].removeprefix("s3://iceberg/")
    (first,) = data_files(cluster, "mended")
    sql("INSERT INTO mended SELECT generate_series(2, 1000)")
    (second,) = set(data_files(cluster, "mended")) - {first}
    s3.copy_object(Bucket="iceberg", Key=second, CopySource=f"iceberg/{first}")
    with pytest.raises(errors.DataCorrupted, match="manifest"):
        sql("SELECT sum(n) FROM mended")
    s3.put_object(Bucket="iceberg", Key=intact.replace("/metadata/", "/_head/"), Body=b"")
    sql("INSERT INTO mended VALUES (7)")
    assert sql("TABLE mended ORDER BY 1") == [(1,), (7,)]


def test_a_table_stays_writable_while_a_view_writes_to_it(cluster, sql):
    sql("CREATE TABLE beats (n int) WITH (topic = 'beats')")
    sql("CREATE MATERIALIZED VIEW keeping WITH (iceberg = 'heard') AS SELECT n FROM beats")
    with pytest.raises(errors.DependentObjectsStillExist, match="keeping"):
        sql("DROP TABLE heard")
    assert not rest(cluster, "DELETE", "namespaces/public/tables/heard").ok
    by_n = {"action": "add-spec", "spec": {"fields": [{"source-id": 1, "field-id": 1000, "name": "n", "transform": "identity"}]}}
    assert "keeping" in commit(cluster, "heard", by_n).json()["error"]["message"]
    sql("DROP MATERIALIZED VIEW keeping")
    assert commit(cluster, "heard", by_n).ok
    sql("DROP TABLE heard")


def test_the_first_query_of_a_node_that_starts_succeeds(cluster, sql):
    def connected():
        with contextlib.suppress(psycopg.OperationalError):
            return Sql(cluster, 1)

    sql(f"CREATE TABLE early {ICEBERG} AS SELECT 1 AS n")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        for _ in range(3):
            cluster.kill(1)
            starting = pool.submit(cluster.start, 1)
            with wait_until(connected, 60, "the port", every=0.001) as first:
                assert first("TABLE early") == [(1,)]
            starting.result()
    wait_until_all_are_up(cluster)


def test_no_commit_is_lost_among_writers_on_all_nodes_while_one_is_killed(cluster, sql):
    sql(f"CREATE TABLE ledger (writer int, n int) {ICEBERG}; INSERT INTO ledger VALUES (-1, 0)")
    outcomes, stop = collections.defaultdict(list), threading.Event()

    def write(writer):
        with Sql(cluster, writer % 3) as own:
            for n in itertools.takewhile(lambda _: not stop.is_set() and not own.connection.closed, itertools.count()):
                row = (writer, n) if n % 2 else None
                try:
                    own(f"INSERT INTO ledger VALUES {row}" if row else "UPDATE ledger SET n = n + 1 WHERE writer = -1")
                    outcomes["done"].append(row)
                except psycopg.Error as error:
                    outcomes["unknown" if error.sqlstate in (None, "40003") else "failed"].append(row)

    def wait_for_commits():
        wanted = len(outcomes["done"]) + 20
        wait_until(lambda: len(outcomes["done"]) >= wanted, 180, "commits")
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        writers = [pool.submit(write, writer) for writer in range(6)]
        try:
            for victim in 1, 0:
                wait_for_commits()
                cluster.kill(victim)
                wait_for_commits()
                cluster.start(victim)
                wait_until_all_are_up(cluster)
        finally:
            stop.set()
    assert [each.result() for each in writers] == [None] * 6
    cluster.kill_all()
    for node in range(3):
        cluster.start(node)
    wait_until_all_are_up(cluster)
    with Sql(cluster) as after:
        (_, count), *rows = after("TABLE ledger ORDER BY 1, 2")
    done, unknown = outcomes["done"], outcomes["unknown"]
    assert len(set(rows)) == len(rows) and set(done) - {None} <= set(rows) <= set(done + unknown)
    assert done.count(None) <= count <= (done + unknown).count(None)


def test_a_view_archives_a_topic_exactly_once_while_its_nodes_are_killed(cluster):
    with Sql(cluster) as sql:
        sql("CREATE TABLE clicks (n int, price numeric(5, 1), more jsonb) WITH (topic = 'clicks')")
        with pytest.raises(errors.FeatureNotSupported, match="remove rows"):
            sql("CREATE MATERIALIZED VIEW v WITH (iceberg = 'archive') AS SELECT count(*) FROM clicks")
        sql("CREATE MATERIALIZED VIEW archiving WITH (iceberg = 'archive') AS TABLE clicks")
        produce(cluster, "clicks", [{"n": -1, "price": "NaN"}])
    for turn in range(3):
        produce(cluster, "clicks", [{"n": n, "more": [n]} for n in range(turn * 5000, (turn + 1) * 5000)])
        cluster.kill(turn)
        cluster.start(turn)
        wait_until_all_are_up(cluster)
    with Sql(cluster) as sql:
        sql("REFRESH MATERIALIZED VIEW archiving")
        wait_until(lambda: sql.status("archiving", "unsent_records") == (0,), 120, "the view's output", every=0.2)
        assert sql("SELECT n, more FROM archive ORDER BY n") == [(n, [n]) for n in range(15_000)]
        assert "price" in sql.status("archiving", "problem")[0]

        # As after a commit whose node has died before the flow knew of it: the table is ahead of the view.
        (name, position), = metadata(cluster, "archive")["properties"].items()
        assert commit(cluster, "archive", {"action": "set-properties", "updates": {name: str(int(position) + 1)}}).ok
        for n in 15_000, 15_001:
            produce(cluster, "clicks", [{"n": n}])
            sql("REFRESH MATERIALIZED VIEW archiving")
            wait_until(lambda: sql.status("archiving", "unsent_records") == (0,), 120, "the view's output", every=0.2)
        assert sql("SELECT n FROM archive WHERE n >= 15000") == [(15_001,)]
        sql("DROP MATERIALIZED VIEW archiving")


def test_columns_follow_the_schema_by_their_field_ids(cluster, sql):
    sql(f"CREATE TABLE shapes (a int, b text) {ICEBERG}; INSERT INTO shapes VALUES (1, 'x')")
    sql("CREATE VIEW bs AS SELECT b FROM shapes")
    added = {"id": 3, "name": "b", "type": "double", "required": False}
    assert change_fields(cluster, "shapes", lambda fields: [fields[0], {**fields[1], "name": "c"}, added]).ok
    with Sql(cluster, 1) as other:
        other("INSERT INTO shapes VALUES (2, 'y', 0.5), (3, 'z', 1)")
        other("DELETE FROM shapes WHERE a = 3")
        assert other("SELECT c, b FROM shapes ORDER BY a") == [("x", None), ("y", 0.5)]
        assert other("TABLE bs ORDER BY 1") == [("x",), ("y",)]

        def promote_and_drop(fields):
            return [fields[2], {**fields[0], "type": "long"}, {"id": 4, "name": "c", "type": "string", "required": False}]
        refused = change_fields(cluster, "shapes", promote_and_drop)
        assert refused.status_code == 400 and "view bs" in refused.text
        sql("DROP VIEW bs")
        assert change_fields(cluster, "shapes", promote_and_drop).ok
        other("INSERT INTO shapes VALUES (NULL, 5000000000, 'new')")
        assert other("TABLE shapes ORDER BY a") == [(None, 1, None), (0.5, 2, None), (None, 5_000_000_000, "new")]
        assert other("SELECT count(*) FROM shapes WHERE a = 2") == [(1,)]

        nested = {"id": 5, "name": "m", "required": False, "type": {"type": "struct", "fields": []}}
        assert change_fields(cluster, "shapes", lambda fields: [*fields, nested]).ok
        assert len(other("TABLE shapes")) == 3 and "m (struct)" in other.notices[0]
        with pytest.raises(errors.FeatureNotSupported, match=r"m \(struct\)"):
            other("DELETE FROM shapes")


COUNTRY = {"id": 2, "name": "country", "type": "string", "required": False}


def test_the_catalog_refuses_defaults_and_changes_that_do_not_fit_the_rows(cluster, sql):
    sql(f"CREATE TABLE fixed {ICEBERG} AS SELECT 1.5::float8 AS n")
    before = metadata(cluster, "fixed")
    for member in "initial-default", "write-default":
        schema = {"type": "struct", "fields": [{**COUNTRY, member: "DE"}]}
        nested = {"id": 3, "name": "address", "required": False, "type": schema}
        staged = rest(cluster, "POST", "namespaces/public/tables",
                      {"name": "new", "stage-create": True, "schema": {"fields": [COUNTRY]}}).json()["metadata"]
        for answer in [change_fields(cluster, "fixed", lambda fields: fields + schema["fields"]),
                       change_fields(cluster, "fixed", lambda fields: [*fields, nested]),
                       rest(cluster, "POST", "namespaces/public/tables", {"name": "new", "schema": schema}),
                       commit(cluster, "new", {"action": "add-schema", "schema": schema},
                              {"action": "set-current-schema", "schema-id": -1}, {"action": "add-spec", "spec": {}},
                              {"action": "set-default-spec", "spec-id": -1}, {"action": "add-sort-order", "sort-order": {}},
                              {"action": "set-default-sort-order", "sort-order-id": -1},
                              {"action": "set-location", "location": staged["location"]},
                              requirements=[{"type": "assert-create"}])]:
            assert answer.status_code == 400 and member in answer.text, answer.text
    assert change_fields(cluster, "fixed", lambda fields: [{**fields[0], "type": "long"}]).status_code == 400
    assert metadata(cluster, "fixed") == before


def test_a_dropped_table_with_a_stored_default_is_registered_again(cluster, sql):
    sql(f"CREATE TABLE dropped {ICEBERG} AS SELECT 1 AS n")
    store_fields(cluster, "dropped", lambda fields: [*fields, {**COUNTRY, "initial-default": "DE", "write-default": "DE"}])
    latest = rest(cluster, "GET", "namespaces/public/tables/dropped").json()["metadata-location"]
    assert rest(cluster, "DELETE", "namespaces/public/tables/dropped").ok
    answer = rest(cluster, "POST", "namespaces/public/register", {"name": "dropped", "metadata-location": latest})
    assert answer.ok, answer.text
    assert sql("TABLE dropped") == [(1, "DE")]
    with pytest.raises(errors.FeatureNotSupported, match="write-default"):
        sql("INSERT INTO dropped VALUES (2)")


def test_a_stored_default_is_read_and_no_write_turns_it_into_null(cluster, sql):
    sql("CREATE TABLE arrivals (id int) WITH (topic = 'arrivals')")
    sql("CREATE MATERIALIZED VIEW greeting WITH (iceberg = 'people') AS SELECT id FROM arrivals")
    for rows in "(1), (2), (3)", "(4), (5)", "(6)":
        sql(f"INSERT INTO people VALUES {rows}")
    store_fields(cluster, "people", lambda fields: [*fields, {**COUNTRY, "initial-default": "DE", "write-default": "DE"}])
    assert sql("SELECT count(*) FROM people WHERE id > 0") == [(6,)]
    assert sql("SELECT country, count(*) FROM people WHERE country IS NOT NULL GROUP BY 1") == [("DE", 6)]
    for statement in "INSERT INTO people VALUES (7)", "UPDATE people SET id = 0", "DELETE FROM people WHERE id = 1":
        with pytest.raises(errors.FeatureNotSupported, match="write-default.*country.*set_default_value"):
            sql(statement)
    produce(cluster, "arrivals", [{"id": 7}])
    wait_until(lambda: "write-default" in (sql.status("greeting", "problem")[0] or ""), 60, "the view to stop", every=0.2)

    assert change_fields(cluster, "people", lambda fields: [fields[0], COUNTRY]).status_code == 400
    assert change_fields(cluster, "people", lambda fields: [fields[0], {**COUNTRY, "initial-default": "DE"}]).ok
    wait_until(lambda: sql("SELECT count(*) FROM people") == [(7,)], 60, "the view to go on", every=0.2)
    sql("DROP MATERIALIZED VIEW greeting")
    sql("DELETE FROM people WHERE id = 1")
    sql("UPDATE people SET id = -id WHERE id = 4")
    for n in range(8):
        sql(f"INSERT INTO people VALUES ({10 + n}, 'FR')")
    await_compaction(cluster, "people")
    assert stored_texts(sql, "people", "country") == {"DE": 5, None: 1, "FR": 8}


def test_a_stored_change_of_a_type_rounds_no_value(cluster, sql):
    sql(f"CREATE TABLE prices {ICEBERG} AS SELECT n, 19.99::float8 AS price FROM generate_series(1, 2) AS n")
    store_fields(cluster, "prices", lambda fields: [fields[0], {**fields[1], "type": "long"}])
    assert sql("SELECT sum(n) FROM prices") == [(3,)]
    for statement in "TABLE prices", "DELETE FROM prices WHERE n = 1":
        with pytest.raises(errors.DatatypeMismatch, match="price.*DOUBLE"):
            sql(statement)
    assert commit(cluster, "prices", {"action": "set-current-schema", "schema-id": 0}).ok
    assert sql("SELECT price FROM prices") == [(19.99,), (19.99,)]


def test_a_rewrite_keeps_the_strings_of_another_writer_in_a_jsonb_column(cluster, sql):
    foreign, normalized, assigned = '{"b":1e1,"a":2  }', '{"a": 2, "b": 10}', '{"c": 3}'
    for table, kind in ("documents", "jsonb"), ("strings", "text"):
        sql(f"CREATE TABLE {table} (n int, doc {kind}) {ICEBERG}")
        sql(f"INSERT INTO {table} SELECT n, '{foreign}' FROM generate_series(1, 20) AS n")
    # Both files have the same size, so the manifest fits either.
    (ours,), (theirs,) = data_files(cluster, "documents"), data_files(cluster, "strings")
    Endpoint(cluster).boto().copy_object(Bucket="iceberg", Key=ours, CopySource=f"iceberg/{theirs}")
    assert sql("SELECT DISTINCT doc::text FROM documents") == [(normalized,)]
    sql("DELETE FROM documents WHERE n = 1")
    assert stored_texts(sql, "documents", "doc") == {foreign: 19}
    sql("UPDATE documents SET n = -n WHERE n IN (3, 12)")
    sql(f"UPDATE documents SET n = n + 100, doc = CASE n WHEN 5 THEN '{assigned}' WHEN 6 THEN NULL ELSE doc END")
    for _ in range(8):
        sql("INSERT INTO documents VALUES (0)")
    await_compaction(cluster, "documents")
    assert stored_texts(sql, "documents", "doc") == {foreign: 17, assigned: 1, None: 9}
    assert sql("SELECT n FROM documents WHERE doc ? 'c'") == [(105,)]


def test_the_catalog_refuses_what_is_stale_malformed_or_foreign(cluster, sql):
    sql(f"CREATE TABLE guarded {ICEBERG} AS SELECT 1 AS n")
    before = metadata(cluster, "guarded")
    snapshot = {**before["snapshots"][0], "snapshot-id": 7}
    stale = [{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": None}]
    assert commit(cluster, "guarded", requirements=stale).json()["error"]["type"] == "CommitFailedException"
    assert commit(cluster, "guarded", {"action": "add-snapshot", "snapshot": snapshot}).status_code == 409
    for update in [7, {"action": "dance"}, {"action": "set-location", "location": "s3://other/t"},
                   {"action": "upgrade-format-version", "format-version": 3}, {"action": "set-current-schema", "schema-id": 9},
                   {"action": "add-schema", "schema": {"fields": [{"id": 1, "name": "a"}]}},
                   {"action": "set-properties", "updates": {"a": 1}}]:
        assert commit(cluster, "guarded", update).status_code == 400, update
    of_page = {"Origin": "http://elsewhere.test"}
    assert rest(cluster, "DELETE", "namespaces/public/tables/guarded", headers=of_page).status_code == 403
    assert rest(cluster, "POST", "namespaces", {"namespace": ["a", "b"]}).status_code == 400
    assert rest(cluster, "GET", "namespaces/public/views").status_code == 406
    assert metadata(cluster, "guarded") == before

    latest = rest(cluster, "GET", "namespaces/public/tables/guarded").json()["metadata-location"]
    registration = {"name": "again", "metadata-location": latest}
    assert rest(cluster, "POST", "namespaces/public/register", registration).status_code == 409
    assert rest(cluster, "DELETE", "namespaces/public/tables/guarded").ok
    assert rest(cluster, "POST", "namespaces/public/register", {**registration, "name": "guarded"}).ok
    assert sql("TABLE guarded") == [(1,)]

    def set_list(location):
        number = metadata(cluster, "guarded")["last-sequence-number"] + 1
        assert commit(cluster, "guarded",
                      {"action": "add-snapshot", "snapshot": {**snapshot, "snapshot-id": number, "sequence-number": number,
                                                              "manifest-list": location}},
                      {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": number}).ok
    for foreign in "s3://other/list.avro", before["location"] + "/../other/list.avro":
        set_list(foreign)
        with pytest.raises(errors.FeatureNotSupported, match="not below its location"):
            sql("TABLE guarded")
    set_list("s3://iceberg/" + data_files(cluster, "guarded")[0])
    with pytest.raises(errors.DataCorrupted, match="Avro"):
        sql("TABLE guarded")
    sql("DROP TABLE guarded")


def test_a_restore_brings_a_table_back_to_its_backup(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster, Sql(cluster) as sql:
        sql(f"CREATE TABLE changed {ICEBERG} AS SELECT 1 AS n; CREATE TABLE dropped {ICEBERG} AS SELECT 2 AS n")
        must(cluster, "backup", tmp_path / "backup")
        sql("UPDATE changed SET n = 10; DROP TABLE dropped")
        sql("ALTER TABLE changed RENAME TO aside")
        refused = command("restore", tmp_path / "backup", "--replace", "--data", cluster.data)
        assert refused.returncode != 0 and "aside has the files" in refused.stderr
        assert sql("TABLE aside") == [(10,)]
        sql("ALTER TABLE aside RENAME TO changed")
        must(cluster, "restore", tmp_path / "backup", "--replace")
        sql("INSERT INTO changed VALUES (3)")
        assert sql("TABLE changed UNION ALL TABLE dropped ORDER BY 1") == [(1,), (2,), (3,)]


def test_roles_have_their_rights_in_the_catalog_and_only_the_owner_has_the_files(tmp_path):
    with guarded_cluster(tmp_path, ["ada", "bob"], port_offset=OTHER_PORT_OFFSET) as cluster:
        def grant(text):
            done = command("cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password", "--data", cluster.data)
            assert done.returncode == 0, done.stderr

        def load(*login):
            return rest(cluster, "GET", "namespaces/public/tables/pay", auth=login or None)
        grant("GRANT CREATE ON ALL RELATIONS TO ada")
        with Sql(cluster, user="ada", password=PASSWORD) as ada, Sql(cluster, user="bob", password=PASSWORD) as bob:
            ada(f"CREATE TABLE pay {ICEBERG} AS SELECT 1 AS cents")
            assert [load().status_code, load("ada", "wrong").status_code, load("bob", PASSWORD).status_code] == [401, 401, 403]
            bucket, key = load("ada", PASSWORD).json()["metadata-location"].removeprefix("s3://").split("/", 1)
            assert bucket == "iceberg-ada" and cluster.endpoint("ada").boto().get_object(Bucket=bucket, Key=key)
            cluster.endpoint("ada").boto().put_object(Bucket=bucket, Key=key.split("/")[0] + "/data/own", Body=b"")
            with pytest.raises(Exception, match="AccessDenied"):
                cluster.endpoint("bob").boto().get_object(Bucket=bucket, Key=key)
            grant("GRANT SELECT ON RELATION pay TO bob")
            assert load("bob", PASSWORD).ok and bob("TABLE pay") == [(1,)]
            assert commit(cluster, "pay", auth=("bob", PASSWORD)).status_code == 403
            grant("GRANT MODIFY ON RELATION pay TO bob")
            bob("INSERT INTO pay VALUES (2)")
            assert ada("SELECT sum(cents) FROM pay") == [(3,)]
            for method, path, body in [("POST", "/pay", {"updates": [{"action": "set-properties"}]}), ("DELETE", "/pay", None),
                                       ("POST", "", {"name": "own", "schema": {}})]:
                assert rest(cluster, method, "namespaces/public/tables" + path, body, auth=("bob", PASSWORD)).status_code == 403
            ada("CREATE TABLE report (n int); CREATE TABLE one (n int); INSERT INTO one VALUES (1)")
            ada("CREATE MATERIALIZED VIEW totals AS SELECT n FROM one")
            grant("GRANT SELECT ON RELATION report TO bob; GRANT SELECT ON RELATION totals TO bob")
            ada("CREATE OR REPLACE MATERIALIZED VIEW totals AS SELECT 2 * n AS n FROM one")
            assert bob("TABLE report") == [] and bob("TABLE totals") == [(2,)]
            ada("DROP TABLE report")
            ada("CREATE TABLE report (salary int)")
            with pytest.raises(errors.InsufficientPrivilege, match="report"):
                bob("TABLE report")
            grant("DROP ROLE ada")
            with pytest.raises(errors.InsufficientPrivilege, match="its owner ada"):
                bob("TABLE pay")
            grant("CREATE ROLE ada WITH LOGIN = true")
            assert bob("SELECT sum(cents) FROM pay") == [(3,)]


def test_the_port_is_off_where_it_is_taken_or_where_the_settings_do_not_name_it(tmp_path):
    cluster = Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET)
    with socket.create_server(("127.0.0.1", 8181 + cluster.port_offset)), cluster, Sql(cluster) as sql:
        assert cluster.nodes[0]["iceberg"] is None
        sql(f"CREATE TABLE t {ICEBERG} AS SELECT 1 AS n")
    with cluster:
        assert len(metadata(cluster, "t")["snapshots"]) == 1
    settings = cluster.data / "n1/node.toml"
    settings.write_text("".join(line for line in settings.read_text().splitlines(True) if "iceberg" not in line))
    with cluster:
        assert cluster.nodes[0]["iceberg"] is None
        assert "iceberg_port = 8181" in command("status", "--data", cluster.data).stdout
