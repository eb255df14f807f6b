"""Kafka Streams and distributed Kafka Connect, which keep their state in compacted topics and write in transactions, while
a node is killed. Opt-in, because it needs Kafka's jars (lib/kafka_java.py)."""

import collections
import contextlib
import pathlib
import signal
import time

import pytest
import requests

from cluster import Cluster, wait_until
from kafka_clients import Confluent, bootstrap
from kafka_java import install_jars, java, write_properties
from kafka_records import Writer, has_open_transaction, records

PROGRAMS = pathlib.Path(__file__).parent / "kafka_streams"
WINDOW_MS = 1000  # as in Orders.java


def setup_module():
    install_jars()


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as made:
        yield made


def kill_in_a_transaction(process, servers, topic, write_input):
    """Kills the process at a moment when it has written records to the topic and not committed them."""
    def is_frozen_in_a_transaction():
        process.send_signal(signal.SIGCONT)
        write_input()
        if not has_open_transaction(servers, topic):
            return False
        process.send_signal(signal.SIGSTOP)
        return has_open_transaction(servers, topic)

    wait_until(is_frozen_in_a_transaction, 90, "an open transaction")
    process.kill()


def has_aborted_records(servers, topic):
    return len(records(servers, topic, "read_uncommitted")) > len(records(servers, topic))


def test_streams_restores_its_state_from_a_compacted_changelog(cluster, tmp_path):
    client = Confluent(bootstrap(cluster))
    for topic in "words", "counts":
        client.create(topic, 3)
    words = [b"word%d" % (i % 50) for i in range(500)]

    def all_counted(times):
        return {each.key: each.value for each in records(client.servers, "counts")} == dict.fromkeys(
            (word.decode() for word in words), str(times))

    with java(PROGRAMS / "Count.java", bootstrap(cluster), tmp_path / "first"):
        for times in 10, 20, 30:
            client.produce("words", words, 3)
            wait_until(lambda at=times: all_counted(at), 90, f"{times} of each word", every=0.5)
    changelog, = (name for name in client.admin.list_topics(timeout=20).topics if name.endswith("changelog"))
    wait_until(lambda: len(records(client.servers, changelog)) == 50, 60, "the changelog to be compacted", every=0.5)
    cluster.kill(1)
    with java(PROGRAMS / "Count.java", bootstrap(cluster), tmp_path / "second"):
        client.produce("words", words, 3)
        wait_until(lambda: all_counted(40), 90, "the counts to go on", every=0.5)


def test_streams_joins_and_counts_each_order_exactly_once(cluster, tmp_path):
    servers = bootstrap(cluster)
    for topic in "orders", "payments", "paid", "totals":
        Confluent(servers).create(topic, 3)
    writer, begin_ms = Writer(servers), int(time.time() * 1000)
    paid, totals = [], collections.Counter()

    def write_orders():
        for number in range(len(paid), len(paid) + 20):
            customer, time_ms = f"customer{number % 7}", begin_ms + 10 * number
            writer.write("orders", f"order{number}", customer, timestamp=time_ms)
            writer.write("payments", f"order{number}", str(number), timestamp=time_ms)
            paid.append((f"order{number}", f"{customer} {number}"))
            totals[f"{customer} {time_ms - time_ms % WINDOW_MS}"] += 1

    def write_until_more_is_counted():
        wanted = len(paid) + 100
        wait_until(lambda: write_orders() or len(records(servers, "totals")) >= wanted, 180, f"{wanted} counts", every=0.3)

    program = PROGRAMS / "Orders.java", servers, tmp_path / "state"
    with java(*program) as streams:
        write_until_more_is_counted()
        wait_until(lambda: write_orders() or has_open_transaction(servers, "paid"), 90, "an open transaction")
        cluster.kill(1)
        write_until_more_is_counted()
        kill_in_a_transaction(streams, servers, "paid", write_orders)
    with java(*program):
        write_until_more_is_counted()
        writer.flush()
        wait_until(lambda: len(records(servers, "totals")) >= len(paid), 120, "all orders to be counted", every=0.5)
    assert sorted((each.key, each.value) for each in records(servers, "paid")) == sorted(paid)
    counts = collections.defaultdict(list)
    for each in records(servers, "totals"):
        counts[each.key].append(int(each.value))
    assert counts == {window: list(range(1, total + 1)) for window, total in totals.items()}
    assert has_aborted_records(servers, "paid")


def test_connect_copies_each_line_of_a_file_exactly_once(cluster, tmp_path):
    servers, url = bootstrap(cluster), f"http://127.0.0.1:{8083 + cluster.port_offset}"
    source, sink, lines = tmp_path / "source", tmp_path / "sink", []
    Confluent(servers).create("lines", 1)
    worker = "org.apache.kafka.connect.cli.ConnectDistributed", write_properties(tmp_path / "worker", {
        "bootstrap.servers": servers, "group.id": "connect", "listeners": url, "plugin.discovery": "service_load",
        "exactly.once.source.support": "enabled", "consumer.isolation.level": "read_committed",
        "scheduled.rebalance.max.delay.ms": 0, "consumer.session.timeout.ms": 6000,
        **{f"{part}.converter": "org.apache.kafka.connect.storage.StringConverter" for part in ("key", "value")},
        **{f"{part}.storage.topic": f"connect-{part}" for part in ("config", "offset", "status")}})

    def configure(name, settings):
        with contextlib.suppress(requests.ConnectionError):
            return requests.put(f"{url}/connectors/{name}/config", json=settings, timeout=60).ok

    def write_lines():
        more = [str(number) for number in range(len(lines), len(lines) + 20)]
        lines.extend(more)
        with source.open("a") as file:
            file.writelines(f"{line}\n" for line in more)

    def write_until_more_is_copied():
        wanted = len(lines) + 100
        wait_until(lambda: write_lines() or sink.exists() and len(set(sink.read_text().split())) >= wanted, 180,
                   f"{wanted} lines in the sink", every=0.2)

    # Transactions that last a second, so that the kills meet one.
    reading = {"connector.class": "FileStreamSource", "file": str(source), "topic": "lines", "exactly.once.support": "required",
               "transaction.boundary": "interval", "transaction.boundary.interval.ms": 1000}
    writing = {"connector.class": "FileStreamSink", "file": str(sink), "topics": "lines"}
    write_lines()
    with java(*worker) as process:
        wait_until(lambda: configure("in", reading), 120, "the source", every=0.5)
        wait_until(lambda: configure("out", writing), 60, "the sink", every=0.5)
        write_until_more_is_copied()
        wait_until(lambda: write_lines() or has_open_transaction(servers, "lines"), 90, "an open transaction")
        cluster.kill(0)
        write_until_more_is_copied()
        kill_in_a_transaction(process, servers, "lines", write_lines)
    with java(*worker):
        write_until_more_is_copied()
        # A sink writes each line at least once.
        wait_until(lambda: set(sink.read_text().split()) == set(lines), 90, "all lines in the sink", every=0.2)
    assert [each.value for each in records(servers, "lines")] == lines
    assert has_aborted_records(servers, "lines")
