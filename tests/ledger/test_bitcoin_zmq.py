"""Bitcoin's notifications, as ZeroMQ's own library takes them."""

import hashlib
import struct

import pytest
import zmq

from cluster import Cluster, wait_until
from test_bitcoin import Node, agree

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("ledgers")]

TOPICS = ["hashblock", "hashtx", "rawblock", "rawtx", "sequence"]
SHORT_S = 30


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("zmq") / "data", nodes=2, bitcoin_zmq_port=18332) as running:
        yield running


@pytest.fixture
def context():
    with zmq.Context() as made:
        yield made
        made.destroy(linger=0)


class Subscriber:
    def __init__(self, context, cluster, number, *topics):
        node = cluster.nodes[number]
        self.socket = context.socket(zmq.SUB)
        self.socket.setsockopt(zmq.RCVTIMEO, SHORT_S * 1000)
        self.socket.setsockopt(zmq.HEARTBEAT_IVL, 200)
        # Otherwise a heartbeat that is answered 200 ms late ends the connection, and notifications are lost.
        self.socket.setsockopt(zmq.HEARTBEAT_TIMEOUT, 5000)
        self.socket.connect(f"tcp://{node['address']}:{node['bitcoin_zmq']}")
        for topic in topics:
            self.socket.subscribe(topic)

    def take(self):
        topic, body, number = self.socket.recv_multipart()
        return topic.decode(), body, struct.unpack("<I", number)[0]

    def until(self, topic):
        while True:
            told, body, _ = self.take()
            if told == topic:
                return body


def block_id(block):
    return hashlib.sha256(hashlib.sha256(block[:80]).digest()).digest()[::-1].hex()


def test_every_topic(cluster, context):
    node = Node(cluster, 0)
    assert {each["type"] for each in node.getzmqnotifications()} == {"pub" + topic for topic in TOPICS}
    node.createwallet("zmq")
    address = node.getnewaddress()
    subscriber = Subscriber(context, cluster, 0, *TOPICS)
    # Whoever subscribes hears nothing before the node has heard of it.
    polled = zmq.Poller()
    polled.register(subscriber.socket, zmq.POLLIN)
    wait_until(lambda: node.generatetoaddress(1, address) and polled.poll(100), SHORT_S, "the first notification")
    while polled.poll(500):
        subscriber.take()

    block = node.generatetoaddress(1, address)[0]
    told = [subscriber.take() for _ in TOPICS]
    assert [topic for topic, _, _ in told] == ["hashtx", "rawtx", "sequence", "hashblock", "rawblock"]
    bodies = {topic: body for topic, body, _ in told}
    assert bodies["hashblock"].hex() == block == block_id(bodies["rawblock"])
    assert bodies["sequence"] == bytes.fromhex(block) + b"C"
    assert bodies["rawblock"].hex() == node.getblock(block, 0)
    coinbase = node.getblock(block)["tx"][0]
    assert bodies["hashtx"].hex() == coinbase and bodies["rawtx"].hex() == node.getrawtransaction(coinbase)
    numbers = {topic: number for topic, _, number in told}
    node.generatetoaddress(1, address)
    assert {topic: number for topic, _, number in (subscriber.take() for _ in TOPICS)} == {
        topic: number + 1 for topic, number in numbers.items()}


def test_payments_and_other_nodes(cluster, context):
    """LND takes blocks and transactions from sockets of its own."""
    payer, other = Node(cluster, 0), Node(cluster, 1)
    address = payer.getnewaddress()
    payer.generatetoaddress(101, address)
    wait_until(lambda: other.getbestblockhash() == payer.getbestblockhash(), SHORT_S, "the other node to follow")
    blocks, transactions = (Subscriber(context, cluster, 1, topic) for topic in ("rawblock", "rawtx"))
    polled = zmq.Poller()
    polled.register(blocks.socket, zmq.POLLIN)
    polled.register(transactions.socket, zmq.POLLIN)

    def both_hear():
        payer.generatetoaddress(1, address)
        return len(polled.poll(200)) == 2

    wait_until(both_hear, SHORT_S, "both to be subscribed")
    # The payment may spend a coin that only the latest block has made mature.
    wait_until(lambda: agree([payer, other]), SHORT_S, "the other node to have the latest block")
    payment = payer.sendtoaddress(address, 2)
    raw = payer.getrawtransaction(payment)
    while transactions.until("rawtx").hex() != raw:
        pass
    block = payer.generatetoaddress(1, address)[0]
    while block_id(blocks.until("rawblock")) != block:
        pass
    assert transactions.until("rawtx") and transactions.until("rawtx").hex() == raw  # after the block's coinbase
