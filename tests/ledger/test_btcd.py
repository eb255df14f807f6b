"""btcd and Asterism learn from each other, through a reorganisation. ASTERISM_BTCD names btcd's program."""

import base64
import json
import os
import pathlib
import subprocess
import urllib.request

import pytest

from cluster import wait_until
from test_bitcoin import Node

pytestmark = pytest.mark.extra(seconds=80)

NOBODY = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
MINER = "mfWxJ45yp2SFn7UciZyNpvDKrzbhyfKrY8"
PEERS, RPC = "127.0.0.1:18555", "127.0.0.1:18556"


class Btcd:
    def __init__(self, folder, peer):
        self.folder = pathlib.Path(folder)
        (self.folder / "none.conf").touch()
        self.process = subprocess.Popen(
            [os.environ["ASTERISM_BTCD"], f"--configfile={folder}/none.conf", "--regtest", f"--datadir={folder}/data",
             f"--logdir={folder}/log", f"--listen={PEERS}", f"--rpclisten={RPC}", "--notls", "--rpcuser=u",
             "--rpcpass=p", "--nodnsseed", f"--miningaddr={MINER}", f"--addpeer={peer}"],
            env={"HOME": str(folder)}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def call(self, method, *params):
        body = json.dumps({"jsonrpc": "1.0", "id": 1, "method": method, "params": params}).encode()
        request = urllib.request.Request(f"http://{RPC}", body, {
            "Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(b"u:p").decode()})
        with urllib.request.urlopen(request, timeout=20) as answer:
            return json.load(answer)["result"]

    def answers(self):
        try:
            return self.call("getblockcount") >= 0
        except OSError:
            return False


@pytest.mark.skipif("ASTERISM_BTCD" not in os.environ, reason="ASTERISM_BTCD names no btcd")
def test_both_ways(cluster, tmp_path):
    ours = Node(cluster, 0)
    ours.createwallet("btcd")
    ours.generatetoaddress(1200, ours.getnewaddress())
    btcd = Btcd(tmp_path, f"{cluster.nodes[0]['address']}:{cluster.nodes[0]['bitcoin_p2p']}")
    try:
        wait_until(btcd.answers, 20, "btcd to start")

        def same():
            return btcd.call("getbestblockhash") == ours.getbestblockhash()

        wait_until(same, 30, "btcd to have our blocks")
        payment = ours.sendtoaddress(NOBODY, 1)
        wait_until(lambda: payment in btcd.call("getrawmempool"), 20, "btcd to have our payment")
        btcd.call("generate", 3)
        wait_until(same, 20, "our node to have btcd's blocks")
        assert ours.gettransaction(payment)["confirmations"] == 3
        ours.invalidateblock(ours.getblockhash(1201))
        assert ours.getrawmempool() == [payment]
        ours.generatetoaddress(5, NOBODY)
        wait_until(same, 20, "btcd to follow the longer branch")
        wait_until(lambda: Node(cluster, 1).getbestblockhash() == ours.getbestblockhash(), 20, "our others likewise")
    finally:
        btcd.process.terminate()
        btcd.process.wait(20)
