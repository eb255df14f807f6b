"""All services work under light load for two hours while the nodes are killed in turn. Nothing is lost, and what the nodes
hold levels off. It prints each minute's figures of all nodes together, with their child processes."""

import contextlib
import os
import pathlib
import subprocess
import time

import pytest

import acknowledged
from cluster import Cluster, nodes_agree, resident_mb, wait_until

pytestmark = pytest.mark.extra(seconds=7500, prints=True)

MINUTES = int(os.environ.get("ASTERISM_SOAK_MINUTES", 120))
KILLS = 12
# Each torrent stays, and most files are larger than all else that is written.
PAUSES_S = {acknowledged.Jobs: 10, acknowledged.Swarms: 30, acknowledged.Files: 10, acknowledged.S3: 10}
# From the middle third to the last one, a peak may rise by a fifth and by this. The data themselves grow a little.
SLACK = {"memory_mib": 0, "children_mib": 50, "disk_mib": 100, "descriptors": 30, "processes": 5}


def descendants(pid):
    children = []
    for listing in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):  # the thread has ended
            children += map(int, listing.read_text().split())
    return children + [each for child in children for each in descendants(child)]


def private_mib(pid):
    with contextlib.suppress(OSError, IndexError):  # the process has ended
        return int(pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text().split("Pss:")[1].split()[0]) / 1024
    return 0


def holdings(cluster):
    nodes = [node["pid"] for node in cluster.nodes]
    children = [child for pid in nodes for child in descendants(pid)]
    # `du` complains of files that vanish while it counts.
    disk = subprocess.run(["du", "-sm", cluster.data], capture_output=True, text=True).stdout
    return {"memory_mib": round(sum(map(resident_mb, nodes))), "children_mib": round(sum(map(private_mib, children))),
            "disk_mib": int(disk.split()[0]), "descriptors": sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in nodes),
            "processes": len(nodes) + len(children)}


def test_what_nodes_hold_levels_off(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        writers = acknowledged.Writers(cluster, kinds=acknowledged.ALL)
        for service in writers.services:
            service.pause_s = PAUSES_S.get(type(service), 1)
        samples, kills = [], 0
        with writers:
            begun = time.monotonic()
            for minute in range(1, MINUTES + 1):
                time.sleep(max(0, begun + 60 * minute - time.monotonic()))
                samples.append(holdings(cluster))
                print(minute, samples[-1], flush=True)
                if minute * KILLS // MINUTES > kills:
                    cluster.kill(kills % 3)
                    time.sleep(10)
                    cluster.start(kills % 3)
                    wait_until(lambda: nodes_agree(cluster), 60, "the node's return")
                    kills += 1
            writers.wait_for_progress("at the end")
        writers.check()
    middle, last = samples[MINUTES // 3:-MINUTES // 3], samples[-MINUTES // 3:]
    for name, slack in SLACK.items():
        assert max(each[name] for each in last) <= 1.2 * max(each[name] for each in middle) + slack, name
