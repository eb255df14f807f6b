"""Large clusters in the simulator: what a node costs as they grow, and all faults on a cluster that gossips and relays."""

import json
import math
import os
import subprocess

import pytest

pytestmark = pytest.mark.long(seconds=60)

ASTERISM = os.environ["ASTERISM"]


def sim(*arguments):
    done = subprocess.run([ASTERISM, "sim", "--json", *map(str, arguments)], stdout=subprocess.PIPE, text=True)
    results = [json.loads(line) for line in done.stdout.splitlines()]
    assert [result for result in results if not result["ok"]] == []
    assert done.returncode == 0 and results
    return results


@pytest.mark.parametrize("nodes", [100, pytest.param(1000, marks=pytest.mark.extra(seconds=900, prints=True))])
def test_a_cluster_forms_grows_and_loses_a_rack_at_a_flat_cost(nodes):
    small, = sim("--scale", 10)
    large, = sim("--scale", nodes)
    print(small, large, sep="\n")
    assert large["joined"] == nodes // 10 and large["died"] >= nodes // 20
    assert large["notice_s"] <= 2
    assert large["ops"] > 1000
    assert large["idle_messages_per_s_most"] <= small["idle_messages_per_s_most"] * math.log(nodes, 10)
    assert large["node_bytes"] <= small["node_bytes"] + 16 * large["metadata_bytes"]
    assert large["node_bytes"] * (nodes + large["joined"]) < 16 << 30


@pytest.mark.parametrize("defect, step", [("keep_suspicions", "the notice of the dead rack"),
                                          ("fetch_from_dead_parent", "the removal")])
def test_planted_bugs_of_gossip_and_relay_are_found(defect, step):
    done = subprocess.run([ASTERISM, "sim", "--json", "--scale", "30", "--plant", defect], capture_output=True, text=True)
    assert done.returncode == 1
    assert step in json.loads(done.stdout)["failure"]


@pytest.mark.parametrize("size", [[], ["--scale", "10"]])
def test_such_a_bug_is_refused_for_a_small_cluster(size):
    done = subprocess.run([ASTERISM, "sim", *size, "--plant", "keep_suspicions"], capture_output=True, text=True)
    assert done.returncode == 2 and "--scale 30" in done.stderr


def test_a_seed_of_a_large_cluster_repeats():
    traces = [sim("--scale", 20, "--seed", seed)[0]["trace"] for seed in (2, 2, 3)]
    assert traces[0] == traces[1] != traces[2]


@pytest.mark.parametrize("kind, seeds", [([], 6), (["--datacenters"], 1)], ids=["faults", "datacenters"])
def test_fourteen_nodes_keep_their_promises(kind, seeds):
    results = sim(*kind, "--nodes", 14, "--seconds", 8, "--seeds", seeds)
    assert sum(result["ops"] for result in results) > 300 * seeds
