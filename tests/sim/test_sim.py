"""Whole clusters under faults: they keep their promises, runs repeat, and every planted bug is found."""

import json
import os
import pathlib
import subprocess

import pytest

ASTERISM = os.environ["ASTERISM"]
SEEDS = int(os.environ.get("SIM_SEEDS", "300"))
# The long search begins elsewhere.
FIRST_SEED = int(os.environ.get("SIM_FIRST_SEED", "1"))
SEARCH_SEEDS = 1000

# For each planted bug a seed that finds it. A change of the program changes what a seed does: the search then goes on
# from there. With SIM_RECORD=1 it starts at the first seed, and what it finds is written to the file.
RECORDED = pathlib.Path(__file__).with_name("planted_seeds.json")
RECORDS = os.environ.get("SIM_RECORD") == "1"


def sim(*arguments):
    """The exit code, and the results by seed."""
    # Simulated time does not suffer from waiting, so the real clusters of other suites get the processors first.
    done = subprocess.run(["nice", "-n", "19", ASTERISM, "sim", "--json", *map(str, arguments)], stdout=subprocess.PIPE,
                          text=True)
    return done.returncode, [json.loads(line) for line in done.stdout.splitlines()]


def test_clusters_keep_their_promises():
    code, results = sim("--seed", FIRST_SEED, "--seeds", SEEDS, "--jobs", 2)
    assert [result for result in results if not result["ok"]] == []
    assert code == 0
    assert [result["seed"] for result in results] == list(range(FIRST_SEED, FIRST_SEED + SEEDS))
    assert sum(result["ops"] for result in results) > 500 * SEEDS
    assert sum(result["faults"] for result in results) > 20 * SEEDS
    assert sum(result["purged"] for result in results) > 5 * SEEDS
    assert len({result["trace"] for result in results}) == SEEDS


def test_every_emergency_ends():
    code, results = sim("--emergencies", "--seed", FIRST_SEED, "--seeds", SEEDS, "--jobs", 2)
    assert [result for result in results if not result["ok"]] == []
    assert code == 0
    assert sum(result["ops"] for result in results) > 300 * SEEDS
    assert len({result["trace"] for result in results}) == SEEDS


def test_every_service_outlives_a_datacenter_and_reads_locally():
    seeds = SEEDS // 15
    code, results = sim("--datacenters", "--seed", FIRST_SEED, "--seeds", seeds, "--jobs", 2)
    assert [result for result in results if not result["ok"]] == []
    assert code == 0
    assert sum(result["ops"] for result in results) > 300 * seeds


@pytest.mark.parametrize("kind, seeds", [([], 20), (["--emergencies"], 20), (["--datacenters"], 2)],
                         ids=["faults", "emergencies", "datacenters"])
def test_a_seed_repeats(kind, seeds):
    _, first = sim(*kind, "--seeds", seeds, "--jobs", 2)
    _, again = sim(*kind, "--seeds", seeds)
    traces = [[(result["seed"], result["trace"], result["ops"]) for result in run] for run in (first, again)]
    assert traces[0] == traces[1]


@pytest.mark.parametrize("defect", json.loads(RECORDED.read_text()))
def test_planted_bugs_are_found(defect):
    recorded = json.loads(RECORDED.read_text())
    first = recorded[defect] if FIRST_SEED == 1 and not RECORDS else FIRST_SEED
    code, results = sim("--plant", defect, "--seed", first, "--seeds", SEARCH_SEEDS, "--jobs", 2, "--until-failure")
    assert code == 1
    found = results[-1]
    assert not found["ok"] and found["failure"]
    print(f"{defect}: seed {found['seed']}: {found['failure']}")
    if RECORDS:
        RECORDED.write_text(json.dumps({**recorded, defect: found["seed"]}, indent=2) + "\n")


def test_a_failed_seed_tells_its_story():
    _, results = sim("--plant", "quorum_off_by_one", "--seeds", 20, "--jobs", 2)
    seed = max((result for result in results if not result["ok"]), key=lambda result: result["faults"])["seed"]
    end, whole = (subprocess.run([ASTERISM, "sim", "--plant", "quorum_off_by_one", "--seed", str(seed), *more],
                                 stdout=subprocess.PIPE, text=True) for more in ([], ["--story"]))
    assert end.returncode == whole.returncode == 1
    assert "FAILED" in end.stdout
    assert "loses power" in whole.stdout or "nothing passes" in whole.stdout
    # Without --story it shows the last lines, which may all be later than the faults.
    shown = end.stdout.split("(--story shows all)\n")[1].splitlines()[:80]
    assert "\n".join(shown) in whole.stdout and len(shown) == 80


def test_unknown_defects_are_refused():
    done = subprocess.run([ASTERISM, "sim", "--plant", "nonsense"], capture_output=True, text=True)
    assert done.returncode == 2
    assert "no such defect" in done.stderr
