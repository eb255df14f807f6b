"""A client goes on fetching, and the cluster on fetching for itself, while nodes restart, join, leave and are replaced."""

import json
import random
import re
import subprocess

import pytest

from cluster import ASTERISM, PORT_OFFSET, Cluster, command, wait_until
from torrents import content_of, listed, put, torrent

pytestmark = pytest.mark.long(seconds=20)

SEED = f"127.0.0.1:{6891 + PORT_OFFSET}"
RANDOM = random.Random(2)


def change(cluster, *arguments):
    done = command("node", *arguments, "--data", cluster.data, "--json", timeout=180)
    assert done.returncode == 0, done.stdout + done.stderr + cluster.log_tails()
    return json.loads(done.stdout)


def test_fetches_go_on_while_members_change(tmp_path):
    served, wanted = RANDOM.randbytes(1_000_000), RANDOM.randbytes(1_000_000)
    (tmp_path / "wanted").write_bytes(wanted)
    with Cluster(tmp_path / "data") as cluster:
        put(cluster, "/served", served)
        link = torrent(cluster, "seed", "/served", "--piece-size", "32K")["magnet"]

        def start(*arguments):
            return subprocess.Popen([ASTERISM, "torrent", *arguments, "--data", cluster.data, "--json"], stdout=subprocess.PIPE)

        def restart_in_turn():
            for node in range(3):
                cluster.kill(node)
                cluster.start(node)
                wait_until(lambda: listed(cluster, "served")["nodes"] == 3, 60, "all nodes to seed", every=0.2)

        def add_and_decommission():
            cluster.nodes.append(change(cluster, "add"))
            change(cluster, "decommission", "n1")

        def replace():
            cluster.kill(1)
            cluster.nodes.append(change(cluster, "replace", "n2"))

        with start("seed", tmp_path / "wanted", "--piece-size", "32K", "--no-tracker", "--listen", SEED) as seed:
            try:
                source = json.loads(seed.stdout.readline())["magnet"]
                torrent(cluster, "get", source, "--into", "/fetched", "--peer", SEED, "--download-limit", "40K",
                        "--detach")
                for step in restart_in_turn, add_and_decommission, replace:
                    folder = tmp_path / step.__name__
                    with start("get", link, "--dir", folder, "--download-limit", "150K") as client:
                        try:
                            wait_until(lambda: list(folder.glob("*.part")), 60, "the first piece")
                            step()
                            assert client.wait(120) == 0
                        finally:
                            client.kill()
                    assert (folder / "served").read_bytes() == served
                wait_until(lambda: listed(cluster, "wanted")["state"] == "seeding", 120, "the cluster's fetch", every=0.2)
            finally:
                seed.terminate()
        assert content_of(cluster, "/fetched/wanted", node=4) == wanted
        for shown in torrent(cluster, "show", "served"), listed(cluster, "served"):
            assert sorted(re.findall(r"127\.0\.0\.(\d)", shown["magnet"])) == ["3", "4", "5"]
        # The last of the nodes that the link names is gone; a new one is enough.
        cluster.kill(2)
        torrent(cluster, "get", link, "--dir", tmp_path / "last", "--peer", f"127.0.0.5:{cluster.nodes[0]['torrent']}")
        assert (tmp_path / "last/served").read_bytes() == served
