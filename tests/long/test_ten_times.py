"""Ten times the data, the items or the connections cost jobs, swarms and applications no more than about ten times as much.
Each work prepares a node of its own, and yields; what follows is measured."""

import concurrent.futures
import os
import pathlib
import random
import sys

import pytest
import requests

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "jobs"))

from applications import call, deploy
from cluster import PORT_OFFSET, Cluster, command, peak_resident_mb
from jobs import Jobs
from torrents import torrent

RATIO_MAX = 20  # of processor time: measurements of a second scatter, and a sort grows with n log n
RANDOM = random.Random(1)
PROGRAM = """return {
  save = function(count) for i = 1, count do state.put("k" .. i, ("x"):rep(100000)) end return count end,
  spawn = function(count) for _ = 1, count do process.spawn(process.receive) end return count end,
  http = function(request) return request.path end}"""


def lines(count):
    return b"".join(b"%020x%s\n" % (RANDOM.getrandbits(80), b"-" * 79) for _ in range(count))


def at_once(count, work):
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        return list(pool.map(work, range(count)))


def put_files(cluster, folder, count, content):
    (folder / "in").mkdir()
    for number in range(count):
        (folder / "in" / str(number)).write_bytes(content())
    assert command("fs", "put", folder / "in", "/", "--data", cluster.data, timeout=600).returncode == 0


def sort_megabytes(cluster, folder, count):
    jobs = Jobs(cluster, folder)
    jobs.put("/in", (lines(10_000) for _ in range(count)))
    yield
    jobs.run("sort", "-input", "/in", "-output", "/out")


def job_input_files(cluster, folder, count):
    put_files(cluster, folder, count, lambda: lines(10))
    yield
    Jobs(cluster, folder).run("wordcount", "-input", "/in", "-output", "/out")


def jobs_at_once(cluster, folder, count):
    jobs = Jobs(cluster, folder)
    jobs.put("/in", lines(100_000))
    yield
    at_once(count, lambda number: jobs.run("sort", "-input", "/in", "-output", f"/out{number}"))


def fetch(cluster, link, folder):
    torrent(cluster, "get", link, "--dir", folder, "--peer", f"127.0.0.1:{cluster.nodes[0]['torrent']}")


def seed_megabytes(cluster, folder, count):
    put_files(cluster, folder, 1, lambda: os.urandom(count * 1_000_000))
    yield
    fetch(cluster, torrent(cluster, "seed", "/in")["magnet"], folder / "out")


def torrent_files(cluster, folder, count):
    put_files(cluster, folder, count, lambda: os.urandom(5000))
    yield
    fetch(cluster, torrent(cluster, "seed", "/in")["magnet"], folder / "out")


def peers_at_once(cluster, folder, count):
    put_files(cluster, folder, 1, lambda: os.urandom(20_000_000))
    torrent(cluster, "seed", "/in", "--no-tracker", "-o", folder / "t")
    yield
    at_once(count, lambda number: fetch(cluster, folder / "t", folder / f"out{number}"))


def saved_values_of_100_kb(cluster, folder, count):
    deploy(cluster, "load", PROGRAM)
    yield
    assert call(cluster, "load", "save", count) == count


def processes(cluster, folder, count):
    deploy(cluster, "load", PROGRAM, "--memory-mib", 1024, "--busy-ms", 60000)
    yield
    assert call(cluster, "load", "spawn", count) == count


def http_connections(cluster, folder, count):
    deploy(cluster, "load", PROGRAM, "--port", PORT_OFFSET + 8080)
    yield

    def ask(number):
        with requests.Session() as session:
            for _ in range(300):
                assert session.get(f"http://127.0.0.1:{PORT_OFFSET + 8080}/{number}", timeout=60).text == f"/{number}"
    at_once(count, ask)


def processor_seconds(pid):
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def measure(work, folder, count):
    """Processor seconds of the node, and its peak MiB."""
    folder.mkdir()
    with Cluster(folder / "data", nodes=1) as cluster:
        pid, steps = cluster.nodes[0]["pid"], work(cluster, folder, count)
        next(steps)
        before = processor_seconds(pid)
        next(steps, None)
        return processor_seconds(pid) - before, int(peak_resident_mb(pid))


@pytest.mark.parametrize("work, count", [
    (sort_megabytes, 100), (job_input_files, 1000), (jobs_at_once, 3),
    (seed_megabytes, 100), (torrent_files, 1000), (peers_at_once, 4),
    (saved_values_of_100_kb, 50), (processes, 30_000), (http_connections, 6)])
def test_costs_grow_no_faster_than_the_work(tmp_path, work, count):
    (seconds, peak), (more_seconds, higher_peak) = (measure(work, tmp_path / str(n), n) for n in (count, 10 * count))
    print(f"\n{work.__name__}: {count} and {10 * count}: {seconds:.2f} and {more_seconds:.2f} s, {peak} and {higher_peak} MiB")
    assert more_seconds <= RATIO_MAX * seconds
    assert higher_peak <= 10 * peak
