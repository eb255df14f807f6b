"""A slow statement hurts only its caller. Times are the node's processor time, so a busy machine does not matter."""

import concurrent.futures
import os
import pathlib

import psycopg
import pytest

from cluster import Cluster, wait_until
from streams import connect, rows

COMPUTE_NICE = 10
LIKE = "a LIKE p"  # 10^8 steps for each row
SERIES = "generate_series(1, 1000000) n"
SLOW = {
    "like": f"SELECT count(*) FROM texts WHERE {LIKE}",
    "constants": "SELECT " + ", ".join(["repeat('a', 20000) LIKE '%' || repeat('a', 10000) || 'b'"] * 20),
    "regexp": "SELECT count(regexp_replace(a, 'a*b|a', '', 'g')) FROM texts",
    "series": "SELECT " + "+".join(["(SELECT 1 FROM generate_series(timestamp '2000-01-01', '2000-01-11', '1 s') LIMIT 1)"] * 4),
    "join": "SELECT count(*) FROM generate_series(1, 7000) a, generate_series(1, 7000) b WHERE a + b < 0",
    "sort": f"SELECT n FROM {SERIES} ORDER BY n::bigint * 7919 % 1000003",
    "aggregate": f"SELECT {', '.join(f'stddev(n) FILTER (WHERE n > {i})' for i in range(3))}, count(DISTINCT -n) FROM {SERIES}",
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("slow") / "data", nodes=1) as cluster:
        with connect(cluster) as connection:
            connection.execute("CREATE TABLE texts (a text, p text); CREATE TABLE notes (n int)")
            connection.execute("INSERT INTO texts SELECT repeat('a', 20000) || n, '%' || repeat('a', 10000) || 'b' "
                               "FROM generate_series(1, 20) n")
        yield cluster


def threads(node, computes):
    """The state and the processor seconds of each compute thread, or of each other thread."""
    for path in pathlib.Path(f"/proc/{node.nodes[0]['pid']}/task").glob("*/stat"):
        fields = path.read_text().rpartition(")")[2].split()
        if (int(fields[16]) == COMPUTE_NICE) == computes:
            yield fields[0], (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def seconds(node, computes=True):
    return sum(used for _, used in threads(node, computes))


def computing(node):
    return sum(state != "S" for state, _ in threads(node, True))


def compute_for(node, duration, since):
    wait_until(lambda: seconds(node) >= since + duration, 60, "the statement to compute", every=0.005)


def seconds_until_idle(node):
    before = seconds(node)
    wait_until(lambda: computing(node) == 0, 60, "the computation to end", every=0.005)
    return seconds(node) - before


@pytest.mark.parametrize("name", SLOW)
def test_a_cancellation_ends_the_computation(node, name):
    with connect(node) as connection, concurrent.futures.ThreadPoolExecutor(1) as pool:
        since = seconds(node)
        # A prepared statement computes its constants at Parse and Bind.
        running = pool.submit(connection.execute, SLOW[name], prepare=name == "constants")
        compute_for(node, 0.3, since)
        connection.cancel()
        with pytest.raises(psycopg.errors.QueryCanceled):
            running.result()
        assert seconds_until_idle(node) < 0.25  # it includes freeing the rows
        assert rows(connection, "SELECT 1") == [(1,)]


@pytest.mark.parametrize("first, last, step", [(1, 10_001, 1), (5, -70_000, -3), (1, 50_000, -1), (-2**63, 2**63 - 1, 2**49)])
def test_a_long_series_is_computed_while_it_is_read(node, first, last, step):
    numbers = [(number,) for number in range(first, last + (1 if step > 0 else -1), step)]
    series = f"generate_series('{first}'::bigint, {last}, {step}) n"
    with connect(node) as connection:
        assert rows(connection, f"SELECT n FROM {series}") == numbers
        assert rows(connection, f"SELECT count(*) FROM {series}") == [(len(numbers),)]
        connection.execute("DROP TABLE IF EXISTS numbers")
        connection.execute("CREATE TABLE numbers (n bigint PRIMARY KEY)")
        assert connection.execute(f"INSERT INTO numbers SELECT n FROM {series} ON CONFLICT DO NOTHING").rowcount == len(numbers)


def test_an_expression_does_not_hold_the_event_loop(node):
    with connect(node) as slow, connect(node) as neighbour, concurrent.futures.ThreadPoolExecutor(1) as pool:
        slow.execute("CREATE TABLE few (a text)")
        slow.execute("INSERT INTO few SELECT a FROM texts LIMIT 2")
        running = pool.submit(rows, slow, "SELECT count(*) FROM few WHERE a LIKE %s", ["%" + "a" * 10_000 + "b"])
        waits = []
        while not running.done():
            before = seconds(node, computes=False)
            neighbour.execute("SELECT 1")
            waits.append(seconds(node, computes=False) - before)
        assert running.result() == [(0,)] and max(waits) < 0.1


def test_a_write_commits_beside_more_slow_reads_than_threads(node):
    readers = [connect(node) for _ in range(12)]
    with connect(node) as writer, concurrent.futures.ThreadPoolExecutor(len(readers) + 1) as pool:
        since = seconds(node)
        reads = [pool.submit(reader.execute, f"SELECT {LIKE} FROM texts") for reader in readers]
        try:
            compute_for(node, 0.3, since)
            write = pool.submit(writer.execute, "INSERT INTO notes VALUES (1)")
            wait_until(lambda: write.done() or seconds(node) > since + 3, 120, "the write")
            assert write.done() and write.result().rowcount == 1 and not any(read.done() for read in reads)
        finally:
            for reader in readers:
                reader.cancel()
    for reader in readers:
        reader.close()


def test_a_write_that_waits_for_a_slow_view_obeys_its_timeout(node):
    with connect(node) as slow, connect(node) as hasty, concurrent.futures.ThreadPoolExecutor(1) as pool:
        slow.execute("CREATE TABLE viewed (a text, p text); CREATE TABLE other (n int)")
        slow.execute(f"CREATE MATERIALIZED VIEW matches AS SELECT count(*) FROM viewed WHERE {LIKE}")
        since = seconds(node)
        step = pool.submit(slow.execute, "INSERT INTO viewed SELECT * FROM texts LIMIT 4")
        compute_for(node, 0.1, since)
        hasty.execute("SET statement_timeout = 50")
        with pytest.raises(psycopg.errors.QueryCanceled):
            hasty.execute("INSERT INTO other VALUES (1)")
        assert not step.done() and step.result().rowcount == 4
        hasty.execute("SET statement_timeout = '1min'; INSERT INTO other VALUES (2)")
        assert rows(slow, "TABLE other") == [(2,)]
