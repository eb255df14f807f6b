"""Bitcoin's regtest on a real cluster, by the JSON-RPC of its clients and by python-bitcoinlib."""

import base64
import json
import urllib.error
import urllib.request

import bitcoin
import bitcoin.rpc
import pytest
from bitcoin.core import COIN, CMutableTransaction, CMutableTxIn, CMutableTxOut, COutPoint, Hash160, b2x
from bitcoin.core.script import OP_CHECKSIG, OP_DUP, OP_EQUALVERIFY, OP_HASH160, SIGHASH_ALL, CScript, SignatureHash
from bitcoin.wallet import CBitcoinSecret, P2PKHBitcoinAddress

from cluster import command, find_paths, wait_until

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("ledgers")]

bitcoin.SelectParams("regtest")


class RpcError(Exception):
    pass


def host(cluster, number):
    node = cluster.nodes[number]
    return f"{node['address']}:{node['bitcoin']}"


class Node:
    def __init__(self, cluster, number, wallet=None):
        self.url = f"http://{host(cluster, number)}/" + (f"wallet/{wallet}" if wallet else "")

    def __getattr__(self, method):
        return lambda *params: self.call(method, params)

    def call(self, method, params):
        request = urllib.request.Request(self.url, json.dumps({"id": 1, "method": method, "params": params}).encode(), {
            "Authorization": "Basic " + base64.b64encode(b"any:any").decode()})
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                return json.load(answer)["result"]
        except urllib.error.HTTPError as error:
            raise RpcError(json.load(error)["error"]["message"]) from None


def agree(nodes):
    return len({node.getbestblockhash() for node in nodes}) == 1


@pytest.fixture(scope="module")
def nodes(cluster):
    return [Node(cluster, i) for i in range(3)]


def test_every_node_hears_of_every_block_and_payment(cluster, nodes):
    nodes[0].createwallet("shop")
    address = nodes[0].getnewaddress()
    assert len(nodes[0].generatetoaddress(101, address)) == 101
    wait_until(lambda: agree(nodes), 20, "all nodes to have the chain")
    payment = nodes[0].sendtoaddress(nodes[0].getnewaddress(), 12.5)
    wait_until(lambda: all(payment in node.getrawmempool() for node in nodes), 20, "the payment to be everywhere")
    nodes[2].generatetoaddress(1, address)
    wait_until(lambda: agree(nodes), 20, "the block to be everywhere")
    assert nodes[1].getrawtransaction(payment, True)["confirmations"] == 1
    assert nodes[0].gettransaction(payment)["confirmations"] == 1


def test_tools_learn_what_the_node_can_do(nodes):
    """LND reads the version; others want to know whether Taproot is active."""
    assert nodes[0].getnetworkinfo()["subversion"].startswith("/Satoshi:27.0.0/")
    assert nodes[0].getdeploymentinfo()["deployments"]["taproot"]["active"]


def test_bitcoinlib(cluster):
    """The way of a transaction that a library signs itself."""
    proxy = bitcoin.rpc.Proxy(service_url=f"http://any:any@{host(cluster, 1)}")
    key = CBitcoinSecret.from_secret_bytes(b"\x11" * 32)
    address = P2PKHBitcoinAddress.from_pubkey(key.pub)
    proxy.call("generatetoaddress", 101, str(address))
    spent = proxy.getblock(proxy.getblockhash(proxy.getblockcount() - 100)).vtx[0]
    script = CScript([OP_DUP, OP_HASH160, Hash160(key.pub), OP_EQUALVERIFY, OP_CHECKSIG])
    transaction = CMutableTransaction([CMutableTxIn(COutPoint(spent.GetTxid(), 0))],
                                      [CMutableTxOut(spent.vout[0].nValue - COIN // 1000, script)])
    digest = SignatureHash(script, transaction, 0, SIGHASH_ALL)
    transaction.vin[0].scriptSig = CScript([key.sign(digest) + bytes([SIGHASH_ALL]), key.pub])
    sent = proxy.sendrawtransaction(transaction)
    assert sent == transaction.GetTxid()
    assert [b2x(each) for each in proxy.getrawmempool()] == [b2x(sent)]
    transaction.vout[0].nValue -= 1000
    with pytest.raises(bitcoin.rpc.JSONRPCError):  # a double spend
        proxy.sendrawtransaction(transaction)
    proxy.call("generatetoaddress", 1, str(address))
    assert proxy.gettxout(COutPoint(sent, 0))["confirmations"] == 1
    assert proxy.getrawtransaction(sent).GetTxid() == sent


def test_a_killed_node_goes_on_where_it_was(cluster, nodes):
    wait_until(lambda: agree(nodes), 20, "all nodes to have the chain")
    address = nodes[0].getnewaddress()
    payment = nodes[0].sendtoaddress(address, 1)
    balance, tip = nodes[0].getbalance(), nodes[0].generatetoaddress(3, address)[-1]
    total = nodes[0].gettxoutsetinfo()["total_amount"]
    # Without these three blocks the next two would begin a shorter branch.
    wait_until(lambda: agree(nodes), 20, "all nodes to have the blocks")
    cluster.kill(0)
    missed = nodes[1].generatetoaddress(2, address)[-1]
    cluster.start(0)
    nodes[0].url = Node(cluster, 0).url
    header = nodes[0].getblockheader(tip)
    assert header["confirmations"] >= 1
    assert nodes[0].getrawtransaction(payment, True)["confirmations"] >= 3
    assert nodes[0].getbalance() >= balance
    wait_until(lambda: nodes[0].getbestblockhash() == missed, 40, "the node to learn what it missed")
    assert nodes[0].gettxoutsetinfo()["total_amount"] == nodes[1].gettxoutsetinfo()["total_amount"] > total


def test_the_cookie_is_where_clients_look(cluster):
    cookies = find_paths(cluster.data, "**/.cookie")
    assert len(cookies) == len(cluster.nodes)
    assert cookies[0].read_text().startswith("__cookie__:")


def test_a_restored_wallet_finds_the_change_of_later_payments(cluster, nodes, tmp_path):
    shop, savings = Node(cluster, 0, "shop"), Node(cluster, 0, "savings")
    nodes[0].createwallet("savings")
    shop.sendtoaddress(savings.getnewaddress(), 10)
    shop.generatetoaddress(1, shop.getnewaddress())
    assert command("backup", tmp_path / "backups", "--data", cluster.data).returncode == 0
    given_out = savings.getnewaddress()
    savings.sendtoaddress(shop.getnewaddress(), 1)
    shop.generatetoaddress(1, shop.getnewaddress())
    balance = savings.getbalance()
    done = command("restore", tmp_path / "backups", "--wallet", "savings", "--replace", "--data", cluster.data)
    assert done.returncode == 0, done.stderr
    assert savings.getbalance() == balance > 8.9
    assert savings.getnewaddress() != given_out


def test_a_wallet_finds_a_payment_below_its_first_height(cluster, nodes):
    shop, late = Node(cluster, 0, "shop"), Node(cluster, 0, "late")
    undone = shop.generatetoaddress(2, shop.getnewaddress())[0]
    nodes[0].createwallet("late")
    shop.invalidateblock(undone)
    shop.sendtoaddress(late.getnewaddress(), 3)
    shop.generatetoaddress(3, shop.getnewaddress())
    nodes[0].unloadwallet("late")
    nodes[0].loadwallet("late")
    assert late.getbalance() == 3
