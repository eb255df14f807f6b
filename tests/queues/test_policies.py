"""Policies of queues and exchanges."""

import collections
import re

import pika
import pytest
import requests

import aws
from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from queues import api, bodies, confirming, next_message, queue_command, ready, refusal


def put_policy(cluster, name, pattern, definition, vhost="/", **more):
    return api(cluster, "PUT", "policies", vhost, name, body={"pattern": pattern, "definition": definition, **more})


def discarded(cluster):
    """By reason, of all nodes."""
    counts = collections.Counter()
    for node in cluster.nodes:
        page = requests.get(f"http://{node['address']}:{node['http']}/metrics", timeout=30).text
        for reason, count in re.findall(r'^asterism_queues_discarded_total{.*reason="(\w+)".*} (\d+)', page, re.M):
            counts[reason] += int(count)
    return counts


def test_each_discarded_message_is_counted_once_and_logged(cluster):
    channel, before = confirming(cluster), discarded(cluster)
    to = {"x-message-ttl": 0, "x-dead-letter-exchange": ""}
    queues = {"lossy-ttl": {"x-message-ttl": 0}, "lossy-short": {"x-max-length": 1}, "lossy-purged": {}, "lossy-deleted": {},
              "lossy-full": {**to, "x-dead-letter-routing-key": "no room"},
              "lossy-missing": {**to, "x-dead-letter-routing-key": "nowhere"},
              "lossy-unbound": {**to, "x-dead-letter-exchange": "amq.direct"}}
    channel.queue_declare("no room", arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    for name, arguments in queues.items():
        channel.queue_declare(name, arguments=arguments)
    for name in [*queues, "nowhere"] * 3:
        channel.basic_publish("", name, "x")
    channel.basic_reject(channel.basic_get("lossy-short")[0].delivery_tag, requeue=False)
    channel.queue_purge("lossy-purged")
    channel.queue_delete("lossy-deleted")
    wanted = {"expired": 3, "maxlen": 2, "rejected": 1, "purged": 3, "queue_deleted": 3, "dead_letter": 9, "unroutable": 3}
    wait_until(lambda: discarded(cluster) - before == wanted, 10, "the counters")
    assert "".join(map(cluster.log, range(3))).count('messages for "lossy-ttl" in vhost "/" are discarded') == 1


def test_a_policy_holds_for_existing_and_later_queues_until_it_is_deleted(cluster):
    channel = confirming(cluster, 2)
    channel.queue_declare("dropped")
    channel.queue_declare("short-old")
    channel.queue_declare("short-local", arguments={"x-queue-type": "local"})
    for body in "abc":
        channel.basic_publish("", "short-old", body)
    definition = {"max-length": 2, "dead-letter-exchange": "", "dead-letter-routing-key": "dropped", "ha-mode": "all"}
    assert [put_policy(cluster, "short", "^short-", definition).status_code for _ in range(2)] == [201, 204]
    assert bodies(channel, "short-old") == [b"b", b"c"] and next_message(channel, "dropped")[2] == b"a"
    assert api(cluster, "GET", "queues", "/", "short-local").json()["policy"] == "short"

    channel.queue_declare("short-new", arguments={"x-max-length": 3})
    for body in "abcd":
        channel.basic_publish("", "short-new", body)
    assert bodies(channel, "short-new") == [b"c", b"d"]
    shown = api(cluster, "GET", "queues", "/", "short-new", node=1).json()
    assert (shown["arguments"], shown["effective_policy_definition"]) == ({"x-max-length": 3}, definition)

    assert [api(cluster, "DELETE", "policies", "/", "short").status_code for _ in range(2)] == [204, 404]
    for body in "abcd":
        channel.basic_publish("", "short-new", body)
    assert bodies(channel, "short-new") == [b"b", b"c", b"d"]


def kept_letters(cluster, queue):
    return api(cluster, "GET", "queues", "/", queue).json().get("messages_dlx")


def reject_all(channel, queue, messages):
    for body in messages:
        channel.basic_publish("", queue, body)
        channel.basic_reject(channel.basic_get(queue)[0].delivery_tag, requeue=False)


def test_dead_letters_at_least_once_wait_for_room_and_fill_their_queue(cluster):
    channel, messages = confirming(cluster), [b"%d" % number for number in range(10)]
    channel.queue_declare("narrow", arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
    channel.queue_declare("careful", durable=True, arguments={"x-queue-type": "quorum", "x-max-length": 9})
    safe = {"dead-letter-strategy": "at-least-once", "overflow": "reject-publish", "dead-letter-exchange": ""}
    put_policy(cluster, "safe", "^careful$", {**safe, "dead-letter-routing-key": "narrow"})
    reject_all(channel, "careful", messages[:2])
    wait_until(lambda: ready(channel, "narrow") == 2, 10, "the first letters")
    reject_all(channel, "careful", messages[2:])
    channel.basic_publish("", "careful", "fits")
    with pytest.raises(pika.exceptions.NackError):
        channel.basic_publish("", "careful", "too many")
    assert (kept_letters(cluster, "careful"), ready(channel, "narrow")) == (8, 2)
    assert [next_message(channel, "narrow")[2] for _ in messages] == messages
    assert kept_letters(cluster, "careful") == 0 and bodies(channel, "narrow") == []


def test_dead_letters_at_least_once_wait_for_a_route_while_nodes_restart(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        channel = confirming(cluster)
        channel.queue_declare("work", arguments={"x-dead-letter-strategy": "at-least-once"})
        put_policy(cluster, "dead", "^work$", {"dead-letter-exchange": "mistyped"})
        reject_all(channel, "work", "abc")
        wait_until(lambda: any("routes them to no queue" in cluster.log(node) for node in range(3)), 10, "the warning")
    with cluster:
        channel = confirming(cluster)
        for name in "first", "second":
            channel.queue_declare(name)
            channel.queue_bind(name, "amq.fanout")
        put_policy(cluster, "dead", "^work$", {"dead-letter-exchange": "amq.fanout"})
        for name in "first", "second":
            letters = [next_message(channel, name) for _ in range(3)]
            assert [(method.exchange, body) for method, _, body in letters] == [("amq.fanout", b"%c" % each) for each in b"abc"]
        assert command("verify", "--data", cluster.data).returncode == 0
        mistyped = {"x-dead-letter-strategy": "at_least_once"}
        assert refusal(channel, lambda it: it.queue_declare("other", arguments=mistyped))[0] == 406


def test_the_command_sets_an_alternate_exchange(cluster):
    channel = confirming(cluster, 1)
    channel.exchange_declare("routed")
    channel.queue_declare("unrouted")
    channel.queue_bind("unrouted", "amq.fanout")
    [policy] = queue_command(cluster, "policy", "set", "rest", r"^(?!amq\.)", "alternate-exchange=amq.fanout",
                             "--apply-to", "exchanges", "--priority", -1)
    assert policy == api(cluster, "GET", "policies", "/", "rest").json() and policy["priority"] == -1
    assert policy in api(cluster, "GET", "definitions").json()["policies"]
    assert "amq.fanout" in command("queue", "policy", "list", "--data", cluster.data).stdout
    channel.basic_publish("routed", "nowhere", "kept", mandatory=True)
    assert bodies(channel, "unrouted") == [b"kept"]
    queue_command(cluster, "policy", "delete", "rest")
    with pytest.raises(pika.exceptions.UnroutableError):
        channel.basic_publish("routed", "nowhere", "lost", mandatory=True)


def test_queues_get_the_default_type_of_their_virtual_host(cluster):
    def types(vhost):
        return {queue["name"]: (queue["type"], queue["policy"]) for queue in api(cluster, "GET", "queues", vhost).json()}

    api(cluster, "PUT", "vhosts", "typed")
    channel = confirming(cluster, 1, virtual_host="typed")
    channel.queue_declare("earlier", durable=True)
    assert api(cluster, "PUT", "vhosts", "typed", body={"default_queue_type": "quorum"}).status_code == 204
    put_policy(cluster, "limit", "", {"delivery-limit": 3}, vhost="typed")
    for name, durable in ("earlier", True), ("later", True), ("later", True), ("transient", False):
        channel.queue_declare(name, durable=durable)
    wanted = {"earlier": ("classic", None), "later": ("quorum", "limit"), "transient": ("classic", None)}
    assert types("typed") == wanted

    exported = api(cluster, "GET", "definitions", "typed").json()
    del exported["vhosts"][0]["default_queue_type"]  # RabbitMQ's files may have it only in the metadata
    exported["queues"].append({"name": "imported", "durable": True})
    assert api(cluster, "POST", "definitions", "retyped", body=exported).status_code == 204
    assert types("retyped") == {**wanted, "imported": ("quorum", "limit")}
    assert api(cluster, "PUT", "vhosts", "typed", body={"default_queue_type": "stream"}).status_code == 400


def test_a_change_by_sqs_keeps_the_policy(cluster):
    sqs = aws.client("sqs", cluster)
    url = sqs.create_queue(QueueName="by-sqs")["QueueUrl"]
    put_policy(cluster, "one", "^by-sqs$", {"max-length": 1})
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "5"})
    for body in "ab":
        sqs.send_message(QueueUrl=url, MessageBody=body)
    assert bodies(confirming(cluster), "by-sqs") == [b"b"]


@pytest.mark.parametrize("pattern, definition, reason", [
    ("(a)\\1", {"max-length": 1}, "pattern"), ("", {"max-lenght": 1}, "max-lenght"), ("", {"overflow": "spill"}, "drop-head"),
    ("", {"dead-letter-strategy": "once"}, "at-least-once")])
def test_a_bad_policy_is_refused(cluster, pattern, definition, reason):
    answer = put_policy(cluster, "bad", pattern, definition)
    assert answer.status_code == 400 and reason in answer.json()["reason"]


def test_a_backup_has_the_policies(cluster, tmp_path):
    confirming(cluster).queue_declare("saved")
    put_policy(cluster, "full", "^saved$", {"max-length": 0, "overflow": "reject-publish"})
    api(cluster, "DELETE", "queues", "/", "short-local")
    assert command("backup", tmp_path / "saved", "--data", cluster.data).returncode == 0
    with Cluster(tmp_path / "other", nodes=1, port_offset=OTHER_PORT_OFFSET) as other:
        assert command("restore", tmp_path / "saved", "--data", other.data).returncode == 0
        assert api(other, "GET", "policies").json() == api(cluster, "GET", "policies").json()
        assert api(other, "GET", "vhosts").json() == api(cluster, "GET", "vhosts").json()
        with pytest.raises(pika.exceptions.NackError):
            confirming(other).basic_publish("", "saved", "x")


def test_a_policy_reaches_all_queues_although_a_node_is_killed(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        def policies():
            answer = api(cluster, "GET", "queues")
            return answer.ok and {queue["policy"] for queue in answer.json()}

        api(cluster, "POST", "definitions", body={"queues": [{"name": f"q{number}"} for number in range(100)]})
        cluster.kill(2)
        wait_until(lambda: put_policy(cluster, "all", "", {"max-length": 1}).ok, 60, "a majority")
        wait_until(lambda: policies() == {"all"}, 60, "the policy")
        cluster.start(2)
        wait_until(lambda: command("verify", "--data", cluster.data).returncode == 0, 60, "equal replicas")
