"""STOMP with stomp.py."""

import socket

import pytest
import stomp
from proton import Message

from cluster import Cluster, wait_until
from queues import STOMP_PORT, Stomp, api, confirming, connect_amqp1, next_message


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster") / "data", stomp_port=STOMP_PORT) as running:
        yield running


@pytest.mark.parametrize("kind", [stomp.Connection10, stomp.Connection11, stomp.Connection12])
def test_a_message_arrives_with_its_headers(cluster, kind):
    queue, note = "/queue/" + kind.__name__, "a:b" if kind is stomp.Connection10 else "a:b\n\\c"
    sender, receiver = Stomp(cluster, 0, kind), Stomp(cluster, 2, kind)
    sender.connection.send(queue, b"\0\xff", headers={"note": note, "priority": "7", "persistent": "true"})
    receiver.connection.subscribe(queue, id="s", ack="client")
    got = receiver.next("MESSAGE")
    assert (got.body, got.headers["note"], got.headers["priority"], got.headers["destination"]) == (b"\0\xff", note, "7", queue)
    naming = {"id": got.headers["ack"]} if kind is stomp.Connection12 else {"message_id": got.headers["message-id"]}
    assert receiver.call("ACK", **naming) is None
    assert api(cluster, "GET", "queues", "/", kind.__name__).json()["messages"] == 0


def test_headers_that_would_give_a_wrong_result_are_refused(cluster):
    Stomp(cluster).call("SEND", "stays", destination="browsed")
    assert "browser" in str(Stomp(cluster).call("SUBSCRIBE", destination="browsed", id="s", browser="true"))
    assert "not supported" in str(Stomp(cluster).call("SEND", "x", destination="browsed", AMQ_SCHEDULED_CRON="0 * * * *"))
    assert api(cluster, "GET", "queues", "/", "browsed").json()["messages_ready"] == 1
    for header in "no-local", "activemq.noLocal":
        assert "not supported" in Stomp(cluster).call("SUBSCRIBE", destination="/topic/echo", id="s", **{header: "true"})


@pytest.mark.parametrize("subscribed, sent", [("/queue/Consumer.A.VirtualTopic.Orders", "/topic/VirtualTopic.Orders"),
                                              ("/topic/prices.>", "/topic/prices.tea.green")])
def test_virtual_topics_and_wildcards_of_activemq_get_their_messages(cluster, subscribed, sent):
    reader = Stomp(cluster)
    assert reader.call("SUBSCRIBE", destination=subscribed, id="s") is None
    assert Stomp(cluster).call("SEND", "news", destination=sent) is None
    assert reader.bodies(1) == [b"news"]
    assert reader.call("UNSUBSCRIBE", id="s") is None
    api(cluster, "DELETE", "queues", "/", "Consumer.A.VirtualTopic.Orders")  # other tests count the topics' bindings


@pytest.mark.parametrize("header, value", [("activemq.exclusive", "true"), ("x-single-active-consumer", "true"),
                                           ("activemq.priority", "5"), ("x-priority", "5")])
def test_one_subscriber_gets_all_by_its_header(cluster, header, value):
    client = Stomp(cluster)
    client.call("SUBSCRIBE", destination=header, id="chosen", **{header: value})
    client.call("SUBSCRIBE", destination=header, id="other")
    for body in "abcd":
        client.call("SEND", body, destination=header)
    assert {client.next("MESSAGE").headers["subscription"] for _ in range(4)} == {"chosen"}


def test_acknowledgements_prefetch_and_transactions(cluster):
    client = Stomp(cluster)
    for command, more in [("BEGIN", {}), ("SEND", {"destination": "work", "body": "never"}), ("ABORT", {}), ("BEGIN", {}),
                          *(("SEND", {"destination": "work", "body": body}) for body in "abcd"), ("COMMIT", {})]:
        assert client.call(command, transaction="t", **more) is None
    worker = Stomp(cluster, 1)
    worker.call("SUBSCRIBE", destination="/queue/work", id="s", ack="client", prefetch_count="3")
    first = [worker.next("MESSAGE") for _ in range(3)]
    assert api(cluster, "GET", "queues", "/", "work").json()["messages_ready"] == 1
    worker.call("ACK", id=first[1].headers["ack"])
    assert worker.bodies(1) == [b"d"]
    worker.call("NACK", id=first[2].headers["ack"])
    again = worker.next("MESSAGE")
    assert (again.body, again.headers["redelivered"]) == (b"c", "true")
    worker.call("DISCONNECT")
    client.call("SUBSCRIBE", destination="work", id="s")
    assert client.bodies(2) == [b"c", b"d"]


def test_topics_selectors_and_durable_subscriptions(cluster):
    durable = {"destination": "/topic/news.*", "id": "s", "durable_subscription_name": "mine"}
    publisher, passing, away = Stomp(cluster), Stomp(cluster, 1), Stomp(cluster, 2, headers={"client-id": "ada"})
    passing.call("SUBSCRIBE", destination="/topic/news.sport", id="s", selector="land = 'de'")
    away.call("SUBSCRIBE", **durable)
    away.call("DISCONNECT")
    for land in "fr", "de":
        publisher.call("SEND", land, destination="news.sport" if land == "de" else "/topic/news.sport", land=land)
    back = Stomp(cluster, 0, headers={"client-id": "ada"})
    back.call("SUBSCRIBE", **durable)
    assert passing.bodies(1) == [b"de"] and back.bodies(1) == [b"fr"]
    assert back.next("MESSAGE").headers["destination"] == "/topic/news.sport"
    assert back.call("UNSUBSCRIBE", **durable) is None
    passing.connection.transport.disconnect_socket()
    wait_until(lambda: api(cluster, "GET", "exchanges", "/", "amq.topic", "bindings", "source").json() == [], 30, "the unbinding")


def leave_subscribed(cluster, **headers):
    client = Stomp(cluster, 1)
    assert client.call("SUBSCRIBE", **headers) is None
    client.call("DISCONNECT")


def has_queue(cluster, name):
    return api(cluster, "GET", "queues", "/", name).status_code == 200


@pytest.mark.parametrize("durable", [{"id": "1", "durable": "true", "auto_delete": "false"},
                                     {"id": "1", "durable_subscription_name": "anybodys"}])
def test_programs_that_use_one_name_for_two_topics_keep_their_backlogs(cluster, durable):
    topics = "/topic/orders", "/topic/mails"
    for topic in topics:
        leave_subscribed(cluster, destination=topic, **durable)
        Stomp(cluster).call("SEND", topic, destination=topic)
    bindings = api(cluster, "GET", "exchanges", "/", "amq.topic", "bindings", "source").json()
    assert [api(cluster, "GET", "queues", "/", each["destination"]).json()["messages"] for each in bindings] == [1, 1]
    assert "name the destination" in Stomp(cluster).call("UNSUBSCRIBE", **durable)
    assert "another selector" in Stomp(cluster).call("SUBSCRIBE", destination=topics[0], selector="a = 1", **durable)
    for topic in topics:
        back = Stomp(cluster, 2)
        back.call("SUBSCRIBE", destination=topic, **durable)
        assert back.bodies(1) == [topic.encode()]
        assert back.call("UNSUBSCRIBE", **durable) is None
    assert api(cluster, "GET", "exchanges", "/", "amq.topic", "bindings", "source").json() == []


def test_a_named_queue_keeps_its_backlog_with_a_wider_key(cluster):
    named = {"id": "1", "durable": "true", "x_queue_name": "audit"}
    leave_subscribed(cluster, destination="/topic/audit.logins", **named)
    client = Stomp(cluster)
    client.call("SEND", "before", destination="/topic/audit.logins")
    assert client.call("SUBSCRIBE", destination="/topic/audit.#", x_max_length="5", **named) is None
    client.call("SEND", "after", destination="/topic/audit.payments")
    assert client.bodies(2) == [b"before", b"after"]
    assert client.call("UNSUBSCRIBE", **named) is None and not has_queue(cluster, "audit")


def test_the_headers_of_rabbitmq_shape_the_queue_of_a_subscription(cluster):
    channel, client = confirming(cluster), Stomp(cluster)
    channel.queue_declare("overflow")
    leave_subscribed(cluster, destination="/exchange/amq.direct/short", id="1", x_queue_name="short", auto_delete="false",
                     x_max_length="1", x_dead_letter_exchange="amq.fanout")
    channel.queue_bind("overflow", "amq.fanout")
    for body in "old", "new":
        client.call("SEND", body, destination="/exchange/amq.direct/short")
    assert [next_message(channel, queue)[2] for queue in ("overflow", "short")] == [b"old", b"new"]
    for lifetime in {}, {"durable": "true", "auto_delete": "true"}:
        client.call("SUBSCRIBE", destination="/exchange/amq.direct/brief", id="1", x_queue_name="brief", **lifetime)
        assert has_queue(cluster, "brief")
        client.call("UNSUBSCRIBE", id="1")
        wait_until(lambda: not has_queue(cluster, "brief"), 30, "the queue's deletion")


def test_other_protocols_answer_to_a_temporary_queue(cluster):
    client, channel, connection = Stomp(cluster), confirming(cluster, 1), connect_amqp1(cluster, 2)
    client.call("SEND", "question", destination="/queue/service", reply_to="/temp-queue/answers", correlation_id="c")
    _, properties, body = next_message(channel, "service")
    assert (body, properties.correlation_id) == (b"question", "c")
    connection.create_sender(properties.reply_to).send(Message("answer", properties={"n": 3, "line": "a\n\nb\0"}))
    got = client.next("MESSAGE")
    assert (got.body, got.headers["subscription"], got.headers["n"], got.headers["line"]) == (
        b"answer", "/temp-queue/answers", "3", "a\n\nb ")
    connection.close()


@pytest.mark.parametrize("command, headers, words", [
    ("SEND", {}, "needs the header 'destination'"), ("SEND", {"destination": "/amq/queue/none"}, "no queue 'none'"),
    ("SEND", {"destination": "q", "priority": "high"}, "must be a number"), ("COMMIT", {"transaction": "t"}, "no transaction"),
    ("SUBSCRIBE", {"destination": "q", "id": "s", "selector": "a ="}, "invalid selector"), ("ACK", {"id": "7"}, "no message"),
    ("SHOUT", {}, "unknown command")])
def test_errors_say_why(cluster, command, headers, words):
    assert words in Stomp(cluster).call(command, **headers)


def test_heartbeats_go_both_ways(cluster):
    with socket.create_connection((cluster.nodes[0]["address"], cluster.nodes[0]["stomp"]), 30) as silent:
        silent.sendall(b"CONNECT\r\naccept-version:1.1,1.2\r\nheart-beat:500,500\r\n\r\n\0")
        connected, beats = silent.makefile("rb").read().split(b"\0")
    assert b"\nversion:1.2\n" in connected and b"\nheart-beat:500,500\n" in connected and set(beats) == {ord("\n")}
