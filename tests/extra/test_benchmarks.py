"""Each program of bench/ runs briefly, and ends with its table. Peers take part where they are Debian's packages.

Beyond those of the tests, it needs the packages haproxy, aria2, opentracker and valgrind. Each program has a network
namespace of its own, since its ports are fixed."""

import os
import pathlib
import re
import subprocess

import pytest

from cluster import ASTERISM, ROOT

pytestmark = pytest.mark.extra(seconds=450)

BUILD = pathlib.Path(ASTERISM).parent
ONE_ROUND = f"--build {BUILD} --rounds 1"
NUMBER = r"\d[\d,.]*"
# The arguments of each, and a line that its table must have.
BRIEF_RUNS = {
    "applications": (f"{ONE_ROUND} --processes 1000 --messages 1000", rf"\| one way between nodes \| .* \| {NUMBER} \|"),
    "backup": (f"--program {ASTERISM} --mib 4 --cached", rf"\| tables, 4 MiB \| restore \| Asterism \| {NUMBER} \|"),
    "beyond_memory": (f"{ONE_ROUND} --workloads znodes", rf"\| getData of 10 kB \| reads/s \| {NUMBER} \|"),
    "cores": (f"{ONE_ROUND} --seconds 1 --machines 1", rf"\| standalone Redis, SET \| {NUMBER} \| {NUMBER} \|"),
    "databases": (f"{ONE_ROUND} --seconds 1 --scale 1 --workloads update,copy",
                  rf"\| COPY FROM STDIN \| MB/s \| {NUMBER} \| PostgreSQL behind HAProxy {NUMBER} \|"),
    "feeds": (f"{ONE_ROUND} --seconds 1 --nodes 1 --rows 1000", r"\| source \| rows \| s \| rows/s \| peak MiB \|"),
    "files": (f"{ONE_ROUND} --seconds 1 --nodes 1 --workloads stat", rf"\| stat \| calls/s \| {NUMBER} \|"),
    "instructions": (f"--build {BUILD} --program {ASTERISM} --rounds 1 --light --workloads get", rf"get +{NUMBER} "),
    "jobs": (f"{ONE_ROUND} --nodes 1 --scale 0.01", rf"\| sort of 4 MB \| s \| {NUMBER} \|"),
    "keys": (f"{ONE_ROUND} --nodes 3 --workloads alone", rf"\| SET, one client \| requests/s \| {NUMBER} \|"),
    "ledgers": (f"{ONE_ROUND} --seconds 1 --nodes 1", rf"\| eth_call \| requests/s \| {NUMBER} \|"),
    "loads": (f"{ONE_ROUND} --size 0.02 --workloads set,postgresql-reads", rf"\| set \| operations/s \| {NUMBER} \|"),
    "log": (f"{ONE_ROUND} --seconds 1 --nodes 1 --workloads keyed", rf"\| keyed records \| records/s \| {NUMBER} \|"),
    "streams": (f"{ONE_ROUND} --events 50000 --workloads q0", rf"\| q0 .* \| {NUMBER} \|"),
    "swarms": (f"{ONE_ROUND} --mib 8 --seconds 0.2", rf"\| UDP announces \| announces/s \| {NUMBER} \| opentracker {NUMBER} \|"),
    "tpch": (f"{ONE_ROUND} --scale 0.002", rf"\| all 22 \| ms \| {NUMBER} \| PostgreSQL {NUMBER} \|"),
}
# Their loads come from --peers. `all` runs those too, and rewrites the documentation.
NEED_PEERS = ["all", "content", "cql", "queues"]


def test_every_program_is_listed():
    programs = [path.name for path in (ROOT / "bench").iterdir() if path.is_file() and os.access(path, os.X_OK)]
    assert sorted(programs) == sorted([*BRIEF_RUNS, *NEED_PEERS])


@pytest.mark.parametrize("name", BRIEF_RUNS)
def test_it_ends_with_its_table(name):
    if os.geteuid() != 0:
        pytest.skip("a network namespace needs root")
    arguments, line = BRIEF_RUNS[name]
    isolated = ["unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh"]
    done = subprocess.run([*isolated, ROOT / "bench" / name, *arguments.split()], capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stderr
    assert re.search(f"^{line}", done.stdout, re.M), done.stdout


@pytest.mark.parametrize("name", NEED_PEERS)
def test_it_asks_for_its_peers(name):
    done = subprocess.run([ROOT / "bench" / name], capture_output=True, text=True, timeout=60)
    assert done.returncode == 2 and "--peers" in done.stderr.splitlines()[-1], done.stderr
