"""Transactions are atomic across queues: in AMQP 0-9-1, AMQP 1.0 and STOMP, through full queues and kills."""

import collections
import concurrent.futures
import contextlib
import itertools
import socket
import threading
import time

import pika
import proton
import pytest

from cluster import Cluster, command, wait_until
from queues import STOMP_PORT, Transactions, api, bodies, confirming, connect, connect_amqp1, ready, receive, refusal
from shop import LOST_CONNECTIONS

pytestmark = pytest.mark.long(seconds=20)

QUEUES = "orders", "debits", "credits", "booked"
ORDERS = 20_000


def bounded(length):
    return {"x-max-length": length, "x-overflow": "reject-publish"}


class Bank:
    """Each transfer takes an order, and sends it to debits and to credits, which a slower clerk empties into booked."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.is_open = threading.Event()
        self.committed = collections.defaultdict(list)
        self.refusals = 0

    def work(self, transfer, first_node, *arguments):
        for node in itertools.count(first_node):
            if not self.is_open.is_set():
                return
            try:
                transfer(node % 3, *arguments)
            except pika.exceptions.ChannelClosedByBroker as refused:
                assert refused.reply_code == 406 and "'credits'" in refused.reply_text
                self.refusals += 1
            except LOST_CONNECTIONS:
                time.sleep(0.05)

    def by_amqp(self, node, source, targets):
        with connect(self.cluster, node, heartbeat=2, socket_timeout=2, stack_timeout=3) as connection:
            channel = connection.channel()
            channel.basic_qos(prefetch_count=3)
            channel.tx_select()
            for method, _, body in channel.consume(source, inactivity_timeout=0.1):
                if not self.is_open.is_set():
                    return
                if method:
                    for target in targets:
                        channel.basic_publish("", target, body)
                    channel.basic_ack(method.delivery_tag)
                    channel.tx_commit()
                    self.committed[source].append(body)

    def by_amqp1(self, node):
        with contextlib.closing(connect_amqp1(self.cluster, node, timeout=2, heartbeat=2)) as connection:
            receiver, transactions = connection.create_receiver("orders", credit=3), Transactions(connection)
            senders = [connection.create_sender(target) for target in ("debits", "credits")]
            while self.is_open.is_set():
                transaction, body = transactions.begin(), bytes(receiver.receive().body)
                transactions.accept(transaction, receiver)
                for sender in senders:
                    transactions.send(transaction, sender, proton.Message(body, inferred=True))
                if transactions.end(transaction, commits=True):
                    self.committed["AMQP 1.0"].append(body)

    def by_stomp(self, node):
        with socket.create_connection((self.cluster.nodes[node]["address"], self.cluster.nodes[node]["stomp"]), 2) as stream:
            stream.sendall(b"CONNECT\naccept-version:1.2\n\n\0"
                           b"SUBSCRIBE\nid:s\ndestination:orders\nack:client-individual\nprefetch-count:1\n\n\0")
            unread = ""
            while self.is_open.is_set() and (more := stream.recv(4096)):
                *frames, unread = (unread + more.decode()).split("\0")
                for frame in frames:
                    head, body = frame.split("\n\n", 1)
                    name, *lines = head.split("\n")
                    headers = dict(line.split(":", 1) for line in lines)
                    if name == "ERROR":
                        return
                    if name == "RECEIPT":
                        self.committed["STOMP"].append(headers["receipt-id"].encode())
                    if name == "MESSAGE":
                        steps = [("BEGIN", ""), ("SEND\ndestination:debits", body), ("SEND\ndestination:credits", body),
                                 (f"ACK\nid:{headers['ack']}", ""), (f"COMMIT\nreceipt:{body}", "")]
                        stream.sendall("".join(f"{step}\ntransaction:t\n\n{text}\0" for step, text in steps).encode())


def content(cluster, queue):
    """Messages of a dead node's clients may return meanwhile. Those that come too late stay for the next call."""
    def take(_channel, method, _properties, body):
        found.append(body)
        channel.basic_ack(method.delivery_tag)

    channel, found = confirming(cluster), []
    count = ready(channel, queue)
    channel.basic_consume(queue, take)
    receive(channel.connection, lambda: len(found) >= count, f"all of {queue}")
    channel.connection.close()
    return found


def test_no_transfer_is_doubled_lost_or_half_done(tmp_path):
    with Cluster(tmp_path / "data", stomp_port=STOMP_PORT) as cluster:
        bank, orders = Bank(cluster), [b"%d" % number for number in range(ORDERS)]
        with connect(cluster) as connection:
            channel = connection.channel()
            for queue in QUEUES:
                channel.queue_declare(queue, durable=True, arguments=bounded(10) if queue == "credits" else None)
            channel.tx_select()
            for order in orders:
                channel.basic_publish("", "orders", order)
            channel.tx_commit()
        bank.is_open.set()
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            workers = [pool.submit(bank.work, bank.by_amqp, node, "orders", ["debits", "credits"]) for node in range(3)]
            workers += [pool.submit(bank.work, bank.by_amqp, node, "credits", ["booked"]) for node in range(2)]
            workers += [pool.submit(bank.work, bank.by_amqp1, 0), pool.submit(bank.work, bank.by_stomp, 1)]

            def progress():
                wanted = {kind: len(bank.committed[kind]) + 5 for kind in ("orders", "AMQP 1.0", "STOMP")}
                wait_until(lambda: any(worker.done() and worker.result() for worker in workers)
                           or all(len(bank.committed[kind]) >= count for kind, count in wanted.items()), 90, "transfers")

            try:
                for nodes in [0], [1], [2], [0, 1, 2], [0], [1], [2]:
                    progress()
                    for node in nodes:
                        cluster.kill(node)
                    if len(nodes) == 1:
                        progress()
                    list(pool.map(cluster.start, nodes))
                progress()
            finally:
                bank.is_open.clear()
        for worker in workers:
            worker.result()
        found = {queue: [] for queue in QUEUES}

        def is_balanced():
            """A commit whose client has gone may still be on its way."""
            is_quiet = not any(queue["messages"] for queue in api(cluster, "GET", "queues").json())
            for queue in QUEUES:
                found[queue] += content(cluster, queue)
            return is_quiet and len(found["orders"] + found["debits"]) >= ORDERS

        wait_until(is_balanced, 90, "all orders")
        answered = bank.committed["orders"] + bank.committed["AMQP 1.0"] + bank.committed["STOMP"]
        print(f"{len(found['debits'])} transfers, {len(answered)} of them answered; {bank.refusals} refusals")
        assert sorted(found["orders"] + found["debits"]) == sorted(orders)
        assert sorted(found["debits"]) == sorted(found["credits"] + found["booked"])
        assert len(set(answered)) == len(answered) and set(answered) <= set(found["debits"]) and bank.refusals > 0
        assert command("verify", "--data", cluster.data, timeout=120).returncode == 0


def test_a_transaction_of_many_parts_is_refused_or_stored_whole(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        watcher = confirming(cluster, 2)
        for queue, arguments in ("a", None), ("b", {"x-queue-type": "local"}), ("short", bounded(70)):
            watcher.queue_declare(queue, arguments=arguments)
        watcher.basic_publish("", "a", b"received")
        returned = []

        def commit(channel, count):
            channel.add_on_return_callback(lambda *message: returned.append(message[-1]))
            channel.tx_select()
            channel.basic_ack(wait_until(lambda: channel.basic_get("a")[0], 30, "the message").delivery_tag)
            channel.basic_publish("", "missing", b"astray", mandatory=True)
            for number, queue in itertools.product(range(count), ("a", "b", "short")):
                channel.basic_publish("", queue, bytes([number]) * 350_000, mandatory=True)
            channel.tx_commit()
            receive(channel.connection, lambda: returned, "the return")

        assert refusal(connect(cluster).channel(), lambda channel: commit(channel, 71))[0] == 406
        assert ready(watcher, "b") == ready(watcher, "short") == 0
        commit(connect(cluster).channel(), 70)
        assert returned == [b"astray"]
        for queue in "a", "b", "short":
            assert [body[0] for body in bodies(watcher, queue)] == list(range(70))
