"""Further instances, moves between them, restores to a time, settings, extensions, and the comparison of rows."""

import concurrent.futures
import json
import signal

import psycopg
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from databases import REPLICA, Load, connect, must, processes, settled, signal_server, sql, tool

pytestmark = pytest.mark.long(seconds=200)

FRESH = {"options": "-c asterism.max_lag_ms=0"}
ON_MAIN = {"dbname": "postgres", "options": "-c asterism.instance=main"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("instances") / "data") as running:
        sql(running, "SELECT")
        must(running, "db", "instance", "create", "second")
        yield running


def refusal(cluster, *arguments):
    done = command("db", *arguments, "--data", cluster.data, timeout=120)
    assert done.returncode == 1, done
    return done.stderr


def places(cluster, name):
    listed = json.loads(must(cluster, "db", "list", "--json"))["databases"]
    return {each["instance"]: each["hidden"] for each in listed if each["name"] == name}


def login_error(cluster):
    try:
        connect(cluster).close()
    except psycopg.OperationalError as error:
        return str(error)
    return ""


def test_a_login_needs_only_the_nodes_of_its_instance(tmp_path):
    with Cluster(tmp_path / "data", 6, OTHER_PORT_OFFSET, datacenters=2) as large:
        sql(large, "CREATE TABLE kept AS SELECT 7 AS n")
        sql(large, "CREATE TABLE moved AS SELECT 8", dbname="billing")
        must(large, "db", "instance", "create", "second")
        must(large, "db", "move", "billing", "second")
        own = settled(large)
        for node in set(range(6)) - set(own[:2]):
            large.kill(node)
        for node in own[:2]:
            assert sql(large, "UPDATE kept SET n = 9 RETURNING *", node) == 9
        # The directory cannot say whether another instance has this name.
        with pytest.raises(psycopg.OperationalError):
            connect(large, own[0], dbname="new", connect_timeout=3)
        assert sql(large, "SELECT count(*) FROM pg_database WHERE datname IN ('new', 'billing')", own[0]) == 0


def test_a_prepared_transaction_outlasts_a_failover_and_holds_up_a_move(tmp_path):
    with Cluster(tmp_path / "data", 3, OTHER_PORT_OFFSET) as own:
        sql(own, "CREATE TABLE paid (n int)")
        must(own, "db", "settings", "max_prepared_transactions=10")
        must(own, "db", "restart")
        sql(own, "BEGIN; INSERT INTO paid VALUES (1); PREPARE TRANSACTION 'payment'")
        must(own, "db", "instance", "create", "second")
        assert "prepared transactions" in refusal(own, "move", "shop", "second")
        primary, other, _ = settled(own)
        own.kill(primary)
        assert sql(own, "SELECT count(*) FROM paid", other) == 0
        sql(own, "COMMIT PREPARED 'payment'", other)
        assert sql(own, "SELECT count(*) FROM paid", other) == 1


def test_a_databases_name_chooses_its_instance(cluster):
    assert settled(cluster)[0] != settled(cluster, name="second")[0]
    must(cluster, "db", "create", "placed", "--instance", "second")
    assert "exists" in refusal(cluster, "create", "placed")
    sql(cluster, "CREATE DATABASE by_sql", 1, dbname="placed")
    sql(cluster, "CREATE TABLE t AS SELECT 5", 2, dbname="by_sql")
    assert sql(cluster, "TABLE t", 0, REPLICA, dbname="by_sql", **FRESH) == 5
    sql(cluster, "CREATE DATABASE by_sql", **ON_MAIN)
    assert places(cluster, "by_sql") == {"main": True, "second": False}
    assert sql(cluster, "TABLE t", dbname="by_sql") == 5
    assert "has another database" in refusal(cluster, "move", "by_sql", "main")
    must(cluster, "db", "drop", "by_sql", "--instance", "main")
    assert sql(cluster, "SELECT count(*) FROM pg_database WHERE datname = 'placed'", dbname="postgres",
               options="-c asterism.instance=second") == 1
    must(cluster, "db", "drop", "placed")
    with pytest.raises(psycopg.OperationalError, match="does not exist"):
        connect(cluster, dbname="placed")
    assert "by_sql" in refusal(cluster, "instance", "drop", "second")


def test_a_database_moves_whole_under_load(cluster):
    sql(cluster, """CREATE TABLE appended (n int PRIMARY KEY); CREATE SEQUENCE numbers START 7; SELECT nextval('numbers');
                    CREATE EXTENSION hstore; SELECT lo_from_bytea(77, 'large'); ALTER DATABASE shop SET work_mem = '7MB'""")
    with Load(cluster) as load:
        for target in "second", "main":
            load.goes_on()
            must(cluster, "db", "move", "shop", target)
            assert places(cluster, "shop") == {target: False}
        load.goes_on()
    assert sql(cluster, "SELECT concat(nextval('numbers'), encode(lo_get(77), 'escape'))") == "8large"
    assert sql(cluster, "SHOW work_mem") == "7MB"
    sql(cluster, "DROP EXTENSION hstore")


def test_a_template_with_another_encoding_moves(cluster):
    sql(cluster, "CREATE DATABASE bücher ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0 IS_TEMPLATE true")
    sql(cluster, "CREATE TABLE größen AS SELECT 'üß'", dbname="bücher")
    must(cluster, "db", "move", "bücher", "second")
    assert places(cluster, "bücher") == {"second": False} and sql(cluster, "TABLE größen", dbname="bücher") == "üß"
    must(cluster, "db", "drop", "bücher")


def test_a_move_that_fails_or_is_cancelled_leaves_the_database_where_it_was(cluster):
    name = "odd 'name' = \"x\""
    sql(cluster, """CREATE TABLE t AS SELECT 1 AS n; CREATE FUNCTION is_valid() RETURNS bool RETURN true;
                    ALTER TABLE t ADD CHECK (is_valid());
                    CREATE OR REPLACE FUNCTION is_valid() RETURNS bool RETURN false""", dbname=name)
    assert "violates check constraint" in refusal(cluster, "move", name, "second")
    sql(cluster, "CREATE OR REPLACE FUNCTION is_valid() RETURNS bool RETURN pg_sleep(100) IS NOT NULL", dbname=name)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(refusal, cluster, "move", name, "second")
        wait_until(lambda: "second" in places(cluster, name), 60, "the copy", every=0.2)
        reading = pool.submit(sql, cluster, "TABLE t", dbname=name)
        assert "another change" in refusal(cluster, "instance", "create", "third")
        during = sql(cluster, "SELECT now()::text")
        assert not reading.done()
        must(cluster, "db", "cancel")
        assert "cancelled" in moving.result() and reading.result() == 1
    assert places(cluster, name) == {"main": False}
    must(cluster, "db", "restore", "--instance", "second", "--to", during, "--as", "then")
    assert places(cluster, f"{name}_incomplete_then") and not places(cluster, f"{name}_then")
    must(cluster, "db", "instance", "drop", "then", "--force")


def test_a_move_survives_the_loss_of_its_targets_primary(cluster):
    sql(cluster, """CREATE TABLE t AS SELECT 1 AS n; CREATE FUNCTION is_valid() RETURNS bool RETURN pg_sleep(3) IS NOT NULL;
                    ALTER TABLE t ADD CHECK (is_valid())""", dbname="slow")
    target = settled(cluster, name="second")[0]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(must, cluster, "db", "move", "slow", "second")
        wait_until(lambda: "second" in places(cluster, "slow"), 60, "the copy")
        signal_server(cluster, target, "checkpointer", signal.SIGKILL, number=1)
        moving.result()
    assert places(cluster, "slow") == {"second": False} and sql(cluster, "SELECT count(*) FROM t", dbname="slow") == 1


def test_a_dropped_table_and_database_are_restored_as_of_the_moment_before(cluster):
    sql(cluster, "CREATE TABLE orders AS SELECT 1 AS n", dbname="sales")
    sql(cluster, "CREATE TABLE notes AS SELECT 'kept'", dbname="gone")
    settled(cluster)
    must(cluster, "db", "switchover")
    sql(cluster, "INSERT INTO orders VALUES (2)", dbname="sales")
    before = sql(cluster, "SELECT now()::text")
    tool(cluster, 0, "dropdb", "gone")
    sql(cluster, "DROP TABLE orders", dbname="sales")
    assert "not within the retained WAL" in refusal(cluster, "restore", "--to", "2h")
    must(cluster, "db", "restore", "--to", before)
    dump = tool(cluster, 2, "pg_dump", "-t", "orders", "sales_restored")
    tool(cluster, 1, "psql", "-v", "ON_ERROR_STOP=1", "sales", given=dump)
    assert sql(cluster, "SELECT sum(n) FROM orders", dbname="sales") == 3
    must(cluster, "db", "rename", "gone_restored", "gone")
    must(cluster, "db", "move", "gone", "main")
    must(cluster, "db", "instance", "drop", "restored", "--force")
    assert sql(cluster, "TABLE notes", dbname="gone") == "kept"
    wait_until(lambda: not [each for each in cluster.data.glob("*/data/databases/2/server/*")], 30, "its folders to be empty")


def test_an_instance_without_programs_is_not_created(cluster):
    assert "PostgreSQL 77 is not installed" in refusal(cluster, "instance", "create", "future", "--major", 77)
    assert [each["name"] for each in json.loads(must(cluster, "db", "status", "--json"))["instances"]] == ["main", "second"]


def test_settings_reach_all_servers_and_survive_a_failover(cluster):
    for setting, why in (("work_mem=much", "invalid value"), ("no_such=1", "unrecognized"), ("fsync=on", "cannot be set"),
                         ("max_connections=10", "only to rise")):
        assert why in refusal(cluster, "settings", setting)
    must(cluster, "db", "settings", "session_preload_libraries=missing")
    wait_until(lambda: "missing" in login_error(cluster), 30, "logins to fail")
    assert places(cluster, "shop")
    must(cluster, "db", "settings", "session_preload_libraries=")
    wait_until(lambda: not login_error(cluster), 30, "logins to work")
    must(cluster, "db", "settings", "TimeZone=Asia/Tokyo", "statement_timeout=1h")
    for node, port in zip(settled(cluster), ("postgresql", REPLICA, REPLICA)):
        wait_until(lambda: sql(cluster, "SHOW timezone", node, port) == "Asia/Tokyo", 30, "the setting")
    assert "db restart" in must(cluster, "db", "settings", "max_connections=400", "timezone=")
    for node in settled(cluster)[1:]:
        wait_until(lambda: sql(cluster, "SHOW max_connections", node, REPLICA) == "400", 60, "the restart", every=0.2)
    assert "db restart" in must(cluster, "db", "status")
    settled(cluster)
    must(cluster, "db", "restart")
    assert sql(cluster, "SELECT concat(current_setting('max_connections'), current_setting('timezone'))") == "400UTC"
    settled(cluster)


def test_an_extension_is_enabled_for_a_client_that_is_no_superuser(cluster):
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        sql(cluster, "CREATE EXTENSION earthdistance CASCADE", dbname="maps")
    settled(cluster)
    assert "must be installed on" in refusal(cluster, "extension", "maps", "no_such")
    must(cluster, "db", "extension", "maps", "earthdistance")
    assert sql(cluster, "SELECT earth()", dbname="maps") > 6e6


def test_a_backup_holds_all_instances_with_their_settings_and_names(cluster, tmp_path):
    must(cluster, "db", "create", "saved", "--instance", "second")
    must(cluster, "db", "settings", "--instance", "second", "work_mem=9MB")
    sql(cluster, "CREATE TABLE t AS SELECT 5", dbname="saved")
    sql(cluster, "CREATE DATABASE saved", **ON_MAIN)
    must(cluster, "backup", tmp_path / "backups")
    with Cluster(tmp_path / "new", 1, OTHER_PORT_OFFSET) as new:
        must(new, "restore", tmp_path / "backups")
        assert sql(new, "SELECT concat(t, current_setting('work_mem')) FROM t", dbname="saved") == "(5)9MB"
        must(new, "db", "settings", "--instance", "second", "shared_buffers=20MB")
        must(new, "db", "restart", "--instance", "second")
        assert sql(new, "SHOW shared_buffers", dbname="saved") == "20MB"
    wait_until(lambda: not processes(new.data), 10, "its servers to end")


@pytest.mark.parametrize("blocks_the_node", [False, True])
def test_a_restore_ends_the_sessions_of_a_database_that_it_hides(tmp_path, blocks_the_node):
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, postgresql_superuser=True) as own:
        sql(own, "CREATE TABLE t AS SELECT 'saved'")
        must(own, "backup", tmp_path / "backups")
        must(own, "db", "instance", "create", "later")
        must(own, "db", "move", "shop", "later")
        with connect(own) as session:
            session.execute("DELETE FROM t")
            if blocks_the_node:
                session.execute("BEGIN; LOCK pg_authid")
            must(own, "restore", tmp_path / "backups", "--service", "databases", "--replace")
            with pytest.raises(psycopg.OperationalError):
                session.execute("INSERT INTO t VALUES ('unseen')")
        assert sql(own, "TABLE t") == "saved"
        assert places(own, "shop") == {"main": False, "later": True}


def test_verify_finds_a_flipped_byte_in_a_standbys_table(cluster):
    sql(cluster, "CREATE TABLE t AS SELECT 'unchanged' AS text", dbname="original")
    # Otherwise the primary's first read logs the whole page, whose replay repairs the standby.
    sql(cluster, "VACUUM FREEZE t", dbname="original")
    standby = settled(cluster)[1]
    # Such a copy is in no server's buffers.
    sql(cluster, "CREATE DATABASE damaged TEMPLATE original STRATEGY file_copy")
    path = sql(cluster, "SELECT pg_relation_filepath('t')", standby, REPLICA, dbname="damaged", **FRESH)
    file = cluster.data / f"n{standby + 1}/data/databases/0/server/data" / path
    file.write_bytes(file.read_bytes().replace(b"unchanged", b"unchangeD"))
    done = command("verify", "--data", cluster.data, timeout=120)
    assert done.returncode == 1 and "table public.t of the database damaged" in done.stdout, done
    assert f"on n{standby + 1}" in done.stdout
    must(cluster, "db", "rebuild", f"n{standby + 1}")
    assert standby in settled(cluster)
    must(cluster, "verify")
