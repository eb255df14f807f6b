"""AMQP 0-9-1 with pika: a publisher on one node, its consumer on another."""

import datetime
import decimal
import socket

import pika
import pytest

from cluster import resident_mb, wait_until
from queues import api, bodies, confirming, connect, next_message, ready, receive, refusal

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("queues")]


@pytest.fixture
def here(cluster):
    channel = confirming(cluster, 0)
    yield channel
    channel.connection.close()


@pytest.fixture
def there(cluster):
    channel = confirming(cluster, 2)
    yield channel
    channel.connection.close()


def consume(channel, queue, **options):
    """The list to which deliveries are added."""
    got = []
    channel.basic_consume(queue, lambda _, *delivery: got.append(delivery), **options)
    return got


def test_properties_and_bodies_arrive_unchanged(here, there):
    headers = {"text": "é", "bytes": b"\xff", "number": 2**40, "flag": True, "none": None, "exact": decimal.Decimal("1.25"),
               "time": datetime.datetime(2020, 1, 2), "nested": {"list": [1, "two"]}}
    sent = pika.BasicProperties("a/b", "gzip", headers, 2, 3, "id", "back", "60000", "m", 17, "kind", "guest", "app")
    here.queue_declare("bücher ☕")
    for body in b"", bytes(range(256)) * 2000, b"x" * (15 << 20):
        here.basic_publish("", "bücher ☕", body, sent)
        method, properties, got = there.basic_get("bücher ☕", auto_ack=True)
        assert (vars(properties), got, method.routing_key) == (vars(sent), body, "bücher ☕")
    assert refusal(here, lambda channel: channel.basic_publish("", "bücher ☕", b"x" * ((128 << 20) + 1)))[0] == 406


def test_prefetch_shares_the_work_and_a_closed_channel_gives_its_part_back(cluster, here, there):
    here.queue_declare("work")
    workers = [there, there.connection.channel()]
    for worker in workers:
        worker.basic_qos(prefetch_count=2)
    first, second = (consume(worker, "work") for worker in workers)
    for number in range(6):
        here.basic_publish("", "work", str(number))
    receive(there.connection, lambda: len(first + second) == 4, "two deliveries each")
    assert ([body for *_, body in first], [body for *_, body in second], ready(here, "work")) == ([b"0", b"2"], [b"1", b"3"], 2)
    workers[1].close()
    there.basic_ack(first[1][0].delivery_tag, multiple=True)
    receive(there.connection, lambda: len(first) == 4, "the other's deliveries")
    assert [(body, method.redelivered) for method, _, body in first[2:]] == [(b"1", True), (b"3", True)]


def test_the_prefetch_of_a_channel_can_grow_while_it_consumes(here, there):
    for queue in "left", "right":
        here.queue_declare(queue)
        for _ in range(4):
            here.basic_publish("", queue, "x")
    there.basic_qos(prefetch_count=3, global_qos=True)
    left, right = consume(there, "left"), consume(there, "right")
    receive(there.connection, lambda: len(left + right) == 3, "three deliveries")
    assert ready(there, "right") == 1
    there.connection.process_data_events(0)
    assert len(left + right) == 3
    there.basic_qos(prefetch_count=8, global_qos=True)
    receive(there.connection, lambda: len(left + right) == 8, "all deliveries")


def test_a_binding_counts_on_every_node_at_once(here, there):
    here.exchange_declare("news", "topic")
    queue = here.queue_declare("", exclusive=True).method.queue
    for number in range(20):
        with pytest.raises(pika.exceptions.UnroutableError):
            there.basic_publish("news", f"sport.{number}", "early", mandatory=True)
        here.queue_bind(queue, "news", f"*.{number}")
        there.basic_publish("news", f"sport.{number}", str(number), mandatory=True)
    assert bodies(here, queue) == [str(number).encode() for number in range(20)]


def test_cc_and_bcc_add_routing_keys(here, there):
    for queue in "to", "cc", "bcc":
        here.queue_declare(queue)
    here.basic_publish("", "to", "x", pika.BasicProperties(headers={"CC": ["cc", "to"], "BCC": ["bcc"]}))
    assert [ready(there, queue) for queue in ("to", "cc", "bcc")] == [1, 1, 1]
    assert there.basic_get("bcc")[1].headers == {"CC": ["cc", "to"]}


def test_a_rejected_message_waits_in_another_queue_and_returns_with_its_deaths(here, there):
    here.exchange_declare("failed", "fanout")
    here.queue_declare("retried", arguments={"x-dead-letter-exchange": "failed"})
    here.queue_declare("waiting", arguments={
        "x-message-ttl": 50, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "retried"})
    here.queue_declare("failures")
    for queue in "waiting", "failures":
        here.queue_bind(queue, "failed")
    here.basic_publish("", "retried", "x")
    for _ in range(3):
        there.basic_reject(next_message(there, "retried", auto_ack=False)[0].delivery_tag, requeue=False)
    headers = next_message(there, "retried")[1].headers
    assert [(death["queue"], death["reason"], death["count"]) for death in headers["x-death"]] == [
        ("waiting", "expired", 3), ("retried", "rejected", 3)]
    assert (headers["x-first-death-queue"], headers["x-last-death-queue"]) == ("retried", "waiting")
    wait_until(lambda: ready(here, "failures") == 3, 30, "a copy of each failure")


def test_a_quorum_queue_counts_deliveries_up_to_its_limit(here, there):
    here.queue_declare("poisoned")
    here.queue_declare("limited", durable=True, arguments={
        "x-queue-type": "quorum", "x-delivery-limit": 2, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "poisoned"})
    here.basic_publish("", "limited", "x")
    for count in None, 1, 2:
        method, properties, _ = there.basic_get("limited")
        assert (properties.headers or {}).get("x-delivery-count") == count
        there.basic_nack(method.delivery_tag)
    assert next_message(here, "poisoned")[1].headers["x-first-death-reason"] == "delivery_limit"


def test_a_full_queue_answers_with_a_nack(here):
    here.queue_declare("short", arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
    here.basic_publish("", "short", "first")
    with pytest.raises(pika.exceptions.NackError):
        here.basic_publish("", "short", "second")
    assert bodies(here, "short") == [b"first"]


def test_a_transaction_takes_effect_at_its_commit(here, there):
    for queue in "input", "output":
        here.queue_declare(queue)
    here.basic_publish("", "input", "x")
    channel = there.connection.channel()
    channel.tx_select()
    tag = channel.basic_get("input")[0].delivery_tag
    for end in channel.tx_rollback, channel.tx_commit:
        channel.basic_publish("", "output", "y")
        channel.basic_ack(tag)
        assert ready(channel, "output") == 0
        end()
    channel.close()
    assert (ready(here, "input"), ready(here, "output")) == (0, 1)


def test_temporary_queues_and_exchanges_end_with_their_users(cluster, here):
    owner = connect(cluster, 1).channel()
    owner.queue_declare("mine", exclusive=True)
    owner.queue_declare("shared", auto_delete=True)
    owner.exchange_declare("passing", auto_delete=True)
    owner.queue_bind("shared", "passing")
    consume(owner, "shared")
    assert refusal(here.connection.channel(), lambda channel: channel.basic_get("mine"))[0] == 405
    owner.connection.close()
    assert [api(cluster, "GET", "queues", "/", name).status_code for name in ("mine", "shared")] == [404, 404]
    wait_until(lambda: api(cluster, "GET", "exchanges", "/", "passing").status_code == 404, 30, "the exchange to end")


def test_a_consumer_hears_that_its_queue_is_deleted(here, there):
    here.queue_declare("doomed")
    cancelled = []
    there.add_on_cancel_callback(cancelled.append)
    consume(there, "doomed")
    here.queue_delete("doomed")
    receive(there.connection, lambda: cancelled, "the notice")


@pytest.mark.parametrize("code, text, call", [
    (404, "NOT_FOUND - no queue 'absent' in vhost '/'", lambda channel: channel.basic_consume("absent", print)),
    (404, "NOT_FOUND - no exchange 'absent' in vhost '/'", lambda channel: channel.basic_publish("absent", "", "")),
    (403, "ACCESS_REFUSED - queue name 'amq.x' contains reserved prefix", lambda channel: channel.queue_declare("amq.x")),
    (403, "ACCESS_REFUSED - operation not permitted on the default exchange", lambda channel: channel.queue_bind("plain", "")),
    (406, "PRECONDITION_FAILED - inequivalent arg 'durable' for queue 'plain' in vhost '/': received 'true' but current is "
     "'false'", lambda channel: channel.queue_declare("plain", durable=True)),
    (406, "PRECONDITION_FAILED - inequivalent arg 'x-max-length'",
     lambda channel: channel.queue_declare("plain", arguments={"x-max-length": 1})),
    (406, "PRECONDITION_FAILED - invalid expiration",
     lambda channel: channel.basic_publish("", "plain", "", pika.BasicProperties(expiration="soon"))),
    (406, "PRECONDITION_FAILED - unknown delivery tag 9", lambda channel: (channel.basic_ack(9), ready(channel, "plain"))),
    (406, "PRECONDITION_FAILED - cannot switch from confirm to tx mode", lambda channel: channel.tx_select())])
def test_an_error_closes_only_its_channel(here, code, text, call):
    other = here.connection.channel()
    other.queue_declare("plain")
    told_code, told = refusal(here, call)
    assert (told_code, told[:len(text)]) == (code, text)
    assert ready(other, "plain") == 0


def test_a_consumer_that_does_not_read_takes_no_memory_and_loses_nothing(cluster, here, there):
    here.queue_declare("heavy")
    got = consume(there, "heavy")
    before = resident_mb(cluster.nodes[2]["pid"])
    for number in range(300):
        here.basic_publish("", "heavy", b"%03d" % number + bytes(500_000))
    assert resident_mb(cluster.nodes[2]["pid"]) - before < 110
    receive(there.connection, lambda: len(got) == 300, "all messages")
    assert [(body[:3], len(body)) for *_, body in got] == [(b"%03d" % number, 500_003) for number in range(300)]
    there.basic_ack(0, multiple=True)


def test_a_silent_client_is_dropped_after_two_heartbeats(cluster, here):
    here.queue_declare("silent")
    here.basic_publish("", "silent", "x")
    sleeper = connect(cluster, 1, heartbeat=1).channel()
    assert sleeper.basic_get("silent")[2] == b"x"
    assert next_message(here, "silent")[0].redelivered


def test_another_protocol_is_told_which_is_spoken(cluster):
    with socket.create_connection((cluster.nodes[0]["address"], cluster.nodes[0]["amqp"]), 20) as client:
        client.sendall(b"AMQP\1\1\x08\0")
        assert client.makefile("rb").read() == b"AMQP\0\0\x09\1"
