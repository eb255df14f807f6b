"""Damage to one server's files reaches no base backup that counts, and so no other server and no backup."""

import concurrent.futures
import os
import re
import threading

import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from databases import REPLICA, connect, instance, must, settled, sql, tool

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("databases")]

PAGE, ROWS = 8192, 5000
FRESH = {"options": "-c asterism.max_lag_ms=0"}
BY_INDEX = "SET enable_seqscan = off; SET enable_indexonlyscan = off"


def overwrite(file, offset, content):
    with open(file, "r+b") as opened:
        opened.seek(offset)
        opened.write(content)


def truncate(file):
    os.truncate(file, 10 * PAGE)


def zero(file):
    overwrite(file, 5 * PAGE, bytes(2 * PAGE))


def flip(file, offset=6 * PAGE - 20):
    overwrite(file, offset, bytes([file.read_bytes()[offset] ^ 0x40]))


def flip_position(file):
    """pg_basebackup does not verify a page whose log sequence number is behind the backup's start."""
    flip(file, 5 * PAGE + 2)


def fill(cluster):
    """The database `shop` is a copy of files, so no server has its pages in buffers."""
    sql(cluster, f"""CREATE TABLE ledger (i int PRIMARY KEY, note text, n int) WITH (fillfactor = 80, autovacuum_enabled = off);
                     INSERT INTO ledger SELECT i, md5(i::text), 0 FROM generate_series(1, {ROWS}) i""", dbname="original")
    sql(cluster, "VACUUM FREEZE", dbname="original")
    sql(cluster, "CREATE DATABASE shop TEMPLATE original STRATEGY file_copy", dbname="postgres")


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as running:
        fill(running)
        yield running


def file_of(cluster, node, relation="ledger"):
    path = sql(cluster, f"SELECT pg_relation_filepath('{relation}')", node, REPLICA, **FRESH)
    return cluster.data / f"n{node + 1}/data/databases/0/server/data" / path


def write_wal(cluster, mib=66, node=0):
    """A base backup is due after 64 MiB."""
    sql(cluster, f"SELECT count(pg_logical_emit_message(true, '', repeat('x', 1 << 20))) FROM generate_series(1, {mib})", node,
        dbname="postgres")


def store_base(cluster):
    before = instance(cluster)["base_bytes"]
    write_wal(cluster)
    wait_until(lambda: instance(cluster)["base_bytes"] != before, 90, "a base backup", every=0.2)


def warning(cluster, pattern):
    return wait_until(lambda: re.search(pattern, command("status", "--data", cluster.data).stdout), 90, pattern, every=0.2)


def assert_whole(cluster, standbys=2):
    for node, port in zip(settled(cluster, standbys), ("postgresql", REPLICA, REPLICA)):
        with connect(cluster, node, port, **FRESH) as connection:
            assert connection.execute("SELECT count(note) FROM ledger").fetchone() == (ROWS,)
            connection.execute(BY_INDEX)
            assert connection.execute("SELECT count(note) FROM ledger WHERE i > 0").fetchone() == (ROWS,)
    must(cluster, "verify")


def rebuild(cluster, node):
    folder = cluster.data / f"n{node + 1}/data/databases/0/server"
    (folder / "mark").touch()
    must(cluster, "db", "rebuild", f"n{node + 1}")
    wait_until(lambda: not (folder / "mark").exists(), 30, "the folder to be cleared")


def test_a_primary_with_a_truncated_table_stores_no_base_backup(cluster, tmp_path):
    primary, _, _ = settled(cluster)
    truncate(file_of(cluster, primary))
    before = instance(cluster)["base_bytes"]
    stopped = threading.Event()

    def update():
        with connect(cluster) as connection:
            while not stopped.wait(0.005):
                connection.execute("UPDATE ledger SET n = n + 1 WHERE i = 1")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        updating = pool.submit(update)
        try:
            write_wal(cluster)
            warning(cluster, rf"damaged: it lacks \d+ pages of public.ledger in the database shop.*db rebuild n{primary + 1}")
        finally:
            stopped.set()
        updating.result()
    assert instance(cluster)["base_bytes"] == before
    done = command("verify", "--data", cluster.data)
    assert done.returncode == 1 and f"n{primary + 1} differs from the majority" in done.stdout, done
    must(cluster, "backup", tmp_path / "backups")

    rebuild(cluster, primary)
    assert_whole(cluster)
    wait_until(lambda: instance(cluster)["base_bytes"] != before, 90, "a sound base backup", every=0.2)
    must(cluster, "db", "switchover", f"n{primary + 1}")
    assert_whole(cluster)
    with Cluster(tmp_path / "new", 1, OTHER_PORT_OFFSET) as new:
        must(new, "restore", tmp_path / "backups")
        assert_whole(new, standbys=0)


@pytest.mark.long(seconds=30)
@pytest.mark.parametrize("relation, harm", [("ledger", os.remove), ("ledger", zero), ("ledger", flip), ("ledger", flip_position),
                                            ("ledger_pkey", truncate), ("ledger_pkey", zero)])
def test_other_damage_of_the_primary_is_found_too(cluster, relation, harm):
    primary, _, _ = settled(cluster)
    harm(file_of(cluster, primary, relation))
    write_wal(cluster)
    warning(cluster, rf"this server is damaged.*db rebuild n{primary + 1}")
    rebuild(cluster, primary)
    assert_whole(cluster)


@pytest.mark.long(seconds=30)
def test_damaged_standbys_hold_up_no_base_backup(cluster):
    _, first, second = settled(cluster)
    truncate(file_of(cluster, first))
    flip(file_of(cluster, second, "ledger_pkey"))
    # What a server keeps of an aborted transaction.
    file_of(cluster, second).with_name("999999").write_bytes(file_of(cluster, second).read_bytes())
    store_base(cluster)
    done = command("verify", "--data", cluster.data)
    assert done.returncode == 1 and f"n{first + 1} differs from the majority" in done.stdout, done
    for node in first, second:
        rebuild(cluster, node)
    assert_whole(cluster)


@pytest.mark.long(seconds=30)
def test_the_last_good_copy_outlasts_a_damaged_base_backup(cluster, tmp_path):
    """Two servers with the same damage confirm a base backup like one of a release that checked none."""
    primary, alike, good = settled(cluster)
    files = [file_of(cluster, node) for node in (primary, alike, good)]
    cluster.kill(good)
    for file in files[:2]:
        truncate(file)
    before = instance(cluster)["base_bytes"]
    write_wal(cluster, node=primary)
    wait_until(lambda: instance(cluster)["base_bytes"] != before, 90, "a base backup", every=0.2)
    cluster.start(good)
    warning(cluster, rf"no server is built from the base backup.*public.ledger.*db switchover n{good + 1}")
    for arguments, words in ((("db", "rebuild", f"n{good + 1}"), "only it has"), (("verify",), "base backup lacks"),
                             (("backup", tmp_path / "backups"), "public.ledger"),
                             (("node", "check", f"n{good + 1}", "--wipe"), "pages that PostgreSQL's base backup lacks"),
                             (("node", "check", f"n{primary + 1}"), "finds PostgreSQL's base backup damaged")):
        done = command(*arguments, "--data", cluster.data)
        assert done.returncode != 0 and words in done.stdout + done.stderr, done
    rebuild(cluster, alike)
    must(cluster, "db", "switchover", f"n{good + 1}")
    assert_whole(cluster)


@pytest.mark.long(seconds=30)
def test_a_base_backup_waits_for_a_standby(cluster):
    primary, *standbys = settled(cluster)
    must(cluster, "db", "settings", "shared_preload_libraries=missing")
    wait_until(lambda: [each["role"] for each in instance(cluster)["servers"]].count("standby") == 0, 30, "the standbys to end")
    before = instance(cluster)["base_bytes"]
    write_wal(cluster)
    warning(cluster, "the WAL grows.*no standby has confirmed")
    assert instance(cluster)["base_bytes"] == before
    must(cluster, "db", "settings", "shared_preload_libraries=")
    wait_until(lambda: instance(cluster)["base_bytes"] != before, 90, "the confirmation", every=0.2)
    assert settled(cluster) == [primary, *standbys]


@pytest.mark.long(seconds=30)
@pytest.mark.parametrize("nodes", [1, 2])
def test_small_clusters_store_base_backups(tmp_path, nodes):
    with Cluster(tmp_path / "data", nodes) as cluster:
        fill(cluster)
        store_base(cluster)


@pytest.mark.long(seconds=30)
def test_a_busy_primary_is_never_taken_for_damaged(cluster, tmp_path):
    (tmp_path / "churn.sql").write_text("""
        CREATE TABLE churn:client_id AS SELECT i, md5(i::text) FROM generate_series(1, 20000) i;
        CREATE INDEX ON churn:client_id USING hash (md5);
        CREATE INDEX ON churn:client_id (i);
        DELETE FROM churn:client_id WHERE i > 1000;
        VACUUM churn:client_id;
        BEGIN; TRUNCATE churn:client_id; INSERT INTO churn:client_id SELECT generate_series(1, 5000); ROLLBACK;
        VACUUM FULL churn:client_id;
        UPDATE ledger SET n = n + 1 WHERE i % 50 = :client_id;
        DROP TABLE churn:client_id;""")

    def confirmations():
        return max(cluster.log(node).count("agrees with this node's server") for node in range(3))

    settled(cluster)
    wait_until(lambda: tool(cluster, 0, "pgbench", "-n", "-c", 3, "-t", 5, "-f", tmp_path / "churn.sql", "shop")
               and confirmations() >= 3, 180, "three base backups")
    assert not [node for node in range(3) if re.search(r"base backup \d+ (lacks|was not checked)", cluster.log(node))]
    rebuild(cluster, settled(cluster)[1])
    assert_whole(cluster)
