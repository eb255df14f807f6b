"""A planned step loses no commit, not even an asynchronous one that the group does not have yet."""

import concurrent.futures
import contextlib

import psycopg
import pytest

from cluster import Cluster, wait_until
from databases import connect, must, settled, sql

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("databases")]

BULK_COMMITS = 20


def write_until_ended(cluster, node, acknowledged):
    """The bulk is a backlog for the group. The small commits behind it stay in the server's buffers for 200 ms."""
    with contextlib.suppress(psycopg.OperationalError), connect(cluster, node) as connection:
        connection.execute("SET synchronous_commit = off")
        for number in range(len(acknowledged), len(acknowledged) + 1_000_000):
            rows = 1000 if number < BULK_COMMITS else 1
            connection.execute("INSERT INTO loaded SELECT %s, repeat('x', 1500) FROM generate_series(1, %s)", [number, rows])
            acknowledged.append(number)


def check_step(cluster, step, node=0):
    sql(cluster, "CREATE TABLE loaded (n int, filler text)")
    acknowledged = []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writing = pool.submit(write_until_ended, cluster, node, acknowledged)
        wait_until(lambda: len(acknowledged) > BULK_COMMITS, 60, "the bulk")
        step()
        writing.result(60)
    assert set(acknowledged) <= set(sql(cluster, "SELECT coalesce(array_agg(DISTINCT n), '{}') FROM loaded", node))


def start_again(cluster):
    must(cluster, "down")
    cluster.end()
    cluster.begin()


@pytest.mark.parametrize("step", ["switchover", *(pytest.param(each, marks=pytest.mark.long)
                                                  for each in ["rebuild", "node stop", "down"])])
def test_on_three_nodes(tmp_path, step):
    with Cluster(tmp_path / "data") as cluster:
        sql(cluster, "SELECT 1")
        primary, standby, _ = settled(cluster)
        name = cluster.nodes[primary]["name"]
        steps = {"switchover": lambda: must(cluster, "db", "switchover"),
                 "rebuild": lambda: must(cluster, "db", "rebuild", name),
                 "node stop": lambda: must(cluster, "node", "stop", name),
                 "down": lambda: start_again(cluster)}
        check_step(cluster, steps[step], standby)


@pytest.mark.parametrize("step", ["down", pytest.param("restart", marks=pytest.mark.long)])
def test_on_one_node(tmp_path, step):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        check_step(cluster, lambda: start_again(cluster) if step == "down" else must(cluster, "db", "restart"))
