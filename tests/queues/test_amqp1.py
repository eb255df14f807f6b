"""AMQP 1.0 with Qpid Proton, which is told to do what JMS does. tests/extra/test_jms.py has Qpid JMS itself."""

import time
import uuid

import pika
import pytest
from proton import Delivery, Message, Terminus, Timeout, int32, symbol
from proton.reactor import Copy, DurableSubscription, Selector
from proton.utils import LinkDetached, SendException, SyncRequestResponse

from aws import Queue, client
from cluster import wait_until
from queues import Transactions, api, confirming, connect_amqp1, next_message, queue_command


@pytest.fixture
def connect(cluster):
    opened = []
    yield lambda node=0, **options: opened.append(connect_amqp1(cluster, node, **options)) or opened[-1]
    for connection in opened:
        connection.close()


def send(connection, address, *messages):
    sender = connection.create_sender(address, name=str(uuid.uuid4()))
    for message in messages:
        sender.send(message if isinstance(message, Message) else Message(message))
    sender.close()


def take(receiver, count):
    messages = [receiver.receive(30) for _ in range(count)]
    for _ in messages:
        receiver.accept()
    return [message.body for message in messages]


def counts(cluster, queue):
    found = api(cluster, "GET", "queues", "/", queue).json()
    return found["messages_ready"], found["messages_unacknowledged"]


@pytest.mark.parametrize("body", ["text é", b"\0\xff", {"a": [1, None]}, None, "x" * 3_000_000],
                         ids=lambda body: type(body).__name__)
def test_a_message_arrives_as_it_was_sent(connect, body):
    fields = {"id": uuid.uuid4(), "correlation_id": 7, "subject": "s", "reply_to": "r", "durable": True, "priority": 7,
              "creation_time": 1234.5, "properties": {"n": int32(3), "when": 1.5}, "annotations": {symbol("x-opt-a"): "b"}}
    send(connect(0), "whole", Message(body, **fields))
    receiver = connect(2, max_frame_size=1000).create_receiver("whole")
    got = receiver.receive(30)
    receiver.accept()
    assert got.body == body and {name: getattr(got, name) for name in fields} == fields


def test_outcomes(cluster, connect):
    queue_command(cluster, "declare", "outcomes", "--argument", "x-dead-letter-exchange=", "--argument",
                  "x-dead-letter-routing-key=rejected")
    connection = connect()
    dead = connection.create_receiver("rejected")
    send(connection, "/queues/outcomes", Message("x", expiry_time=time.time() + 600))
    receiver = connection.create_receiver("outcomes")
    assert receiver.receive(30).first_acquirer
    receiver.release(delivered=False)
    assert receiver.receive(30).delivery_count == 0
    receiver.close()
    receiver = connection.create_receiver("outcomes", name="again")
    assert receiver.receive(30).delivery_count == 0, "what was prefetched has not failed"
    receiver.fetcher.unsettled[0].local.failed = True
    receiver.release(delivered=True)
    assert receiver.receive(30).delivery_count == 1
    receiver.reject()
    got = dead.receive(30)
    assert (got.body, got.expiry_time, got.annotations["x-last-death-reason"]) == ("x", 0, "rejected")


def test_no_more_is_taken_than_the_credit_and_a_drain_ends(cluster, connect):
    connection = connect()
    send(connection, "credit", *"abcde")
    receiver = connect(1).create_receiver("credit", credit=0)
    assert take(receiver, 2) == ["a", "b"]
    receiver.link.drain(2)
    receiver.connection.wait(lambda: not receiver.link.draining())
    wait_until(lambda: counts(cluster, "credit") == (1, 2), 30, "the acknowledgements")
    receiver.link.drain(10)
    receiver.connection.wait(lambda: not receiver.link.draining())
    send(connection, "credit", "f")
    assert counts(cluster, "credit") == (1, 3) and receiver.fetcher.has_message == 3


def test_selectors_browsers_priorities_and_delays(cluster, connect):
    connection = connect()
    later = Message("later", annotations={symbol("x-opt-delivery-delay"): 1000}, properties={"n": 0})
    send(connection, "chosen", *(Message(n, properties={"n": n}, priority=9 if n == 5 else 4) for n in range(1, 7)))
    assert take(connect(1).create_receiver("chosen", credit=10, options=[Copy(), Selector("n > 2")]), 4) == [5, 3, 4, 6]
    even = connect(1).create_receiver("chosen", credit=10, options=Selector("n % 2 = 0"))
    began = time.monotonic()
    send(connection, "chosen", later)
    assert take(even, 4) == [2, 4, 6, "later"] and time.monotonic() - began > 0.9
    assert take(connect(2).create_receiver("chosen", credit=10), 3) == [5, 1, 3]
    with pytest.raises(LinkDetached, match="invalid selector"):
        connection.create_receiver("chosen", options=Selector("n >"))


def test_a_group_stays_with_its_consumer_and_duplicates_are_dropped(connect):
    first, second = (connect(node).create_receiver("groups", credit=10) for node in (1, 2))
    for receiver, group in (first, "x"), (second, "y"):
        receiver.connection.create_sender("groups").send(Message(group, group_id=group))
        assert receiver.receive(30).body == group
    send(connect(), "groups", *(Message(body, group_id=body[0], properties={"_AMQ_DUPL_ID": body})
                                for body in ("y1", "y2", "y1", "x1", "y3")))
    assert [second.receive(30).body for _ in range(3)] == ["y1", "y2", "y3"] and first.receive(30).body == "x1"


def test_subscriptions(cluster, connect):
    def durable(connection):
        return connection.create_receiver("topic://news.#", name="all", options=DurableSubscription())

    publisher, reader = connect(0), connect_amqp1(cluster, 1, container="ada")
    durable(reader)
    reader.close()
    passing = connect(2).create_receiver("/topic/news.sport", options=Selector("goals > 0"))
    send(publisher, "topic://news.sport", Message("draw", properties={"goals": 0}), Message("win", properties={"goals": 1}))
    send(publisher, "topic://nobody", "dropped")
    assert take(passing, 1) == ["win"]
    receiver = durable(connect(2, container="ada"))
    assert take(receiver, 2) == ["draw", "win"] and receiver.link.remote_source.durability == Terminus.DELIVERIES
    receiver.close()
    passing.close()
    assert api(cluster, "GET", "exchanges", "/", "amq.topic", "bindings", "source").json() == []


def test_durable_links_whose_names_differ_behind_a_bar_keep_their_backlogs(cluster, connect):
    def durable(connection, topic):
        return connection.create_receiver(f"topic://{topic}", name=f"shop|{topic}", options=DurableSubscription())

    topics = "orders", "mails"
    for topic in topics:
        reader = connect_amqp1(cluster, 1, container="bob")
        durable(reader, topic)
        reader.close()
        send(connect(), f"topic://{topic}", topic)
    for topic in topics:
        receiver = durable(connect(2, container="bob"), topic)
        assert take(receiver, 1) == [topic]
        receiver.close()


def test_a_temporary_subscription_is_unbound_when_its_detach_is_answered(cluster, connect):
    connections = [connect(node) for node in range(3)]
    for connection in connections * 20:
        connection.create_receiver("topic://brief", name=str(uuid.uuid4())).close()
        assert api(cluster, "GET", "exchanges", "/", "amq.topic", "bindings", "source").json() == []


def test_a_transaction_takes_effect_at_its_commit(cluster, connect):
    connection = connect()
    send(connection, "input", "a")
    receiver, sender = connection.create_receiver("input", credit=1), connection.create_sender("output")
    transactions = Transactions(connection)
    for failures, commits in enumerate([False, True]):
        transaction = transactions.begin()
        assert receiver.receive(30).delivery_count == failures
        transactions.accept(transaction, receiver)
        transactions.send(transaction, sender, Message("b"))
        assert counts(cluster, "output") == (0, 0)
        transactions.end(transaction, commits)
    assert (counts(cluster, "input"), counts(cluster, "output")) == ((0, 0), (1, 0))


def test_a_transaction_with_a_refused_message_is_rolled_back(cluster, connect):
    connection = connect()
    sender, transactions = connection.create_sender("spoilt"), Transactions(connection)
    transaction = transactions.begin()
    for message in Message("fine"), Message("large", properties={"p": "x" * 140_000}):
        transactions.send(transaction, sender, message)
    assert not transactions.end(transaction, commits=True) and counts(cluster, "spoilt") == (0, 0)


@pytest.mark.parametrize("obstacle", ["full", "deleted"])
def test_a_transaction_that_one_queue_refuses_leaves_no_message_in_another(cluster, connect, obstacle):
    connection, healthy, other = connect(), f"beside-{obstacle}", f"soon-{obstacle}"
    queue_command(cluster, "declare", other, "--argument", "x-max-length=2", "--argument", "x-overflow=reject-publish")
    senders, transactions = [connection.create_sender(name) for name in (healthy, other)], Transactions(connection)

    def begin():
        transaction = transactions.begin()
        for sender in senders:
            transactions.send(transaction, sender, Message("m"))
        return transaction

    assert transactions.end(begin(), commits=True)
    refused = begin()
    queue_command(cluster, *(("publish", other, "last") if obstacle == "full" else ("delete", other)))
    assert not transactions.end(refused, commits=True) and counts(cluster, healthy) == (1, 0)


def test_an_answer_comes_from_another_protocol_to_a_temporary_queue(cluster, connect):
    channel = confirming(cluster, 1)
    channel.queue_declare("service", durable=True)
    connection = connect()
    replies = SyncRequestResponse(connection, "service")
    replies.sender.send(Message("question", reply_to=replies.reply_to, correlation_id="c", properties={"n": int32(3)}))
    _, properties, body = next_message(channel, "service")
    assert (body, properties.headers, properties.content_type) == (b"question", {"n": 3}, "text/plain")
    channel.basic_publish("", properties.reply_to, "answer", pika.BasicProperties(correlation_id="c", headers={"ok": True}))
    connection.wait(lambda: replies.response)
    got = replies.response
    assert (bytes(got.body), got.correlation_id, got.properties) == (b"answer", "c", {"ok": True})
    send(connection, None, Message("for a worker", address="service"))
    assert Queue(client("sqs", cluster, 2), "service").bodies() == ["for a worker"]


def test_refusals(cluster, connect):
    connection = connect()
    for address in "/queues/none", "/exchange/none/key", "amq.gen-none":
        with pytest.raises(LinkDetached, match="amqp:not-found"):
            connection.create_sender(address)
    queue_command(cluster, "declare", "full", "--argument", "x-max-length=0", "--argument", "x-overflow=reject-publish")
    with pytest.raises(SendException) as refused:
        send(connection, "full", "x")
    assert refused.value.state == Delivery.REJECTED
    with pytest.raises(LinkDetached, match="at most 128 MiB"):
        send(connection, "large", bytes(129 << 20))
    receiver = connect().create_receiver("doomed")
    with pytest.raises(Timeout):
        receiver.receive(0.1)
    queue_command(cluster, "delete", "doomed")
    with pytest.raises(LinkDetached, match="deleted"):
        receiver.receive(30)
