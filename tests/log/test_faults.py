"""Leaders are killed under an idempotent producer and a group of consumers: nothing that was acknowledged is lost,
nothing is there twice, the order within a partition stays, and the group goes on."""

import socket
import struct
import time

import confluent_kafka
import kafka
import pytest
from kafka.record.default_records import DefaultRecordBatchBuilder

from cluster import command, nodes_agree, wait_until
from kafka_admin import WireAdmin
from kafka_clients import Confluent, Member, Python, ask, bootstrap, text
from kafka_load import Producer

pytestmark = [pytest.mark.quick(seconds=60), pytest.mark.needs("log")]

PARTITIONS = 4
SECONDS = 20
SESSION_S = 6
EVERY_S, DOWN_S = 4, 1.5
UNKNOWN_TOPIC, NOT_LEADER, OUT_OF_ORDER = 3, 6, 45
DELETE_RECORDS, OFFSET_FOR_LEADER_EPOCH, DESCRIBE_CLUSTER = 21, 23, 60  # APIs


def test_leaders_are_killed(cluster):
    servers = bootstrap(cluster)
    client = Confluent(servers)
    client.create("fault", PARTITIONS)
    members = [Member(client, "fault", "fault") for _ in range(2)]
    wait_until(lambda: all(len(member.assigned) == 2 for member in members), 20, "two members to share the partitions")
    producer = Producer(servers, "fault", PARTITIONS)
    begun, kills = time.monotonic(), 0
    while time.monotonic() - begun < SECONDS:
        leader = client.admin.list_topics("fault", 20).topics["fault"].partitions[kills % PARTITIONS].leader
        victim = next((i for i in range(3) if leader == i + 1), kills % 3)
        cluster.kill(victim)
        kills += 1
        producer.send_for(DOWN_S)
        cluster.start(victim)
        producer.send_for(EVERY_S - DOWN_S)
    total = producer.finish(servers)
    wait_until(lambda: len({(p, o) for member in members for p, o, _ in member.received}) == total, 30,
               f"the group to receive {total} records")
    for member in members:
        member.stop()
    print(f"{total} records over {kills} kills")


def test_members_keep_their_partitions_when_their_coordinator_is_killed(cluster):
    client = Confluent(bootstrap(cluster))
    client.create("kept", PARTITIONS)
    # librdkafka 2.0 can drop every coordinator that it finds, until its session ends, while it retries a commit.
    members = [Member(client, "kept", "kept", commits=False) for _ in range(2)]
    wait_until(lambda: all(len(member.assigned) == 2 for member in members), 20, "two members to share the partitions")
    losses = [member.losses for member in members]
    for victim in range(3):  # one of them is the coordinator
        cluster.kill(victim)
        client.produce("kept", [b"%d" % i for i in range(100)], PARTITIONS)
        wait_until(lambda: sum(len(member.received) for member in members) == 100 * (victim + 1), 30,
                   f"records while node {victim} is down")
        cluster.start(victim)
    time.sleep(SESSION_S)  # a member that the last coordinator does not know has lost its partitions by then
    assert [member.losses for member in members] == losses
    for member in members:
        member.stop()


def sender_without_acks(client, servers, topic):
    if client == "python":
        producer = kafka.KafkaProducer(bootstrap_servers=servers.split(","), acks=0)
        return lambda value: producer.send(topic, value, partition=0)
    producer = confluent_kafka.Producer({"bootstrap.servers": servers, "acks": 0, "log_level": 2})
    return lambda value: (producer.produce(topic, value, partition=0), producer.poll(0))


@pytest.mark.parametrize("client", ["confluent", "python"])
def test_a_producer_without_acks_follows_its_leader_through_a_restart(cluster, client):
    """The client notices the stop by itself. It learns of the leader's return only if the substitute disconnects it."""
    topic, admin = f"unanswered-{client}", Confluent(bootstrap(cluster))
    admin.create(topic, 1)
    reader = Member(admin, topic, topic, commits=False)
    send = sender_without_acks(client, bootstrap(cluster), topic)

    def preferred_leader():
        """None while another replica leads."""
        partitions = admin.admin.list_topics(topic, 20).topics[topic].partitions.values()
        return next((each.leader for each in partitions if each.leader == each.replicas[0]), None)

    def wait_for_a_record(value):
        def has_arrived():
            send(value)
            return any(got == value for _, _, got in reader.received)
        wait_until(has_arrived, 30, f"a record {value.decode()}", every=0.05)

    wait_for_a_record(b"at first")
    preferred = wait_until(preferred_leader, 30, "the preferred replica to lead")
    assert command("node", "stop", f"n{preferred}", "--data", cluster.data).returncode == 0
    try:
        wait_for_a_record(b"after the stop")
    finally:
        cluster.start(preferred - 1)
    wait_until(preferred_leader, 60, "the preferred replica to lead again")
    wait_for_a_record(b"after the return")
    reader.stop()


def produce(connection, sequence, topic=b"gap", producer=7):
    """Sends one record to a topic of three letters, and returns the error code."""
    builder = DefaultRecordBatchBuilder(2, 0, False, producer, 0, sequence, 1000)
    builder.append(0, None, None, b"value", [])
    batch = builder.build()
    request = struct.pack(">hhih hhi ih3s iii", 0, 3, 1, -1, -1, -1, 10_000, 1, 3, topic, 1, 0, len(batch)) + batch
    connection.sendall(struct.pack(">i", len(request)) + request)
    with connection.makefile("rb") as answers:
        (size,) = struct.unpack(">i", answers.read(4))
        return struct.unpack_from(">i ih3s iih", answers.read(size))[-1]


def test_a_batch_behind_one_that_came_before_the_election_is_not_out_of_order(cluster):
    client = Confluent(bootstrap(cluster))
    client.create("gap", 1)
    partitions = wait_until(lambda: client.admin.list_topics("gap", 20).topics["gap"].partitions, 20, "the topic")
    old = partitions[0].replicas[0] - 1
    nodes = {i: socket.create_connection((node["address"], node["kafka"]), 20) for i, node in enumerate(cluster.nodes)}

    def leaders():
        """Asks over connections of its own, since a node remembers what it rejected on each."""
        for i, node in nodes.items():
            with socket.create_connection(node.getpeername(), 20) as connection:
                if produce(connection, 0) == 0:
                    return [i]

    wait_until(lambda: leaders() == [old], 20, "the preferred replica to lead")
    nodes.pop(old).close()
    assert [produce(node, 2) for node in nodes.values()] == [NOT_LEADER] * 2
    cluster.kill(old)
    (new,) = wait_until(leaders, 20, "a new leader")
    # The new leader cannot know whether another node has refused batch 1.
    with socket.create_connection(nodes[new].getpeername(), 20) as connection:
        assert [produce(connection, sequence) for sequence in (2, 1, 9)] == [NOT_LEADER, 0, OUT_OF_ORDER]
    assert [produce(nodes[new], sequence) for sequence in (3, 4, 9, 2, 3, 4)] == [NOT_LEADER] * 2 + [OUT_OF_ORDER, 0, 0, 0]
    for node in nodes.values():
        node.close()
    cluster.start(old)


def test_a_batch_behind_one_that_came_before_the_replica_is_not_out_of_order(cluster):
    """So it is also at a node that has just started, and has not opened its replicas yet."""
    first, second = ((node["address"], node["kafka"]) for node in cluster.nodes[:2])
    admin = WireAdmin(cluster)

    def is_taken_at(address):
        with socket.create_connection(address, 20) as connection:
            return produce(connection, 0, b"new") == 0

    assert command("topic", "create", "new", "--partitions", 1, "--replicas", 1, "--data", cluster.data).returncode == 0
    wait_until(lambda: admin.reassign("new", {0: [1]}) == [0], 20, "the move to n1 to begin")
    wait_until(lambda: admin.reassignments() == {} and is_taken_at(first), 20, "the partition on n1")
    with socket.create_connection(second, 20) as connection:
        wait_until(lambda: produce(connection, 1, b"new") == NOT_LEADER, 20, "n2 to know the topic")
        assert admin.reassign("new", {0: [2]}) == [0]
        wait_until(lambda: is_taken_at(second), 20, "the partition on n2")
        assert [produce(connection, sequence, b"new") for sequence in (2, 1, 2)] == [NOT_LEADER, 0, 0]


def test_no_batch_overtakes_a_producers_first_one(cluster):
    """The partition does not know the producer yet, and takes any sequence number from an unknown one."""
    nodes = [socket.create_connection((node["address"], node["kafka"]), 20) for node in cluster.nodes]
    assert [produce(node, 0, b"one") for node in nodes] == [UNKNOWN_TOPIC] * 3
    assert command("topic", "create", "one", "--partitions", 1, "--replicas", 1, "--data", cluster.data).returncode == 0

    def leads(node):
        with socket.create_connection(node.getpeername(), 20) as connection:
            return produce(connection, 0, b"one", producer=8) == 0

    (leader,) = wait_until(lambda: [node for node in nodes if leads(node)], 20, "a leader")
    assert [produce(leader, sequence, b"one") for sequence in (1, 2, 0, 1, 2)] == [NOT_LEADER] * 2 + [0] * 3
    assert produce(leader, 50, b"one", producer=9) == 0
    for node in nodes:
        node.close()


def test_a_dead_node_is_not_named_and_all_groups_are_listed(cluster):
    client, groups = Confluent(bootstrap(cluster, 0)), [f"listed{i}" for i in range(12)]
    client.create("listed", 1)

    def reset_all():
        for group in groups:
            done = command("group", "reset", group, "listed", "--to", "0", "--data", cluster.data)
            assert done.returncode == 0, done.stderr
    reset_all()
    cluster.kill(2)
    reset_all()  # while the groups of the dead node get other coordinators
    # Clients ask any broker, whichever they began with.
    wait_until(lambda: nodes_agree(cluster), 20, "both brokers to find the third down")
    wait_until(lambda: sorted(client.admin.list_topics(timeout=20).brokers) == [1, 2], 20, "two brokers")
    described = ask(cluster, DESCRIBE_CLUSTER, 0, b"\0\0", tagged=True)
    assert [node["address"].encode() in described for node in cluster.nodes] == [True, True, False]
    listed = command("group", "list", "--data", cluster.data)
    assert set(groups) <= set(listed.stdout.split()), listed.stderr
    assert set(groups) <= {name for name, _ in Python(bootstrap(cluster, 0)).admin.list_consumer_groups()}
    cluster.start(2)
    wait_until(lambda: len(client.admin.list_topics(timeout=20).brokers) == 3, 20, "three brokers")


def test_an_epoch_whose_records_are_deleted_ends_where_the_next_begins(cluster):
    """Told that it is unknown, Java's consumer would reset its position and skip records."""
    client = Confluent(bootstrap(cluster))
    client.create("epochs", 1)
    client.produce("epochs", [b"old"] * 100, 1)
    partition = struct.pack(">i", 1) + text(b"epochs") + struct.pack(">ii", 1, 0)

    def end_of(epoch, nodes=range(3)):
        """The leader, and the epoch and offset that it answers."""
        for node in nodes:
            answer = ask(cluster, OFFSET_FOR_LEADER_EPOCH, 2, partition + struct.pack(">ii", -1, epoch), node=node)
            error, _, found, offset = struct.unpack(">hiiq", answer[-18:])
            if error == 0:
                return node, found, offset

    epoch = wait_until(lambda: next((i for i in range(1, 10) if (end_of(i) or [0])[-1] == 100), None), 20, "its epoch")
    for _ in range(2):
        leader = wait_until(lambda: end_of(epoch), 20, "a leader")[0]
        cluster.kill(leader)
        wait_until(lambda: end_of(epoch, {0, 1, 2} - {leader}), 20, "another leader")
        cluster.start(leader)
    client.produce("epochs", [b"x" * 100_000] * 60, 1)  # enough for a snapshot, without which old epochs are kept

    def deleted():
        answers = [ask(cluster, DELETE_RECORDS, 0, partition + struct.pack(">qi", 100, 10_000), node=i) for i in range(3)]
        return struct.pack(">qh", 100, 0) in [answer[-10:] for answer in answers]
    wait_until(deleted, 20, "the old records to be deleted")
    wait_until(lambda: (end_of(0) or [0])[-1] == 100, 20, "an answer for an epoch before all")
    assert wait_until(lambda: end_of(epoch), 20, "a leader")[1:] == (epoch, 100)
