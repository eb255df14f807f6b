"""A disk that fills refuses growth while there is room to log in, read and drop. Each node has a tmpfs of its own."""

import contextlib
import os
import shutil
import subprocess

import psycopg
import pytest

from cluster import Cluster, command, wait_until
from databases import REPLICA, connect, instance, must, settled, sql, tool

pytestmark = pytest.mark.long(seconds=180)

MIB = 1 << 20
DISK_MIB = 400
# They do not compress.
ROWS = ("INSERT INTO events SELECT (SELECT string_agg(encode(sha512(int4send(16 * i + j)), 'base64'), '')"
        " FROM generate_series(0, 10) j) FROM generate_series(1, 2000) i")
ENDLESS = "LOOP INSERT INTO events SELECT repeat('x', 1000) FROM generate_series(1, 100); END LOOP"


def home(cluster, node):
    return cluster.data / f"n{node + 1}"


def free_mib(cluster, node):
    return shutil.disk_usage(home(cluster, node)).free // MIB


def logs(cluster):
    return "".join(path.read_text() for path in cluster.data.glob("n*/node.log"))


@contextlib.contextmanager
def filled(cluster, nodes, left_mib):
    """Yields a function that also takes what the nodes have freed since."""
    fillers = [home(cluster, node) / f"filler{left_mib}" for node in nodes]

    def fill():
        for node, filler in zip(nodes, fillers):
            with open(filler, "ab") as file:
                if (spare_mib := free_mib(cluster, node) - left_mib) > 0:
                    os.posix_fallocate(file.fileno(), file.tell(), spare_mib * MIB)

    fill()
    yield fill
    for filler in fillers:
        filler.unlink()


def await_words(cluster, words, left_mib):
    """Meanwhile no disk has more than that free."""
    with filled(cluster, range(3), left_mib) as fill:
        wait_until(lambda: fill() or words in logs(cluster), 60, repr(words), every=0.1)


def takes(cluster, text="INSERT INTO kept VALUES (0)"):
    with contextlib.suppress(psycopg.errors.DiskFull):
        sql(cluster, text)
        return True
    return False


def await_space(cluster):
    wait_until(lambda: takes(cluster), 60, "a write", every=0.2)
    try:
        wait_until(lambda: min(free_mib(cluster, node) for node in range(3)) >= 250, 90, "the space", every=0.2)
    finally:
        print("free MiB:", [free_mib(cluster, node) for node in range(3)])


@pytest.fixture
def cluster(tmp_path):
    with contextlib.ExitStack() as stack:
        with Cluster(tmp_path / "data", postgresql_superuser=True) as small:
            # A primary that steps aside would end the sessions.
            must(small, "settings", "step_aside", "off")
        for node in range(3):
            home(small, node).rename(tmp_path / "moved")
            home(small, node).mkdir()
            options = f"size={DISK_MIB}m,mode=755"
            subprocess.run(["mount", "-t", "tmpfs", "-o", options, "disk", home(small, node)], check=True)
            stack.callback(subprocess.run, ["umount", "-l", home(small, node)], check=True)
            subprocess.run(["cp", "-a", f"{tmp_path}/moved/.", home(small, node)], check=True)
            shutil.rmtree(tmp_path / "moved")
        stack.enter_context(small)
        sql(small, "CREATE TABLE events (t text); CREATE TABLE kept (n int)")
        settled(small)
        yield small
        print(small.log_tails(40))
        settled(small)
        for words in "built anew", "PANIC", "No space left", "the disk is full":
            assert words not in logs(small)


def test_the_way_out_of_disks_that_rows_have_filled(cluster):
    acknowledged = 0
    with connect(cluster) as connection, pytest.raises(psycopg.errors.DiskFull, match="the disk of n. is nearly full"):
        for _ in range(DISK_MIB):
            acknowledged += connection.execute(ROWS).rowcount
    # After a checkpoint, the first read of each page writes it to the WAL.
    sql(cluster, "CHECKPOINT")
    assert len(tool(cluster, 0, "pg_dump", "-U", "ada", "shop")) > 900 * acknowledged
    assert sql(cluster, "SELECT count(*) FROM events") == acknowledged > 0
    tool(cluster, 0, "psql", "-U", "ada", "shop", "-c", "DROP TABLE events")
    await_space(cluster)
    assert "writes are refused" in logs(cluster) and "takes writes again" in logs(cluster)


def test_the_history_is_freed_with_the_room_at_which_a_refusal_ends(cluster):
    for _ in range(6):
        sql(cluster, ROWS)
    with filled(cluster, range(3), 200):
        with filled(cluster, range(3), 50):
            wait_until(lambda: not takes(cluster), 10, "the refusal")
            sql(cluster, "DROP TABLE events")
        wait_until(lambda: takes(cluster), 10, "a write")
        await_words(cluster, "oldest base backup is dropped", 161)


def test_what_works_while_writes_are_refused(cluster):
    sql(cluster, "CREATE DATABASE other")
    sql(cluster, "CREATE TABLE a (n int); CREATE TABLE b (n int); CREATE INDEX i ON kept (n); INSERT INTO kept VALUES (1);"
                 "CREATE FUNCTION add() RETURNS void LANGUAGE sql AS 'INSERT INTO kept VALUES (2)'")
    sql(cluster, "SELECT pg_create_logical_replication_slot('forgotten', 'pgoutput')")
    primary = settled(cluster)[0]
    with connect(cluster) as old:
        old.execute("INSERT INTO kept VALUES (%s)", [1], prepare=True)
        with old.cursor().copy("COPY kept FROM STDIN") as copy:
            copy.write_row([1])
        with filled(cluster, [primary], 110):
            wait_until(lambda: not takes(cluster), 10, "the refusal")
            with pytest.raises(psycopg.errors.DiskFull, match=f"the disk of n{primary + 1} is nearly full") as refusal:
                old.execute("INSERT INTO kept VALUES (%s)", [1], prepare=True)
            assert "DROP TABLE" in refusal.value.diag.message_hint
            for text in ("SELECT add()", "DELETE FROM kept", "VACUUM FULL kept", "CREATE DATABASE more", "CREATE TABLE c ()",
                         "DROP TABLE a; INSERT INTO kept VALUES (1)", "BEGIN READ WRITE; COPY kept FROM STDIN"):
                assert not takes(cluster, text), text
            with old.pipeline():
                counts = [old.execute("SELECT count(*) FROM kept WHERE n = %s", [n]) for n in (1, 2)]
            assert [each.fetchone()[0] for each in counts] == [3, 0]
            assert sql(cluster, "SHOW transaction_read_only", target_session_attrs="read-write") == "off"
            assert "COPY public.kept" in tool(cluster, 0, "pg_dump", "-U", "ada", "shop")

            for text in "DROP INDEX i", "TRUNCATE kept", "VACUUM kept", "SELECT pg_drop_replication_slot('forgotten')":
                tool(cluster, 0, "psql", "-U", "ada", "shop", "-c", text)
            with connect(cluster, autocommit=False) as driver:
                driver.execute("DROP TABLE a", prepare=True)
                driver.execute("DROP TABLE b", binary=True)
            with connect(cluster, dbname="postgres") as administrator:
                administrator.execute("DROP DATABASE other", binary=True)
            assert "free for the copy" in command("db", "restore", "--to", "1s", "--data", cluster.data).stderr
            for words in ["status"], ["db", "status"]:
                assert "writes are refused" in command(*words, "--data", cluster.data).stdout
        wait_until(lambda: takes(cluster), 10, "a write")
        old.execute("INSERT INTO kept VALUES (%s)", [1], prepare=True)


@pytest.mark.parametrize("statement", [
    f"DO $$ BEGIN {ENDLESS}; END $$",
    "CREATE UNLOGGED TABLE loose AS SELECT repeat('x', 1000) FROM (SELECT generate_series(1, 2000000)) numbers"],
    ids=["logged", "unlogged"])
def test_one_statement_is_stopped(cluster, statement):
    assert not takes(cluster, statement)
    sql(cluster, "TRUNCATE events")
    await_space(cluster)


def test_a_statement_that_ignores_the_cancellation_loses_its_session(cluster):
    stubborn = f"DO $$ BEGIN LOOP BEGIN {ENDLESS}; EXCEPTION WHEN query_canceled THEN END; END LOOP; END $$"
    with pytest.raises(psycopg.OperationalError, match="terminating connection|nearly full"):
        sql(cluster, stubborn)
    sql(cluster, "TRUNCATE events")
    wait_until(lambda: takes(cluster), 60, "a write", every=0.2)


def test_one_full_standby_stops_nothing(cluster):
    _, first, second = settled(cluster)
    with filled(cluster, [first], 14):
        wait_until(lambda: "waits for room" in str(instance(cluster)), 20, "the standby's stop", every=0.2)
        sql(cluster, ROWS)
        with filled(cluster, [second], 100):
            wait_until(lambda: not takes(cluster), 10, "the refusal")
        wait_until(lambda: takes(cluster), 10, "a write")
    settled(cluster)
    assert sql(cluster, "SELECT count(*) FROM events", first, REPLICA, options="-c asterism.max_lag_ms=0") == 2000


def test_a_base_backup_that_does_not_fit_is_given_up(cluster):
    """The first base backup has compressed well, so the next one seems to fit."""
    sql(cluster, "CREATE TABLE noise AS SELECT (SELECT string_agg(sha512(int4send(16 * i + j)), '')"
                 " FROM generate_series(0, 15) j) FROM generate_series(1, 36000) i")
    wait_until(lambda: not any(each.get("lag_bytes") for each in instance(cluster)["servers"]), 30, "the replay", every=0.2)
    # A base backup may take what is free above 64 MiB. The nodes may have nothing more to free.
    with filled(cluster, range(3), 90):
        await_words(cluster, "has no room for it", 85)
        sql(cluster, "DROP TABLE noise")
        wait_until(lambda: takes(cluster), 60, "a write", every=0.2)


def test_tables_with_shards_are_dropped_while_writes_are_refused(tmp_path):
    disk = tmp_path / "disk"
    disk.mkdir()
    with contextlib.ExitStack() as stack:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=800m,mode=755", "disk", disk], check=True)
        stack.callback(subprocess.run, ["umount", "-l", disk], check=True)
        one = stack.enter_context(Cluster(disk / "data", 1))
        must(one, "db", "create", "shop", "--shards", "2")
        sql(one, "CREATE TABLE kept (n int); SELECT create_distributed_table('kept', 'n')")
        with filled(one, [0], 100):
            wait_until(lambda: not takes(one, "UPDATE kept SET n = n"), 20, "the refusal")
            assert "MiB free for the new shard" in command("db", "split", "shop", "--data", one.data, timeout=120).stderr
            sql(one, "TRUNCATE kept")
            sql(one, "DROP TABLE kept")
