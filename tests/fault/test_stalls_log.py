"""The costliest requests of Kafka hold no event loop. See test_stalls.py."""

import socket
import struct

import pytest
from kafka.record.default_records import DefaultRecordBatchBuilder

from cluster import wait_until
from kafka_clients import text
from stalls import CROWD, alone_and_in_a_crowd, measure

pytestmark = pytest.mark.long(seconds=40, alone=True, prints=True)

PRODUCE, FETCH, LIST_OFFSETS, METADATA, OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR = 0, 1, 2, 3, 8, 9, 10
DESCRIBE_GROUPS, CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_CONFIGS, DELETE_GROUPS = 15, 19, 20, 32, 42
GZIP = 1
# A request has at most a million elements. Each client of a crowd sends a twentieth.
ELEMENTS = 999_000


def ask(cluster, node, api, version, body):
    """What follows the correlation id."""
    at = cluster.nodes[node]
    with socket.create_connection((at["address"], at["kafka"]), 120) as connection, connection.makefile("rb") as answers:
        connection.sendall(struct.pack(">ihhih", 10 + len(body), api, version, 7, -1))
        connection.sendall(body)
        return answers.read(int.from_bytes(answers.read(4), "big"))[4:]


def array(items):
    items = list(items)
    return struct.pack(">i", len(items)) + b"".join(items)


def names(count, end=b""):
    return array(b"\0\7n%06d%s" % (i, end) for i in range(count))


def of_topic(partitions):
    return array([text(b"t") + array(partitions)])


def create(cluster, topic, partitions, copies):
    asked = array([text(topic) + struct.pack(">ihii", partitions, copies, 0, 0)]) + struct.pack(">i?", 60_000, False)
    assert ask(cluster, 0, CREATE_TOPICS, 2, asked).endswith(text(topic) + struct.pack(">hh", 0, -1))


def end_offset(cluster, node):
    """None from a node that does not lead the partition."""
    answer = ask(cluster, node, LIST_OFFSETS, 1, struct.pack(">i", -1) + of_topic([struct.pack(">iq", 0, -1)]))
    error, _, offset = struct.unpack(">hqq", answer[-18:])
    return None if error else offset


@pytest.fixture
def leader(watched):
    """Of the only partition of the topic t."""
    create(watched, b"t", 1, len(watched.nodes))
    return wait_until(lambda: [node for node in range(len(watched.nodes)) if end_offset(watched, node) == 0], 30, "a leader")[0]


def batch_of(value, compression=0):
    builder = DefaultRecordBatchBuilder(2, compression, False, -1, -1, -1, 1 << 30)
    builder.append(0, None, None, value, [])
    batch = bytes(builder.build())
    return struct.pack(">ii", 0, len(batch)) + batch


def produce(partitions):
    return struct.pack(">hhi", -1, -1, 60_000) + of_topic(partitions)


def test_the_largest_produce_requests(watched, leader):
    largest = produce([batch_of(b"v" * 1_000_000)] * 104)
    measure(watched, "Produce of 100 MiB", lambda: ask(watched, leader, PRODUCE, 3, largest))
    assert end_offset(watched, leader) == 104
    packed = produce([batch_of(bytes(255 << 20), GZIP)])
    measure(watched, "Produce of a batch that unpacks to 255 MiB", lambda: ask(watched, leader, PRODUCE, 3, packed))
    packed = produce([batch_of(bytes(25 << 20), GZIP)])
    measure(watched, "Produce of a batch that unpacks to 25 MiB", lambda: ask(watched, leader, PRODUCE, 3, packed), CROWD)
    assert end_offset(watched, leader) == 104 + 1 + CROWD
    many = produce([batch_of(b"v")] * 100_000)
    measure(watched, "Produce of 100,000 batches", lambda: ask(watched, leader, PRODUCE, 3, many))
    assert end_offset(watched, leader) == 104 + 1 + CROWD + 100_000


def partitions(count, layout, *fields):
    return of_topic(struct.pack(">i" + layout, i, *fields) for i in range(count))


# The name, API and version of a request, its body for a count, and the bytes that each element adds to the answer at least.
LONG_LISTS = [
    ("Metadata", METADATA, 4, lambda count: names(count) + b"\0", 16),
    ("Produce", PRODUCE, 3, lambda count: struct.pack(">hhi", -1, -1, 60_000) + partitions(count, "i", 0), 22),
    ("Fetch", FETCH, 4, lambda count: struct.pack(">iiiib", -1, 0, 0, 1 << 20, 0) + partitions(count, "qi", 0, 1 << 20), 30),
    ("ListOffsets", LIST_OFFSETS, 1, lambda count: struct.pack(">i", -1) + of_topic([struct.pack(">iq", 0, -1)] * count), 22),
    ("OffsetCommit", OFFSET_COMMIT, 2,
     lambda count: text(b"g") + struct.pack(">ihq", -1, 0, -1) + partitions(count, "qh", 1, 0), 6),
    ("OffsetFetch", OFFSET_FETCH, 1, lambda count: text(b"g") + partitions(count, ""), 16),
    ("DescribeGroups", DESCRIBE_GROUPS, 0, names, 21),
    ("DeleteTopics", DELETE_TOPICS, 1, lambda count: names(count) + struct.pack(">i", 60_000), 11),
    ("CreateTopics that only validates", CREATE_TOPICS, 2,
     lambda count: names(count, struct.pack(">ihii", 1, 1, 0, 0)) + struct.pack(">i?", 60_000, True), 13),
    ("DescribeConfigs", DESCRIBE_CONFIGS, 1,
     lambda count: array(b"\2\0\7n%06d\xff\xff\xff\xff" % i for i in range(count)) + b"\0", 18),
]


def test_requests_with_a_million_elements(watched, leader):
    def find_coordinator():
        error, node = struct.unpack_from(">hi", ask(watched, 0, FIND_COORDINATOR, 0, text(b"g")))
        return not error and node

    coordinator = wait_until(find_coordinator, 30, "the group's coordinator") - 1
    for name, api, version, body_for, bytes_each in LONG_LISTS:
        node = coordinator if api in (OFFSET_COMMIT, OFFSET_FETCH) else leader
        for count, clients in (ELEMENTS, 1), (ELEMENTS // CROWD, CROWD):
            body = body_for(count)
            sizes = measure(watched, f"{name} of {count:,}", lambda: len(ask(watched, node, api, version, body)), clients)
            assert min(sizes) >= count * bytes_each


def test_a_topic_with_the_most_partitions(watched):
    measure(watched, "CreateTopics of 10,000 partitions", lambda: create(watched, b"wide", 10_000, len(watched.nodes)))
    topics = array([text(b"wide")])
    answers = alone_and_in_a_crowd(watched, "Metadata of that topic", lambda: ask(watched, 0, METADATA, 1, topics))
    assert all(text(b"wide") + struct.pack(">?i", False, 10_000) in answer for answer in answers)
    deletion = topics + struct.pack(">i", 60_000)
    assert measure(watched, "DeleteTopics of it", lambda: ask(watched, 0, DELETE_TOPICS, 1, deletion))[0].endswith(b"wide\0\0")
