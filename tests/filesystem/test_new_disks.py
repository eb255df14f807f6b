"""Every node gets a new disk in turn, each as soon as `status --check` allows it."""

import os
import shutil

import pytest

from cluster import Cluster, command, own_status, wait_until

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("files")]

CONTENT = os.urandom(1 << 20)


def run(cluster, *arguments):
    return command(*arguments, "--data", cluster.data)


def pieces(cluster, node):
    return list((cluster.data / f"n{node + 1}/data/files").glob("*/*"))


def wait_for_green(cluster):
    wait_until(lambda: run(cluster, "status", "--check").returncode == 0, 60, "status --check to say OK")


def put_file(cluster, tmp_path):
    (tmp_path / "photo").write_bytes(CONTENT)
    assert run(cluster, "fs", "put", tmp_path / "photo", "/photo").returncode == 0
    wait_for_green(cluster)


def assert_file_is_whole(cluster, tmp_path):
    got = run(cluster, "fs", "get", "/photo", tmp_path / "back")
    assert got.returncode == 0, got.stderr
    assert (tmp_path / "back").read_bytes() == CONTENT


def test_a_node_is_rebuilding_until_it_has_its_pieces_again(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        put_file(cluster, tmp_path)
        for node in 2, 1, 0:
            cluster.kill(node)
            shutil.rmtree(cluster.data / f"n{node + 1}/data")
            (cluster.data / f"n{node + 1}/node.served").unlink()
            cluster.start(node)
            wait_until(lambda: own_status(cluster.nodes[node])["state"] == "serving", 60, "the end of the rebuilding")
            assert pieces(cluster, node)
            wait_for_green(cluster)
        assert_file_is_whole(cluster, tmp_path)


def test_pieces_that_went_while_a_node_was_down_are_copied_before_the_check_passes(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        put_file(cluster, tmp_path)
        cluster.kill(1)
        shutil.rmtree(cluster.data / "n2/data/files")
        cluster.start(1)
        wait_for_green(cluster)
        assert pieces(cluster, 1)
