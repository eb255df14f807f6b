"""What topics hold is given back: a partition's turn to append, memory and disk space."""

import concurrent.futures
import struct
import threading

import pytest
from kafka.record.default_records import DefaultRecordBatchBuilder

from applications import app, deploy
from cluster import Cluster, resident_mb, wait_until
from emergency import Topic, brokers, must, segments, send, size_of
from kafka_clients import ask, text

APPENDER = """
local function append()
  while true do log.append("shared", "0") end
end
return {init = function() for _ = 1, 4 do process.spawn(append) end end}
"""
BUDGET_MIB = 256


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


@pytest.mark.long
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
        wait_until(lambda: size_of(segments(cluster, 0)) < 30 * 1_100_000, 45, "expired records to go", every=0.2)
