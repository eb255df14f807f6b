"""Counters and conditional writes in the shell, the console, export and import, snapshots and backups."""

import json
import urllib.request

import pytest

from cluster import Cluster, command
from test_user_type_commands import KEYSPACE, cql, run

CONTENT = """
CREATE TABLE hits (page text, day int, seen counter, liked counter, PRIMARY KEY (page, day));
UPDATE hits SET seen += 5 WHERE page = 'a' AND day = 1;
UPDATE hits SET seen += 2, liked -= 1 WHERE page = 'a' AND day = 2;
CREATE TABLE locks (name text PRIMARY KEY, owner text);
INSERT INTO locks (name, owner) VALUES ('door', 'ada') IF NOT EXISTS;"""
TAKE = "INSERT INTO shop.locks (name, owner) VALUES ('door', 'bob') IF NOT EXISTS"


@pytest.fixture
def shop(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        cql(cluster, KEYSPACE + CONTENT)
        yield cluster


def hits(cluster):
    return [(row["seen"], row["liked"]) for row in cql(cluster, "SELECT * FROM shop.hits")]


def test_console(shop):
    url = "http://{address}:{http}/cql".format(**shop.nodes[0])
    request = urllib.request.Request(url, json.dumps({"statement": TAKE}).encode(), {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=10) as answer:
        assert json.load(answer)["rows"] == [["false", "door", "ada"]]


@pytest.mark.parametrize("name", ["rows.csv", "rows.json"])
def test_import_adds_to_counters(shop, tmp_path, name):
    run(shop, "export", "shop.hits", tmp_path / name)
    run(shop, "import", "shop.hits", tmp_path / name)
    resumed = command("import", "shop.hits", tmp_path / name, "--resume", "--data", shop.data)
    assert resumed.returncode == 1 and "twice" in resumed.stderr
    assert hits(shop) == [(10, None), (4, -2)]


def test_a_static_counter_is_exported_once(shop, tmp_path):
    for table in "old", "new":
        cql(shop, f"CREATE TABLE shop.{table} (k int, c int, total counter static, n counter, PRIMARY KEY (k, c))")
    cql(shop, ";".join(f"UPDATE shop.old SET total += 1, n += 2 WHERE k = {i % 2} AND c = {i}" for i in range(5)))
    run(shop, "export", "shop.old", tmp_path / "rows.csv")
    run(shop, "import", "shop.new", tmp_path / "rows.csv")
    assert cql(shop, "SELECT * FROM shop.new") == cql(shop, "SELECT * FROM shop.old")


def test_the_shell_sets_the_serial_level(shop):
    said = command("cql", "--data", shop.data, "-e", f"serial consistency LOCAL_SERIAL\nSERIAL CONSISTENCY\n{TAKE};")
    assert "Serial consistency level LOCAL_SERIAL." in said.stdout and "ada" in said.stdout
    refused = command("cql", "--data", shop.data, "-e", "SERIAL CONSISTENCY ONE")
    assert "ONE is no serial consistency level" in refused.stderr


@pytest.mark.parametrize("kind", ["snapshot", "backup"])
def test_a_restore_counts_nothing_twice(shop, tmp_path, kind):
    if kind == "backup":
        run(shop, "backup", tmp_path / "saved")
        saved = [tmp_path / "saved", "--replace"]
    else:
        run(shop, "snapshot", "create", "saved")
        saved = [*shop.data.glob("n*/data/snapshots/saved"), "--merge"]
    cql(shop, "DROP KEYSPACE shop")
    for _ in range(2):
        run(shop, "restore", *saved)
    cql(shop, "UPDATE shop.hits SET seen += 1 WHERE page = 'a' AND day = 1")
    assert hits(shop) == [(6, None), (2, -1)]
    assert cql(shop, TAKE) == [{"[applied]": False, "name": "door", "owner": "ada"}]
