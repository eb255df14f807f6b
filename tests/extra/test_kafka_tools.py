"""The newest clients of Kafka: Java's, making the calls of kafka-ui's and AKHQ's pages; confluent-kafka; kafkajs. Opt-in,
because it needs java, mvn, npm and the network once: the clients are installed into the build folder."""

import os
import pathlib
import shutil
import subprocess

import pytest

import pypi
from cluster import ROOT, Cluster, wait_until
from kafka_clients import Confluent, bootstrap

pytestmark = pytest.mark.extra(seconds=220)

HOME = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "kafka-clients"
PROGRAMS = pathlib.Path(__file__).parent / "kafka"
JARS = ["org.apache.kafka:kafka-clients:4.4.0", "org.slf4j:slf4j-api:2.0.20"]


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=300, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def setup_module():
    stamp = HOME / "installed"
    if stamp.exists() and stamp.read_text() == str(JARS):
        return
    shutil.rmtree(HOME, ignore_errors=True)
    HOME.mkdir(parents=True)
    for jar in JARS:
        run("mvn", "-q", "-B", "dependency:copy", f"-Dartifact={jar}", f"-DoutputDirectory={HOME / 'jars'}", cwd=HOME)
    run("npm", "install", "--prefix", HOME, "kafkajs")
    stamp.write_text(str(JARS))


def python():
    return pypi.install("confluent-kafka") / "python"


def java(cluster, part):
    run("java", "-XX:TieredStopAtLevel=1", "-cp", HOME / "jars" / "*", PROGRAMS / "Pages.java", bootstrap(cluster, 0), part)


def test_acls_credentials_and_reassignments(tmp_path):
    (tmp_path / "password").write_text("a long password\n")
    with Cluster(tmp_path / "data", authentication=True, admin_password_file=tmp_path / "password") as guarded:
        run("java", "-XX:TieredStopAtLevel=1", "-cp", HOME / "jars" / "*", PROGRAMS / "Administration.java",
            bootstrap(guarded, 0), "a long password")


def test_confluent_kafka(cluster):
    run(python(), PROGRAMS / "newest_confluent.py", bootstrap(cluster))


def test_java_consumers_in_a_group_that_the_broker_assigns(cluster):
    print(run("java", "-XX:TieredStopAtLevel=1", "-cp", HOME / "jars" / "*", PROGRAMS / "AssignedGroups.java",
              bootstrap(cluster)))


def test_confluent_consumers_in_a_group_that_the_broker_assigns(cluster):
    killed = run(python(), PROGRAMS / "assigned_groups.py", bootstrap(cluster),
                 *(node["pid"] for node in cluster.nodes))
    cluster.start(int(killed))


def test_kafkajs_resets_offsets(cluster):
    run("node", PROGRAMS / "reset_offsets.js", bootstrap(cluster), env={**os.environ, "NODE_PATH": str(HOME / "node_modules")})


def test_the_pages_of_kafka_ui_and_akhq_also_while_a_node_is_dead(cluster):
    java(cluster, "all")
    cluster.kill(2)
    admin = Confluent(bootstrap(cluster, 0)).admin
    wait_until(lambda: len(admin.list_topics(timeout=20).brokers) == 2, 20, "two brokers")
    java(cluster, "degraded")
    cluster.start(2)
