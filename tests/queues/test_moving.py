"""`asterism queue import` and `export` with a running broker, whose part a second cluster plays."""

import concurrent.futures
import decimal
import os
import signal
import ssl
import subprocess

import pika
import proton
import pytest

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, command, wait_until
from queues import api, bodies, confirming, connect, connect_amqp1, next_message, queue_command, ready, receive

pytestmark = pytest.mark.long(seconds=60)

DOUBLED_MAX = 256
both_protocols = pytest.mark.parametrize("scheme", ["amqp", "artemis"])


def url(broker, scheme="amqp", login=""):
    return f"{scheme}://{login}{broker.nodes[0]['address']}:{broker.nodes[0]['amqp']}"


def fill(broker, queue, count, **declaration):
    sent = [b"%d" % number for number in range(count)]
    with connect(broker) as connection:
        channel = connection.channel()
        channel.queue_declare(queue, durable=True, **declaration)
        for body in sent:
            channel.basic_publish("", queue, body)
    return sent


def consume_all(broker, queue):
    with connect(broker) as connection:
        channel, got = connection.channel(), []
        count = ready(channel, queue)
        channel.basic_consume(queue, lambda *delivery: got.append(delivery[3]), auto_ack=True)
        receive(connection, lambda: len(got) >= count, "the backlog")
    return got


def count_of(broker, queue, kind="messages"):
    return api(broker, "GET", "queues", "/", queue, node=1).json().get(kind, 0)


def failure(cluster, *arguments):
    done = command("queue", *arguments, "--data", cluster.data)
    assert done.returncode == 1, done
    return done.stdout + done.stderr


@pytest.fixture(scope="class")
def other(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("other") / "data", port_offset=OTHER_PORT_OFFSET) as running:
        yield running


class TestBetweenClusters:
    def test_all_virtual_hosts_move_in_and_out(self, cluster, other):
        sent = fill(other, "plain", 700, auto_delete=True)
        api(other, "PUT", "vhosts", "a/shop")
        there = confirming(other, virtual_host="a/shop")
        there.exchange_declare("orders", "topic", durable=True)
        for queue in "paid", "bystander":
            there.queue_declare(queue, durable=True)
        there.queue_bind("paid", "orders", "paid.*")
        headers = {"n": 1 << 40, "price": decimal.Decimal("1.5"), "nested": {"list": [True, None]}}
        properties = dict(content_type="a/b", content_encoding="c", delivery_mode=2, priority=3, correlation_id="d", reply_to="e",
                          expiration="900000", message_id="f", timestamp=7, type="g", user_id="ada", app_id="h")
        body = os.urandom(3 << 20)
        there.basic_publish("orders", "paid.eu", "held")
        there.basic_get("paid")
        there.basic_publish("orders", "paid.eu", body,
                            pika.BasicProperties(headers={**headers, "CC": ["bystander"]}, **properties))

        lines = queue_command(cluster, "import", url(other))
        assert lines[-1] == {"state": "ended", "moved": 701, "skipped": 0}
        assert [each["left_unacknowledged"] for each in lines if each.get("queue") == "paid"] == [1]
        here = confirming(cluster, virtual_host="a/shop")
        headers |= {"x-moved-CC": ["bystander"], "x-moved-exchange": "orders", "x-moved-routing-key": "paid.eu"}
        assert next_message(here, "paid")[1:] == (pika.BasicProperties(headers=headers, **properties), body)
        assert ready(here, "bystander") == count_of(other, "plain") == 0
        here.basic_publish("orders", "paid.us", "new", mandatory=True)
        assert queue_command(cluster, "export", url(other), "--vhost", "a/shop")[-1]["moved"] == 1
        assert queue_command(cluster, "export", url(other))[-1]["moved"] == 700
        assert bodies(there, "paid") == [b"new"] and consume_all(other, "plain") == sent

    @pytest.mark.parametrize("scheme, limit, dead", [("artemis", 9, "DLQ"), ("activemq", 6, "ActiveMQ.DLQ")])
    def test_messages_of_jms_pass_unchanged_and_get_their_policy(self, cluster, other, scheme, limit, dead):
        sent = [proton.Message(body, id=f"ID:{number}", subject="s", properties={"n": proton.short(number)}, durable=True)
                for number, body in enumerate(["text", {"map": [1.5]}, os.urandom(1 << 20)])]
        connection = connect_amqp1(other)
        sender = connection.create_sender(scheme)
        for message in sent:
            sender.send(message)
        api(cluster, "PUT", "vhosts", scheme)
        for direction in "import", "export":
            assert queue_command(cluster, direction, url(other, scheme), "--queue", scheme, "--vhost", scheme)[-1]["moved"] == 3
        policy = api(cluster, "GET", "queues", scheme, scheme).json()["effective_policy_definition"]
        assert (policy["delivery-limit"], policy["dead-letter-routing-key"]) == (limit, dead)
        assert all(api(cluster, "GET", "queues", scheme, name).ok for name in (dead, policy["expiry-queue"]))
        receiver = connection.create_receiver(scheme, name="back")
        for message in sent:
            message.first_acquirer = True
            assert receiver.receive().encode() == message.encode()
        connection.close()

    @both_protocols
    def test_a_target_without_room_loses_nothing(self, cluster, other, scheme):
        queue = f"full-{scheme}"
        sent = fill(other, queue, 30)
        move = "import", url(other, scheme), "--queue", queue
        queue_command(cluster, *move, "--only", "definitions")
        for limit in "max-length=10", "max-length-bytes=10", "message-ttl=0":
            queue_command(cluster, "policy", "set", queue, queue, limit)
            assert limit.split("=")[0] in failure(cluster, *move) and count_of(other, queue) == 30
        queue_command(cluster, "policy", "set", queue, queue, "max-length=10", "overflow=reject-publish")
        assert "at the target: the queue refuses a message" in failure(cluster, *move)
        assert (count_of(cluster, queue), count_of(other, queue)) == (10, 20)
        queue_command(cluster, "policy", "delete", queue)
        queue_command(cluster, *move)
        assert consume_all(cluster, queue) == sent

    def test_mistakes_are_named(self, cluster, other):
        fill(other, "limited", 1, arguments={"x-delivery-limit": 0})
        move = "import", url(other), "--queue", "limited"
        assert "the target has no such queue" in failure(cluster, *move, "--only", "messages")
        assert "delivery limit" in failure(cluster, *move)
        assert queue_command(cluster, *move, "--force")[-1]["moved"] == 1
        for scheme in "amqp", "artemis":
            assert "this cluster itself" in failure(cluster, "import", url(cluster, scheme), "--queue", "limited")
        assert "has no queue 'typo'" in failure(cluster, "import", url(other), "--queue", "typo")
        assert "--queue" in failure(cluster, "export", url(other, "artemis"))
        assert "URL" in failure(cluster, "export", "--queue", "limited")

    @both_protocols
    def test_it_ends_while_the_source_is_filled(self, cluster, other, scheme):
        queue = f"busy-{scheme}"
        sent, channel = fill(other, queue, 600), confirming(other)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            move = pool.submit(queue_command, cluster, "import", url(other, scheme), "--queue", queue)
            while not concurrent.futures.wait([move], 0.01).done:
                sent.append(b"%d" % len(sent))
                channel.basic_publish("", queue, sent[-1])
        assert move.result()[-1]["moved"] >= 600
        assert consume_all(cluster, queue) + consume_all(other, queue) == sent

    @both_protocols
    @pytest.mark.parametrize("direction", ["import", "export"])
    def test_interruptions_lose_nothing(self, cluster, other, scheme, direction):
        queue = f"{direction}-{scheme}"
        source, target = (other, cluster) if direction == "import" else (cluster, other)
        sent = fill(source, queue, 20000)
        arguments = direction, url(other, scheme), "--queue", queue

        def doubled_by(fault):
            arrived = count_of(target, queue)
            before = arrived + count_of(source, queue)
            with subprocess.Popen([ASTERISM, "queue", *arguments, "--data", cluster.data]) as move:
                wait_until(lambda: count_of(target, queue) > arrived + 300, 60, "progress", every=0.002)
                fault(move)
                assert move.wait(60) in (1, -signal.SIGKILL)
            wait_until(lambda: count_of(source, queue, "messages_unacknowledged") == 0, 60, "the batch to return")
            return count_of(target, queue) + count_of(source, queue) - before

        assert doubled_by(subprocess.Popen.terminate) == 0
        for _ in range(2):
            assert 0 <= doubled_by(subprocess.Popen.kill) <= DOUBLED_MAX
        for side in source, target:
            assert 0 <= doubled_by(lambda _: side.kill(0)) <= DOUBLED_MAX
            side.start(0)
        queue_command(cluster, *arguments)
        assert count_of(source, queue) == 0 and list(dict.fromkeys(consume_all(target, queue))) == sent

    def test_a_deleted_target_stops_it(self, cluster, other):
        sent = fill(other, "doomed", 20000)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            move = pool.submit(failure, cluster, "import", url(other), "--queue", "doomed")
            wait_until(lambda: count_of(cluster, "doomed"), 60, "progress")
            deleted = confirming(cluster).queue_delete("doomed").method.message_count
        assert "the queue is deleted" in move.result()
        assert consume_all(other, "doomed") == sent[deleted:]


def test_tls_and_logins_on_either_side(cluster, tmp_path, monkeypatch):
    password = tmp_path / "password"
    password.write_text("long enough")
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, authentication=True, tls=True,
                 admin_password_file=password) as guarded:
        authority, login = guarded.data / "ca.pem", ("--user", "admin", "--password-file", password)
        fill(cluster, "signed", 0)
        there = confirming(guarded, credentials=pika.PlainCredentials("admin", "long enough"),
                           ssl_options=pika.SSLOptions(ssl.create_default_context(cafile=authority), "127.0.0.1"))

        def moved_headers(*arguments):
            confirming(cluster).basic_publish("", "signed", "x", pika.BasicProperties(user_id="ada"))
            queue_command(*arguments, "--queue", "signed")
            properties = next_message(there, "signed")[1]
            assert properties.user_id is None
            return str(properties.headers)

        assert "--user" in failure(guarded, "import", url(cluster))
        assert "ada" in moved_headers(guarded, "import", url(cluster), *login)
        moved_headers(guarded, "import", url(cluster, "artemis"), *login)
        assert "certificate" in failure(cluster, "export", url(guarded, "amqps", "admin:long%20enough@"))
        assert "401" in failure(cluster, "export", url(guarded, "amqps", "admin:wrong@"), "--broker-ca", authority)
        monkeypatch.setenv("ASTERISM_BROKER_PASSWORD", "long enough")
        assert "ada" in moved_headers(cluster, "export", url(guarded, "amqps", "admin@"), "--broker-ca", authority)
        there.basic_publish("", "signed", "back")
        queue_command(cluster, "import", url(guarded, "artemis+ssl", "admin@"), "--broker-ca", authority, "--queue", "signed")
        assert consume_all(cluster, "signed") == [b"back"]
