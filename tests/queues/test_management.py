"""RabbitMQ's management API."""

import pika
import pytest

from queues import api, bodies, confirming, connect, ready

DEFINITIONS = {
    "users": [{"name": "guest"}], "policies": [], "vhosts": [{"name": "shop"}],
    "exchanges": [{"name": "orders", "vhost": "shop", "type": "headers", "durable": True, "auto_delete": False,
                   "internal": False, "arguments": {}}],
    "queues": [{"name": "large", "vhost": "shop", "durable": True, "auto_delete": False, "arguments": {"x-max-length": 10}}],
    "bindings": [{"source": "orders", "vhost": "shop", "destination": "large", "destination_type": "queue", "routing_key": "",
                  "arguments": {"size": 3, "x-match": "all"}}]}


def test_definitions_come_in_and_out_and_end_with_their_host(cluster):
    with pytest.raises(pika.exceptions.ProbableAccessDeniedError, match="vhost shop not found"):
        connect(cluster, virtual_host="shop")
    for _ in range(2):
        assert api(cluster, "POST", "definitions", body=DEFINITIONS).status_code == 204
    exported = api(cluster, "GET", "definitions", "shop", node=1).json()
    assert all(exported[kind] == DEFINITIONS[kind] for kind in ("vhosts", "exchanges", "queues", "bindings"))
    channel = confirming(cluster, 2, virtual_host="shop")
    channel.queue_declare("large", durable=True, arguments={"x-max-length": 10})
    for size in 2, 3:
        channel.basic_publish("orders", "", str(size), pika.BasicProperties(headers={"size": size}))
    assert ready(channel, "large") == 1
    assert api(cluster, "GET", "queues", "/", "large").status_code == 404

    assert api(cluster, "DELETE", "vhosts", "shop").status_code == 204
    with pytest.raises(pika.exceptions.AMQPError):
        channel.basic_publish("orders", "", "late")
    assert api(cluster, "PUT", "vhosts", "shop").status_code == 201
    assert api(cluster, "GET", "queues", "shop").json() == []


def test_a_file_with_a_shovel_is_refused(cluster):
    answer = api(cluster, "POST", "definitions", body={"parameters": [{"component": "shovel"}], "queues": [{"name": "unmade"}]})
    assert answer.status_code == 400 and "shovel" in answer.json()["reason"]
    assert api(cluster, "GET", "queues", "/", "unmade").status_code == 404


def test_a_message_passes_through_what_the_api_has_made(cluster):
    assert [api(cluster, "PUT", "queues", "/", "a/b", body={}).status_code for _ in range(2)] == [201, 204]
    assert api(cluster, "PUT", "queues", "/", "a/b", body={"durable": True}).status_code == 400
    assert api(cluster, "PUT", "exchanges", "/", "e", body={"type": "topic"}).status_code == 201
    assert api(cluster, "POST", "bindings", "/", "e", "e", "q", "a/b", body={"routing_key": "k.#"}).status_code == 201

    def publish(key):
        message = {"routing_key": key, "payload": "/w==", "payload_encoding": "base64", "properties": {"headers": {"n": 1}}}
        return api(cluster, "POST", "exchanges", "/", "e", "publish", body=message, node=1).json()["routed"]

    assert (publish("k.1"), publish("other")) == (True, False)
    [message] = api(cluster, "POST", "queues", "/", "a/b", "get", body={"count": 5, "ackmode": "ack_requeue_true"}).json()
    assert (message["payload"], message["payload_encoding"], message["properties"]) == ("/w==", "base64", {"headers": {"n": 1}})
    assert api(cluster, "GET", "queues", "/", "a/b").json()["messages_ready"] == 1
    assert api(cluster, "DELETE", "queues", "/", "a/b", params={"if-empty": "true"}).status_code == 400
    assert bodies(connect(cluster).channel(), "a/b") == [b"\xff"]

    [binding] = api(cluster, "GET", "exchanges", "/", "e", "bindings", "source").json()
    assert api(cluster, "DELETE", "bindings", "/", "e", "e", "q", "a/b", binding["properties_key"]).status_code == 204
    assert not publish("k.1")


def test_lists_have_pages(cluster):
    for number in range(5):
        api(cluster, "PUT", "queues", "/", f"page{number}", body={})
    page = api(cluster, "GET", "queues", params={"page": 2, "page_size": 3, "name": "page"}).json()
    assert ([queue["name"] for queue in page["items"]], page["page_count"]) == (["page3", "page4"], 2)
    confirming(cluster).basic_publish("", "page2", "x")
    longest = api(cluster, "GET", "queues", params={"sort": "messages", "sort_reverse": "true"}).json()[0]
    assert longest["name"] == "page2"


def test_a_page_from_elsewhere_changes_nothing(cluster):
    assert api(cluster, "PUT", "vhosts", "foreign", headers={"Origin": "http://example.org"}).status_code == 401
    assert api(cluster, "GET", "vhosts", "foreign").status_code == 404
