"""The same programs on RabbitMQ and on Asterism, whose results must be the same. Opt-in: ASTERISM_RABBITMQ names the program
of Debian's package, /usr/lib/rabbitmq/bin/rabbitmq-server, which the test runs on loopback. ASTERISM_SEED (1) and
ASTERISM_SEEDS (20) say which random operations."""

import contextlib
import json
import os
import random
import signal
import subprocess

import pika
import pytest
import requests

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from queues import api, bodies, confirming, connect, next_message, queue_command, ready

FIRST, SEEDS = int(os.environ.get("ASTERISM_SEED", 1)), int(os.environ.get("ASTERISM_SEEDS", 20))
OPERATIONS = 600  # of each seed
AMQP_PORT, HTTP_PORT, ERLANG_PORT, EPMD_PORT = 5673, 5674, 5675, 5676
pytestmark = [pytest.mark.extra(seconds=900),
              pytest.mark.skipif("ASTERISM_RABBITMQ" not in os.environ,
                                 reason="ASTERISM_RABBITMQ names no RabbitMQ to compare with")]


class RabbitMq:
    """For the functions of queues.py it is a cluster of one node."""

    nodes = [{"address": "127.0.0.1", "amqp": AMQP_PORT, "amqp_http": HTTP_PORT}]

    def api(self, method, *path, body=None):
        answer = api(self, method, *path, body=body, auth=("guest", "guest"))
        assert answer.ok, answer.text
        return answer

    def has_started(self):
        with contextlib.suppress(requests.ConnectionError, pika.exceptions.AMQPError):
            connect(self).close()
            return api(self, "GET", "overview", auth=("guest", "guest")).ok


@pytest.fixture(scope="module")
def rabbitmq(tmp_path_factory):
    home = tmp_path_factory.mktemp("rabbitmq")
    (home / "plugins").write_text("[rabbitmq_management, rabbitmq_consistent_hash_exchange].")
    (home / "rabbitmq.conf").write_text(f"listeners.tcp.1 = 127.0.0.1:{AMQP_PORT}\n"
                                        f"management.tcp.ip = 127.0.0.1\nmanagement.tcp.port = {HTTP_PORT}\n")
    settings = {"NODENAME": "peer@localhost", "DIST_PORT": ERLANG_PORT, "MNESIA_BASE": home / "data", "LOG_BASE": home / "log",
                "ENABLED_PLUGINS_FILE": home / "plugins", "CONFIG_FILE": home / "rabbitmq.conf",
                "SERVER_ADDITIONAL_ERL_ARGS": "+S 1 +sbwt none -kernel inet_dist_use_interface {127,0,0,1}"}
    environment = {**os.environ, "HOME": str(home), "ERL_EPMD_ADDRESS": "127.0.0.1", "ERL_EPMD_PORT": str(EPMD_PORT),
                   **{f"RABBITMQ_{name}": str(value) for name, value in settings.items()}}
    processes = [subprocess.Popen(program, env=environment, stdout=subprocess.DEVNULL, start_new_session=True)
                 for program in ("epmd", os.environ["ASTERISM_RABBITMQ"])]
    try:
        wait_until(RabbitMq().has_started, 180, "RabbitMQ")
        yield RabbitMq()
    finally:
        for process in processes:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def outcome(call):
    """The result, or how the broker has refused it."""
    try:
        return call()
    except pika.exceptions.ChannelClosedByBroker as closed:
        return closed.reply_code
    except (pika.exceptions.NackError, pika.exceptions.UnroutableError) as refused:
        return type(refused).__name__


def described(method, properties, body):
    """Without the times of deaths, and the headers x-last-death-… of RabbitMQ 3.13."""
    headers = {name: value for name, value in (properties.headers or {}).items() if not name.startswith("x-last-death")}
    for death in headers.get("x-death", []):
        del death["time"]
    return body, method.exchange, method.routing_key, method.redelivered, properties.priority, headers


def shop(broker):
    """A program that depends on each part of the definitions. Returns what it has seen."""
    def channel_of(user):
        channel = connect(broker, virtual_host="shop", credentials=pika.PlainCredentials(user, f"of {user}")).channel()
        channel.confirm_delivery()
        return channel

    ada, seen = channel_of("ada"), []
    for number in range(4):
        ada.basic_publish("orders", "paid", str(number))
    seen += [described(*next_message(ada, "dead")) for _ in range(2)] + bodies(ada, "short-paid")
    ada.basic_publish("orders", "unknown", "astray", mandatory=True)
    seen.append(described(*next_message(ada, "dead")))

    ada.basic_publish("", "careful", "poison")
    for _ in range(3):
        method, properties, _ = next_message(ada, "careful", auto_ack=False)
        seen.append((method.redelivered, (properties.headers or {}).get("x-delivery-count", 0)))
        ada.basic_reject(method.delivery_tag)
    seen.append(next_message(ada, "dead")[1].headers["x-first-death-reason"])
    seen += [outcome(lambda: ada.basic_publish("", "mirrored", "x")) for _ in range(2)]

    for number in range(200):
        ada.basic_publish("spread", str(number % 50), str(number % 50))
    first, second = bodies(ada, "part1"), bodies(ada, "part2")
    seen.append((len(first + second), bool(first and second), set(first) & set(second)))

    for call in (lambda till: till.basic_publish("orders", "paid", "x"), lambda till: till.basic_publish("spread", "", "x"),
                 lambda till: till.basic_publish("", "dead", "x"), lambda till: till.basic_get("short-paid")[2],
                 lambda till: till.queue_declare("till-1").method.queue, lambda till: till.queue_declare("other")):
        seen.append(outcome(lambda: call(channel_of("till"))))
    return seen


def test_an_exported_file_is_imported_unedited(rabbitmq, tmp_path):
    def put(kind, name, **body):
        rabbitmq.api("PUT", kind, "shop", name, body=body)

    rabbitmq.api("PUT", "vhosts", "shop")
    for user, patterns in ("ada", [".*"] * 3), ("till", ["^till-", "^(?!amq\\.|spread).*", ""]):
        rabbitmq.api("PUT", "users", user, body={"password": f"of {user}", "tags": "administrator"})
        put("permissions", user, **dict(zip(("configure", "write", "read"), patterns)))
    for name, kind in ("orders", "topic"), ("lost", "fanout"), ("spread", "x-consistent-hash"):
        put("exchanges", name, type=kind, durable=True)
    for name in "short-paid", "dead", "part1", "part2", "mirrored":
        put("queues", name, durable=True)
    put("queues", "careful", durable=True, arguments={"x-queue-type": "quorum"})
    for exchange, queue, key in (("orders", "short-paid", "paid"), ("lost", "dead", ""), ("spread", "part1", "1"),
                                 ("spread", "part2", "2")):
        rabbitmq.api("POST", "bindings", "shop", "e", exchange, "q", queue, body={"routing_key": key})
    put("policies", "short", pattern="^short-", priority=1, definition={"max-length": 2, "dead-letter-exchange": "lost"})
    put("policies", "limit", pattern="", priority=5, definition={"delivery-limit": 2, "dead-letter-exchange": "lost"},
        **{"apply-to": "queues"})
    put("policies", "mirror", pattern="^(mirrored|careful)$", priority=9,
        definition={"ha-mode": "all", "max-length": 1, "overflow": "reject-publish"})
    put("policies", "astray", pattern="^orders$", definition={"alternate-exchange": "lost"}, **{"apply-to": "exchanges"})
    file, password = tmp_path / "definitions.json", tmp_path / "password"
    file.write_bytes(rabbitmq.api("GET", "definitions").content)
    password.write_text("long enough\n")

    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET, authentication=True, admin_password_file=password) as cluster:
        done = command("queue", "import", file, "--data", cluster.data)
        assert done.returncode == 0, done.stderr
        assert shop(cluster) == shop(rabbitmq)


def test_backlogs_move_out_and_in_again(rabbitmq, tmp_path):
    broker = f"amqp://127.0.0.1:{AMQP_PORT}", "--management", f"http://127.0.0.1:{HTTP_PORT}", "--vhost", "moved"
    kinds = {"classic": {"x-max-length": 600}, "quorum": {"x-queue-type": "quorum"},
             "single": {"x-queue-type": "quorum", "x-single-active-consumer": True}}
    sent = [os.urandom(1 << 20)] + [b"%d" % number for number in range(599)]
    with Cluster(tmp_path / "old", nodes=1, port_offset=OTHER_PORT_OFFSET) as old:
        api(old, "PUT", "vhosts", "moved")
        queue_command(old, "policy", "set", "spare", "", "--fallback", "delivery-limit=1", "--vhost", "moved")
        channel = confirming(old, virtual_host="moved")
        channel.exchange_declare("all", "fanout", durable=True)
        for queue, arguments in kinds.items():
            channel.queue_declare(queue, durable=True, arguments=arguments)
            channel.queue_bind(queue, "all")
        for body in sent:
            channel.basic_publish("all", "key", body, pika.BasicProperties(user_id="ada", type="t", headers={"n": [1]}))
        assert queue_command(old, "export", *broker)[-1]["moved"] == 1800
        channel.basic_publish("", "classic", "one too many")
        assert "max-length of 600" in command("queue", "export", *broker, "--data", old.data).stdout
    assert rabbitmq.api("GET", "policies", "moved").json() == []

    with Cluster(tmp_path / "new", nodes=1, port_offset=OTHER_PORT_OFFSET) as new:
        assert queue_command(new, "import", *broker)[-1]["moved"] == 1800
        here, there = confirming(new, virtual_host="moved"), confirming(rabbitmq, virtual_host="moved")
        for queue in kinds:
            _, properties, first = next_message(here, queue)
            assert [first] + bodies(here, queue) == sent and ready(there, queue) == 0
            assert properties == pika.BasicProperties(type="t", headers={
                "n": [1], "x-moved-user-id": "ada", "x-moved-exchange": "all", "x-moved-routing-key": "key"})
        here.basic_publish("all", "", "is routed", mandatory=True)


class Side:
    """One client in a new virtual host. A channel that the broker closes is opened again."""

    def __init__(self, broker, vhost):
        self.connection = connect(broker, virtual_host=vhost)
        self.refused = set()  # the bodies of transactions that failed
        self.open()
        self.channel.exchange_declare("dead", "fanout")
        self.channel.queue_declare("dead")
        self.channel.queue_bind("dead", "dead")

    def open(self):
        self.channel = self.connection.channel()
        self.channel.confirm_delivery()

    def run(self, name, arguments):
        result = outcome(lambda: getattr(self, name)(**arguments) if hasattr(self, name) else self.call(name, arguments))
        if self.channel.is_closed:
            self.open()
        return result

    def call(self, name, arguments):
        answer = getattr(self.channel, name)(**arguments)
        if name in ("basic_ack", "basic_nack", "basic_reject"):
            self.channel.basic_qos()  # they have no answer but a refusal
        return vars(answer.method) if answer else None

    def get(self, queue, auto_ack):
        method, properties, body = self.channel.basic_get(queue, auto_ack)
        return method and (method.delivery_tag, method.message_count, described(method, properties, body))

    def consume(self, queue, prefetch):
        """On a channel of its own: takes what the prefetch allows, acknowledges the first, and closes."""
        wanted, got = min(prefetch, ready(self.channel, queue)), []
        with self.connection.channel() as channel:
            channel.basic_qos(prefetch_count=prefetch)
            tag = channel.basic_consume(queue, lambda _, *delivery: got.append(described(*delivery)))
            wait_until(lambda: self.connection.process_data_events() or len(got) >= wanted, 30, "the deliveries", every=0.001)
            channel.basic_cancel(tag)
            if got:
                channel.basic_ack(1)
        return got

    def transaction(self, messages, commits):
        """After a refusal RabbitMQ keeps the messages that had room, and Asterism none."""
        result = outcome(lambda: self.publish_together(messages, commits))
        if result == 406:
            self.refused.add(messages[0][1])
            self.channel.queue_purge(messages[0][0])
        return result

    def publish_together(self, messages, commits):
        with self.connection.channel() as channel:
            channel.tx_select()
            for queue, body in messages:
                channel.basic_publish("", queue, body)
            channel.tx_commit() if commits else channel.tx_rollback()

    def reopen(self):
        self.channel.close()

    def dead_letters(self):
        letters = iter(lambda: self.channel.basic_get("dead", True), (None, None, None))
        return [json.dumps(described(*each), sort_keys=True, default=repr) for each in letters
                if each[2].decode() not in self.refused]


class Operations:
    """Names are few, so that operations meet. Each name has usual properties, and now and then a declaration differs."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.published = self.tags = 0
        self.queues = {f"q{number}": self.queue_properties() for number in range(4)}
        self.exchanges = {f"e{number}": self.exchange_properties() for number in range(4)}

    def pick(self, *choices):
        return self.random.choice(choices)

    def chance(self, share):
        return self.random.random() < share

    def some(self, **choices):
        return {name.replace("_", "-"): self.pick(*values) for name, values in choices.items() if self.chance(0.4)}

    def queue_properties(self):
        arguments = self.some(x_max_length=(0, 3, 8), x_max_priority=(2, 5), x_dead_letter_exchange=("dead", "missing"),
                              x_overflow=("drop-head", "reject-publish", "reject-publish-dlx"), x_message_ttl=(3_600_000,))
        return {"durable": self.chance(0.5), "exclusive": self.chance(0.2), "auto_delete": self.chance(0.15),
                "arguments": arguments}

    def exchange_properties(self):
        return {"exchange_type": self.pick("direct", "fanout", "topic", "headers"), "auto_delete": self.chance(0.2),
                "internal": self.chance(0.1), "arguments": self.some(alternate_exchange=("e0", "amq.fanout"))}

    def key(self, *words):
        return ".".join(self.pick("a", "b", *words) for _ in range(self.pick(0, 1, 1, 2, 3)))

    def message(self, exchange, queue):
        self.published += 1
        headers = self.some(size=(1, 2), colour=("red", "blue"))
        if self.chance(0.1):
            headers[self.pick("CC", "BCC")] = [self.key(), self.pick(*self.queues)]
        return {"exchange": exchange, "routing_key": self.key() if exchange else queue, "body": str(self.published),
                "mandatory": self.chance(0.5),
                "properties": pika.BasicProperties(headers=headers, priority=self.pick(None, 1, 9))}

    def next(self):
        queue, exchange = self.pick(*self.queues), self.pick(*self.exchanges)
        source = self.pick(exchange, exchange, exchange, "amq.topic", "amq.fanout", "")
        binding = {"routing_key": self.pick("a", "#", self.key("*", "#")),
                   "arguments": self.some(x_match=("all", "any"), size=(1, 2)) if self.chance(0.4) else {}}
        tag = {"delivery_tag": self.random.randint(max(self.tags - 1, 1), max(self.tags, 1))}
        weighted = [
            (8, "queue_declare", {"queue": queue, "passive": self.chance(0.2),
                                  **(self.queues[queue] if self.chance(0.9) else self.queue_properties())}),
            (6, "exchange_declare", {"exchange": exchange, "passive": self.chance(0.1),
                                     **(self.exchanges[exchange] if self.chance(0.9) else self.exchange_properties())}),
            (8, "queue_bind", {"queue": queue, "exchange": source, **binding}),
            (3, "queue_unbind", {"queue": queue, "exchange": source, **binding}),
            (2, "exchange_bind", {"destination": self.pick(*self.exchanges), "source": source, **binding}),
            (1, "exchange_unbind", {"destination": self.pick(*self.exchanges), "source": source, **binding}),
            (1, "queue_delete", {"queue": queue, "if_empty": self.chance(0.5)}),
            (1, "exchange_delete", {"exchange": source, "if_unused": self.chance(0.5)}),
            (1, "queue_purge", {"queue": queue}),
            (30, "basic_publish", self.message(self.pick(source, ""), queue)),
            (2, "transaction", {"messages": [(self.pick(*self.queues), f"t{self.published}")] * 2, "commits": self.chance(0.7)}),
            (20, "get", {"queue": queue, "auto_ack": self.chance(0.2)}),
            (2, "consume", {"queue": queue, "prefetch": self.pick(1, 3)}),
            (3, "basic_ack", {**tag, "multiple": self.chance(0.3)}),
            (3, "basic_nack", {**tag, "multiple": self.chance(0.3), "requeue": self.chance(0.5)}),
            (2, "basic_reject", {**tag, "requeue": self.chance(0.5)}),
            (1, "basic_recover", {"requeue": True}),
            (1, "reopen", {})]
        return self.random.choices(weighted, [each[0] for each in weighted])[0][1:]


@pytest.mark.parametrize("seed", range(FIRST, FIRST + SEEDS))
def test_random_operations_have_the_same_results(rabbitmq, cluster, seed):
    vhost = f"random{seed}"
    rabbitmq.api("PUT", "vhosts", vhost)
    assert api(cluster, "PUT", "vhosts", vhost).ok
    theirs, ours, operations, history = Side(rabbitmq, vhost), Side(cluster, vhost), Operations(seed), []
    for _ in range(OPERATIONS):
        name, arguments = operations.next()
        channel = theirs.channel
        wanted = theirs.run(name, arguments)
        history.append(f"{name} {arguments}: {wanted}")
        assert ours.run(name, arguments) == wanted, "\n".join(history[-40:])
        if theirs.channel is not channel:
            operations.tags = 0
        elif name == "get" and wanted:
            operations.tags = wanted[0]
    letters = [], []  # those of different queues have no order

    def have_the_same_dead_letters():
        for side, found in zip((theirs, ours), letters):
            found += side.dead_letters()
        return sorted(letters[0]) == sorted(letters[1])

    with contextlib.suppress(AssertionError):
        wait_until(have_the_same_dead_letters, 10, "the dead letters")
    assert sorted(letters[1]) == sorted(letters[0])
    for side in theirs, ours:
        side.connection.close()
