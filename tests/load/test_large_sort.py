"""A sort of 2 GB (ASTERISM_SORT_MB) on nodes with 100 MiB of memory."""

import os
import pathlib
import random
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "jobs"))

from cluster import Cluster, peak_resident_mb
from jobs import Jobs

pytestmark = pytest.mark.long(seconds=250, prints=True)

MEGABYTES = int(os.environ.get("ASTERISM_SORT_MB", 2000))
MEMORY_MIB = 100


def test_memory_does_not_grow_with_the_input(tmp_path):
    numbers, checksum = random.Random(1), 0

    def pieces():
        nonlocal checksum
        for _ in range(MEGABYTES):
            lines = [b"%020x%s" % (numbers.getrandbits(80), b"-" * 79) for _ in range(10_000)]
            checksum += sum(map(hash, lines))
            yield b"\n".join(lines) + b"\n"

    def peaks():
        return [int(peak_resident_mb(node["pid"])) for node in cluster.nodes]

    with Cluster(tmp_path / "data", nodes=int(os.environ.get("ASTERISM_SORT_NODES", 3)), memory=MEMORY_MIB) as cluster:
        jobs = Jobs(cluster, tmp_path)
        jobs.put("/in", pieces())
        before = peaks()
        done = jobs.command("run", "sort", "-input", "/in", "-output", "/out", timeout=1500)
        assert done.returncode == 0, done.stderr
        after = peaks()
        print(done.stdout, "peak MiB before and after:", before, after)
        previous = b""
        for part in jobs.names("/out")[1:]:
            rest = b""
            for piece in jobs.webhdfs("GET", f"/out/{part}", "OPEN", stream=True).iter_content(1 << 20):
                *lines, rest = (rest + piece).split(b"\n")
                checksum -= sum(map(hash, lines))
                lines.insert(0, previous)
                assert lines == sorted(lines)
                previous = lines[-1]
        assert checksum == 0
        assert max(after) <= MEMORY_MIB
