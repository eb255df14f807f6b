"""Secondary indexes, as the driver and its mapper see them."""

import pytest
from cassandra import ConsistencyLevel, InvalidRequest
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.cqlengine import columns, connection, management, models
from cassandra.query import SimpleStatement

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from cql import connect, keyspace


def wait_for_build(session, keyspace_name, index):
    built = 'SELECT * FROM system."IndexInfo" WHERE table_name = %s AND index_name = %s'
    wait_until(lambda: list(session.execute(built, (keyspace_name, index))), 10, f"index {index}")


def test_existing_rows_are_found_in_the_order_of_the_table(cluster, session):
    session.execute("CREATE TABLE items (k int, c int, price int, tags set<text>, PRIMARY KEY (k, c))")
    insert = session.prepare("INSERT INTO items (k, c, price, tags) VALUES (?, ?, ?, ?)")
    execute_concurrent_with_args(session, insert, [(i // 3, i, i % 50, {f"t{i % 4}"}) for i in range(600)])
    session.execute("CREATE INDEX ON items (price) USING 'sai'")
    session.execute("CREATE CUSTOM INDEX ON items (tags) USING 'StorageAttachedIndex'")
    expected = [row for row in session.execute("SELECT * FROM items") if 10 < row.price <= 30 and "t1" in row.tags]
    where = "FROM items WHERE price > 10 AND price <= 30 AND tags CONTAINS 't1'"
    assert list(session.execute(SimpleStatement(f"SELECT * {where}", fetch_size=7))) == expected
    assert list(session.execute(f"SELECT * {where} LIMIT 5")) == expected[:5]
    assert session.execute(f"SELECT count(*) {where}").one() == (60,)
    with connect(cluster, only=1) as driver:
        one = driver.connect()
        wait_for_build(one, "indexes", "items_price_idx")
        assert list(one.execute("SELECT is_building, progress FROM system_views.indexes "
                                "WHERE keyspace_name = 'indexes' AND index_name = 'items_price_idx'")) == [(False, 1.0)]


def test_drivers_and_prepared_statements_follow_the_schema(cluster, session):
    session.execute("CREATE TABLE people (k int PRIMARY KEY, name text)")
    session.execute("INSERT INTO people (k, name) VALUES (1, 'Émile')")
    create = "CREATE CUSTOM INDEX by_name ON indexes.people (name) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'};"
    with connect(cluster, schema_event_refresh_window=0) as other:
        other.connect()
        session.execute(create)
        index = wait_until(lambda: other.metadata.keyspaces["indexes"].indexes.get("by_name"), 10, "the event")
        assert index.export_as_string() == create
    for what in ("INDEX by_name", "by_name", "TABLE people", "KEYSPACE indexes"):
        assert create in [row.create_statement for row in session.execute(f"DESCRIBE {what}")]
    select = session.prepare("SELECT name FROM people WHERE name = ?")
    assert list(session.execute(select, ["éMILE"])) == [("Émile",)]
    session.execute("DROP INDEX by_name")
    with pytest.raises(InvalidRequest, match="ALLOW FILTERING"):
        session.execute(select, ["Émile"])


def test_conditional_writes_and_counters(session):
    session.execute("CREATE TABLE seats (k int, c int, owner text, PRIMARY KEY (k, c))")
    session.execute("CREATE INDEX ON seats (owner)")
    session.execute("INSERT INTO seats (k, c, owner) VALUES (1, 2, 'ada') IF NOT EXISTS")
    select = "SELECT c FROM seats WHERE owner = 'ada'"
    assert list(session.execute(select)) == [(2,)]
    assert list(session.execute(SimpleStatement(f"{select} AND k = 1", consistency_level=ConsistencyLevel.SERIAL))) == [(2,)]
    session.execute("CREATE TABLE visits (k int, c int, n counter, PRIMARY KEY (k, c))")
    with pytest.raises(InvalidRequest, match="counter tables"):
        session.execute("CREATE INDEX ON visits (c)")


def test_mapper(cluster, session, monkeypatch):
    class Account(models.Model):
        __keyspace__ = "indexes"
        id = columns.Integer(primary_key=True)
        mail = columns.Text(index=True)

    monkeypatch.setenv("CQLENG_ALLOW_SCHEMA_MANAGEMENT", "1")
    with connect(cluster) as driver:
        connection.register_connection("indexes", session=driver.connect(), default=True)
        for _ in range(2):
            management.sync_table(Account)
        Account.create(id=1, mail="ada@example.org")
        assert Account.get(mail="ada@example.org").id == 1
        connection.unregister_connection("indexes")


@pytest.mark.parametrize("kind", ["snapshot", "backup"])
def test_indexes_are_restored_and_survive_a_kill(tmp_path, kind):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
        def run(*arguments):
            done = command(*arguments, "--data", cluster.data)
            assert done.returncode == 0, done.stderr

        with connect(cluster) as driver:
            session = driver.connect()
            keyspace(session, "kept", factor=1)
            session.execute("CREATE TABLE kept.t (k int PRIMARY KEY, a int, v int)")
            session.execute("CREATE INDEX i ON kept.t (v)")
            session.execute("ALTER TABLE kept.t DROP a")  # the restored column gets another id
            session.execute("INSERT INTO kept.t (k, v) VALUES (1, 5)")
            if kind == "snapshot":
                saved = cluster.data / "n1" / "data" / "snapshots" / "saved"
                run("snapshot", "create", saved.name)
            else:
                saved = tmp_path / "saved"
                run("backup", saved)
            session.execute("DROP KEYSPACE kept")
            run("restore", saved)
        cluster.kill_all()
        cluster.begin()
        with connect(cluster) as driver:
            session = driver.connect()
            wait_for_build(session, "kept", "i")
            assert list(session.execute("SELECT k FROM kept.t WHERE v = 5")) == [(1,)]
