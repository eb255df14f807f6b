"""Subscriptions to another server, in failovers and in copies (docs/services/databases/replication.md)."""

import atexit
import concurrent.futures
import contextlib
import fcntl
import os
import pathlib
import signal

import psycopg
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, found_at_level_19, wait_until
from databases import WAITING_COMMITS, connect, must, processes, settled, signal_server, sql
from postgresql import postgresql

pytestmark = pytest.mark.long(seconds=300)

CONFIRMED = "SELECT count(*) FROM pg_replication_slots WHERE confirmed_flush_lsn >= %s"
HIDING = "CREATE FUNCTION run(statement text) RETURNS void LANGUAGE plpgsql AS 'BEGIN EXECUTE statement; END'"


@pytest.fixture
def source():
    with postgresql(wal_level="logical") as connection:
        yield connection


def prepare(cluster, source, name, options=""):
    """Creates a table on both sides, and a publication and a slot of the same name. Returns the statement that subscribes."""
    sql(cluster, f"CREATE TABLE {name} (n int PRIMARY KEY)")
    source.execute(f"CREATE TABLE {name} (n int PRIMARY KEY); CREATE PUBLICATION {name} FOR TABLE {name}")
    source.execute("SELECT pg_create_logical_replication_slot(%s, 'pgoutput')", [name])
    return (f"CREATE SUBSCRIPTION {name} CONNECTION 'host={source.info.host} user=judge dbname=postgres' PUBLICATION {name} "
            f"WITH (create_slot = false{options})")


def numbers(cluster, table, **login):
    return sql(cluster, f"SELECT coalesce(json_agg(n ORDER BY n), '[]') FROM {table}", **login)


def await_number(cluster, table, number):
    def has_arrived():
        with contextlib.suppress(psycopg.OperationalError):
            return number in numbers(cluster, table)
    wait_until(has_arrived, 90, f"{number} in {table}", every=0.2)


def parent_of(pid):
    return int(pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])


def children_of(pid):
    return [int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def kill_if_alive(pidfd):
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(pidfd, signal.SIGKILL)


def stop_sender(cluster, session):
    """No further commit of the primary reaches the group. Returns the postmaster's process id."""
    sender, = session.execute("SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'asterism'").fetchone()
    assert sender in processes(cluster.data)
    atexit.register(kill_if_alive, os.pidfd_open(sender))  # a stopped process does not notice that its server has died
    os.kill(sender, signal.SIGSTOP)
    return parent_of(sender)


def apply_without_the_group(source, session, tables, number):
    """Waits until each subscription either waits for the group, or has confirmed the row."""
    for table in tables:
        source.execute(f"INSERT INTO {table} VALUES ({number})")
    end, = source.execute("SELECT pg_current_wal_lsn()").fetchone()
    waiting = f"SELECT count(*) {WAITING_COMMITS} AND backend_type = 'logical replication worker'"
    wait_until(lambda: session.execute(waiting).fetchone()[0] + source.execute(CONFIRMED, [end]).fetchone()[0] == len(tables),
               20, "the subscriptions to apply the row")


def test_no_option_lets_a_subscription_confirm_what_a_failover_drops(tmp_path, source):
    tables = ["plain", "altered", "in_block", "in_function"]
    with Cluster(tmp_path / "data", postgresql_superuser=True) as cluster:
        sql(cluster, HIDING)
        hidden = prepare(cluster, source, "in_function", ", copy_data = false, synchronous_commit = local")
        sql(cluster, f"SELECT run($${hidden}$$)")
        wait_until(lambda: sql(cluster, "SELECT subsynccommit FROM pg_subscription") == "on", 30, "the node to notice")
        sql(cluster, prepare(cluster, source, "plain"))
        wait_until(lambda: sql(cluster, "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"), 60, "the table's copy")
        sql(cluster, prepare(cluster, source, "altered", ", copy_data = false, synchronous_commit = on"))
        sql(cluster, f"DO $$ BEGIN {prepare(cluster, source, 'in_block', ', copy_data = false')}; END $$")
        for table in tables:
            source.execute(f"INSERT INTO {table} VALUES (1)")
            await_number(cluster, table, 1)
        primary = settled(cluster)[0]
        with contextlib.closing(connect(cluster, primary)) as session:
            session.execute("ALTER SUBSCRIPTION altered SET (synchronous_commit = off)")
            assert session.execute("SELECT DISTINCT subsynccommit FROM pg_subscription").fetchall() == [("on",)]
            stop_sender(cluster, session)
            apply_without_the_group(source, session, tables, 2)
        # The node ends the server, since its sender is silent.
        for table in tables:
            source.execute(f"INSERT INTO {table} VALUES (3)")
        for table in tables:
            await_number(cluster, table, 3)
            assert numbers(cluster, table) == [1, 2, 3], table


@pytest.mark.parametrize("victim", ["postmaster", "worker process of the node"])
def test_a_subscription_confirms_nothing_when_the_postmaster_dies(tmp_path, source, victim):
    with Cluster(tmp_path / "data", postgresql_superuser=True) as cluster:
        sql(cluster, prepare(cluster, source, "t", ", copy_data = false, synchronous_commit = on"))
        source.execute("INSERT INTO t VALUES (1)")
        await_number(cluster, "t", 1)
        primary = settled(cluster)[0]
        with contextlib.closing(connect(cluster, primary)) as session:
            postmaster = stop_sender(cluster, session)
            apply_without_the_group(source, session, ["t"], 2)
        worker = parent_of(postmaster)
        assert parent_of(worker) == cluster.nodes[primary]["pid"]
        if victim == "postmaster":
            # The worker process and the shield's script kill the orphans. A busy machine may delay each for any time.
            shield, = (pid for pid in children_of(worker) if pathlib.Path(f"/proc/{pid}/comm").read_text() == "setsid\n")
            for pid in worker, *children_of(shield):
                os.kill(pid, signal.SIGSTOP)
            # Whatever the worker process wakes then runs before its next step.
            orphans = children_of(postmaster)
            for pid in worker, shield, *children_of(shield), *orphans:
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setaffinity(pid, {min(os.sched_getaffinity(0))})
            os.sched_setscheduler(worker, os.SCHED_IDLE, os.sched_param(0))
            os.kill(postmaster, signal.SIGKILL)
            wait_until(lambda: any("PostgreSQL is the primary" in cluster.log(other) for other in {0, 1, 2} - {primary}), 60,
                       "another primary")
            os.kill(worker, signal.SIGCONT)
            wait_until(lambda: not {shield, *orphans} & set(children_of(worker)), 120, "the worker process to clean up")
            os.kill(worker, signal.SIGKILL)  # the node starts another, with the usual priority
        else:
            os.kill(worker, signal.SIGKILL)
        source.execute("INSERT INTO t VALUES (3)")
        await_number(cluster, "t", 3)
        assert numbers(cluster, "t") == [1, 2, 3]


def test_a_new_primary_makes_an_existing_subscription_synchronous(tmp_path, source):
    with Cluster(tmp_path / "data", 1, postgresql_superuser=True) as cluster:
        sql(cluster, prepare(cluster, source, "t", ", enabled = false"))
        # As an earlier release has stored it.
        sql(cluster, "UPDATE pg_subscription SET subsynccommit = 'off'")
        signal_server(cluster, 0, "checkpointer", signal.SIGKILL)
        wait_until(lambda: "PostgreSQL has failed" in cluster.log(0), 30, "the server's end")
        assert sql(cluster, "SELECT subsynccommit FROM pg_subscription") == "on"


def test_a_series_of_blocks_does_not_cost_the_node_a_login_for_each(tmp_path):
    logins = "SELECT sessions FROM pg_stat_database WHERE datname = 'asterism_node'"
    with Cluster(tmp_path / "data", 1) as cluster, connect(cluster) as session:
        before, = session.execute(logins).fetchone()
        for _ in range(100):
            session.execute("DO $$ BEGIN END $$")
        assert session.execute(logins).fetchone()[0] - before < 50


def test_no_copy_reads_or_drops_the_slot_of_the_original(tmp_path, source):
    def check_copy(cluster, **login):
        assert numbers(cluster, "t", **login) == [1]
        assert sql(cluster, "SELECT subenabled FROM pg_subscription JOIN pg_database d ON d.oid = subdbid "
                            "WHERE datname = current_database()", **login) is False
        with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="slot name"):
            sql(cluster, "ALTER SUBSCRIPTION t ENABLE", **login)
        assert source.execute("TABLE pg_replication_slots").fetchall() == untouched

    with Cluster(tmp_path / "data", 1, postgresql_superuser=True) as original:
        sql(original, prepare(original, source, "t", ", copy_data = false"))
        source.execute("INSERT INTO t VALUES (1)")
        await_number(original, "t", 1)
        moment = sql(original, "SELECT now()::text")
        must(original, "backup", tmp_path / "backups")
        sql(original, "ALTER SUBSCRIPTION t DISABLE")
        wait_until(lambda: not source.execute("SELECT active FROM pg_replication_slots").fetchone()[0], 30, "the slot's release")
        source.execute("INSERT INTO t VALUES (2)")
        untouched = source.execute("TABLE pg_replication_slots").fetchall()

        must(original, "db", "restore", "--to", moment)
        check_copy(original, dbname="shop_restored")
        sql(original, "DROP SUBSCRIPTION t", dbname="shop_restored")
        with Cluster(tmp_path / "other", 1, OTHER_PORT_OFFSET, postgresql_superuser=True) as other:
            must(other, "restore", tmp_path / "backups")
            check_copy(other)
            # With a slot of its own the copy follows the source, also after a restart.
            source.execute("SELECT pg_copy_logical_replication_slot('t', 'own')")
            sql(other, "ALTER SUBSCRIPTION t SET (slot_name = 'own'); ALTER SUBSCRIPTION t ENABLE")
            must(other, "db", "restart")
            source.execute("INSERT INTO t VALUES (3)")
            await_number(other, "t", 3)
        sql(original, "ALTER SUBSCRIPTION t ENABLE")
        await_number(original, "t", 3)
        assert numbers(original, "t") == [1, 2, 3]


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_loaded_state_does_not_skip_the_changes_since_it_was_saved(tmp_path, source, nodes):
    def restart_by(*words):
        must(cluster, "state", *words)
        for node in cluster.nodes:
            node["pid"] = int((cluster.data / node["name"] / "node.pid").read_text())
        settled(cluster, nodes - 1)

    with Cluster(tmp_path / "data", nodes, postgresql_superuser=True) as cluster:
        sql(cluster, prepare(cluster, source, "t", ", copy_data = false"))
        restart_by("save", "empty")
        for number in 1, 2:
            source.execute(f"INSERT INTO t VALUES ({number})")
            await_number(cluster, "t", number)
            restart_by("load", "empty")
            assert sql(cluster, "SELECT NOT subenabled AND subslotname IS NULL FROM pg_subscription")
            assert numbers(cluster, "t") == []
            # What the user enables again stays enabled.
            sql(cluster, "ALTER SUBSCRIPTION t SET (slot_name = 't'); ALTER SUBSCRIPTION t ENABLE")
            must(cluster, "db", "restart")
            assert sql(cluster, "SELECT subenabled FROM pg_subscription")


@contextlib.contextmanager
def blocked_logins(cluster):
    with contextlib.closing(connect(cluster)) as session:
        session.execute("BEGIN; LOCK pg_authid")
        yield


@contextlib.contextmanager
def no_primary(cluster):
    """Kills the server of the second instance, and takes the lock for which the next one waits."""
    folder = os.open(cluster.data / "n1/data/databases/1", os.O_RDONLY)
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            locked = pool.submit(fcntl.flock, folder, fcntl.LOCK_EX)
            signal_server(cluster, 0, "checkpointer", signal.SIGKILL, number=1)
            locked.result(30)
        wait_until(lambda: "is no longer the primary" in cluster.log(0), 30, "the vacancy")
        yield
    finally:
        os.close(folder)


@pytest.mark.parametrize("obstacle, is_upgraded", [(contextlib.nullcontext, True), (blocked_logins, True), (no_primary, True),
                                                   (blocked_logins, False)])
def test_a_database_that_a_restore_hides_leaves_the_slot_to_the_restored_one(tmp_path, source, obstacle, is_upgraded):
    with Cluster(tmp_path / "data", 1, postgresql_superuser=True) as cluster:
        if not is_upgraded:
            found_at_level_19(cluster)
        subscribing = prepare(cluster, source, "t", ", copy_data = false")
        must(cluster, "backup", tmp_path / "backups")
        must(cluster, "db", "instance", "create", "later")
        must(cluster, "db", "move", "shop", "later")
        sql(cluster, subscribing)
        with obstacle(cluster):
            must(cluster, "restore", tmp_path / "backups", "--service", "databases", "--replace")
        hidden = {"options": "-c asterism.instance=later"}
        assert sql(cluster, "SELECT subenabled FROM pg_subscription", **hidden) is False
        sql(cluster, subscribing)
        source.execute("INSERT INTO t VALUES (1)")
        await_number(cluster, "t", 1)
        # What the user enables again stays enabled.
        source.execute("SELECT pg_create_logical_replication_slot('own', 'pgoutput')")
        sql(cluster, "ALTER SUBSCRIPTION t SET (slot_name = 'own'); ALTER SUBSCRIPTION t ENABLE", **hidden)
        must(cluster, "db", "restart", "--instance", "later")
        assert sql(cluster, "SELECT subenabled FROM pg_subscription", **hidden)


def test_a_restore_that_is_killed_and_repeated_disables_the_hidden_subscription(tmp_path, source):
    with Cluster(tmp_path / "data", 1, postgresql_superuser=True) as cluster:
        subscribing = prepare(cluster, source, "t", ", copy_data = false")
        must(cluster, "backup", tmp_path / "backups")
        must(cluster, "db", "instance", "create", "later")
        must(cluster, "db", "move", "shop", "later")
        sql(cluster, subscribing)
        restoring = ["restore", tmp_path / "backups", "--service", "databases", "--replace"]
        with blocked_logins(cluster), concurrent.futures.ThreadPoolExecutor() as pool:
            restore = pool.submit(command, *restoring, "--data", cluster.data)
            wait_until(lambda: restore.done() or "has not ended" in command("db", "status", "--data", cluster.data).stdout,
                       60, "the restore to change the directory")
            cluster.kill(0)
        cluster.start(0)
        must(cluster, *restoring)
        assert sql(cluster, "SELECT subenabled FROM pg_subscription", options="-c asterism.instance=later") is False


def test_a_database_with_a_subscription_neither_moves_nor_gets_shards(tmp_path, source):
    def check_refused(*arguments):
        done = command("db", *arguments, "--data", cluster.data, timeout=120)
        assert done.returncode == 1 and "the subscription t " in done.stderr, done

    with Cluster(tmp_path / "data", 1, postgresql_superuser=True) as cluster:
        subscribing = prepare(cluster, source, "t", ", copy_data = false")
        must(cluster, "db", "instance", "create", "second")
        must(cluster, "db", "move", "shop", "second")
        sql(cluster, subscribing)
        check_refused("move", "shop", "main")
        check_refused("shard", "shop")
        source.execute("INSERT INTO t VALUES (1)")
        await_number(cluster, "t", 1)
