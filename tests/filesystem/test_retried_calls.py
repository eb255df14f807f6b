"""A call of HDFS's protocol that comes again with its client's id and its call id has its first result, at any node."""

import pytest
import requests

from hdfs_connection import HdfsConnection, LogWriter, fields_of, message

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("files")]

CLIENT = "DFSClient_NONMAPREDUCE_1_1"


def connect(node):
    return HdfsConnection(node["address"], node["hdfs"])


def read(node, path):
    return requests.get(f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1{path}?op=OPEN", timeout=60).content


def failed_over(connection, node, retries=1):
    """A connection to that node, whose next call has the ids of the latest call of the given one."""
    other = connect(node)
    other.client_id, other.call_id, other.retries = connection.client_id, connection.call_id - 1, retries
    return other


def creation(path, flags=1):
    return (1, path), (2, message((1, 0o644))), (3, CLIENT), (4, flags), (5, 1), (6, 3), (7, 1 << 28)


@pytest.mark.parametrize("home", ["", "/user/ada"])
def test_rename_and_delete(cluster, home):
    client = connect(cluster.nodes[0])
    client.call("mkdirs", (1, f"{home}/old"), (2, message((1, 0o755))), (3, 1))
    for method, *fields in ("rename", (1, f"{home}/old"), (2, f"{home}/new")), ("delete", (1, f"{home}/new"), (2, 1)):
        assert client.call(method, *fields) == {1: 1}
        for node in cluster.nodes:
            assert failed_over(client, node).call(method, *fields) == {1: 1}
        assert client.call(method, *fields) == {1: 0}  # another call


@pytest.mark.parametrize("again_at", [0, 1])
def test_a_file_is_written_where_its_create_was_repeated(cluster, again_at):
    path, node = f"/created{again_at}", cluster.nodes[again_at]
    client = connect(cluster.nodes[0])
    created = client.call("create", *creation(path))
    other = failed_over(client, node)
    assert other.call("create", *creation(path)) == created
    writer = LogWriter(node, path, created_by=other)
    writer.send(b"written")
    assert writer.is_acknowledged()
    assert read(cluster.nodes[2], path) == b"written"


def test_a_first_attempt_that_comes_late_replaces_nothing(cluster):
    client = connect(cluster.nodes[0])
    client.retries = 1
    client.call("create", *creation("/late", flags=3))
    late = failed_over(client, cluster.nodes[1], retries=0)
    writer = LogWriter(cluster.nodes[0], "/late", created_by=client)
    late.call("create", *creation("/late", flags=3))
    writer.send(b"written")
    assert writer.is_acknowledged()
    assert read(cluster.nodes[2], "/late") == b"written"


def test_complete_succeeds_again_if_the_file_has_all_bytes(cluster):
    writer = LogWriter(cluster.nodes[0], "/completed")
    writer.send(b"written")
    assert writer.is_acknowledged()
    block = fields_of(writer.block)

    def complete(client, size):
        last = message((1, block[1]), (2, block[2]), (3, block[3]), (4, size))
        return client.call("complete", (1, "/completed"), (2, CLIENT), (3, last))

    assert complete(writer.names, 7) == {1: 1}
    for node in cluster.nodes:
        assert complete(failed_over(writer.names, node), 7) == {1: 1}
    with pytest.raises(AssertionError, match="LeaseExpired"):
        complete(writer.names, 8)
