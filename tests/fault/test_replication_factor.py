"""ALTER KEYSPACE changes the number of replicas: no read misses a row, and no row is lost without a word."""

import json
import re
import urllib.request

import pytest

import cql
from cluster import Cluster, command, wait_until

pytestmark = pytest.mark.long(seconds=20)

ROWS = 600
LEVELS = cql.CL


def run(cluster, *words):
    return command(*words, "--data", cluster.data)


def is_filling(cluster):
    return any("being filled" in warning["what"] for warning in json.loads(run(cluster, "status", "--json").stdout)["warnings"])


def wait_for_moves(cluster):
    wait_until(lambda: not is_filling(cluster), 60, "the replicas", every=0.2)


def ask(session, text, level):
    return session.execute(cql.SimpleStatement(text, consistency_level=level))


def count(session, level):
    return ask(session, "SELECT count(*) FROM shop.t", level).one()[0]


def replicate(session, factor):
    replication = {"class": "SimpleStrategy", "replication_factor": factor}
    return session.execute(f"ALTER KEYSPACE shop WITH replication = {replication}")


def fill(session, row_bytes=10_000):
    session.execute("CREATE TABLE IF NOT EXISTS shop.t (k int PRIMARY KEY, v blob)")
    insert = session.prepare("INSERT INTO shop.t (k, v) VALUES (?, ?)")
    cql.execute_concurrent_with_args(session, insert, [(k, bytes(row_bytes)) for k in range(ROWS)])


def delete(session, keys):
    cql.execute_concurrent_with_args(session, "DELETE FROM shop.t WHERE k = %s", [(k,) for k in keys])


@pytest.fixture
def shop(tmp_path):
    """A cluster, and a session with n1 whose keyspace has rows on one replica."""
    with Cluster(tmp_path / "data") as cluster, cql.connect(cluster, only=0) as driver:
        session = driver.connect()
        cql.keyspace(session, "shop", 1)
        fill(session)
        yield cluster, session


def test_reads_and_writes_are_whole_while_the_new_replicas_are_filled(shop):
    cluster, session = shop
    fill(session, row_bytes=60_000)  # for a move of half a minute at this rate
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
    wait_for_moves(cluster)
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
    wait_for_moves(cluster)
    assert count(session, LEVELS.ONE) == ROWS


def test_the_rows_of_a_dead_node_can_be_given_up(shop):
    cluster, session = shop
    cluster.kill(1)
    replicate(session, 2)
    assert run(cluster, "node", "remove", "n2", "--lose-data").returncode == 0
    assert not is_filling(cluster)
    assert ROWS / 2 < count(session, LEVELS.ALL) < ROWS


def test_fewer_replicas_wait_for_one_that_is_down_and_lose_nothing_with_it(shop):
    cluster, session = shop
    replicate(session, 3)
    wait_for_moves(cluster)
    cluster.kill(2)
    delete(session, range(0, ROWS, 2))
    assert "still being filled" in replicate(session, 1).response_future.warnings[-1]
    assert count(session, LEVELS.QUORUM) == ROWS / 2
    wait_until(lambda: "n3 is down, needed for keyspace shop" in run(cluster, "status").stdout, 30, "status to name n3")
    assert "no majority for keyspace shop: n3 is down" in run(cluster, "status").stdout
    assert run(cluster, "node", "replace", "n3").returncode == 0
    assert count(session, LEVELS.ONE) == ROWS / 2 and not is_filling(cluster)


def has_dropped_ranges(node):
    with urllib.request.urlopen(f"http://{node['address']}:{node['http']}/metrics", timeout=20) as page:
        return re.search(r"^asterism_mover_dropped_ranges_total\S* [1-9]", page.read().decode(), re.M)


def test_deleted_rows_do_not_return_from_dropped_replicas(shop):
    cluster, session = shop
    for factor in 3, 1:
        replicate(session, factor)
        wait_for_moves(cluster)
    wait_until(lambda: all(map(has_dropped_ranges, cluster.nodes)), 30, "the former replicas to delete their rows")
    assert count(session, LEVELS.ONE) == ROWS
    delete(session, range(ROWS))
    cluster.kill(2)
    assert run(cluster, "node", "remove", "n3", "--lose-data").returncode == 0
    assert count(session, LEVELS.ONE) == 0


def test_a_datacenter_that_dies_while_it_is_dropped_is_passed_over_when_the_statement_is_repeated(tmp_path):
    def replication(*datacenters):
        return {"class": "NetworkTopologyStrategy", **dict.fromkeys(datacenters, 1)}

    with Cluster(tmp_path / "data", datacenters=3) as cluster, cql.connect(cluster, only=0) as driver:
        session = driver.connect()
        session.execute(f"CREATE KEYSPACE shop WITH replication = {replication('dc2', 'dc3')}")
        fill(session)
        assert run(cluster, "settings", "move_mib_per_second", 1).returncode == 0
        alter = f"ALTER KEYSPACE shop WITH replication = {replication('dc1', 'dc2')}"
        session.execute(alter)
        cluster.kill(2)
        assert run(cluster, "settings", "move_mib_per_second", 64).returncode == 0
        wait_until(lambda: "n3 is down, needed for keyspace shop" in run(cluster, "status").stdout, 30, "status to name n3")
        session.execute(alter)
        wait_for_moves(cluster)
        assert count(session, LEVELS.ALL) == count(session, LEVELS.LOCAL_ONE) == ROWS
        assert run(cluster, "node", "remove", "n3").returncode == 0
