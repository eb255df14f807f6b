"""`asterism chain`: ether moves, a contract is made and asked, and mistakes say what to do."""

import json
import subprocess

import pytest

from cluster import ASTERISM, Cluster

# Answers every call with the number 42.
CODE = "600a600c600039600a6000f3602a60005260206000f3"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("chain") / "data") as running:
        yield running


def run(cluster, *arguments, fails=False):
    done = subprocess.run([ASTERISM, "chain", *map(str, arguments), "--data", str(cluster.data)], capture_output=True,
                          text=True, timeout=60)
    assert (done.returncode != 0) == fails, done.stderr
    return done.stderr if fails else done.stdout


def test_ether_moves(cluster):
    run(cluster, "send", 1, "--value", "1.5ether")
    accounts = [json.loads(line) for line in run(cluster, "accounts", "--json").splitlines()]
    assert len(accounts) == 10 and accounts[1]["wei"] == "10001500000000000000000"
    assert json.loads(run(cluster, "status", "--json"))["block"] == 1
    assert "neither an address nor 0 to 9" in run(cluster, "send", "bob", fails=True)
    assert "no amount" in run(cluster, "send", 1, "--value", "much", fails=True)


def test_a_contract_answers(cluster, tmp_path):
    (tmp_path / "answer.bin").write_text(CODE + "\n")
    contract = json.loads(run(cluster, "deploy", tmp_path / "answer.bin", "--json"))["contractAddress"]
    assert run(cluster, "call", contract, "answer()(uint256)") == "42\n"
    assert "takes 1 arguments" in run(cluster, "call", contract, "answer(uint256)", fails=True)
    before = json.loads(run(cluster, "status", "--json"))["block"]
    assert json.loads(run(cluster, "mine", 3, "--json"))["block"] == before + 3
