"""Transfers between a cluster and another node of IPFS, which is anything with `address`, connect(), add() and get()."""

import concurrent.futures
import filecmp
import json
import os
import pathlib
import random
import shutil
import tarfile
import urllib.error
import urllib.parse
import urllib.request
from typing import Any, Callable, Iterator, Protocol

from cluster import Cluster

LIMIT_S = 120
LARGE = "large"
BOUNDARY = "6f1ed002ab5595859014ebf0951522d9"


class Node(Protocol):
    address: str

    def connect(self, address: str) -> None: ...

    def add(self, folder: pathlib.Path) -> str: ...

    def get(self, cid: str, folder: pathlib.Path) -> None: ...


class RpcNode:
    """Kubo or a node of the cluster, through Kubo's RPC."""

    def __init__(self, host: str, port: int) -> None:
        self.url = f"http://{host}:{port}/api/v0/"
        self.id = self.call("id")["ID"]
        self.address = self.call("id")["Addresses"][0]

    def open(self, command: str, *arguments: str, body: Iterator[bytes] | None = None, **options: str) -> Any:
        query = [("arg", each) for each in arguments] + [(name.replace("_", "-"), value) for name, value in options.items()]
        headers = {"Content-Type": f"multipart/form-data; boundary={BOUNDARY}"} if body else {}
        request = urllib.request.Request(f"{self.url}{command}?{urllib.parse.urlencode(query)}", body, headers, method="POST")
        try:
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=LIMIT_S)
        except urllib.error.HTTPError as error:
            raise RuntimeError(f"{command}: {error.read().decode()}") from None

    def call(self, command: str, *arguments: str, **options: Any) -> Any:
        """The last line of the answer."""
        with self.open(command, *arguments, **options) as answer:
            return json.loads(answer.read().splitlines()[-1])

    def peers(self) -> set[str]:
        return {peer["Peer"] for peer in self.call("swarm/peers")["Peers"] or []}

    def connect(self, address: str) -> None:
        self.call("swarm/connect", address)

    def add(self, folder: pathlib.Path) -> str:
        def parts() -> Iterator[bytes]:
            for file in sorted(folder.iterdir()):
                yield f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="file"; filename="{file.name}"\r\n\r\n'.encode()
                yield file.read_bytes() + b"\r\n"
            yield f"--{BOUNDARY}--\r\n".encode()
        return self.call("add", body=parts(), wrap_with_directory="true")["Hash"]

    def get(self, cid: str, folder: pathlib.Path) -> None:
        with self.open("get", cid) as answer, tarfile.open(fileobj=answer, mode="r|", bufsize=1 << 16) as archive:
            for member in archive:
                if member.isfile():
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
    assert second.call("pin/add", cid)["Pins"] == [cid]
    third.call("swarm/disconnect", peer.address)
    assert not third.peers()
    check_copy(third, cid, original, copies / "stored")
