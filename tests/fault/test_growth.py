"""One machine grows to three. `status` warns until any one of them may die."""

import json

import pytest

from acknowledged import Writers
from cluster import Cluster, wait_until
from emergency import must, status

pytestmark = pytest.mark.long(seconds=20)


def warnings(cluster):
    return [f"{warning['service']}: {warning['what']}" for warning in status(cluster)["warnings"]]


def add_machine(cluster):
    cluster.nodes.append({**cluster.nodes[0], **json.loads(must(cluster, "node", "add", "--json"))})


def replicas(cluster):
    topics = map(json.loads, must(cluster, "topic", "list", "--json").splitlines())
    return {topic["topic"]: topic["replicas"] for topic in topics}


def wait_for_warnings(cluster, expected):
    try:
        wait_until(lambda: warnings(cluster) == expected, 90, "the warnings", every=0.3)
    except AssertionError:
        assert warnings(cluster) == expected


def test_status_says_what_a_loss_would_cost_and_what_mends_it(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        must(cluster, "topic", "create", "unchosen", "--partitions", 3)
        must(cluster, "topic", "create", "chosen", "--partitions", 3, "--replicas", 1)
        must(cluster, "cql", "-e", "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        assert warnings(cluster) == []
        assert replicas(cluster) == {"chosen": 1, "unchosen": 1}

        add_machine(cluster)
        assert "cluster: the loss of one machine can stop the metadata, topic unchosen: add a third machine" in warnings(cluster)
        add_machine(cluster)
        alter = "ALTER KEYSPACE name WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"
        wait_for_warnings(cluster, ["log: the loss of one machine can lose topic chosen: run asterism topic replicate --all",
                                    f"tables: the loss of one machine can lose keyspace shop: run {alter}"])
        assert replicas(cluster) == {"chosen": 1, "unchosen": 3}

        assert json.loads(must(cluster, "topic", "replicate", "--all", "--json")) == {"topics": ["chosen"]}
        must(cluster, "cql", "-e", alter.replace("name", "shop"))
        wait_for_warnings(cluster, [])
        assert replicas(cluster) == {"chosen": 3, "unchosen": 3}


@pytest.mark.parametrize("victim", [0, 1, 2])
def test_without_a_warning_any_machine_may_die(tmp_path, victim):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        first = cluster.nodes[0]
        cluster.nodes *= 3  # the writers connect to three nodes
        with Writers(cluster) as writers:
            writers.wait_for_progress("on one machine")
        cluster.nodes = [first]
        add_machine(cluster)
        add_machine(cluster)
        wait_for_warnings(cluster, [])
        cluster.kill(victim)
        cluster.nodes[victim] = cluster.nodes[(victim + 1) % 3]
        writers.check()
