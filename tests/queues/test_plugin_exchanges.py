"""Delayed and consistent-hash exchanges."""

import time

import pika
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command
from queues import api, bodies, confirming, next_message, refusal


def delay(ms):
    return pika.BasicProperties(headers={"x-delay": ms})


def delayed_queue(channel, queue):
    channel.exchange_declare("later", "x-delayed-message", arguments={"x-delayed-type": "direct"})
    channel.queue_declare(queue)
    channel.queue_bind(queue, "later", queue)


def test_messages_come_in_the_order_of_their_delays(cluster):
    channel = confirming(cluster)
    delayed_queue(channel, "reminders")
    began = time.monotonic()
    for body, ms in ("last", 2000), ("second", "1000"), ("first", -5):
        channel.basic_publish("later", "reminders", body, delay(ms), mandatory=True)
    got = [next_message(channel, "reminders") for _ in range(3)]
    assert time.monotonic() - began >= 2
    assert [(body, properties.headers["x-delay"]) for _, properties, body in got] == [
        (b"first", -5), (b"second", -1000), (b"last", -2000)]


def test_a_dead_letter_is_delayed_too(cluster):
    channel = confirming(cluster, 1)
    delayed_queue(channel, "retries")
    channel.queue_declare("failing", arguments={"x-dead-letter-exchange": "later", "x-dead-letter-routing-key": "retries"})
    channel.basic_publish("", "failing", "x", delay(1000))
    tag = next_message(channel, "failing", auto_ack=False)[0].delivery_tag
    began = time.monotonic()
    channel.basic_reject(tag, requeue=False)
    assert next_message(channel, "retries")[1].headers["x-delay"] == -1000
    assert time.monotonic() - began >= 0.9


@pytest.mark.parametrize("name, arguments", [
    ("key", {}), ("header", {"hash-header": "h"}), ("id", {"hash-property": "message_id"})])
def test_a_value_reaches_the_same_queue_from_every_node(cluster, name, arguments):
    channels = [confirming(cluster, node) for node in range(3)]
    channels[0].exchange_declare(name, "x-consistent-hash", arguments=arguments)
    for queue in name + "1", name + "2":
        channels[0].queue_declare(queue)
        channels[0].queue_bind(queue, name, "1")
    for value in map(str, range(20)):
        for node, channel in enumerate(channels):
            key, header, id = (value if name == each else str(node) for each in ("key", "header", "id"))
            channel.basic_publish(name, key, value, pika.BasicProperties(headers={"h": header}, message_id=id))
    first, second = bodies(channels[0], name + "1"), bodies(channels[0], name + "2")
    assert first and second and len(first + second) == 60 and not set(first) & set(second)


def test_bad_arguments_and_weights_are_refused(cluster):
    confirming(cluster).exchange_declare("weighted", "x-consistent-hash")
    for call in (lambda channel: channel.exchange_declare("bad", "x-delayed-message"),
                 lambda channel: channel.exchange_declare("bad", "x-consistent-hash", arguments={"hash-property": "type"}),
                 lambda channel: channel.exchange_bind("amq.fanout", "weighted", "heavy")):
        assert refusal(confirming(cluster), call)[0] == 406


def test_a_backup_has_the_exchange_and_its_waiting_messages(cluster, tmp_path):
    channel = confirming(cluster)
    delayed_queue(channel, "tomorrow")
    channel.basic_publish("later", "tomorrow", "x", delay(86_400_000))
    assert command("backup", tmp_path / "saved", "--data", cluster.data).returncode == 0
    with Cluster(tmp_path / "other", nodes=1, port_offset=OTHER_PORT_OFFSET) as other:
        assert command("restore", tmp_path / "saved", "--data", other.data).returncode == 0
        confirming(other).basic_publish("later", "tomorrow", "y", delay(86_400_000))
        assert api(other, "GET", "queues", "/", "tomorrow").json()["messages_delayed"] == 2
