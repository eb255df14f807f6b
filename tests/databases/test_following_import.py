"""`asterism db import --follow`, from a PostgreSQL of the test's own."""

import contextlib
import itertools
import json
import os
import pathlib
import signal
import subprocess
import time

import psycopg
import pytest

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, command, find_paths, wait_until
from databases import connect, must, settled, signal_server, sql
from postgresql import PROGRAMS, postgresql

pytestmark = pytest.mark.long(seconds=190)

PASSWORD = r"s3cret:\'x"
SUMS = """SELECT ARRAY[(SELECT sum(abalance) FROM pgbench_accounts), (SELECT sum(tbalance) FROM pgbench_tellers),
    (SELECT sum(bbalance) FROM pgbench_branches), (SELECT sum(delta) FROM pgbench_history),
    (SELECT count(*) FROM pgbench_history)]"""
LEFT_AT_SOURCE = "SELECT (SELECT count(*) FROM pg_replication_slots) + (SELECT count(*) FROM pg_publication)"
NUMBERS = itertools.count()


class Source:
    """A database of the role ada, which needs a password and is no superuser."""

    def __init__(self, admin, options=""):
        self.name = f"source{next(NUMBERS)}"
        admin.execute(f"CREATE DATABASE {self.name} OWNER ada {options}")
        self.conninfo = f"host={admin.info.host} user=ada dbname={self.name}"

    def connect(self, **options):
        return psycopg.connect(self.conninfo, password=PASSWORD, client_encoding="utf8", **({"autocommit": True} | options))

    def run(self, text, **options):
        with self.connect(**options) as connection:
            cursor = connection.execute(text)
            return cursor.fetchone()[0] if cursor.description else None


@pytest.fixture(scope="module")
def admin():
    with postgresql(wal_level="logical") as connection:
        connection.execute(psycopg.sql.SQL("CREATE USER ada REPLICATION PASSWORD {}").format(PASSWORD))
        pathlib.Path(connection.info.host, "data/pg_hba.conf").write_text("local all ada scram-sha-256\nlocal all all trust\n")
        connection.execute("SELECT pg_reload_conf()")
        yield connection


@pytest.fixture
def source(admin, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", PASSWORD)
    return Source(admin)


class Import:
    def __init__(self, cluster, source, *options):
        arguments = [ASTERISM, "db", "import", source.conninfo, "--follow", "--json", "--data", cluster.data, *options]
        self.process = subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                        start_new_session=True)

    def until(self, **wanted):
        deadline = time.monotonic() + 120
        for line in self.process.stdout:
            if wanted.items() <= json.loads(line).items():
                return
            assert time.monotonic() < deadline, line
        pytest.fail(self.process.stderr.read())

    def interrupt(self):
        """As a terminal does it."""
        os.killpg(self.process.pid, signal.SIGINT)

    def outcome(self):
        said, errors = self.process.communicate(timeout=120)
        assert self.process.returncode == 0, errors
        ended, imported = map(json.loads, said.splitlines()[-2:])
        assert ended["state"] == "ended" and imported["event"] == "imported"
        return ended

    def failure(self):
        errors = self.process.communicate(timeout=120)[1]
        assert self.process.returncode == 1 and "Nothing was imported" in errors, errors
        return errors


@contextlib.contextmanager
def importing(cluster, source, state="following"):
    """Afterwards nothing is left but the imported database."""
    running = Import(cluster, source)
    with running.process:
        try:
            running.until(state=state)
            yield running
        finally:
            running.process.kill()
    assert source.run(LEFT_AT_SOURCE) == 0 and not drafts(cluster) and not find_paths(cluster.data, "**/server/*.password")
    assert sql(cluster, "SELECT count(*) FROM pg_roles WHERE rolname LIKE '%import%'") == 0


def drafts(cluster):
    return sql(cluster, "SELECT array_agg(datname) FROM pg_database WHERE datname LIKE 'asterism_import%'")


def test_pgbench_runs_on_through_the_import_and_a_failover(cluster, source):
    subprocess.run([PROGRAMS / "pgbench", "-iq", source.conninfo], check=True, capture_output=True, timeout=120)
    load = [PROGRAMS / "pgbench", "--client=2", "--rate=40", "--time=300", source.conninfo]
    with subprocess.Popen(load, stdout=subprocess.DEVNULL) as pgbench:
        try:
            with importing(cluster, source) as running:
                signal_server(cluster, settled(cluster)[0], "checkpointer", signal.SIGKILL)
                running.interrupt()
                running.until(state="switching", has_late_writes=True)
                assert pgbench.poll() is None
                pgbench.terminate()
                stopped = time.monotonic()
                assert running.outcome() == {"state": "ended", "tables": 4, "compared_tables": 4}
                print(f"the switch took {time.monotonic() - stopped:.1f} s")
        finally:
            pgbench.kill()
    sums = sql(cluster, SUMS, dbname=source.name)
    assert sums == source.run(SUMS) and len(set(sums[:4])) == 1 and sums[4] > 0


def test_a_commit_that_waits_for_the_group_when_the_node_dies_comes_again(cluster, source):
    source.run("CREATE TABLE t (n int PRIMARY KEY)")
    source.run("CREATE TABLE large AS SELECT n, repeat('x', 1000) FROM generate_series(1, 36000) n; "
               "ALTER TABLE large ADD PRIMARY KEY (n)")
    with importing(cluster, source) as running:
        for number in range(3):
            primary = settled(cluster)[0]
            wait_until(lambda: source.run("SELECT active FROM pg_replication_slots"), 60, "the subscription", every=0.2)
            with contextlib.closing(connect(cluster, primary)) as observer:
                sender, = observer.execute("SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'asterism'").fetchone()
                os.kill(sender, signal.SIGSTOP)
                source.run(f"INSERT INTO t VALUES ({number})")
                applied = "SELECT count(*) FROM pg_locks WHERE mode = 'RowExclusiveLock' AND relation >= 16384"
                wait_until(lambda: observer.execute(applied).fetchone()[0], 10, "the commit")
                cluster.kill(primary)
            cluster.start(primary)
        settled(cluster)
        running.interrupt()
        assert running.outcome()["compared_tables"] == 2
    assert sql(cluster, "SELECT count(*) FROM t", dbname=source.name) == 3


def test_all_kinds_of_relations_arrive(cluster, admin, tmp_path, monkeypatch):
    source = Source(admin, "ENCODING LATIN1 TEMPLATE template0")
    escaped = PASSWORD.replace("\\", "\\\\").replace(":", "\\:")
    (tmp_path / "pgpass").write_text(f"*:*:*:other:wrong\n*:5432:{source.name}:ada:{escaped}\n")
    (tmp_path / "pgpass").chmod(0o600)
    monkeypatch.setenv("PGPASSFILE", str(tmp_path / "pgpass"))
    source.run('''CREATE EXTENSION citext; CREATE SCHEMA "it's";
        CREATE TABLE "it's"."größe ""x""" (id serial PRIMARY KEY, name citext, twice int GENERATED ALWAYS AS (2 * id) STORED);
        CREATE TABLE parts (n int PRIMARY KEY) PARTITION BY RANGE (n); CREATE TABLE low PARTITION OF parts DEFAULT;
        CREATE TABLE whole (n int, x float); ALTER TABLE whole REPLICA IDENTITY FULL; INSERT INTO whole VALUES (1, 0.1), (2, 0.2);
        CREATE TABLE events (body json); CREATE TABLE nothing (); CREATE SEQUENCE unused START 7;
        CREATE MATERIALIZED VIEW second AS SELECT 1 AS n; CREATE MATERIALIZED VIEW first AS SELECT count(*) FROM parts;
        DROP MATERIALIZED VIEW second; CREATE MATERIALIZED VIEW second AS TABLE first;
        CREATE MATERIALIZED VIEW unfilled AS SELECT 1 WITH NO DATA''')
    with importing(cluster, source) as running:
        source.run('''INSERT INTO "it's"."größe ""x""" (name) VALUES ('grün'), ('b'); INSERT INTO parts VALUES (1), (2), (3);
            UPDATE whole SET x = x / 3; DELETE FROM whole WHERE n = 1; INSERT INTO events VALUES ('1'); TRUNCATE events;
            INSERT INTO events VALUES ('{}'); CREATE TEMP TABLE scratch (n serial PRIMARY KEY);
            REFRESH MATERIALIZED VIEW first''')
        source.run("VACUUM ANALYZE")
        with source.connect(autocommit=False) as late:
            late.execute("INSERT INTO parts VALUES (4)")
            running.interrupt()
            running.until(has_late_writes=True)
        running.outcome()
    with connect(cluster, dbname=source.name) as copy:
        assert copy.execute('''INSERT INTO "it's"."größe ""x""" DEFAULT VALUES RETURNING twice''').fetchone() == (6,)
        assert copy.execute("SELECT nextval('unused'), (TABLE second), (TABLE events), (SELECT x FROM whole)").fetchone() == (
            7, 4, {}, 0.2 / 3)
        assert copy.execute("SELECT FROM pg_namespace WHERE nspname LIKE 'asterism%'").rowcount == 0


def test_all_obstacles_are_named_beforehand(cluster):
    with postgresql() as plain:
        plain.execute("""CREATE USER weak; CREATE UNLOGGED TABLE cache (n int); CREATE TABLE notes AS SELECT 1 AS n;
            UPDATE notes SET n = 2; SELECT lo_create(4711); ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
            CREATE TABLE sums (n int, twice int GENERATED ALWAYS AS (2 * n) STORED PRIMARY KEY);
            CREATE TABLE tails (twice int REFERENCES sums) PARTITION BY LIST (twice);
            SELECT pg_stat_force_next_flush()""")
        done = command("db", "import", f"host={plain.info.host} user=weak dbname=postgres", "--as", "refused", "--follow",
                       "--data", cluster.data, timeout=120)
        assert done.returncode == 1 and plain.execute(LEFT_AT_SOURCE).fetchone() == (0,)
    for cause in ("wal_level is replica", "ALTER ROLE weak REPLICATION", "may not create a publication", "4711",
                  "does not own: public.cache, public.notes", "not replicated: public.cache", "DELETE: public.notes",
                  "BYPASSRLS", "which is not replicated: public.sums.", "foreign key: tails_twice_fkey on public.tails."):
        assert cause in done.stderr
    assert "running server" in command("db", "import", __file__, "--follow", "--data", cluster.data).stderr


@pytest.mark.parametrize("change, cause", [
    ("ALTER TABLE kept ADD more int; INSERT INTO kept VALUES (2, 2, 2)", "schema has changed"),
    ("ALTER TABLE kept ALTER n TYPE int USING n + 1", "schema has changed"),
    ("CREATE TABLE new AS SELECT 1", "schema has changed"),
    ("SELECT lo_create(0)", "Large objects"),
    ("SET track_counts = off; UPDATE keyless SET n = 2", 'other rows than the source in "public"."keyless"')])
def test_what_is_not_replicated_ends_in_an_error(cluster, source, change, cause):
    source.run("CREATE TABLE kept (id int PRIMARY KEY, n int); INSERT INTO kept VALUES (1, 1)")
    source.run("CREATE TABLE keyless AS SELECT 1 AS n")
    with importing(cluster, source) as running:
        source.run(change, user="judge")
        running.interrupt()
        assert cause in running.failure()


def test_a_copy_whose_name_was_taken_meanwhile_stays(cluster, source):
    source.run("CREATE TABLE t AS SELECT 1 AS n")
    with importing(cluster, source) as running:
        (draft,) = drafts(cluster)
        sql(cluster, "SELECT", dbname=source.name)
        running.interrupt()
        assert f"db rename {draft}" in running.process.communicate(timeout=120)[1] and running.process.returncode == 1
        must(cluster, "db", "drop", source.name)
        must(cluster, "db", "rename", draft, source.name)
    assert sql(cluster, "TABLE t", dbname=source.name) == 1


def test_an_interruption_leaves_no_slot(cluster, source):
    source.run("CREATE TABLE t (n int PRIMARY KEY)")
    with source.connect(autocommit=False) as writer:
        writer.execute("INSERT INTO t VALUES (1)")
        with importing(cluster, source, "copying") as running:
            wait_until(lambda: source.run("SELECT count(*) FROM pg_replication_slots"), 60, "the slot to wait for the writer")
            running.interrupt()
            assert "interrupted" in running.failure()
    with importing(cluster, source) as running, source.connect(autocommit=False) as writer:
        writer.execute("INSERT INTO t VALUES (2)")
        running.interrupt()
        running.until(has_late_writes=True)
        running.interrupt()
        assert "interrupted" in running.failure()


def test_the_loss_of_a_node_within_a_tables_first_copy_is_outlasted(cluster, source):
    source.run("""CREATE FUNCTION is_let_in() RETURNS bool LANGUAGE plpgsql AS $$ BEGIN
            WHILE shobj_description(to_regrole('postgres'), 'pg_authid') = 'hold' LOOP PERFORM pg_sleep(0.05); END LOOP;
            RETURN true;
        END $$;
        CREATE TABLE held (n serial PRIMARY KEY CHECK (is_let_in())); INSERT INTO held DEFAULT VALUES""")
    sql(cluster, "COMMENT ON ROLE postgres IS 'hold'")
    primary, other, _ = settled(cluster)
    is_copying = "SELECT count(*) = 2 FROM pg_replication_slots WHERE confirmed_flush_lsn IS NOT NULL"
    with importing(cluster, source, "copying") as running:
        wait_until(lambda: source.run(is_copying), 60, "the table's slot")
        running.interrupt()
        assert "interrupted" in running.failure()
    with importing(cluster, source, "copying") as running:
        wait_until(lambda: source.run(is_copying), 60, "the table's slot")
        cluster.kill(primary)
        source.run("INSERT INTO held DEFAULT VALUES")
        sql(cluster, "COMMENT ON ROLE postgres IS NULL", other)
        running.until(state="following")
        cluster.start(primary)
        settled(cluster)
        running.interrupt()
        running.outcome()
    assert sql(cluster, "SELECT sum(n) FROM held", dbname=source.name) == 3


def test_with_logins_the_user_owns_the_copy(source, tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    source.run("CREATE TABLE t (n serial PRIMARY KEY)")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, admin_password_file=tmp_path / "password") as own:
        admin, grace = (("--user", name, "--password-file", tmp_path / "password") for name in ("admin", "grace"))
        must(own, "cql", "-e", "CREATE ROLE grace WITH LOGIN = true AND PASSWORD = 'lovelace-1815'", *admin)
        running = Import(own, source, *grace)
        with running.process:
            running.until(state="following")
            source.run("INSERT INTO t DEFAULT VALUES")
            running.interrupt()
            running.outcome()
        login = {"dbname": source.name, "user": "grace", "password": "lovelace-1815"}
        assert sql(own, "INSERT INTO t DEFAULT VALUES RETURNING n", **login) == 2


def test_the_next_run_says_how_to_clean_up_after_a_kill(cluster, source):
    with importing(cluster, source) as running:
        running.process.kill()
        (draft,) = drafts(cluster)
        source.run("SELECT lo_create(0)")
        advice = command("db", "import", source.conninfo, "--follow", "--data", cluster.data, timeout=120).stderr
        assert f"db drop {draft}" in advice
        must(cluster, "db", "drop", draft)
        wait_until(lambda: not source.run("SELECT active FROM pg_replication_slots"), 30, "the sender to end")
        source.run(advice.split("at the source: ")[1].splitlines()[0])


def test_a_client_gets_neither_a_superuser_nor_the_password(cluster, source):
    node = cluster.nodes[0]
    remote = command("db", "import", source.conninfo, "--follow", "--server", f"{node['address']}:{node['http']}", timeout=120)
    assert remote.returncode == 1 and "secret of the node's folder" in remote.stderr
    source.run("CREATE TABLE t (n int PRIMARY KEY, is_super bool)")
    with importing(cluster, source) as running:
        (draft,) = drafts(cluster)
        with connect(cluster, dbname=draft) as client:
            client.execute("""CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                    NEW.is_super = rolsuper FROM pg_roles WHERE rolname = session_user; RETURN NEW; END $$;
                CREATE TRIGGER note BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION note();
                ALTER TABLE t ENABLE ALWAYS TRIGGER note""")
            source.run("INSERT INTO t VALUES (1)")
            assert wait_until(lambda: client.execute("TABLE t").fetchone(), 30, "the row") == (1, False)
            with client.transaction(force_rollback=True):
                client.execute(f'GRANT pg_read_all_data, "asterism/{draft}" TO postgres')
                assert "s3cret" not in client.execute("SELECT subconninfo FROM pg_subscription").fetchone()[0]
                client.execute(f'SET ROLE "asterism/{draft}"')
                with pytest.raises(psycopg.errors.InsufficientPrivilege, match="only the cluster"):
                    client.execute(f"ALTER SUBSCRIPTION {draft} CONNECTION 'dbname=other'")
        running.interrupt()
        assert "other rows" in running.failure()
    assert not [path for path in cluster.data.glob("*/*.log") if "s3cret" in path.read_text()]
