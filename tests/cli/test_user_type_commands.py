"""User-defined types and vectors in the shell, the console, export and import, snapshots and backups."""

import json
import urllib.request

import pytest

from cluster import Cluster, command

KEYSPACE = """DROP KEYSPACE IF EXISTS shop;
CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}; USE shop;"""
CONTENT = """
CREATE TYPE point (x int, "Label" text);
CREATE TYPE unused (x int);
CREATE TYPE id (n int, part text);
CREATE TYPE area (corner frozen<point>, seen frozen<set<timestamp>>);
CREATE TABLE t (k frozen<id>, c frozen<point>, a area, m map<frozen<point>, frozen<area>>, PRIMARY KEY (k, c));
INSERT INTO t (k, c, a, m) VALUES ({n: 1}, {x: 1}, {corner: {"Label": 'it''s, "so"'}, seen: {1000}}, {{x: 2}: {seen: {}}});
ALTER TABLE t ADD (v vector<float, 2>, w vector<frozen<point>, 1>);
UPDATE t SET v = [1, -0.5], w = [{x: 3}] WHERE k = {n: 1} AND c = {x: 1};
ALTER TYPE point ADD y decimal;
INSERT INTO t (k, c, a) VALUES ({n: 1}, {x: 1, y: 2.5}, {corner: {x: null}});"""
ROWS = "SELECT * FROM shop.t WHERE k = {n: 1}"
TYPES = "SELECT * FROM system_schema.types"


def run(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data)
    assert done.returncode == 0, done.stderr
    return done.stdout


def cql(cluster, text):
    return [json.loads(line) for line in run(cluster, "cql", "--json", "-e", text).splitlines()]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("types") / "data", nodes=1) as running:
        yield running


@pytest.fixture
def shop(node):
    cql(node, KEYSPACE + CONTENT)
    return node


@pytest.fixture(params=["snapshot", "backup"])
def restore(request, shop, tmp_path):
    """Saves the shop, and gives the command that restores it."""
    if request.param == "backup":
        run(shop, "backup", tmp_path / "saved")
        return "restore", tmp_path / "saved", "--replace"
    run(shop, "snapshot", "create", tmp_path.name)
    return "restore", shop.data / "n1" / "data" / "snapshots" / tmp_path.name, "--merge"


def test_shell(shop):
    assert '{x: 1, "Label": null, y: 2.5}' in run(shop, "cql", "-e", ROWS)
    assert cql(shop, ROWS)[0]["c"] == {"x": 1, "Label": None, "y": None}
    assert "[1.0, -0.5]" in run(shop, "cql", "-e", ROWS)
    assert cql(shop, "SELECT v, w FROM shop.t")[0] == {"v": [1, -0.5], "w": [{"x": 3, "Label": None, "y": None}]}


def test_console(shop):
    url = "http://{address}:{http}/cql".format(**shop.nodes[0])
    request = urllib.request.Request(url, json.dumps({"statement": "SELECT c, w FROM shop.t"}).encode(),
                                     {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=10) as answer:
        assert json.load(answer)["rows"] == [["{x: 1}", "[{x: 3}]"], ["{x: 1, y: 2.5}", None]]


@pytest.mark.parametrize("name", ["rows.csv", "rows.json"])
def test_export_and_import(shop, tmp_path, name):
    before = cql(shop, ROWS)
    run(shop, "export", "shop.t", tmp_path / name)
    cql(shop, "TRUNCATE shop.t")
    run(shop, "import", "shop.t", tmp_path / name)
    assert len(before) == 2 and cql(shop, ROWS) == before


def test_missing_types_are_created(shop, restore):
    before = cql(shop, ROWS), cql(shop, TYPES)
    cql(shop, "DROP KEYSPACE shop")
    run(shop, *restore, "--table", "shop.t")
    assert [row["type_name"] for row in cql(shop, TYPES)] == ["area", "id", "point"]
    run(shop, *restore)
    assert (cql(shop, ROWS), cql(shop, TYPES)) == before


def test_added_fields_are_kept(shop, restore):
    cql(shop, "ALTER TYPE shop.point ADD z int")
    before = cql(shop, ROWS)
    cql(shop, "TRUNCATE shop.t")
    run(shop, *restore)
    assert cql(shop, ROWS) == before


def test_conflicts_change_nothing(shop, restore):
    for other in ("area (corner text)", "id (n int, part text, more int)"):
        cql(shop, f"{KEYSPACE} CREATE TYPE {other}; CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t (k) VALUES (1)")
        done = command(*restore, "--data", shop.data)
        assert done.returncode == 1 and "was saved as" in done.stderr, done.stderr
        assert len(cql(shop, TYPES)) == 1 and cql(shop, "SELECT * FROM shop.t") == [{"k": 1}]
