"""A group of ten consumers reads on, and producers see no failure, while all nodes start anew in turn, one joins and one
leaves."""

import json
import threading

from cluster import Cluster, command, nodes_agree, wait_until
from kafka_clients import Confluent, Member, bootstrap
from kafka_load import Producer

PARTITIONS, CONSUMERS = 10, 10


def nodes(cluster):
    return json.loads(command("status", "--data", cluster.data, "--json").stdout)["nodes"]


def change(cluster, *arguments):
    done = command("node", *arguments, "--data", cluster.data, "--json", timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr + cluster.log_tails()
    return json.loads(done.stdout)


def reads_on(members):
    """Whether records come in each partition, wherever it is read now."""
    before = [len(member.received) for member in members]

    def read():
        new = {partition for member, known in zip(members, before) for partition, _, _ in member.received[known:]}
        return len(new) == PARTITIONS
    return read


def test_a_group_goes_on_while_members_change(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        servers = bootstrap(cluster)
        client = Confluent(servers)
        client.create("moving", PARTITIONS)
        members = [Member(client, "moving", "moving") for _ in range(CONSUMERS)]
        wait_until(lambda: all(len(member.assigned) == 1 for member in members), 30, "ten members to share")
        producer = Producer(servers, "moving", PARTITIONS)
        stop = threading.Event()

        def produce():
            while not stop.is_set():
                producer.send_for(0.5)

        producing = threading.Thread(target=produce)
        producing.start()
        try:
            for node in range(3):
                cluster.kill(node)
                cluster.start(node)
                wait_until(lambda: all(state["state"] == "up" for state in nodes(cluster)), 20, "all nodes")
                wait_until(reads_on(members), 30, "the group to go on")
            cluster.nodes.append(change(cluster, "add"))
            change(cluster, "decommission", "n1")
        finally:
            stop.set()
            producing.join()

        # n1 is gone: its partitions have other replicas, and clients know.
        wait_until(lambda: nodes_agree(cluster), 20, "every broker to know that n1 has left")
        found = client.admin.list_topics("moving", 20)
        assert {broker.host for broker in found.brokers.values()} == {"127.0.0.2", "127.0.0.3", "127.0.0.4"}
        for partition in found.topics["moving"].partitions.values():
            assert sorted(partition.replicas) == [2, 3, 4]
        total = producer.finish(",".join(f"127.0.0.{i}:{cluster.nodes[1]['kafka']}" for i in (2, 3, 4)))
        wait_until(lambda: len({(p, o) for member in members for p, o, _ in member.received}) == total, 30,
                   f"the group to receive {total} records")
        for member in members:
            member.stop()
