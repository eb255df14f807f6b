"""The options of the developers' chain."""

import concurrent.futures
import json

import pytest

from cluster import Cluster, command
from ethereum import Refused, ask

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("ledgers")]

MNEMONIC = "abandon " * 11 + "about"


def test_a_chain_of_ones_own(tmp_path):
    with Cluster(tmp_path / "data", chain_id=1337, base_fee=0, mnemonic=MNEMONIC) as cluster:
        own = ask(cluster, 0, "eth_accounts")[0]
        assert own == "0x9858effd232b4033e47d90003d41ec34ecaeda94"
        sent = ask(cluster, 1, "eth_sendTransaction", {"from": own, "data": "0x6001600155", "gasPrice": "0x0"})
        assert ask(cluster, 2, "eth_getTransactionByHash", sent)["chainId"] == hex(1337)
        assert ask(cluster, 0, "anvil_dumpState").startswith("0x1f8b")
        # More calls at once than the leader's queue holds.
        with concurrent.futures.ThreadPoolExecutor(300) as pool:
            answers = pool.map(lambda i: ask(cluster, i % 3, "eth_call", {"to": own}, timeout=60), range(500))
            assert list(answers) == ["0x"] * 500


def test_a_larger_contract_is_estimated_and_sent_synchronously(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, code_size_limit=30000) as cluster:
        creation = {"from": ask(cluster, 0, "eth_accounts")[0], "data": "0x6175305ff3"}  # 30,000 bytes of code
        assert int(ask(cluster, 0, "eth_estimateGas", creation), 16) > 6_000_000
        assert ask(cluster, 0, "eth_sendTransactionSync", creation)["status"] == "0x1"
        ask(cluster, 0, "evm_setAutomine", False)
        with pytest.raises(Refused) as waits:
            ask(cluster, 0, "eth_sendRawTransactionSync", ask(cluster, 0, "eth_signTransaction", creation), 100)
        assert waits.value.error["code"] == 4 and ask(cluster, 0, "eth_getTransactionByHash", waits.value.error["data"])
        ask(cluster, 0, "evm_setIntervalMining", 200)
        assert ask(cluster, 0, "eth_sendTransactionSync", {"from": creation["from"]})["status"] == "0x1"


def test_blocks_of_the_same_genesis_file_are_imported_and_kept(tmp_path):
    payer, payee = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266", "0x" + "ee" * 20
    (tmp_path / "genesis.json").write_text(json.dumps({
        "config": {"chainId": 7, "londonBlock": 0, "shanghaiTime": 0, "cancunTime": 0}, "gasLimit": "0x1c9c380",
        "difficulty": "0x0", "alloc": {payer: {"balance": str(10**18)}}}, indent=2))
    with Cluster(tmp_path / "first", nodes=1, genesis=tmp_path / "genesis.json") as cluster:
        for _ in range(3):
            ask(cluster, 0, "eth_sendTransaction", {"from": payer, "to": payee, "value": "0x2"})
        blocks = [bytes.fromhex(ask(cluster, 0, "debug_getRawBlock", hex(number))[2:]) for number in range(4)]
    (tmp_path / "gap.rlp").write_bytes(blocks[2])
    (tmp_path / "chain.rlp").write_bytes(b"".join(blocks))
    with Cluster(tmp_path / "second", genesis=tmp_path / "genesis.json") as cluster:
        assert "does not follow" in command("chain", "import", tmp_path / "gap.rlp", "--data", cluster.data).stderr
        done = command("chain", "import", tmp_path / "chain.rlp", "--data", cluster.data)
        assert "chain 7, block 3" in done.stdout, done.stderr
        cluster.kill_all()
        cluster.begin()
        assert ask(cluster, 2, "eth_getBalance", payee, "latest", timeout=30) == "0x6"
        assert command("verify", "--data", cluster.data).returncode == 0
