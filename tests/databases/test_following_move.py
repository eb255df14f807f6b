"""`asterism db move --follow`."""

import concurrent.futures
import contextlib
import json
import signal
import threading
import time

import psycopg
import pytest

from cluster import Cluster, command, wait_until
from databases import connect, must, settled, signal_server, sql

pytestmark = pytest.mark.long(seconds=100)

# At the target, a row's copy waits while the role postgres has a comment there.
HELD = """CREATE FUNCTION is_let_in() RETURNS bool LANGUAGE plpgsql AS $$ BEGIN
        WHILE session_user <> 'postgres' AND shobj_description('postgres'::regrole, 'pg_authid') = 'hold' LOOP
            PERFORM pg_sleep(0.05);
        END LOOP;
        RETURN true;
    END $$;
    CREATE TABLE held (n serial PRIMARY KEY CHECK (is_let_in())); INSERT INTO held DEFAULT VALUES"""
LEFT = """SELECT (SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'logical') + (SELECT count(*) FROM pg_publication)
    + (SELECT count(*) FROM pg_subscription) + (SELECT count(*) FROM pg_roles WHERE rolname LIKE '%move%')"""
ON_SECOND = {"dbname": "anchor"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("moves") / "data") as running:
        sql(running, "SELECT")
        must(running, "db", "instance", "create", "second")
        must(running, "db", "create", "anchor", "--instance", "second")
        yield running


def move(cluster, name, target="second"):
    return command("db", "move", name, target, "--follow", "--data", cluster.data, timeout=180)


def check_place(cluster, name, instance):
    listed = json.loads(must(cluster, "db", "list", "--json"))["databases"]
    assert [each["instance"] for each in listed if each["name"] == name] == [instance]
    assert sql(cluster, LEFT, dbname=name) == sql(cluster, LEFT) == sql(cluster, LEFT, **ON_SECOND) == 0


@contextlib.contextmanager
def held_move(cluster, name):
    """Gives the future of a move whose first copy waits until the block ends."""
    sql(cluster, HELD, dbname=name)
    sql(cluster, "COMMENT ON ROLE postgres IS 'hold'", **ON_SECOND)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(move, cluster, name)
        try:
            is_copying = "SELECT count(*) FROM pg_stat_activity WHERE usename LIKE '%move%'"
            wait_until(lambda: moving.done() or sql(cluster, is_copying, **ON_SECOND) > 1, 60, "the copy", every=0.2)
            assert not moving.done(), moving.result()
            yield moving
        finally:
            sql(cluster, "COMMENT ON ROLE postgres IS NULL", **ON_SECOND)


class Writer:
    """Books payments, and notes which were acknowledged, and the longest time between two."""

    def __init__(self, cluster, name):
        sql(cluster, """CREATE TABLE payments (id serial PRIMARY KEY); CREATE TABLE journal (id int);
                        CREATE TABLE total (one int PRIMARY KEY, n int); INSERT INTO total VALUES (1, 0)""", dbname=name)
        self.cluster, self.name = cluster, name
        self.acknowledged, self.longest_pause = [], 0.0
        self.stopped = threading.Event()

    def write(self):
        latest = time.monotonic()
        while not self.stopped.wait(0.05):
            with contextlib.suppress(psycopg.OperationalError), connect(self.cluster, dbname=self.name) as connection:
                while not self.stopped.wait(0.01):
                    self.acknowledged += connection.execute("""WITH paid AS (INSERT INTO payments DEFAULT VALUES RETURNING id),
                        counted AS (UPDATE total SET n = n + 1) INSERT INTO journal TABLE paid RETURNING id""").fetchone()
                    self.longest_pause = max(self.longest_pause, time.monotonic() - latest)
                    latest = time.monotonic()

    def goes_on(self):
        before = len(self.acknowledged)
        wait_until(lambda: len(self.acknowledged) > before + 1, 90, "writes")

    def __enter__(self):
        self.writing = concurrent.futures.ThreadPoolExecutor(1).submit(self.write)
        return self

    def __exit__(self, kind, *_):
        self.stopped.set()
        self.writing.result(90)
        if kind is not None:
            return
        paid, journal = (sql(self.cluster, f"SELECT array_agg(id ORDER BY id) FROM {table}", dbname=self.name)
                         for table in ("payments", "journal"))
        assert set(self.acknowledged) <= set(paid) and len(set(self.acknowledged)) == len(self.acknowledged)
        assert paid == journal and len(paid) == sql(self.cluster, "SELECT n FROM total", dbname=self.name)


def test_a_database_moves_forth_and_back_under_load(cluster):
    name = "it's \"größer\""
    sql(cluster, psycopg.sql.SQL("CREATE DATABASE {} ENCODING LATIN1 LOCALE 'C' TEMPLATE template0").format(
        psycopg.sql.Identifier(name)))
    sql(cluster, """CREATE ROLE clerk; CREATE TABLE large (n int PRIMARY KEY, filler text); GRANT SELECT ON large TO clerk;
        INSERT INTO large SELECT n, repeat('x', 400) FROM generate_series(1, 100000) n;
        CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM large;
        ALTER TABLE large ENABLE ROW LEVEL SECURITY; CREATE TABLE secret AS SELECT 1;
        ALTER TABLE secret ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY""", dbname=name)
    sql(cluster, psycopg.sql.SQL("ALTER DATABASE {} SET statement_timeout = '1min'").format(psycopg.sql.Identifier(name)))
    with Writer(cluster, name) as writer:
        for target in "second", "main":
            writer.goes_on()
            began = time.monotonic()
            done = move(cluster, name, target)
            assert done.returncode == 0, done
            writer.goes_on()
            print(f"the move took {time.monotonic() - began:.1f} s; the longest pause was {writer.longest_pause:.1f} s")
            check_place(cluster, name, target)
    assert sql(cluster, """SELECT concat((TABLE counted), has_table_privilege('clerk', 'large', 'SELECT'),
        current_setting('statement_timeout'), (SELECT count(*) FROM secret))""", dbname=name) == "100000t1min0"


def test_obstacles_are_refused_without_a_pause(cluster):
    with connect(cluster, dbname="refused") as session:
        session.execute("CREATE UNLOGGED TABLE cache (n int); SELECT lo_create(4711)")
        done = move(cluster, "refused")
        assert done.returncode == 1 and "public.cache" in done.stderr and "4711" in done.stderr
        session.execute("SELECT")
    check_place(cluster, "refused", "main")


def test_ddl_fails_the_move_and_stays(cluster):
    with held_move(cluster, "altered") as moving:
        sql(cluster, "CREATE INDEX added ON held (n)", dbname="altered")
    assert "schema or roles have changed" in moving.result().stderr
    check_place(cluster, "altered", "main")
    sql(cluster, "DROP INDEX added", dbname="altered")


def test_a_cancelled_move_leaves_the_source_and_its_sessions(cluster):
    with connect(cluster, dbname="cancelled") as session, held_move(cluster, "cancelled") as moving:
        with pytest.raises(psycopg.OperationalError, match="timeout"):
            connect(cluster, dbname="cancelled", options="-c asterism.instance=second", connect_timeout=2)
        assert "is moving" in command("db", "drop", "cancelled", "--data", cluster.data).stderr
        must(cluster, "db", "cancel")
        assert "cancelled" in moving.result().stderr
        session.execute("UPDATE held SET n = 2")
    check_place(cluster, "cancelled", "main")


@pytest.mark.parametrize("instance, number", [("main", 0), ("second", 1)])
def test_a_move_begins_again_after_a_failover(cluster, instance, number):
    name = f"failing_{instance}"
    primary = settled(cluster, name=instance)[0]
    with Writer(cluster, name) as writer:
        with held_move(cluster, name) as moving:
            signal_server(cluster, primary, "checkpointer", signal.SIGKILL, number)
            writer.goes_on()
        assert moving.result().returncode == 0, moving.result()
        writer.goes_on()
    check_place(cluster, name, "second")


def test_a_move_waits_while_the_socket_of_the_source_is_missing(cluster):
    """PostgreSQL removes its socket when it ends, a moment before its node notices."""
    sql(cluster, "CREATE TABLE kept AS SELECT 7 AS n", dbname="waiting")
    socket = cluster.data / cluster.nodes[settled(cluster)[0]]["name"] / "data/databases/0/server/.s.PGSQL.5432"
    hidden = socket.rename(socket.with_name("hidden"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(move, cluster, "waiting")
        concurrent.futures.wait([moving], timeout=2)
        hidden.rename(socket)
        assert moving.result().returncode == 0, moving.result().stderr
    check_place(cluster, "waiting", "second")
    assert sql(cluster, "TABLE kept", dbname="waiting") == 7


def test_a_failover_within_the_pause_ends_the_pause_and_the_move_begins_again(cluster):
    primary = settled(cluster, name="second")[0]
    # The refresh is part of the pause.
    sql(cluster, """CREATE FUNCTION wait() RETURNS int LANGUAGE plpgsql AS $$ BEGIN
        WHILE shobj_description('postgres'::regrole, 'pg_authid') = 'hold' LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN 1;
        END $$; CREATE MATERIALIZED VIEW waiting AS SELECT wait()""", dbname="paused")
    sql(cluster, "COMMENT ON ROLE postgres IS 'hold'", **ON_SECOND)
    with Writer(cluster, "paused") as writer, concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(move, cluster, "paused")
        wait_until(lambda: "catches up" in must(cluster, "db", "status"), 60, "the pause", every=0.2)
        signal_server(cluster, primary, "checkpointer", signal.SIGKILL, 1)
        writer.goes_on()
        sql(cluster, "COMMENT ON ROLE postgres IS NULL", **ON_SECOND)
        assert moving.result().returncode == 0, moving.result()
        writer.goes_on()
    check_place(cluster, "paused", "second")
