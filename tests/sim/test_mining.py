"""Bitcoin's miners in the simulator: cut networks keep all coins and payments, planted bugs are found, and a seed tells
the same attack each time."""

import json
import re
import subprocess

import pytest

from test_sim import ASTERISM, sim

pytestmark = pytest.mark.long(seconds=80)

SEEDS, ATTACKS = 12, 5
# Seeds within which each planted bug must be found, with some to spare.
FOUND_WITHIN = {"forget_undone_payments": 20, "keep_undone_outputs": 20, "accept_any_reward": 20}


def attack(*arguments):
    return subprocess.run([ASTERISM, "sim", "--story", "majority-attack", *map(str, arguments)], capture_output=True,
                          text=True)


def test_cut_miners_lose_nothing():
    code, results = sim("--miners", "--seeds", SEEDS, "--jobs", 2)
    assert code == 0, [result for result in results if not result["ok"]]
    assert len({result["trace"] for result in results}) == SEEDS
    assert sum(result["ops"] for result in results) > 50 * SEEDS
    assert sum(result["faults"] for result in results) > SEEDS
    assert sum(result["refused"] for result in results) > SEEDS  # blocks that pay their miner too much
    _, again = sim("--miners", "--seeds", 3)
    assert [result["trace"] for result in again] == [result["trace"] for result in results[:3]]


@pytest.mark.parametrize("defect", FOUND_WITHIN)
def test_planted_bugs_are_found(defect):
    code, results = sim("--miners", "--plant", defect, "--seeds", FOUND_WITHIN[defect], "--until-failure")
    assert code == 1
    assert not results[-1]["ok"] and results[-1]["failure"]


def test_a_majority_undoes_a_payment():
    told = attack("--seeds", ATTACKS, "--json")
    assert told.returncode == 0, told.stderr
    events = [json.loads(line) for line in told.stdout.splitlines()]
    for seed in range(1, ATTACKS + 1):
        story = [event for event in events if event["seed"] == seed]
        assert [event["minutes"] for event in story] == sorted(event["minutes"] for event in story)
        words = " ".join(event["text"] for event in story)
        price = re.search(r"pays the merchant (\d+) BTC", words)
        assert price and f"has {price[1]} BTC more than before, and delivers" in words
        assert "is void" in words and "5 against 10 %" in words


def test_a_seed_tells_the_same_story():
    first, again, other = attack("--seed", 7), attack("--seed", 7), attack("--seed", 8)
    assert first.returncode == 0 and first.stdout == again.stdout != other.stdout
