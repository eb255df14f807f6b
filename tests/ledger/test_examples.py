"""examples/organisation and examples/identity on three nodes, run as their READMEs say."""

import os
import pathlib
import re
import subprocess

import pytest

from cluster import Cluster
from ethereum import address, ask
from npm import install

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release"))
ETHER = 10**18
DEFEATED, EXECUTED = 3, 7  # IGovernor.ProposalState


@pytest.fixture
def cluster(tmp_path):
    """A new chain for each example, because the READMEs show addresses and block numbers."""
    with Cluster(tmp_path / "data") as running:
        yield running


def run_example(cluster, name):
    """Returns the lines that the example prints, and those that its README shows."""
    sources, folder = ROOT / "examples" / name, BUILD / f"example_{name}"
    commands, shown = re.findall(r"^```\n(.*?)^```", (sources / "README.md").read_text(), re.M | re.S)
    up, npm, script = re.findall(r"^\$ (.*)", commands, re.M)
    assert (up, npm) == ("./asterism up", "npm install")
    install(sources, folder)
    script = re.sub(r"127\.0\.0\.(\d):8545", lambda match: address(cluster, int(match[1]) - 1), script)
    done = subprocess.run(script.split(), cwd=folder, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.splitlines(), shown.splitlines()


def address_of(lines, role):
    return re.search(rf"^The {role} is (0x\w{{40}})", "\n".join(lines), re.M)[1]


def words(data):
    return [int(data[start:start + 64], 16) for start in range(2, len(data), 64)]


def keccak(cluster, node, text):
    return ask(cluster, node, "web3_sha3", "0x" + text.encode().hex())


def call(cluster, node, contract, signature, argument):
    data = keccak(cluster, node, signature)[:10] + f"{argument:064x}"
    return words(ask(cluster, node, "eth_call", {"to": contract, "data": data}, "latest"))


def events(cluster, node, contract, signature):
    logs = ask(cluster, node, "eth_getLogs",
               {"address": contract, "fromBlock": "0x0", "topics": [keccak(cluster, node, signature)]})
    return [words(log["data"]) for log in logs]


def test_an_organisation_pays_only_the_proposal_that_succeeds(cluster):
    printed, shown = run_example(cluster, "organisation")
    assert printed == shown

    governor, treasury = address_of(printed, "governor"), address_of(printed, "treasury")
    supplier = ask(cluster, 0, "eth_accounts")[5]
    created = "ProposalCreated(uint256,address,address[],uint256[],string[],bytes[],uint256,uint256,string)"
    for node in range(3):
        payment, bonus = [event[0] for event in events(cluster, node, governor, created)]
        assert call(cluster, node, governor, "proposalVotes(uint256)", payment) == [30, 70, 0]  # against, for, abstaining
        assert call(cluster, node, governor, "proposalVotes(uint256)", bonus) == [60, 40, 0]
        assert call(cluster, node, governor, "state(uint256)", payment) == [EXECUTED]
        assert call(cluster, node, governor, "state(uint256)", bonus) == [DEFEATED]
        assert int(ask(cluster, node, "eth_getBalance", treasury, "latest"), 16) == 7 * ETHER
        assert int(ask(cluster, node, "eth_getBalance", supplier, "latest"), 16) == 10003 * ETHER


def test_an_identity_rotates_its_key_while_a_node_is_dead(cluster):
    cluster.kill(0)
    (skipped, *printed), shown = run_example(cluster, "identity")
    assert skipped.startswith(f"Skipping http://{address(cluster, 0)}: ")
    assert printed == shown

    # The restarted node answers with the rotation that it has missed.
    cluster.start(0)
    registry = address_of(printed, "registry")
    old_key, new_key = [int(account, 16) for account in ask(cluster, 1, "eth_accounts")[6:8]]
    for node in range(3):
        assert call(cluster, node, registry, "identityOwner(address)", old_key) == [new_key]
        rotations = events(cluster, node, registry, "DIDOwnerChanged(address,address,uint256)")
        assert [owner for owner, _ in rotations] == [new_key]
