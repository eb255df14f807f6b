"""Queries and transactions that are large beside the memory of a node."""

import concurrent.futures
import http.client
import json

import psycopg
import pytest

from cluster import HOLD_MS_MAX, Cluster, peak_resident_mb, wait_until
from streams import connect, rows

pytestmark = pytest.mark.long(seconds=20)

MEMORY_MIB = 64
ROWS = 2000
# Each of these rows has 100 KB, so all have three times the node's memory. No two are equal.
WIDE = "(SELECT k, k * 7919 % 10007 || repeat('x', 100000) a FROM numbers)"
SORT = f"SELECT k FROM {WIDE} w ORDER BY a"
LARGE = {
    SORT: sorted(((k,) for k in range(1, ROWS + 1)), key=lambda row: f"{row[0] * 7919 % 10007}x"),
    f"SELECT count(*) FROM (SELECT DISTINCT a FROM {WIDE} w) d": [(ROWS,)],
    f"SELECT count(*), max(n) FROM (SELECT a, count(*) n FROM {WIDE} w GROUP BY a) g": [(ROWS, 1)],
    f"SELECT count(*) FROM {WIDE} l JOIN {WIDE} r USING (a) WHERE l.k <= r.k": [(ROWS,)],
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("large") / "data", nodes=1, memory=MEMORY_MIB) as cluster:
        with connect(cluster) as connection:
            connection.execute(f"CREATE TABLE numbers (k int); INSERT INTO numbers SELECT k FROM generate_series(1, {ROWS}) k")
        yield cluster


def scratch_files(node):
    return list(node.data.glob("n1/data/sql-scratch/*"))


def wait_for_no_files(node):
    wait_until(lambda: not scratch_files(node), 30, "the temporary files to go")


def test_queries_larger_than_memory_spill(node):
    def answer(query):
        with connect(node) as connection:
            return rows(connection, query)

    with concurrent.futures.ThreadPoolExecutor(len(LARGE)) as pool:
        assert list(pool.map(answer, LARGE)) == list(LARGE.values())
    assert peak_resident_mb(node.nodes[0]["pid"]) < MEMORY_MIB + 64
    wait_for_no_files(node)


def test_the_partitions_of_windows_and_ordered_aggregates_wait_in_files(node):
    with connect(node) as connection:
        assert rows(connection, f"""SELECT sum(r), count(p) FROM (SELECT rank() OVER o r, lag(k) OVER o p FROM {WIDE} w
                                    WINDOW o AS (PARTITION BY k % 500 ORDER BY a)) s""") == [(500 * 10, 500 * 3)]
        assert rows(connection, f"""SELECT sum(length(s) / 100000)
                                    FROM (SELECT string_agg(a, '') s FROM {WIDE} w GROUP BY k % 500) g""") == [(ROWS,)]
    assert peak_resident_mb(node.nodes[0]["pid"]) < MEMORY_MIB + 64
    wait_for_no_files(node)


def test_files_go_after_a_cancellation_and_after_a_kill(node):
    with connect(node) as connection, concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(rows, connection, f"SELECT k FROM {WIDE} w, generate_series(1, 20) n ORDER BY a, n")
        wait_until(lambda: scratch_files(node), 30, "the query to spill")
        connection.cancel()
        with pytest.raises(psycopg.errors.QueryCanceled):
            running.result()
        wait_for_no_files(node)

        connection.execute(f"DECLARE sorted CURSOR FOR {SORT}; FETCH 1 sorted")
        node.kill(0)
    assert scratch_files(node)
    node.start(0)
    wait_for_no_files(node)


def test_a_query_over_http_ends_when_its_client_leaves(node):
    # It compares texts for hours, while its groups lie in a file.
    slow = f"SELECT a FROM {WIDE} w GROUP BY a HAVING count(*) || a LIKE '%' || repeat('x', 10000) || 'y'"
    client = http.client.HTTPConnection(node.nodes[0]["address"], node.nodes[0]["http"])
    client.request("POST", "/streams/query", json.dumps({"sql": slow, "seconds": 60}), {"Content-Type": "application/json"})
    wait_until(lambda: scratch_files(node), 30, "the query to spill")
    client.close()
    wait_for_no_files(node)


def test_a_large_commit_and_large_values_do_not_hold_the_event_loop(node):
    document = json.dumps({f"k{i}": [i, "v"] for i in range(40_000)})
    with connect(node) as connection:
        connection.execute("CREATE TABLE loaded (k int PRIMARY KEY, v jsonb)")
        with connection.cursor().copy("COPY loaded FROM STDIN") as copy:
            copy.write("".join(f"{k}\t{document if k < 20 else k}\n" for k in range(500_000)))
        assert rows(connection, "SELECT count(*) FROM loaded") == [(500_000,)]
    assert [held for held in node.holds() if held[0] > HOLD_MS_MAX] == []
