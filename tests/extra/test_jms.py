"""Qpid JMS and Spring AMQP, unmodified. Opt-in, because it needs java, mvn and the network once: the jars are installed into
the build folder."""

import pathlib
import subprocess

import pytest

from cluster import Cluster
from kafka_java import BUILD, install_jars
from queues import queue_command

pytestmark = pytest.mark.extra(seconds=900)

JARS = BUILD / "jms"
SOURCES = pathlib.Path(__file__).parent / "jms"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{JARS}/*"]


def setup_module():
    install_jars(SOURCES / "pom.xml", JARS)


def addresses(cluster):
    return [f"{node['address']}:{node['amqp']}" for node in cluster.nodes]


def test_the_tutorials(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        first, _, third = addresses(cluster)
        cluster.kill(1)
        done = subprocess.run([*JAVA, SOURCES / "Tour.java", f"amqp://{first}", f"amqp://{third}"], capture_output=True,
                              text=True, timeout=300)
        assert done.stdout == "done\n", done.stderr
        left = {queue["name"]: queue["messages"] for queue in queue_command(cluster, "list")[0]["queues"]}
        assert left == dict.fromkeys(["chosen", "input", "kinds", "output", "service"], 0)


def test_clients_go_on_when_their_node_is_killed(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        with subprocess.Popen([*JAVA, SOURCES / "Failover.java", ",".join(addresses(cluster))], stdout=subprocess.PIPE,
                              text=True) as clients:
            try:
                assert clients.stdout.readline() == "half\n"
                cluster.kill(0)
                assert clients.communicate(timeout=180)[0] == "2000 seen\n"
            finally:
                clients.kill()
