"""Replication connections, and slots of logical replication through failovers (docs/services/databases/replication.md)."""

import contextlib
import os
import re
import signal
import subprocess

import psycopg
import pytest

from cluster import Cluster, command, wait_until
from databases import REPLICA, WAITING_COMMITS, Load, connect, must, processes, settled, sql, switch_over, tool
from postgresql import PROGRAMS, postgresql

pytestmark = pytest.mark.long(seconds=220)

ADMIN = {"user": "admin", "password": "lovelace-1815", "dbname": "postgres"}
SLOTS = "SELECT coalesce(json_agg(slot_name ORDER BY slot_name), '[]') FROM pg_replication_slots WHERE slot_type = 'logical'"


@contextlib.contextmanager
def started(data, nodes=3):
    with Cluster(data, nodes, postgresql_superuser=True) as running:
        sql(running, "CREATE TABLE appended (n int PRIMARY KEY)")
        yield running


def create_slot(cluster, name):
    sql(cluster, f"SELECT pg_create_logical_replication_slot('{name}', 'test_decoding')")


def inserted(cluster, slot, how="peek", node=0):
    """The numbers whose inserts the slot gives."""
    lines = sql(cluster, f"SELECT string_agg(data, E'\\n') FROM pg_logical_slot_{how}_changes('{slot}', NULL, NULL)", node)
    return [int(number) for number in re.findall(r"appended: INSERT: n\[integer\]:(-?\d+)", lines or "")]


@contextlib.contextmanager
def commit_that_only_the_primary_has(cluster, primary, number):
    with contextlib.closing(connect(cluster, primary)) as writer, contextlib.closing(connect(cluster, primary)) as observer:
        sender, = observer.execute("SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'asterism'").fetchone()
        assert sender in processes(cluster.data)
        os.kill(sender, signal.SIGSTOP)
        writer.pgconn.send_query(f"INSERT INTO appended VALUES ({number})".encode())
        wait_until(lambda: observer.execute(f"SELECT count(*) {WAITING_COMMITS}").fetchone()[0], 10, "the commit")
        yield observer


@contextlib.contextmanager
def subscriber(cluster):
    """A plain PostgreSQL that follows the table. Yields what reads its rows."""
    sql(cluster, "CREATE PUBLICATION everything FOR ALL TABLES")
    with postgresql() as outside:
        outside.execute("CREATE TABLE appended (n int PRIMARY KEY)")
        outside.execute("ALTER SYSTEM SET wal_retrieve_retry_interval = '200ms'")
        outside.execute("SELECT pg_reload_conf()")
        source = f"host={','.join(cluster.addresses())} port={cluster.nodes[0]['postgresql']} dbname=shop"
        # A subscription's name is its application_name, which must not make it the synchronous standby.
        outside.execute(f"CREATE SUBSCRIPTION asterism CONNECTION '{source}' PUBLICATION everything WITH (slot_name = 'outside')")
        yield lambda: {row[0] for row in outside.execute("TABLE appended")}


def rows_of(cluster):
    return set(sql(cluster, "SELECT json_agg(n) FROM appended"))


def test_a_subscriber_follows_while_each_primary_is_killed(tmp_path):
    with started(tmp_path / "data") as cluster:
        sql(cluster, "INSERT INTO appended SELECT generate_series(-1000, -1)")
        with subscriber(cluster) as copied:
            with Load(cluster) as load:
                for node in range(3):
                    switch_over(cluster, f"n{node + 1}")
                    load.goes_on()
                    cluster.kill(node)
                    load.goes_on()
                    due = load.certain.copy()
                    wait_until(lambda: due <= copied(), 60, "the subscriber to go on", every=0.2)
                    cluster.start(node)
            wait_until(lambda: copied() == rows_of(cluster), 60, "the same rows on both sides", every=0.2)


def test_no_reader_gets_a_commit_that_a_failover_drops(tmp_path):
    with started(tmp_path / "data") as cluster, subscriber(cluster) as copied:
        create_slot(cluster, "polled")
        sql(cluster, "INSERT INTO appended VALUES (1)")
        wait_until(lambda: copied() == {1}, 60, "the first row")
        primary = settled(cluster)[0]
        with commit_that_only_the_primary_has(cluster, primary, 2) as observer:
            decoded = "SELECT sent_lsn >= pg_current_wal_flush_lsn() FROM pg_stat_replication WHERE application_name = 'asterism'"
            wait_until(lambda: observer.execute(decoded).fetchone()[0], 10, "the decoding")
            # The node ends a server whose WAL sender is silent.
            with pytest.raises(psycopg.OperationalError):
                observer.execute("SELECT data FROM pg_logical_slot_peek_changes('polled', NULL, NULL)")
        sql(cluster, "INSERT INTO appended VALUES (3)")
        wait_until(lambda: 3 in copied(), 60, "the last row")
        assert copied() == rows_of(cluster) == {1, 3}
        assert inserted(cluster, "polled") == [1, 3]


@pytest.mark.parametrize("nodes", [1, 3])
def test_an_acknowledged_creation_or_drop_outlives_a_kill(tmp_path, nodes):
    with started(tmp_path / "data", nodes) as cluster:
        create_slot(cluster, "first")
        steps = [("SELECT pg_create_logical_replication_slot('second', 'test_decoding')", {}, ["first", "second"]),
                 ("CREATE_REPLICATION_SLOT third LOGICAL test_decoding", {"replication": "database"},
                  ["first", "second", "third"]),
                 ("SELECT pg_drop_replication_slot('second')", {}, ["first", "third"])]
        for number, (statement, options, slots) in enumerate(steps):
            primary = settled(cluster, nodes - 1)[0]
            sql(cluster, f"INSERT INTO appended VALUES ({number})")
            sql(cluster, statement, **options)
            cluster.kill(primary)
            cluster.start(primary)
            assert sql(cluster, SLOTS) == slots
        assert inserted(cluster, "third") == [2]
        assert inserted(cluster, "first", "get") == [0, 1, 2]
        sql(cluster, "INSERT INTO appended VALUES (3)")
        must(cluster, "db", "restart")
        cluster.kill_all()
        cluster.begin()
        assert inserted(cluster, "first") == [3]


def test_a_rebuilt_server_decodes_from_before_its_base_backup(tmp_path):
    def restart_position():
        return sql(cluster, "SELECT restart_lsn - '0/0' FROM pg_replication_slots WHERE slot_name = 'slow'")

    def moves_on():
        """Transactions overlap, so that only the slot's own snapshot lets it begin there."""
        for each in overlapping:
            each.execute("COMMIT; BEGIN; SELECT pg_current_xact_id()")
            sql(cluster, "CHECKPOINT")
        inserted(cluster, "slow", "get")
        return restart_position() > created_at

    with started(tmp_path / "data") as cluster:
        must(cluster, "db", "settings", "asterism.history_hours=0")
        create_slot(cluster, "slow")
        created_at = restart_position()
        with connect(cluster) as first, connect(cluster) as second:
            overlapping = first, second
            wait_until(moves_on, 30, "the slot to advance")
            sql(cluster, "INSERT INTO appended VALUES (1)")
            first.execute("INSERT INTO appended VALUES (2); COMMIT")
            second.execute("COMMIT")
        sql(cluster, "ALTER TABLE appended ADD later text; ALTER TABLE appended RENAME n TO renamed")
        sql(cluster, "ALTER TABLE appended RENAME renamed TO n")
        switch_over(cluster)
        sql(cluster, "VACUUM")
        earliest = must(cluster, "db", "status", "--json")
        sql(cluster, "SELECT count(pg_logical_emit_message(false, '', repeat('x', 1 << 20))) FROM generate_series(1, 110)",
            dbname="other")
        sql(cluster, "INSERT INTO appended VALUES (3)")
        wait_until(lambda: history_of(must(cluster, "db", "status", "--json")) != history_of(earliest), 120, "a base backup",
                   every=1)
        standby = f"n{settled(cluster)[1] + 1}"
        must(cluster, "db", "rebuild", standby)
        switch_over(cluster, standby)
        assert inserted(cluster, "slow", "get") == [1, 2, 3]


def history_of(status):
    return re.search(r'"restorable_since": ?"([^"]*)"', status)[1]


def test_standbys_load_advance_and_drop_their_copies(tmp_path):
    def restart_on(node):
        with contextlib.suppress(psycopg.OperationalError):
            return sql(cluster, "SELECT max(restart_lsn - '0/0') FROM pg_replication_slots WHERE pg_is_in_recovery()",
                       node, REPLICA)

    def have_advanced():
        sql(cluster, "INSERT INTO appended SELECT coalesce(max(n), 0) + 1 FROM appended")
        sql(cluster, "CHECKPOINT")
        inserted(cluster, "read", "get")
        return all((restart_on(node) or 0) > loaded for node in standbys)

    with started(tmp_path / "data") as cluster:
        standbys = settled(cluster)[1:]
        create_slot(cluster, "read")
        loaded = max(wait_until(lambda: restart_on(node), 60, "a standby's copy", every=0.2) for node in standbys)
        wait_until(have_advanced, 60, "the copies to advance", every=0.5)
        sql(cluster, "SELECT pg_drop_replication_slot('read')")
        wait_until(lambda: not any(sql(cluster, SLOTS, node, REPLICA) for node in standbys), 30, "the copies to go", every=0.2)
        wait_until(lambda: sql(cluster, "SELECT bool_and(catalog_xmin IS NULL) FROM pg_replication_slots"), 10, "the release")
        assert [cluster.log(node).count("it loads the replication slot read") for node in standbys] == [1, 1]


def test_a_slot_beyond_its_limit_is_lost_for_good(tmp_path):
    def write(mib):
        sql(cluster, f"SELECT count(pg_logical_emit_message(true, '', repeat('x', 1 << 20))) FROM generate_series(1, {mib})")

    status = "SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'unread'"
    with started(tmp_path / "data", 1) as cluster:
        must(cluster, "db", "settings", "max_slot_wal_keep_size=256")
        create_slot(cluster, "unread")
        write(140)
        assert "is lost at 256" in command("status", "--data", cluster.data).stdout
        write(130)
        sql(cluster, "CHECKPOINT")
        must(cluster, "db", "restart")
        assert sql(cluster, status) == "lost"
        assert "replication slot" not in command("status", "--data", cluster.data).stdout


def test_only_roles_with_the_right_replicate(tmp_path):
    (tmp_path / "password").write_text(ADMIN["password"])
    with Cluster(tmp_path / "data", 1, authentication=True, admin_password_file=tmp_path / "password") as cluster:
        sql(cluster, "CREATE USER plain PASSWORD 'secret'; CREATE USER reader REPLICATION PASSWORD 'secret'", **ADMIN)
        for kind in "database", "true":
            options = ADMIN | {"password": "secret", "replication": kind}
            assert sql(cluster, "IDENTIFY_SYSTEM", **options | {"user": "reader"})
            with pytest.raises(psycopg.OperationalError, match="must be superuser or replication role"):
                connect(cluster, **options | {"user": "plain"})
            with pytest.raises(psycopg.OperationalError, match="is the cluster's own"):
                connect(cluster, **options | {"user": "reader", "application_name": "asterism_synchronous_standby"})


def test_a_database_moves_only_without_slots_and_its_roles_keep_their_right(tmp_path):
    with started(tmp_path / "data", 1) as cluster:
        sql(cluster, "CREATE USER reader REPLICATION")
        create_slot(cluster, "kept")
        must(cluster, "db", "instance", "create", "second")
        assert "slot kept would be lost" in command("db", "move", "shop", "second", "--data", cluster.data).stderr
        sql(cluster, "SELECT pg_drop_replication_slot('kept')")
        must(cluster, "db", "move", "shop", "second")
        assert sql(cluster, "SELECT rolreplication FROM pg_roles WHERE rolname = 'reader'")


def test_pg_basebackup_copies_from_the_primary_and_from_a_standby(tmp_path):
    with started(tmp_path / "data") as cluster:
        standby = settled(cluster)[1]
        for port in "postgresql", REPLICA:
            tool(cluster, standby, "pg_basebackup", "-p", cluster.nodes[standby][port], "-D", tmp_path / port, "-c", "fast")
            subprocess.run([PROGRAMS / "pg_verifybackup", tmp_path / port], check=True)
        assert sql(cluster, "SELECT count(*) FROM pg_database WHERE datname = 'replication'") == 0
        assert sql(cluster, "SHOW fsync") == "off"
        copied = (tmp_path / "postgresql/postgresql.auto.conf").read_text()
        assert "max_wal_senders = 64" in copied and "fsync" not in copied


def test_a_restore_to_a_time_keeps_prepared_transactions_and_disables_subscriptions(tmp_path):
    with started(tmp_path / "data", 1) as cluster:
        must(cluster, "db", "settings", "max_prepared_transactions=1")
        must(cluster, "db", "restart")
        sql(cluster, "BEGIN; INSERT INTO appended VALUES (1); PREPARE TRANSACTION 'open'")
        sql(cluster, f"CREATE SUBSCRIPTION own CONNECTION 'host={tmp_path}' PUBLICATION none WITH (connect = false)")
        sql(cluster, "ALTER SUBSCRIPTION own ENABLE")
        must(cluster, "db", "restore", "--to", sql(cluster, "SELECT now()::text"))
        assert sql(cluster, "SELECT subenabled FROM pg_subscription", dbname="shop_restored") is False
        sql(cluster, "COMMIT PREPARED 'open'", dbname="shop_restored")
        assert sql(cluster, "TABLE appended", dbname="shop_restored") == 1
