"""Large requests take turns: twenty at once stay within a node's memory, and a client that stalls stops nobody."""

import concurrent.futures
import re
import socket
import struct
import urllib.request

import pytest

import keys
from cluster import Cluster, peak_resident_mb, wait_until
from large_requests import LARGEST_MIB, MAKERS, MIB
from stalls import measured

MEMORY_MIB = 256


@pytest.mark.long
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
