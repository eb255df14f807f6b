"""Kafka Streams, which keeps its state in compacted topics and writes in transactions, while
a node is killed. Opt-in, because it needs Kafka's jars (lib/kafka_java.py)."""

import collections
import pathlib
import time

import pytest

from cluster import Cluster, wait_until
from kafka_clients import Confluent, bootstrap
from kafka_java import install_jars, java
from kafka_records import Writer, has_aborted_records, has_open_transaction, kill_in_a_transaction, records

pytestmark = pytest.mark.extra(seconds=220)

PROGRAMS = pathlib.Path(__file__).parent / "kafka_streams"
WINDOW_MS = 1000  # as in Orders.java


def setup_module():
    install_jars()


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as made:
        yield made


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
