"""Queries run their first operators at the leaders of partitions and of tables, and look listed keys up."""

import concurrent.futures
import pathlib
import re

import psycopg
import pytest

from cluster import wait_until
from emergency import must
from postgresql import assert_same_outcomes, postgresql
from views import Sql, produce

COUNT = 60_000
ROWS = f"SELECT n, 'u' || n % 300, n / 7.0 FROM generate_series(1, {COUNT}) n"
QUERIES = """
    SELECT n % 7, count(*), sum(n), avg(n), max(who), bool_or(n = 8) FROM {0} WHERE n % 5 > 0 GROUP BY 1 ORDER BY 1
    SELECT count(*), min(n) FROM {0} WHERE n < 0
    SELECT who, count(DISTINCT n % 11) FROM {0} GROUP BY 1 ORDER BY 1
    SELECT n, who FROM {0} ORDER BY who DESC, n LIMIT 5 OFFSET 2
    SELECT count(*) FROM {0} a JOIN {0} b ON a.n = 2 * b.n WHERE b.who < 'u2'
    SELECT count(*) FROM (SELECT who FROM {0} LIMIT 3) t
    SELECT sum(length(long)), max(md5(long)) FROM (SELECT repeat(who, 25000) || n AS long FROM {0} WHERE n < 600 LIMIT 999) t
    SELECT sum(1 / (n - 50000)) FROM {0}"""


@pytest.fixture(scope="module")
def pair(cluster):
    with Sql(cluster) as sql, postgresql() as judge:
        must(cluster, "topic", "create", "claps", "--partitions", 24)
        produce(cluster, "claps", ({"n": n, "who": f"u{n % 300}"} for n in range(1, COUNT + 1)), lambda each: each["who"])
        sql("CREATE TABLE claps (n int, who text) WITH (topic = 'claps')")
        for connection in sql.connection, judge:
            connection.execute(f"CREATE TABLE plain (n int PRIMARY KEY, who text, part numeric); INSERT INTO plain {ROWS}")
            connection.execute("CREATE TABLE copies AS SELECT who, n % 2 AS n, repeat('x', 1000) FROM plain")
        judge.execute("CREATE TABLE claps AS SELECT n, who FROM plain")
        yield sql.connection, judge


def shares(connection, query):
    """By node: the rows that it has scanned for the query, and the bytes that it has sent."""
    text = "\n".join(line for line, in connection.execute(f"EXPLAIN ANALYZE {query}"))
    return {node: (int(rows), int(sent)) for node, rows, sent in re.findall(r"(n\d): splits=\d+ rows=(\d+) sent=(\d+)", text)}


@pytest.mark.parametrize("table", ["claps", "plain"])
def test_divided_queries_answer_as_postgresql_does(pair, table):
    assert_same_outcomes(pair, QUERIES.format(table))
    done = shares(pair[0], f"SELECT n % 2, count(*) FROM {table} GROUP BY 1")
    assert len(done) == 1 if table == "plain" else len(done) > 1
    assert sum(rows for rows, _ in done.values()) == COUNT
    assert sum(sent for _, sent in done.values()) < 1000


JOINS = """
    SELECT count(*), sum(a.n) FROM {0} a JOIN picks p ON a.n = p.big
    SELECT p.small, count(a.n) FROM picks p LEFT JOIN {0} a ON a.n = p.small GROUP BY 1 ORDER BY 1
    SELECT count(*), count(p.big) FROM {0} a LEFT JOIN picks p ON a.n = p.big
    SELECT count(*), count(a.n) FROM {0} a FULL JOIN picks p ON a.n = p.big
    SELECT n FROM {0} WHERE n IN (SELECT small FROM picks) ORDER BY 1
    SELECT count(*) FROM {0} WHERE n NOT IN (SELECT big FROM picks)
    SELECT count(*) FROM {0} WHERE NOT EXISTS (SELECT FROM picks WHERE big = n)
    SELECT big FROM picks WHERE NOT EXISTS (SELECT FROM {0} WHERE n = big) ORDER BY 1
    SELECT count(*) FROM {0} JOIN picks ON n = big AND small > 30000
    SELECT who FROM {0} JOIN (VALUES (5), (59000)) v (k) ON n = k ORDER BY 1
    SELECT count(*) FROM {0} a, {0} b, plain c WHERE a.n = b.n AND b.n = c.n AND a.who = 'u7' AND c.part > 99
    SELECT count(*) FROM {0} JOIN picks ON n = big AND (who = 'u7' AND small = 7 OR who = 'u0' AND small IS NULL)
    SELECT a.who FROM {0} a JOIN picks ON a.n = big WHERE small >= (SELECT max(n) FROM {0} WHERE n = small) ORDER BY 1
    SELECT count(*) FROM (SELECT n FROM {0} WHERE 1 / (n - 50000) = 0 OFFSET 0) a JOIN picks ON n = big"""


@pytest.mark.parametrize("table", ["claps", "plain"])
def test_the_keys_of_a_join_filter_the_leaders_scans(pair, table):
    for connection in pair:
        connection.execute("DROP TABLE IF EXISTS picks; CREATE TABLE picks (small smallint, big bigint)")
        connection.execute("INSERT INTO picks VALUES (7, 7), (7, 7), (NULL, 60000), (-1, NULL), (300, 8388615), "
                           "(20000, -9223372036854775807)")
    assert_same_outcomes(pair, JOINS.format(table))
    done = shares(pair[0], f"SELECT who FROM {table} JOIN picks ON n = small")
    assert sum(rows for rows, _ in done.values()) == COUNT
    assert sum(sent for _, sent in done.values()) < 3000


def test_a_leader_gives_a_transaction_its_own_rows_columns_and_snapshot(cluster, pair):
    assert_same_outcomes(pair, """
        SELECT n, count(*), min(who) FROM copies GROUP BY 1 ORDER BY 1
        ALTER TABLE copies ADD COLUMN added int DEFAULT 3
        BEGIN; UPDATE copies SET added = 4 WHERE who = 'u1'
        SELECT added, count(*) FROM copies GROUP BY 1 ORDER BY 1
        COMMIT
        SELECT added, count(*) FROM copies GROUP BY 1 ORDER BY 1""")
    with Sql(cluster, 1) as sql:
        sql("BEGIN ISOLATION LEVEL REPEATABLE READ")
        assert sql("SELECT count(*) FROM copies") == [(COUNT,)]
        pair[0].execute("DELETE FROM copies WHERE n = 0")
        assert sql("SELECT count(*) FROM copies") == [(COUNT,)]
        assert sql("SELECT count(*) FROM copies WHERE who IN ('u2', 'u3')") == [(400,)]


def test_bad_and_late_records_are_counted_across_pieces(cluster):
    with Sql(cluster) as sql:
        must(cluster, "topic", "create", "mixed", "--partitions", 1)
        long = [{"at": "2020-01-01", "note": "x" * 100_000}] * 100
        produce(cluster, "mixed", [b"no JSON", {"at": "2024-01-01"}, *long, b"no JSON", {"at": "2024-01-02"}])
        sql("CREATE TABLE mixed (at timestamp) WITH (topic = 'mixed', event_time = 'at', lateness = '1 day')")
        assert sql("SELECT count(*) FROM mixed") == [(2,)]
        assert [notice.rpartition(": ")[2] for notice in sql.notices] == ["100", "2"]


def test_listed_keys_are_looked_up(cluster, pair):
    assert_same_outcomes(pair, """
        SELECT * FROM plain WHERE n IN (7, 59999, NULL, 7, -1, 5000000000) ORDER BY 1
        SELECT a.n, b.n FROM plain a, claps b WHERE a.n = ANY ('{3,2}') AND b.n IN (1, 2) ORDER BY 1, 2
        CREATE TABLE pairs (a numeric, b int, PRIMARY KEY (a, b)); INSERT INTO pairs VALUES (1, 1), (1, 2), (1, 3), (2, 1), (3, 2)
        SELECT * FROM pairs, plain WHERE a IN (1.0, 1.00, 3) AND n IN (4, 5, 6) ORDER BY 1, 2, 3
        BEGIN; DELETE FROM pairs WHERE a = 1 AND b IN (1, 2); INSERT INTO pairs VALUES (1, 4), (1, 5)
        SELECT * FROM pairs WHERE a = 1 AND b IN (2, 3, 4) ORDER BY 2
        ROLLBACK""")
    assert not shares(pair[0], "SELECT * FROM plain WHERE n IN (7, 59999)")
    assert "by 2 keys" in str(pair[0].execute("EXPLAIN SELECT * FROM plain WHERE n IN (7, 59999)").fetchall())

    must(cluster, "cql", "-e",
         "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
         "CREATE TABLE k.t (a int, b int, c int, PRIMARY KEY ((a, b), c));"
         + "".join(f"INSERT INTO k.t (a, b, c) VALUES ({n % 5}, {n % 3}, {n});" for n in range(30)))
    for condition, wanted in [("a = 1 AND b IN (0, 2, 9)", [6, 11, 21, 26]), ("a = 1 AND b = 0 AND c IN (1, 6, 21)", [6, 21]),
                              ("a IN (0, 2, 4) AND c < 8", [0, 2, 4, 5, 7])]:
        assert [c for c, in pair[0].execute(f"SELECT c FROM k.t WHERE {condition} ORDER BY 1")] == wanted


def computing_threads(cluster):
    """Those of low priority that do not sleep."""
    stats = [path.read_text().rpartition(")")[2].split() for node in cluster.nodes
             for path in pathlib.Path(f"/proc/{node['pid']}/task").glob("*/stat")]
    return sum(fields[0] != "S" and int(fields[16]) > 0 for fields in stats)


@pytest.mark.parametrize("table", ["claps", "plain"])
def test_a_cancellation_stops_all_nodes(cluster, pair, table):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        # Each row takes about a second.
        running = pool.submit(pair[0].execute, f"SELECT count(*) FROM {table} WHERE repeat('a', 40000) || who "
                                               "LIKE '%' || repeat('a', 20000) || 'b'")
        wait_until(lambda: sum(computing_threads(cluster) > 0 for _ in range(20)) == 20, 60, "the nodes to compute")
        wait_until(lambda: pair[0].cancel() or running.done(), 60, "the query to end")
        with pytest.raises(psycopg.errors.QueryCanceled):
            running.result()
    wait_until(lambda: computing_threads(cluster) == 0, 60, "the computations to end")


def test_a_query_of_a_topic_outlives_a_node(cluster, pair):
    """It is the last test of the shared cluster."""
    with Sql(cluster) as sql:
        query = "SELECT n, repeat('x', 500) FROM claps"
        whole = sql(query)
        victim = max(node for node in shares(sql.connection, "SELECT count(*) FROM claps") if node != "n1")
        sql(f"BEGIN; DECLARE c CURSOR FOR {query}")
        first = sql("FETCH 10 FROM c")
        cluster.kill(int(victim[1:]) - 1)
        assert first + sql("FETCH ALL FROM c") == whole
        assert sql("SELECT count(*) FROM claps") == [(COUNT,)]
