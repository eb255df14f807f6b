"""__consumer_offsets, as lag monitors read it."""

import io
import struct
import time

import confluent_kafka
import pytest

from cluster import command, wait_until
from kafka_clients import Confluent, Python, bootstrap

NAME = "__consumer_offsets"


def read(stream, form):
    return struct.unpack(">" + form, stream.read(struct.calcsize(">" + form)))


def read_text(stream):
    return stream.read(read(stream, "h")[0]).decode()


class Monitor:
    def __init__(self, cluster):
        self.consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap(cluster), "group.id": "unused",
                                                  "enable.auto.commit": False, "log_level": 0})
        partitions = self.consumer.list_topics(NAME, 20).topics[NAME].partitions
        assert len(partitions) == 8
        self.consumer.assign([confluent_kafka.TopicPartition(NAME, index, confluent_kafka.OFFSET_BEGINNING)
                              for index in partitions])
        self.offsets = {}

    def poll(self):
        for message in self.consumer.consume(500, 0.1):
            if message.error():
                continue
            key = io.BytesIO(message.key())
            assert read(key, "h") == (1,)
            place = read_text(key), read_text(key), *read(key, "i")
            if message.value() is None:
                self.offsets.pop(place, None)
                continue
            value = io.BytesIO(message.value())
            version, self.offsets[place], _leader_epoch = read(value, "hqi")
            read_text(value)  # the metadata
            committed_ms, = read(value, "q")
            assert version == 3 and abs(committed_ms / 1000 - time.time()) < 600 and not value.read()
        return self.offsets

    def wait_for(self, offsets):
        wait_until(lambda: self.poll() == offsets, 60, f"{len(offsets)} offsets")


def commit(cluster, groups, offset):
    for group in groups:
        consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap(cluster), "group.id": group, "log_level": 0})
        consumer.commit(offsets=[confluent_kafka.TopicPartition("read", 1, offset)], asynchronous=False)
        consumer.close()
    return {(group, "read", 1): offset for group in groups}


def delete(cluster, group):
    done = command("group", "delete", group, "--data", cluster.data)
    assert done.returncode == 0, done.stderr


def test_it_has_earlier_offsets_later_ones_and_deletions_also_when_a_node_is_killed(cluster):
    client = Confluent(bootstrap(cluster))
    client.create("read", 2)
    groups = [f"group-{i}" for i in range(8)]
    offsets = commit(cluster, groups, 1)
    assert client.partitions(NAME) == 0
    monitor = Monitor(cluster)
    monitor.wait_for(offsets)
    monitor.wait_for(commit(cluster, groups, 2))
    delete(cluster, groups.pop())
    monitor.wait_for({(group, "read", 1): 2 for group in groups})
    delete(cluster, groups.pop())
    cluster.kill(1)
    monitor.wait_for({(group, "read", 1): 2 for group in groups})
    cluster.start(1)
    monitor.wait_for(commit(cluster, groups, 3))
    client.delete("read")
    for group in groups:
        delete(cluster, group)
    monitor.wait_for({})
    monitor.consumer.close()


def test_clients_cannot_write_to_it_and_backups_leave_it_out(cluster, tmp_path):
    Monitor(cluster).consumer.close()
    assert Python(bootstrap(cluster)).admin.describe_topics([NAME])[0]["is_internal"]
    with pytest.raises(AssertionError, match="TOPIC_EXCEPTION"):
        Confluent(bootstrap(cluster)).produce(NAME, [b"x"], 1)
    for arguments in (["backup", tmp_path / "saved"], ["restore", tmp_path / "saved", "--replace"]):
        done = command(*arguments, "--data", cluster.data)
        assert done.returncode == 0, done.stderr
