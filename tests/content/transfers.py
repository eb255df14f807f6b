"""Transfers between a cluster and another node of IPFS, which is anything with `address`, connect(), add() and get()."""

import concurrent.futures
import contextlib
import filecmp
import http.client
import os
import pathlib
import random
import shutil
import tarfile
from collections.abc import Callable
from typing import Protocol

from cluster import Cluster
from ipfs import Ipfs

LIMIT_S = 120
LARGE = "large"


class Node(Protocol):
    address: str

    def connect(self, address: str) -> None: ...

    def add(self, folder: pathlib.Path) -> str: ...

    def get(self, cid: str, folder: pathlib.Path) -> None: ...


class RpcNode:
    """Kubo or a node of the cluster, through Kubo's RPC."""

    def __init__(self, host: str, port: int) -> None:
        self.rpc = Ipfs(host, port, timeout_s=LIMIT_S)
        own = self.rpc.call("id")
        self.id, self.address = own["ID"], own["Addresses"][0]

    def peers(self) -> set[str]:
        return {peer["Peer"] for peer in self.rpc.call("swarm/peers")["Peers"] or []}

    def connect(self, address: str) -> None:
        self.rpc.call("swarm/connect", address)

    def add(self, folder: pathlib.Path) -> str:
        return self.rpc.add_tree({file.name: file.read_bytes() for file in sorted(folder.iterdir())})

    def get(self, cid: str, folder: pathlib.Path) -> None:
        """Writes the files while they arrive."""
        with contextlib.closing(http.client.HTTPConnection(self.rpc.host, self.rpc.port, timeout=LIMIT_S)) as connection:
            connection.request("POST", f"/api/v0/get?arg={cid}")
            answer = connection.getresponse()
            assert answer.status == 200, answer.read()
            with tarfile.open(fileobj=answer, mode="r|", bufsize=1 << 16) as archive:
                for member in filter(tarfile.TarInfo.isfile, archive):
                    with open(folder / pathlib.Path(member.name).name, "wb") as file:
                        shutil.copyfileobj(archive.extractfile(member), file)


def nodes_of(cluster: Cluster) -> list[RpcNode]:
    return [RpcNode(node["address"], node["ipfs_api"]) for node in cluster.nodes]


def make_folder(folder: pathlib.Path, files: int, large_mb: int) -> pathlib.Path:
    """Small files and a large one. The content depends on the path, so that no other test has added it."""
    luck = random.Random(str(folder))
    folder.mkdir()
    for number in range(files):
        (folder / f"{number:04}").write_bytes(luck.randbytes(luck.randrange(1, 3000)))
    with open(folder / LARGE, "wb") as large:
        for _ in range(large_mb):
            large.write(luck.randbytes(1_000_000))
    return folder


def check_copy(reader: Node, cid: str, original: pathlib.Path, copy: pathlib.Path,
               meanwhile: Callable[[], None] = lambda: None) -> None:
    """`meanwhile` runs when the reader has written a quarter of the large file, which is a pipe and so holds it back."""
    copy.mkdir()
    os.mkfifo(copy / LARGE)
    expected = (original / LARGE).read_bytes()

    def get() -> None:
        # Also a reader that fails before it opens the pipe must end it.
        with open(copy / LARGE, "wb"):
            reader.get(cid, copy)

    with concurrent.futures.ThreadPoolExecutor() as threads:
        getting = threads.submit(get)
        with open(copy / LARGE, "rb") as pipe:
            large = pipe.read(len(expected) // 4)
            meanwhile()
            large += pipe.read()
        getting.result()
    is_same = large == expected
    assert is_same, f"the large file differs: {len(large)} bytes for {len(expected)}"
    (copy / LARGE).unlink()
    names = sorted(file.name for file in copy.iterdir())
    assert names == sorted(file.name for file in original.iterdir() if file.name != LARGE)
    assert filecmp.cmpfiles(original, copy, names, shallow=False)[0] == names


def check_serving(cluster: Cluster, peer: Node, original: pathlib.Path, copy: pathlib.Path, told: int) -> None:
    """The peer is told of the first `told` nodes, and the very first is killed during the transfer."""
    nodes = nodes_of(cluster)
    cid = nodes[1].add(original)
    for node in nodes[:told]:
        peer.connect(node.address)
    check_copy(peer, cid, original, copy, meanwhile=lambda: cluster.kill(0))


def check_fetching(cluster: Cluster, peer: Node, original: pathlib.Path, copies: pathlib.Path) -> None:
    """The node that has met the peer is killed while another fetches. The third then has all without the peer."""
    first, second, third = nodes_of(cluster)
    cid = peer.add(original)
    first.connect(peer.address)
    check_copy(second, cid, original, copies / "fetched", meanwhile=lambda: cluster.kill(0))
    assert second.rpc.call("pin/add", cid)["Pins"] == [cid]
    third.rpc.call("swarm/disconnect", peer.address)
    assert not third.peers()
    check_copy(third, cid, original, copies / "stored")
