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


def story(*arguments):
    return subprocess.run([ASTERISM, "sim", "--story", *map(str, arguments)], capture_output=True, text=True, timeout=120)


NAMES = [line.split()[0] for line in story("list").stdout.splitlines()]


def test_the_index_has_the_stories_of_the_list():
    index = (pathlib.Path(__file__).parents[2] / "docs/stories.md").read_text().split("```")[0]
    assert [line.split("`")[1] for line in index.splitlines() if line.startswith("| `")] == NAMES
    assert [entry["name"] for entry in json.loads(story("list", "--json").stdout)] == NAMES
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
        for events in (run["lines"], run["faults"], run["messages"]):
            assert [event["time_us"] for event in events] == sorted(event["time_us"] for event in events)

    assert json.loads(story(name, "--seed", SEEDS, as_json).stdout) == runs[-1]
    printed = story(name, "--seed", SEEDS).stdout
    assert all(line["text"] in printed for line in runs[-1]["lines"])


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
