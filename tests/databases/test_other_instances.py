"""CREATE DATABASE and DROP DATABASE for a database of another instance, as frameworks send them."""

import json

import psycopg
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster
from databases import connect, must, sql, tool

pytestmark = pytest.mark.long(seconds=20)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("instances") / "data") as running:
        sql(running, "SELECT", dbname="postgres")
        must(running, "db", "instance", "create", "second")
        yield running


def places(cluster, name):
    return [each["instance"] for each in json.loads(must(cluster, "db", "list", "--json"))["databases"] if each["name"] == name]


@pytest.mark.parametrize("name, options", [("simple", {}), ("extended", {"binary": True}), ('Pre"pared', {"prepare": True})])
def test_a_database_is_dropped_and_created_where_it_was(cluster, name, options):
    must(cluster, "db", "create", name, "--instance", "second")
    quoted = '"{}"'.format(name.replace('"', '""'))
    create = f"CREATE DATABASE {quoted} ENCODING = 'unicode'"
    with connect(cluster, 1, dbname="postgres") as session:
        notices = []
        session.add_notice_handler(lambda notice: notices.append(notice.message_primary))
        for _ in range(2):
            sql(cluster, "CREATE TABLE t ()", dbname=name)
            with pytest.raises(psycopg.errors.DuplicateDatabase):
                session.execute(create, **options)
            assert session.execute(f"/* app */ drop database {quoted};", **options).statusmessage == "DROP DATABASE"
            assert places(cluster, name) == []
            session.execute(f"DROP DATABASE IF EXISTS {quoted}", **options)
            assert notices.pop() == f'database "{name}" does not exist, skipping'
            assert session.execute(create, **options).statusmessage == "CREATE DATABASE"
            assert places(cluster, name) == ["second"]


def test_only_an_executed_statement_takes_effect(cluster):
    must(cluster, "db", "create", "kept", "--instance", "second")
    with connect(cluster, dbname="postgres") as session:
        session.pgconn.prepare(b"unused", b"DROP DATABASE kept")
        with pytest.raises(psycopg.errors.ActiveSqlTransaction), session.transaction():
            session.execute("DROP DATABASE kept")
        with connect(cluster, dbname="kept"), pytest.raises(psycopg.errors.ObjectInUse):
            session.execute("DROP DATABASE kept")
        session.execute("SET default_transaction_read_only = on")
        with pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
            session.execute("DROP DATABASE kept")
    assert places(cluster, "kept") == ["second"]


def test_the_sessions_own_instance_comes_first(cluster):
    must(cluster, "db", "create", "twice", "--instance", "second")
    sql(cluster, "CREATE DATABASE twice", dbname="postgres", options="-c asterism.instance=main")
    tool(cluster, 2, "dropdb", "twice")
    assert places(cluster, "twice") == ["second"]
    sql(cluster, "CREATE DATABASE by_sql", dbname="twice")
    tool(cluster, 2, "dropdb", "by_sql")
    tool(cluster, 2, "createdb", "by_sql")
    tool(cluster, 2, "createdb", "new")
    assert places(cluster, "by_sql") == ["second"] and places(cluster, "new") == ["main"]


def test_the_user_has_the_rights_and_the_password_of_that_instance(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, admin_password_file=tmp_path / "password") as own:
        admin = {"user": "admin", "password": "lovelace-1815", "dbname": "postgres"}
        on_second = admin | {"options": "-c asterism.instance=second"}
        must(own, "cql", "-e", "CREATE ROLE grace WITH LOGIN = true AND PASSWORD = 'hopper-1906'",
             "--user", "admin", "--password-file", tmp_path / "password")
        grace = {"user": "grace", "password": "hopper-1906", "dbname": "postgres"}
        sql(own, "CREATE USER grace CREATEDB; CREATE USER dba SUPERUSER PASSWORD 'only-on-main'", **admin)
        must(own, "db", "instance", "create", "second")
        must(own, "db", "create", "shop", "--instance", "second", "--owner", "dba")
        with pytest.raises(psycopg.errors.InsufficientPrivilege, match="another password"):
            sql(own, "DROP DATABASE shop", user="dba", password="only-on-main", dbname="postgres")
        with pytest.raises(psycopg.errors.InsufficientPrivilege, match="must be owner"):
            sql(own, "DROP DATABASE shop", **grace)
        sql(own, "ALTER DATABASE shop OWNER TO grace", **on_second)
        sql(own, "DROP DATABASE shop", **grace)
        with pytest.raises(psycopg.errors.InsufficientPrivilege, match="create database"):
            sql(own, "CREATE DATABASE shop", **grace)
