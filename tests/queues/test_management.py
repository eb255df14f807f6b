"""RabbitMQ's management API."""

import pika
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, wait_until
from queues import api, bodies, confirming, connect, connect_amqp1, ready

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


def test_a_protected_virtual_host_keeps_its_queues(cluster):
    assert api(cluster, "PUT", "vhosts", "kept", body={"protected_from_deletion": True}).status_code == 201
    assert api(cluster, "PUT", "queues", "kept", "orders", body={"durable": True}).status_code == 201
    assert api(cluster, "PUT", "vhosts", "kept").status_code == 204  # it does not name the protection
    assert api(cluster, "DELETE", "vhosts", "kept", node=1).status_code == 412
    assert api(cluster, "GET", "queues", "kept", "orders").status_code == 200
    [exported] = api(cluster, "GET", "definitions", "kept").json()["vhosts"]
    assert api(cluster, "DELETE", "vhosts", "kept", "deletion", "protection").status_code == 204
    assert api(cluster, "DELETE", "vhosts", "kept", node=2).status_code == 204
    # RabbitMQ's files have it only in the metadata.
    assert api(cluster, "POST", "definitions", body={"vhosts": [{"name": "kept", "metadata": exported["metadata"]}]}).ok
    assert api(cluster, "DELETE", "vhosts", "kept").status_code == 412
    assert api(cluster, "POST", "vhosts", "absent", "deletion", "protection").status_code == 404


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


def test_the_clients_of_all_nodes_are_listed(cluster):
    def listed(*path):
        return api(cluster, "GET", *path).json()

    api(cluster, "PUT", "vhosts", "watched")
    channel = confirming(cluster, 1, virtual_host="watched", client_properties={"connection_name": "packer"})
    channel.queue_declare("work")
    channel.basic_publish("", "work", "x")
    channel.basic_qos(prefetch_count=7)
    channel.basic_consume("work", lambda *_: None, consumer_tag="first", exclusive=True)
    other = connect_amqp1(cluster, 2)
    receiver = other.create_receiver("by-amqp1")

    [connection] = listed("vhosts", "watched", "connections")
    assert (connection["user_provided_name"], connection["node"], connection["channels"]) == ("packer", "asterism@n2", 1)
    assert listed("connections", connection["name"]) == connection
    wait_until(lambda: listed("connections", connection["name"], "channels")[0]["messages_unacknowledged"], 30, "the delivery")
    [its_channel] = listed("vhosts", "watched", "channels")
    assert (its_channel["prefetch_count"], its_channel["confirm"], its_channel["consumer_count"]) == (7, True, 1)
    [consumer] = listed("consumers", "watched")
    assert (consumer["consumer_tag"], consumer["exclusive"]) == ("first", True)
    assert consumer["channel_details"]["name"] == its_channel["name"]
    page = api(cluster, "GET", "consumers", params={"page": 1}).json()
    assert {"name": "by-amqp1", "vhost": "/"} in [each["queue"] for each in page["items"]]
    assert "AMQP 1-0" in [each["protocol"] for each in listed("connections")]
    assert listed("overview")["object_totals"]["connections"] >= 2
    receiver.close()
    other.close()
    channel.connection.close()
    assert api(cluster, "GET", "connections", connection["name"]).status_code == 404


def test_a_rate_counts_from_an_earlier_request(cluster):
    def rate():
        return api(cluster, "GET", "queues", "/", "busy").json()["message_stats"]["publish_details"]["rate"]

    channel = confirming(cluster, 2)
    channel.queue_declare("busy")
    assert rate() == 0
    channel.basic_publish("", "busy", "x")
    assert rate() > 0 and api(cluster, "GET", "overview").json()["message_stats"]["publish_details"]["rate"] > 0


def test_health_checks_and_nodes_show_a_node_that_is_down(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        def check(*words):
            return api(cluster, "GET", "health", "checks", *words).status_code

        api(cluster, "PUT", "queues", "/", "replicated", body={})
        for words in (["alarms"], ["virtual-hosts"], ["node-is-quorum-critical"], ["protocol-listener", "amqp091"],
                      ["port-listener", str(cluster.nodes[0]["amqp"])]):
            assert check(*words) == 200, words
        assert (check("port-listener", "1"), check("protocol-listener", "mqtt"), check("unknown")) == (503, 503, 404)
        assert "quorum_queue" in [flag["name"] for flag in api(cluster, "GET", "feature-flags").json()]
        cluster.kill(2)
        wait_until(lambda: [node["running"] for node in api(cluster, "GET", "nodes").json()] == [True, True, False],
                   30, "n3 down")
        assert check("node-is-quorum-critical") == 503 and api(cluster, "GET", "connections").json() == []
