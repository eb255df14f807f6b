"""Nimbus, a supervisor and its worker, with a topology from a KafkaSpout to a KafkaBolt."""

import json

import pytest

import installed
import page
from cluster import answers
from databases import must
from kafka_records import Writer, records
from programs import BROKERS, JAVA_OPTIONS, each_node_killed

pytestmark = pytest.mark.extra(seconds=900)

NIMBUS_PORT = 6627
LIGHTER = {"nimbus.seeds": ["localhost"], "supervisor.slots.ports": [6700], "worker.childopts": " ".join(JAVA_OPTIONS),
           "topology.spout.wait.strategy": "org.apache.storm.policy.WaitStrategyPark", "topology.spout.wait.park.microsec": 20000,
           "topology.bolt.wait.progressive.level2.count": 1, "topology.bolt.wait.progressive.level3.sleep.millis": 20}
LOGGING = """<configuration><appenders><Console name="errors" target="SYSTEM_ERR"/></appenders>
             <loggers><root level="info"><appender-ref ref="errors"/></root></loggers></configuration>"""


@pytest.fixture(scope="module")
def jars():
    return installed.jars(*(f"org.apache.storm:storm-{part}:{page.version('Storm')}" for part in ("server", "kafka-client")),
                          "org.apache.kafka:kafka-clients:3.9.1")


def lay_out(home, jars):
    """As Storm's archive has it."""
    for name in "lib", "lib-worker":
        (home / name).symlink_to(jars)
    (home / "conf").symlink_to(home)
    (home / "log4j2").mkdir()
    for name in "log4j2.xml", "log4j2/worker.xml":
        (home / name).write_text(LOGGING)
    settings = {name: json.loads(value) for name, value in page.settings("Storm").items()}
    (home / "storm.yaml").write_text(json.dumps(settings | LIGHTER))


def test_each_record_passes_at_least_once(jars, cluster, programs):
    job, written = installed.compiled("StormCopy", jars), set()
    lay_out(programs.folder, jars)
    java = [*programs.java(jars / "*", job), f"-Dstorm.home={programs.folder}", f"-Dstorm.log.dir={programs.folder}/logs",
            f"-Dstorm.jar={job}"]
    for topic in "in", "out":
        must(cluster, "topic", "create", topic, "--partitions", 3)
    writer = Writer(BROKERS)

    def copy_more():
        for number in map(str, range(len(written), len(written) + 500)):
            writer.write("in", number, number)
            written.add(number)
        writer.flush()
        programs.until(lambda: {each.value for each in records(BROKERS, "out")} == written, f"{len(written)} records")

    programs.start("nimbus", *java, "org.apache.storm.daemon.nimbus.Nimbus")
    programs.start("supervisor", *java, "org.apache.storm.daemon.supervisor.Supervisor")
    programs.until(lambda: answers("127.0.0.1", NIMBUS_PORT), "Nimbus")
    ask = programs.client(*java, "StormCopy")
    assert ask(f"submit {BROKERS}") == "ok"
    copy_more()
    for _ in each_node_killed(cluster):
        copy_more()
        programs.until(lambda: ask("deactivate") == "INACTIVE", "Nimbus to lead")
        assert ask("activate") == "ACTIVE"
    copy_more()
