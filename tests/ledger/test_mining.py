"""Nodes mine while their network is cut in two. Healed, they have one chain: no coin was made or lost, and what only the
shorter side had confirmed waits for a block again."""

import decimal

import pytest

from cluster import wait_until
from test_bitcoin import Node, agree

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("ledgers")]

SIDE, OTHERS = 0, (1, 2)
SHORT, LONG = 2, 5  # blocks that the sides mine
FIRST_REWARD, HALVING = 50, 150


def coins_made(height):
    """What the rewards of all blocks are."""
    rewards = (decimal.Decimal(FIRST_REWARD) / 2 ** (each // HALVING) for each in range(1, height + 1))
    return sum(rewards, decimal.Decimal(0))


def coins(node):
    return decimal.Decimal(str(node.gettxoutsetinfo()["total_amount"]))


def transactions(node, block):
    """Without the one that pays the miner."""
    return set(node.getblock(block)["tx"][1:])


@pytest.fixture(scope="module")
def nodes(cluster):
    """Each has a wallet with coins that may be spent."""
    nodes = [Node(cluster, i) for i in range(3)]
    for node in nodes:
        node.createwallet("miner")
        node.generatetoaddress(2, node.getnewaddress())
        wait_until(lambda: agree(nodes), 20, "all nodes to have the block")
    nodes[0].generatetoaddress(100, nodes[0].getnewaddress())
    wait_until(lambda: agree(nodes), 20, "all nodes to have the chain")
    return nodes


def test_sides_of_a_cut_network(nodes):
    side, others = nodes[SIDE], [nodes[i] for i in OTHERS]
    assert side.setnetworkactive(False) is False
    wait_until(lambda: side.getconnectioncount() == 0, 20, "the cut")
    assert side.getnetworkinfo()["networkactive"] is False

    short = {side.sendtoaddress(others[0].getnewaddress(), amount) for amount in (1, 2.5)}
    long = {node.sendtoaddress(side.getnewaddress(), 3) for node in others}
    wait_until(lambda: set(others[0].getrawmempool()) == long, 20, "the other side's payments to be known there")
    undone = side.generatetoaddress(SHORT, side.getnewaddress())
    others[0].generatetoaddress(LONG, others[0].getnewaddress())
    assert set.union(*(transactions(side, block) for block in undone)) == short
    wait_until(lambda: agree(others), 20, "the other side to agree")
    assert not agree(nodes)

    assert side.setnetworkactive(True) is True
    wait_until(lambda: agree(nodes), 30, "one chain")
    assert others[0].getblockcount() == side.getblockcount()
    assert side.getblockheader(undone[0])["confirmations"] == -1
    for node in nodes:
        wait_until(lambda: set(node.getrawmempool()) == short, 20, "the shorter side's payments to wait again")
        assert coins(node) == coins_made(node.getblockcount())

    [block] = others[1].generatetoaddress(1, others[1].getnewaddress())
    wait_until(lambda: agree(nodes), 20, "the last block to be everywhere")
    for node in nodes:
        assert transactions(node, block) == short and node.getrawmempool() == []
        assert coins(node) == coins_made(node.getblockcount())
    assert side.getbalances()["mine"]["trusted"] > 0


def test_a_disconnected_peer_comes_back(nodes):
    # After the cut the chain may have come over a connection that another node made.
    peer = wait_until(lambda: next((each for each in nodes[0].getpeerinfo() if not each["inbound"]), None), 40,
                      "the node to connect to a peer")
    nodes[0].disconnectnode("", peer["id"])
    wait_until(lambda: peer["id"] not in {each["id"] for each in nodes[0].getpeerinfo()}, 20, "the peer to go")
    wait_until(lambda: peer["addr"] in {each["addr"] for each in nodes[0].getpeerinfo()}, 40, "the peer to come back")
