"""A partition of 5 GB is served within a second after kill -9, and memory does not grow with it."""

import os
import time

import confluent_kafka
import pytest

from cluster import Cluster, resident_mb
from kafka_clients import bootstrap

pytestmark = pytest.mark.long(seconds=50, alone=True, prints=True)

RECORDS, RECORD_BYTES = 5600, 900_000


def read_last(cluster):
    """Returns the record's offset, and when it came. Closing waits for up to two fetches of 500 ms."""
    consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap(cluster), "group.id": "last", "log_level": 2,
                                         "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 50})
    consumer.assign([confluent_kafka.TopicPartition("large", 0, RECORDS - 1)])
    message = consumer.poll(20)
    came = time.monotonic()
    consumer.close()
    return message.offset(), came


def test_it_opens_at_once(tmp_path):
    with Cluster(tmp_path / "data", 1) as cluster:
        producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap(cluster), "queue.buffering.max.kbytes": 200_000,
                                             "log_level": 2})
        body, errors = os.urandom(RECORD_BYTES), []
        for _ in range(RECORDS):
            while len(producer) > 100:
                producer.poll(0.05)
            producer.produce("large", body, on_delivery=lambda error, _: errors.append(error) if error else None)
        assert producer.flush(300) == 0 and not errors
        for _ in range(3):
            cluster.kill(0)
            begun = time.monotonic()
            cluster.start(0)
            started = time.monotonic() - begun
            offset, came = read_last(cluster)
            assert offset == RECORDS - 1
            took, memory = came - begun, resident_mb(cluster.nodes[0]["pid"])
            print(f"started in {started:.2f} s, the last record after {took:.2f} s, {memory:.0f} MB")
            assert started < 1 and took < 1 and memory < 150
