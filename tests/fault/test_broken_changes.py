"""Nodes die while members change: the change ends, and nothing is lost that another node has."""

import collections
import json
import os
import socket
import subprocess

import pytest

from cluster import ASTERISM, Cluster, nodes_agree, own_status, wait_until
from cql import connect, execute_concurrent_with_args, keyspace
from emergency import (RECORDS, ROWS, Topic, begun, counts, fill, must, note_process, run, segments, size_of, states,
                       status, wait_for_ok)
from load import Load

pytestmark = pytest.mark.long(seconds=150)

BATCH_BYTES = 900_000


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "data") as running:
        yield running
    print(running.log_tails())


def slow_down_changes(cluster):
    """Rows that take some ten seconds to move, until `speed_up_changes`. Partitions move meanwhile at full speed."""
    with connect(cluster) as driver:
        session = driver.connect()
        keyspace(session, "ballast")
        session.execute("CREATE TABLE ballast.t (k int PRIMARY KEY, v blob)")
        insert = session.prepare("INSERT INTO ballast.t (k, v) VALUES (?, ?)")
        execute_concurrent_with_args(session, insert, [(k, os.urandom(50_000)) for k in range(400)], concurrency=8)
    must(cluster, "settings", "move_mib_per_second", 1)
    os.sync()  # or the change's first sync may wait behind hundreds of MB


def speed_up_changes(cluster):
    must(cluster, "settings", "move_mib_per_second", 64)


def test_a_new_node_takes_its_share_of_each_topic(cluster):
    topics = [Topic(cluster, name, partitions=8, replicas=1) for name in "abcd"]
    for topic in topics:
        topic.append(3)
    with Load(cluster):
        cluster.nodes.append(json.loads(must(cluster, "node", "add", "--json")))
        wait_until(lambda: nodes_agree(cluster), 60, "all nodes to know the new one")
        for topic in topics:
            shares = collections.Counter(topic.leaders())
            assert len(shares) == 4 and max(shares.values()) <= 3, (topic.name, shares)
            topic.check()


@pytest.mark.parametrize("copied", [10, 24], ids=["early", "late"])
def test_topics_go_on_when_the_joining_node_dies(cluster, copied):
    """It dies in the midst of a partition, or when it has a whole one."""
    topics = [Topic(cluster, f"of{replicas}", partitions=4, replicas=replicas) for replicas in (1, 2)]
    for topic in topics:
        topic.append(24, BATCH_BYTES)
    slow_down_changes(cluster)
    with Load(cluster, replicas=2) as load:
        with begun(cluster, "add"):
            note_process(cluster, 3)
            wait_until(lambda: any(size_of([path]) >= copied * BATCH_BYTES for path in segments(cluster, 3)), 60,
                       "batches to arrive", every=0.002)
            cluster.kill(3)
        assert status(cluster)["change"]["node"] == "n4"
        for topic in topics:
            topic.append(1)
        speed_up_changes(cluster)
        must(cluster, "node", "remove", "n4")
        assert list(states(cluster)) == ["n1", "n2", "n3"]
        load.goes_on()
        for topic in topics:
            topic.append(1)
            topic.check()
    wait_for_ok(cluster)


def test_the_only_replica_dies_while_it_is_copied(cluster):
    topic = Topic(cluster, "single", partitions=4, replicas=1)
    topic.append(40, BATCH_BYTES)
    leaders = topic.leaders()
    owners = {path.parent.name: node for node in range(3) for path in segments(cluster, node)}

    def source():
        return [owners[group] for group in owners if size_of(segments(cluster, 3, group)) > BATCH_BYTES]

    with Load(cluster):
        with begun(cluster, "add"):
            note_process(cluster, 3)
            dead = wait_until(source, 60, "a copy to begin", every=0.002)[0]
            cluster.kill(dead)
        name = cluster.nodes[dead]["name"]
        must(cluster, "node", "remove", name, "--lose-data")
        assert name not in states(cluster) and "change" not in status(cluster)
        topic.append(1)
        for leader, numbers in zip(leaders, topic.read()):
            kept = len(numbers) - 1 if leader == dead else 40
            assert numbers == [*range(kept), 40]


@pytest.mark.parametrize("way_out", ["add", "cancel"])
def test_a_joining_node_is_killed_while_it_gets_snapshots(cluster, way_out):
    topics = [Topic(cluster, f"of{replicas}", "segment.bytes=300000", partitions=16, replicas=replicas)
              for replicas in (1, 2)]
    slow_down_changes(cluster)

    def begun_files():
        """A partition that begins with a snapshot has no file from 0 on."""
        return {path for path in segments(cluster, 3) if int(path.stem) > 0}

    with Load(cluster):
        for first_kept in 1, 4, 7:
            # The log begins beyond all that n4 has, so each partition needs a new snapshot.
            for topic in topics:
                topic.append(3, 300_000)
                topic.delete_before(first_kept)
            seen = begun_files()
            with begun(cluster, "add"):
                note_process(cluster, 3)
                wait_until(lambda: begun_files() - seen, 60, "a snapshot to arrive", every=0.001)
                cluster.kill(3)
        with begun(cluster, "add") as adding:
            note_process(cluster, 3)
            wait_until(lambda: own_status(cluster.nodes[3]), 60, "n4 to run")
            if way_out == "cancel":
                must(cluster, "node", "cancel", "n4")
            speed_up_changes(cluster)
            assert adding.wait(60) == (way_out == "cancel")
        assert not [line for line in cluster.log(3).splitlines() if "damaged" in line]
        assert ("n4" in states(cluster)) == (way_out == "add")
        for topic in topics:
            topic.append(1)
            lines = must(cluster, "consume", topic.name).splitlines()
            assert sorted(map(int, lines)) == sorted([7, 8, 9] * 16)


@pytest.mark.parametrize("action", ["replace", "remove"])
def test_two_machines_of_five_are_gone(tmp_path, action):
    with Cluster(tmp_path / "data", nodes=5) as cluster:
        fill(cluster)
        topic = Topic(cluster, "wide", partitions=10)
        with Load(cluster) as load:
            cluster.kill(3)
            # Whatever n5 has acknowledged from here on, a survivor has too.
            load.goes_on()
            topic.append(5)
            cluster.kill(4)
            with begun(cluster, action, "n4") as first:
                wait_until(lambda: "n5" in status(cluster).get("change", {}).get("waits_for", ""), 30, "a wait")
                refused = run(cluster, "node", action, "n5")
                assert refused.returncode == 1 and "--lose-data" in refused.stderr, refused.stderr
                must(cluster, "node", action, "n5", "--lose-data")
                assert first.wait(30) == 0, first.stderr.read()
            assert " ".join(states(cluster)) == {"replace": "n1 n2 n3 n6 n7", "remove": "n1 n2 n3"}[action]
            must(cluster, "node", "add")
            must(cluster, "snapshot", "create", "afterwards")
            topic.append(1)
            topic.check()
            assert counts(cluster) == (ROWS, RECORDS)


def test_a_node_that_dies_while_it_leaves_is_replaced(tmp_path):
    with Cluster(tmp_path / "data", nodes=4) as cluster:
        fill(cluster)
        slow_down_changes(cluster)
        with Load(cluster):
            with begun(cluster, "decommission", "n4"):
                wait_until(lambda: "change" in status(cluster), 60, "n4 to begin to leave")
                cluster.kill(3)
            speed_up_changes(cluster)
            must(cluster, "node", "replace", "n4")
            assert list(states(cluster)) == ["n1", "n2", "n3", "n5"] and counts(cluster) == (ROWS, RECORDS)
        wait_for_ok(cluster)


def test_the_replacement_dies_too(cluster):
    fill(cluster)
    slow_down_changes(cluster)
    with Load(cluster):
        cluster.kill(1)
        with begun(cluster, "replace", "n2"):
            note_process(cluster, 3)
            wait_until(lambda: size_of(segments(cluster, 3)), 60, "records to arrive", every=0.002)
            cluster.kill(3)
        assert status(cluster)["change"]["node"] == "n4"
        speed_up_changes(cluster)
        must(cluster, "node", "remove", "n4")
        must(cluster, "node", "replace", "n2")
        assert list(states(cluster)) == ["n1", "n3", "n5"] and counts(cluster) == (ROWS, RECORDS)
    wait_for_ok(cluster)


def test_a_command_goes_on_where_its_change_has_begun_already(cluster):
    """The same happens where the first node that it asks begins the change and dies."""
    cluster.nodes.append(json.loads(must(cluster, "node", "add", "--json")))
    slow_down_changes(cluster)
    arguments = [ASTERISM, "node", "decommission", "n4", "--data", cluster.data]
    commands = [subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for _ in range(4)]
    wait_until(lambda: status(cluster).get("change"), 60, "the change to begin")
    speed_up_changes(cluster)
    for each in commands:
        said = each.communicate(timeout=90)[0]
        assert each.returncode == 0 and "n4 has left the cluster" in said, said


def listens(address):
    with socket.socket() as probe:
        return probe.connect_ex(address) == 0


@pytest.mark.parametrize("way_out", ["command", "up"])
def test_a_node_leaves_after_its_command_was_killed(cluster, way_out):
    cluster.nodes.append(json.loads(must(cluster, "node", "add", "--json")))
    kafka = (cluster.nodes[3]["address"], cluster.nodes[0]["kafka"])
    assert listens(kafka)
    slow_down_changes(cluster)
    with begun(cluster, "decommission", "n4"):
        wait_until(lambda: status(cluster).get("change"), 60, "the change to begin")
    speed_up_changes(cluster)
    wait_until(lambda: not listens(kafka), 60, "n4 to leave and stop its services")
    assert wait_until(lambda: own_status(cluster.nodes[3]), 20, "n4 to open its HTTP port again")["state"] == "left"
    if way_out == "command":
        assert "n4 has left the cluster" in must(cluster, "node", "decommission", "n4")
    cluster.end()
    cluster.count = None
    cluster.begin()
    assert [node["name"] for node in cluster.nodes] == ["n1", "n2", "n3"]
    assert not (cluster.data / "n4" / "node.toml").exists()
    wait_for_ok(cluster)
