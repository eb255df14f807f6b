"""A node that is sick but alive steps aside where others can take over, is named by every node, and returns."""

import contextlib
import os
import shutil
import subprocess
import time

import pytest
import requests

import keys
from acknowledged import Writers
from block_device import on_block_device
from cluster import ASTERISM, Cluster, command, own_status, wait_until
from emergency import must, run, states, status, wait_for_ok
from namespaces import NETWORK, NamespaceCluster, ip, why_not

# It times a takeover, and takes the addresses of the bridge.
pytestmark = pytest.mark.long(seconds=80, alone=True, prints=True)

# Twice the promised time, since the clients of all services share two cores with the nodes.
WRITES_AGAIN_S = 20


def get(node, path):
    return requests.get(f"http://{node['address']}:{node['http']}{path}", timeout=5)


def health(cluster):
    return [get(node, "/healthz").status_code for node in cluster.nodes]


def warnings_at(node):
    return [warning["what"] for warning in get(node, "/problems").json()["warnings"]]


def wait_until_all_say(cluster, warning):
    wait_until(lambda: all(warning in warnings_at(node) for node in cluster.nodes), 30, warning, every=0.2)


def wait_until_all_are_well(cluster):
    def are_well():
        return health(cluster) == [200] * 3 and not any(warnings_at(node) for node in cluster.nodes)

    wait_until(are_well, 60, "all nodes to be well", every=0.2)


def created(tmp_path):
    """A stopped cluster that has its folders."""
    cluster = Cluster(tmp_path / "cluster")
    with cluster:
        pass
    return cluster


@pytest.mark.parametrize("fault", ["hangs", "is slow"])
def test_all_services_go_on_while_a_disk(tmp_path, fault):
    cluster = created(tmp_path)
    with on_block_device(cluster.data / "n1", tmp_path) as device, cluster:
        with Writers(cluster, nodes=[1, 2]) as writers:
            writers.wait_for_progress("before the fault")
            keys.connect(cluster, 0).set("known", "before")
            with device.hanging() if fault == "hangs" else device.slow(2):
                began = time.monotonic()
                wait_until(lambda: health(cluster) == [503, 200, 200], WRITES_AGAIN_S, "n1 to step aside", every=0.1)
                writers.wait_for_progress("during the fault")
                took_s = time.monotonic() - began
                print(f"all services wrote again after {took_s:.1f} s")
                assert took_s < WRITES_AGAIN_S

                wait_until_all_say(cluster, "n1 is sick and has stepped aside: its disk is slow or hangs")
                assert states(cluster) == {"n1": "sick", "n2": "up", "n3": "up"}
                assert run(cluster, "status", "--check").returncode == 1
                for node in cluster.nodes:
                    assert 'asterism_node_sick{node="n1",reason="slow_disk"} 1' in get(node, "/metrics").text
                assert keys.connect(cluster, 0).get("known") == b"before"
                assert cluster.log(1).count("counts as down") == 1
            wait_until_all_are_well(cluster)
            writers.wait_for_progress("after the fault")
        writers.check()
        wait_for_ok(cluster)


def test_with_the_setting_off_a_sick_node_is_only_named(tmp_path):
    cluster = created(tmp_path)
    with on_block_device(cluster.data / "n1", tmp_path) as device, cluster:
        must(cluster, "settings", "step_aside", "off")
        wait_until(lambda: own_status(cluster.nodes[0])["settings"]["step_aside"] == "off", 20, "n1 to know the setting")
        must(cluster, "topic", "create", "wakes")
        # It makes n1 write. If n1 leads the metadata, the command gets no answer for a minute.
        write = [ASTERISM, "settings", "balancer", "off", "--data", cluster.data]
        with device.hanging(), subprocess.Popen(write, stdout=subprocess.DEVNULL) as writing:
            wait_until_all_say(cluster, "n1 is sick and serves on: its disk is slow or hangs")
            assert health(cluster) == [200] * 3
            writing.kill()


@contextlib.contextmanager
def nearly_full(folder):
    ballast = folder / "ballast"
    with open(ballast, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(folder).free - (24 << 20))
    yield
    ballast.unlink()


def test_a_node_with_a_nearly_full_disk_steps_aside(small_disk):
    cluster = created(small_disk.parent)
    with cluster:
        client = keys.connect(cluster)
        client.set("first", 1)
        leader = keys.primary(cluster)
    data = cluster.data / f"n{leader + 1}/data"
    shutil.copytree(data, small_disk, dirs_exist_ok=True)
    shutil.rmtree(data)
    data.symlink_to(small_disk)
    with cluster:
        wait_until(lambda: keys.primary(cluster) == leader, 30, "the node to lead the keys again")
        with nearly_full(small_disk):
            wait_until_all_say(cluster, f"n{leader + 1} is sick and has stepped aside: its disk is full or nearly full")
            assert health(cluster) == [503 if node == leader else 200 for node in range(3)]
            assert status(cluster)["nodes"][leader]["free_bytes"] < 32 << 20
            assert f" MiB on n{leader + 1}\n" in must(cluster, "status")
            wait_until(lambda: keys.primary(cluster) != leader, 20, "another node to lead the keys")
            assert keys.connect(cluster, (leader + 1) % 3).set("second", 2)
        wait_until_all_are_well(cluster)


def test_no_node_steps_aside_where_all_disks_are_nearly_full(small_disk):
    with Cluster(small_disk) as cluster:
        with nearly_full(small_disk):
            for node in cluster.nodes:
                wait_until_all_say(cluster, f"{node['name']} is sick and serves on: its disk is full or nearly full")
            assert health(cluster) == [200] * 3
        wait_until_all_are_well(cluster)


def test_one_end_of_a_link_that_is_broken_one_way_steps_aside(tmp_path):
    if why_not():
        pytest.skip(why_not())
    with NamespaceCluster(tmp_path / "data") as cluster:
        for node in cluster.nodes:
            node.update(redis=6379)
        keys.connect(cluster).set("count", 0)
        ip("-n", f"{cluster.tag}n1", "route", "add", "blackhole", f"{NETWORK}.2")
        wait_until_all_say(cluster, "n2 is sick and has stepped aside: its link to n1 is broken")
        assert health(cluster) == [200, 503, 200]
        assert [keys.connect(cluster, node).incr("count") for node in (0, 2)] == [1, 2]
        shown = command("status", "--server", f"http://{NETWORK}.1").stdout
        assert "n2      sick" in shown and "replace" not in shown, shown
        ip("-n", f"{cluster.tag}n1", "route", "del", "blackhole", f"{NETWORK}.2")
        wait_until_all_are_well(cluster)


def test_the_check_exits_as_monitoring_expects(tmp_path):
    def wait_for_check(code, words):
        def has_come():
            done = run(cluster, "status", "--check")
            return done.returncode == code and done.stdout.startswith(words)

        wait_until(has_come, 30, words, every=0.2)

    with Cluster(tmp_path / "data") as cluster:
        wait_for_check(0, "OK: all nodes are up")
        cluster.kill(2)
        wait_for_check(1, "WARNING: n3 is down")
        cluster.kill(1)
        wait_for_check(2, "CRITICAL: the metadata has no majority")
    wait_for_check(2, "CRITICAL: no node answers")
