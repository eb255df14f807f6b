"""Whole clusters under faults: they keep their promises, runs repeat, and every planted bug is found."""

import functools
import json
import os
import pathlib
import subprocess
import warnings

import pytest

pytestmark = pytest.mark.long(seconds=1200)

ASTERISM = os.environ["ASTERISM"]
SEEDS = int(os.environ.get("SIM_SEEDS", "100"))
# The long search begins elsewhere.
FIRST_SEED = int(os.environ.get("SIM_FIRST_SEED", "1"))
SEARCH_SEEDS = 1000
# The option of each kind of run, and how many seeds it gets. A run with faults has two or three services.
KINDS = {"faults": ([], SEEDS // 2), "emergencies": (["--emergencies"], SEEDS), "datacenters": (["--datacenters"], SEEDS // 15),
         "stretched": (["--stretched"], SEEDS // 10), "sickness": (["--sickness"], SEEDS // 15),
         "maintenance": (["--maintenance"], SEEDS // 15), "addresses": (["--addresses"], SEEDS // 15),
         "disasters": (["--disasters"], SEEDS // 3)}

# For each planted bug a seed that finds it. A change of the program changes what a seed does: the test then searches for
# another seed, and warns. With SIM_RECORD=1 it writes that seed to the file instead.
RECORDED = pathlib.Path(__file__).with_name("planted_seeds.json")
RECORDS = os.environ.get("SIM_RECORD") == "1"


def sim(*arguments):
    """The exit code, and the results by seed."""
    # Simulated time does not suffer from waiting, so the real clusters of other suites get the processors first.
    done = subprocess.run(["nice", "-n", "19", ASTERISM, "sim", "--json", *map(str, arguments)], stdout=subprocess.PIPE,
                          text=True)
    return done.returncode, [json.loads(line) for line in done.stdout.splitlines()]


@functools.cache
def passing_runs(kind):
    """The results of all seeds of one kind of run."""
    option, seeds = KINDS[kind]
    code, results = sim(*option, "--seed", FIRST_SEED, "--seeds", seeds, "--jobs", 2)
    assert [result for result in results if not result["ok"]] == []
    assert code == 0
    assert [result["seed"] for result in results] == list(range(FIRST_SEED, FIRST_SEED + seeds))
    assert len({result["trace"] for result in results}) == seeds
    return results


def mean(kind, key):
    return sum(result[key] for result in passing_runs(kind)) / len(passing_runs(kind))


def test_clusters_keep_their_promises():
    assert mean("faults", "ops") > 500
    assert mean("faults", "faults") > 20
    assert mean("faults", "purged") > 5


def test_every_emergency_ends():
    assert mean("emergencies", "ops") > 300


def test_no_removal_or_rescue_loses_an_object_unasked():
    assert mean("disasters", "ops") > 30


def test_every_service_outlives_a_datacenter_and_reads_locally():
    assert mean("datacenters", "ops") > 300


def test_either_side_of_a_stretched_cluster_has_all_that_was_acknowledged():
    assert mean("stretched", "ops") > 300


def test_a_sick_machine_steps_aside_and_returns():
    assert mean("sickness", "ops") > 300


def test_nothing_is_lost_when_all_nodes_are_wiped_as_fast_as_they_may_be():
    assert mean("maintenance", "ops") > 300


def test_nodes_meet_at_new_addresses_and_no_copy_counts():
    assert mean("addresses", "ops") > 300


@pytest.mark.parametrize("kind, seeds", [("faults", 8), ("emergencies", 20), ("datacenters", 2)])
def test_a_seed_repeats(kind, seeds):
    _, again = sim(*KINDS[kind][0], "--seed", FIRST_SEED, "--seeds", seeds)
    traces = [[(result["seed"], result["trace"], result["ops"]) for result in run] for run in (passing_runs(kind), again)]
    assert traces[0][:seeds] == traces[1]


def find(defect, first, seeds, jobs):
    """The first run that fails with the planted bug, or None."""
    code, results = sim("--plant", defect, "--seed", first, "--seeds", seeds, "--jobs", jobs, "--until-failure")
    assert code == (0 if results[-1]["ok"] else 1)
    return results[-1] if code == 1 else None


@pytest.mark.parametrize("defect", json.loads(RECORDED.read_text()))
def test_planted_bugs_are_found(defect):
    recorded = json.loads(RECORDED.read_text())
    uses_record = FIRST_SEED == 1
    found = uses_record and find(defect, recorded[defect], seeds=1, jobs=1) or find(defect, FIRST_SEED, SEARCH_SEEDS, jobs=2)
    assert found and found["failure"]
    print(f"{defect}: seed {found['seed']}: {found['failure']}")
    if not uses_record or found["seed"] == recorded[defect]:
        return
    if RECORDS:
        RECORDED.write_text(json.dumps({**recorded, defect: found["seed"]}, indent=2) + "\n")
    else:
        warnings.warn(f"seed {recorded[defect]} no longer finds {defect}; SIM_RECORD=1 records seed {found['seed']}")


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
