"""No row that was acknowledged or read is lost, and no read is stale, whatever happens to nodes and servers."""

import contextlib
import json
import select
import shutil
import signal

import psycopg
import pytest

from cluster import Cluster, wait_until
from databases import REPLICA, WAITING_COMMITS, Load, connect, instance, must, processes, settled, signal_server, sql

pytestmark = [pytest.mark.quick(seconds=30), pytest.mark.needs("databases")]

POSTMASTER = "--listen_addresses"
FAILOVER_SECONDS_MAX = 10


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as running:
        sql(running, "CREATE TABLE appended (n int PRIMARY KEY)")
        yield running
    wait_until(lambda: not processes(running.data), 10, "all servers to end")


def fail_over(cluster, faults):
    with Load(cluster) as load:
        for harm, heal in faults:
            primary = settled(cluster)[0]
            load.goes_on()
            harm(primary)
            print(f"writes went on after {load.goes_on(FAILOVER_SECONDS_MAX):.1f} s")
            heal(primary)


def test_the_primarys_node_is_cut_off_frozen_and_killed(cluster):
    fail_over(cluster, [(cluster.cut_off, cluster.rejoin), (cluster.freeze, cluster.thaw), (cluster.kill, cluster.start)])


@pytest.mark.long(seconds=20)
def test_the_primarys_processes_are_killed_and_frozen(cluster):
    def fault(title, number):
        harmed = set()
        return (lambda node: harmed.update(signal_server(cluster, node, title, number)),
                lambda _: wait_until(lambda: not harmed & set(processes(cluster.data)), 30, "the server to end"))

    fail_over(cluster, [fault(POSTMASTER, signal.SIGKILL), fault("checkpointer", signal.SIGKILL),
                        fault("walsender", signal.SIGSTOP), fault("postgres", signal.SIGSTOP)])


def test_nobody_learns_of_a_cancelled_commit_that_the_group_lacks(cluster):
    """The lease stays valid here, so only the warning in the server's log can hold the answers."""
    primary = settled(cluster)[0]
    with contextlib.closing(connect(cluster, 1)) as writer, contextlib.closing(connect(cluster, 2)) as reader:
        writer.execute("SET client_min_messages = error")
        signal_server(cluster, primary, "walsender", signal.SIGSTOP)
        writer.pgconn.send_query(b"INSERT INTO appended VALUES (1)")
        wait_until(lambda: reader.execute(f"SELECT count(*) {WAITING_COMMITS}").fetchone()[0], 10, "the commit")
        writer.cancel()
        wait_until(lambda: "canceling wait for synchronous replication" in cluster.log(primary), 10, "the warning")
        reader.pgconn.send_query(b"TABLE appended")
        for client in (writer, reader):
            assert select.select([client], [], [], 30)[0]
            with pytest.raises(psycopg.OperationalError, match="closed the connection"):
                client.pgconn.consume_input()
    assert sql(cluster, "SELECT count(*) FROM appended") == 0


@pytest.mark.long(seconds=20)
def test_a_primary_that_was_cut_off_answers_no_stale_read(cluster):
    primary, other, _ = settled(cluster)
    with connect(cluster, primary) as reader:
        cluster.cut_off(primary)
        sql(cluster, "INSERT INTO appended VALUES (1)", other)
        with pytest.raises(psycopg.OperationalError):
            reader.execute("TABLE appended")


@pytest.mark.long(seconds=20)
def test_folders_are_lost_all_nodes_are_killed_and_members_change(cluster):
    with Load(cluster) as load:
        for _ in range(2):
            primary = settled(cluster)[0]
            load.goes_on()
            cluster.kill(primary)
            folder = cluster.data / f"n{primary + 1}"
            wait_until(lambda: not processes(folder), 10, "the server to end")
            shutil.rmtree(folder / "data")
            (folder / "node.served").unlink()
            load.goes_on()
            cluster.start(primary)
        settled(cluster)
        cluster.kill_all()
        cluster.begin()
        load.goes_on()
        cluster.nodes.append(cluster.nodes[0] | json.loads(must(cluster, "node", "add", "--json")))
        primary, = (each["node"] for each in instance(cluster)["servers"] if each["role"] == "primary")
        must(cluster, "node", "decommission", primary)
        load.goes_on()


@pytest.mark.long(seconds=20)
def test_the_log_stays_bounded_and_a_failover_may_cut_a_record(cluster):
    megabytes = "SELECT count(pg_logical_emit_message(true, '', repeat('x', 3 << 20))) FROM generate_series(1, {})"
    must(cluster, "db", "settings", "asterism.history_hours=0")
    for n in range(3):
        earliest = instance(cluster)["restorable_since"]
        sql(cluster, f"INSERT INTO appended VALUES ({n}); {megabytes.format(23)}")
        wait_until(lambda: instance(cluster)["restorable_since"] != earliest, 60, "a base backup", every=0.2)
        assert instance(cluster)["wal_bytes"] < 100 << 20
    primary, other, _ = settled(cluster)
    assert sql(cluster, "SELECT pg_current_wal_lsn() - restart_lsn FROM pg_replication_slots") < 16 << 20
    with contextlib.closing(connect(cluster, other)) as writer:
        before = instance(cluster)["wal_bytes"]
        writer.pgconn.send_query(megabytes.format(50).encode())
        wait_until(lambda: abs(instance(cluster)["wal_bytes"] - before) > 4 << 20, 60, "a part of the WAL")
        cluster.kill(primary)
    sql(cluster, "INSERT INTO appended VALUES (10)", other)
    cluster.start(primary)
    for node in settled(cluster):
        assert sql(cluster, "SELECT count(*) FROM appended", node, REPLICA, options="-c asterism.max_lag_ms=0") == 4


@pytest.mark.long(seconds=20)
def test_standbys_resume_in_their_folders_when_all_nodes_were_killed(cluster):
    with Load(cluster) as load:
        for _ in range(2):
            marks = [cluster.data / f"n{node + 1}/data/databases/0/server/mark" for node in settled(cluster)[1:]]
            load.goes_on()
            for mark in marks:
                mark.touch()
            cluster.kill_all()
            cluster.begin()
            load.goes_on()
            settled(cluster)
            assert all(mark.exists() for mark in marks)


@pytest.mark.long(seconds=20)
def test_a_standby_that_catches_up_finds_no_torn_record(cluster):
    """Each timeline begins within a page, from where the node sends it in pieces."""
    for _ in range(3):
        settled(cluster)
        must(cluster, "db", "switchover")
        sql(cluster, "SELECT count(pg_logical_emit_message(true, '', repeat('x', 7000))) FROM generate_series(1, 1500)")
    for node in settled(cluster)[1:]:
        must(cluster, "db", "rebuild", f"n{node + 1}")
    settled(cluster)
    assert not [node for node in range(3) if "incorrect resource manager data checksum" in cluster.log(node)]
