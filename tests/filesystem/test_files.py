"""Files of a cluster through HDFS's clients: written at one node, read the same at the others."""

import os
import re

import pytest

from hdfs_clients import hdfs_cli, rclone

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("files")]

SIZES = {"empty": 0, "small": 6, "largest small": 64 << 10, "piece": (64 << 10) + 1, "pieces": (64 << 20) + 4097}


def address(cluster, node):
    return f"{cluster.nodes[node]['address']}:{cluster.nodes[node]['hdfs']}"


@pytest.fixture(scope="module")
def contents():
    return {name: os.urandom(size) for name, size in SIZES.items()}


@pytest.fixture
def folder(tmp_path, contents):
    made = tmp_path / "files"
    made.mkdir()
    for name, content in contents.items():
        (made / name).write_bytes(content)
    return made


def test_what_one_node_takes_all_nodes_give(cluster, folder, contents, tmp_path):
    nodes = [hdfs_cli(address(cluster, node)) for node in range(3)]
    nodes[0]("mkdir", "-p", "/shared/by all")
    for i, name in enumerate(contents):
        nodes[i % 3]("put", folder / name, f"/shared/{name}")
    for node, hdfs in enumerate(nodes):
        assert hdfs("ls", "/shared").splitlines() == sorted(["by all", *contents])
        for name, content in contents.items():
            back = tmp_path / f"{name} {node}"
            hdfs("get", f"/shared/{name}", back)
            assert back.read_bytes() == content, name
    sums = {hdfs("checksum", "/shared/pieces") for hdfs in nodes}
    assert len(sums) == 1
    nodes[1]("mv", "/shared/pieces", "/shared/by all/moved")
    assert "does not exist" in nodes[2]("cat", "/shared/pieces", fails=True)
    nodes[2]("truncate", "3", "/shared/small")
    nodes[0]("get", "/shared/small", tmp_path / "cut")
    assert (tmp_path / "cut").read_bytes() == contents["small"][:3]
    nodes[0]("rm", "-r", "/shared")
    assert "does not exist" in nodes[1]("ls", "/shared", fails=True)


def test_homes_and_permissions(cluster, folder):
    ada, eve = (hdfs_cli(address(cluster, node), user) for node, user in enumerate(["ada", "eve"]))
    ada("put", folder / "small", "/user/ada/notes")
    assert ada("ls", "/user/ada") == "notes\n"
    ada("chmod", "600", "/user/ada/notes")
    for command in ("cat", "rm"):
        assert re.search("permission denied|AccessControlException", eve(command, "/user/ada/notes", fails=True))
    assert ada("ls", "/user/ada") == "notes\n"


def test_rclone(cluster, folder, tmp_path):
    for k in range(1100):  # more than a page of a listing
        (folder / f"{k}.txt").write_text(f"{k}")
    first, second = (rclone(address(cluster, node), tmp_path) for node in (0, 1))
    first("sync", "--transfers", "16", folder, "files:/synced")
    second("check", "--download", folder, "files:/synced")
    (folder / "small").unlink()
    (folder / "1.txt").write_text("changed")
    second("sync", folder, "files:/synced")
    first("check", "--download", folder, "files:/synced")
