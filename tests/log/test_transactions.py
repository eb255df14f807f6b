"""Transactions of real clients: each input is once in the committed output whichever nodes die, and no reader gets an
aborted record."""

import json
import os
import threading

import confluent_kafka
import pytest
import requests
from confluent_kafka import KafkaError, KafkaException, TopicPartition

from cluster import Cluster, command, nodes_agree, wait_until
from kafka_clients import Confluent, ask, bootstrap
from kafka_load import Producer

pytestmark = pytest.mark.long(seconds=50)

PARTITIONS = 4
DESCRIBE_PRODUCERS = 61
KILLS = int(os.environ.get("ASTERISM_KILLS", "6"))
EVERY_S, DOWN_S = 3, 1.5
QUICK = {"log_level": 0, "socket.timeout.ms": 5000, "reconnect.backoff.max.ms": 200}


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as made:
        yield made


def run(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def transactional(cluster, name, timeout_ms=20_000):
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap(cluster), "transactional.id": name,
                                         "transaction.timeout.ms": timeout_ms, "linger.ms": 0, **QUICK,
                                         "socket.timeout.ms": min(5000, timeout_ms)})
    producer.init_transactions(20)
    return producer


def consumer_of(cluster, group, **more):
    return confluent_kafka.Consumer({
        "bootstrap.servers": bootstrap(cluster), "group.id": group, "isolation.level": "read_committed",
        "auto.offset.reset": "earliest", "enable.auto.commit": False, "session.timeout.ms": 6000,
        "heartbeat.interval.ms": 300, "fetch.wait.max.ms": 50, **QUICK, **more})


def write(producer, topic, *values):
    """Leaves the transaction open."""
    producer.begin_transaction()
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(20) == 0


def error_of_describe_producers(cluster, node):
    """Of partition 0 of the topic "t"."""
    answer = ask(cluster, DESCRIBE_PRODUCERS, 0, b"\2\2t\2\0\0\0\0\0\0", tagged=True, node=node)
    return int.from_bytes(answer[12:14])


def position_at_end(cluster, topic):
    consumer = consumer_of(cluster, "ends", **{"enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, 0, 0)])
    while not consumer.poll(20).error():
        pass
    position, = consumer.position([TopicPartition(topic, 0)])
    consumer.close()
    return position.offset


class Copier(threading.Thread):
    """Before every fifth transaction it aborts one. After an error it starts anew, as after a crash."""

    def __init__(self, cluster, name):
        super().__init__(daemon=True)
        self.cluster, self.id = cluster, name
        self.stopping = threading.Event()
        self.commits, self.errors = 0, []
        self.start()

    def run(self):
        while not self.stopping.is_set():
            consumer = consumer_of(self.cluster, "copiers")
            try:
                self.copy(consumer, transactional(self.cluster, self.id))
            except KafkaException as error:
                self.errors.append(error.args[0].name())
            consumer.close()

    def copy(self, consumer, producer):
        consumer.subscribe(["input"])
        while not self.stopping.is_set():
            messages = [message for message in consumer.consume(200, 0.02) if not message.error()]
            if not messages:
                continue
            group = consumer.consumer_group_metadata()
            ends = {message.partition(): message.offset() + 1 for message in messages}
            for aborts in [True, False] if self.commits % 5 == 0 else [False]:
                producer.begin_transaction()
                for message in messages:
                    value = b"aborted" if aborts else b"%d/%s" % (message.partition(), message.value())
                    producer.produce("output", value, partition=message.offset() % PARTITIONS)
                producer.send_offsets_to_transaction([TopicPartition("input", *end) for end in ends.items()], group, 20)
                producer.flush(20)
                (producer.abort_transaction if aborts else producer.commit_transaction)(20)
            self.commits += 1


def test_each_input_is_once_in_the_output_while_nodes_are_killed(cluster):
    client = Confluent(bootstrap(cluster))
    for topic in "input", "output":
        client.create(topic, PARTITIONS)
    copiers = [Copier(cluster, f"copier-{i}") for i in range(2)]
    source, reader, seen = Producer(bootstrap(cluster), "input", PARTITIONS), consumer_of(cluster, "reader"), []
    reader.assign([TopicPartition("output", partition, 0) for partition in range(PARTITIONS)])

    def read():
        seen.extend(message.value().decode() for message in reader.consume(100_000, 0.05) if not message.error())
        return len(seen)

    for kill in range(KILLS):
        source.send_for(EVERY_S - DOWN_S)
        cluster.kill(kill % 3)
        source.send_for(DOWN_S)
        cluster.start(kill % 3)
        read()
    during = sum(copier.commits for copier in copiers)
    total = source.finish(bootstrap(cluster))
    wait_until(lambda: read() >= total, 90, f"{total} committed records")
    for copier in copiers:
        copier.stopping.set()
        copier.join(60)
    reader.close()
    expected = sorted(f"{partition}/{number}" for partition, count in enumerate(source.sent) for number in range(count))
    assert sorted(seen) == expected
    assert sorted(run(cluster, "consume", "output").split()) == expected
    assert during > KILLS
    wait_until(lambda: nodes_agree(cluster), 30, "all nodes to be up")
    run(cluster, "verify")
    print(f"{total} records in {sum(copier.commits for copier in copiers)} transactions over {KILLS} kills; "
          f"errors: {[error for copier in copiers for error in copier.errors]}")


def test_the_clusters_own_readers_get_committed_records_only(cluster, tmp_path):
    Confluent(bootstrap(cluster)).create("t", 1)
    first, slow = transactional(cluster, "first"), transactional(cluster, "slow", 120_000)
    for value, end in ("one", first.commit_transaction), ("aborted", first.abort_transaction):
        write(first, "t", value)
        end(20)
    write(slow, "t", "open")
    write(first, "t", "two")
    first.commit_transaction(20)

    assert run(cluster, "consume", "t") == "one\n"
    shown, = json.loads(run(cluster, "topic", "show", "t", "--json"))["partitions"]
    assert (shown["stable"], shown["end"], shown["open_transactions"]) == (4, 7, 1)
    for node in range(3):
        wait_until(lambda at=node: error_of_describe_producers(cluster, at) == 0, 10, "each replica to name its producers")
    run(cluster, "job", "run", "grep", "", "-input", "topic:t", "-output", "topic:copy")
    assert run(cluster, "consume", "copy") == "one\n"
    console = f"http://{cluster.nodes[0]['address']}:{cluster.nodes[0]['http']}/log"
    page = requests.post(f"{console}/records", json={"name": "t", "offset": 0}, timeout=20).json()
    assert [record["value"]["text"] for record in page["records"]] == ["one", "two"]
    shown, = requests.post(f"{console}/topic", json={"name": "t"}, timeout=20).json()["partitions"]
    assert (shown["stable"], shown["transactions"]) == (4, 1)

    run(cluster, "backup", tmp_path / "saved")
    slow.commit_transaction(20)
    assert run(cluster, "consume", "t") == "one\nopen\ntwo\n"
    run(cluster, "restore", tmp_path / "saved", "--replace", "--topic", "t")
    restored = [json.loads(line) for line in run(cluster, "consume", "t", "--json").splitlines()]
    assert [(record["offset"], record["value"]) for record in restored] == [(0, "one"), (5, "two")]
    assert position_at_end(cluster, "t") == 7
    run(cluster, "topic", "set", "t", "cleanup.policy=compact", "max.compaction.lag.ms=1")
    wait_until(lambda: json.loads(run(cluster, "topic", "show", "t", "--json"))["partitions"][0]["compacted"] == 7, 30,
               "a compaction", every=0.2)
    assert position_at_end(cluster, "t") == 7 and run(cluster, "consume", "t") == "one\ntwo\n"


def test_open_transactions_outlive_all_nodes_until_they_are_fenced_or_time_out(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        Confluent(bootstrap(cluster)).create("t", 1)
        producers = {name: transactional(cluster, name, timeout_ms)
                     for name, timeout_ms in (("fenced", 120_000), ("late", 3000), ("kept", 120_000))}
        for name, producer in producers.items():
            write(producer, "t", name)
        cluster.kill_all()
    with Cluster(tmp_path / "data", nodes=None) as cluster:
        producers["kept"].commit_transaction(30)
        assert run(cluster, "consume", "t") == ""
        transactional(cluster, "fenced")
        wait_until(lambda: run(cluster, "consume", "t") == "kept\n", 20, "the timeout", every=0.2)
        for name in "fenced", "late":
            with pytest.raises(KafkaException) as refused:
                producers[name].commit_transaction(20)
            assert refused.value.args[0].code() == KafkaError._FENCED
