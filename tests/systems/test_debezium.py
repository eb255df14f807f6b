"""Debezium captures a table of the cluster's PostgreSQL into one of its topics, while each primary is killed."""

import json

import pytest

import installed
import page
from cluster import Cluster
from databases import Load, must, sql, switch_over
from kafka_java import write_properties
from kafka_records import records
from programs import BROKERS
from test_kafka_connect import WORKER, configure
from typed_pages import standard_ports

pytestmark = pytest.mark.extra(seconds=900)

TOPIC = "shop.public.appended"
PLAIN_JSON = {f"{part}.converter{ending}": value for part in ("key", "value")
              for ending, value in (("", "org.apache.kafka.connect.json.JsonConverter"), (".schemas.enable", "false"))}


@pytest.fixture(scope="module")
def jars():
    return installed.jars(f"org.apache.kafka:connect-runtime:{page.version('Kafka Connect')}",
                          f"io.debezium:debezium-connector-postgres:{page.version('Debezium')}",
                          *(f"org.apache.logging.log4j:log4j-{part}:2.26.1" for part in ("core", "slf4j-impl")))


@pytest.fixture
def cluster(tmp_path):
    with standard_ports(), Cluster(tmp_path / "data", port_offset=0, postgresql_superuser=True) as running:
        yield running


def captured():
    return {json.loads(each.value)["after"]["n"] for each in records(BROKERS, TOPIC)}


def test_the_topic_has_all_committed_rows_and_no_others(jars, cluster, programs):
    sql(cluster, "CREATE TABLE appended (n int PRIMARY KEY); INSERT INTO appended SELECT generate_series(-100, -1)")
    must(cluster, "topic", "create", TOPIC, "--partitions", 1)
    programs.start("worker", *programs.java(jars / "*"), "-Dlog4j2.level=WARN", "org.apache.kafka.connect.cli.ConnectDistributed",
                   write_properties(programs.folder / "worker", page.settings("Kafka Connect") | WORKER))
    programs.until(lambda: configure("shop", page.settings("Debezium") | PLAIN_JSON), "the connector")
    programs.until(lambda: len(captured()) == 100, "the snapshot")

    def captures_more():
        load.goes_on()
        due = load.certain.copy()
        programs.until(lambda: due <= captured(), "the latest rows in the topic")

    with Load(cluster) as load:
        for node in range(3):
            switch_over(cluster, f"n{node + 1}")
            captures_more()
            cluster.kill(node)
            load.goes_on()
            if node != 0:  # which is Debezium's host
                captures_more()
            cluster.start(node)
    rows = set(sql(cluster, "SELECT json_agg(n) FROM appended"))
    programs.until(lambda: rows <= captured(), "all rows in the topic")
    assert captured() == rows
    snapshot = [each for each in records(BROKERS, TOPIC) if json.loads(each.value)["op"] == "r"]
    assert len(snapshot) == 100, "the table was read again"
    print(f"{len(rows)} rows in the table and in the topic")
