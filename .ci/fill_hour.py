"""Runs as many long suites as fit into CI's hour, and then one of opt-in-suites: fill_hour.py START-OF-THE-HOUR

The suites of the services that the latest commits changed come first. Otherwise the commit's hash chooses."""

import os
import pathlib
import random
import re
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "lib"))

from suites import Suite, all_suites

HOUR_S = 57 * 60
# CI sees only the head of a push, which may have many commits.
COMMITS = 20
# The opt-in suite leaves at least this time to the long suites.
LONG_SUITES_MIN_S = 8 * 60
BATCH_MIN_S = 30
SIDE_BY_SIDE = 3
# The folders of tests/ for each service or part of src/ whose tests are not in a folder of its own name.
FOLDERS = {"tables": ["conformance"], "files": ["filesystem"], "ledgers": ["ledger"], "simulator": ["sim"],
           "cli": ["cli", "machines", "backup"], "engine": ["fault", "sim"], "front": ["fault", "load"],
           "node": ["fault", "load"]}


def git(*arguments: str) -> str:
    """Returns nothing outside a git checkout."""
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True).stdout


def changed_by_commits() -> list[set[str]]:
    """Returns the test files and the folders of tests/ that each commit concerns, the newest commit first."""
    changes = []
    for commit in git("log", f"-{COMMITS}", "--no-merges", "--name-only", "--format=%x00").split("\0")[1:]:
        parts = re.findall(r"^(?:src/services/|src/|(?=console/))(\w+)/", commit, re.M)
        changes.append({*commit.split(), *(folder for part in parts for folder in FOLDERS.get(part, [part]))})
    return changes


def in_order(suites: list[Suite], changes: list[set[str]], chance: random.Random) -> list[Suite]:
    def age(suite: Suite) -> int:
        names = {suite.path.parent.name, str(suite.path.relative_to(ROOT))}
        return next((number for number, changed in enumerate(changes) if names & changed), len(changes))
    return sorted(chance.sample(suites, len(suites)), key=age)


def expected_s(batch: list[Suite]) -> float:
    shared = [suite.seconds for suite in batch if not suite.runs_alone]
    return sum(suite.seconds for suite in batch if suite.runs_alone) + max([sum(shared) / SIDE_BY_SIDE, *shared])


def next_batch(waiting: list[Suite], left_s: float) -> list[Suite]:
    """Returns the first suites that fill half of the time, so that they end in time on a machine half as fast."""
    batch: list[Suite] = []
    for suite in waiting:
        if expected_s([*batch, suite]) <= left_s / 2:
            batch.append(suite)
    return batch


def run(tier: str, names: list[str], keyword: str = "") -> None:
    """Ends this program if a suite fails."""
    selection = "^(" + "|".join(map(re.escape, names)) + ")$"
    environment = {**os.environ, "PYTEST_ADDOPTS": f"-k {keyword}"} if keyword else None
    if status := subprocess.call([ROOT / "asterism", "test", f"--{tier}", "-R", selection], env=environment):
        sys.exit(status)


def main(began: str) -> None:
    end = int(began) + HOUR_S
    chance = random.Random(git("rev-parse", "HEAD"))
    lines = [line.split() for line in (ROOT / ".ci" / "opt-in-suites").read_text().splitlines() if line[:1].isdigit()]
    fitting = [line for line in lines if 60 * int(line[0]) <= end - time.time() - LONG_SUITES_MIN_S]
    minutes, *opt_in = chance.choice(fitting) if fitting else ["0"]
    end -= 60 * int(minutes)

    waiting = in_order([suite for suite in all_suites() if suite.tier == "long"], changed_by_commits(), chance)
    while (left_s := end - time.time()) >= 2 * BATCH_MIN_S and (batch := next_batch(waiting, left_s)):
        print(f"{len(batch)} of the {len(waiting)} long suites that have not run", flush=True)
        run("long", [suite.name for suite in batch])
        waiting = [suite for suite in waiting if suite not in batch]
    if opt_in:
        print("the opt-in suite", *opt_in, flush=True)
        run("extra", opt_in[:1], *opt_in[1:])


if __name__ == "__main__":
    main(*sys.argv[1:])
