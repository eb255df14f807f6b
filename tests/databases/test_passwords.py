"""Passwords that roles get by SQL, beside those of the cluster's users (docs/services/databases/settings.md#logins)."""

import hashlib

import psycopg
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from databases import REPLICA, connect, must, settled, sql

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


def test_a_login_that_undoes_nosuperuser_warns(cluster):
    cql(cluster, "CREATE ROLE chief WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = 'of the cluster'")
    chief = {"user": "chief", "password": "of the cluster", "dbname": "postgres"}
    sql(cluster, "SELECT 1", **chief)
    sql(cluster, "ALTER ROLE chief NOSUPERUSER", **ADMIN)
    assert sql(cluster, "SHOW is_superuser", **chief) == "on"
    wait_until(lambda: any('"chief" becomes a superuser' in cluster.log(node) for node in range(3)), 10, "the warning")
