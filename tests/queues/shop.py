"""Clients of all protocols of queues that go on under faults, and check what they were promised."""

import concurrent.futures
import contextlib
import itertools
import json
import random
import socket
import threading
import time

import botocore.exceptions
import pika
import proton

import aws
from cluster import wait_until
from queues import Transactions, connect, connect_amqp1

LOST_CONNECTIONS = (pika.exceptions.AMQPConnectionError, pika.exceptions.ChannelWrongStateError,
                    pika.adapters.utils.connection_workflow.AMQPConnectorException, proton.ProtonException, OSError,
                    botocore.exceptions.ConnectionError, botocore.exceptions.HTTPClientError)
FIFO, GROUPS = "ordered.fifo", 3
AHEAD_OF_THE_SLOWEST = 200


class Ledger:
    """What the consumer of one queue has seen."""

    def __init__(self):
        self.first_deliveries = []
        self.perhaps_acknowledged, self.acknowledged = set(), set()

    @contextlib.contextmanager
    def acknowledging(self, number, redelivered):
        assert number not in self.acknowledged, "it has returned after its acknowledgement"
        if not redelivered:
            self.first_deliveries.append(number)
        self.perhaps_acknowledged.add(number)
        yield
        self.acknowledged.add(number)

    def check(self, confirmed, groups=1):
        assert len(self.first_deliveries) == len(set(self.first_deliveries)), "a message has come again, unmarked"
        for group in range(groups):
            in_order = [number for number in self.first_deliveries if number in confirmed and number % groups == group]
            assert in_order == sorted(in_order)


class Shop:
    """A publisher with confirms fills three queues, whose consumers speak AMQP 0-9-1, AMQP 1.0 and STOMP, and wait for the
    answers to their acknowledgements. A sender and a worker of SQS use a FIFO queue. Each goes on at the next node."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.numbers = itertools.count()
        self.confirmed, self.sent = set(), set()
        self.consumers = {"red": self.consume_amqp, "green": self.consume_amqp1, "blue": self.consume_stomp,
                          FIFO: self.consume_sqs}
        self.ledgers = {queue: Ledger() for queue in self.consumers}
        self.sqs = [aws.client("sqs", cluster, node, read_timeout=3) for node in range(3)]
        self.publishes, self.consumes = threading.Event(), threading.Event()

    def reconnecting(self, goes_on, work, *arguments):
        for node in itertools.islice(itertools.cycle(range(3)), random.randrange(3), None):
            if not goes_on.is_set():
                return
            try:
                while goes_on.is_set():
                    work(node, *arguments)
            except botocore.exceptions.ClientError as refusal:
                assert refusal.response["Error"]["Code"] == "ServiceUnavailable" or "has expired" in str(refusal)
            except LOST_CONNECTIONS:
                time.sleep(0.05)

    def connect_amqp(self, node):
        return connect(self.cluster, node, heartbeat=2, socket_timeout=2, stack_timeout=3)

    def publish_amqp(self, node):
        with self.connect_amqp(node) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            while self.publishes.is_set():
                if len(self.confirmed) > len(self.ledgers["green"].perhaps_acknowledged) + AHEAD_OF_THE_SLOWEST:
                    connection.sleep(0.01)
                    continue
                number = next(self.numbers)
                channel.basic_publish("amq.fanout", "", str(number), mandatory=True)
                self.confirmed.add(number)

    def publish_sqs(self, node):
        """A message is sent until it is answered."""
        number = len(self.sent)
        self.sqs[node].send_message(QueueUrl=FIFO, MessageBody=str(number), MessageGroupId=str(number % GROUPS))
        self.sent.add(number)

    def consume_amqp(self, node, queue):
        with self.connect_amqp(node) as connection:
            channel = connection.channel()
            channel.basic_qos(prefetch_count=20)
            channel.tx_select()
            for method, _, body in channel.consume(queue, inactivity_timeout=0.1):
                if not self.consumes.is_set():
                    return
                if method is None:
                    continue
                with self.ledgers[queue].acknowledging(int(body), method.redelivered):
                    channel.basic_ack(method.delivery_tag)
                    channel.tx_commit()

    def consume_amqp1(self, node, queue):
        with contextlib.closing(connect_amqp1(self.cluster, node, timeout=2, heartbeat=2)) as connection:
            receiver, transactions = connection.create_receiver(queue, credit=20), Transactions(connection)
            while self.consumes.is_set():
                transaction, message = transactions.begin(), receiver.receive()
                with self.ledgers[queue].acknowledging(int(bytes(message.body)), not message.first_acquirer):
                    transactions.accept(transaction, receiver)
                    if not transactions.end(transaction, commits=True):
                        raise ConnectionError("the commit has failed")

    def consume_stomp(self, node, queue):
        with socket.create_connection((self.cluster.nodes[node]["address"], self.cluster.nodes[node]["stomp"]), 2) as stream:
            lines, messages = stream.makefile("rb"), []

            def read():
                """A message is kept. Says whether it was a receipt."""
                command, *headers = iter(lambda: lines.readline().decode().strip(), "") if lines.peek() else ["ERROR"]
                frame = dict(header.split(":", 1) for header in headers)
                body = lines.read(int(frame.get("content-length", 0)) + 1)
                if command == "ERROR" or not body.endswith(b"\0"):
                    raise ConnectionError(frame)
                if command == "MESSAGE":
                    messages.append((int(body[:-1]), frame))
                return command == "RECEIPT"

            stream.sendall(f"CONNECT\naccept-version:1.2\n\n\0SUBSCRIBE\nid:s\ndestination:{queue}\nack:client-individual\n"
                           "prefetch-count:20\n\n\0".encode())
            while self.consumes.is_set():
                while not messages:
                    read()
                number, frame = messages.pop(0)
                with self.ledgers[queue].acknowledging(number, frame["redelivered"] == "true"):
                    stream.sendall(f"ACK\nid:{frame['ack']}\nreceipt:r\n\n\0".encode())
                    while not read():
                        pass

    def consume_sqs(self, node, queue):
        answer = self.sqs[node].receive_message(QueueUrl=queue, MaxNumberOfMessages=10, WaitTimeSeconds=1, AttributeNames=["All"])
        for message in answer.get("Messages", []):
            with self.ledgers[queue].acknowledging(int(message["Body"]), message["Attributes"]["ApproximateReceiveCount"] != "1"):
                self.sqs[node].delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])

    def promised(self, queue):
        return self.sent if queue == FIFO else self.confirmed

    def declare(self):
        with connect(self.cluster) as connection:
            channel = connection.channel()
            for queue in self.consumers.keys() - {FIFO}:
                channel.queue_declare(queue, durable=True)
                channel.queue_bind(queue, "amq.fanout")
        aws.Queue(self.sqs[0], FIFO, FifoQueue=True, ContentBasedDeduplication=True, VisibilityTimeout=2)

    def run(self, faults):
        """`faults` gets a function that waits until all clients have done some more."""
        self.declare()
        self.publishes.set()
        self.consumes.set()
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            publishers = [pool.submit(self.reconnecting, self.publishes, work) for work in (self.publish_amqp, self.publish_sqs)]
            clients = publishers + [pool.submit(self.reconnecting, self.consumes, work, queue)
                                    for queue, work in self.consumers.items()]

            def until(condition, what):
                wait_until(lambda: any(client.done() and client.result() for client in clients) or condition(), 90, what)

            def progress():
                before = {queue: len(ledger.acknowledged) for queue, ledger in self.ledgers.items()}
                until(lambda: all(len(ledger.acknowledged) > before[queue] + 50 for queue, ledger in self.ledgers.items()),
                      "progress")

            try:
                faults(progress)
                self.publishes.clear()
                for publisher in publishers:
                    publisher.result()
                until(lambda: all(self.promised(queue) <= ledger.perhaps_acknowledged for queue, ledger in self.ledgers.items()),
                      "the last message")
            finally:
                self.publishes.clear()
                self.consumes.clear()
        for queue, ledger in self.ledgers.items():
            ledger.check(self.promised(queue), GROUPS if queue == FIFO else 1)
        print(json.dumps({"confirmed": len(self.confirmed), "published": next(self.numbers), "sent to SQS": len(self.sent)}))
