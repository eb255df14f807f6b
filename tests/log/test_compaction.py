"""Compacted topics under real clients: every key keeps its last value through kills, new replicas and a backup."""

import contextlib
import itertools
import json
import random
import re
import shutil
import threading
import time
import urllib.request

import confluent_kafka
import kafka
import pytest
from confluent_kafka.admin import NewTopic

from cluster import SMALL_DISK_MB, Cluster, command, nodes_agree, peak_resident_mb, wait_until
from emergency import damage_log
from kafka_clients import Confluent, bootstrap

pytestmark = pytest.mark.long(seconds=180)

SOON = {"max.compaction.lag.ms": "500", "segment.bytes": "100000"}


@pytest.fixture
def cluster(tmp_path):
    """For each test a new one: some kill its nodes."""
    with Cluster(tmp_path / "data") as made:
        yield made


def create(cluster, topic, settings, replicas=3):
    admin = Confluent(bootstrap(cluster)).admin
    admin.create_topics([NewTopic(topic, 1, replicas, config={"cleanup.policy": "compact", **settings})])[topic].result(20)


def run(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr + cluster.log_tails()
    return done.stdout


class Writer:
    """Knows the last value of each key."""

    def __init__(self, cluster, topic, **options):
        self.topic = topic
        self.state = {}
        self.failures = []
        self.choose = random.Random(1)
        self.written = 0
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": bootstrap(cluster), "enable.idempotence": True, "log_level": 2,
            "delivery.report.only.error": True, "on_delivery": lambda error, _: self.failures.append(error), **options})

    def write(self, records, keys, deleted=0.1):
        for _ in range(records):
            key = b"%08d" % self.choose.randrange(keys)
            self.written += 1
            value = None if self.choose.random() < deleted else b"%0100d" % self.written
            self.producer.produce(self.topic, value, key)
            self.state[key] = value
        assert self.producer.flush(60) == 0 and not self.failures, self.failures

    def live(self):
        return {key: value for key, value in self.state.items() if value is not None}


def read_all(cluster, topic):
    """Offset, key and value of all records, by librdkafka."""
    consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap(cluster), "group.id": "none", "log_level": 2,
                                         "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    records = []

    def reached_end():
        for message in consumer.consume(10_000, 0.05):
            if message.error() and message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                return True
            if not message.error():
                records.append((message.offset(), message.key(), message.value()))
        return False
    wait_until(reached_end, 120, f"the end of {topic}", every=0)
    consumer.close()
    return records


def state_of(records):
    last = {key: value for _, key, value in records}
    return {key: value for key, value in last.items() if value is not None}


def compacted(cluster, topic, count):
    return wait_until(lambda: (records := read_all(cluster, topic)) and len(records) == count and records, 60,
                      f"{count} records in {topic}", every=0.5)


@pytest.mark.parametrize("codec", ["none", "gzip", "zstd"])
def test_clients_read_the_last_record_of_each_key(cluster, codec):
    create(cluster, codec, {**SOON, "delete.retention.ms": "1"})
    writer = Writer(cluster, codec, **{"compression.type": codec})
    writer.write(5000, 300)
    writer.write(5, 300, deleted=1)  # of these tombstones only the last stays
    records = compacted(cluster, codec, len(writer.live()) + 1)
    *live, (last_offset, _, last_value) = records
    assert state_of(records) == writer.live() and (last_offset, last_value) == (5004, None)
    assert all(int(value) == offset + 1 for offset, _, value in live)
    assert run(cluster, "consume", codec).split() == [value.decode() for _, _, value in live]
    if codec == "zstd":
        return  # Debian's kafka-python lacks this codec

    consumer = kafka.KafkaConsumer(bootstrap_servers=bootstrap(cluster).split(","))
    partition = kafka.TopicPartition(codec, 0)
    consumer.assign([partition])
    consumer.seek(partition, 0)
    seen = []

    def reached_end():
        seen.extend((each.offset, each.key, each.value) for each in consumer.poll(100).get(partition, []))
        return len(seen) >= len(records)
    wait_until(reached_end, 20, "kafka-python to read it")
    consumer.close()
    assert seen == records


def test_a_record_without_a_key_is_refused(cluster, tmp_path):
    create(cluster, "keyed", {})
    (tmp_path / "lines").write_text("no key\n")
    done = command("produce", "keyed", tmp_path / "lines", "--data", cluster.data)
    assert done.returncode == 1 and "without key" in done.stderr, done.stderr


def test_last_values_survive_kills_new_replicas_and_a_backup(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        create(cluster, "state", SOON)
        writer = Writer(cluster, "state")
        stop = threading.Event()

        def write():
            while not stop.wait(0.02):
                writer.write(200, 5000)

        writing = threading.Thread(target=write)
        writing.start()
        try:
            for victim in range(3):
                cluster.kill(victim)
                # The others cut their logs meanwhile, so it comes back as a new replica does.
                before = writer.written
                wait_until(lambda at=before: writer.written > at + 15_000, 60, "records without a node")
                cluster.start(victim)
                wait_until(lambda: nodes_agree(cluster), 30, "the node to be back")
            during = writer.written
            run(cluster, "backup", tmp_path / "during")
        finally:
            stop.set()
            writing.join()
        assert not writer.failures
        assert state_of(compacted(cluster, "state", len(writer.state))) == writer.live()
        run(cluster, "verify")
        run(cluster, "backup", tmp_path / "after")
        cluster.kill_all()
    with Cluster(tmp_path / "data", nodes=None) as cluster:
        assert state_of(read_all(cluster, "state")) == writer.live()
        run(cluster, "restore", tmp_path / "after", "--replace")
        assert state_of(read_all(cluster, "state")) == writer.live()
        run(cluster, "restore", tmp_path / "during", "--replace")
        records = read_all(cluster, "state")
        assert records[-1][0] + 1 >= during - 200
        replay = random.Random(1)
        expected = [(offset, b"%08d" % replay.randrange(5000), None if replay.random() < 0.1 else b"%0100d" % (offset + 1))
                    for offset in range(records[-1][0] + 1)]
        assert state_of(records) == state_of(expected)


def test_an_only_replica_finds_its_compacted_records_without_the_write_ahead_log(cluster):
    create(cluster, "single", SOON, replicas=1)
    writer = Writer(cluster, "single")
    writer.write(5000, 300)
    records = compacted(cluster, "single", len(writer.state))
    holder = Confluent(bootstrap(cluster)).admin.list_topics("single", 20).topics["single"].partitions[0].leader
    cluster.kill(holder - 1)
    damage_log(cluster.data / f"n{holder}" / "data")
    cluster.start(holder - 1)
    assert read_all(cluster, "single") == records
    assert "goes on from its files" in cluster.log(holder - 1)


def metric(node, name):
    with urllib.request.urlopen("http://{address}:{http}/metrics".format(**node), timeout=10) as answer:
        return float(re.search(rf"^{name}\S* (\S+)$", answer.read().decode(), re.MULTILINE)[1])


def test_a_partition_is_compacted_on_a_disk_without_room_for_its_copy(small_disk):
    keys, value = 40_000, b"v" * 1000
    with Cluster(small_disk, 1, services="log") as cluster:
        create(cluster, "tight", {"max.compaction.lag.ms": "1"}, replicas=1)
        producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap(cluster), "enable.idempotence": True})

        def compact_after(numbers):
            before = metric(cluster.nodes[0], "asterism_log_compactions_total")
            for number in numbers:
                producer.produce("tight", value, b"%d" % number)
            assert producer.flush(60) == 0
            wait_until(lambda: metric(cluster.nodes[0], "asterism_log_compactions_total") > before, 60, "a compaction", every=0.2)
            return compacted(cluster, "tight", keys)

        compact_after(range(keys))
        # The node keeps an eighth of the disk in reserve. Beside that, 60 % of the partition's size stay free.
        ballast_bytes = shutil.disk_usage(small_disk).free - (SMALL_DISK_MB << 17) - 24_000_000
        (small_disk / "ballast").write_bytes(bytes(ballast_bytes))
        for step in range(3):
            assert compact_after(range(step, keys, 40))[-1][0] == keys + 1000 * (step + 1) - 1


@pytest.mark.parametrize("records", [5_000_000, pytest.param(50_000_000, marks=pytest.mark.extra(seconds=700, prints=True))])
def test_many_records_of_a_million_keys(tmp_path, records):
    keys = 1_000_000
    with Cluster(tmp_path / "data") as cluster:
        create(cluster, "large", {})
        writer = Writer(cluster, "large", **{"linger.ms": 20})
        live_bytes = keys * 108
        sizes = []

        def size_now():
            """None if a file was deleted meanwhile."""
            with contextlib.suppress(FileNotFoundError):
                return sum(file.stat().st_size for file in (cluster.data / "n1" / "data" / "log").glob("*/*.log"))

        def size():
            return wait_until(size_now, 5, "files")

        began = time.monotonic()
        while writer.written < records:
            writer.write(100_000, keys, deleted=0)
            sizes.append(size())
        took = time.monotonic() - began
        wait_until(lambda: size() <= 3 * live_bytes, 120, "the topic to shrink", every=1)
        assert state_of(read_all(cluster, "large")) == writer.state
        peaks = [peak_resident_mb(node["pid"]) for node in cluster.nodes]
        compactions = sum(metric(node, "asterism_log_compactions_total") for node in cluster.nodes)
        print(json.dumps({"seconds": round(took), "compactions": compactions, "peak_mb": peaks,
                          "times_live": {"mean": sum(sizes) / len(sizes) / live_bytes, "most": max(sizes) / live_bytes,
                                         "end": size() / live_bytes}}))
        assert max(peaks) <= 256
        assert max(sizes) <= 3 * live_bytes

        run(cluster, "node", "add")
        run(cluster, "node", "decommission", "n1")
        run(cluster, "backup", tmp_path / "saved")
        run(cluster, "verify")
        run(cluster, "restore", tmp_path / "saved", "--replace")
        assert state_of(read_all(cluster, "large")) == writer.state


def test_a_reader_reaches_the_end_behind_an_expired_tombstone(cluster):
    create(cluster, "idle", {"max.compaction.lag.ms": "100", "delete.retention.ms": "100"})
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap(cluster)})
    for key, value in ("a", "1"), ("c", None), ("b", "1"), ("b", None):
        producer.produce("idle", value, key)
    assert producer.flush(30) == 0
    consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap(cluster), "group.id": "idle",
                                         "enable.partition.eof": True})

    def offsets():
        consumer.assign([confluent_kafka.TopicPartition("idle", 0, 0)])
        return [each.offset() for each in itertools.takewhile(lambda each: not each.error(), iter(consumer.poll, None))]

    wait_until(lambda: 1 not in offsets(), 90, "the tombstones to expire", every=0.5)
    assert offsets() == [0, 3]
    consumer.close()
