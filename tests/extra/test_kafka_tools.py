"""The newest clients of Kafka: Java's, making the calls of kafka-ui's and AKHQ's pages; confluent-kafka; kafkajs. Opt-in,
because it needs java, mvn, npm and the network once: the clients are installed into the build folder."""

import os
import pathlib
import subprocess
import sys

from cluster import ROOT, Cluster, wait_until
from kafka_clients import Confluent, bootstrap

HOME = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "kafka-clients"
PROGRAMS = pathlib.Path(__file__).parent / "kafka"
JARS = ["org.apache.kafka:kafka-clients:4.3.1", "org.slf4j:slf4j-api:1.7.36"]


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=300, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def setup_module():
    if (HOME / "installed").exists():
        return
    HOME.mkdir(parents=True, exist_ok=True)
    for jar in JARS:
        run("mvn", "-q", "-B", "dependency:copy", f"-Dartifact={jar}", f"-DoutputDirectory={HOME / 'jars'}", cwd=HOME)
    run(sys.executable, "-m", "venv", "--clear", HOME / "python")
    run(HOME / "python" / "bin" / "pip", "-q", "install", "confluent-kafka")
    run("npm", "install", "--prefix", HOME, "kafkajs")
    (HOME / "installed").touch()


def java(cluster, part):
    run("java", "-XX:TieredStopAtLevel=1", "-cp", HOME / "jars" / "*", PROGRAMS / "Pages.java", bootstrap(cluster, 0), part)


def test_acls_credentials_and_reassignments(tmp_path):
    (tmp_path / "password").write_text("a long password\n")
    with Cluster(tmp_path / "data", authentication=True, admin_password_file=tmp_path / "password") as guarded:
        run("java", "-XX:TieredStopAtLevel=1", "-cp", HOME / "jars" / "*", PROGRAMS / "Administration.java",
            bootstrap(guarded, 0), "a long password")


def test_confluent_kafka(cluster):
    run(HOME / "python" / "bin" / "python", PROGRAMS / "newest_confluent.py", bootstrap(cluster))


def test_java_consumers_in_a_group_that_the_broker_assigns(cluster):
    print(run("java", "-XX:TieredStopAtLevel=1", "-cp", HOME / "jars" / "*", PROGRAMS / "AssignedGroups.java",
              bootstrap(cluster)))


def test_confluent_consumers_in_a_group_that_the_broker_assigns(cluster):
    killed = run(HOME / "python" / "bin" / "python", PROGRAMS / "assigned_groups.py", bootstrap(cluster),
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
