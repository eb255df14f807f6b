"""User-defined types, as the driver and its mapper see them."""

from collections import namedtuple

import pytest
from cassandra import InvalidRequest
from cassandra.cqlengine import columns, connection, management, models, usertype

from cluster import OTHER_PORT_OFFSET, Cluster, wait_until
from cql import connect, keyspace

Address = namedtuple("Address", "street zip")


def test_registered_classes(driver, session):
    session.execute("CREATE TYPE address (street text, zip int)")
    session.execute("CREATE TABLE people (k frozen<address> PRIMARY KEY, home address, former list<frozen<address>>)")
    driver.register_user_type("user_types", "address", Address)
    elm, oak = Address("Elm", None), Address("Oak", 2)
    session.execute("INSERT INTO people (k, home, former) VALUES (%s, %s, %s)", (elm, elm, [oak]))
    session.execute(session.prepare("UPDATE people SET home.zip = ? WHERE k = ?"), (7, elm))
    rows = list(session.execute("SELECT k, home, former FROM people"))
    assert rows == [(elm, ("Elm", 7), [oak])] and isinstance(rows[0].home, Address)
    with pytest.raises(InvalidRequest, match="partition key"):
        session.execute("ALTER TYPE address ADD city text")


@pytest.mark.parametrize("version", [3, 4, 5])
def test_prepared_statements_outlive_alter_type(cluster, session, version):
    name = f"grown{version}"
    session.execute(f"CREATE TYPE {name} (a int)")
    session.execute(f"CREATE TABLE {name} (k int, c frozen<{name}>, u {name}, PRIMARY KEY (k, c))")
    with connect(cluster, version, only=1) as driver:
        other = driver.connect("user_types")
        insert = other.prepare(f"INSERT INTO {name} (k, c, u) VALUES (1, ?, ?)")
        select = other.prepare(f"SELECT c, u FROM {name}")
        assert session.execute(f"ALTER TYPE {name} ADD b text").response_future.is_schema_agreed
        other.execute(insert, ((1,), (2,)))
        other.execute(f"UPDATE {name} SET u.b = 'new' WHERE k = 1 AND c = {{a: 1}}")
        assert list(other.execute(select)) == [((1, None), (2, "new"))]


def test_events_reach_other_clients(cluster, session):
    with connect(cluster, only=2, schema_event_refresh_window=0) as watcher:
        watcher.connect()

        def fields():
            return getattr(watcher.metadata.keyspaces["user_types"].user_types.get("Seen"), "field_names", None)

        for statement, expected in (('CREATE TYPE "Seen" (a int)', ["a"]), ('ALTER TYPE "Seen" RENAME a TO b', ["b"]),
                                    ('DROP TYPE "Seen"', None)):
            session.execute(statement)
            wait_until(lambda: fields() == expected, 10, statement)


def test_describe_gives_statements_that_run_in_order(session):
    keyspace(session, "described")
    session.execute("CREATE TYPE described.a (x int)")
    session.execute('CREATE TYPE described."Z z" ("select" set<text>)')
    session.execute('ALTER TYPE described.a ADD z frozen<"Z z">')
    session.execute("CREATE TABLE described.t (k int PRIMARY KEY, a a)")
    rows = list(session.execute("DESCRIBE KEYSPACE described"))
    session.execute("DROP KEYSPACE described")
    for row in rows:
        session.execute(row.create_statement)
    assert len(rows) == 4 and list(session.execute("DESCRIBE KEYSPACE described")) == rows


def test_cqlengine(cluster, session, monkeypatch):
    class Phone(usertype.UserType):
        number = columns.Text()
        tags = columns.Set(columns.Text)

    class Contact(models.Model):
        __keyspace__ = "user_types"
        id = columns.Integer(primary_key=True)
        phones = columns.List(columns.UserDefinedType(Phone))

    monkeypatch.setenv("CQLENG_ALLOW_SCHEMA_MANAGEMENT", "1")
    with connect(cluster) as driver:
        connection.register_connection("types", session=driver.connect(), default=True)
        management.sync_table(Contact)
        phones = [Phone(number="1", tags={"home"})]
        Contact.create(id=1, phones=phones)
        assert Contact.get(id=1).phones == phones
        connection.unregister_connection("types")


def test_types_survive_a_kill_of_all_nodes(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        with connect(cluster) as driver:
            session = driver.connect()
            keyspace(session, "kept")
            session.execute("CREATE TYPE kept.p (x int)")
            session.execute("CREATE TABLE kept.t (k int, c frozen<p>, u p, PRIMARY KEY (k, c))")
            session.execute("INSERT INTO kept.t (k, c, u) VALUES (1, {x: 1}, {x: 2})")
            session.execute("ALTER TYPE kept.p ADD y text")
            session.execute("UPDATE kept.t SET u.y = 'a' WHERE k = 1 AND c = {x: 1}")
        cluster.kill_all()
        cluster.begin()
        with connect(cluster) as driver:
            assert list(driver.connect().execute("SELECT c, u FROM kept.t")) == [((1, None), (2, "a"))]
