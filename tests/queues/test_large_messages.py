"""Messages of 128 MiB in each protocol, while a neighbour service is watched."""

import hashlib
import random
import socket
import struct

import amqp
import proton
import pytest

from cluster import Cluster, command, peak_resident_mb, wait_until
from queues import OPENWIRE_PORT, STOMP_PORT, api, connect_amqp1, queue_command
from stalls import measured, watched_cluster
from test_openwire import Client

pytestmark = pytest.mark.long(seconds=20, alone=True)

MIB = 1 << 20


def body_of(size):
    """No two of its MiB are equal."""
    return (random.Random(size).randbytes(MIB + 1) * 128)[:size]


def digest(body):
    return len(body), hashlib.sha256(body).hexdigest()


def channel_at(cluster, node):
    connection = amqp.Connection(f"{cluster.nodes[node]['address']}:{cluster.nodes[node]['amqp']}", confirm_publish=True)
    connection.connect()
    return connection.channel()


def get(channel, queue):
    return wait_until(lambda: channel.basic_get(queue), 60, f"a message in {queue}")


def through_amqp(cluster, body):
    channel_at(cluster, 0).basic_publish(amqp.Message(body), routing_key="large")
    channel, got = channel_at(cluster, 1), []
    channel.basic_consume("large", callback=got.append, no_ack=True)
    channel.connection.drain_events(60)
    return got[0].body


def through_amqp1(cluster, body):
    channel_at(cluster, 0).basic_publish(amqp.Message(body), routing_key="large")
    return connect_amqp1(cluster, 1, timeout=120).create_receiver("large").receive().body


def through_stomp(cluster, body):
    with socket.create_connection((cluster.nodes[0]["address"], cluster.nodes[0]["stomp"]), 120) as stream:
        stream.sendall(b"CONNECT\n\n\0BEGIN\ntransaction:t\n\n\0"
                       b"SEND\ndestination:large\ntransaction:t\ncontent-length:%d\n\n" % len(body))
        stream.sendall(body)
        stream.sendall(b"\0COMMIT\ntransaction:t\n\n\0SUBSCRIBE\ndestination:large\n\n\0")
        lines = stream.makefile("rb")
        _, head = (list(iter(lambda: lines.readline().strip(), b"")) for _ in ("CONNECTED", "MESSAGE"))
        assert b"content-length:%d" % len(body) in head
        received = lines.read(len(body))
        assert lines.read(1) == b"\0"
        return received


def through_openwire(cluster, body):
    client = Client(cluster, 2)
    client.socket.settimeout(120)
    assert client.send("large", 1, body) is None and client.consume("large") is None
    dispatch = client.pull()
    begin = dispatch.index(struct.pack(">?I", True, len(body))) + 5
    assert client.acknowledge(1) is None
    return memoryview(dispatch)[begin:begin + len(body)]


@pytest.mark.parametrize("through", [through_amqp, through_amqp1, through_stomp, through_openwire])
def test_the_largest_message_holds_no_loop(tmp_path, through):
    body = body_of(128 * MIB)
    with watched_cluster(tmp_path / "data", stomp_port=STOMP_PORT, openwire_port=OPENWIRE_PORT) as cluster:
        queue_command(cluster, "declare", "large")
        with measured(cluster, through.__name__):
            assert digest(through(cluster, body)) == digest(body)
        peak = max(peak_resident_mb(node["pid"]) for node in cluster.nodes)
        print(f"peak of {peak:.0f} MB;", end=" ")
        assert peak < 600


def test_a_large_message_is_browsed_rejected_moved_and_restored(tmp_path):
    text = "größer 😀" * 1_400_000
    with Cluster(tmp_path / "data", openwire_port=OPENWIRE_PORT) as cluster:
        queue_command(cluster, "declare", "first", "--argument", "x-dead-letter-exchange=amq.fanout")
        channel = channel_at(cluster, 1)
        for queue in "dead", "also-dead", "moved":
            queue_command(cluster, "declare", queue)
        for queue in "dead", "also-dead":
            channel.queue_bind(queue, "amq.fanout")
        connection = connect_amqp1(cluster, timeout=120)
        connection.create_sender("first").send(proton.Message(text))
        browsed = connection.create_receiver("first", options=proton.reactor.Copy()).receive().body
        assert digest(browsed.encode()) == digest(text.encode())
        asked = {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}
        assert "truncate" in api(cluster, "POST", "queues", "/", "first", "get", body=asked).text
        asked.update(truncate=8, ackmode="reject_requeue_false")
        [shown] = api(cluster, "POST", "queues", "/", "first", "get", body=asked).json()
        assert (shown["payload"], shown["payload_bytes"]) == ("größer", len(text.encode()))

        client = Client(cluster, 2)
        assert client.consume("also-dead") is None
        assert client.pull().count("größer \ud83d\ude00".encode(errors="surrogatepass")) == 1_400_000
        wait_until(lambda: channel.queue_declare("dead", passive=True).message_count, 60, "the dead letter")
        queue_command(cluster, "move", "dead", "moved")
        for arguments in ["backup", tmp_path / "backup"], ["queue", "delete", "moved"], \
                         ["restore", tmp_path / "backup", "--queue", "moved"], ["verify"]:
            done = command(*arguments, "--data", cluster.data, timeout=120)
            assert done.returncode == 0, done.stderr
        cluster.kill(0)
        assert digest(get(channel_at(cluster, 1), "moved").body) == digest(text.encode())
