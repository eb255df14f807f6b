"""Curator and zkCli, unmodified. Opt-in, because it needs java, mvn and the network once: the jars are installed into the
build folder."""

import pathlib
import subprocess

import pytest

from cluster import Cluster
from kafka_java import BUILD, install_jars
from zookeeper import hosts, leader

pytestmark = pytest.mark.extra(seconds=900)

JARS = BUILD / "curator"
SOURCES = pathlib.Path(__file__).parent / "curator"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{JARS}/*"]


def setup_module():
    install_jars(SOURCES / "pom.xml", JARS)


def test_zkcli(tmp_path):
    script = ["create /app hello", "addWatch /app", "create -s -e /app/worker-", "create -c /app/box", "create -t 60000 /app/ttl",
              "ls -s /app", "get /app", "getAllChildrenNumber /app", "getEphemerals /app", "addauth digest ada:secret", "whoami",
              "setAcl /app auth::cdrwa", "getAcl /app", "removewatches /app -a", "sync /app", "config", "deleteall /app", "ls /",
              "quit"]
    with Cluster(tmp_path / "data") as cluster:
        done = subprocess.run([*JAVA, "org.apache.zookeeper.ZooKeeperMain", "-server", hosts(cluster)], input="\n".join(script),
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)
    for expected in ("Created /app/worker-0000000000", "type:NodeCreated path:/app/box", "[box, ttl, worker-0000000000]",
                     "numChildren = 3", "\nhello\n", "\n3\n", "[/app/worker-0000000000]", "digest: ada", "'digest,'ada:",
                     "Sync is OK", "[zookeeper]"):
        assert expected in done.stdout, done.stdout


def test_a_mutex_and_a_latch_have_one_holder_while_leaders_are_killed(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        with subprocess.Popen([*JAVA, SOURCES / "Contest.java", hosts(cluster)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as clients:
            try:
                assert clients.stdout.readline() == "ready\n"
                for _ in range(3):
                    victim = leader(cluster)
                    cluster.kill(victim)
                    print(file=clients.stdin, flush=True)
                    assert clients.stdout.readline() == "ready\n"
                    cluster.start(victim)
                assert clients.communicate(timeout=180)[0] == "done\n"
            finally:
                clients.kill()
