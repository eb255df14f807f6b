"""Data of which no copy is left is an error in `status` and `verify`, until an operator has dealt with it."""

import os
import shutil

import pytest
import requests

from cluster import Cluster, nodes_agree, wait_until
from cql import connect, keyspace
from emergency import damage_log, errors, run, status, wait_for_ok

pytestmark = pytest.mark.long(seconds=30)


def fill_tables(cluster):
    driver = connect(cluster)
    session = driver.connect()
    keyspace(session, "single", 1)
    keyspace(session, "triple", 3)
    for table in "single.kept", "single.cut", "triple.t":
        session.execute(f"CREATE TABLE {table} (k int PRIMARY KEY)")
        for k in range(30):
            session.execute(f"INSERT INTO {table} (k) VALUES ({k})")
    driver.shutdown()


def delete_store(data):
    shutil.rmtree(data / "store")


@pytest.mark.parametrize("destroy", [damage_log, delete_store])
def test_rows_with_one_replica(tmp_path, destroy):
    with Cluster(tmp_path / "data") as cluster:
        fill_tables(cluster)
        wait_for_ok(cluster)
        cluster.kill(1)
        wait_until(lambda: any("keyspace single: n2 is down" in warning["what"] for warning in status(cluster)["warnings"]),
                   20, "a warning")
        assert run(cluster, "status").returncode == 0, "the node may come back"
    destroy(cluster.data / "n2" / "data")
    with Cluster(tmp_path / "data") as cluster:
        assert run(cluster, "verify").returncode == 1
        wait_until(lambda: all(node.get("phase") == "serving" for node in status(cluster)["nodes"]), 30, "the rebuild")
    with Cluster(tmp_path / "data") as cluster:
        for name in "status", "verify":
            done = run(cluster, name)
            assert done.returncode == 1 and "rows of single.kept are lost: n2" in done.stdout
        assert "single.cut" in errors(cluster) and "triple" not in errors(cluster)
        assert run(cluster, "cql", "-e", "TRUNCATE single.cut").returncode == 0
        assert "single.cut" not in errors(cluster) and "single.kept" in errors(cluster)
        run(cluster, "verify", "--accept-losses")
        wait_for_ok(cluster)


def test_rows_whose_replicas_are_all_gone(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        fill_tables(cluster)
    for store in cluster.data.glob("n*/data/store"):
        shutil.rmtree(store)
    with Cluster(tmp_path / "data") as cluster:
        wait_until(lambda: "keyspace triple whose replicas have all lost" in errors(cluster), 30, "an error")
        assert run(cluster, "status").returncode == run(cluster, "verify").returncode == 1
        assert run(cluster, "cql", "-e", "DROP KEYSPACE single; DROP KEYSPACE triple").returncode == 0
        wait_for_ok(cluster)


def test_records_with_one_replica(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        made = run(cluster, "topic", "create", "single", "--partitions", 3, "--replicas", 1)
        assert made.returncode == 0, made.stderr
        cluster.kill(1)
        damage_log(cluster.data / "n2" / "data")
        cluster.start(1)
        assert "of topic single" in wait_until(lambda: errors(cluster), 30, "an error")
        # `status` asks the node with the newest metadata, and `verify` the first one.
        wait_until(lambda: nodes_agree(cluster), 20, "every node to know of the loss")
        assert run(cluster, "verify").returncode == 1
        assert run(cluster, "topic", "delete", "single").returncode == 0
        wait_for_ok(cluster)


def file_url(cluster, node, path, query):
    return f"http://{cluster.nodes[node]['address']}:{cluster.nodes[node]['webhdfs']}/webhdfs/v1{path}?user.name=root&{query}"


def delete_pieces(cluster):
    cluster.kill(2)
    shutil.rmtree(cluster.data / "n3" / "data" / "files")
    cluster.start(2)


def remove_node(cluster):
    cluster.kill(2)
    assert "of: 1 piece of files" in run(cluster, "node", "remove", "n3").stderr
    removed = run(cluster, "node", "remove", "n3", "--lose-data")
    assert removed.returncode == 0, removed.stderr


@pytest.mark.parametrize("destroy", [delete_pieces, remove_node])
def test_files_without_a_copy(tmp_path, destroy):
    with Cluster(tmp_path / "data") as cluster:
        content = os.urandom(200_000)
        for path, copies in ("/d/single", 1), ("/d/triple", 3):
            requests.put(file_url(cluster, 2, path, f"op=CREATE&replication={copies}"), data=content).raise_for_status()
        wait_for_ok(cluster)
        destroy(cluster)
        assert run(cluster, "verify").returncode == 1
        assert "no copy is left of 1;" in wait_until(lambda: errors(cluster), 30, "an error")
        verified = run(cluster, "verify")
        assert verified.returncode == 1 and "/d/single" in verified.stdout and "/d/triple" not in verified.stdout
        assert "no good copy" in requests.get(file_url(cluster, 0, "/d/single", "op=OPEN")).text
        assert requests.get(file_url(cluster, 0, "/d/triple", "op=OPEN")).content == content
        requests.delete(file_url(cluster, 0, "/d/single", "op=DELETE")).raise_for_status()
        wait_for_ok(cluster)
