"""Kafka Streams and distributed Kafka Connect, which keep their state in compacted topics, while a node is killed. Opt-in,
because it needs java, mvn and the network once: the jars are installed into the build folder."""

import contextlib
import json
import os
import pathlib
import subprocess

import pytest
import requests

from cluster import ROOT, Cluster, command, wait_until
from kafka_clients import Confluent, bootstrap

JARS = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "kafka-streams"
PROGRAMS = pathlib.Path(__file__).parent / "kafka_streams"


def setup_module():
    if not (JARS / "installed").exists():
        subprocess.run(["mvn", "-q", "-B", "-f", PROGRAMS / "pom.xml", "dependency:copy-dependencies",
                        f"-DoutputDirectory={JARS}"], check=True, timeout=600)
        (JARS / "installed").touch()


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as made:
        yield made


@contextlib.contextmanager
def java(*arguments):
    with subprocess.Popen(["java", "-XX:TieredStopAtLevel=1", "-cp", JARS / "*", *arguments]) as process:
        try:
            yield
        finally:
            process.terminate()


def records(cluster, topic):
    return [json.loads(line) for line in command("consume", topic, "--json", "--data", cluster.data).stdout.splitlines()]


def test_streams_restores_its_state_from_a_compacted_changelog(cluster, tmp_path):
    client = Confluent(bootstrap(cluster))
    for topic in "words", "counts":
        client.create(topic, 3)
    words = [b"word%d" % (i % 50) for i in range(500)]

    def all_counted(times):
        return {each["key"]: each["value"] for each in records(cluster, "counts")} == dict.fromkeys(
            (word.decode() for word in words), str(times))

    with java(PROGRAMS / "Count.java", bootstrap(cluster), tmp_path / "first"):
        for times in 10, 20, 30:
            client.produce("words", words, 3)
            wait_until(lambda at=times: all_counted(at), 90, f"{times} of each word", every=0.5)
    changelog, = (name for name in client.admin.list_topics(timeout=20).topics if name.endswith("changelog"))
    wait_until(lambda: len(records(cluster, changelog)) == 50, 60, "the changelog to be compacted", every=0.5)
    cluster.kill(1)
    with java(PROGRAMS / "Count.java", bootstrap(cluster), tmp_path / "second"):
        client.produce("words", words, 3)
        wait_until(lambda: all_counted(40), 90, "the counts to go on", every=0.5)


def test_connect_copies_a_file_through_a_topic(cluster, tmp_path):
    url = f"http://127.0.0.1:{8083 + cluster.port_offset}"
    source, sink = tmp_path / "source", tmp_path / "sink"
    (tmp_path / "worker").write_text("\n".join([
        f"bootstrap.servers={bootstrap(cluster)}", "group.id=connect", f"listeners={url}", "plugin.discovery=service_load",
        *(f"{part}.converter=org.apache.kafka.connect.storage.StringConverter" for part in ("key", "value")),
        *(f"{part}.storage.topic=connect-{part}" for part in ("config", "offset", "status"))]))

    def configure(name, **settings):
        with contextlib.suppress(requests.ConnectionError):
            return requests.put(f"{url}/connectors/{name}/config", json=settings, timeout=60).ok

    def copies(first, last):
        with source.open("a") as file:
            file.writelines(f"{i}\n" for i in range(first, last))
        wait_until(lambda: sink.exists() and set(sink.read_text().split()) == set(source.read_text().split()), 90,
                   f"the lines up to {last}", every=0.2)

    worker = "org.apache.kafka.connect.cli.ConnectDistributed", tmp_path / "worker"
    with java(*worker):
        wait_until(lambda: configure("in", **{"connector.class": "FileStreamSource"}, file=str(source), topic="lines"), 90,
                   "the worker", every=0.5)
        wait_until(lambda: configure("out", **{"connector.class": "FileStreamSink"}, file=str(sink), topics="lines"), 30,
                   "the sink", every=0.5)
        copies(0, 100)
        cluster.kill(0)
        copies(100, 200)
    with java(*worker):
        copies(200, 300)
    assert len(records(cluster, "lines")) == 300
