"""Ethereum mined among strangers: the nodes of a cluster find one chain, also after a fork and after kill -9."""

import os
import pathlib
import time

import pytest

from cluster import Cluster, wait_until
from ethereum import Refused, ask

LONG_S = 90
QUIET_S = 10
EVERYBODY = range(3)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("mined") / "data", mining="work") as running:
        yield running


def pay(cluster, node, sender, receiver, value=1):
    return ask(cluster, node, "eth_sendTransaction", {"from": sender, "to": receiver, "value": hex(value)})


def wait_for(cluster, transaction, nodes=EVERYBODY):
    """Nodes that find a block at the same time have the transaction in different ones, until the next is found."""
    def is_in_one_block():
        receipts = [ask(cluster, node, "eth_getTransactionReceipt", transaction) for node in nodes]
        return all(receipts) and len({receipt["blockHash"] for receipt in receipts}) == 1

    wait_until(is_in_one_block, LONG_S, "the transaction to be in the same block on each node")


def balance(cluster, node, account):
    return int(ask(cluster, node, "eth_getBalance", account, "latest"), 16)


def agree(cluster):
    return len({ask(cluster, node, "eth_getBlockByNumber", "latest", False)["hash"] for node in EVERYBODY}) == 1


def test_a_transfer_is_found_through_all(cluster):
    accounts = ask(cluster, 0, "eth_accounts")
    shop = "0x" + "01" * 20
    payment = pay(cluster, 0, accounts[0], shop, 10**18)
    wait_for(cluster, payment)
    assert [balance(cluster, node, shop) for node in EVERYBODY] == [10**18] * 3
    block = ask(cluster, 2, "eth_getBlockByHash", ask(cluster, 1, "eth_getTransactionReceipt", payment)["blockHash"],
                True)
    assert block["transactions"][0]["hash"] == payment and int(block["difficulty"], 16) > 0
    assert bytes.fromhex(block["miner"][2:]).startswith(b"miner")
    with pytest.raises(Refused, match="does not support snapshots"):
        ask(cluster, 0, "evm_snapshot")


def test_a_fork_is_undone(cluster):
    accounts = ask(cluster, 0, "eth_accounts")
    shop, rival = "0x" + "02" * 20, "0x" + "03" * 20
    ask(cluster, 0, "asterism_setNetworkActive", False)
    undone, kept = pay(cluster, 0, accounts[1], shop), pay(cluster, 0, accounts[2], shop)
    wait_for(cluster, kept, [0])
    wait_for(cluster, undone, [0])
    stays = pay(cluster, 1, accounts[1], rival)
    wait_for(cluster, stays, [1, 2])
    # More work than the first node can have done meanwhile.
    while int(ask(cluster, 1, "eth_blockNumber"), 16) < int(ask(cluster, 0, "eth_blockNumber"), 16) + 5:
        ask(cluster, 1, "evm_mine")
    ask(cluster, 0, "asterism_setNetworkActive", True)
    wait_until(lambda: ask(cluster, 0, "eth_getTransactionReceipt", stays), LONG_S, "the node to follow the others")
    wait_for(cluster, kept)
    assert all(ask(cluster, node, "eth_getTransactionReceipt", undone) is None for node in EVERYBODY)
    assert [balance(cluster, node, shop) for node in EVERYBODY] == [1, 1, 1]


def test_a_killed_node_goes_on_where_it_was(cluster):
    accounts, shop = ask(cluster, 0, "eth_accounts"), "0x" + "04" * 20
    payment = pay(cluster, 0, accounts[3], shop)
    cluster.kill(0)
    missed = pay(cluster, 1, accounts[4], shop)
    wait_for(cluster, missed, [1, 2])
    cluster.start(0)
    wait_for(cluster, payment)
    wait_for(cluster, missed)
    assert [balance(cluster, node, shop) for node in EVERYBODY] == [2, 2, 2]


def processor_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def test_miners_rest(cluster):
    """Once all transactions have their confirmations nothing happens any more."""
    ask(cluster, 0, "hardhat_mine", 12, timeout=LONG_S)
    wait_until(lambda: agree(cluster), LONG_S, "the nodes to agree")
    latest = ask(cluster, 0, "eth_blockNumber")
    before = [processor_seconds(node["pid"]) for node in cluster.nodes]
    time.sleep(QUIET_S)
    assert all(processor_seconds(node["pid"]) - spent < QUIET_S / 50 for node, spent in zip(cluster.nodes, before))
    assert {ask(cluster, node, "eth_blockNumber") for node in EVERYBODY} == {latest}
