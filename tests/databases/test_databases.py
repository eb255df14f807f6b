"""PostgreSQL's clients at all nodes of one cluster."""

import concurrent.futures
import json
import socket

import psycopg
import pytest

from cluster import answers, command, wait_until
from databases import REPLICA, connect, must, processes, settled, sql, tool

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("databases")]


def test_nothing_runs_before_the_first_login(cluster):
    address = cluster.nodes[0]["address"], cluster.nodes[0]["postgresql"]
    assert answers(*address)
    cancel = bytes.fromhex("00000010 04d2162e 00000001 00000002")
    for request in (b"GET / HTTP/1.1\r\n\r\n", cancel):
        with socket.create_connection(address, 20) as client:
            client.sendall(request)
            assert client.recv(1) == b""
    assert json.loads(must(cluster, "db", "list", "--json")) == {"databases": []}
    assert "does not run yet" in must(cluster, "db", "status")
    assert processes(cluster.data) == {} and not list(cluster.data.glob("*/data/databases"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert list(pool.map(lambda node: sql(cluster, "SELECT current_database()", node), range(3))) == ["shop"] * 3


def test_psql_pgbench_and_pg_dump(cluster):
    tool(cluster, 0, "pgbench", "-i", "bench")
    assert "processed: 200/200" in tool(cluster, 1, "pgbench", "-c", 4, "-t", 50, "-M", "prepared", "bench")
    tool(cluster, 0, "psql", "-v", "ON_ERROR_STOP=1", "copy", given=tool(cluster, 2, "pg_dump", "bench"))
    assert tool(cluster, 1, "psql", "-Atc", "SELECT count(*) FROM pgbench_history", "copy") == "200\n"
    assert {"bench", "copy"} <= {each["name"] for each in json.loads(must(cluster, "db", "list", "--json"))["databases"]}


def test_a_session_knows_its_clients_address(cluster):
    def shown(**options):
        return sql(cluster, "SELECT application_name FROM pg_stat_activity WHERE pid = pg_backend_pid()", 1, **options)

    assert sql(cluster, "SELECT current_setting('asterism.client_addr')", 2) == "127.0.0.1"
    assert shown(application_name="shop") == "shop"
    must(cluster, "db", "settings", "asterism.application_name_add_host=1")
    wait_until(lambda: shown(application_name="shop") == "shop - 127.0.0.1", 10, "the setting")
    assert shown(application_name="x" * 70).endswith("x - 127.0.0.1")
    must(cluster, "db", "settings", "asterism.application_name_add_host=")


def test_the_defaults_are_postgresqls_but_for_the_documented_ones(cluster):
    changed = sql(cluster, """SELECT json_agg(name) FROM pg_settings WHERE setting <> boot_val AND source = 'configuration file'
                              AND category !~ 'Locale|Replication|Logging' AND name <> 'fsync'""")
    assert set(changed) == {"max_connections", "wal_compression", "wal_init_zero", "dynamic_shared_memory_type"}


def test_a_client_is_no_superuser(cluster):
    for refused in ("SELECT pg_read_file('PG_VERSION')", "CREATE ROLE other SUPERUSER", "SET log_min_messages = panic"):
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            sql(cluster, refused, user="asterism/node")
    for options, why in (({"replication": "true"}, "--postgresql-superuser"), ({"dbname": "x" * 64}, "at most 63 bytes"),
                         ({"options": "-c asterism.max_lag_ms=soon"}, "must be a number")):
        with pytest.raises(psycopg.OperationalError, match=why):
            connect(cluster, **options)
    sql(cluster, "CREATE EXTENSION pgcrypto")


def test_pg_isready_creates_no_database(cluster):
    assert "accepting connections" in tool(cluster, 0, "pg_isready", "-U", "probe", "-t", 60)
    assert sql(cluster, "SELECT count(*) FROM pg_database WHERE datname = 'probe'") == 0


def test_a_dropped_database_is_not_created_again(cluster):
    name = """it's "odd"; \\"""
    assert sql(cluster, "SELECT current_database()", dbname=name) == name
    tool(cluster, 1, "dropdb", name)
    with pytest.raises(psycopg.OperationalError, match="does not exist"):
        connect(cluster, 2, dbname=name)
    tool(cluster, 1, "createdb", name)
    assert sql(cluster, "SELECT 1", dbname=name) == 1


@pytest.mark.parametrize("port", ["postgresql", REPLICA])
def test_a_statement_is_cancelled(cluster, port):
    node = settled(cluster)[1]
    with connect(cluster, node, port) as sleeper, concurrent.futures.ThreadPoolExecutor() as pool:
        sleeping = pool.submit(sleeper.execute, "SELECT pg_sleep(60)")
        sleepers = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        wait_until(lambda: sql(cluster, sleepers, node, port), 30, "the statement")
        sleeper.cancel()
        assert isinstance(sleeping.exception(), psycopg.errors.QueryCanceled)


def test_a_replica_is_stale_unless_its_lag_is_bounded(cluster):
    primary, standby, _ = settled(cluster)
    sql(cluster, "CREATE TABLE counter AS SELECT 0 AS n")
    assert all(sql(cluster, "SELECT pg_is_in_recovery()", node, REPLICA) for node in range(3))
    with (connect(cluster, primary) as writer, connect(cluster, standby, REPLICA) as any_age,
          connect(cluster, standby, REPLICA, options="-c asterism.max_lag_ms=0") as fresh):
        for n in range(1, 51):
            writer.execute("UPDATE counter SET n = n + 1")
            assert fresh.execute("TABLE counter").fetchone() == (n,)
        cluster.cut_off(standby)
        try:
            writer.execute("UPDATE counter SET n = n + 1")
            assert any_age.execute("TABLE counter").fetchone() == (50,)
            with pytest.raises(psycopg.OperationalError):
                fresh.execute("TABLE counter")
        finally:
            cluster.rejoin(standby)


def test_a_reader_with_a_bounded_lag_does_not_wait_for_an_open_transaction(cluster):
    """The server flushes such WAL up to the end of a page, within a record."""
    def session_at_a_standby():
        """The primary stands in while a standby is not ready, as after a cut."""
        session = connect(cluster, settled(cluster)[1], REPLICA, options="-c asterism.max_lag_ms=0")
        if session.execute("SELECT pg_is_in_recovery()").fetchone()[0]:
            return session
        session.close()

    with wait_until(session_at_a_standby, 60, "a standby", every=0.2) as fresh, connect(cluster) as writer:
        writer.execute("BEGIN")
        for _ in range(3):
            end, = writer.execute("SELECT pg_logical_emit_message(true, '', repeat('x', 2 << 20))").fetchone()
            wait_until(lambda: sql(cluster, f"SELECT '{end}' - pg_current_wal_flush_lsn() < 8192"), 20, "the flush")
            assert fresh.execute("SELECT pg_is_in_recovery()").fetchone() == (True,)


def test_a_switchover_goes_to_the_named_node(cluster):
    target = settled(cluster)[2]
    sql(cluster, "CREATE TABLE kept AS SELECT 7")
    assert "no node n9" in command("db", "switchover", "n9", "--data", cluster.data).stderr
    with connect(cluster, target, REPLICA) as reader:
        assert must(cluster, "db", "switchover", f"n{target + 1}") == f"n{target + 1} is the primary\n"
        with pytest.raises(psycopg.OperationalError):
            reader.execute("SELECT 1")
    assert settled(cluster)[0] == target and sql(cluster, "TABLE kept") == 7


def test_a_killed_node_leaves_no_process_and_no_lock(cluster):
    primary, standby, _ = settled(cluster)
    with connect(cluster, standby) as holder, connect(cluster, standby, REPLICA) as busy:
        holder.execute("SELECT pg_advisory_lock(1)")
        busy.execute("SET client_connection_check_interval = 0; SET statement_timeout = '60s'")
        busy.pgconn.send_query(b"DO 'BEGIN LOOP END LOOP; END'")
        folder = cluster.data / f"n{standby + 1}"
        wait_until(lambda: any("] DO" in title for title in processes(folder).values()), 20, "the busy process")
        cluster.kill(standby)
        wait_until(lambda: not processes(folder), 10, "the server to end")
        wait_until(lambda: sql(cluster, "SELECT pg_try_advisory_lock(1)", primary), 20, "the lock", every=0.2)
        busy.close()
