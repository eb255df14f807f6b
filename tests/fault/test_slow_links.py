"""Large data passes slow links between the nodes once, and no node is suspected meanwhile."""

import json
import os
import subprocess

import pytest

import keys
import queues
from cluster import command
from namespaces import NamespaceCluster, ip, why_not

pytestmark = pytest.mark.long(seconds=20, lock="bridge")

BYTES = 8_000_000


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Each node sends 40 Mbit/s, so a leader needs over 3 s to replicate the data."""
    if why_not():
        pytest.skip(why_not())
    with NamespaceCluster(tmp_path_factory.mktemp("slow") / "data") as running:
        for node in running.nodes:
            node.update(amqp=5672, redis=6379)
            subprocess.run(["tc", "-n", running.tag + node["name"], "qdisc", "add", "dev", "eth0", "root", "tbf",
                            "rate", "40mbit", "burst", "64kb", "latency", "50ms"], check=True)
        yield running


def sent_bytes(cluster):
    shown = (ip("-n", cluster.tag + node["name"], "-json", "-s", "link", "show", "eth0").stdout for node in cluster.nodes)
    return sum(json.loads(each)[0]["stats64"]["tx"]["bytes"] for each in shown)


def suspicions(cluster):
    return sum((cluster.data / node["name"] / "node.log").read_text().count("suspected") for node in cluster.nodes)


def passes_once(cluster, write):
    """To the leader, and from there to two replicas."""
    sent, suspected = sent_bytes(cluster), suspicions(cluster)
    write(os.urandom(BYTES))
    assert sent_bytes(cluster) - sent < 3.5 * BYTES
    assert suspicions(cluster) == suspected


def test_a_value_of_redis(cluster):
    client = keys.connect(cluster, (keys.primary(cluster) + 1) % 3)
    passes_once(cluster, lambda value: client.set("large", value))
    assert client.strlen("large") == BYTES


def test_a_message_of_amqp(cluster):
    # One of the two nodes does not lead the queue.
    for node in (0, 1):
        channel = queues.confirming(cluster, node)
        channel.queue_declare("large", durable=True)
        passes_once(cluster, lambda body: channel.basic_publish("", "large", body))
    assert queues.ready(channel, "large") == 2


def test_a_node_beyond_loopback_refuses_faults(cluster):
    done = command("fault", "cut", "n1", "--data", cluster.data)
    assert done.returncode != 0 and "only for a cluster on loopback" in done.stderr
