"""The costliest requests of AMQP, its management API, SQS and SNS hold no event loop. See test_stalls.py."""

import itertools
import json

import pika
import pytest
import requests

import aws
import queues
from cluster import wait_until
from stalls import CROWD, alone_and_in_a_crowd, measure

pytestmark = pytest.mark.long(seconds=50, alone=True, prints=True)


def test_purging_and_deleting_long_queues(watched):
    count = 50_000
    channel = queues.connect(watched, heartbeat=0).channel()
    for name in "purged", "deleted":
        channel.queue_declare(name, durable=True)
        channel.queue_bind(name, "amq.fanout")
    for _ in range(count):
        channel.basic_publish("amq.fanout", "", b"m")
    for name in "purged", "deleted":
        wait_until(lambda: queues.ready(channel, name) == count, 120, "the backlog", every=0.2)
    assert measure(watched, "queue.purge of 50,000", lambda: channel.queue_purge("purged").method.message_count) == [count]
    assert measure(watched, "queue.delete of 50,000", lambda: channel.queue_delete("deleted").method.message_count) == [count]


def define(cluster, text):
    node = cluster.nodes[0]
    return requests.post(f"http://{node['address']}:{node['amqp_http']}/api/definitions", text, timeout=120).status_code


def test_the_largest_definitions(watched):
    users = [{"name": f"u{i}", "tags": ["a"]} for i in range(900_000)]
    text = json.dumps({"users": users, "queues": [{"name": "q", "durable": True}]}).encode()
    assert measure(watched, "definitions of 32 MB", lambda: define(watched, text)) == [204]
    assert queues.api(watched, "GET", "queues", "/", "q").status_code == 200


def bind_patterns_that_all_match(cluster):
    """Returns a function that publishes to them."""
    keys = [".".join(words) + ".#" for words in itertools.product("a*#", repeat=6)]
    bindings = [{"source": "amq.topic", "destination": "q", "destination_type": "queue", "routing_key": key} for key in keys]
    assert define(cluster, json.dumps({"queues": [{"name": "q", "durable": True}], "bindings": bindings})) == 204

    def publish(**headers):
        channel = queues.confirming(cluster, heartbeat=0)
        channel.basic_publish("amq.topic", ".".join("a" * 127), b"m", pika.BasicProperties(headers=headers))
        channel.connection.close()

    return publish


def test_a_long_key_for_many_patterns(watched):
    alone_and_in_a_crowd(watched, "a key of 127 words for 729 patterns", bind_patterns_that_all_match(watched))
    assert queues.ready(queues.connect(watched).channel(), "q") == 1 + CROWD


def test_the_most_keys_for_many_patterns(watched):
    publish = bind_patterns_that_all_match(watched)
    measure(watched, "1,000 keys for 729 patterns", lambda: publish(CC=[f"a.a.a.a.a.a.{i}" for i in range(999)]))
    assert queues.ready(queues.connect(watched).channel(), "q") == 1


def test_the_largest_messages_of_sqs(watched):
    queue = aws.Queue(aws.client("sqs", watched), "q")
    alone_and_in_a_crowd(watched, "SendMessage of 1 MiB", lambda: queue.send_message(MessageBody="m" * (1 << 20)))
    received = alone_and_in_a_crowd(watched, "ReceiveMessage of those", queue.bodies)
    assert [len(body) for bodies in received for body in bodies] == [1 << 20] * (1 + CROWD)


def subscribed(cluster, topic_name, policies):
    """A function that publishes, and the queue of each policy."""
    sns, sqs = aws.client("sns", cluster), aws.client("sqs", cluster)
    topic = sns.create_topic(Name=topic_name)["TopicArn"]
    found = [aws.Queue(sqs, f"{topic_name}{i}") for i in range(len(policies))]
    for queue, policy in zip(found, policies):
        sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=queue.arn,
                      Attributes={"FilterPolicyScope": "MessageBody", "FilterPolicy": json.dumps(policy)})
    return lambda body: sns.publish(TopicArn=topic, Message=json.dumps(body, separators=",:")), found


def test_the_costliest_filter_policies(watched):
    wildcards = [{"wildcard": f"*x{i}y*"} for i in range(149)]
    publish, (missed, matched) = subscribed(watched, "w", [{"a": wildcards}, {"a": [*wildcards, {"wildcard": "*9999*"}]}])
    strings = {"a": [str(i) for i in range(30_000)]}
    alone_and_in_a_crowd(watched, "Publish of 30,000 strings to 300 wildcards", lambda: publish(strings))
    assert (missed.counts()[0], matched.counts()[0]) == (0, 1 + CROWD)

    publish, found = subscribed(watched, "o", [{"a": {"b": list(range(first, first + 75))}} for first in (1, 0)])
    objects = {"a": [{"b": -1}] * 28_000 + [{"b": 0}]}
    alone_and_in_a_crowd(watched, "Publish of 28,000 objects to 150 rules", lambda: publish(objects))
    assert [queue.counts()[0] for queue in found] == [0, 1 + CROWD]


def test_a_topic_with_many_subscriptions(watched):
    publish, found = subscribed(watched, "t", [{"a": [{"exists": True}]}] * 100)
    measure(watched, "Publish of 256 KiB to 100 queues", lambda: publish({"a": '"' * 130_000}))
    assert {queue.counts()[0] for queue in found} == {1}
