"""Servers go on in their folders after a switchover, a restart and a power cut, unless those have WAL that was dropped."""

import contextlib
import fcntl
import os
import pathlib
import signal
import struct
import subprocess
import time

import psycopg
import pytest

from cluster import Cluster, wait_until
from databases import REPLICA, WAITING_COMMITS, Load, connect, instance, must, processes, settled, signal_server, sql

pytestmark = pytest.mark.long(seconds=200)

FRESH = {"options": "-c asterism.max_lag_ms=0"}
EXT4_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
DATA_MB = int(os.environ.get("ASTERISM_DATABASE_MB", 5))
SERVING_SECONDS_MAX = 15


def folders(cluster):
    return [cluster.data / node["name"] / "data/databases/0/server" for node in cluster.nodes]


def mark_folders(cluster):
    """Returns the primary's node."""
    primary = settled(cluster, len(cluster.nodes) - 1)[0]
    for folder in folders(cluster):
        (folder / "mark").touch()
        subprocess.run(["sync", folder / "mark", folder], check=True)
    return primary


def rebuilt(cluster):
    settled(cluster, len(cluster.nodes) - 1)
    return {node for node, folder in enumerate(folders(cluster)) if not (folder / "mark").exists()}


@contextlib.contextmanager
def started(data, nodes=3, **options):
    with Cluster(data, nodes, **options) as running:
        sql(running, "CREATE TABLE appended (n int PRIMARY KEY)")
        yield running


class Disk:
    """A file system that can lose all that was not synced."""

    def __init__(self, folder):
        self.image, self.path = folder / "image", folder / "disk"
        self.path.mkdir()
        subprocess.run(["mkfs.ext4", "-q", self.image, f"{6000 + 20 * DATA_MB}M"], check=True, capture_output=True)

    def mount(self):
        return subprocess.run(["mount", "-o", "loop", self.image, self.path]).returncode == 0

    def cut_power(self, cluster):
        for node in range(len(cluster.nodes)):
            cluster.freeze(node)
        descriptor = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(descriptor, EXT4_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(descriptor)
        cluster.kill_all()
        wait_until(lambda: subprocess.run(["umount", self.path], capture_output=True).returncode == 0, 30, "the unmount")
        # Another suite's mount namespace may keep the file system that was shut down, which mount would use again.
        subprocess.run(["cp", "--sparse=always", self.image, f"{self.image}.next"], check=True)
        os.replace(f"{self.image}.next", self.image)
        assert self.mount()
        boot = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        for folder in folders(cluster):
            origin = folder / "origin"
            origin.write_text(origin.read_text().replace(boot, "an-earlier-boot"))


@pytest.fixture
def disk(tmp_path):
    if os.geteuid() != 0:
        pytest.skip("mounting a file system needs root")
    made = Disk(tmp_path)
    if not made.mount():
        pytest.skip("a loop device cannot be mounted here")
    yield made
    subprocess.run(["umount", "-l", made.path], check=True)


def test_planned_steps_under_load_rebuild_no_server(tmp_path):
    with started(tmp_path / "data") as cluster, Load(cluster) as load:
        mark_folders(cluster)
        for node in range(3):
            with connect(cluster, node) as idle:
                must(cluster, "db", "switchover")
                with pytest.raises(psycopg.OperationalError, match="terminating connection due to administrator command"):
                    idle.execute("SELECT 1")
            load.goes_on()
            assert not rebuilt(cluster)
        primary = settled(cluster)[0]
        must(cluster, "node", "stop", f"n{primary + 1}")
        load.goes_on()
        cluster.start(primary)
        assert not rebuilt(cluster)
        assert not [node for node in range(3) if "agrees with this node's server" in cluster.log(node)]


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_commit_that_only_the_primarys_folder_has(tmp_path, nodes):
    """A failover drops it, and the folder with it. An only server gives it to the group."""
    with started(tmp_path / "data", nodes) as cluster:
        primary = mark_folders(cluster)
        with contextlib.closing(connect(cluster)) as writer, contextlib.closing(connect(cluster)) as observer:
            signal_server(cluster, primary, "walsender", signal.SIGSTOP)
            writer.pgconn.send_query(b"INSERT INTO appended SELECT generate_series(1, 30000)")
            wait_until(lambda: observer.execute(f"SELECT count(*) {WAITING_COMMITS}").fetchone()[0], 10, "the commit")
            cluster.kill(primary)
        cluster.start(primary)
        sql(cluster, "INSERT INTO appended VALUES (0)")
        expected_rebuilt, rows = (set(), 30001) if nodes == 1 else ({primary}, 1)
        assert rebuilt(cluster) == expected_rebuilt
        assert sql(cluster, "SELECT count(*) FROM appended", primary, REPLICA, **FRESH) == rows
        must(cluster, "db", "rebuild", f"n{primary + 1}")
        assert sql(cluster, "SELECT count(*) FROM appended", primary, REPLICA, **FRESH) == rows


@pytest.mark.parametrize("nodes", [1, 3])
def test_the_primary_dies_within_a_record(tmp_path, nodes):
    bulk = b"SELECT count(pg_logical_emit_message(true, '', repeat('x', 3 << 20))) FROM generate_series(1, 100)"
    with started(tmp_path / "data", nodes) as cluster:
        for number in range(2):
            primary = mark_folders(cluster)
            with contextlib.closing(connect(cluster)) as writer, contextlib.closing(connect(cluster)) as observer:
                start, = observer.execute("SELECT pg_current_wal_lsn()").fetchone()
                writer.pgconn.send_query(bulk)
                stored = f"SELECT restart_lsn - '{start}' FROM pg_replication_slots"
                wait_until(lambda: observer.execute(stored).fetchone()[0] > 4 << 20, 60, "a part of the WAL")
                signalled = signal_server(cluster, primary, "postgres", signal.SIGKILL)
            wait_until(lambda: not set(signalled) & set(processes(cluster.data)), 30, "the server to end")
            sql(cluster, f"INSERT INTO appended VALUES ({number})")
            assert rebuilt(cluster) <= ({primary} if nodes == 3 else set())
        for node in range(nodes):
            assert sql(cluster, "SELECT count(*) FROM appended", node, REPLICA, **FRESH) == 2


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_power_cut_costs_at_most_the_folder_of_a_primary_with_standbys(disk, nodes):
    def serves_after(what, step):
        began = time.monotonic()
        step()
        sql(cluster, "INSERT INTO appended SELECT max(n) + 1 FROM appended")
        print(f"with {DATA_MB} MB, a commit {time.monotonic() - began:.1f} s after {what}")
        # Only a run that measures has the machine to itself.
        assert "ASTERISM_DATABASE_MB" not in os.environ or time.monotonic() - began < SERVING_SECONDS_MAX

    def has_no_lag():
        return all(server.get("lag_bytes", 0) == 0 for server in instance(cluster)["servers"])

    with started(disk.path / "data", nodes, postgresql_superuser=True) as cluster:
        sql(cluster, f"CREATE TABLE bulk AS SELECT repeat(md5(n::text), 30) FROM generate_series(1, {DATA_MB * 1000}) n")
        sql(cluster, "CHECKPOINT")
        mark_folders(cluster)
        wait_until(has_no_lag, 600, "the standbys", every=0.5)
        for node in range(nodes):  # a standby follows the checkpoint by itself within 30 s
            sql(cluster, "CHECKPOINT", node, REPLICA)
        sql(cluster, "INSERT INTO appended SELECT generate_series(1, 10000)")
        serves_after("a restart began", lambda: must(cluster, "db", "restart"))
        assert not rebuilt(cluster)

        primary = mark_folders(cluster)
        sql(cluster, "DELETE FROM appended WHERE n <= 5000")
        (disk.path / "unsynced").write_text("lost")
        disk.cut_power(cluster)
        assert not [file for file in disk.path.glob("unsynced") if file.read_text() == "lost"]
        serves_after("the power returned", cluster.begin)
        assert rebuilt(cluster) == ({primary} if nodes == 3 else set())

        for node in range(nodes):
            assert sql(cluster, "SELECT count(*) FROM appended", node, REPLICA, **FRESH) == 5002
            assert sql(cluster, "SELECT count(*) FROM bulk", node, REPLICA) == DATA_MB * 1000
        must(cluster, "verify")


def test_a_cluster_that_was_stopped_keeps_all_folders_through_a_reboot(disk):
    with started(disk.path / "data") as cluster:
        mark_folders(cluster)
        sql(cluster, "INSERT INTO appended SELECT generate_series(1, 40)")
        must(cluster, "down")
        disk.cut_power(cluster)
        cluster.begin()
        assert not rebuilt(cluster)
        for node in range(3):
            assert sql(cluster, "SELECT count(*) FROM appended", node, REPLICA, **FRESH) == 40
