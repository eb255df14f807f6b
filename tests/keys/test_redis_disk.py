"""What a full cache takes of a node's disk."""

import concurrent.futures
import contextlib
import os
import time

import pytest

from cluster import Cluster, command
from keys import connect

pytestmark = pytest.mark.long(seconds=30)

MIB = 1 << 20
MAXMEMORY = 64 * MIB
WRITERS = 2
PIPELINE_BYTES = 400_000


def folder_bytes(folder):
    total = 0
    for path in [os.path.join(parent, name) for parent, _, names in os.walk(folder) for name in names]:
        with contextlib.suppress(FileNotFoundError):
            total += os.stat(path).st_blocks * 512
    return total


def write(client, prefix, value_bytes, total_bytes):
    """New keys with values that no compression shortens."""
    at_once = PIPELINE_BYTES // value_bytes
    for first in range(0, total_bytes // value_bytes, at_once):
        client.mset({f"{prefix}:{number}": os.urandom(value_bytes) for number in range(first, first + at_once)})


def peak_while_written(cluster, value_bytes, total_bytes):
    """The largest sample of the node's folder."""
    client, peak, began = connect(cluster), 0, time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write, client, number, value_bytes, total_bytes // WRITERS) for number in range(WRITERS)]
        while concurrent.futures.wait(writers, timeout=0.02).not_done:
            peak = max(peak, folder_bytes(cluster.data / cluster.nodes[0]["name"]))
        for writer in writers:
            writer.result()
    print(f"values of {value_bytes} bytes: {peak // MIB} MiB at most, {total_bytes / MIB / (time.monotonic() - began):.0f} MiB/s")
    return peak


@pytest.fixture
def cache(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        connect(cluster).execute_command("CONFIG", "SET", "maxmemory", MAXMEMORY, "maxmemory-policy", "allkeys-lru")
        yield cluster


@pytest.mark.parametrize("value_bytes, times", [(100_000, 10), (1000, 3)])
def test_a_cache_takes_at_most_three_times_its_maxmemory(cache, value_bytes, times):
    assert MAXMEMORY < peak_while_written(cache, value_bytes, times * MAXMEMORY) <= 3 * MAXMEMORY
    assert 0.9 * MAXMEMORY < connect(cache).info("memory")["used_memory"] <= MAXMEMORY


@pytest.mark.needs("tables")
def test_the_bound_holds_after_a_restart_and_beside_an_idle_table(cache):
    """The table's row lies in the oldest segment of the write-ahead log."""
    write(connect(cache), "before", 100_000, MAXMEMORY // 4)
    cache.end()
    cache.begin()
    created = command("cql", "--data", cache.data, "-e", """
        CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
        CREATE TABLE shop.orders (id int PRIMARY KEY);
        INSERT INTO shop.orders (id) VALUES (1)""")
    assert created.returncode == 0, created.stderr
    assert peak_while_written(cache, 100_000, 3 * MAXMEMORY) <= 3 * MAXMEMORY
