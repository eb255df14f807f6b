"""Random sequences of the development chain's commands give what anvil gives. Opt-in: ASTERISM_ANVIL names that program.
ASTERISM_SEED is the first seed, and ASTERISM_SEEDS their number."""

import os
import random
import subprocess
import time

import pytest
import requests

from cluster import OTHER_PORT_OFFSET, Cluster, answers, wait_until
from ethereum import address

FIRST, SEEDS = int(os.environ.get("ASTERISM_SEED", 1)), int(os.environ.get("ASTERISM_SEEDS", 20))
STEPS = 100
LOGGER = "0x" + "77" * 20
LOGGER_CODE = "0x5f355f5fa100"  # logs its argument as the only topic
pytestmark = [pytest.mark.extra(seconds=220),
              pytest.mark.skipif("ASTERISM_ANVIL" not in os.environ, reason="ASTERISM_ANVIL names no anvil to compare with")]


class Chain:
    """Snapshots and filters are known by their place in `handles`, and blocks by their number: ids and hashes differ."""

    def __init__(self, host):
        self.url, self.http, self.handles = f"http://{host}", requests.Session(), []
        self.accounts = self.ask("eth_accounts")[:3]
        self.ask("anvil_setCode", LOGGER, LOGGER_CODE)

    def ask(self, method, *parameters):
        answer = self.http.post(self.url, json={"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}, timeout=30)
        return answer.json().get("result", "refused")

    def state(self):
        head = self.ask("eth_getBlockByNumber", "latest", False)
        pool = self.ask("txpool_content")
        return {"head": head["number"], "mined": sorted(head["transactions"]), "automine": self.ask("anvil_getAutomine"),
                "pool": sorted(each["hash"] for kind in pool.values() for own in kind.values() for each in own.values()),
                "nonces": [self.ask("eth_getTransactionCount", account, "latest") for account in self.accounts],
                "paid": self.ask("eth_getBalance", LOGGER, "latest")}

    def take(self, kind, *arguments):
        if kind == "create":
            self.handles.append(self.ask(*arguments))
            return self.handles[-1] != "refused"
        if kind == "use":
            return self.ask(arguments[0], self.handles[arguments[1]])
        if kind == "poll":
            changes = self.ask("eth_getFilterChanges", self.handles[arguments[1]])
            if arguments[0] == "eth_newFilter":
                return sorted((log["blockNumber"], log["transactionHash"], log["topics"]) for log in changes)
            return len(changes) if arguments[0] == "eth_newBlockFilter" else sorted(changes)
        answer = self.ask(*arguments)
        return answer if kind == "compare" else answer != "refused"


class Script:
    """Chooses the next step from the state on which both chains agree."""

    def __init__(self, seed, accounts):
        self.random, self.accounts = random.Random(seed), accounts
        self.handles, self.sent, self.snapshots, self.filters = 0, 0, [], {}

    def new_handle(self):
        self.handles += 1
        return self.handles - 1

    def send(self, chain):
        sender = self.random.choice(self.accounts)
        self.sent += 1
        return ("compare", "eth_sendTransaction", {
            "from": sender, "to": LOGGER, "nonce": chain.ask("eth_getTransactionCount", sender, "pending"), "gas": hex(50_000),
            "gasPrice": hex(10**10), "value": hex(self.sent), "data": f"0x{self.random.randrange(2):064x}"})

    def steps(self, chain, state):
        """One or more steps."""
        kind = self.random.choices(["send", "mine", "automine", "snapshot", "revert", "filter", "poll", "uninstall", "drop"],
                                   [10, 3, 4, 3, 2, 2, 6, 1, 1])[0]
        if kind == "mine":
            return [("run", "anvil_mine", hex(self.random.randint(1, 3)))]
        if kind == "automine":
            return [("run", "evm_setAutomine", not state["automine"])]
        if kind == "drop" and state["pool"]:
            return [("run", "anvil_dropAllTransactions")]
        # Unlike Hardhat and this chain, anvil leaves the pool as it is at a revert.
        if kind == "snapshot" and not state["pool"]:
            self.snapshots.append(self.new_handle())
            return [("create", "evm_snapshot")]
        if kind == "revert" and self.snapshots and not state["pool"]:
            # A revert ends the later snapshots. anvil still accepts those, and then lacks their blocks.
            place = self.random.randrange(len(self.snapshots))
            wanted, self.snapshots = self.snapshots[place], self.snapshots[:place]
            # Filters of anvil keep what they have not reported, also of blocks that are gone.
            return [*(("poll", method, handle) for handle, method in self.filters.items()),
                    *[("use", "evm_revert", wanted)] * 2]
        if kind == "filter":
            method = self.random.choice(["eth_newFilter", "eth_newBlockFilter", "eth_newPendingTransactionFilter"])
            self.filters[self.new_handle()] = method
            topics = self.random.choice([[], [f"0x{1:064x}"]])
            return [("create", method, *([{"address": LOGGER, "topics": topics}] if method == "eth_newFilter" else []))]
        if kind in ("poll", "uninstall") and self.filters:
            handle = self.random.choice(list(self.filters))
            if kind == "poll":
                return [("poll", self.filters[handle], handle)]
            del self.filters[handle]
            return [("use", "eth_uninstallFilter", handle)] * 2
        return [self.send(chain)]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("beside_anvil") / "data", nodes=1) as cluster:
        yield cluster


@pytest.fixture
def anvil(tmp_path):
    port = 8545 + OTHER_PORT_OFFSET
    arguments = [os.environ["ASTERISM_ANVIL"], "--port", str(port), "--silent"]
    with subprocess.Popen(arguments, env={"HOME": str(tmp_path)}) as process:
        try:
            wait_until(lambda: answers("127.0.0.1", port), 30, "anvil to start")
            yield Chain(f"127.0.0.1:{port}")
        finally:
            process.terminate()


@pytest.mark.parametrize("seed", range(FIRST, FIRST + SEEDS))
def test_both_chains_agree(node, anvil, seed):
    Chain(address(node)).ask("anvil_reset")
    ours = Chain(address(node))
    script, state = Script(seed, ours.accounts), ours.state()
    for _ in range(STEPS):
        for step in script.steps(ours, state):
            print(step)
            assert ours.take(*step) == anvil.take(*step)
            state = ours.state()
            # anvil mines after it has answered.
            deadline = time.monotonic() + 10
            while (theirs := anvil.state()) != state and time.monotonic() < deadline:
                time.sleep(0.005)
            assert state == theirs
