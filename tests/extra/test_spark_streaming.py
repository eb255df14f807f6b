"""Spark's structured streaming reads a topic and writes one while a node is killed, and continues from its checkpoint.
Opt-in, because it needs java, and once mvn and the network: Spark is installed into the build folder."""

import contextlib
import os
import pathlib
import signal
import subprocess
import sys

import pytest

from cluster import Cluster, wait_until
from kafka_clients import Confluent, bootstrap
from kafka_java import BUILD, install_jars
from kafka_records import Writer, records

pytestmark = pytest.mark.extra(seconds=450)

PROGRAMS = pathlib.Path(__file__).parent / "spark_streaming"
SPARK, CONNECTOR = BUILD / "spark", BUILD / "spark-kafka-jars"


def setup_module():
    install_jars(PROGRAMS / "pom.xml", CONNECTOR)
    if not (SPARK / "bin" / "spark-submit").exists():
        subprocess.run([sys.executable, "-m", "venv", SPARK], check=True)
        subprocess.run([SPARK / "bin" / "pip", "-q", "install", "pyspark==4.3.0"], check=True, timeout=900)


@contextlib.contextmanager
def job(servers, folder):
    """At the end of the block, the job processes what is left."""
    stop_file = folder / "stop"
    stop_file.unlink(missing_ok=True)
    command = ["spark-submit", "--master", "local[2]", "--driver-java-options", "-XX:TieredStopAtLevel=1",
               "--conf", "spark.ui.enabled=false", "--conf", "spark.log.level=WARN", "--conf", "spark.sql.shuffle.partitions=2",
               "--jars", ",".join(map(str, CONNECTOR.glob("*.jar"))), PROGRAMS / "distinct.py", servers, folder / "checkpoint",
               stop_file]
    environment = dict(os.environ, PATH=f"{SPARK / 'bin'}:{os.environ['PATH']}", SPARK_LOCAL_IP="127.0.0.1")
    with subprocess.Popen(command, cwd=folder, env=environment, start_new_session=True) as process:
        try:
            yield
            stop_file.touch()
            assert process.wait(240) == 0
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)


def test_a_stream_with_state_continues_from_its_checkpoint(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        servers, expected = bootstrap(cluster), []
        for topic in "events", "distinct":
            Confluent(servers).create(topic, 3)
        writer = Writer(servers)

        def write():
            """Each key comes again later, so a job that lost its state would write it twice."""
            for number in range(len(expected), len(expected) + 20):
                for each in number, number // 2:
                    writer.write("events", f"key{each}", f"value{each}")
                expected.append((f"key{number}", f"VALUE{number}"))

        def write_until_more_is_copied():
            wanted = len(expected) + 100
            wait_until(lambda: write() or len(records(servers, "distinct")) >= wanted, 240, f"{wanted} records", every=0.5)
            writer.flush()

        with job(servers, tmp_path):
            write_until_more_is_copied()
            write()
            cluster.kill(2)
            write_until_more_is_copied()
        with job(servers, tmp_path):
            write_until_more_is_copied()
        assert sorted((each.key, each.value) for each in records(servers, "distinct")) == sorted(expected)
