"""Whole clusters under faults: they keep their promises, runs repeat, and every planted bug is found."""

import json
import os
import subprocess

import pytest

ASTERISM = os.environ["ASTERISM"]
SEEDS = int(os.environ.get("SIM_SEEDS", "300"))
# The long search begins elsewhere, and has SEARCH_SEEDS for each planted bug.
FIRST_SEED = int(os.environ.get("SIM_FIRST_SEED", "1"))
SEARCH_SEEDS = 300

# Seeds within which each planted bug must be found, with some to spare.
FOUND_WITHIN = {
    "skip_sync": 20,
    "quorum_off_by_one": 10,
    "drop_hint": 40,
    "drop_unknown_tables": 60,
    "repair_ignores_tombstones": 40,
    "accept_wrong_epoch": 40,
    "acknowledge_before_durable": 60,
    "stale_read_repair": 10,
    "forget_replay": 30,
    "read_without_asking": 5,
    "lease_outlives_freeze": 90,
    "range_tombstones_not_repaired": 40,
    "forget_double_write": 100,
    "keep_epoch": 40,
    "purge_before_all_know": 40,
    "acknowledge_uncommitted": 40,
    "forget_producers": 40,
    "close_uncommitted": 30,
    "rename_in_two_steps": 40,
    "end_unknown_groups": 90,
    "remove_claimed_pieces": 60,
    "sync_in_memory": 30,
    "uncut_records": 90,
    "revoke_after_delete": 90,
    "count_members_early": 30,
    "keep_deleted_partitions": 40,
    "store_unchecked_batches": 30,
    "refer_before_sync": 60,
    "answer_unreplicated": 20,
    "promote_early": 90,
    "forget_lacking_copies": 200,
    "pay_again": 20,
    "ask_own_replica": 20,
    "run_without_lease": 40,
    "take_over_early": 40,
    "save_in_background": 30,
    "keep_removed_state": 10,
    "count_attempts_twice": 20,
    "publish_parts_singly": 10,
    "skip_unreadable_output": 40,
    "serve_changed_files": 10,
    "keep_wrong_pieces": 15,
    "serve_stopped_torrents": 10,
    "resume_unchecked": 20,
}


def sim(*arguments):
    """The exit code, and the results by seed."""
    done = subprocess.run([ASTERISM, "sim", "--json", *map(str, arguments)], stdout=subprocess.PIPE, text=True)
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


def test_a_seed_repeats():
    _, first = sim("--seeds", 20, "--jobs", 2)
    _, again = sim("--seeds", 20)
    traces = [[(result["seed"], result["trace"], result["ops"]) for result in run] for run in (first, again)]
    assert traces[0] == traces[1]


@pytest.mark.parametrize("defect", FOUND_WITHIN)
def test_planted_bugs_are_found(defect):
    seeds = FOUND_WITHIN[defect] if FIRST_SEED == 1 else SEARCH_SEEDS
    code, results = sim("--plant", defect, "--seed", FIRST_SEED, "--seeds", seeds, "--jobs", 2, "--until-failure")
    assert code == 1
    assert not results[-1]["ok"] and results[-1]["failure"]


def test_a_failed_seed_tells_its_story():
    _, results = sim("--plant", "quorum_off_by_one", "--seeds", 20, "--jobs", 2)
    seed = max((result for result in results if not result["ok"]), key=lambda result: result["faults"])["seed"]
    done = subprocess.run([ASTERISM, "sim", "--plant", "quorum_off_by_one", "--seed", str(seed)],
                          stdout=subprocess.PIPE, text=True)
    assert done.returncode == 1
    assert "FAILED" in done.stdout
    assert "loses power" in done.stdout or "nothing passes" in done.stdout


def test_unknown_defects_are_refused():
    done = subprocess.run([ASTERISM, "sim", "--plant", "nonsense"], capture_output=True, text=True)
    assert done.returncode == 2
    assert "no such defect" in done.stderr
