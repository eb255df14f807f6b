"""Hadoop's writer goes on when its node is killed or stopped. The second time its connection is to another node
than its calls, which relays it."""

import os
import pathlib
import subprocess

import pytest

from cluster import command, wait_until
from hdfs_clients import hdfs_cli, java

pytestmark = pytest.mark.extra(seconds=220)


def is_drained(node):
    """Whether the node has read all that was sent to its port for blocks."""
    ends = subprocess.run(["ss", "-Htn", "state", "established", f"( src {node['address']}:{node['hdfs_data']} or "
                           f"dst {node['address']}:{node['hdfs_data']} )"], capture_output=True, text=True, check=True)
    return all(line.split()[:2] == ["0", "0"] for line in ends.stdout.splitlines())


@pytest.mark.parametrize("kind", ["flushes", "uploads"])
@pytest.mark.parametrize("fault", ["kill", "stop"])
def test_a_writer_goes_on_at_the_next_node(cluster, tmp_path, kind, fault):
    (tmp_path / "file").write_bytes(os.urandom(15_000_000))
    addresses = [f"{node['address']}:{node['hdfs']}" for node in cluster.nodes]
    path = f"/tmp/{kind}-{fault}"
    with subprocess.Popen([*java(tmp_path), "-XX:TieredStopAtLevel=1", pathlib.Path(__file__).with_name("Failover.java"),
                           tmp_path / "file", path, kind, *addresses], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as writer:
        for victim in 0, 1:  # the client uses the first node that answers
            assert writer.stdout.readline(), "the writer has failed"
            wait_until(lambda: is_drained(cluster.nodes[victim]), 30, "the packets to arrive")
            if victim > 0:
                cluster.start(0)
            if fault == "kill":
                cluster.kill(victim)
            else:
                assert command("node", "stop", cluster.nodes[victim]["name"], "--force", "--data", cluster.data).returncode == 0
            print(file=writer.stdin, flush=True)
        code = writer.wait(120)
    cluster.start(1)
    assert code == 0
    hdfs_cli(addresses[2])("get", path, tmp_path / "back")
    assert (tmp_path / "back").read_bytes() == (tmp_path / "file").read_bytes()
