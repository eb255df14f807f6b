"""`asterism queue`, backups of queues, and permissions."""

import subprocess

import pika
import pytest

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, command
from queues import api, bodies, confirming, connect, next_message, queue_command, ready, refusal


def test_messages_are_published_looked_at_moved_and_purged(cluster):
    for name in "dead", "again":
        queue_command(cluster, "declare", name, "--argument", "x-max-priority=3")
    lines = "".join(f"line {number}\r\n" for number in range(1100))
    subprocess.run([ASTERISM, "queue", "publish", "dead", "--data", cluster.data], input=lines.encode(), check=True, timeout=120)
    queue_command(cluster, "publish", "dead", "urgent", "--property", "priority=3", "--header", "tries=2",
                  "--header", f"id={10**30}")
    first, second = queue_command(cluster, "get", "dead", "--count", 2)
    assert (first["payload"], second["payload"]) == ("urgent", "line 0")
    assert first["properties"]["headers"] == {"tries": 2, "id": str(10**30)}
    misspelt = command("queue", "publish", "dead", "x", "--property", "prioriti=1", "--data", cluster.data)
    assert "no property prioriti" in misspelt.stderr
    assert queue_command(cluster, "move", "dead", "again") == [{"moved": 1101}]
    assert command("queue", "get", "again", "--count", 2, "--ack", "--data", cluster.data).stdout == "urgent\nline 0\n"
    listed = command("queue", "list", "--data", cluster.data).stdout
    assert [line.split()[:3] for line in listed.splitlines()[1:]] == [["again", "/", "1,099"], ["dead", "/", "0"]]
    assert "x-max-priority = 3" in command("queue", "show", "again", "--data", cluster.data).stdout
    assert queue_command(cluster, "purge", "again") == [{"purged": 1099}]
    for name in "dead", "again":
        queue_command(cluster, "delete", name, "--if-empty")
    missing = command("queue", "publish", "dead", "x", "--data", cluster.data)
    assert missing.returncode == 1 and "queue declare dead" in missing.stderr


def test_publishing_lines_names_the_first_that_is_refused(cluster):
    queue_command(cluster, "declare", "lines", "--argument", "x-max-length-bytes=6", "--argument", "x-overflow=reject-publish")
    done = subprocess.run([ASTERISM, "queue", "publish", "lines", "--data", cluster.data], input="one\n\ntoo long\ntwo\n",
                          capture_output=True, text=True, timeout=120)
    assert done.returncode == 1 and "line 3: a queue has reached" in done.stderr and "1 line behind it" in done.stderr
    assert bodies(confirming(cluster), "lines") == [b"one", b"", b"two"]


def test_a_move_into_a_full_queue_loses_nothing(cluster):
    channel = confirming(cluster)
    channel.queue_declare("source")
    channel.queue_declare("narrow", arguments={"x-max-length": 2})
    for body in "abcd":
        channel.basic_publish("", "source", body)
    assert "takes no more messages" in command("queue", "move", "source", "narrow", "--data", cluster.data).stderr
    assert (bodies(channel, "narrow"), bodies(channel, "source")) == ([b"a", b"b"], [b"c", b"d"])


def test_a_backup_has_ready_and_unacknowledged_messages_and_the_bindings(cluster, tmp_path):
    assert api(cluster, "PUT", "vhosts", "shop").status_code == 201
    channel = confirming(cluster, virtual_host="shop")
    channel.exchange_declare("orders", "topic")
    channel.queue_declare("paid", durable=True, arguments={"x-max-priority": 1})
    channel.queue_declare("temporary", exclusive=True)
    for queue in "paid", "temporary":
        channel.queue_bind(queue, "orders", "*.paid")
    wanted = [b"%d" % number + bytes(20_000) for number in range(150)]
    for body in wanted[1:]:
        channel.basic_publish("orders", "eu.paid", body)
    channel.basic_publish("orders", "eu.paid", wanted[0], pika.BasicProperties(priority=1))
    assert channel.basic_get("paid")[2] == wanted[0]
    assert command("backup", tmp_path / "saved", "--data", cluster.data).returncode == 0

    with Cluster(tmp_path / "other", nodes=1, port_offset=OTHER_PORT_OFFSET) as other:
        def restore(*options):
            return command("restore", tmp_path / "saved", *options, "--data", other.data)

        assert restore().returncode == 0
        restored = confirming(other, virtual_host="shop")
        assert bodies(restored, "paid") == wanted
        assert [queue["name"] for queue in api(other, "GET", "queues", "shop").json()] == ["paid"]
        assert "already has queue paid@shop" in restore("--queue", "paid@shop").stderr
        assert restore("--queue", "paid@shop", "--replace").returncode == 0
        restored.basic_publish("orders", "us.paid", "new", mandatory=True)
        assert ready(restored, "paid") == 151 and next_message(restored, "paid")[0].redelivered


def test_roles_log_in_and_need_permissions(tmp_path):
    password = tmp_path / "password"
    password.write_text("long enough\n")
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=password) as cluster:
        def as_user(name, secret="long enough", **more):
            return confirming(cluster, credentials=pika.PlainCredentials(name, secret), **more)

        def statement(text):
            done = command("cql", "-e", text, "--user", "admin", "--password-file", password, "--data", cluster.data)
            assert done.returncode == 0, done.stderr

        with pytest.raises(pika.exceptions.ProbableAuthenticationError):
            as_user("admin", "wrong")
        admin = as_user("admin")
        for queue in "orders-eu", "secret":
            admin.queue_declare(queue)
        statement("CREATE ROLE ada WITH LOGIN = true AND PASSWORD = 'long enough'; GRANT MODIFY ON QUEUE 'orders-*' TO ada")
        as_user("ada").basic_publish("", "orders-eu", "x")
        hidden_copy = pika.BasicProperties(headers={"BCC": ["secret"]})
        for call in (lambda channel: channel.basic_publish("", "secret", "x"),
                     lambda channel: channel.basic_publish("", "orders-eu", "x", hidden_copy),
                     lambda channel: channel.basic_publish("amq.fanout", "", "x"),
                     lambda channel: channel.basic_get("orders-eu"),
                     lambda channel: channel.queue_delete("orders-eu"),
                     lambda channel: channel.queue_declare("new")):
            assert refusal(as_user("ada"), call)[0] == 403
        impersonating = pika.BasicProperties(user_id="admin")
        assert refusal(as_user("ada"), lambda channel: channel.basic_publish("", "orders-eu", "x", impersonating))[0] == 406

        login = {"auth": ("ada", "long enough")}
        assert api(cluster, "GET", "queues").status_code == 401
        assert [queue["name"] for queue in api(cluster, "GET", "queues", **login).json()] == ["orders-eu"]
        assert {each["user"] for each in api(cluster, "GET", "connections", **login).json()} == {"ada"}
        assert api(cluster, "GET", "users", **login).status_code == 401
        assert api(cluster, "GET", "users", "ada", auth=("admin", "long enough")).json()["tags"] == ["management"]
        assert api(cluster, "PUT", "vhosts", "hers", **login).status_code == 401
        assert api(cluster, "PUT", "vhosts", "hers", auth=("admin", "long enough")).status_code == 201
        assert refusal(as_user("ada", virtual_host="hers"), lambda channel: channel.basic_publish("", "orders-eu", "x"))[0] == 403
        statement("GRANT ALL ON VHOST 'hers' TO ada")
        hers = as_user("ada", virtual_host="hers")
        hers.queue_declare("new")
        hers.basic_consume("new", lambda *_: pytest.fail("a delivery without permission"), auto_ack=True)
        statement("REVOKE SELECT ON VHOST 'hers' FROM ada")
        as_user("admin", virtual_host="hers").basic_publish("", "new", "x")
        with pytest.raises(pika.exceptions.ConnectionClosedByBroker, match="403"):
            hers.connection.sleep(30)
        with pytest.raises(pika.exceptions.ProbableAuthenticationError):
            connect(cluster)
