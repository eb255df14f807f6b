"""up --init, reset, state save and state load."""

import json
import os
import random
import shutil
import subprocess

import pytest

import databases
import keys
import s3
from cluster import PORT_OFFSET, Cluster, command, is_alive

SEEDS = {
    "postgresql/shop/1-schema.sql": "CREATE TABLE items (name text);\n",
    "postgresql/shop/2-rows.sql": "INSERT INTO items VALUES ('tea');\n",
    "cql/shop.cql": "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};\n"
                    "CREATE TABLE shop.carts (id int PRIMARY KEY);\nINSERT INTO shop.carts (id) VALUES (7);\n",
    "redis/flags": "\ufeffSET greeting \"good day\"\r\nINCR starts\r\n",
    "buckets/photos/cats/tom.txt": "a cat",
    "buckets/empty/.gitkeep": "",
    "topics.txt": "\ufeff# of the shop\r\norders --partitions 3 retention.ms=3600000\r\n",
    "rabbitmq.json": "\ufeff" + json.dumps({"queues": [{"name": "tasks", "vhost": "/", "durable": True, "auto_delete": False,
                                                        "arguments": {}}]}),
    "streams/counts.sql": "CREATE TABLE clicks (n int);\n",
}


def write_folder(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def must(cluster, *words):
    done = command(*words, "--data", cluster.data, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def restarting(cluster, *words):
    must(cluster, *words)
    for node in cluster.nodes:
        node["pid"] = int((cluster.data / node["name"] / "node.pid").read_text())


def seeded_parts(cluster):
    """For each service, whether it has what SEEDS creates."""
    buckets = {bucket["Name"] for bucket in s3.Endpoint(cluster).boto().list_buckets()["Buckets"]}
    return [databases.sql(cluster, "SELECT to_regclass('items') IS NOT NULL"),
            "shop" in must(cluster, "cql", "-e", "SELECT keyspace_name FROM system_schema.keyspaces"),
            keys.connect(cluster).exists("greeting") == 1,
            buckets == {"photos", "empty"},
            "orders" in must(cluster, "topic", "list"),
            "tasks" in must(cluster, "queue", "list"),
            command("sql", "-c", "TABLE clicks", "--data", cluster.data).returncode == 0]


def test_a_folder_is_applied_once_and_the_state_returns_after_a_reset(tmp_path):
    seeds = write_folder(tmp_path / "init", SEEDS)
    (seeds / "postgresql" / "README.md").write_text("A folder for each database.")
    with Cluster(tmp_path / "data", init=seeds) as cluster:
        assert all(seeded_parts(cluster))
        assert s3.Endpoint(cluster).boto().get_object(Bucket="photos", Key="cats/tom.txt")["Body"].read() == b"a cat"
    with Cluster(tmp_path / "data", init=seeds) as cluster:
        assert keys.connect(cluster).incr("starts") == 2
        restarting(cluster, "state", "save", "seeded")
        assert must(cluster, "state", "list") == "seeded\n"
        assert command("reset", "--data", cluster.data).returncode != 0 and all(seeded_parts(cluster))
        cluster.kill(1)
        restarting(cluster, "reset", "--yes")
        assert not any(seeded_parts(cluster))
        for _ in range(2):
            restarting(cluster, "state", "load", "seeded")
            assert all(seeded_parts(cluster))
            assert keys.connect(cluster, 1).incr("starts") == 3
            databases.sql(cluster, "INSERT INTO items VALUES ('cake')", 2)
            assert databases.sql(cluster, "SELECT count(*) FROM items") == 2
        assert "no state" in command("state", "load", "other", "--data", cluster.data).stderr
        assert command("state", "save", "../up", "--data", cluster.data).returncode == 2
        cluster.up.terminate()
        cluster.up.wait(20)
        assert not any(is_alive(node["pid"]) for node in cluster.nodes), "the nodes must still end with up"


@pytest.mark.parametrize("name, text, place", [
    ("postgresql/shop/3.sql", "SELECT 1;\nSELEKT 2;\n", "3.sql:2"), ("cql/z.cql", "\nSELEKT 2;\n", "z.cql:2"),
    ("postgresql/shop/4.sql", "BEGIN; CREATE TABLE t ();", "4.sql: ERROR:  COMMIT is missing"),
    ("postgresql/shop/5.sql", "CREATE EXTENSION file_fdw;", "--postgresql-superuser"), ("redis/a.sh", "", "runs no scripts"),
    ("redis/z", "PING\nSETT a b\n", "z: line 2"), ("topics.txt", "a\nb --partitions 0\n", "topics.txt: line 2"),
    ("rabbitmq.json", "{\n[", "rabbitmq.json"), ("streams/z.sql", "\nSELEKT 2;\n", "z.sql"), ("bukkets/a", "", "bukkets")])
def test_a_mistake_is_named_and_leaves_nothing(tmp_path, name, text, place):
    seeds = write_folder(tmp_path / "init", {"cql/shop.cql": SEEDS["cql/shop.cql"], name: text})
    failed = command("up", "--detach", "--nodes", 1, "--init", seeds, "--port-offset", PORT_OFFSET, "--data", tmp_path / "data",
                     timeout=120)
    command("down", "--data", tmp_path / "data")
    assert failed.returncode == 1 and place in failed.stderr, failed.stderr
    assert "not complete" in command("node", "start", "n1", "--data", tmp_path / "data").stderr
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        assert "shop" not in must(cluster, "cql", "-e", "SELECT keyspace_name FROM system_schema.keyspaces")


def test_a_cluster_that_has_grown_is_reset_without_its_supervisor(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, services="keys") as cluster:
        must(cluster, "state", "save", "alone")
        must(cluster, "node", "add")
        keys.connect(cluster).set("key", "value")
    try:
        assert "other nodes" in command("state", "load", "alone", "--data", cluster.data).stderr
        cluster.start(0)
        restarting(cluster, "reset", "--yes")
        assert keys.connect(cluster).exists("key") == 0
        assert len(json.loads(must(cluster, "status", "--json"))["nodes"]) == 2
    finally:
        command("down", "--data", cluster.data)


def test_a_state_that_does_not_fit_is_refused_while_the_cluster_runs_on(small_disk):
    def fill():
        with open(small_disk / "filler", "wb") as filler:
            filler.write(bytes(shutil.disk_usage(small_disk).free - (1 << 20)))

    with Cluster(small_disk, nodes=1, services="keys") as cluster:
        keys.connect(cluster).set("large", random.randbytes(8 << 20))
        restarting(cluster, "state", "save", "large")
        restarting(cluster, "reset", "--yes")
        keys.connect(cluster).set("small", random.randbytes(2 << 20))
        fill()
        for words in ("save", "second"), ("load", "large"):
            assert "MiB free" in command("state", *words, "--data", cluster.data).stderr
        assert is_alive(cluster.nodes[0]["pid"]) and [each.name for each in (small_disk / "states").iterdir()] == ["large"]
        (small_disk / "filler").unlink()


@pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")
def test_a_data_folder_that_is_a_mount_point_is_reset_and_loaded(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, services="keys") as cluster:
        keys.connect(cluster).set("key", "saved")
        restarting(cluster, "state", "save", "seeded")
        folder = cluster.data / "n1/data"
        subprocess.run(["mount", "--bind", folder, folder], check=True)
        try:
            restarting(cluster, "reset", "--yes")
            assert keys.connect(cluster).exists("key") == 0
            restarting(cluster, "state", "load", "seeded")
            assert keys.connect(cluster).exists("key") == 1
        finally:
            subprocess.run(["umount", "--lazy", folder], check=True)


def test_reset_refuses_a_node_whose_process_it_cannot_see(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, services="keys") as cluster:
        keys.connect(cluster).set("key", "value")
        # As outside the node's container, where the number means nothing.
        moved = shutil.move(cluster.data / "n1/node.pid", tmp_path)
        assert "runs in another container" in command("reset", "--yes", "--data", cluster.data).stderr
        shutil.move(moved, cluster.data / "n1")
        assert (cluster.data / "n1/data/wal").exists()


def test_reset_refuses_a_cluster_that_is_not_all_here(tmp_path):
    with Cluster(tmp_path / "data", services="keys") as cluster:
        pass
    settings = cluster.data / "n2/node.toml"
    text = settings.read_text()
    settings.write_text(text.replace("127.0.0.3", "203.0.113.3"))
    assert "n3 is at 203.0.113.3" in command("reset", "--yes", "--data", cluster.data).stderr
    settings.write_text(text)
    shutil.move(cluster.data / "n3", tmp_path / "elsewhere")
    assert "n3 has no folder" in command("reset", "--yes", "--data", cluster.data).stderr
    assert (cluster.data / "n1/data/wal").exists()
