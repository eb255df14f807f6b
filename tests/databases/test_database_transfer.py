"""`asterism db import` and `export`, beside a PostgreSQL of the test's own."""

import contextlib
import gzip
import json
import os
import pathlib
import signal
import subprocess

import psycopg
import pytest

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, command, wait_until
from databases import connect, must, sql
from postgresql import PROGRAMS, postgresql

pytestmark = pytest.mark.long(seconds=120)

PASSWORD = "it's s3cret/@"
# Its texts look like statements that an import leaves out.
SHOP = r"""
CREATE EXTENSION citext;
CREATE EXTENSION cube;
CREATE EXTENSION earthdistance;
COMMENT ON SCHEMA public IS 'the shop''s
GRANT ALL ON orders TO nobody;';
CREATE TABLE orders (id serial PRIMARY KEY, item citext DEFAULT 'x OWNER TO y');
INSERT INTO orders (item) SELECT 'tea ' || n FROM generate_series(1, 20000) n;
CREATE TABLE notes AS VALUES ('GRANT ALL ON orders TO nobody;'), ('it''s'), ('COMMIT;'), ('\.'), ('grün');
CREATE FUNCTION share() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
GRANT SELECT ON orders TO clerk;
END $$;
REVOKE ALL ON FUNCTION share FROM PUBLIC;
SELECT lo_from_bytea(4711, 'large');
ALTER TABLE orders OWNER TO clerk;
GRANT SELECT ON notes TO clerk;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO clerk;
"""
CONTENT = """SELECT (SELECT md5(string_agg(id || ' ' || item, '' ORDER BY id)) FROM orders),
    (SELECT array_agg(notes::text) FROM notes),
    (SELECT last_value FROM orders_id_seq), pg_get_functiondef('share'::regproc), lo_get(4711), earth(),
    obj_description('public'::regnamespace), has_function_privilege('public', 'share()', 'execute'),
    (SELECT column_default FROM information_schema.columns WHERE table_name = 'orders' AND column_name = 'item')"""


class Original:
    """The role judge needs no password, and the role ada does."""

    def __init__(self, admin):
        self.admin = admin
        self.folder = admin.info.host

    def url(self, database, login="judge"):
        return f"postgres://{login}@/{database}?host={self.folder}"

    def run(self, database, text):
        with psycopg.connect(self.url(database), autocommit=True, client_encoding="utf8") as connection:
            cursor = connection.execute(text)
            return cursor.fetchone() if cursor.description else None

    def dump(self, path, *options):
        subprocess.run([PROGRAMS / "pg_dump", "--file", path, *options, self.url("shop")], check=True, timeout=60)
        return path

    def has(self, database):
        return self.admin.execute("SELECT FROM pg_database WHERE datname = %s", [database]).rowcount == 1


@pytest.fixture(scope="module")
def original():
    with postgresql() as admin:
        server = Original(admin)
        admin.execute("CREATE ROLE clerk")
        admin.execute("CREATE USER ada SUPERUSER PASSWORD '{}'".format(PASSWORD.replace("'", "''")))
        admin.execute("CREATE DATABASE shop")
        server.run("shop", SHOP)
        pathlib.Path(server.folder, "data/pg_hba.conf").write_text("local all ada scram-sha-256\nlocal all all trust\n")
        admin.execute("SELECT pg_reload_conf()")
        yield server


@pytest.fixture(scope="module")
def shop(cluster, original):
    """The cluster with a copy of the original's shop."""
    said = json.loads(must(cluster, "db", "import", original.url("shop"), "--json"))
    assert said["event"] == "imported" and said["database"] == "shop" and said["rights_left_out"] > 0
    return cluster


def content(cluster, database, **login):
    with connect(cluster, dbname=database, **login) as connection:
        return connection.execute(CONTENT).fetchone()


def names(cluster):
    return {each["name"] for each in json.loads(must(cluster, "db", "list", "--json"))["databases"]}


def refusal(cluster, *arguments):
    """The message of a command that fails and changes no database of the cluster."""
    before = names(cluster)
    done = command("db", *arguments, "--data", cluster.data, timeout=180)
    assert done.returncode == 1 and done.stdout == "" and names(cluster) == before, done
    return done.stderr


def test_the_locale_and_the_settings_come_along_or_the_import_is_refused(shop, original, tmp_path):
    original.admin.execute("CREATE DATABASE sorted TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'")
    original.run("sorted", "CREATE TABLE t AS VALUES ('apple'), ('Zebra')")
    original.admin.execute("ALTER DATABASE sorted SET timezone = 'Asia/Tokyo'")
    original.admin.execute("ALTER DATABASE sorted SET default_transaction_read_only = on")
    question = "SELECT min(column1) || ' ' || current_setting('timezone') FROM t"
    subprocess.run([PROGRAMS / "pg_dump", "-Fc", "--file", tmp_path / "archived.dump", original.url("sorted")], check=True)
    for source, name in (original.url("sorted"), "sorted"), (tmp_path / "archived.dump", "archived"):
        must(shop, "db", "import", source)
        assert sql(shop, question, dbname=name) == "apple Asia/Tokyo"

    other = ["import", original.url("sorted"), "--as", "unsorted"]
    assert "--locale C.UTF-8" in refusal(shop, *other, "--locale", "xx_YY.UTF-8")
    original.admin.execute("ALTER DATABASE sorted SET log_statement = 'all'")
    assert "--no-settings" in refusal(shop, *other)
    must(shop, "db", *other, "--no-settings", "--locale", "C.UTF-8")
    assert sql(shop, question, dbname="unsorted").startswith("Zebra ")


def test_a_running_server_is_imported_once(shop, original):
    assert content(shop, "shop") == original.run("shop", CONTENT)
    assert sql(shop, "INSERT INTO orders DEFAULT VALUES RETURNING id") == 20001
    sql(shop, "DELETE FROM orders WHERE id = 20001; SELECT setval('orders_id_seq', 20000); ALTER EXTENSION citext UPDATE")
    assert "the database shop exists" in refusal(shop, "import", original.url("shop"))
    assert 'database "missing" does not exist' in refusal(shop, "import", original.url("missing"))
    assert "nowhere" in refusal(shop, "import", original.url("shop"), "--as", "other", "--instance", "nowhere")


@pytest.mark.parametrize("option", ["--format=plain", "--format=custom", "--format=directory", "--format=tar", "--compress=1",
                                    "--rows-per-insert=1000", "--use-set-session-authorization"])
def test_a_dump_is_imported(shop, original, tmp_path, option):
    name = option.strip("-")
    assert f"{name} is imported" in must(shop, "db", "import", original.dump(tmp_path / f"{name}.dump", option))
    assert content(shop, name) == original.run("shop", CONTENT)


def test_a_bad_dump_leaves_nothing(shop, original, tmp_path):
    plain = original.dump(tmp_path / "plain").read_bytes()
    custom = original.dump(tmp_path / "custom", "--format=custom").read_bytes()
    for text, why in ((plain[:plain.index(b"10000\ttea")], "cut off"),
                      (plain[:plain.index(b"ALTER TABLE ONLY public.orders\n")], "cut off"),
                      (plain.replace(b"10000\ttea", b"many\ttea"), "invalid input syntax"),
                      (gzip.compress(plain)[:-5000], "unexpected end of file"),
                      (custom[:-5000], "pg_restore: error"),
                      (custom[:6] + b"\x63" + custom[7:], "The source is newer"),
                      (original.dump(tmp_path / "create", "--create").read_bytes(), "without --create"),
                      (b"BEGIN;\nCREATE TABLE t ();\n", "inside a transaction"),
                      (b"", "no statements")):
        (tmp_path / "bad").write_bytes(text)
        assert why in refusal(shop, "import", tmp_path / "bad")
    assert "there is no file" in refusal(shop, "import", tmp_path / "missing")


def test_the_node_creates_an_extension_that_needs_a_superuser(shop, original):
    original.admin.execute("CREATE DATABASE tools")
    original.run("tools", "CREATE SCHEMA extras; CREATE EXTENSION pgstattuple SCHEMA extras")
    remote = command("db", "import", original.url("tools"), "--server", f"{shop.nodes[0]['address']}:{shop.nodes[0]['http']}")
    assert remote.returncode == 1 and "pgstattuple needs a superuser" in remote.stderr
    must(shop, "db", "import", original.url("tools"))
    schema = "SELECT extnamespace::regnamespace::text FROM pg_extension WHERE extname = 'pgstattuple'"
    assert sql(shop, schema, dbname="tools") == "extras"


def arguments_of_all_processes():
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            found.append(path.read_bytes())
    return b"\n".join(found)


def test_a_waiting_import_shows_progress_and_no_password_and_can_be_interrupted(shop, original):
    before = names(shop)
    url = original.url("shop", "ada:it's%20s3cret%2F%40")
    with psycopg.connect(original.url("shop")) as locking:
        locking.execute("LOCK orders")
        with subprocess.Popen([ASTERISM, "db", "import", url, "--as", "waiting", "--data", shop.data], stderr=subprocess.PIPE,
                              text=True) as importing:
            try:
                wait_until(lambda: original.run("shop", "SELECT 1 FROM pg_locks WHERE NOT granted"), 60, "pg_dump to wait")
                assert b"s3cret" not in arguments_of_all_processes()
                assert any("importing waiting: " in line for line in importing.stderr)
                assert "waiting" not in names(shop)
            finally:
                importing.send_signal(signal.SIGINT)
            assert "interrupted" in importing.stderr.read()
    assert importing.returncode == 1 and names(shop) == before


def test_passwords_are_taken_and_never_repeated(shop, original, monkeypatch):
    conninfo = f"host={original.folder} user = ada dbname=shop"
    must(shop, "db", "import", rf"{conninfo} password='it\'s s3cret/@'", "--as", "by_conninfo")
    for wrong in (original.url("shop", "ada:s3cret"), original.url("shop", "ada:s3cret/x"), original.url("shop", "ada:s3cret?x"),
                  original.url("shop", "ada:s3cret%"), original.url("shop", "ada") + "&password=s3cret",
                  f"{conninfo} password='s3cret", f"{conninfo} password=a s3cret", f"{conninfo} sslpassword=s3cret",
                  "mysql://ada:s3cret@/shop"):
        assert "s3cret" not in refusal(shop, "import", wrong, "--as", "refused")
    monkeypatch.setenv("PGPASSWORD", PASSWORD)
    monkeypatch.setenv("PGOPTIONS", "-c default_transaction_read_only=on")
    must(shop, "db", "import", conninfo, "--as", "by_variable")
    assert {"by_conninfo", "by_variable"} <= names(shop)


def install_newer_programs(monkeypatch, folder, pg_dump):
    """Puts a version 99 at the end of PATH, whose pg_dump is this script."""
    folder.mkdir()
    for name in ("psql", "pg_restore"):
        (folder / name).symlink_to(PROGRAMS / name)
    (folder / "pg_dump").write_text(f'#!/bin/sh\n[ "$1" = --version ] && exec echo "pg_dump (PostgreSQL) 99.1"\n{pg_dump}\n')
    (folder / "pg_dump").chmod(0o755)
    monkeypatch.setenv("PATH", f"{os.environ['PATH']}:{folder}")


def test_the_newest_programs_run_and_their_failure_leaves_nothing(shop, original, tmp_path, monkeypatch):
    install_newer_programs(monkeypatch, tmp_path / "bin", f"""echo 'SET transaction_timeout = 0;'
        {PROGRAMS}/pg_dump "$@"
        echo 'pg_dump: error: aborting because of server version mismatch' >&2
        exit 1""")
    assert "newer than this machine's programs of PostgreSQL 99" in refusal(shop, "import", original.url("shop"), "--as", "late")
    refusal(shop, "export", "shop", tmp_path / "late.dump")
    assert os.listdir(tmp_path) == ["bin"]
    refusal(shop, "export", "shop", original.url("late"))
    assert not original.has("late")
    original.admin.execute("CREATE DATABASE late")
    refusal(shop, "export", "shop", original.url("late"))
    assert original.run("late", "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'") == (0,)


@pytest.mark.parametrize("name, start", [("out.sql", b"--"), ("out.dump", b"PGDMP")])
def test_an_exported_file_can_be_imported(shop, original, tmp_path, name, start):
    said = json.loads(must(shop, "db", "export", "shop", tmp_path / name, "--json"))
    written = (tmp_path / name).read_bytes()
    assert written.startswith(start) and said["bytes"] == len(written)
    assert "exists" in refusal(shop, "export", "postgres", tmp_path / name)
    assert "there is no database" in refusal(shop, "export", "missing", tmp_path / "missing")
    assert os.listdir(tmp_path) == [name] and (tmp_path / name).read_bytes() == written
    must(shop, "db", "import", tmp_path / name, "--as", name)
    assert content(shop, name) == original.run("shop", CONTENT)


def test_an_export_fills_a_new_or_empty_database_of_a_server(shop, original):
    original.admin.execute("CREATE DATABASE empty")
    for name in ("empty", "new"):
        must(shop, "db", "export", "shop", original.url(name))
        assert original.run(name, CONTENT) == original.run("shop", CONTENT)
    assert "is not empty" in refusal(shop, "export", "shop", original.url("new"))
    assert original.run("new", CONTENT) == original.run("shop", CONTENT)


def test_with_logins_and_tls(original, tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, tls=True,
                 admin_password_file=tmp_path / "password") as cluster:
        admin, grace = (("--user", name, "--password-file", tmp_path / "password") for name in ("admin", "grace"))
        must(cluster, "cql", "-e", "CREATE ROLE grace WITH LOGIN = true AND PASSWORD = 'lovelace-1815'", *admin)
        assert "give --user" in refusal(cluster, "import", original.url("shop"))
        must(cluster, "db", "import", original.url("shop"), *grace)
        assert content(cluster, "shop", user="grace", password="lovelace-1815") == original.run("shop", CONTENT)
        remote = "--server", f"{cluster.nodes[0]['address']}:{cluster.nodes[0]['http']}", "--ca", cluster.data / "ca.pem"
        for arguments in (("export", "shop", tmp_path / "copy.dump", *grace), ("import", tmp_path / "copy.dump", *admin)):
            done = command("db", *arguments, *remote, timeout=180)
            assert done.returncode == 0, done
        assert content(cluster, "copy", user="admin", password="lovelace-1815") == original.run("shop", CONTENT)
