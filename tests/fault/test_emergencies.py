"""The emergencies of docs/operate/emergencies.md on real processes, with data in every service and under load."""

import concurrent.futures
import contextlib
import itertools
import re
import shutil
import threading

import confluent_kafka
import pytest
import requests

from answered import states, status
from chaos import wait_for_equal_replicas
from cluster import Cluster, wait_until
from cql import Raw, Writers, connect, keyspace
from emergency import CONTENT, FILES, RECORDS, ROWS, begun, counts, file_url, fill, must, produce, replace, run, upload
from load import PARTITIONS, Load

pytestmark = pytest.mark.long(seconds=190)


def get(node, path):
    return requests.get(f"http://{node['address']}:{node['http']}{path}", timeout=30)


def metric(node, name):
    found = re.search(rf"^asterism_{name} (\S+)$", get(node, "/metrics").text, re.M)
    return found and float(found[1])


@contextlib.contextmanager
def waiting(cluster, *arguments, reason):
    """A command whose change stands still for that reason."""
    with begun(cluster, *arguments) as process:
        assert any(f"waiting: {reason}" in line for line in process.stderr)
        assert reason in status(cluster)["change"]["waits_for"] and reason in must(cluster, "status")
        yield process


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as running:
        yield running
    print(running.log_tails())


@pytest.mark.parametrize("way_out", ["start", "cancel", "remove", "replace"])
def test_a_join_beside_a_dead_node(cluster, way_out):
    fill(cluster)
    with Load(cluster):
        cluster.kill(0)
        with waiting(cluster, "add", reason="n1 is down, needed for keyspace shop") as adding:
            wait_until(lambda: metric(cluster.nodes[1], "log_partitions_leaderless") == 0, 10, "all leaders")
            produce(cluster)
            if way_out == "start":
                cluster.start(0)
            else:
                must(cluster, "node", way_out, "n4" if way_out == "cancel" else "n1")
            assert adding.wait(60) == (way_out == "cancel")
            assert ("was cancelled" in adding.stderr.read()) == (way_out == "cancel")
        members = {"start": "n1 n2 n3 n4", "cancel": "n1 n2 n3", "remove": "n2 n3 n4", "replace": "n2 n3 n4 n5"}
        assert " ".join(states(cluster)) == members[way_out]
        assert counts(cluster) == (ROWS, 2 * RECORDS)


def test_a_node_that_dies_while_it_joins_is_removed(cluster):
    fill(cluster)
    with Load(cluster):
        cluster.kill(0)
        with waiting(cluster, "add", reason="n1 is down, needed for keyspace shop"):
            cluster.nodes.append(status(cluster)["nodes"][3])
            cluster.kill(3)
            cluster.start(0)
            must(cluster, "node", "remove", "n4")
        assert list(states(cluster)) == ["n1", "n2", "n3"] and counts(cluster) == (ROWS, RECORDS)


def test_all_machines_are_lost_in_turn(cluster):
    """Each the moment that the one before is replaced, and with its whole folder."""
    fill(cluster)
    with Load(cluster):
        for i in 1, 2, 0:
            name = cluster.nodes[i]["name"]
            cluster.kill(i)
            shutil.rmtree(cluster.data / name)
            wait_until(lambda: states(cluster)[name] == "down", 10, "the loss to show")
            replace(cluster, name)
            assert len(list((cluster.data / cluster.nodes[-1]["name"]).glob("data/files/*/*"))) == FILES
        assert list(states(cluster)) == ["n4", "n5", "n6"] and counts(cluster) == (ROWS, RECORDS)
        must(cluster, "verify")


@pytest.mark.parametrize("action", ["remove", "replace"])
def test_of_two_replicas_the_other_supplies_everything(cluster, action):
    fill(cluster, replicas=2)
    with Load(cluster, replicas=2):
        cluster.kill(1)
        must(cluster, "node", action, "n2")
        produce(cluster)
        assert counts(cluster) == (ROWS, 2 * RECORDS)
        wait_for_equal_replicas(cluster)


@pytest.mark.parametrize("action", ["remove", "replace"])
def test_a_single_replica_is_lost_only_on_request(cluster, action):
    fill(cluster, replicas=1)
    with Load(cluster, replicas=2):
        cluster.kill(1)
        refused = run(cluster, "node", action, "n2")
        assert refused.returncode == 1 and "--lose-data" in refused.stderr
        assert "keyspace shop, topic orders" in refused.stderr
        assert "change" not in status(cluster)
        must(cluster, "node", action, "n2", "--lose-data")
        rows, records = counts(cluster)
        assert 0 < rows < ROWS and 0 < records < RECORDS
        produce(cluster)
        assert counts(cluster) == (rows, records + RECORDS)
        must(cluster, "verify")


def test_a_node_without_its_data_does_not_start(cluster):
    fill(cluster)
    with Load(cluster):
        cluster.kill(1)
        shutil.rmtree(cluster.data / "n2/data")
        refused = run(cluster, "node", "start", "n2")
        assert refused.returncode == 1 and "node replace n2" in refused.stderr
        cluster.end()
        shutil.rmtree(cluster.data / "n2")
        cluster.begin()
        assert [node["name"] for node in cluster.nodes] == ["n1", "n3"]
        assert "n2 does not answer" in run(cluster, "verify").stderr
        replace(cluster, "n2")
        assert counts(cluster) == (ROWS, RECORDS)


def test_a_node_that_leaves_answers_every_request_before_it_closes(cluster):
    def write_until_refused(connection):
        with connection:
            while (answer := connection.query("INSERT INTO shop.t (k) VALUES (1)")) and answer[1] == 8:
                pass
            return Raw.error_of(answer)

    fill(cluster, replicas=2)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        ends = pool.map(write_until_refused, [Raw("127.0.0.1", cluster.port, 30).startup() for _ in range(8)])
        try:
            must(cluster, "node", "decommission", "n1")
        finally:
            cluster.kill(0)
        assert set(ends) == {(0x1002, "This node is about to stop: ask another one")}


def test_a_lost_majority_is_reported_everywhere(cluster):
    fill(cluster)
    with Load(cluster):
        node = cluster.nodes[0]
        assert get(node, "/healthz").text == "serving\n"
        cluster.kill(1)
        cluster.kill(2)
        words = "log: no majority for topic orders, topic traffic: n2, n3 are down"
        wait_until(lambda: words in must(cluster, "logs", "--level", "warning"), 20, "a warning")
        assert words in must(cluster, "status")
        health = get(node, "/healthz")
        assert (health.status_code, health.text) == (503, "no majority: cluster, files, ledgers, log, tables\n")
        assert metric(node, "log_partitions_leaderless") == 8 + PARTITIONS
        cluster.start(1)
        wait_until(lambda: get(node, "/healthz").ok, 20, "a majority")
        assert counts(cluster) == (ROWS, RECORDS)


def test_metrics_for_alerts(cluster):
    fill(cluster)
    node = cluster.nodes[0]
    assert metric(node, "disk_free_bytes") == pytest.approx(shutil.disk_usage(cluster.data).free, rel=0.2)
    consumer = confluent_kafka.Consumer({"bootstrap.servers": f"127.0.0.1:{node['kafka']}", "group.id": "slow"})
    consumer.commit(offsets=[confluent_kafka.TopicPartition("orders", i, 1) for i in range(8)], asynchronous=False)
    consumer.close()
    wait_until(lambda: metric(node, "log_group_lag_max") == RECORDS - 8, 20, "the lag")
    cluster.kill(2)
    upload(cluster, "/late")
    wait_until(lambda: metric(node, "files_copies_missing") == 1, 20, "a missing copy")
    assert "pieces of files that lack a copy: 1" in must(cluster, "status")
    cluster.start(2)
    wait_until(lambda: metric(node, "files_copies_missing") == 0, 20, "the copy")


def test_an_upload_that_gave_up_a_paused_node_gets_its_copy(cluster):
    def content():
        yield CONTENT * 20
        wait_until(lambda: list((cluster.data / "n3").glob("data/files/*/*")), 20, "a part of the piece")
        cluster.freeze(2)
        yield CONTENT * 20

    upload(cluster, "/large", content())
    assert "lack a copy: 1" in must(cluster, "status")
    cluster.thaw(2)
    wait_until(lambda: not status(cluster)["warnings"], 20, "the copy")
    must(cluster, "verify")


def test_verify_raises_no_false_alarm(cluster):
    fill(cluster)
    cluster.end()
    cluster.begin()
    must(cluster, "verify")
    stop = threading.Event()

    def make_directories(worker):
        with requests.Session() as session:
            for k in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                session.put(file_url(cluster, "127.0.0.1", f"/{worker}/{k}", "MKDIRS")).raise_for_status()

    def verified():
        """False where a node has missed the one second that the command gives it to answer."""
        done = run(cluster, "verify")
        assert done.returncode == 0 or re.search("does not answer: its|no node answers", done.stderr), done
        return done.returncode == 0

    with connect(cluster) as driver, concurrent.futures.ThreadPoolExecutor() as pool:
        session = driver.connect()
        keyspace(session, "busy")
        session.execute("CREATE TABLE busy.t (w int, s int, v int, PRIMARY KEY ((w, s)))")
        writers = Writers([session], "busy.t", threads=4)
        makers = [pool.submit(make_directories, worker) for worker in range(3)]
        try:
            for _ in range(20):
                wait_until(verified, 20, "all nodes to answer")
        finally:
            stop.set()
            writers.stop()
        for maker in makers:
            maker.result()
