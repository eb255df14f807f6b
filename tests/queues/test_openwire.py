"""The port of OpenWire, with frames that are written by hand. ActiveMQ's own client is in extra/test_activemq.py."""

import socket
import struct

import pytest
from proton import Message

from cluster import OTHER_PORT_OFFSET, Cluster
from queues import OPENWIRE_PORT, STOMP_PORT, Stomp, api, confirming, connect_amqp1, next_message

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("queues")]

NULL = b"\0"
CONNECTION_INFO, CONSUMER_INFO, TRANSACTION_INFO, CONNECTION_CONTROL = 3, 5, 7, 18
MESSAGE_PULL, DISPATCH, ACK, BYTES_MESSAGE, RESPONSE, EXCEPTION = 20, 21, 22, 24, 30, 31
POISON, STANDARD = 1, 2
BEGIN, COMMIT = b"\0", b"\2"


def text(value):
    return struct.pack(">?H", True, len(value)) + value.encode()


def nested(kind, *fields):
    return bytes([1, kind]) + b"".join(fields)


def longs(*values):
    return struct.pack(f">{len(values)}q", *values)


CONNECTION, CONSUMER = nested(120, text("ID:c")), nested(122, text("ID:c"), longs(1, 1))
PRODUCER, TRANSACTION = nested(123, text("ID:c"), longs(1, 1)), nested(111, longs(1), CONNECTION)


def message_id(number):
    return nested(110, NULL, PRODUCER, longs(number, 0))


class Client:
    """It has failover, and one consumer, which pulls. Calls return the exception's bytes, or None."""

    def __init__(self, cluster, node=0, is_reconnect=False):
        self.socket = socket.create_connection((cluster.nodes[node]["address"], cluster.nodes[node]["openwire"]), 30)
        self.input = self.socket.makefile("rb")
        self.write(b"\1ActiveMQ" + struct.pack(">i", 12) + NULL)
        assert self.read().startswith(b"\1ActiveMQ\0\0\0\x0c") and b"asterism" in self.read()
        self.write(bytes([CONNECTION_CONTROL]) + NULL * 14)  # as after a failover
        self.refusal = self.call(CONNECTION_INFO, CONNECTION, text("client"), NULL * 6, bytes([True, is_reconnect]), NULL)

    def write(self, frame):
        self.socket.sendall(struct.pack(">I", len(frame)) + frame)

    def read(self):
        return self.input.read(struct.unpack(">I", self.input.read(4))[0])

    def call(self, kind, *fields):
        self.write(struct.pack(">Bi?", kind, 7, True) + b"".join(fields))
        answer = self.read()
        assert answer[0] in (RESPONSE, EXCEPTION) and answer[6:10] == b"\0\0\0\7"
        return answer[10:] or None

    def send(self, queue, number, body, transaction=NULL):
        return self.call(BYTES_MESSAGE, PRODUCER, nested(100, text(queue)), transaction, NULL, message_id(number), NULL * 7,
                         b"\1", longs(0), b"\4", NULL, longs(0), NULL, struct.pack(">?I", True, len(body)), body, NULL * 4)

    def consume(self, queue):
        return self.call(CONSUMER_INFO, CONSUMER, NULL, nested(100, text(queue)), NULL * 16)

    def pull(self, timeout_ms=20_000):
        self.write(struct.pack(">Bi?", MESSAGE_PULL, 0, False) + CONSUMER + NULL + longs(timeout_ms))
        dispatch = self.read()
        assert dispatch[0] == DISPATCH
        return dispatch

    def acknowledge(self, number, kind=STANDARD, transaction=NULL, cause=NULL):
        return self.call(ACK, NULL, transaction, CONSUMER, bytes([kind]), NULL, message_id(number), struct.pack(">i", 1), cause)

    def close(self):
        self.input.close()
        self.socket.close()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster") / "data", openwire_port=OPENWIRE_PORT, stomp_port=STOMP_PORT) as running:
        yield running


def length(cluster, queue):
    return api(cluster, "GET", "queues", "/", queue).json()["messages"]


def test_messages_are_pulled_acknowledged_and_given_up(cluster):
    sender, receiver = Client(cluster, 0), Client(cluster, 2)
    for number, body in [(1, b"good"), (1, b"repeated after a failover"), (2, b"poison")]:
        assert sender.send("work", number, body) is None
    assert b"at most 129 MiB" in sender.send("work", 3, bytes(130 << 20))
    assert b"not supported" in sender.call(99)
    assert receiver.consume("work") is None
    assert b"good" in receiver.pull() and b"poison" in receiver.pull()
    assert receiver.pull(-1).endswith(b"work" + NULL * 5)
    assert receiver.acknowledge(1) is None and receiver.acknowledge(2, POISON) is None
    assert length(cluster, "work") == 0
    _, properties, body = next_message(confirming(cluster), "ActiveMQ.DLQ")
    assert (body, properties.message_id, properties.headers["x-first-death-queue"]) == (b"poison", "ID:c:1:1:2", "work")


def test_a_message_that_a_client_takes_for_a_duplicate_comes_again_with_another_key(cluster):
    client, cause = Client(cluster), b"\1" + text("java.lang.Throwable") + text("Suppressing duplicate delivery on connection")
    assert client.send("prefetched", 1, b"unseen") is None and client.consume("prefetched") is None
    assert PRODUCER in client.pull() and client.acknowledge(1, POISON, cause=cause) is None
    again = client.pull()
    assert b"unseen" in again and b"ID:c:1:1:1" in again and PRODUCER not in again


def test_a_queue_with_a_dead_letter_exchange_keeps_it_for_poison(cluster):
    channel, client = confirming(cluster), Client(cluster)
    channel.queue_declare("failed")
    channel.queue_declare("guarded", arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "failed"})
    assert client.send("guarded", 1, b"poison") is None and client.consume("guarded") is None and b"poison" in client.pull()
    assert client.acknowledge(1, POISON) is None
    assert next_message(channel, "failed")[2] == b"poison"


def test_a_replayed_transaction_fails_if_its_message_has_returned(cluster):
    lost = Client(cluster, 0)
    assert lost.send("input", 1, b"order") is None and lost.consume("input") is None and b"order" in lost.pull()
    lost.close()
    client = Client(cluster, 1)

    def transfer():
        assert client.call(TRANSACTION_INFO, CONNECTION, TRANSACTION, BEGIN) is None
        assert client.send("output", 2, b"bill", TRANSACTION) is None and client.acknowledge(1, transaction=TRANSACTION) is None
        return client.call(TRANSACTION_INFO, CONNECTION, TRANSACTION, COMMIT)

    assert client.consume("input") is None
    assert b"TransactionRolledBackException" in transfer()
    assert (length(cluster, "input"), length(cluster, "output")) == (1, 0)
    assert client.pull().endswith(struct.pack(">i", 1))  # its redeliveries
    assert transfer() is None
    assert (length(cluster, "input"), length(cluster, "output")) == (0, 1)


def test_a_replayed_transaction_fails_if_it_may_have_lost_its_acknowledgements(cluster):
    client = Client(cluster, is_reconnect=True)

    def send():
        assert client.call(TRANSACTION_INFO, CONNECTION, TRANSACTION, BEGIN) is None
        assert client.send("replayed-output", 2, b"bill", TRANSACTION) is None
        return client.call(TRANSACTION_INFO, CONNECTION, TRANSACTION, COMMIT)

    assert client.consume("replayed-input") is None
    assert b"TransactionRolledBackException" in send() and send() is None
    assert length(cluster, "replayed-output") == 1


def test_amqp_and_stomp_have_activemqs_names_on_this_port(cluster):
    stomp, amqp = Stomp(cluster, 1, port="openwire"), connect_amqp1(cluster, 2, port="openwire")
    names = ["/topic/VirtualTopic.>", "VirtualTopic.#", "/topic/other,VirtualTopic.*", "/queue/Consumer.A.VirtualTopic.X",
             "VirtualTopic.X::audit"]
    for name in names:
        assert stomp.call("SUBSCRIBE", destination=name, id=name) is None
    amqp.create_sender("topic://VirtualTopic.X").send(Message("news"))
    assert sorted(stomp.next("MESSAGE").headers["subscription"] for _ in names) == sorted(names)
    amqp.create_sender("VirtualTopic.X::audit").send(Message("only there"))
    assert stomp.next("MESSAGE").headers["subscription"] == "VirtualTopic.X::audit"
    amqp.create_sender("left, right").send(Message("copy"))
    assert stomp.call("SEND", "copy", destination="/queue/left,right") is None
    assert (length(cluster, "left"), length(cluster, "right")) == (2, 2)
    assert "several queues" in stomp.call("SUBSCRIBE", destination="/queue/left.>", id="s")
    plain = connect_amqp1(cluster)
    plain.create_sender("left,right").send(Message(body="plain"))
    plain.close()
    assert Stomp(cluster).call("SEND", "plain", destination="/amq/queue/left,right") is None
    assert length(cluster, "left,right") == 2


def test_a_setting_gives_the_names_to_the_port_of_amqp(tmp_path):
    cluster = Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, openwire_port=OPENWIRE_PORT,
                      stomp_port=STOMP_PORT, activemq_names="true")
    with cluster:
        connection = connect_amqp1(cluster)
        connection.create_sender("a,b").send(Message(body="x"))
        connection.close()
        assert length(cluster, "b") == 1
