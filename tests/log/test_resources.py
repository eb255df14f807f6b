"""What topics hold is given back: a partition's turn to append, memory and disk space. Offsets are not in memory."""

import concurrent.futures
import struct
import threading

import kafka
import pytest
from kafka.record.default_records import DefaultRecordBatchBuilder

from applications import app, deploy
from cluster import Cluster, metric_sum, resident_mb, wait_until
from emergency import Topic, brokers, must, segments, send, size_of
from kafka_clients import ask, bootstrap, text

pytestmark = pytest.mark.long(seconds=90)

APPENDER = """
local function append()
  while true do log.append("shared", "0") end
end
return {init = function() for _ = 1, 4 do process.spawn(append) end end}
"""
BUDGET_MIB = 256
# The hashes of these names put them all on one coordinator.
CROWDED_GROUPS = [f"many{i}" for i in (9, 19, 23, 32, 42, 46, 47, 72, 73, 83, 87, 92, 98, 99, 106, 119, 133, 144, 153, 154,
                                       156, 178, 183, 186, 187, 249, 250, 251, 257, 259, 263, 265)]


def test_an_application_is_stopped_while_it_waits_to_append(tmp_path):
    """It waits while the node unpacks another producer's batch, which takes many turns."""
    builder = DefaultRecordBatchBuilder(2, DefaultRecordBatchBuilder.CODEC_GZIP, False, -1, -1, -1, 1 << 30)
    for offset in range(100):
        builder.append(offset, None, None, bytes(1_000_000), [])
    batch = bytes(builder.build())
    request = struct.pack(">hhii", -1, -1, 10_000, 1) + text(b"shared") + struct.pack(">iii", 1, 0, len(batch)) + batch
    stop = threading.Event()
    offsets = []

    def produce():
        while not stop.is_set():
            error, offset = struct.unpack(">hq", ask(cluster, 0, 3, request)[-22:-12])
            assert error == 0
            offsets.append(offset)

    def both_have_appended(since):
        return len(offsets) > since + 2 and offsets[-1] - offsets[since] > 100 * (len(offsets) - 1 - since)

    with Cluster(tmp_path / "data", nodes=1) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        Topic(cluster, "shared", replicas=1).append(1)
        deploy(cluster, "appender", APPENDER)
        producers = [pool.submit(produce) for _ in range(2)]
        try:
            for _ in range(3):
                since = len(offsets)
                wait_until(lambda: both_have_appended(since), 20, "records of the application between the batches")
                app(cluster, "stop", "appender")
                assert not send(brokers(cluster), "shared", 1, [0], seconds=10)
                app(cluster, "start", "appender")
        finally:
            stop.set()
        for producer in producers:
            producer.result()


def test_offsets_beyond_what_a_coordinator_could_hold_in_memory_survive_a_kill(tmp_path):
    """64 MiB of offsets."""
    partitions = 512

    def offsets_of(group):
        return {kafka.TopicPartition("wide", i): kafka.OffsetAndMetadata(i + 1, f"{group} {i}".ljust(4096, "."))
                for i in range(partitions)}

    def commit(group):
        consumer = kafka.KafkaConsumer(bootstrap_servers=bootstrap(cluster).split(","), group_id=group,
                                       enable_auto_commit=False, api_version=(2, 0, 0))
        consumer.commit(offsets_of(group))
        consumer.close()

    def is_whole(group):
        try:
            return admin.list_consumer_group_offsets(group) == offsets_of(group)
        except (kafka.errors.NotCoordinatorForGroupError, kafka.errors.GroupLoadInProgressError):
            return False

    with Cluster(tmp_path / "data") as cluster:
        must(cluster, "topic", "create", "wide", "--partitions", partitions, "--replicas", 1)
        for group in CROWDED_GROUPS:
            commit(group)
        cluster.kill_all()
        cluster.begin()
        admin = kafka.KafkaAdminClient(bootstrap_servers=bootstrap(cluster).split(","))
        for group in CROWDED_GROUPS:
            wait_until(lambda: is_whole(group), 20, f"the offsets of {group}")


def test_idle_topics_give_back_memory_and_expired_records(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        topics = [Topic(cluster, f"t{k}", "segment.bytes=1000000", replicas=1) for k in range(30)]
        for topic in topics:
            topic.append(24, 500_000)
        pid = cluster.nodes[0]["pid"]
        wait_until(lambda: resident_mb(pid) < BUDGET_MIB, 15, f"the node to fall from {resident_mb(pid):.0f} MiB")
        assert size_of(segments(cluster, 0)) > 30 * 12_000_000
        for topic in topics:
            must(cluster, "topic", "set", topic.name, "retention.ms=1")
        # A partition's last file, of up to three records, may stay until the next round of retention.
        wait_until(lambda: size_of(segments(cluster, 0)) < 30 * 1_600_000, 45, "expired records to go", every=0.2)
        wait_until(lambda: metric_sum(cluster.nodes[0], "asterism_log_expired_offsets_total") >= 30 * 22, 10, "the count")
        assert 1 <= cluster.log(0).count("retention has deleted") <= 2
