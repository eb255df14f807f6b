"""Many clients create files of 1 KB in one directory, which is then listed in pages. The nodes' memory stays bounded."""

import json
import os
import pathlib
import subprocess

import pytest

from cluster import ROOT, Cluster, peak_resident_mb

pytestmark = pytest.mark.long(seconds=160, prints=True)

BUILD = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release"))
CLIENTS = 96
MEMORY_MB = {100_000: 115, 1_000_000: 300}  # by the number of files
PAGE_MS = 500


def load(*arguments: object) -> dict[str, float]:
    done = subprocess.run([BUILD / "files_load", *map(str, arguments)], stdout=subprocess.PIPE, text=True, check=True)
    found: dict[str, float] = json.loads(done.stdout)
    return found


@pytest.mark.parametrize("files", [100_000, pytest.param(1_000_000, marks=pytest.mark.extra(seconds=1000, prints=True))])
def test_files_are_created_and_listed_in_bounded_memory(tmp_path: pathlib.Path, files: int) -> None:
    subprocess.run(["cmake", "--build", BUILD, "--target", "files_load"], check=True, capture_output=True)
    with Cluster(tmp_path / "data") as cluster:
        servers = [f"{node['address']}:{node['hdfs']}" for node in cluster.nodes]
        made = load("fill", ",".join(servers), "/files", files, 1, CLIENTS)
        print(f"  {made['ops_s']:,.0f} files/s, p99 {made['p99_ms']:.0f} ms")
        assert made["operations"] == files
        found = load("list", servers[0], "/files/0")
        listed, slowest = found["entries"], found["p99_ms"]
        memory = [peak_resident_mb(node["pid"]) for node in cluster.nodes]
        print(f"  slowest page {slowest:.0f} ms; at most {', '.join(f'{mb:.0f}' for mb in memory)} MB")
        assert listed == files
        assert slowest < PAGE_MS
        assert max(memory) <= MEMORY_MB[files]
