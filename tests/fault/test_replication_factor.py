"""ALTER KEYSPACE gives a keyspace more replicas: no read misses a row, and no row is lost without a word."""

import json

import pytest

import cql
from cluster import Cluster, command, wait_until

ROWS = 600
LEVELS = cql.CL


def run(cluster, *words):
    return command(*words, "--data", cluster.data)


def is_filling(cluster):
    return any("being filled" in warning["what"] for warning in json.loads(run(cluster, "status", "--json").stdout)["warnings"])


def ask(session, text, level):
    return session.execute(cql.SimpleStatement(text, consistency_level=level))


def count(session, level):
    return ask(session, "SELECT count(*) FROM shop.t", level).one()[0]


def replicate(session, factor):
    replication = {"class": "SimpleStrategy", "replication_factor": factor}
    return session.execute(f"ALTER KEYSPACE shop WITH replication = {replication}")


@pytest.fixture
def shop(tmp_path):
    """A cluster, and a session whose keyspace has rows on one replica."""
    with Cluster(tmp_path / "data") as cluster, cql.connect(cluster) as driver:
        session = driver.connect(wait_for_all_pools=True)
        cql.keyspace(session, "shop", 1)
        session.execute("CREATE TABLE shop.t (k int PRIMARY KEY, v blob)")
        insert = session.prepare("INSERT INTO shop.t (k, v) VALUES (?, ?)")
        cql.execute_concurrent_with_args(session, insert, [(k, bytes(10_000)) for k in range(ROWS)])
        yield cluster, session


def test_reads_and_writes_are_whole_while_the_new_replicas_are_filled(shop):
    cluster, session = shop
    assert run(cluster, "settings", "move_mib_per_second", 1).returncode == 0
    assert "still being filled" in replicate(session, 3).response_future.warnings[-1]
    ask(session, "INSERT INTO shop.t (k) VALUES (-1)", LEVELS.THREE)
    assert [count(session, level) for level in (LEVELS.ONE, LEVELS.TWO, LEVELS.QUORUM)] == [ROWS + 1] * 3
    assert is_filling(cluster)
    assert "shards move to other replicas" in run(cluster, "snapshot", "create", "early").stderr
    cql.keyspace(session, "other", 3)
    assert not session.execute("ALTER KEYSPACE other WITH durable_writes = true").response_future.warnings
    assert is_filling(cluster)
    assert run(cluster, "settings", "move_mib_per_second", 64).returncode == 0
    wait_until(lambda: not is_filling(cluster), 30, "the new replicas", every=0.2)
    cluster.kill(1)
    assert run(cluster, "node", "replace", "n2").returncode == 0
    assert count(session, LEVELS.ALL) == ROWS + 1


def test_a_node_with_the_only_copy_is_not_replaced_in_silence(shop):
    cluster, session = shop
    cluster.kill(1)
    replicate(session, 3)
    refused = run(cluster, "node", "replace", "n2")
    assert refused.returncode == 1 and "--lose-data" in refused.stderr and "keyspace shop" in refused.stderr
    cluster.start(1)
    wait_until(lambda: not is_filling(cluster), 30, "the new replicas", every=0.2)
    assert count(session, LEVELS.ONE) == ROWS


def test_the_rows_of_a_dead_node_can_be_given_up(shop):
    cluster, session = shop
    cluster.kill(1)
    replicate(session, 2)
    assert run(cluster, "node", "remove", "n2", "--lose-data").returncode == 0
    assert not is_filling(cluster)
    assert ROWS / 2 < count(session, LEVELS.ALL) < ROWS
