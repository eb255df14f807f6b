"""Share groups (KIP-932). Debian's clients lack them, so the members here speak the protocol on the wire.
tests/extra/test_share_consumers.py runs real ones."""

import collections
import json
import socket
import struct
import urllib.request

import confluent_kafka

from cluster import OTHER_PORT_OFFSET, Cluster, command, metric_sum, wait_until
from kafka_clients import SASL_AUTHENTICATE, SASL_HANDSHAKE, Confluent, ask, bootstrap, text
from test_assigned_groups import (END, INCREMENTAL_ALTER_CONFIGS, LOADING, NOT_COORDINATOR, TOPIC_FORBIDDEN,
                                  Reader, array, ask_coordinator, compact, coordinator, int32, login_at, rows)

HEARTBEAT, FETCH, ACKNOWLEDGE = 76, 78, 79
ACCEPT, RELEASE, REJECT = 1, 2, 3
NOT_LEADER, GROUP_FORBIDDEN = 6, 30


def configure(cluster, group, **settings):
    """Sets the group's settings share.NAME, and lets it begin at the start."""
    values = [compact("share." + name.replace("_", ".")) + b"\0" + compact(str(value)) + END
              for name, value in {"auto_offset_reset": "earliest", **settings}.items()]
    request = array([bytes([32]) + compact(group) + array(values) + END]) + b"\0" + END
    for node in range(len(cluster.nodes)):  # each has them when it answers
        assert ask(cluster, INCREMENTAL_ALTER_CONFIGS, 1, request, True, node, login_at(cluster))[5:7] == b"\0\0"


class Sharer:
    """A member that fetches partition 0 of one topic, from whichever node leads it."""

    def __init__(self, cluster, group, name, topic):
        self.cluster, self.names, self.topic = cluster, compact(group) + compact(name), topic
        self.group, self.node, self.connection, self.topic_id = group, 0, None, None

    def heartbeat(self, epoch=0):
        """The error's code."""
        while True:
            request = self.names + int32(epoch) + compact(None) + array([compact(self.topic)]) + END
            answer = ask_coordinator(self.cluster, self.group, HEARTBEAT, 1, request)
            _, error = answer.number("i"), answer.number("h")
            if error not in (LOADING, NOT_COORDINATOR):
                break
        answer.text(), answer.text(), answer.read(8)
        if answer.number("b") > 0 and answer.number("b") > 1:
            self.topic_id = answer.read(16)
        return error

    def join(self):
        wait_until(lambda: self.heartbeat() == 0 and self.topic_id, 20, "an assignment")
        return self

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def exchange(self, api, version, body, end=END):
        request = struct.pack(">hhih", api, version, 7, -1) + end + body
        self.connection.sendall(int32(len(request)) + request)
        with self.connection.makefile("rb") as answers:
            size = answers.read(4)
            if not size:
                raise ConnectionResetError()
            return Reader(answers.read(struct.unpack(">i", size)[0])[4 + len(end):])

    def ask(self, api, options, acknowledged, more):
        """The error, and the rest of the partition's answer. After an error the next request goes to another node."""
        try:
            if not self.connection:
                host, port = bootstrap(self.cluster, self.node).rsplit(":", 1)
                self.connection, self.epoch = socket.create_connection((host, int(port)), 30), 0
                if login := login_at(self.cluster):
                    plain = "\0".join(["", *login]).encode()
                    self.exchange(SASL_HANDSHAKE, 1, text(b"PLAIN"), b"")
                    self.exchange(SASL_AUTHENTICATE, 0, int32(len(plain)) + plain, b"")
            ranges = [struct.pack(">qq", offset, offset) + array([bytes([kind])]) + END for offset, kind in acknowledged]
            topics = array([self.topic_id + array([int32(0) + array(ranges) + END]) + END])
            answer = self.exchange(api, 2, self.names + int32(self.epoch) + options + topics + more + END)
            self.epoch += 1
            _, error, _, _ = answer.number("i"), answer.number("h"), answer.text(), answer.number("i")
            if error == 0 and answer.number("b") == 1:
                return 0, None
            if error == 0:
                answer.read(16 + 1 + 4)
                error, _ = answer.number("h"), answer.text()
        except OSError:
            error, answer = NOT_LEADER, None
        if error:
            self.close()
            self.node = (self.node + 1) % len(self.cluster.nodes)
        return error, answer

    def try_fetch(self, count):
        """The error, and the delivery count of each offset."""
        error, answer = self.ask(FETCH, struct.pack(">5ibb", 200, 1, 1 << 20, count, count, 1, 0), [], array([]))
        if error or not answer:
            return error, {}
        answer.number("h"), answer.text(), answer.read(9)
        size, shift = 0, 0
        while (byte := answer.number("B")) >= 128:
            size, shift = size | (byte - 128) << shift, shift + 7
        answer.read((size | byte << shift) - 1)
        ranges = [struct.unpack(">qqh", answer.read(18)) for _ in answer.structs()]
        return 0, {offset: deliveries for first, last, deliveries in ranges for offset in range(first, last + 1)}

    def fetch(self, count):
        return wait_until(lambda: self.try_fetch(count)[1], 30, "records")

    def acknowledge(self, kinds):
        """Whether it has succeeded."""
        return self.ask(ACKNOWLEDGE, b"\0", sorted(kinds.items()), b"")[0] == 0


def progress(cluster, group):
    return [(row["start"], row["lag"]) for row in rows(cluster, "show", group)]


def test_each_record_is_done_once_while_nodes_are_killed(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        client = Confluent(bootstrap(cluster))
        client.create("tasks", 1)
        client.produce("tasks", [b"task"] * 600, 1)
        configure(cluster, "workers", delivery_count_limit=10)
        members = [Sharer(cluster, "workers", name, "tasks").join() for name in "ab"]
        deliveries, done, poisoned = collections.defaultdict(list), set(), {7, 300}

        def work():
            """Each member gets records before any is acknowledged."""
            for member, got in [(member, member.try_fetch(10)[1]) for member in members]:
                assert not done & got.keys()
                for offset, count in got.items():
                    deliveries[offset].append(count)
                if got and member.acknowledge({offset: RELEASE if offset in poisoned else ACCEPT for offset in got}):
                    done.update(got.keys() - poisoned)

        def work_until(count):
            wait_until(lambda: work() or len(done) >= count, 60, f"{count} records", every=0)

        for turn, victim in enumerate(["leader", "coordinator", "all"]):
            work_until(100 + 150 * turn)
            held = members[0].fetch(10)
            for offset, count in held.items():
                deliveries[offset].append(count)
            killed = {"leader": [members[0].node], "coordinator": [coordinator(cluster, "workers")], "all": range(3)}[victim]
            for node in killed:
                cluster.kill(node)
            members[0].close()
            if victim != "all":
                work_until(200 + 150 * turn)
            for node in killed:
                cluster.start(node)
        wait_until(lambda: work() or (len(deliveries) == 600 and progress(cluster, "workers") == [(600, 0)]), 60, "the end")
        assert all(counts == sorted(set(counts)) for counts in deliveries.values())
        assert [deliveries[offset][-1] for offset in poisoned] == [10, 10]
        assert len(done) >= 598 - 3 * 20  # the others have lost the answer to their acknowledgement
        wait_until(lambda: command("verify", "--data", cluster.data).returncode == 0, 30, "equal replicas")


def test_a_member_needs_select_on_the_group_and_the_topic(tmp_path):
    password, secret = "a long password", tmp_path / "password"
    secret.write_text(password + "\n")
    with Cluster(tmp_path / "data", nodes=1, authentication=True, admin_password_file=secret) as cluster:
        def user(*arguments):
            done = command("user", *arguments, "--data", cluster.data, "--login-file", secret)
            assert done.returncode == 0, done.stderr

        producer = confluent_kafka.Producer({
            "bootstrap.servers": bootstrap(cluster), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.username": "admin", "sasl.password": password})
        producer.produce("closed", b"secret")
        assert producer.flush(20) == 0
        user("add", "ada", "--password-file", secret)
        cluster.login = "admin", password
        configure(cluster, "hers")
        cluster.login = "ada", password
        member = Sharer(cluster, "hers", "a", "closed")
        user("grant", "ada", "select", "--on", "group hers")
        assert member.heartbeat() == TOPIC_FORBIDDEN
        user("grant", "ada", "describe", "--on", "topic closed")
        assert member.join().try_fetch(1) == (TOPIC_FORBIDDEN, {})
        user("grant", "ada", "select", "--on", "topic closed")
        assert member.fetch(1) == {0: 1}
        user("revoke", "ada", "select", "--on", "group hers")
        assert member.try_fetch(1) == (GROUP_FORBIDDEN, {})


def test_commands_console_and_backups(cluster, tmp_path):
    client = Confluent(bootstrap(cluster))
    client.create("mail", 1)
    client.produce("mail", [b"letter"] * 10, 1)
    configure(cluster, "clerks")
    member = Sharer(cluster, "clerks", "a", "mail").join()
    assert member.fetch(5) == dict.fromkeys(range(5), 1)
    assert member.acknowledge({0: ACCEPT, 2: REJECT, 3: ACCEPT})
    assert {"group": "clerks", "state": "Stable", "type": "share"} in rows(cluster, "list")
    assert rows(cluster, "show", "clerks") == [{"topic": "mail", "partition": 0, "start": 1, "lag": 7, "members": 1}]
    with urllib.request.urlopen("http://{address}:{http}/log".format(**cluster.nodes[0]), timeout=30) as page:
        assert json.load(page)["groups"] == [
            {"name": "clerks", "share": True, "state": "Stable", "members": 1, "topics": ["mail"], "lag": 7}]
    assert "has members" in command("group", "reset", "clerks", "mail", "--to", "8", "--data", cluster.data).stderr
    assert command("backup", tmp_path / "saved", "--data", cluster.data).returncode == 0
    with Cluster(tmp_path / "other", 1, OTHER_PORT_OFFSET) as other:
        assert command("restore", tmp_path / "saved", "--data", other.data).returncode == 0
        assert {"group": "clerks", "state": "Empty", "type": "share"} in rows(other, "list")
        assert Sharer(other, "clerks", "b", "mail").join().fetch(4) == {1: 2, 4: 2, 5: 1, 6: 1}
    assert member.heartbeat(-1) == 0
    rows(cluster, "reset", "clerks", "mail", "--to", "8")
    assert Sharer(cluster, "clerks", "c", "mail").join().fetch(10) == {8: 1, 9: 1}
    assert Sharer(cluster, "clerks", "c", "mail").heartbeat(-1) == 0
    rows(cluster, "delete", "clerks")
    assert rows(cluster, "list") == []


def test_a_released_record_goes_to_a_member_that_has_not_released_it(cluster):
    client = Confluent(bootstrap(cluster))
    client.create("picky", 1)
    client.produce("picky", [b"task"], 1)
    configure(cluster, "choosers", delivery_count_limit=4)
    a, b, c = (Sharer(cluster, "choosers", name, "picky").join() for name in "abc")
    assert a.fetch(1) == {0: 1}
    for member in b, c:
        wait_until(lambda: member.try_fetch(1) == (0, {}), 20, "a session at the leader")
    assert a.acknowledge({0: RELEASE}) and a.try_fetch(1) == (0, {})
    assert b.fetch(1) == {0: 2}
    assert b.acknowledge({0: RELEASE}) and a.try_fetch(1) == b.try_fetch(1) == (0, {})
    assert c.fetch(1) == {0: 3}
    assert c.acknowledge({0: RELEASE}) and c.try_fetch(1) == (0, {0: 4})  # all have released it
    assert c.acknowledge({0: RELEASE})
    assert metric_sum(cluster.nodes[c.node], "asterism_log_share_records_given_up_total") == 1
    wait_until(lambda: "has given up offset 0 of picky-0 after 4 deliveries" in cluster.log(c.node), 10, "the log")
    for member in a, b, c:
        member.close()
