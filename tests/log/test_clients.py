"""Kafka's clients, unchanged, through each of the three nodes; and requests that none of these sends, byte by byte."""

import struct
import subprocess
import threading
import time

import confluent_kafka
import kafka
import pytest
from confluent_kafka.admin import ConfigResource, NewTopic

from cluster import is_alive, wait_until
from kafka_clients import Confluent, Member, Python, ask, bootstrap, text

pytestmark = [pytest.mark.quick(seconds=30), pytest.mark.needs("log")]

FETCH, METADATA, OFFSET_FETCH, CREATE_TOPICS = 1, 3, 9, 19  # APIs
UNKNOWN_TOPIC_OR_PARTITION, INVALID_CONFIG = 3, 40  # errors

nodes = pytest.mark.parametrize("node", range(3))
clients = pytest.mark.parametrize("kind", [Confluent, Python])


def kcat(cluster, node, *arguments, lines=()):
    done = subprocess.run(["kcat", "-q", "-b", bootstrap(cluster, node), *arguments], input="\n".join(lines),
                          capture_output=True, text=True, timeout=30)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


@nodes
def test_kcat(cluster, node):
    topic, lines = f"kcat{node}", [f"line {i}" for i in range(500)]
    kcat(cluster, node, "-P", "-t", topic, "-z", ["gzip", "snappy", "lz4"][node], lines=lines)
    assert kcat(cluster, (node + 1) % 3, "-C", "-t", topic, "-o", "beginning", "-e") == lines
    assert kcat(cluster, node, "-C", "-t", topic, "-o", "490", "-c", "3") == lines[490:493]
    assert kcat(cluster, node, "-G", f"kcat{node}", "-o", "beginning", "-e", topic) == lines


@nodes
@clients
def test_topics(cluster, node, kind):
    client, topic = kind(bootstrap(cluster, node)), f"topics-{kind.__name__}-{node}"
    client.create(topic, 2)
    assert client.partitions(topic) == 2
    with pytest.raises(Exception, match="(?i)already.?exists"):
        client.create(topic, 2)
    client.extend(topic, 5)
    assert client.partitions(topic) == 5
    client.configure(topic, "retention.ms", "1234567")
    assert client.setting(topic, "retention.ms") == "1234567"
    client.delete(topic)
    assert client.partitions(topic) == 0


def test_a_setting_and_an_acl_without_effect_are_logged(cluster):
    def logs():
        return "".join(cluster.log(node) for node in range(3))

    client = Confluent(bootstrap(cluster))
    topic = NewTopic("eager", 1, 3, config={"flush.ms": "3", "retention.ms": "5"})
    client.admin.create_topics([topic])["eager"].result()
    client.configure("eager", "preallocate", "true")
    acl = kafka.admin.ACL("User:ada", "*", kafka.admin.ACLOperation.READ, kafka.admin.ACLPermissionType.ALLOW,
                          kafka.admin.ResourcePattern(kafka.admin.ResourceType.TOPIC, "eager"))
    assert Python(bootstrap(cluster)).admin.create_acls([acl])["succeeded"] == [acl]
    for words in 'eager has flush.ms="3". No effect', 'eager has preallocate="true". No effect', "creates ACLs":
        wait_until(lambda: words in logs(), 10, words)
    assert "eager has retention.ms" not in logs()


@nodes
@clients
def test_a_group_shares_partitions_and_resumes(cluster, node, kind):
    client, name = kind(bootstrap(cluster, node)), f"shared-{kind.__name__}-{node}"
    client.create(name, 4)
    one = Member(client, name, name)
    wait_until(lambda: one.assigned == {0, 1, 2, 3}, 20, "one member to have all partitions")
    two = Member(client, name, name)
    wait_until(lambda: len(one.assigned) == len(two.assigned) == 2 and not one.assigned & two.assigned, 20,
               "two members to share them")
    values = [b"%d" % i for i in range(400)]
    client.produce(name, values, 4)
    wait_until(lambda: len(one.received) + len(two.received) >= len(values), 20, "all records to arrive")
    one.stop()
    two.stop()
    assert sorted(value for _, _, value in one.received + two.received) == sorted(values)
    assert {partition for partition, _, _ in one.received}.isdisjoint(partition for partition, _, _ in two.received)
    assert not one.errors and not two.errors

    later = [b"later %d" % i for i in range(40)]
    client.produce(name, later, 4)
    again = Member(client, name, name)
    wait_until(lambda: len(again.received) >= len(later), 20, "what came while nobody was there")
    again.stop()
    assert sorted(value for _, _, value in again.received) == sorted(later)


def test_members_keep_what_they_read_where_they_can(cluster):
    """Cooperative rebalancing: partitions that stay with a member are not taken from it. A static member that starts
    anew has its partitions again, and the others notice nothing."""
    client, name = Confluent(bootstrap(cluster)), "cooperative"
    client.create(name, 6)
    client.options = {"partition.assignment.strategy": "cooperative-sticky"}
    members = []
    for count in (1, 2, 3):
        before = [set(member.assigned) for member in members]
        members.append(Member(client, name, name))
        wait_until(lambda: [len(member.assigned) for member in members] == [6 // count] * count, 20,
                   f"{count} members to share the partitions")
        assert all(member.assigned <= old for member, old in zip(members, before))
    for member in members:
        member.stop()

    static = []
    for i in range(2):
        client.options = {"group.instance.id": f"static{i}", "session.timeout.ms": 30_000}
        static.append(Member(client, "static", name))
    wait_until(lambda: [len(member.assigned) for member in static] == [3, 3], 20, "static members to share")
    mine, losses = set(static[1].assigned), static[0].losses  # the first may have had all partitions for a moment
    static[1].stop()
    static[1] = Member(client, "static", name)
    wait_until(lambda: static[1].assigned == mine, 20, "the static member to have its partitions again")
    assert static[0].losses == losses
    for member in static:
        member.stop()


def test_groups_are_listed_described_and_deleted(cluster):
    client, name = Python(bootstrap(cluster)), "described"
    client.create(name, 2)
    client.produce(name, [b"a", b"b", b"c"], 2)
    member = Member(client, name, name)
    wait_until(lambda: len(member.received) == 3, 20, "records")
    assert (name, "consumer") in client.admin.list_consumer_groups()
    (group,) = client.admin.describe_consumer_groups([name])
    assert group.state == "Stable" and group.protocol == "range"
    assert [each.member_assignment.assignment for each in group.members] == [[(name, [0, 1])]]
    ((_, error),) = client.admin.delete_consumer_groups([name])
    assert error.__name__ == "NonEmptyGroupError"
    member.stop()
    (group,) = client.admin.describe_consumer_groups([name])
    assert group.state == "Empty"
    committed = client.admin.list_consumer_group_offsets(name)
    assert {place.partition: each.offset for place, each in committed.items()} == {0: 2, 1: 1}

    # Another topic of the same name has no offsets yet.
    client.delete(name)
    client.create(name, 2)
    assert client.admin.list_consumer_group_offsets(name) == {}
    ((_, error),) = client.admin.delete_consumer_groups([name])
    assert error.__name__ == "NoError"
    (group,) = client.admin.describe_consumer_groups([name])
    assert group.state == "Dead"


def test_a_topic_is_deleted_while_it_is_read(cluster):
    client = Python(bootstrap(cluster))
    for name in ("deleted1", "deleted2", "deleted3"):
        client.create(name, 8)
        client.produce(name, [b"x"] * 8, 8)
        consumer = client.consumer(None, name)
        received = []
        wait_until(lambda: received.extend(client.poll(consumer)) or len(received) == 8, 20, "records")
        client.delete(name)  # while the consumer's next requests wait for records
        assert client.poll(consumer) == []
        consumer.close()
    assert all(is_alive(node["pid"]) for node in cluster.nodes)


def test_negative_offsets_are_stored(cluster):
    """Kafkajs resets a group by committing -2 for the start and -1 for the end."""
    client, name = Python(bootstrap(cluster)), "reset"
    client.create(name, 2)
    places = [kafka.TopicPartition(name, i) for i in range(2)]
    consumer = kafka.KafkaConsumer(bootstrap_servers=client.servers, group_id=name, enable_auto_commit=False)
    for offsets in ([5, 6], [-2, -1]):
        consumer.commit({place: kafka.OffsetAndMetadata(offset, "") for place, offset in zip(places, offsets)})
        committed = client.admin.list_consumer_group_offsets(name)
        assert [committed[place].offset for place in places] == offsets
    consumer.close()


def test_the_delivery_report_has_the_log_append_time(cluster):
    client = Confluent(bootstrap(cluster))
    client.admin.create_topics([NewTopic("stamped", 1, config={"message.timestamp.type": "LogAppendTime"})])["stamped"].result(20)
    producer, reports, before = confluent_kafka.Producer({"bootstrap.servers": client.servers}), [], time.time()
    producer.produce("stamped", b"x", timestamp=1000, on_delivery=lambda _, message: reports.append(message.timestamp()))
    assert producer.flush(20) == 0
    assert reports[0][0] == confluent_kafka.TIMESTAMP_LOG_APPEND_TIME and reports[0][1] >= int(before * 1000)


def test_settings_of_topics_are_kept_unless_they_cannot_be_honoured(cluster):
    client = Confluent(bootstrap(cluster))
    settings = {"flush.ms": "1000", "unclean.leader.election.enable": "false", "segment.jitter.ms": "5",
                "min.cleanable.dirty.ratio": "0.1", "compression.type": "zstd"}
    client.admin.create_topics([NewTopic("settings", 1, config=settings)])["settings"].result(20)
    wait_until(lambda: all(Confluent(bootstrap(cluster, i)).partitions("settings") for i in range(3)), 20, "the topic")
    assert {name: client.setting("settings", name) for name in settings} == settings
    with pytest.raises(confluent_kafka.KafkaException, match="INVALID_CONFIG.*true is not supported"):
        client.admin.create_topics([NewTopic("tiered", 1, config={"remote.storage.enable": "true"})])["tiered"].result(20)
    with pytest.raises(confluent_kafka.KafkaException, match="INVALID_CONFIG.*true is not supported"):
        client.configure("settings", "unclean.leader.election.enable", "true")


def test_settings_of_brokers_and_of_other_resources(cluster):
    admin = Confluent(bootstrap(cluster)).admin

    def describe(kind, name):
        (answer,) = admin.describe_configs([ConfigResource(kind, name)]).values()
        return {name: entry.value for name, entry in answer.result(20).items()}
    wanted = {"node.id": "2", "num.partitions": "1", "default.replication.factor": "3", "min.insync.replicas": "1",
              "advertised.listeners": f"PLAINTEXT://{bootstrap(cluster, 1)}"}
    assert wanted.items() <= describe("broker", "2").items()
    with pytest.raises(confluent_kafka.KafkaException, match="INVALID_REQUEST.*only supported for topics, groups and brokers"):
        describe("group", "readers")  # Debian's librdkafka sends another number for groups than Kafka has


def test_a_group_with_too_long_a_name_gets_an_error(cluster):
    client = Confluent(bootstrap(cluster))
    client.create("long-group", 1)
    consumer = client.consumer("g" * 256, "long-group")
    assert "Invalid group.id" in consumer.poll(20).error().str()
    with pytest.raises(confluent_kafka.KafkaException, match="INVALID_GROUP_ID"):
        consumer.committed([confluent_kafka.TopicPartition("long-group", 0)], 20)
    consumer.close()


def test_internal_topics_of_kafka_are_reserved(cluster):
    client = Confluent(bootstrap(cluster))
    with pytest.raises(confluent_kafka.KafkaException, match="reserved"):
        client.create("__consumer_offsets", 1)
    asked = confluent_kafka.Producer({"bootstrap.servers": client.servers}).list_topics("__transaction_state", 20)
    assert asked.topics["__transaction_state"].error.code() == confluent_kafka.KafkaError.TOPIC_EXCEPTION
    assert client.partitions("__transaction_state") == 0


def test_bytes_behind_a_request(cluster):
    """Librdkafka from 2.2 on asks for all topics so: the count has three bytes too many."""
    Confluent(bootstrap(cluster)).create("behind", 1)
    assert b"behind" in ask(cluster, METADATA, 12, b"\0\0\0\0" b"\1" b"\0" b"\0", tagged=True)


def test_a_repeated_partition_does_not_multiply_the_answer(cluster):
    def offsets(times):
        return ask(cluster, OFFSET_FETCH, 1, text(b"g") + struct.pack(">i", 1) + text(b"t") + struct.pack(">i", times) +
                   bytes(4 * times))
    assert len(offsets(1000)) == len(offsets(1))


def test_an_error_that_quotes_a_long_name(cluster):
    config = text(b"x" * 32_760) + text(b"1")
    topic = text(b"long") + struct.pack(">ihii", 1, 1, 0, 1) + config
    answer = ask(cluster, CREATE_TOPICS, 4, struct.pack(">i", 1) + topic + struct.pack(">i?", 10_000, False))
    assert answer[8:].startswith(text(b"long") + struct.pack(">hh", INVALID_CONFIG, 32_767))


def test_a_topic_is_deleted_while_a_fetch_waits(cluster):
    """Offsets beyond the end make the node wait for each partition before it looks at the next."""
    client, name, partitions = Confluent(bootstrap(cluster)), b"fetched", 30
    client.create(name.decode(), partitions)
    asked = b"".join(struct.pack(">iqi", i, 1000, 1000) for i in range(partitions))
    request = struct.pack(">iiiibi", -1, 0, 0, 1 << 20, 0, 1) + text(name) + struct.pack(">i", partitions) + asked
    errors = []

    def fetch():
        while not errors or errors[-1] != UNKNOWN_TOPIC_OR_PARTITION:
            answer = ask(cluster, FETCH, 4, request)
            errors.append(struct.unpack(">h", answer[18 + len(name):20 + len(name)])[0])

    threads = [threading.Thread(target=fetch, daemon=True) for _ in range(4)]
    for thread in threads:
        thread.start()
    client.delete(name.decode())
    for thread in threads:
        thread.join(20)
        assert not thread.is_alive()
    assert all(is_alive(node["pid"]) for node in cluster.nodes)
