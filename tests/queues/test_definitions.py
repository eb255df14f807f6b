"""Definitions files of RabbitMQ. tests/extra/test_beside_rabbitmq.py imports one that RabbitMQ has exported."""

import base64
import hashlib
import json
import threading

import pika
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from queues import api, confirming, next_message, queue_command, refusal


def saved(tmp_path, definitions):
    (tmp_path / "definitions.json").write_text(json.dumps(definitions))
    return tmp_path / "definitions.json"


def test_all_problems_are_named_and_nothing_is_imported(cluster, tmp_path):
    confirming(cluster).queue_declare("present")
    before = queue_command(cluster, "export")
    definitions = {
        "vhosts": [{"name": "new"}], "exchanges": [{"name": "good", "vhost": "new"}, {"name": "odd", "type": "x-random"}],
        "queues": [{"name": "good", "vhost": "new"}, {"name": "present", "durable": True}, {"name": "lost", "vhost": "none"},
                   {"name": "log", "arguments": {"x-queue-type": "stream"}}],
        "bindings": [{"source": "amq.direct", "destination": "missing", "destination_type": "queue"}],
        "policies": [{"name": "far", "pattern": "", "definition": {"federation-upstream-set": "all"}}],
        "parameters": [{"name": "pump", "component": "shovel"}]}
    wanted = ["exchanges[1] 'odd'", "queues[1] 'present'", "queues[2] 'lost'", "queues[3] 'log'", "bindings[0]",
              "policies[0] 'far'", "parameters[0] 'pump'"]
    answer = api(cluster, "POST", "definitions", body=definitions)
    assert answer.status_code == 400 and [line.split(":")[0] for line in answer.json()["reason"].splitlines()] == wanted
    done = command("queue", "import", saved(tmp_path, definitions), "--data", cluster.data)
    assert done.returncode == 1 and all(each in done.stderr for each in wanted)
    assert queue_command(cluster, "export") == before


def test_an_import_of_one_virtual_host_takes_only_its_part(cluster, tmp_path):
    def names(kind, vhost):
        return [each["name"] for each in api(cluster, "GET", kind, vhost).json()]

    tiny = {"vhost": "test", "name": "tiny", "pattern": "", "definition": {"max-length": 1}}
    both = {"vhosts": [{"name": "prod"}, {"name": "test"}], "policies": [tiny],
            "queues": [{"vhost": "prod", "name": "orders"}, {"vhost": "test", "name": "scratch"}, {"name": "plain"}]}
    api(cluster, "PUT", "vhosts", "prod")
    queue_command(cluster, "import", saved(tmp_path, both), "--vhost", "prod")
    assert api(cluster, "POST", "definitions", "prod", body=both).status_code == 204
    done = command("queue", "import", saved(tmp_path, {"policies": [tiny]}), "--vhost", "prod", "--data", cluster.data)
    assert (names("queues", "prod"), names("policies", "prod")) == (["orders", "plain"], ["rabbitmq-delivery-limit"])
    assert done.returncode == 1 and "other virtual hosts than 'prod'" in done.stderr
    assert api(cluster, "GET", "vhosts", "test").status_code == 404

    queue_command(cluster, "import", saved(tmp_path, both), "--vhost", "test")
    assert (names("queues", "test"), names("policies", "test")) == (["plain", "scratch"], ["rabbitmq-delivery-limit", "tiny"])
    api(cluster, "PUT", "vhosts", "copy")
    assert api(cluster, "POST", "definitions", "copy", body=both).status_code == 400
    assert api(cluster, "POST", "definitions", "copy", body=api(cluster, "GET", "definitions", "prod").json()).ok
    assert names("queues", "copy") == ["orders", "plain"]


def test_an_import_that_a_client_thwarts_is_undone(cluster):
    definitions = {"vhosts": [{"name": "undone"}], "exchanges": [{"name": "undone"}],
                   "queues": [{"name": f"undone{number}"} for number in range(1000)] + [{"name": "contested"}]}
    channel, answers = confirming(cluster), []
    importing = threading.Thread(target=lambda: answers.append(api(cluster, "POST", "definitions", body=definitions)))
    importing.start()
    wait_until(lambda: api(cluster, "GET", "vhosts", "undone").ok, 30, "the first change", every=0.001)
    channel.queue_declare("contested", durable=True)
    importing.join()
    assert answers[0].status_code == 400 and "nothing is imported" in answers[0].json()["reason"]
    left = json.dumps(queue_command(cluster, "export"))
    assert "undone" not in left and "contested" in left


def test_the_command_sets_the_delivery_limit_of_rabbitmq_4(cluster, tmp_path):
    file = saved(tmp_path, {
        "queues": [{"name": name, "durable": True, "arguments": {"x-queue-type": "quorum"}} for name in ("work", "dead")],
        "policies": [{"name": "dead", "pattern": "^work$",
                      "definition": {"dead-letter-exchange": "", "dead-letter-routing-key": "dead"}}]})
    assert [queue_command(cluster, "import", file)[0]["changes"] for _ in range(2)] == [4, 0]
    channel = confirming(cluster)
    channel.basic_publish("", "work", "poison")
    for _ in range(21):
        channel.basic_reject(next_message(channel, "work", auto_ack=False)[0].delivery_tag)
    assert next_message(channel, "dead")[1].headers["x-first-death-reason"] == "delivery_limit"


def user(name, algorithm="sha256"):
    digest = hashlib.new(algorithm, b"salt" + f"of {name}".encode()).digest()
    return {"name": name, "password_hash": base64.b64encode(b"salt" + digest).decode(), "tags": ["administrator"],
            "hashing_algorithm": f"rabbit_password_hashing_{algorithm}"}


def test_users_log_in_with_their_passwords_and_have_their_permissions(tmp_path):
    password = tmp_path / "password"
    password.write_text("long enough\n")
    logins = {"nodes": 1, "port_offset": OTHER_PORT_OFFSET, "authentication": True, "admin_password_file": password}
    everything = {"vhost": "shop", "configure": ".*", "write": ".*", "read": ".*"}
    file = saved(tmp_path, {
        "vhosts": [{"name": "shop"}], "queues": [{"name": "secret", "vhost": "shop"}],
        "users": [user("guest"), user("admin"), user("ada", "sha512"), user("till"), {"name": "plain", "password": "of plain"}],
        "permissions": [{"user": "guest", **everything}, {"user": "ada", **everything},
                        {"user": "till", "vhost": "shop", "configure": "^till-", "write": "^amq.default$", "read": "^$"}]})

    def as_admin(cluster, *words):
        done = command(*words, "--data", cluster.data)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def as_user(cluster, name, vhost="shop"):
        return confirming(cluster, virtual_host=vhost, credentials=pika.PlainCredentials(name, f"of {name}"))

    def check_permissions(cluster):
        as_user(cluster, "till").queue_declare("till-1")
        as_user(cluster, "till").basic_publish("", "till-1", "x")
        assert next_message(as_user(cluster, "ada"), "till-1")[2] == b"x"
        for call in (lambda channel: channel.queue_delete("secret"), lambda channel: channel.basic_get("till-1"),
                     lambda channel: channel.basic_publish("amq.topic", "", "x")):
            assert refusal(as_user(cluster, "till"), call)[0] == 403
        for name, vhost in ("ada", "/"), ("plain", "shop"):
            assert refusal(as_user(cluster, name, vhost), lambda channel: channel.queue_declare("new"))[0] == 403

    with Cluster(tmp_path / "data", **logins) as cluster:
        told = as_admin(cluster, "queue", "import", file)
        assert "user 'guest' is left out" in told and "user 'admin' is left out: a role has that name" in told
        check_permissions(cluster)
        for name in "guest", "admin":
            with pytest.raises(pika.exceptions.ProbableAuthenticationError):
                as_user(cluster, name)
        assert api(cluster, "GET", "whoami", auth=("ada", "of ada")).json() == {"name": "ada", "tags": ["management"]}
        policy = {"pattern": "", "definition": {"max-length": 0}}
        assert api(cluster, "PUT", "policies", "shop", "p", body=policy, auth=("till", "of till")).status_code == 401
        as_admin(cluster, "backup", tmp_path / "saved")
        as_admin(cluster, "cql", "-e", "REVOKE ALL ON VHOST 'shop' FROM till", "--user", "admin", "--password-file", password)
        assert refusal(as_user(cluster, "till"), lambda channel: channel.queue_declare("till-1"))[0] == 403

    with Cluster(tmp_path / "other", **logins) as other:
        as_admin(other, "restore", tmp_path / "saved")
        check_permissions(other)
