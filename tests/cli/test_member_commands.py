"""`asterism node add`, `node replace` and `rebalance` against nodes that answer as the test tells them."""

import json
import os
import pathlib

import pytest

from pretended import command, serving, status_of

STATUS, PROBLEMS = ("GET", "/status"), ("GET", "/problems")


@pytest.mark.parametrize("words", [["add"], ["replace", "n2"]], ids=["add", "replace"])
def test_no_node_is_started_on_loopback_among_several_machines(cluster, words):
    members = [{"name": f"n{k}", "id": k, "address": f"203.0.113.{k}", "datacenter": "dc1", "rack": "rack1"}
               for k in (1, 2, 3)]
    data, (node,) = cluster({STATUS: (200, {**status_of("n1"), "nodes": members, "next_node": 4})})
    refused = command("node", *words, "--data", data)
    assert refused.returncode == 1 and "other machines cannot reach" in refused.stderr, refused.stderr
    assert "node token" in refused.stderr and f"node start --join 127.0.0.1:{node.port} --token" in refused.stderr
    assert ("--token join.token --replace n2" in refused.stderr) == ("replace" in words)
    assert set(node.asked) == {STATUS} and [path.name for path in data.iterdir()] == ["n1"]


def test_node_add_ends_when_the_new_node_knows_that_it_is_a_member(cluster):
    joining = {"nodes": [{"name": "n1", "address": "127.0.0.1"}], "change": {"node": "n2", "what": "add"}}
    answers_of_n1, answers_of_n2 = [], []

    def first(*_):
        """Has applied the end of the change from its fourth answer on."""
        answers_of_n1.append(status_of("n1", applied=9) if len(answers_of_n1) >= 3 else {**status_of("n1"), **joining})
        return 200, answers_of_n1[-1]

    def new(*_):
        answers_of_n2.append(status_of("n2", applied=9) if len(answers_of_n2) >= 9 else {**status_of("n2"), **joining})
        return 200, answers_of_n2[-1]

    data, _ = cluster({STATUS: first, PROBLEMS: (200, {"warnings": []})}, {STATUS: new})
    start_ticks = pathlib.Path("/proc/self/stat").read_text().rsplit(")", 1)[1].split()[19]
    (data / "n2/node.pid").write_text(f"{os.getpid()} {start_ticks}\n")
    added = command("node", "add", "--data", data)
    assert "n2 is a member and serves CQL" in added.stdout, added.stderr
    assert "change" not in answers_of_n2[-1]


def test_rebalance_does_not_take_a_node_that_lags_for_a_cancelled_step(cluster):
    uneven, even = {"ring": "before", "steps": ["n2"]}, {"ring": "after", "steps": []}
    begun = []

    def begin(*_):
        begun.append(True)
        return 200, {"ok": True}

    lagging = {**serving("n1"), ("GET", "/balance"): (200, uneven), ("POST", "/members/rebalance"): begin}
    fresh = {STATUS: lambda *_: (200, status_of("n2", applied=9 if begun else 7)),
             ("GET", "/balance"): lambda *_: (200, even if begun else uneven)}
    data, _ = cluster(lagging, fresh)
    done = command("rebalance", "--data", data, "--json")
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["steps"] == 1


@pytest.mark.parametrize("ahead_s, warnings", [(0.5, []), (7200, ["the clock of n2 is 2 h ahead of that of n1"])])
def test_status_warns_of_clocks_that_differ(cluster, ahead_s, warnings):
    def with_clock(name, seconds):
        return {STATUS: (200, {**status_of(name), "load": {"clock_us": int((1.8e9 + seconds) * 1e6)}})}

    data, _ = cluster(with_clock("n1", 0), with_clock("n2", ahead_s))
    shown = json.loads(command("status", "--json", "--data", data).stdout)
    assert [each["what"].split(",")[0] for each in shown["warnings"]] == warnings
