"""Members come back at other addresses, and copies of members and of whole clusters are started beside them."""

import contextlib
import re
import shutil
import socket
import ssl
import subprocess
import time

import pytest
import redis

import databases
import keys
from cluster import ASTERISM, PORT_OFFSET, Cluster, command, own_status, wait_until
from probes import probe

pytestmark = pytest.mark.long(seconds=90)


def readdress(settings, addresses):
    """Replaces all addresses at once, so that they can be swapped."""
    for path in settings:
        path.write_text(re.sub(r'"(127\.[\d.]+)"', lambda found: f'"{addresses.get(found[1], found[1])}"', path.read_text()))


def shifted(third, nodes=(1, 2, 3)):
    return {f"127.0.0.{k}": f"127.0.{third}.{k}" for k in nodes}


def have_met(cluster):
    expected = {(node["name"], node["address"], True) for node in cluster.nodes}
    views = [own_status(node) for node in cluster.nodes]
    return all(view and {(each["name"], each["address"], each["up"]) for each in view["nodes"]} == expected for view in views)


def grow_to_three(data):
    """No node.toml then lists the nodes that came later."""
    with Cluster(data, nodes=1):
        for _ in range(2):
            added = command("node", "add", "--data", data, timeout=120)
            assert added.returncode == 0, added.stderr


def copy_node(folder, to, addresses):
    shutil.copytree(folder, to, ignore=shutil.ignore_patterns("node.pid*", "node.log", "databases", "*.sock"))
    readdress([to / "node.toml"], addresses)


@contextlib.contextmanager
def running(folder):
    words = [ASTERISM, "node", "run", "--data", folder]
    with open(folder / "node.log", "ab") as log, subprocess.Popen(words, stderr=log) as node:
        try:
            yield
        finally:
            node.kill()


def stays_unready(address):
    """For longer than the check of a move takes, and than a node that has moved leaves its peers' addresses alone."""
    wait_until(lambda: probe(address, 7070 + PORT_OFFSET, "/livez") == 200, 60, "the copy to start")
    end = time.monotonic() + 4
    while time.monotonic() < end:
        assert probe(address, 7070 + PORT_OFFSET, "/readyz") == 503
        time.sleep(0.1)


def test_all_nodes_come_back_elsewhere_and_then_with_one_anothers_addresses(tmp_path):
    data = tmp_path / "data"
    grow_to_three(data)
    swapped = {"127.0.1.1": "127.0.1.2", "127.0.1.2": "127.0.1.3", "127.0.1.3": "127.0.1.1"}
    for number, addresses in enumerate([{}, shifted(1), swapped]):
        readdress(data.glob("n?/node.toml"), addresses)
        with Cluster(data, nodes=None) as cluster:
            wait_until(lambda: have_met(cluster), 60, "the nodes to meet")
            databases.sql(cluster, f"CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES ({number})", number)
            assert databases.sql(cluster, "SELECT count(*) FROM t") == number + 1
            assert keys.connect(cluster, number).incr("starts") == number + 1
            told = redis.Redis(cluster.nodes[0]["address"], cluster.nodes[0]["redis_cluster"])
            assert {slot[2][0].decode() for slot in told.execute_command("CLUSTER", "SLOTS")} <= set(cluster.addresses())
    assert cluster.addresses() == ["127.0.1.2", "127.0.1.3", "127.0.1.1"]


def test_two_nodes_move_and_no_other_node_is_told(tmp_path):
    with Cluster(tmp_path / "data", services="keys") as cluster:
        keys.connect(cluster).set("key", "kept")
        for i in 1, 2:
            cluster.kill(i)
            readdress([cluster.data / f"n{i + 1}/node.toml"], shifted(1, [i + 1]))
            cluster.nodes[i]["address"] = f"127.0.1.{i + 1}"
        for i in 1, 2:
            cluster.start(i)
        wait_until(lambda: have_met(cluster), 60, "the nodes to meet")
        cluster.kill(0)
        assert keys.connect(cluster, 2).get("key") in ("kept", b"kept")


@pytest.mark.parametrize("has_key", [True, False])
def test_a_cluster_with_tls_moves(tmp_path, has_key):
    data = tmp_path / "data"
    with Cluster(data, tls=True, services="keys"):
        pass
    if not has_key:
        (data / "ca.key").unlink()
    readdress(data.glob("n?/node.toml"), shifted(1))
    with Cluster(data, nodes=None) as cluster:
        wait_until(lambda: command("status", "--check", "--data", data).returncode == 0, 60, "the nodes to meet", every=0.2)
        if not has_key:
            assert "does not name 127.0.1.2" in cluster.log(1)
            return
        with socket.create_connection(("127.0.1.2", cluster.port), 5) as plain:
            ssl.create_default_context(cafile=data / "ca.pem").wrap_socket(plain, server_hostname="127.0.1.2").close()


def test_a_copy_does_not_count_beside_its_original_nor_after_it(tmp_path):
    with Cluster(tmp_path / "data", services="keys") as cluster:
        cluster.kill(2)
        copy_node(cluster.data / "n3", tmp_path / "copy", shifted(1, [3]))
        cluster.start(2)
        wait_until(lambda: have_met(cluster), 60, "the original to be back")
        with running(tmp_path / "copy"):
            stays_unready("127.0.1.3")
            cluster.kill(2)
            stays_unready("127.0.1.3")
            assert "127.0.1.3" in cluster.log(0) and "outdated copy" in (tmp_path / "copy/node.log").read_text()
            cluster.start(2)
            wait_until(lambda: have_met(cluster), 60, "the original to be back")


def test_a_copy_that_lacks_later_writes_does_not_replace_its_original(tmp_path):
    with Cluster(tmp_path / "data", services="keys") as cluster:
        wait_until(lambda: have_met(cluster), 60, "the nodes to meet")
        cluster.freeze(2)
        copy_node(cluster.data / "n3", tmp_path / "copy", shifted(1, [3]))
        cluster.thaw(2)
        # n3 is then part of every majority, and its heartbeats tell n1 of these writes.
        cluster.kill(1)
        end = time.monotonic() + 2
        while time.monotonic() < end:
            keys.connect(cluster).incr("writes")
        cluster.kill(2)
        with running(tmp_path / "copy"):
            stays_unready("127.0.1.3")
            assert "outdated copy" in cluster.log(0)


def test_the_original_steps_back_after_a_move_that_one_node_has_missed(tmp_path):
    with Cluster(tmp_path / "data", services="keys") as cluster:
        wait_until(lambda: have_met(cluster), 60, "the nodes to meet")
        cluster.kill(0)
        cluster.kill(2)
        copy_node(cluster.data / "n3", tmp_path / "moved", shifted(1, [3]))
        with running(tmp_path / "moved"):
            wait_until(lambda: probe("127.0.1.3", 7070 + PORT_OFFSET, "/readyz") == 200, 60, "the node that has moved")
        # n1 knows nothing of the move, and so would form a majority with the process at the old address.
        with running(cluster.data / "n3"):
            wait_until(lambda: "outdated copy" in cluster.log(2), 60, "the refusal by n2")
            cluster.start(0)
            stays_unready("127.0.0.3")
        with running(tmp_path / "moved"):
            cluster.nodes[2]["address"] = "127.0.1.3"
            wait_until(lambda: have_met(cluster), 60, "the nodes to meet")


@pytest.mark.parametrize("is_hot", [False, True])
def test_a_copied_cluster_works_beside_its_original_and_never_joins_it(tmp_path, is_hot):
    def copy_all():
        for k in 1, 2, 3:
            copy_node(data / f"n{k}", tmp_path / "copy" / f"n{k}", shifted(1))

    data = tmp_path / "data"
    grow_to_three(data)
    if not is_hot:
        copy_all()
    with Cluster(data, nodes=None) as original:
        wait_until(lambda: have_met(original), 60, "the nodes to meet")
        if is_hot:
            for i in range(3):
                original.freeze(i)
            copy_all()
            for i in range(3):
                original.thaw(i)
        with Cluster(tmp_path / "copy", nodes=None) as copy:
            for cluster in original, copy:
                wait_until(lambda: have_met(cluster), 60, "the nodes to meet")
                assert keys.connect(cluster).incr("writes") == 1
            # Each side now looks for its missing node at every address that it knows.
            original.kill(1)
            copy.kill(2)
            end = time.monotonic() + 5
            while time.monotonic() < end:
                for cluster in original, copy:
                    assert {each["address"] for each in own_status(cluster.nodes[0])["nodes"]} == set(cluster.addresses())
                time.sleep(0.1)
            original.start(1)
            copy.start(2)
            for cluster in original, copy:
                wait_until(lambda: have_met(cluster), 60, "the nodes to meet again")
                assert keys.connect(cluster, 1).incr("writes") == 2
