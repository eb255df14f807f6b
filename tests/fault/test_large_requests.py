"""Large requests take turns: twenty at once stay within a node's memory, and a client that stalls stops nobody."""

import concurrent.futures
import pathlib
import re
import socket
import struct
import urllib.request

import pytest

import keys
from cluster import Cluster, peak_resident_mb, wait_until
from large_requests import LARGEST_MIB, MAKERS, MIB, bitcoin_block, sql_statement
from stalls import measured

MEMORY_MIB = 256


@pytest.mark.long(seconds=60, alone=True, prints=True)
@pytest.mark.parametrize("maker", MAKERS, ids=lambda maker: maker.__name__)
def test_twenty_clients_stay_within_the_budget(tmp_path, maker):
    with Cluster(tmp_path / "data", memory=MEMORY_MIB) as cluster:
        send = maker(cluster, tmp_path)
        with measured(cluster, maker.__name__), concurrent.futures.ThreadPoolExecutor(20) as threads:
            list(threads.map(send, range(20)))
        peaks = [round(peak_resident_mb(node["pid"])) for node in cluster.nodes]
        print(f"with peaks of {peaks} MiB")
        assert max(peaks) <= MEMORY_MIB + 64 + 3 * LARGEST_MIB


def waiting(node):
    with urllib.request.urlopen(f"http://{node['address']}:{node['http']}/metrics") as page:
        return float(re.search(r"^asterism_large_requests_waiting\S* (\S+)", page.read().decode(), re.M)[1])


def test_a_stalled_upload_delays_large_requests_and_no_small_one(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster, concurrent.futures.ThreadPoolExecutor(1) as threads:
        node = cluster.nodes[0]
        with socket.create_connection((node["address"], node["kafka"])) as stalled:
            # More than the kernel's buffers hold, so the node has begun to read it.
            stalled.sendall(struct.pack(">i", 24 * MIB) + bytes(20 * MIB))
            large = threads.submit(keys.connect(cluster).set, "large", bytes(13 * MIB))
            wait_until(lambda: waiting(node) == 1, 30, "the large request to wait")
            assert keys.connect(cluster).set("small", bytes(30_000))
            assert not large.done()
            assert large.result()


@pytest.mark.parametrize("memory_mib, shares", [(128, True), (1024, False)])
def test_nodes_share_a_turn_only_while_little_memory_is_free(tmp_path, memory_mib, shares):
    with Cluster(tmp_path / "data", memory=memory_mib) as cluster, concurrent.futures.ThreadPoolExecutor(1) as threads:
        assert keys.connect(cluster).set("small", "")
        with socket.create_connection((cluster.nodes[2]["address"], cluster.nodes[2]["kafka"])) as stalled:
            stalled.sendall(struct.pack(">i", 60 * MIB) + bytes(40 * MIB))
            large = threads.submit(keys.connect(cluster, 1).set, "large", bytes(40 * MIB))
            wait_until(lambda: large.done() or waiting(cluster.nodes[1]) == 1, 30, "the large request to wait or end")
            assert bool(concurrent.futures.wait([large], timeout=2).not_done and waiting(cluster.nodes[1])) == shares
            # The turn passes on although its holder never ends it.
            cluster.kill(2)
            assert large.result()


def allocated_mib(node):
    """Resident, without the pages of the program's files."""
    return int(re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{node['pid']}/status").read_text())[1]) / 1024


@pytest.mark.parametrize("maker", [sql_statement, bitcoin_block], ids=lambda maker: maker.__name__)
def test_a_request_that_stores_nothing_leaves_no_memory_behind(tmp_path, maker):
    with Cluster(tmp_path / "data", nodes=1, memory=MEMORY_MIB) as cluster:
        node, send = cluster.nodes[0], maker(cluster, tmp_path)
        before_mib = allocated_mib(node)
        for number in range(5):
            send(number)
            # The allocator keeps 0, 8 or, once in 75 requests, 16 MiB for the next ones.
            wait_until(lambda: allocated_mib(node) < before_mib + 2 * LARGEST_MIB, 10, "the memory to return")
