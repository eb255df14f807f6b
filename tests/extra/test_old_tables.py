"""Tables that an earlier release stored get indexes, views, conditional writes and the new types, and their cells stay as
they are. Opt-in: ASTERISM_OLD_DATA names tar archives, separated by colons. Each has a folder `data` that `asterism up`
wrote, without logins, with any tables that have rows."""

import json
import os
import tarfile

import pytest

from cluster import Cluster, command, own_status, wait_until
from cql import CL, SimpleStatement, connect

ARCHIVES = [path for path in os.environ.get("ASTERISM_OLD_DATA", "").split(":") if path]
pytestmark = [pytest.mark.extra(seconds=220, prints=True),
              pytest.mark.skipif(not ARCHIVES, reason="ASTERISM_OLD_DATA names no archives")]


class OldTable:
    def __init__(self, session, table):
        self.session = session
        self.keyspace = table.keyspace_name
        self.name = f"{table.keyspace_name}.{table.name}"
        self.keys = [column.name for column in table.primary_key]
        self.columns = {name: column for name, column in table.columns.items() if name not in self.keys}
        self.rows = self.select(f"SELECT * FROM {self.name}")
        self.cells = self.cells_now()

    def select(self, text, *values):
        return [row._asdict() for row in self.session.execute(self.session.prepare(text), values)]

    def cells_now(self):
        times = [f"writetime({name})" for name in self.columns]
        selected = ", ".join([*self.keys, *self.columns, *times])
        return [row[0] for row in self.session.execute(f"SELECT JSON {selected} FROM {self.name}")]

    def key_of(self, row):
        return [row[key] for key in self.keys]

    def where_key(self):
        return " AND ".join(f"{key} = ?" for key in self.keys)


def searches_find_old_rows(table):
    for name, column in table.columns.items():
        values = [row[name] for row in table.rows if row[name]]
        if not values or column.cql_type == "duration":
            continue
        if column.cql_type.startswith(("list", "set", "map")):
            relation = "CONTAINS KEY" if column.cql_type.startswith("map") else "CONTAINS"
            target = f"KEYS({name})" if column.cql_type.startswith("map") else name
            wanted = next(iter(values[-1]))
            expected = [row for row in table.rows if wanted in list(row[name] or [])]
        else:
            relation = "="
            target = f"FULL({name})" if column.cql_type.startswith(("frozen<list", "frozen<set", "frozen<map")) else name
            wanted = values[-1]
            expected = [row for row in table.rows if row[name] == wanted]
        table.session.execute(f"CREATE INDEX ON {table.name} ({target}) USING 'sai'")
        wait_for_indexes(table.session)
        assert table.select(f"SELECT * FROM {table.name} WHERE {name} {relation} ?", wanted) == expected, name


def wait_for_indexes(session):
    def built_on(host):
        return not any(row.is_building for row in session.execute("SELECT * FROM system_views.indexes", host=host))
    wait_until(lambda: all(map(built_on, session.cluster.metadata.all_hosts())), 60, "the indexes")


def a_view_has_old_rows(table):
    keys = ", ".join(table.keys)
    restrictions = " AND ".join(f"{key} IS NOT NULL" for key in table.keys)
    table.session.execute(f"CREATE MATERIALIZED VIEW {table.name}_view AS SELECT {keys} FROM {table.name} "
                          f"WHERE {restrictions} PRIMARY KEY ({', '.join(reversed(table.keys))})")

    def keys_of(name):
        return sorted(row[0] for row in table.session.execute(f"SELECT JSON {keys} FROM {name}"))
    wait_until(lambda: keys_of(f"{table.name}_view") == keys_of(table.name), 60, f"the view of {table.name}")


def conditions_see_old_rows(table):
    row = table.rows[0]
    table.session.execute(f"CREATE TYPE IF NOT EXISTS {table.keyspace}.remark (author text, stars int)")
    table.session.execute(f"ALTER TABLE {table.name} ADD (new_remark remark, new_place vector<float, 2>)")
    insert = f"INSERT INTO {table.name} ({', '.join(table.keys)}) VALUES ({', '.join('?' * len(table.keys))}) IF NOT EXISTS"
    assert not table.select(insert, *table.key_of(row))[0]["applied"]

    update = f"UPDATE {table.name} SET new_remark.stars = 5, new_place = [1, 0] WHERE {table.where_key()} IF "
    for name in table.columns:
        assert not table.select(f"{update}{name} != ?", *table.key_of(row), row[name])[0]["applied"], name
        assert table.select(f"{update}{name} = ?", *table.key_of(row), row[name])[0]["applied"], name
    assert table.select(f"{update}EXISTS", *table.key_of(row))[0]["applied"]
    serial = table.session.prepare(f"SELECT new_remark.stars FROM {table.name} WHERE {table.where_key()}")
    serial.consistency_level = CL.SERIAL
    assert table.session.execute(serial, table.key_of(row)).one() == (5,)
    nearest = f"SELECT {', '.join(table.keys)} FROM {table.name} ORDER BY new_place ANN OF [1, 1] LIMIT 3"
    assert [table.key_of(found) for found in table.select(nearest)] == [table.key_of(row)]


def counters_count(session, keyspace):
    session.execute(f"CREATE TABLE {keyspace}.new_hits (page int PRIMARY KEY, seen counter)")
    for _ in range(6):
        session.execute(f"UPDATE {keyspace}.new_hits SET seen = seen + 1 WHERE page = 1")
    assert session.execute(SimpleStatement(f"SELECT seen FROM {keyspace}.new_hits", consistency_level=CL.ALL)).one() == (6,)


def has_newest_level(cluster):
    levels = [own_status(node)["feature_level"] for node in cluster.nodes]
    return all(level["active"] == level["supported"] for level in levels)


@pytest.mark.parametrize("archive", ARCHIVES)
def test_old_tables_get_the_new_features(archive, tmp_path):
    with tarfile.open(archive) as packed:
        packed.extractall(tmp_path)
    with Cluster(tmp_path / "data", nodes=None) as cluster, connect(cluster, version=5) as driver:
        wait_until(lambda: has_newest_level(cluster), 30, "the newest feature level")
        session = driver.connect()
        keyspaces = [each for name, each in driver.metadata.keyspaces.items() if not name.startswith("system")]
        tables = [OldTable(session, table) for keyspace in keyspaces for table in keyspace.tables.values()]
        tables = [table for table in tables if table.rows]
        assert tables
        for table in tables:
            searches_find_old_rows(table)
            a_view_has_old_rows(table)
            conditions_see_old_rows(table)
            assert table.cells_now() == table.cells
        counters_count(session, tables[0].keyspace)
        wait_until(lambda: command("verify", "--data", cluster.data).returncode == 0, 60, "the replicas to agree", every=1)
    print(f"{archive}: {len(tables)} tables with {sum(len(table.rows) for table in tables)} rows")


@pytest.mark.parametrize("archive", ARCHIVES)
def test_old_folders_keep_one_core_and_can_be_given_a_second(archive, tmp_path):
    def cores(cluster):
        status = json.loads(command("status", "--json", "--data", cluster.data).stdout)
        return None if "change" in status else {node["cores"] for node in status["nodes"]}

    def cells(cluster):
        with connect(cluster) as driver:
            session = driver.connect()
            keyspaces = [each for name, each in driver.metadata.keyspaces.items() if not name.startswith("system")]
            return [OldTable(session, table).cells for keyspace in keyspaces for table in keyspace.tables.values()]

    with tarfile.open(archive) as opened:
        opened.extractall(tmp_path)
    with Cluster(tmp_path / "data", nodes=None) as cluster:
        assert cores(cluster) == {1}
        before = cells(cluster)
    with Cluster(tmp_path / "data", nodes=None, cores=2) as cluster:
        wait_until(lambda: cores(cluster) == {2}, 120, "the second cores", every=0.2)
        assert any(before) and cells(cluster) == before
        verified = command("verify", "--data", cluster.data)
        assert verified.returncode == 0, verified
