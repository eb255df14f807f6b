"""The stories: each comes about, repeats by its seed, and fails where a fitting bug is planted."""

import json
import pathlib
import subprocess

import pytest

from test_sim import ASTERISM

SEEDS = 4
# A planted bug, and what the story then gives as its reason to fail.
PLANTED = [
    ("stale-read", "quorum_off_by_one", "the read at QUORUM gave"),
    ("stale-read", "stale_read_repair", "the read at QUORUM gave"),
    ("conflicting-writes", "drop_hint", "the replicas becoming equal"),
    ("cap", "read_own_keys", "has no majority, and answered GET"),
    ("cap", "quorum_off_by_one", "has no majority, and acknowledged a write"),
    ("double-spend", "answer_unreplicated", "both payments were accepted"),
    ("majority-attack", "forget_undone_payments", "the other payment waiting again"),
]
FAULTS = {"stale-read": {"cut"}, "conflicting-writes": {"cut", "heal"}, "cap": {"cut", "heal"}, "lock-race": {"death"},
          "lost-machine-job": {"death"}, "lost-machine-application": {"death"}, "majority-attack": {"cut", "heal"}}
FAULTS |= {"lost-machine-file": {"death"}, "lost-consumer": {"death"}}
# For each story its outcome by default, and by other knobs.
OUTCOMES = {
    "stale-read": {"": "stale", "read=QUORUM": "fresh", "read=all": "refused"},
    "conflicting-writes": {"": "merged", "write=QUORUM": "refused"},
    "cap": {"": "available", "level=QUORUM": "consistent"},
    "hot-shard": {"": "relieved", "balancer=off": "overloaded"},
    "lock-race": {"": "one holder", "take=GET-SET": "two holders"},
    "lost-machine-file": {"": "read", "replication=2": "read", "replication=1": "lost"},
    "lost-machine-job": {"": "succeeded", "deaths=2": "stalled"},
    "lost-machine-application": {"": "taken over", "deaths=2": "stopped"},
    "lost-consumer": {"": "once", "dies=after": "twice", "ack=before": "never", "ack=before,dies=after": "once"},
    "freeriders": {"": "peers sent most", "freeriders=5": "seed sent most"},
    "double-spend": {"": "one payment", "nonce=next": "two payments"},
    "majority-attack": {"": "payment undone", "attacker=10,confirmations=6": "payment stands",
                        "attacker=90,confirmations=30": "payment undone"},
}


def story(*arguments):
    return subprocess.run([ASTERISM, "sim", "--story", *map(str, arguments)], capture_output=True, text=True, timeout=120)


NAMES = [line.split()[0] for line in story("list").stdout.splitlines()]


def test_the_index_has_the_stories_of_the_list():
    index = (pathlib.Path(__file__).parents[2] / "docs/learn/stories.md").read_text().split("```")[0]
    assert [line.split("`")[1] for line in index.splitlines() if line.startswith("| `")] == NAMES
    entries = json.loads(story("list", "--json").stdout)
    assert [entry["name"] for entry in entries] == NAMES
    assert all(f"`{knob['name']}`" in index for entry in entries for knob in entry["knobs"])
    assert story("no-such-story").returncode != 0


@pytest.mark.parametrize("name", NAMES)
def test_a_story_comes_about_and_repeats(name):
    # The JSON of majority-attack is older, and test_mining.py checks it.
    as_json = "--recording" if name == "majority-attack" else "--json"
    done = story(name, "--seeds", SEEDS, as_json)
    assert done.returncode == 0, done.stderr
    runs = [json.loads(line) for line in done.stdout.splitlines()]
    assert [(run["seed"], run["ok"]) for run in runs] == [(seed, True) for seed in range(1, SEEDS + 1)]
    assert len({json.dumps(run["lines"]) for run in runs}) > 1
    for run in runs:
        machines = {machine["name"] for machine in run["machines"]}
        assert 8 <= len(run["lines"]) <= 16 and 10 <= len(run["messages"]) <= 200
        assert all({message["from"], message["to"]} <= machines for message in run["messages"])
        assert {fault["what"] for fault in run["faults"]} == FAULTS.get(name, set())
        assert run["outcome"] == OUTCOMES[name][""]
        holdings = [line["holds"] for line in run["lines"]]
        assert holdings[0] != holdings[-1] and all(set(holds) <= machines for holds in holdings)
        for events in (run["lines"], run["faults"], run["messages"]):
            assert [event["time_us"] for event in events] == sorted(event["time_us"] for event in events)

    assert json.loads(story(name, "--seed", SEEDS, as_json).stdout) == runs[-1]
    printed = story(name, "--seed", SEEDS).stdout
    assert all(line["text"] in printed for line in runs[-1]["lines"])


@pytest.mark.parametrize("name, knobs", [(name, knobs) for name in NAMES for knobs in OUTCOMES[name] if knobs])
def test_a_knob_changes_the_outcome(name, knobs):
    assert len(set(OUTCOMES[name].values())) > 1
    done = story(name, "--set", knobs, "--seeds", 2, "--recording")
    assert done.returncode == 0, done.stderr
    assert [json.loads(line)["outcome"] for line in done.stdout.splitlines()] == [OUTCOMES[name][knobs]] * 2


def test_an_attacker_with_30_per_cent_mostly_fails():
    done = story("majority-attack", "--set", "attacker=30", "--set", "confirmations=1", "--seeds", 30, "--recording")
    assert done.returncode == 0, done.stderr
    outcomes = [json.loads(line)["outcome"] for line in done.stdout.splitlines()]
    assert 0 < outcomes.count("payment undone") < outcomes.count("payment stands")


@pytest.mark.parametrize("name, knobs, advice", [
    ("stale-read", "read=TWO", "ONE, QUORUM, ALL"), ("stale-read", "write=ONE", "which has read"),
    ("stale-read", "read", "which has read"), ("majority-attack", "attacker=91", "1 to 90"),
    ("majority-attack", "attacker=30%", "1 to 90"), ("events", "read=ONE", "--story")])
def test_a_wrong_knob_is_refused_with_what_the_story_takes(name, knobs, advice):
    done = story(name, "--set", knobs)
    assert (done.returncode, done.stdout) == (2, "") and advice in done.stderr


def test_the_write_that_a_replica_misses_is_recorded_as_blocked():
    run = json.loads(story("stale-read", "--json").stdout)
    writes = [message for message in run["messages"] if message["what"] == "write"]
    assert sorted(message["blocked"] for message in writes) == [False, True]
    assert [[message["from"], message["to"]] for message in writes if message["blocked"]] == [run["faults"][0]["machines"]]


@pytest.mark.parametrize("name, bug, reason", PLANTED)
def test_a_planted_bug_fails_the_story(name, bug, reason):
    done = story(name, "--plant", bug)
    assert done.returncode == 1 and reason in done.stderr
    assert "Lesson" not in done.stdout
