"""Real nodes and clients in three datacenters."""

import contextlib
import json

import confluent_kafka
import pytest

import applications
import ethereum
import shop
from cluster import Cluster, nodes_agree, wait_until
from kafka_clients import bootstrap

pytestmark = pytest.mark.long(seconds=30)


def add_node(cluster, datacenter):
    shop.run(cluster, "node", "add", "--datacenter", datacenter)
    status = shop.run_json(cluster, "status")[0]
    cluster.nodes.append({**cluster.nodes[0], **{key: status["nodes"][-1][key] for key in ("name", "address", "pid")}})


def test_a_cluster_grows_into_three_datacenters_and_loses_the_first(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        shop.fill_log(cluster)
        shop.fill_files(cluster)
        shop.run(cluster, "chain", "send", 1, "--value", "1ether")
        applications.deploy(cluster, "counter")
        applications.call(cluster, "counter", "add", "5")
        before = shop.records(cluster, "orders", 3, group="billing"), shop.tree(cluster, "/shop")
        add_node(cluster, "dc2")
        add_node(cluster, "dc3")
        shop.cql(cluster, "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', "
                          "'replication_factor': 1}; CREATE TABLE shop.items (id int PRIMARY KEY);"
                          "INSERT INTO shop.items (id) VALUES (7)")
        for node in range(3):
            cluster.kill(node)
        wait_until(lambda: nodes_agree(cluster), 90, "the others to find dc1 down")
        cluster.nodes.reverse()
        assert (shop.records(cluster, "orders", 3, group="billing"), shop.tree(cluster, "/shop")) == before
        assert ethereum.ask(cluster, 0, "eth_blockNumber", timeout=90) == "0x1"
        assert applications.call(cluster, "counter", "add", "1") == 6
        shop.run(cluster, "topic", "create", "later")
        shop.produce(cluster, "later", [b"a"], 1)
        shop.cql(cluster, "ALTER KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'dc2': 1, 'dc3': 1}")
        shop.run(cluster, "node", "remove", "n1", "n2", "n3")
        assert shop.cql(cluster, "SELECT id FROM shop.items") == [{"id": 7}]
        assert [node["name"] for node in shop.run_json(cluster, "status")[0]["nodes"]] == ["n4", "n5"]
        shop.run(cluster, "verify")


def test_rows_of_a_keyspace_without_places_outlive_the_removal_of_a_datacenter(tmp_path):
    with Cluster(tmp_path / "data", nodes=6, datacenters=3) as cluster:
        shop.cql(cluster, "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
                          "CREATE TABLE shop.items (id int PRIMARY KEY);" +
                 "".join(f"INSERT INTO shop.items (id) VALUES ({k});" for k in range(50)))
        cluster.kill(2)
        cluster.kill(5)
        wait_until(lambda: nodes_agree(cluster), 90, "the others to find dc3 down")
        assert "--lose-data" in shop.refused(cluster, "node", "remove", "n3", "n6")
        shop.run(cluster, "node", "remove", "n3", "n6", "--lose-data")
        assert {row["id"] for row in shop.cql(cluster, "SELECT id FROM shop.items")} == set(range(50))


def test_status_warns_of_a_keyspace_without_places_that_one_datacenter_would_stop(tmp_path):
    def warnings():
        return [each["what"] for each in shop.run_json(cluster, "status")[0]["warnings"]]

    with Cluster(tmp_path / "data", nodes=4, datacenters=2) as cluster:
        topology = "WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 2, 'dc2': 2}"
        shop.cql(cluster, "CREATE KEYSPACE simple WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
                          f"CREATE KEYSPACE placed {topology}")
        add_node(cluster, "dc3")
        wait_until(lambda: len(warnings()) == 1 and "keyspace" in warnings()[0], 60, "one warning to be left", every=0.3)
        assert warnings()[0].startswith("the loss of one datacenter can stop keyspace simple: run ALTER KEYSPACE")


@contextlib.contextmanager
def consumer_in(cluster, datacenter):
    """Gives a function that returns how many records have come, and the brokers that the partitions are read from."""
    sources, values = {}, set()

    def note_sources(statistics):
        partitions = json.loads(statistics)["topics"].get("events", {}).get("partitions", {})
        sources.update({number: each["broker"] for number, each in partitions.items() if number != "-1"})

    def progress():
        values.update(message.value() for message in consumer.consume(100, 0.1) if not message.error())
        return len(values), set(sources.values())

    consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap(cluster), "group.id": "near", "log_level": 0,
                                         "client.rack": datacenter, "statistics.interval.ms": 100,
                                         "stats_cb": note_sources, "enable.auto.commit": False})
    with contextlib.closing(consumer):
        consumer.assign([confluent_kafka.TopicPartition("events", k, 0) for k in range(3)])
        yield progress


def test_a_consumer_reads_in_its_datacenter_and_elsewhere_while_that_is_down(tmp_path):
    with Cluster(tmp_path / "data", datacenters=3) as cluster:
        shop.run(cluster, "topic", "create", "events", "--partitions", 3)
        shop.produce(cluster, "events", [b"a", b"b", b"c"], 3)
        with consumer_in(cluster, "dc2") as progress:
            wait_until(lambda: progress() == (3, {2}), 60, "all partitions to be read from n2")
            shop.produce(cluster, "events", [b"d", b"e", b"f"], 3)
            wait_until(lambda: progress() == (6, {2}), 60, "new records from n2")
        cluster.kill(1)
        wait_until(lambda: nodes_agree(cluster), 90, "the others to find n2 down")
        with consumer_in(cluster, "dc2") as progress:
            wait_until(lambda: progress()[0] == 6, 60, "records from the other datacenters")


def test_topics_and_files_that_are_created_while_two_of_five_nodes_are_down_are_served(tmp_path):
    with Cluster(tmp_path / "data", nodes=5) as cluster:
        for node in 0, 1:
            cluster.kill(node)
        wait_until(lambda: nodes_agree(cluster), 90, "the others to find n1 and n2 down")
        cluster.nodes.reverse()
        shop.write(cluster, "/first", b"file")
        assert shop.read(cluster, "/first") == b"file"
        for replicas in 1, 2, 3:
            topic = f"times{replicas}"
            shop.run(cluster, "topic", "create", topic, "--partitions", 5, "--replicas", replicas)
            shop.produce(cluster, topic, [b"a"] * 5, 5)
            assert [len(partition) for partition in shop.records(cluster, topic, 5)] == [1] * 5
