"""A distributed worker copies the lines of a file into a topic, and from there into another file."""

import contextlib

import pytest
import requests

import installed
import page
from databases import must
from kafka_java import write_properties
from kafka_records import has_aborted_records, has_open_transaction, kill_in_a_transaction, records
from programs import BROKERS, each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

URL = "http://127.0.0.1:8083"
WORKER = {"group.id": "connect", "listeners": URL, "plugin.discovery": "service_load", "scheduled.rebalance.max.delay.ms": 0,
          "consumer.session.timeout.ms": 6000,
          **{f"{part}.converter": "org.apache.kafka.connect.storage.StringConverter" for part in ("key", "value")},
          **{f"{part}.storage.topic": f"connect-{part}" for part in ("config", "offset", "status")}}


@pytest.fixture(scope="module")
def jars():
    return installed.jars(*(f"org.apache.kafka:connect-{part}:{page.version('Kafka Connect')}" for part in ("runtime", "file")),
                          *(f"org.apache.logging.log4j:log4j-{part}:2.26.1" for part in ("core", "slf4j-impl")))


def configure(name, settings):
    with contextlib.suppress(requests.ConnectionError):
        return requests.put(f"{URL}/connectors/{name}/config", json=settings, timeout=60).ok


def test_each_line_of_a_file_is_copied_exactly_once(jars, cluster, programs):
    source, sink, lines = programs.folder / "source", programs.folder / "sink", []
    must(cluster, "topic", "create", "lines", "--partitions", 1)
    worker = [*programs.java(jars / "*"), "-Dlog4j2.level=WARN", "org.apache.kafka.connect.cli.ConnectDistributed",
              write_properties(programs.folder / "worker", page.settings("Kafka Connect") | WORKER)]

    def write_lines():
        more = [str(number) for number in range(len(lines), len(lines) + 20)]
        lines.extend(more)
        with source.open("a") as file:
            file.writelines(f"{line}\n" for line in more)

    def write_until_more_is_copied():
        wanted = len(lines) + 100
        programs.until(lambda: write_lines() or sink.exists() and len(set(sink.read_text().split())) >= wanted,
                       f"{wanted} lines in the sink")
        programs.until(lambda: write_lines() or has_open_transaction(BROKERS, "lines"), "an open transaction")

    # Transactions that last a second, so that the kills meet one.
    reading = {"connector.class": "FileStreamSource", "file": str(source), "topic": "lines", "exactly.once.support": "required",
               "transaction.boundary": "interval", "transaction.boundary.interval.ms": 1000}
    writing = {"connector.class": "FileStreamSink", "file": str(sink), "topics": "lines"}
    write_lines()
    first = programs.start("first", *worker)
    programs.until(lambda: configure("in", reading), "the source")
    programs.until(lambda: configure("out", writing), "the sink")
    write_until_more_is_copied()
    for _ in each_node_killed(cluster):
        write_until_more_is_copied()
    kill_in_a_transaction(first, BROKERS, "lines", write_lines)
    programs.kill("first")
    programs.start("second", *worker)
    write_until_more_is_copied()
    programs.until(lambda: set(sink.read_text().split()) == set(lines), "all lines in the sink")
    assert [each.value for each in records(BROKERS, "lines")] == lines
    assert has_aborted_records(BROKERS, "lines")
