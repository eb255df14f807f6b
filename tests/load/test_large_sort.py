"""A sort of up to 2 GB on nodes with 100 MiB of memory."""

import pathlib
import random
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "jobs"))

from cluster import Cluster, peak_resident_mb
from jobs import Jobs

pytestmark = pytest.mark.long(seconds=30, prints=True)

MEMORY_MIB = 100


@pytest.mark.parametrize("megabytes", [500, pytest.param(2000, marks=pytest.mark.extra(seconds=200, prints=True))])
def test_memory_does_not_grow_with_the_input(tmp_path, megabytes):
    numbers, checksum = random.Random(1), 0

    def pieces():
        nonlocal checksum
        for _ in range(megabytes):
            lines = [b"%020x%s" % (numbers.getrandbits(80), b"-" * 79) for _ in range(10_000)]
            checksum += sum(map(hash, lines))
            yield b"\n".join(lines) + b"\n"

    def peaks():
        return [int(peak_resident_mb(node["pid"])) for node in cluster.nodes]

    with Cluster(tmp_path / "data", memory=MEMORY_MIB) as cluster:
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
