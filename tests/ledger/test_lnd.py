"""Two nodes of LND, each at another node of the cluster, open a channel, pay and close it. ASTERISM_LND names lnd."""

import contextlib
import json
import os
import subprocess
import urllib.request

import pytest

from cluster import Cluster, wait_until
from test_bitcoin import Node, host

pytestmark = pytest.mark.extra(seconds=220)

NOBODY = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
LIMIT_S = 90


class Lnd:
    def __init__(self, cluster, number, folder):
        node = cluster.nodes[number]
        self.peers, self.rest = f"127.0.0.1:{19735 + number}", f"127.0.0.1:{18080 + number}"
        folder.mkdir()
        with open(folder / "output", "wb") as output:
            self.process = subprocess.Popen(
                [os.environ["ASTERISM_LND"], f"--lnddir={folder}", "--nobootstrap", "--noseedbackup", "--no-macaroons",
                 "--no-rest-tls", f"--listen={self.peers}", f"--restlisten={self.rest}",
                 f"--rpclisten=127.0.0.1:{10009 + number}", "--bitcoin.regtest", "--bitcoin.node=bitcoind",
                 f"--bitcoind.rpchost={host(cluster, number)}", "--bitcoind.rpcuser=any", "--bitcoind.rpcpass=any",
                 f"--bitcoind.zmqpubrawblock=tcp://{node['address']}:{node['bitcoin_zmq']}",
                 f"--bitcoind.zmqpubrawtx=tcp://{node['address']}:{node['bitcoin_zmq_tx']}"],
                env={"HOME": str(folder)}, stdout=output, stderr=output)

    def close(self):
        self.process.kill()
        self.process.wait()

    def open(self, path, body=None, method=None):
        data = None if body is None else json.dumps(body).encode()
        return urllib.request.urlopen(urllib.request.Request(f"http://{self.rest}{path}", data, method=method), timeout=LIMIT_S)

    def call(self, path, body=None):
        with self.open(path, body) as answer:
            return json.load(answer)

    def is_ready(self):
        assert self.process.poll() is None, "lnd has ended"
        try:
            return self.call("/v1/state")["state"] == "SERVER_ACTIVE" and self.call("/v1/getinfo")["synced_to_chain"]
        except OSError:
            return False

    def coins(self):
        return int(self.call("/v1/balance/blockchain")["confirmed_balance"])

    def has_channel(self):
        return any(each["active"] for each in self.call("/v1/channels")["channels"]) and self.call("/v1/graph")["edges"]


@pytest.mark.skipif("ASTERISM_LND" not in os.environ, reason="ASTERISM_LND names no lnd")
def test_a_channel_is_opened_used_and_closed(tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(tmp_path / "data", nodes=2, bitcoin_zmq_port=18332, bitcoin_zmq_tx_port=18333))
        miner = Node(cluster, 0)
        miner.createwallet("miner")
        miner.generatetoaddress(101, miner.getnewaddress())
        alice, bob = (stack.enter_context(contextlib.closing(Lnd(cluster, i, tmp_path / f"lnd{i}"))) for i in range(2))

        def confirm():
            wait_until(miner.getrawmempool, LIMIT_S, "a transaction in the pool")
            miner.generatetoaddress(6, NOBODY)
            wait_until(lambda: alice.is_ready() and bob.is_ready(), LIMIT_S, "LND to have the blocks")

        wait_until(lambda: alice.is_ready() and bob.is_ready(), LIMIT_S, "LND to start")
        miner.sendtoaddress(alice.call("/v1/newaddress?type=TAPROOT_PUBKEY")["address"], 1)
        confirm()
        wait_until(lambda: alice.coins() == 10**8, LIMIT_S, "Alice's coins")

        key = bob.call("/v1/getinfo")["identity_pubkey"]
        alice.call("/v1/peers", {"addr": {"pubkey": key, "host": bob.peers}})
        wait_until(lambda: alice.call("/v1/peers")["peers"] and bob.call("/v1/peers")["peers"], LIMIT_S, "the peers")
        alice.call("/v1/channels", {"node_pubkey_string": key, "local_funding_amount": 1_000_000})
        confirm()
        wait_until(lambda: alice.has_channel() and bob.has_channel(), LIMIT_S, "the channel")

        invoice = bob.call("/v1/invoices", {"value": 50_000})["payment_request"]
        paid = alice.call("/v1/channels/transactions", {"payment_request": invoice})
        assert paid["payment_error"] == "" and paid["payment_preimage"]
        wait_until(lambda: [(each["local_balance"], each["pending_htlcs"]) for each in bob.call("/v1/channels")["channels"]]
                   == [("50000", [])], LIMIT_S, "Bob's balance")

        wait_until(lambda: not alice.call("/v1/channels")["channels"][0]["pending_htlcs"], LIMIT_S, "the payment to settle")
        point = alice.call("/v1/channels")["channels"][0]["channel_point"]
        with alice.open("/v1/channels/" + point.replace(":", "/"), method="DELETE"):
            confirm()
        wait_until(lambda: bob.coins() == 50_000, LIMIT_S, "Bob's coins")
