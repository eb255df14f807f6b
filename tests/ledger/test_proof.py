"""`asterism proof`: documents stay proven when nodes die, from any node, and a changed one is unknown."""

import hashlib
import json

import pytest

from cluster import command
from ethereum import ask

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("ledgers")]


def proof(cluster, action, file):
    return command("proof", action, file, "--json", "--data", cluster.data)


@pytest.mark.needs("content")
def test_a_directory_by_its_cid(cluster, tmp_path):
    def cid_with(text):
        (tmp_path / "terms").write_text(text)
        return command("ipfs", "add", "-rnQ", tmp_path, "--data", cluster.data).stdout.strip()

    created = proof(cluster, "create", cid_with("as agreed"))
    assert created.returncode == 0, created.stderr
    assert "does not know" in proof(cluster, "verify", cid_with("as changed")).stderr
    again = proof(cluster, "verify", "/ipfs/" + cid_with("as agreed"))
    assert json.loads(again.stdout)["transaction"] == json.loads(created.stdout)["transaction"]


def test_a_document(cluster, tmp_path):
    document = tmp_path / "contract.pdf"
    document.write_bytes(b"%PDF " + bytes(range(256)) * 1000)
    unknown = proof(cluster, "verify", document)
    assert unknown.returncode == 1 and "does not know" in unknown.stderr

    created = proof(cluster, "create", document)
    assert created.returncode == 0, created.stderr
    found = json.loads(created.stdout)
    assert found["sha256"] == hashlib.sha256(document.read_bytes()).hexdigest()
    block = ask(cluster, 1, "eth_getBlockByNumber", hex(found["block"]), False)
    assert block["transactions"] == [found["transaction"]]

    # Later ones change nothing.
    ask(cluster, 0, "evm_mine")
    assert json.loads(proof(cluster, "create", document).stdout) == found
    other = tmp_path / "other"
    other.write_bytes(b"")
    assert json.loads(proof(cluster, "create", other).stdout)["block"] > found["block"]

    cluster.kill(0)
    assert json.loads(proof(cluster, "verify", document).stdout) == found
    cluster.kill_all()
    cluster.begin()
    assert json.loads(proof(cluster, "verify", document).stdout) == found
    document.write_bytes(document.read_bytes() + b"\n")
    assert proof(cluster, "verify", document).returncode == 1


def test_mistakes(cluster, tmp_path):
    missing = proof(cluster, "create", tmp_path / "missing")
    assert missing.returncode == 1 and "missing" in missing.stderr
    large = tmp_path / "large"
    with large.open("wb") as file:
        file.truncate((256 << 20) + 1)
    refused = proof(cluster, "create", large)
    assert refused.returncode == 1 and "more than 268435456 bytes" in refused.stderr


def test_a_time_in_the_future_is_warned_of(cluster, tmp_path):
    document = tmp_path / "early"
    document.write_text("dated ahead")
    before = ask(cluster, 0, "evm_snapshot")
    ask(cluster, 0, "evm_increaseTime", 18 * 86400)
    created = proof(cluster, "create", document)
    assert ask(cluster, 0, "evm_revert", before)
    assert created.returncode == 0 and "lies in the future" in created.stderr
    assert proof(cluster, "create", document).stderr == ""
