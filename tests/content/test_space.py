"""Content takes the space of what it keeps, also if nodes die while packs are rewritten."""

import concurrent.futures
import contextlib
import pathlib
import random
import time

import pytest

from cluster import Cluster, command, find_paths, wait_until
from ipfs import Ipfs, IpfsError

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("content")]

MIB = 1 << 20


def bytes_of_files(cluster):
    """For each node: the pieces of the users' files and of packs."""
    def size_of(path):
        with contextlib.suppress(FileNotFoundError):
            return path.stat().st_size if path.is_file() else 0
        return 0

    return [sum(map(size_of, find_paths(folder, "**/*"))) for folder in pathlib.Path(cluster.data).glob("*/data/files")]


def commit_versions(cluster, folder, megabytes):
    """Each differs in one byte from the one before. Returns them, the latest first."""
    content, versions = bytearray(random.Random(1).randbytes(megabytes * MIB)), []
    for number in range(5):
        content[number * MIB] ^= 1
        (folder / "large").write_bytes(content)
        for arguments in ("fs", "put", "-f", folder / "large", "/large"), ("ipfs", "commit", "/large"):
            done = command(*arguments, "--data", cluster.data, timeout=120)
            assert done.returncode == 0, done
        versions.insert(0, bytes(content))
    return versions


def pin_two_of(ipfs, count):
    """Returns the two files by their CIDs."""
    choice = random.Random(2)
    files = {f"folder/{number}": choice.randbytes(200_000) for number in range(count)}
    *added, folder = ipfs.lines("add", parts=files)
    kept = {line["Hash"]: files[line["Name"]] for line in (added[1], added[-1])}
    ipfs.call("pin/add", *kept)
    ipfs.call("pin/rm", folder["Hash"])
    return kept


def test_gc_rewrites_sparse_packs(cluster, nodes, tmp_path):
    kept = pin_two_of(nodes[0], 20) | {f"/large~{back}": each for back, each in enumerate(commit_versions(cluster, tmp_path, 5))}
    wait_until(lambda: nodes[1].call("repo/stat")["RepoSize"] > 25 * MIB, 30, "the packs to be counted")
    nodes[2].raw("repo/gc")
    wait_until(lambda: nodes[1].call("repo/stat")["RepoSize"] < 7 * MIB, 30, "the packs to be counted")
    assert all(nodes[1].cat(path) == content for path, content in kept.items())


@pytest.mark.long(seconds=100)
def test_disks_get_their_space_back_through_kills(tmp_path):
    with Cluster(tmp_path / "data") as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
        kept = pin_two_of(Ipfs.of(cluster), 600)
        kept |= {f"/large~{back}": each for back, each in enumerate(commit_versions(cluster, tmp_path, 40))}
        for node, pause_s in (0, 0.02), (1, 0.1), (2, 0.2):
            collecting = pool.submit(Ipfs.of(cluster, node).raw, "repo/gc")
            time.sleep(pause_s)  # to reach different steps of the collection
            cluster.kill(node)
            concurrent.futures.wait([collecting])
            cluster.start(node)
        kubos_bytes = 43 * MIB
        # The background does the rest, after the sessions of the killed nodes have expired.
        wait_until(lambda: max(bytes_of_files(cluster)) < 1.3 * kubos_bytes + 5 * MIB, 400, "the space", every=1)
        print("MiB on each node:", [size / MIB for size in bytes_of_files(cluster)])
        assert all(Ipfs.of(cluster, 1).cat(path) == content for path, content in kept.items())


@pytest.mark.long(seconds=130)
def test_what_a_name_leads_to_does_not_expire(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, ipfs_unpinned_minutes=1) as cluster:
        ipfs = Ipfs.of(cluster)
        named = ipfs.add_tree({"page": b"named"}, pin=False)
        name = ipfs.call("name/publish", f"/ipfs/{named}/page")["Name"]
        nameless = ipfs.add(b"nameless", pin=False)
        wait_until(lambda: "unpinned blocks have expired" in cluster.log(0), 240, "a line in the log", every=1)
        with pytest.raises(IpfsError, match="not found"):
            ipfs.cat(nameless)
        assert ipfs.cat(f"/ipns/{name}") == b"named"
