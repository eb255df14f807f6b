"""MirrorMaker 2 moves a topic from a broker of Kafka into Asterism, and one back, while a node is killed. Opt-in, because it
needs Kafka's jars (lib/kafka_java.py)."""

import subprocess

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import NewTopic

from cluster import PORT_OFFSET, Cluster, answers, wait_until
from kafka_clients import Confluent, bootstrap
from kafka_java import install_jars, java, java_command, write_properties
from kafka_records import SECONDS, Writer, consumer_of, read_to_end, records

pytestmark = pytest.mark.extra(seconds=450)

KAFKA_PORT, CONTROLLER_PORT, MIRROR_PORT = (port + PORT_OFFSET for port in (9192, 9193, 8083))
REPLICAS = {"kafka": 1, "asterism": 3}
PARTITIONS = 3
SETTINGS = {"cleanup.policy": "compact", "retention.ms": "86400000", "max.message.bytes": "2000000"}


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    """The address of one broker, which is also its own controller."""
    install_jars()
    folder, address = tmp_path_factory.mktemp("kafka"), f"127.0.0.1:{KAFKA_PORT}"
    properties = write_properties(folder / "broker", {
        "process.roles": "broker,controller", "node.id": 1, "log.dirs": folder / "data",
        "listeners": f"PLAINTEXT://{address},CONTROLLER://127.0.0.1:{CONTROLLER_PORT}",
        "controller.listener.names": "CONTROLLER", "controller.quorum.voters": f"1@127.0.0.1:{CONTROLLER_PORT}",
        "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
        "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
        "transaction.state.log.num.partitions": 1, "log.cleaner.dedupe.buffer.size": 8 << 20})
    subprocess.run(java_command("kafka.tools.StorageTool", "format", "--cluster-id", "A" * 21 + "Q", "--config", properties),
                   check=True, timeout=120)
    with java("kafka.Kafka", properties):
        wait_until(lambda: answers("127.0.0.1", KAFKA_PORT), 120, "Kafka", every=0.2)
        yield address


def mirror_properties(servers, source, target, topic):
    """Those of the manual (docs/services/log/moving.md), with short intervals."""
    return {
        "clusters": "kafka,asterism", **{f"{name}.bootstrap.servers": each for name, each in servers.items()},
        f"{source}->{target}.enabled": "true", "topics": topic,
        "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
        "sync.group.offsets.enabled": "true", "offset.lag.max": 0, "offset-syncs.topic.location": "target",
        "emit.heartbeats.enabled": "false",
        f"{target}.exactly.once.source.support": "enabled", f"{source}.consumer.isolation.level": "read_committed",
        "dedicated.mode.enable.internal.rest": "true", "listeners": f"http://127.0.0.1:{MIRROR_PORT}",
        "plugin.discovery": "service_load",
        **{f"{kind}replication.factor": REPLICAS[target] for kind in (
            "", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.", "status.storage.",
            "config.storage.")},
        **{f"{task}.interval.seconds": 1 for task in (
            "sync.topic.configs", "refresh.groups", "emit.checkpoints", "sync.group.offsets")}}


def committed_offsets(servers, topic, group):
    with consumer_of(servers, topic, group=group) as (consumer, partitions):
        return {each.partition: each.offset for each in consumer.committed(partitions, SECONDS)}


def offsets_after(found):
    return {each.partition: each.offset + 1 for each in found}


def commit(servers, topic, group, offsets):
    with consumer_of(servers, topic, group=group) as (consumer, _):
        consumer.commit(offsets=[TopicPartition(topic, *each) for each in offsets.items()], asynchronous=False)


def without_offsets(found):
    return [each._replace(offset=None) for each in found]


@pytest.mark.parametrize("source, target", [("kafka", "asterism"), ("asterism", "kafka")])
def test_records_settings_and_offsets_move(kafka, tmp_path, source, target):
    topic, group, keys = f"from-{source}", f"readers-of-{source}", []
    with Cluster(tmp_path / "data") as cluster:
        servers = {"kafka": kafka, "asterism": bootstrap(cluster)}
        old, new, writer = Confluent(servers[source]), Confluent(servers[target]), Writer(servers[source])
        old.admin.create_topics([NewTopic(topic, PARTITIONS, REPLICAS[source], config=SETTINGS)])[topic].result(SECONDS)

        def write():
            for number in range(len(keys), len(keys) + 30):
                keys.append(f"key{number}")
                writer.write(topic, keys[-1], f"value{number}", partition=number % PARTITIONS, headers={"number": str(number)})

        def write_until_more_is_mirrored():
            wanted = len(keys) + 100
            wait_until(lambda: write() or len(records(new.servers, topic)) >= wanted, 240, f"{wanted} records", every=0.3)
            writer.flush()

        def mirrored():
            wait_until(lambda: len(records(new.servers, topic)) >= len(keys), 120, "all records", every=0.3)
            return records(new.servers, topic)

        write()
        writer.flush()
        commit(old.servers, topic, group, offsets_after(records(old.servers, topic)))
        properties = write_properties(tmp_path / "mirror", mirror_properties(servers, source, target, topic))
        with java("org.apache.kafka.connect.mirror.MirrorMaker", properties):
            wait_until(lambda: new.partitions(topic) == PARTITIONS, 240, "the topic", every=0.5)
            write_until_more_is_mirrored()
            write()
            cluster.kill(1)
            write_until_more_is_mirrored()

            assert {name: new.setting(topic, name) for name in SETTINGS} == SETTINGS
            old.configure(topic, "retention.ms", "172800000")
            wait_until(lambda: new.setting(topic, "retention.ms") == "172800000", 60, "the changed setting", every=0.5)

            read, translated = offsets_after(records(old.servers, topic)), offsets_after(mirrored())
            assert read != translated, "the markers of transactions take offsets"
            commit(old.servers, topic, group, read)
            wait_until(lambda: committed_offsets(new.servers, topic, group) == translated, 120, "the offsets", every=0.5)
            write()
            writer.flush()
            assert without_offsets(mirrored()) == without_offsets(records(old.servers, topic))
        assert sorted(each.key for each in records(new.servers, topic)) == sorted(keys)
        with consumer_of(new.servers, topic, group=group) as (consumer, partitions):
            unread = read_to_end(consumer, consumer.committed(partitions, SECONDS))
        assert sorted(each.key for each in unread) == sorted(keys[-30:])
