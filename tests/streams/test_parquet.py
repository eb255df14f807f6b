"""Parquet files as tables, COPY to them, and their scans on all nodes. These need DuckDB's library: ./asterism duckdb"""

import concurrent.futures
import contextlib
import ctypes
import datetime
import math
import os
import pathlib
import random
import re
import signal
import subprocess

import psycopg
import pytest
import requests
from psycopg import errors

from cluster import ASTERISM, is_alive, wait_until
from emergency import file_url, must, wait_until_all_are_up
from s3 import Endpoint
from test_sql_command import running
from views import Sql

pytestmark = pytest.mark.long(seconds=50)

LIBRARY = pathlib.Path(ASTERISM).with_name("libduckdb.so")
NUMBERS = "SELECT n, n % 10 AS kind, md5(n::text) AS digest FROM generate_series({}, {}) AS n"
# A row takes about a millisecond.
SLOW = "length(replace(repeat(digest, 10000), 'a', 'bb')) > 0"


@pytest.fixture
def sql(cluster):
    with Sql(cluster) as connection:
        yield connection


@pytest.fixture
def foreign(tmp_path):
    """Gives the bytes of a file that another program has written, from a query in DuckDB's own dialect."""
    library, database, connection = ctypes.CDLL(LIBRARY), ctypes.c_void_p(), ctypes.c_void_p()
    assert library.duckdb_open(None, ctypes.byref(database)) == library.duckdb_connect(database, ctypes.byref(connection)) == 0

    def write(query, options=""):
        statement = f"COPY ({query}) TO '{tmp_path}/foreign.parquet' (FORMAT parquet{options})"
        assert library.duckdb_query(connection, statement.encode(), None) == 0, statement
        return (tmp_path / "foreign.parquet").read_bytes()
    yield write
    library.duckdb_disconnect(ctypes.byref(connection))
    library.duckdb_close(ctypes.byref(database))


def upload(cluster, path, content, block_bytes=64 << 20):
    url = file_url(cluster, "127.0.0.1", path, f"CREATE&data=true&overwrite=true&blocksize={block_bytes}")
    requests.put(url, data=content, timeout=120).raise_for_status()


def download(cluster, path):
    return requests.get(file_url(cluster, "127.0.0.1", path, "OPEN"), timeout=60).content


def names_in(cluster, path):
    listing = requests.get(file_url(cluster, "127.0.0.1", path, "LISTSTATUS"), timeout=60).json()
    return [each["pathSuffix"] for each in listing["FileStatuses"]["FileStatus"]]


def process_fields(pid):
    """Those of proc_pid_stat(5), from the state on."""
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def workers(cluster, places=range(3)):
    """The processor seconds of each process in which DuckDB runs for these nodes."""
    nodes, found = {cluster.nodes[place]["pid"] for place in places}, {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):
            if b"\0parquet-worker" not in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes():
                continue
            ancestor = pid
            while ancestor > 1 and ancestor not in nodes:
                ancestor = int(process_fields(ancestor)[1])
            if ancestor in nodes:
                found[pid] = sum(map(int, process_fields(pid)[11:13])) / os.sysconf("SC_CLK_TCK")
    return found


def wait_for_busy_workers(cluster, before):
    return wait_until(lambda: [pid for pid, seconds in workers(cluster).items() if seconds > before.get(pid, 0) + 1], 120,
                      "a worker to compute", every=0.1)


def shares(sql, query):
    """By node, the numbers of its line in EXPLAIN ANALYZE."""
    lines = [line.split(":", 1) for line, in sql(f"EXPLAIN ANALYZE {query}") if "splits=" in line]
    return {node.strip(): {name: int(number) for name, number in re.findall(r"(\w+)=(\d+)", rest)} for node, rest in lines}


def total(by_node, name):
    return sum(share[name] for share in by_node.values())


@pytest.fixture(scope="module")
def numbers(cluster):
    """Six files, of which each holds the next 50,000 numbers."""
    with Sql(cluster) as sql:
        for part in range(6):
            sql(f"COPY ({NUMBERS.format(part * 50_000 + 1, (part + 1) * 50_000)}) TO '/numbers/{part}.parquet'")
        sql("CREATE TABLE numbers () WITH (file = '/numbers', format = 'parquet')")


def test_no_row_is_lost_where_few_match_and_then_many(sql):
    """DuckDB could hold the few back, until the piece has ended."""
    sql("COPY (SELECT n, CASE WHEN n > 3000 OR n = 5 THEN n + 1 ELSE 0 END AS next, repeat('x', 5000) || n AS long "
        "FROM generate_series(1, 6000) n) TO '/sparse.parquet'")
    sql("CREATE TABLE sparse () WITH (file = '/sparse.parquet')")
    for output in "long", "upper(long)":
        assert [n for n, _ in sql(f"SELECT n, {output} FROM sparse WHERE n < next")] == [5, *range(3001, 6001)]


@pytest.mark.parametrize("table", ["slow_files", "slow_columns"])
def test_the_command_shows_the_splits_of_a_long_query(cluster, sql, table):
    parts = [f"SELECT {n} AS n FROM generate_series(1, 1000)" for n in (0, 40_000, 40_000)]
    if table == "slow_files":
        for place, rows in enumerate(parts):
            sql(f"COPY ({rows}) TO '/slow/{place}.parquet'")
        sql("CREATE TABLE slow_files () WITH (file = '/slow', format = 'parquet')")
    else:
        sql("CREATE TABLE slow_columns (n int) WITH (format = 'iceberg')")
        for rows in parts:
            sql(f"INSERT INTO slow_columns {rows}")
    # A row of the later files takes about a second.
    query = f"SELECT count(*) FROM {table} WHERE repeat('a', n) LIKE '%' || repeat('a', n / 2) || 'b'"
    with running(cluster, "-c", query, terminal=True) as slow:
        slow.see("1 of 3 splits")
        slow.process.send_signal(signal.SIGINT)
        slow.process.wait(20)


def test_psql_writes_a_file_at_one_node_and_reads_it_at_the_others(cluster):
    def psql(node, text):
        return subprocess.run(["psql", "-XAt", "-h", cluster.nodes[node]["address"], "-p", str(cluster.nodes[node]["sql"]),
                               "-U", "anyone", "-c", text], check=True, stdout=subprocess.PIPE, text=True, timeout=120).stdout
    assert psql(0, f"COPY ({NUMBERS.format(1, 1000)}) TO '/x.parquet' (FORMAT parquet)") == "COPY 1000\n"
    assert psql(1, "CREATE TABLE x () WITH (file = '/x.parquet')") == "CREATE TABLE\n"
    assert psql(2, "SELECT count(*), sum(n), min(kind) FROM x") == "1000|500500|0\n"
    assert psql(0, f"COPY ({NUMBERS.format(1, 0)}) TO '/x.parquet'") == "COPY 0\n"
    assert psql(2, "SELECT count(*), sum(n) FROM x") == "0|\n"


def test_every_type_comes_back(sql):
    values = {
        "boolean": ["true", "false"], "smallint": ["-32768", "32767"], "int": ["-2147483648", "2147483647"],
        "bigint": ["-9223372036854775808", "9223372036854775807"], "real": ["NaN", "-0", "1e-45", "-Infinity"],
        "float8": ["NaN", "-0", "5e-324", "Infinity"], "numeric(4, 4)": ["-0.9999"], "numeric(9, 2)": ["-9999999.99", "0"],
        "numeric(18)": ["9" * 18], "numeric(38, 10)": ["-" + "9" * 28 + "." + "9" * 10],
        "text": ["", "twelve bytes", "thirteen byte", "größer 𝄞 '' \\"], "bytea": ["\\x", "\\x00ff"],
        "date": ["4714-11-24 BC", "5874897-12-31", "infinity", "-infinity"],
        "timestamp": ["4714-11-24 BC", "1969-12-31 23:59:59.999999", "infinity", "-infinity"],
        "timestamptz": ["2027-03-28 02:30+01", "294246-01-01"], "jsonb": ['{"a": [1.50, null]}', "null"],
        "uuid": ["00112233-4455-6677-8899-aabbccddeeff", "ffffffff-0000-0000-0000-000000000001"],
        "int[]": ["{}", "{1,NULL,3}", "{" + "7," * 5000 + "8}"], "numeric(5, 2)[]": ["{1.50,NULL}"],
        "text[]": ['{"",NULL,"a longer element"}'],
    }
    sql(f"CREATE TABLE typed ({', '.join(f'c{place} {kind}' for place, kind in enumerate(values))})")
    for row in range(5):
        literals = [f"'{each[row]}'" if row < len(each) else "NULL" for each in values.values()]
        sql(f"INSERT INTO typed VALUES ({', '.join(literals)})")
    sql("COPY typed TO '/typed.parquet'")
    sql("CREATE TABLE typed_again () WITH (file = '/typed.parquet')")

    def printed(table):
        with sql.connection.cursor().copy(f"COPY {table} TO STDOUT") as copy:
            lines = sorted(map(bytes, copy))
        return lines, [(column.name, column.type_code, column.scale)
                       for column in sql.connection.execute(f"SELECT * FROM {table} LIMIT 0").description]
    assert printed("typed_again") == printed("typed")


@pytest.mark.parametrize("statement, error, words", [
    ("COPY (SELECT interval '1 day' AS span) TO '/refused/x.parquet'", errors.FeatureNotSupported, '"span" has the type'),
    ("COPY (SELECT 1 / 3.0) TO '/refused/x.parquet'", errors.NumericValueOutOfRange, r"decimal\(38, 18\)"),
    ("COPY (SELECT 'NaN'::numeric) TO '/refused/x.parquet'", errors.NumericValueOutOfRange, "NaN"),
    ("COPY (SELECT timestamp '294276-01-01') TO '/refused/x.parquet'", errors.DatetimeFieldOverflow, "out of range"),
    ("COPY (SELECT 1 AS a, 2 AS \"A\") TO '/refused/x.parquet'", errors.DuplicateColumn, "more than once"),
    ("COPY (SELECT 1 / (n - 250000) FROM numbers) TO '/refused/x.parquet'", errors.DivisionByZero, "division by zero"),
    ("COPY (SELECT 1) TO '/refused' (FORMAT parquet)", errors.WrongObjectType, "is a directory"),
    ("COPY (SELECT 1) TO 'x.parquet'", errors.InvalidName, "absolute path"),
    ("COPY (SELECT 1) TO '/refused/x.parquet' (HEADER)", errors.SyntaxError, "header"),
    ("COPY (SELECT 1) TO PROGRAM 'true' (FORMAT parquet)", errors.FeatureNotSupported, "program"),
    ("CREATE MATERIALIZED VIEW v AS TABLE numbers", errors.FeatureNotSupported, "cannot read Parquet"),
    ("CREATE TABLE t (nn int) WITH (file = '/numbers/0.parquet')", errors.UndefinedColumn, 'no column "nn"'),
    ("CREATE TABLE t (n int NOT NULL) WITH (file = '/numbers/0.parquet')", errors.FeatureNotSupported, "NOT NULL"),
    ("CREATE TABLE t (n uuid) WITH (file = '/numbers/0.parquet')", errors.DatatypeMismatch, "cannot be cast to uuid"),
    ("CREATE TABLE t () WITH (file = '/numbers/0.parquet', header = true)", errors.InvalidParameterValue, "header"),
])
def test_a_refused_statement_leaves_the_files_as_they_were(cluster, sql, numbers, statement, error, words):
    upload(cluster, "/refused/x.parquet", b"as it was")
    with pytest.raises(error, match=words):
        sql(statement)
    wait_until(lambda: names_in(cluster, "/refused") == ["x.parquet"], 60, "the unfinished file to be removed")
    assert download(cluster, "/refused/x.parquet") == b"as it was"


def test_types_of_other_writers_are_widened_or_refused_by_name(cluster, sql, foreign):
    upload(cluster, "/foreign.parquet", foreign(
        "SELECT 255::utinyint AS Small, 18446744073709551615::ubigint AS huge, '2027-01-03 04:05:06.000007'::timestamp_ns AS t, "
        "'42' AS digits, {'x': 1} AS point, time '12:00' AS noon, 7 AS file_row_number, 'a' || chr(0) AS zero"))
    with pytest.raises(errors.FeatureNotSupported, match='"point" has the type STRUCT'):
        sql("CREATE TABLE wide () WITH (file = '/foreign.parquet')")
    with pytest.raises(errors.FeatureNotSupported, match='"noon" has the type TIME'):
        sql("CREATE TABLE wide (noon text) WITH (file = '/foreign.parquet')")
    sql("CREATE TABLE wide (small smallint, huge numeric, t timestamp, digits int, file_row_number int, zero text) "
        "WITH (file = '/foreign.parquet')")
    assert sql("SELECT small, huge, t, digits, file_row_number FROM wide WHERE digits > 5 AND huge > 0") == [
        (255, 2 ** 64 - 1, datetime.datetime(2027, 1, 3, 4, 5, 6, 7), 42, 7)]
    with pytest.raises(errors.CharacterNotInRepertoire):
        sql("SELECT zero FROM wide")


def test_names_and_constants_stay_text(sql):
    text, name = "'); SELECT 1; -- \\ \" $$ {} %", "a\"\" b'; --"
    quoted = text.replace("'", "''")
    sql(f"COPY (SELECT '{quoted}' AS \"{name}\") TO '/odd/it''s [*].parquet'")
    sql("CREATE TABLE odd () WITH (file = '/odd', format = 'parquet')")
    query = f"SELECT \"{name}\", count(*) FROM odd WHERE \"{name}\" = '{quoted}' GROUP BY 1"
    assert sql(query) == [(text, 1)]
    assert total(shares(sql, query), "aggregated") == 1


def test_a_prefix_of_a_bucket_has_the_columns_of_its_folders(cluster, sql, foreign):
    s3 = Endpoint(cluster).boto()
    s3.create_bucket(Bucket="lake")
    for key, body in {"day=2027-01-03/shop=a%2Fb/1.parquet": foreign("SELECT 1 AS n, 'x' AS later"),
                      "day=2027-01-04/shop=007/1.parquet": foreign("SELECT 2::smallint AS n"),
                      "day=__HIVE_DEFAULT_PARTITION__/shop=c/1.parquet": foreign("SELECT 'y' AS later, 3::bigint AS n"),
                      "day=2027-01-05/shop=c/damaged.parquet": b"no Parquet", "_SUCCESS": b"-", "_temporary/0/1": b"-"}.items():
        s3.put_object(Bucket="lake", Key=f"sales/{key}", Body=body)
    sql("CREATE TABLE sales () WITH (file = '/buckets/lake/sales/', format = 'parquet')")
    assert sql.notices == ["the columns of sales are: n integer, later text, day date, shop text"]
    query = "SELECT * FROM sales WHERE day IS DISTINCT FROM '2027-01-05' ORDER BY n"
    assert sql(query) == [(1, "x", datetime.date(2027, 1, 3), "a/b"), (2, None, datetime.date(2027, 1, 4), "007"),
                          (3, "y", None, "c")]
    assert ("Files of sales: 4, of which 1 are skipped by their folders",) in sql(f"EXPLAIN ANALYZE {query}")
    with pytest.raises(errors.DataCorrupted, match="shop=c/damaged.parquet"):
        sql("SELECT count(*) FROM sales")


def test_a_damaged_file_is_an_error_of_its_query(cluster, sql):
    sql(f"COPY ({NUMBERS.format(1, 3000)}) TO '/damaged.parquet'")
    sql("CREATE TABLE damaged () WITH (file = '/damaged.parquet')")
    whole, choose, failures = download(cluster, "/damaged.parquet"), random.Random(1), 0
    versions = [b"", whole[:len(whole) // 2], whole[-2000:], whole[:-8] + b"\xff\xff\xff\x7fPAR1"]
    for reach in [500] * 15 + [len(whole)] * 5:
        place = len(whole) - choose.randrange(12, reach)
        versions.append(whole[:place] + choose.randbytes(4) + whole[place + 4:])
    for content in versions:
        upload(cluster, "/damaged.parquet", content)
        try:
            sql("TABLE damaged")
        except psycopg.Error as error:
            assert error.sqlstate not in (None, "XX000"), error
            failures += 1
    assert failures >= 10
    upload(cluster, "/damaged.parquet", whole)
    assert sql("SELECT count(*) FROM damaged") == [(3000,)]
    assert all(is_alive(node["pid"]) for node in cluster.nodes)


def test_damage_far_into_a_file_does_not_just_end_its_rows(cluster, sql, foreign):
    whole = foreign("SELECT range AS n, 'row ' || range AS name FROM range(1000000)", ", COMPRESSION zstd")
    first, end = len(whole) * 7 // 10, len(whole) * 9 // 10
    upload(cluster, "/late.parquet", whole[:first] + bytes(end - first) + whole[end:])
    sql("CREATE TABLE late () WITH (file = '/late.parquet')")
    for query in "SELECT sum(n), max(name) FROM late", "SELECT sum(n), max(length(name)) FROM late":
        with pytest.raises(errors.DataCorrupted, match="/late.parquet"):
            sql(query)


def test_all_nodes_scan_and_statistics_spare_reads(sql, numbers):
    query = "SELECT kind, count(*), avg(n), max(digest) > 'f' FROM numbers WHERE n % 2 = 0 GROUP BY 1 ORDER BY 1"
    assert sql(query) == [(kind, 30_000, 149_995 + (kind or 10), True) for kind in range(0, 10, 2)]
    everything = shares(sql, query)
    assert sorted(everything) == ["n1", "n2", "n3"]
    assert [total(everything, name) for name in ("rows", "aggregated")] == [300_000, 6]
    assert total(everything, "sent") < 5000
    assert total(shares(sql, "SELECT max(digest) FROM numbers WHERE n > 299000"), "read") < total(everything, "read") / 3
    # DuckDB has no such function, and yet only groups and first rows travel.
    for query in ("SELECT to_hex(kind), count(*) FROM numbers GROUP BY 1", "SELECT * FROM numbers ORDER BY digest LIMIT 3"):
        own = shares(sql, query)
        assert total(own, "aggregated") == 0 and total(own, "sent") < 50_000


def test_the_blocks_of_one_file_are_scanned_apart_and_many_groups_come_in_pieces(cluster, sql, foreign):
    content = foreign("SELECT range::int AS n, md5(range::varchar) AS digest FROM range(300000)", ", ROW_GROUP_SIZE 20000")
    upload(cluster, "/blocks.parquet", content, 1 << 20)
    upload(cluster, "/block.parquet", content)
    sql("CREATE TABLE blocks () WITH (file = '/blocks.parquet'); CREATE TABLE block () WITH (file = '/block.parquet')")
    assert [n for n, in sql("SELECT n FROM blocks")] == list(range(300_000))
    by_node = shares(sql, "SELECT sum(n) FROM blocks")
    assert (len(by_node), total(by_node, "splits"), total(by_node, "rows")) == (3, math.ceil(len(content) / 2 ** 20), 300_000)
    assert [n for n, _ in sql("TABLE block")] == list(range(300_000))
    query = "SELECT count(*), sum(c) FROM (SELECT digest, count(*) AS c FROM block GROUP BY 1) AS groups"
    assert sql(query) == [(300_000, 300_000)]
    assert total(shares(sql, query), "aggregated") > 1


def test_a_backup_has_the_table_and_its_files(cluster, sql, numbers, tmp_path):
    sql("COPY (SELECT 7 AS n) TO '/saved.parquet'; CREATE TABLE saved () WITH (file = '/saved.parquet')")
    must(cluster, "backup", tmp_path / "backup")
    sql("DROP TABLE saved; COPY (SELECT 8 AS n) TO '/saved.parquet'")
    must(cluster, "restore", tmp_path / "backup", "--replace")
    assert sql("TABLE saved") == [(7,)]


def test_a_cancelled_query_ends_its_workers(cluster, sql, numbers):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        before = workers(cluster)
        endless = pool.submit(sql, f"SELECT count(*) FROM numbers WHERE {SLOW.replace('10000', '200000')}")
        try:
            busy = wait_for_busy_workers(cluster, before)
        finally:
            sql.connection.cancel()
        with pytest.raises(errors.QueryCanceled):
            endless.result()
    wait_until(lambda: not any(map(is_alive, busy)), 60, "the workers to end")
    assert sql("SELECT count(*) FROM numbers") == [(300_000,)]


def test_a_query_outlives_its_workers_and_a_node(cluster, sql, numbers):
    query = f"SELECT count(*) FROM numbers WHERE n % 200 = 0 AND {SLOW}"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        # Frozen workers hold the query until they are killed.
        assert sql("SELECT count(*) FROM numbers") == [(300_000,)]
        frozen = list(workers(cluster, [0, 2]))
        for pid in frozen:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGSTOP)
        running = pool.submit(sql, query)
        cluster.kill(2)
        for pid in frozen:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        assert running.result() == [(1500,)]
    cluster.start(2)
    wait_until_all_are_up(cluster)

    # Each file has more than a piece of these rows, so the lost node's splits are half done.
    sql("BEGIN; DECLARE c CURSOR FOR SELECT n, repeat(digest, 8) FROM numbers")
    rows = sql("FETCH 10 FROM c")
    cluster.kill(1)
    rows += sql("FETCH ALL FROM c")
    sql("COMMIT")
    assert [n for n, _ in rows] == list(range(1, 300_001))
    cluster.start(1)
    wait_until_all_are_up(cluster)


def test_workers_have_a_limit_of_memory_and_no_socket_and_end_when_idle(cluster, sql, numbers):
    def inspected():
        sql("SELECT count(*) FROM numbers")
        with contextlib.suppress(OSError):
            return [((folder / "limits").read_text(), list(map(os.readlink, (folder / "fd").iterdir())))
                    for folder in (pathlib.Path(f"/proc/{pid}") for pid in workers(cluster))]
    for limits, descriptors in wait_until(inspected, 120, "a look at the workers"):
        assert re.search(rf"Max data size +{1 << 30}", limits)
        assert all(each.startswith(("pipe:", "/memfd:")) for each in descriptors), descriptors
    wait_until(lambda: not workers(cluster), 120, "the idle workers to end", every=0.5)
