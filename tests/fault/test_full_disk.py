"""A disk fills up: writes are refused or go to other nodes, reads go on, and with room again the nodes go on."""

import json
import os
import re
import shutil
import subprocess

import pytest
import requests

import databases
import keys
import queues
from cluster import ASTERISM, SMALL_DISK_MB, Cluster, command, nodes_agree, wait_until
from cql import connect, keyspace
from emergency import CONTENT, Topic, brokers, file_url, must, run, send, upload, wait_for_ok
from kafka_clients import bootstrap
from load import Load

pytestmark = pytest.mark.long(seconds=160)


def fill(path):
    with open(path, "wb", buffering=0) as ballast:
        for size in (1 << 20, 4096, 1):
            try:
                while True:
                    ballast.write(b"x" * size)
            except OSError:
                pass


def phases(cluster):
    nodes = json.loads(command("status", "--data", cluster.data, "--json").stdout)["nodes"]
    assert all((node["state"] == "full") == (node.get("phase") == "full") for node in nodes), nodes
    return [node.get("phase") for node in nodes]


def test_a_full_disk_refuses_writes_and_serves_reads(small_disk):
    with Cluster(small_disk) as cluster:
        pids = [node["pid"] for node in cluster.nodes]
        driver = connect(cluster)
        session = driver.connect()
        keyspace(session, "brim")
        session.execute("CREATE TABLE brim.t (k int PRIMARY KEY, v text)")
        insert = session.prepare("INSERT INTO brim.t (k, v) VALUES (?, ?)")
        select = session.prepare("SELECT v FROM brim.t WHERE k = ?")
        acknowledged, refused = [], []

        def write(k):
            try:
                session.execute(insert, (k, f"{k} " + "x" * 1000))
                acknowledged.append(k)
                return True
            except Exception as error:  # the driver's errors share no base that is worth naming
                refused.append((k, error))
                return False

        for k in range(500):
            assert write(k)
        ballast = small_disk / "ballast"
        fill(ballast)
        for k in range(500, 3000):
            write(k)
            if len(refused) > 5:
                break
        wait_until(lambda: phases(cluster) == ["full"] * 3, 20, "all nodes to say that their disk is full")
        pages = [f"http://{node['address']}:{node['http']}/healthz" for node in cluster.nodes]
        wait_until(lambda: all(requests.get(page, timeout=5).ok for page in pages), 20, "no node to step aside")
        for k in acknowledged:
            assert session.execute(select, (k,)).one().v.startswith(f"{k} ")
        assert not write(5000)
        inserted = command("cql", "--data", cluster.data, "-e", "INSERT INTO brim.t (k) VALUES (5001)")
        rows = small_disk.parent / "rows.csv"
        rows.write_text("5002,a\n")
        imported = command("import", "brim.t", rows, "--data", cluster.data, timeout=20)
        for done in inserted, imported:
            assert done.returncode == 1 and re.search(r"on n\d(, n\d)* the disk is full", done.stderr), done.stderr
        ballast.unlink()
        wait_until(lambda: phases(cluster) == ["serving"] * 3, 30, "the nodes to go on")
        # Each node has started anew, and the reads below go through all of them.
        wait_until(lambda: nodes_agree(cluster), 20, "the nodes to find one another up")
        wait_until(lambda: write(6000), 20, "a write that succeeds")
        assert [node["pid"] for node in cluster.nodes] == pids
        for k in acknowledged:
            assert session.execute(select, (k,)).one().v.startswith(f"{k} ")
        driver.shutdown()


def move_n1_to(small_disk, cluster):
    data = cluster.data / "n1/data"
    shutil.copytree(data, small_disk, dirs_exist_ok=True)
    shutil.rmtree(data)
    data.symlink_to(small_disk)


def test_a_full_node_may_be_stopped_although_files_lack_their_copy_on_it(small_disk):
    cluster = Cluster(small_disk.parent / "cluster")
    with cluster:
        upload(cluster, "/before")
    move_n1_to(small_disk, cluster)
    with cluster:
        fill(small_disk / "ballast")
        requests.put(file_url(cluster, "127.0.0.2", "/after", "CREATE&data=true"), data=CONTENT, timeout=60).raise_for_status()
        wait_until(lambda: "files: " in run(cluster, "node", "check", "n2").stdout, 30, "the missing copy to keep n2")
        wait_until(lambda: run(cluster, "node", "check", "n1").returncode == 0, 30, "the clearance of n1")
        must(cluster, "node", "stop", "n1")


def test_the_departure_of_a_full_node_names_its_way_out(small_disk):
    cluster = Cluster(small_disk.parent / "cluster", nodes=4)
    with cluster:
        upload(cluster, "/before")
    move_n1_to(small_disk, cluster)
    with cluster:
        fill(small_disk / "ballast")
        with connect(cluster, only=1) as driver:
            session = driver.connect()
            keyspace(session, "brim")
            session.execute("CREATE TABLE brim.t (k uuid PRIMARY KEY, v text)")
            insert = session.prepare("INSERT INTO brim.t (k, v) VALUES (uuid(), ?)")

            def writes_until_full():
                session.execute_async(insert, ["x" * 200_000])
                return phases(cluster)[0] == "full"
            wait_until(writes_until_full, 60, "n1 to be full")
        with subprocess.Popen([ASTERISM, "node", "decommission", "n1", "--data", cluster.data]) as leaving:
            try:
                wait_until(lambda: "run asterism node remove n1" in run(cluster, "status").stdout, 60, "the advice", every=0.5)
            finally:
                leaving.kill()
        must(cluster, "node", "stop", "n1")
        must(cluster, "node", "remove", "n1")
        wait_for_ok(cluster)
        assert requests.get(file_url(cluster, "127.0.0.2", "/before", "OPEN"), timeout=60).content == CONTENT


def test_a_full_node_hands_postgresql_over_and_fails_the_health_checks_of_queues(small_disk):
    def health(check):
        return queues.api(cluster, "GET", "health", "checks", check, node=1).status_code

    cluster = Cluster(small_disk.parent / "cluster")
    with cluster:
        assert queues.api(cluster, "PUT", "queues", "/", "kept", body={"durable": True}).ok
    move_n1_to(small_disk, cluster)
    with cluster:
        databases.sql(cluster, "CREATE TABLE grown (n int)")
        databases.settled(cluster)
        must(cluster, "db", "switchover", "n1")
        assert health("alarms") == health("node-is-quorum-critical") == 200
        fill(small_disk / "ballast")
        wait_until(lambda: [each["node"] for each in databases.instance(cluster)["servers"] if each["role"] == "primary"] in
                   (["n2"], ["n3"]), 40, "another primary", every=0.5)
        databases.sql(cluster, "INSERT INTO grown SELECT generate_series(1, 1000)", 1)
        assert (health("alarms"), health("node-is-quorum-critical"), health("local-alarms")) == (503, 503, 200)


def test_a_nearly_full_node_passes_the_writes_of_redis_on(small_disk):
    cluster = Cluster(small_disk.parent / "cluster")
    with cluster:
        keys.connect(cluster).set("before", 1)
    move_n1_to(small_disk, cluster)
    with cluster:
        with open(small_disk / "ballast", "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(small_disk).free - (4 << 20))
        wait_until(lambda: "steps aside: its disk is full" in cluster.log(0), 30, "n1 to step aside")
        assert keys.connect(cluster, 0).set("after", 2)
        assert keys.connect(cluster, 1).get("after") == b"2"


def test_others_lead_for_a_node_whose_disk_is_full(small_disk):
    cluster = Cluster(small_disk.parent / "cluster")
    with cluster:
        topic = Topic(cluster, "brim", partitions=3)
        topic.append(5)
        topic.check()  # makes the coordinators of consumer groups, of which a full node would not learn
    move_n1_to(small_disk, cluster)
    with cluster, Load(cluster) as load:
        wait_until(lambda: 0 in topic.leaders(), 20, "n1 to lead")
        fill(small_disk / "ballast")
        topic.append(5, 300_000)
        wait_until(lambda: 0 not in topic.leaders(), 20, "n1 to lead nothing")
        load.goes_on()
        # Which node an idempotent producer asks for its id is its own choice.
        for idempotent in False, True:
            for servers in brokers(cluster), bootstrap(cluster, 0):
                topic.append(1, servers=servers, idempotent=idempotent)
                topic.check(servers)
        (small_disk / "ballast").unlink()
        wait_until(lambda: phases(cluster) == ["serving"] * 3, 30, "n1 to go on")
        wait_for_ok(cluster)


@pytest.mark.parametrize("way_out", ["delete", "retention"])
def test_a_topic_fills_the_disk_of_a_single_node(small_disk, way_out):
    with Cluster(small_disk, nodes=1) as cluster, Load(cluster, replicas=1):
        other = Topic(cluster, "other", replicas=1)
        other.append(5)
        Topic(cluster, "brim", "segment.bytes=8000000", replicas=1)
        sent = 0
        while not send(brokers(cluster), "brim", 1, range(sent, sent + 20), 900_000, seconds=6):
            sent += 20
            assert sent < 2 * SMALL_DISK_MB
        assert sent > SMALL_DISK_MB / 2
        other.check()
        last = must(cluster, "consume", "brim", "--from", sent - 1, "--count", 1)
        assert int(last) == sent - 1
        must(cluster, "cql", "-e", "INSERT INTO traffic.t (k) VALUES (-1)")
        if way_out == "delete":
            must(cluster, "topic", "delete", "brim")
        else:
            must(cluster, "topic", "set", "brim", "retention.bytes=10000000")
        wait_until(lambda: shutil.disk_usage(small_disk).free > SMALL_DISK_MB / 2 * 2**20, 45, "room")
        other.append(5, 900_000)
        other.check()


def test_files_fill_the_disk_of_a_single_node(small_disk):
    def put(k):
        return requests.put(file_url(cluster, "127.0.0.1", f"/brim/{k}", "CREATE&data=true"), CONTENT * 40, timeout=60)

    with Cluster(small_disk, nodes=1) as cluster, Load(cluster, replicas=1):
        stored = next(k for k in range(SMALL_DISK_MB) if not put(k).ok)
        assert stored * len(CONTENT) * 40 > SMALL_DISK_MB / 2 * 2**20
        assert requests.get(file_url(cluster, "127.0.0.1", "/brim/0", "OPEN")).content == CONTENT * 40
        must(cluster, "fs", "rm", "-r", "/brim")
        wait_until(lambda: shutil.disk_usage(small_disk).free > SMALL_DISK_MB / 2 * 2**20, 150, "room", every=0.5)
        upload(cluster, "/afterwards")
