"""Passwords that roles get by SQL, beside those of the cluster's users (docs/services/databases/settings.md#logins)."""

import hashlib
import os
import subprocess

import psycopg
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from databases import PROGRAMS, REPLICA, connect, must, settled, sql

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("databases")]

ADMIN = {"user": "admin", "password": "lovelace-1815", "dbname": "postgres"}


def with_logins(folder, nodes, **options):
    (folder / "password").write_text(ADMIN["password"])
    return Cluster(folder / "data", nodes, authentication=True, admin_password_file=folder / "password", **options)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with with_logins(tmp_path_factory.mktemp("passwords"), 3) as running:
        sql(running, "SELECT 1", **ADMIN)
        yield running


def cql(cluster, text):
    must(cluster, "cql", "-e", text, "--user", "admin", "--password-file", cluster.data.parent / "password")


def logs_in(cluster, user, password, node=0, port="postgresql", dbname="postgres"):
    try:
        return sql(cluster, "SELECT current_user", node, port, user=user, password=password, dbname=dbname) == user
    except psycopg.OperationalError as error:
        if "password authentication failed" not in str(error):
            raise
        return False


def is_superuser(cluster, user, password):
    return sql(cluster, "SHOW is_superuser", **ADMIN | {"user": user, "password": password}) == "on"


def test_a_role_of_sql_logs_in_everywhere_until_it_expires(cluster):
    sql(cluster, "CREATE USER shop PASSWORD 'first'", **ADMIN)
    assert all(logs_in(cluster, "shop", "first", node, port) for node in range(3) for port in ("postgresql", REPLICA))
    assert not logs_in(cluster, "shop", "other")
    with pytest.raises(psycopg.OperationalError, match="does not exist"):
        logs_in(cluster, "shop", "first", dbname="not_created_by_a_login")
    sql(cluster, "ALTER ROLE shop PASSWORD 'second'", **ADMIN | {"user": "shop", "password": "first"})
    settled(cluster)
    must(cluster, "db", "switchover")
    assert logs_in(cluster, "shop", "second") and not logs_in(cluster, "shop", "first")
    sql(cluster, "ALTER ROLE shop VALID UNTIL '2001-01-01'", **ADMIN)
    assert not logs_in(cluster, "shop", "second")
    sql(cluster, "ALTER ROLE shop VALID UNTIL 'infinity' NOLOGIN", **ADMIN)
    with pytest.raises(psycopg.OperationalError, match="not permitted to log in"):
        logs_in(cluster, "shop", "second")
    sql(cluster, "DROP ROLE shop", **ADMIN)
    assert not logs_in(cluster, "shop", "second")


def test_a_copy_by_pg_basebackup_trusts_nobody(cluster, tmp_path):
    node = cluster.nodes[0]
    subprocess.run([PROGRAMS / "pg_basebackup", "-h", node["address"], "-p", str(node["postgresql"]), "-U", "admin", "-c", "fast",
                    "--no-sync", "-D", tmp_path / "copy"], env=os.environ | {"PGPASSWORD": ADMIN["password"]}, check=True)
    assert {line.split()[-1] for line in (tmp_path / "copy/pg_hba.conf").read_text().splitlines()} == {"scram-sha-256"}


def test_a_password_of_md5_logs_in(cluster):
    sql(cluster, f"CREATE USER old PASSWORD 'md5{hashlib.md5(b'secretold').hexdigest()}'", **ADMIN)
    assert logs_in(cluster, "old", "secret") and not logs_in(cluster, "old", "other")


def test_it_replaces_the_users_password_until_that_user_changes(cluster):
    with connect(cluster, 1, **ADMIN) as admin:
        cql(cluster, "CREATE ROLE app WITH LOGIN = true AND PASSWORD = 'of the cluster'")
        admin.execute("CREATE USER app VALID UNTIL '2001-01-01'")
        assert not logs_in(cluster, "app", "of the cluster")
        admin.execute("ALTER ROLE app VALID UNTIL 'infinity' PASSWORD 'of sql'")
        assert logs_in(cluster, "app", "of sql") and not logs_in(cluster, "app", "of the cluster")
        with connect(cluster, **ADMIN | {"user": "app", "password": "of sql"}) as session:
            cql(cluster, "ALTER ROLE app WITH PASSWORD = 'renewed'")
            with pytest.raises(psycopg.OperationalError):
                session.execute("SELECT 1")
        for port in REPLICA, "postgresql":
            assert logs_in(cluster, "app", "renewed", 2, port) and not logs_in(cluster, "app", "of sql", 2, port)
        admin.execute("ALTER ROLE app PASSWORD 'of sql'")
        assert logs_in(cluster, "app", "of sql")
        cql(cluster, "DROP ROLE app")
        assert not logs_in(cluster, "app", "of sql")


def test_an_open_change_of_the_role_holds_up_nobody_and_keeps_no_password(cluster):
    cql(cluster, "CREATE ROLE slow WITH LOGIN = true AND PASSWORD = 'of the cluster'")
    sql(cluster, "CREATE USER slow PASSWORD 'of sql'", **ADMIN)
    with connect(cluster, **ADMIN) as admin, admin.transaction():
        admin.execute("ALTER ROLE slow CONNECTION LIMIT 9")
        cql(cluster, "DROP ROLE slow")
        assert not logs_in(cluster, "slow", "of sql")
        assert sql(cluster, "SELECT 1", **ADMIN) == 1
    has_none = "SELECT rolpassword IS NULL FROM pg_authid WHERE rolname = 'slow'"
    wait_until(lambda: sql(cluster, has_none, **ADMIN), 20, "the password to be removed")


def test_it_never_confers_the_users_right_of_superuser(cluster):
    cql(cluster, "CREATE ROLE grace WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = 'of the cluster'")
    assert is_superuser(cluster, "grace", "of the cluster")
    sql(cluster, "ALTER ROLE grace PASSWORD 'of sql'", **ADMIN)
    with connect(cluster, **ADMIN | {"user": "grace", "password": "of sql"}) as session:
        assert session.execute("SHOW is_superuser").fetchone() == ("off",)
        session.execute("ALTER ROLE grace PASSWORD NULL")
        assert is_superuser(cluster, "grace", "of the cluster")
        with pytest.raises(psycopg.OperationalError):
            session.execute("TABLE pg_authid")
    cql(cluster, "DROP ROLE grace")
    sql(cluster, "ALTER ROLE grace PASSWORD 'later'; CREATE USER dba SUPERUSER PASSWORD 'its own'", **ADMIN)
    assert not is_superuser(cluster, "grace", "later")
    assert is_superuser(cluster, "dba", "its own")
    sql(cluster, """ALTER ROLE "asterism/node" PASSWORD 'known'""", **ADMIN)
    assert not logs_in(cluster, "asterism/node", "known")


@pytest.mark.parametrize("password", ["no\u00a0break", "\u2168 lives", "ko\u0308nig", "tab\tand\u00a0space"])
def test_a_password_that_is_not_ascii_logs_in(cluster, password):
    """libpq applies SASLprep, unless the password has a prohibited character, as the last one does."""
    cql(cluster, f"DROP ROLE IF EXISTS intl; CREATE ROLE intl WITH LOGIN = true AND PASSWORD = '{password}'")
    assert logs_in(cluster, "intl", password) and not logs_in(cluster, "intl", password + "x")


@pytest.mark.long
def test_each_instance_has_its_passwords_and_a_move_brings_them(tmp_path):
    with with_logins(tmp_path, 1, port_offset=OTHER_PORT_OFFSET) as cluster:
        sql(cluster, "CREATE USER shop PASSWORD 'of main' VALID UNTIL '2999-01-01'", **ADMIN)
        sql(cluster, "CREATE DATABASE moved OWNER shop", **ADMIN)
        must(cluster, "db", "instance", "create", "second")
        must(cluster, "db", "move", "moved", "second")
        assert logs_in(cluster, "shop", "of main", dbname="moved")
        on_second = ADMIN | {"dbname": "moved"}
        assert sql(cluster, "SELECT rolvaliduntil FROM pg_roles WHERE rolname = 'shop'", **on_second).year == 2999
        sql(cluster, "ALTER ROLE shop PASSWORD 'of second'", **on_second)
        sql(cluster, "CREATE DATABASE unlisted", **on_second)
        assert not logs_in(cluster, "shop", "of main", dbname="unlisted")
        assert logs_in(cluster, "shop", "of second", dbname="unlisted")
        assert logs_in(cluster, "shop", "of main") and not logs_in(cluster, "shop", "of second")


@pytest.mark.long
def test_passwords_that_were_ignored_stay_void(tmp_path):
    with with_logins(tmp_path, 1, port_offset=OTHER_PORT_OFFSET) as cluster:
        # A server whose passwords were ignored has no such table.
        sql(cluster, "CREATE USER demo PASSWORD 'demo'; ALTER ROLE admin PASSWORD 'forgotten' VALID UNTIL '2001-01-01';"
                     "DROP TABLE public.cluster_users", **ADMIN | {"dbname": "asterism_node"})
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET) as cluster:
        assert not logs_in(cluster, "demo", "demo") and not logs_in(cluster, "admin", "forgotten")
        sql(cluster, "ALTER ROLE demo PASSWORD 'demo'", **ADMIN)
        assert logs_in(cluster, "demo", "demo")


@pytest.mark.long
@pytest.mark.parametrize("rows", [1, 150000])
def test_standbys_that_a_superuser_has_paused_keep_the_primary_and_still_take_over(tmp_path, rows):
    with with_logins(tmp_path, 3) as cluster:
        sql(cluster, "CREATE TABLE loaded (n int)", **ADMIN)
        primary, *standbys = settled(cluster)
        check = ["node", "check", cluster.nodes[primary]["name"], "--data", cluster.data]
        wait_until(lambda: command(*check).returncode == 0, 60, "the clearance", every=0.2)
        for node in standbys:
            sql(cluster, "SELECT pg_wal_replay_pause()", node, REPLICA, **ADMIN)
        sql(cluster, f"INSERT INTO loaded SELECT generate_series(1, {rows})", **ADMIN)
        wait_until(lambda: "is behind with the replay" in command(*check).stdout, 10, "the obstacle", every=0.2)
        cluster.kill(primary)
        assert sql(cluster, "SELECT count(*) FROM loaded", standbys[0], **ADMIN) == rows


def test_the_attribute_superuser_follows_changes_of_the_user_and_else_sql(cluster):
    cql(cluster, "CREATE ROLE chief WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = 'first'")
    assert is_superuser(cluster, "chief", "first")
    sql(cluster, "ALTER ROLE chief NOSUPERUSER", **ADMIN)
    assert not is_superuser(cluster, "chief", "first")
    cql(cluster, "ALTER ROLE chief WITH PASSWORD = 'second'")
    assert not is_superuser(cluster, "chief", "second")
    for wanted in False, True, False:
        cql(cluster, f"ALTER ROLE chief WITH SUPERUSER = {wanted}")
        assert is_superuser(cluster, "chief", "second") == wanted
    sql(cluster, "ALTER ROLE chief SUPERUSER", **ADMIN)
    assert is_superuser(cluster, "chief", "second")


def test_a_new_user_leaves_the_role_of_its_name_alone_and_gains_no_superuser(cluster):
    sql(cluster, "CREATE USER till SUPERUSER PASSWORD 'of sql'; CREATE USER bare SUPERUSER", **ADMIN)
    with connect(cluster, **ADMIN | {"user": "till", "password": "of sql"}) as session:
        cql(cluster, "CREATE ROLE till WITH LOGIN = true AND PASSWORD = 'first'")
        assert logs_in(cluster, "till", "of sql", 2, REPLICA) and not logs_in(cluster, "till", "first")
        session.execute("SELECT 1")
    for change in "ALTER ROLE till WITH LOGIN = false", "DROP ROLE till", "CREATE ROLE till WITH LOGIN = true AND PASSWORD = 'a'":
        cql(cluster, change)
        assert is_superuser(cluster, "till", "of sql")
    cql(cluster, "ALTER ROLE till WITH PASSWORD = 'second'; CREATE ROLE bare WITH LOGIN = true AND PASSWORD = 'first'")
    assert not logs_in(cluster, "till", "of sql")
    assert not is_superuser(cluster, "till", "second") and not is_superuser(cluster, "bare", "first")
