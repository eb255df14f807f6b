"""Nodes are killed while accounts pay: what was acknowledged is in the chain, once, and all nodes have the same state."""

import threading
import time

import pytest

from cluster import wait_until
from ethereum import Sender, ask

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("ledgers")]

SECONDS, DOWN_S = 15, 1.5


def latest(cluster, node):
    return ask(cluster, node, "eth_getBlockByNumber", "latest", False)


def test_nodes_are_killed(cluster):
    accounts = ask(cluster, 0, "eth_accounts")[:4]
    end, over = time.monotonic() + SECONDS, threading.Event()
    senders = [Sender(cluster, account) for account in accounts]
    threads = [threading.Thread(target=sender.send_while, args=(lambda: not over.is_set(),)) for sender in senders]
    for thread in threads:
        thread.start()
    victim = 0
    try:
        while victim < 3 or time.monotonic() < end - 2 * DOWN_S:
            time.sleep(DOWN_S)
            cluster.kill(victim % 3)
            time.sleep(DOWN_S)
            cluster.start(victim % 3)
            victim += 1
        time.sleep(max(0, end - time.monotonic()))
    finally:
        over.set()
    for thread in threads:
        thread.join(30)
    counts = [len(sender.acknowledged) for sender in senders]
    assert min(counts) > 20, counts
    check(cluster, senders)

    # All at once, as a power cut does.
    before = latest(cluster, 0)
    cluster.kill_all()
    cluster.begin()
    after = wait_until(lambda: latest(cluster, 1), 20, "the chain to answer")
    assert (after["hash"], after["stateRoot"]) == (before["hash"], before["stateRoot"])
    check(cluster, senders)


def check(cluster, senders):
    for sender in senders:
        for node in range(3):
            assert int(ask(cluster, node, "eth_getTransactionCount", sender.account, "latest"), 16) == len(
                sender.acknowledged)
        for nonce, transaction in enumerate(sender.acknowledged):
            if transaction is None:
                continue
            found = ask(cluster, nonce % 3, "eth_getTransactionByHash", transaction)
            assert int(found["nonce"], 16) == nonce and found["blockHash"]
    paid = sum(len(sender.acknowledged) for sender in senders)
    assert int(ask(cluster, 0, "eth_getBalance", "0x" + "ee" * 20, "latest"), 16) == paid
    assert len({latest(cluster, node)["stateRoot"] for node in range(3)}) == 1
