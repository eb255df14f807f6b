"""A client that only waits for the acknowledgements of its packets, as HBase's log writer does, loses none of them."""

import os

import pytest
import requests

from cluster import OTHER_PORT_OFFSET, SMALL_DISK_MB, Cluster, nodes_agree, wait_until
from hdfs_connection import HdfsConnection, LogWriter, message

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("files")]

PACKETS = 100


def webhdfs(node, path, op):
    answer = requests.get(f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1{path}", {"op": op}, timeout=60)
    assert answer.ok, answer.text
    return answer


def is_under_construction(node, path):
    return webhdfs(node, path, "GET_BLOCK_LOCATIONS").json()["LocatedBlocks"]["isUnderConstruction"]


def recover(node, path):
    HdfsConnection(node["address"], node["hdfs"]).recover_lease(path)
    return webhdfs(node, path, "OPEN").content


def test_recovery_of_what_is_no_file_fails_with_the_words_of_hdfs(cluster):
    connection = HdfsConnection(cluster.nodes[0]["address"], cluster.nodes[0]["hdfs"])
    connection.call("mkdirs", (1, "/folder"), (2, message((1, 0o755))), (3, 1))
    for path, words in ("/missing", "File does not exist"), ("/no/folder", "File does not exist"), \
            ("/folder", "Path is not a file"):
        expected = "java.io.FileNotFoundException", f"{words}: {path}"
        assert connection.refusal("recoverLease", (1, path), (2, "client")) == expected
        assert connection.refusal("isFileClosed", (1, path)) == expected
        assert connection.refusal("truncate", (1, path), (2, 0), (3, "client")) == expected


def test_readers_and_recovery_see_every_flush(cluster):
    first, second, _ = cluster.nodes
    writer, content = LogWriter(first, "/read"), b""
    for _ in range(PACKETS):
        content += os.urandom(1000)
        writer.send(content[-1000:])
        assert writer.is_acknowledged()
        assert webhdfs(second, "/read", "OPEN").content == content
    assert is_under_construction(second, "/read")
    assert recover(second, "/read") == content
    assert not is_under_construction(second, "/read")
    writer.send(b"too late")
    assert not writer.is_acknowledged()


@pytest.mark.parametrize("packet_bytes", [1000, 64 << 10])
def test_acknowledged_packets_outlive_their_node(cluster, packet_bytes):
    """The node dies while further packets are in flight."""
    path, in_flight = f"/killed-{packet_bytes}", 10
    wait_until(lambda: nodes_agree(cluster), 20, "all nodes to be up")
    writer, content = LogWriter(cluster.nodes[0], path), os.urandom((PACKETS + in_flight) * packet_bytes)
    for number in range(PACKETS + in_flight):
        writer.send(content[number * packet_bytes:(number + 1) * packet_bytes])
        assert number < in_flight or writer.is_acknowledged()
    cluster.kill(0)
    try:
        kept = recover(cluster.nodes[1], path)
    finally:
        cluster.start(0)
    assert len(kept) >= PACKETS * packet_bytes
    assert content.startswith(kept)


def test_a_packet_that_finds_no_room_is_not_acknowledged(small_disk):
    packet = os.urandom(1 << 20)
    with Cluster(small_disk, 3, OTHER_PORT_OFFSET) as cluster:
        writer, acknowledged = LogWriter(cluster.nodes[0], "/full"), 0
        while True:
            writer.send(packet)
            if not writer.is_acknowledged():
                break
            acknowledged += 1
            assert acknowledged < SMALL_DISK_MB, "more is acknowledged than the disk holds"
        assert acknowledged > 0
        assert recover(cluster.nodes[1], "/full").startswith(packet * acknowledged)
