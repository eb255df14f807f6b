"""Nodes are killed under a client that writes through another one: it notices nothing, and every file is whole."""

import os
import subprocess
import time

import pytest

from hdfs_clients import rclone

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("files")]

SMALL, LARGE, LARGE_BYTES = 1000, 3, 70 << 20
UP_S, DOWN_S = 2, 1.5


def test_nodes_are_killed_under_a_writer(cluster, tmp_path):
    folder = tmp_path / "files"
    folder.mkdir()
    for k in range(SMALL):
        (folder / f"small{k}").write_bytes(os.urandom(k * 7))
    for k in range(LARGE):
        (folder / f"large{k}").write_bytes(os.urandom(LARGE_BYTES))
    clients = [rclone(f"{node['address']}:{node['hdfs']}", tmp_path) for node in cluster.nodes]
    strict = ["--retries", "1", "--low-level-retries", "1"]
    writer = subprocess.Popen([*map(str, clients[0].command), "copy", *strict, "--transfers", "8", folder, "files:/f"],
                              env=clients[0].environment, stderr=subprocess.PIPE)
    kills = 0
    while writer.poll() is None and kills < 20:
        time.sleep(UP_S / 2)
        victim = 1 + kills % 2
        cluster.kill(victim)
        kills += 1
        time.sleep(DOWN_S)
        cluster.start(victim)
        time.sleep(UP_S / 2)
    assert writer.wait(120) == 0, writer.stderr.read().decode()
    assert kills > 0
    for client in clients:
        client("check", "--download", folder, "files:/f")
