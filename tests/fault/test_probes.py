"""/livez, /readyz, and what a node does between SIGTERM and its end."""

import json
import signal

import pytest

import databases
from cluster import Cluster, command, find_paths, is_alive, own_status, wait_until
from probes import probe

pytestmark = pytest.mark.long(seconds=30)


def ask(cluster, i, path):
    return probe(cluster.nodes[i]["address"], cluster.nodes[i]["http"], path)


def await_ready(cluster, *nodes):
    wait_until(lambda: all(ask(cluster, i, "/readyz") == 200 for i in nodes), 90, "readiness")


def test_the_loss_of_other_nodes_changes_only_healthz(tmp_path):
    with Cluster(tmp_path / "data", services="keys") as cluster:
        await_ready(cluster, 0, 1, 2)
        cluster.kill(2)
        cluster.kill(1)
        wait_until(lambda: ask(cluster, 0, "/healthz") == 503, 30, "the loss of the majority")
        assert [ask(cluster, 0, path) for path in ("/livez", "/readyz")] == [200, 200]
        cluster.kill(0)
        cluster.start(0)
        # Alone, it cannot know what it has missed.
        assert [ask(cluster, 0, path) for path in ("/livez", "/readyz")] == [200, 503]
        cluster.start(1)
        await_ready(cluster, 0, 1)


def test_a_node_with_a_new_disk_is_ready_only_with_its_data(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        databases.sql(cluster, "CREATE TABLE t AS SELECT generate_series(1, 100000) n")
        await_ready(cluster, 0, 1, 2)
        cluster.kill(2)
        (cluster.data / "n3/node.served").unlink()
        (cluster.data / "n3/data").rename(tmp_path / "lost")
        cluster.start(2)
        await_ready(cluster, 2)
        assert own_status(cluster.nodes[2])["state"] == "serving"
        assert find_paths(cluster.data / "n3/data/databases", "**/PG_VERSION")


def test_sigterm_hands_the_primary_and_the_leaders_over(tmp_path):
    def roles():
        servers = json.loads(command("db", "status", "--json", "--data", cluster.data).stdout)["instances"][0]["servers"]
        return {server["node"]: server["role"] for server in servers}

    with Cluster(tmp_path / "data") as cluster:
        databases.sql(cluster, "CREATE TABLE t (n int)")
        wait_until(lambda: sorted(roles().values()) == ["primary", "standby", "standby"], 90, "three servers", every=0.2)
        name = next(node for node, role in roles().items() if role == "primary")
        i = int(name[1:]) - 1
        cluster.signal(i, signal.SIGTERM)
        wait_until(lambda: not is_alive(cluster.nodes[i]["pid"]), 15, "the node's end")
        assert "hands its primaries and leaders over" in cluster.log(i)
        if "has not handed everything over in time" not in cluster.log(i):  # as on a busy machine
            assert own_status(cluster.nodes[i - 1])["metadata"]["leader"] not in (name, i + 1)
        databases.sql(cluster, "INSERT INTO t VALUES (1)", i - 1)
        # No majority would stay, so the next node has nobody to wait for.
        cluster.signal(i - 1, signal.SIGTERM)
        wait_until(lambda: not is_alive(cluster.nodes[i - 1]["pid"]), 15, "the next node's end")
        assert "hands its primaries" not in cluster.log(i - 1)
