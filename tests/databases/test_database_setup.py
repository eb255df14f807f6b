"""Logins, TLS, backups, and the cases in which the service is off."""

import pathlib
import re
import shutil
import socket
import tempfile

import psycopg
import pytest

from cluster import OTHER_PORT_OFFSET, PORT_OFFSET, Cluster, command, wait_until
from databases import REPLICA, connect, must, settled, sql
from postgresql import PROGRAMS

pytestmark = pytest.mark.long(seconds=20)


def test_clients_log_in_as_roles_over_tls(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", authentication=True, tls=True, admin_password_file=tmp_path / "password") as cluster:
        def cql(text):
            must(cluster, "cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password")

        admin = {"user": "admin", "password": "lovelace-1815", "dbname": "postgres", "sslmode": "verify-ca",
                 "sslrootcert": str(cluster.data / "ca.pem")}
        grace = admin | {"user": "grace", "password": "cobol-1959"}
        cql("CREATE ROLE grace WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = 'cobol-1959'")
        for port in ("postgresql", REPLICA):
            for wrong, why in (({"sslmode": "disable"}, "requires TLS"), ({"password": "wrong"}, "authentication failed")):
                with pytest.raises(psycopg.OperationalError, match=why):
                    connect(cluster, 0, port, **admin | wrong)
        assert "does not run yet" in must(cluster, "db", "status")
        sql(cluster, "CREATE TABLE salaries AS SELECT repeat('x', 5000000)", 1, **admin)
        with pytest.raises(psycopg.OperationalError, match="does not exist"):
            connect(cluster, **grace | {"dbname": "other"})
        with connect(cluster, **grace) as superuser:
            superuser.execute("TABLE salaries")
            superuser.execute("SET allow_in_place_tablespaces = on")
            with pytest.raises(psycopg.Error, match="Permission denied"):
                superuser.execute("CREATE TABLESPACE elsewhere LOCATION ''")
            cql("ALTER ROLE grace WITH SUPERUSER = false")
            with pytest.raises(psycopg.OperationalError):
                superuser.execute("TABLE salaries")
        for port in (REPLICA, "postgresql"):
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                sql(cluster, "TABLE salaries", 0, port, **grace)
        sql(cluster, "GRANT SELECT ON salaries TO grace", **admin)
        assert [len(sql(cluster, "TABLE salaries", node, **grace)) for node in range(3)] == [5000000] * 3


def test_a_move_brings_missing_roles_and_changes_no_others(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, authentication=True, admin_password_file=tmp_path / "password") as cluster:
        admin = {"user": "admin", "password": "lovelace-1815", "dbname": "shop"}
        bob = """SELECT concat(has_table_privilege(oid, 't', 'SELECT'), rolcreatedb, rolconfig) FROM pg_roles
                 WHERE rolname = 'Bob''s'"""
        for name in "shop", "other":
            must(cluster, "db", "create", name, "--owner", "admin")
        must(cluster, "db", "instance", "create", "second")
        sql(cluster, """CREATE TABLE t (); CREATE ROLE readers; GRANT SELECT ON t TO readers;
                        CREATE USER "Bob's" CREATEDB IN ROLE readers; ALTER ROLE "Bob's" SET search_path = a, b""", **admin)
        must(cluster, "db", "move", "shop", "second")
        assert sql(cluster, bob, **admin) == 'tt{"search_path=a, b"}'
        sql(cluster, """REVOKE readers FROM "Bob's"; ALTER ROLE "Bob's" NOCREATEDB; ALTER ROLE "Bob's" RESET ALL""", **admin)
        must(cluster, "db", "move", "other", "second")
        assert sql(cluster, bob, **admin) == "ff"


def test_a_backup_restores_into_a_cluster_of_one(tmp_path):
    with Cluster(tmp_path / "old") as old:
        sql(old, "CREATE TABLE orders AS SELECT 1 AS n")
        settled(old)
        must(old, "db", "switchover")
        sql(old, "INSERT INTO orders VALUES (2)")
        assert "databases" in must(old, "backup", tmp_path / "backups")
    with Cluster(tmp_path / "new", 1, OTHER_PORT_OFFSET) as new:
        must(new, "restore", tmp_path / "backups")
        sql(new, "INSERT INTO orders VALUES (4)")
        assert "--replace" in command("restore", tmp_path / "backups", "--data", new.data).stderr
        assert sql(new, "SELECT sum(n) FROM orders") == 7
        must(new, "restore", tmp_path / "backups", "--replace")
        assert sql(new, "SELECT sum(n) FROM orders", 0, REPLICA) == 3
        with pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
            sql(new, "DELETE FROM orders", 0, REPLICA)


def ports(data, **options):
    with Cluster(data, 1, **options) as cluster:
        return cluster.nodes[0]["postgresql"], cluster.nodes[0][REPLICA]


def refusal(data, *options):
    return command("up", "--data", data, "--port-offset", PORT_OFFSET, "--services", "databases", *options).stderr


def test_a_copy_of_the_folder_without_its_owners_serves(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        sql(cluster, "CREATE TABLE orders AS SELECT 'tea' AS item")
    shutil.copytree(tmp_path / "data", tmp_path / "copy", ignore=shutil.ignore_patterns(".s.PGSQL.*", "*.sock"))
    with Cluster(tmp_path / "copy", nodes=1) as cluster:
        assert sql(cluster, "TABLE orders") == "tea"


def test_the_service_is_off_without_its_programs(tmp_path):
    assert ports(tmp_path / "data", postgresql_programs=tmp_path) == (None, None)
    assert "install postgresql-15" in refusal(tmp_path / "data", "--postgresql-programs", tmp_path)


@pytest.mark.parametrize("nodes", [1, 3])
def test_the_first_client_is_told_why_no_server_can_be_created(nodes):
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        folder.chmod(0o755)  # for the user nobody
        for program in PROGRAMS.iterdir():
            (folder / program.name).symlink_to(program)
        (folder / "initdb").unlink()
        (folder / "initdb").write_text("#!/bin/sh\necho 'this user has no name' >&2; exit 1\n")
        (folder / "initdb").chmod(0o755)
        with Cluster(folder / "data", nodes=nodes, postgresql_programs=folder) as cluster:
            up_log = folder / "data.up.log"
            wait_until(lambda: "their program does not start: this user has no name" in up_log.read_text(), 10, "a warning of up")
            with pytest.raises(psycopg.OperationalError, match="does not start.*this user has no name"):
                connect(cluster, connect_timeout=50)
            (folder / "initdb").unlink()
            (folder / "initdb").symlink_to(PROGRAMS / "initdb")
            settled(cluster, nodes - 1)
            assert sql(cluster, "SELECT 1") == 1


def test_a_taken_port_turns_off_the_service_or_the_replicas_port(tmp_path):
    with socket.create_server(("127.0.0.1", 5433 + PORT_OFFSET)):
        assert ports(tmp_path / "data") == (5432 + PORT_OFFSET, None)
    with socket.create_server(("127.0.0.1", 5432 + PORT_OFFSET)):
        assert ports(tmp_path / "data") == (None, None)
        assert "--postgresql-port chooses another" in refusal(tmp_path / "data")


def test_a_cluster_of_an_earlier_release_opens_no_port_unasked(tmp_path):
    ports(tmp_path / "data")
    settings = tmp_path / "data/n1/node.toml"
    settings.write_text(re.sub(r"(?m)^postgresql.*\n", "", settings.read_text()))
    with Cluster(tmp_path / "data", 1) as cluster:
        assert cluster.nodes[0]["postgresql"] is None and cluster.nodes[0][REPLICA] is None
        assert "postgresql_port = 5432 in each node.toml" in must(cluster, "status")
    assert ports(tmp_path / "data", postgresql_port=5432) == (5432 + PORT_OFFSET, None)


def test_status_tells_of_a_missing_locale(tmp_path):
    with Cluster(tmp_path / "data", postgresql_superuser=True) as cluster:
        sql(cluster, "CREATE DATABASE abroad")
        sql(cluster, "UPDATE pg_database SET datcollate = 'xx_XX.UTF-8' WHERE datname = 'abroad'")
        with pytest.raises(psycopg.OperationalError, match="locale is incompatible"):
            connect(cluster, dbname="abroad")
        wait_until(lambda: "lacks a database's locale" in command("status", "--data", cluster.data).stdout, 30, "the warning")
