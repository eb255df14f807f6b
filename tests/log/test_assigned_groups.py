"""Groups whose partitions the broker assigns (KIP-848). Debian's clients lack that protocol, so its members here speak
it on the wire, beside Debian's classic consumers. tests/extra/test_kafka_tools.py runs real ones."""

import io
import json
import struct
import urllib.request

import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from kafka_clients import Confluent, Member, Python, ask, bootstrap, text

pytestmark = pytest.mark.long(seconds=20)

OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR, LEAVE_GROUP, DELETE_GROUPS, OFFSET_DELETE = 8, 9, 10, 13, 42, 47
INCREMENTAL_ALTER_CONFIGS, HEARTBEAT, DESCRIBE = 44, 68, 69
LOADING, NOT_COORDINATOR, UNKNOWN_MEMBER, TOPIC_FORBIDDEN, UNSUPPORTED_VERSION = 14, 16, 25, 29, 35
NON_EMPTY_GROUP, GROUP_NOT_FOUND, SUBSCRIBED, STALE_EPOCH, INVALID_REGEX = 68, 69, 86, 113, 128
END = b"\0"  # of a struct without tagged fields


def compact(value):
    return b"\0" if value is None else bytes([len(value) + 1]) + value.encode()


def array(items):
    return b"\0" if items is None else bytes([len(items) + 1]) + b"".join(items)


def int32(value):
    return struct.pack(">i", value)


class Reader(io.BytesIO):
    """Of a flexible version. Lengths are below 127."""

    def number(self, form):
        return struct.unpack(">" + form, self.read(struct.calcsize(form)))[0]

    def text(self):
        length = self.number("b") - 1
        return None if length < 0 else self.read(length).decode()

    def numbers(self):
        return [self.number("i") for _ in range(self.number("b") - 1)]

    def structs(self):
        for _ in range(self.number("b") - 1):
            yield
            assert self.read(1) == END


def login_at(cluster):
    return getattr(cluster, "login", None)


def coordinator(cluster, group):
    """Its index among the nodes; none while there is none."""
    for node in range(len(cluster.nodes)):
        try:
            answer = ask(cluster, FIND_COORDINATOR, 0, text(group.encode()), node=node, login=login_at(cluster))
        except OSError:
            continue  # the node was killed
        error, _, length = struct.unpack_from(">hih", answer)
        return None if error else cluster.addresses().index(answer[8:8 + length].decode())


def ask_coordinator(cluster, group, api, version, body, tagged=True):
    node = wait_until(lambda: (found := coordinator(cluster, group)) is not None and [found], 20, "a coordinator")[0]
    return Reader(ask(cluster, api, version, body, tagged, node, login_at(cluster)))


class Assigned:
    """A member of the new protocol. It reads what it is told from one heartbeat to the next."""

    def __init__(self, cluster, group, name, topics=None, regex=None):
        self.cluster, self.group, self.name, self.topics, self.regex = cluster, group, name, topics, regex
        self.epoch, self.owned = 0, {}
        self.losses = 0

    @property
    def assigned(self):
        return {index for indexes in self.owned.values() for index in indexes}

    def send(self):
        owned = [topic + array([int32(index) for index in indexes]) + END for topic, indexes in self.owned.items()]
        answer = ask_coordinator(self.cluster, self.group, HEARTBEAT, 1, b"".join([
            compact(self.group), compact(self.name), int32(self.epoch), compact(None), compact(None), int32(30_000),
            array(self.topics and [compact(topic) for topic in self.topics]), compact(self.regex), compact(None),
            array(owned), END]))
        _, error, _, _ = answer.number("i"), answer.number("h"), answer.text(), answer.text()  # throttle, message, id
        epoch, self.interval_ms = answer.number("i"), answer.number("i")
        if error:
            return error
        self.epoch = epoch
        if answer.number("b") > 0:
            before = self.assigned
            self.owned = {answer.read(16): answer.numbers() for _ in answer.structs()}
            self.losses += not before <= self.assigned
        return 0

    def beat(self):
        """Whether a coordinator has answered."""
        try:
            error = self.send()
        except OSError:
            return False
        assert error in (0, LOADING, NOT_COORDINATOR)
        return error == 0

    def leave(self):
        self.epoch, self.owned = -1, {}
        wait_until(self.beat, 20, "the member to leave")

    def commit(self, topic, partition, offset, epoch=None, version=9):
        partitions = array([struct.pack(">iqi", partition, offset, -1) + compact("") + END])
        answer = ask_coordinator(self.cluster, self.group, OFFSET_COMMIT, version, b"".join([
            compact(self.group), int32(epoch or self.epoch), compact(self.name), compact(None),
            array([compact(topic) + partitions + END]), END]))
        return struct.unpack(">h", answer.read()[-5:-3])[0]

    def committed(self, topic, partition, epoch=None):
        """The error and the offset."""
        group = compact(self.group) + compact(self.name) + int32(epoch or self.epoch)
        group += array([compact(topic) + array([int32(partition)]) + END]) + END
        answer = ask_coordinator(self.cluster, self.group, OFFSET_FETCH, 9, array([group]) + b"\0" + END).read()
        offset = answer.index(compact(topic), 6 + len(self.group)) + len(topic) + 6
        return struct.unpack(">h", answer[-4:-2])[0], struct.unpack_from(">q", answer, offset)[0]


def describe(cluster, group):
    """The error, the state, and each member's type and partitions."""
    answer = ask_coordinator(cluster, group, DESCRIBE, 1, array([compact(group)]) + b"\0" + END)
    answer.read(5)
    error, _, _, state = answer.number("h"), answer.text(), answer.text(), answer.text()  # message and id between them
    answer.read(8), answer.text()  # epochs and assignor
    members = []
    for _ in answer.structs():
        answer.text(), answer.text(), answer.text(), answer.number("i")  # id, instance, rack, epoch
        answer.text(), answer.text()  # client and host
        [answer.text() for _ in range(answer.number("b") - 1)], answer.text()  # topics and pattern
        assignments = []
        for _ in ("assigned", "target"):
            assignments.append({(answer.read(16), answer.text())[1]: answer.numbers() for _ in answer.structs()})
            assert answer.read(1) == END
        members.append((answer.number("b"), assignments[0]))
    return error, state, members


def share(members, partitions):
    """Waits until the members have all partitions in equal parts."""
    def have_shares():
        for member in members:
            if isinstance(member, Assigned):
                member.beat()
        shares = [member.assigned for member in members if isinstance(member, Assigned)]
        assert sum(map(len, shares)) == len(set().union(*shares)), "a partition has two owners"
        shares = [member.assigned for member in members]
        return all(len(each) == partitions // len(members) for each in shares) and len(set().union(*shares)) == partitions
    wait_until(have_shares, 40, f"{len(members)} members to share {partitions} partitions")


def rows(cluster, *arguments):
    done = command("group", *arguments, "--json", "--data", cluster.data)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


@pytest.fixture
def client(cluster):
    return Confluent(bootstrap(cluster))


def test_offsets_need_the_epoch_of_their_member(cluster, client):
    client.create("epochs", 2)
    first, second = (Assigned(cluster, "committers", name, ["epochs"]) for name in "ab")
    share([first], 2)
    earlier = first.epoch
    share([first, second], 2)
    (kept,), (moved,) = first.assigned, second.assigned
    assert first.commit("epochs", kept, 3, earlier) == 0
    assert first.commit("epochs", moved, 3, earlier) == STALE_EPOCH
    assert first.commit("epochs", kept, 4, version=8) == UNSUPPORTED_VERSION
    assert first.committed("epochs", kept, earlier)[0] == STALE_EPOCH
    assert first.committed("epochs", kept) == (0, 3)


def test_a_regex_follows_topics_that_come_grow_and_go(cluster, client):
    assert Assigned(cluster, "watchers", "bad", regex="(").send() == INVALID_REGEX
    member = Assigned(cluster, "watchers", "a", regex=r"seen-\d+")
    share([member], 0)
    client.create("seen-1", 2)
    share([member], 2)
    client.extend("seen-1", 3)
    share([member], 3)
    client.delete("seen-1")
    share([member], 0)


def test_administrators_see_and_change_such_a_group(cluster, client):
    client.create("shown", 2)
    member = Assigned(cluster, "viewed", "a", ["shown"])
    share([member], 2)
    assert member.commit("shown", 0, 0) == 0
    assert describe(cluster, "viewed") == (0, "Stable", [(1, {"shown": [0, 1]})])
    assert {"group": "viewed", "state": "Stable", "type": "consumer"} in rows(cluster, "list")
    assert [(row["partition"], bool(row["reader"])) for row in rows(cluster, "show", "viewed")] == [(0, True), (1, True)]
    with urllib.request.urlopen("http://{address}:{http}/log".format(**cluster.nodes[0]), timeout=30) as page:
        assert {"name": "viewed", "state": "Stable", "members": 1, "topics": ["shown"], "lag": 0} in json.load(page)["groups"]

    def last_error(api, version, body):
        return struct.unpack(">h", ask_coordinator(cluster, "viewed", api, version, body, False).read()[-2:])[0]

    group = text(b"viewed")
    assert last_error(DELETE_GROUPS, 0, int32(1) + group) == NON_EMPTY_GROUP
    assert last_error(OFFSET_DELETE, 0, group + int32(1) + text(b"shown") + int32(1) + int32(0)) == SUBSCRIBED
    assert last_error(LEAVE_GROUP, 3, group + int32(1) + text(b"a") + b"\xff\xff") == 0
    assert member.send() == UNKNOWN_MEMBER
    wait_until(lambda: {"group": "viewed", "state": "Empty", "type": "consumer"} in rows(cluster, "list"), 10, "no members")
    rows(cluster, "reset", "viewed", "shown", "--to", "end")
    assert last_error(DELETE_GROUPS, 0, int32(1) + group) == 0
    assert describe(cluster, "viewed")[0] == GROUP_NOT_FOUND


@pytest.mark.parametrize("kind", ["eager", "cooperative", "python"])
def test_classic_consumers_go_on_while_their_group_converts_and_converts_back(cluster, client, kind):
    name = f"mixed-{kind}"
    client.create(name, 6)
    if kind == "cooperative":
        client.options = {"partition.assignment.strategy": "cooperative-sticky"}
    consumers = Python(bootstrap(cluster)) if kind == "python" else client
    classic = [Member(consumers, name, name)]
    share(classic, 6)
    new = Assigned(cluster, name, "new", [name])
    share([*classic, new], 6)
    classic.append(Member(consumers, name, name))
    share([*classic, new], 6)
    assert sorted(member_type for member_type, _ in describe(cluster, name)[2]) == [0, 0, 1]
    client.produce(name, [b"%d" % i for i in range(60)], 6)
    wait_until(lambda: new.beat() and sum(len(member.received) for member in classic) >= 40, 20, "their records")
    new.leave()
    share(classic, 6)
    assert describe(cluster, name)[0] == GROUP_NOT_FOUND
    wait_until(lambda: len({value for member in classic for _, _, value in member.received}) == 60, 20, "all records")
    for member in classic:
        member.stop()
    successor = Assigned(cluster, name, "last", [name])
    share([successor], 6)
    assert [successor.committed(name, partition) for partition in range(6)] == [(0, 10)] * 6


def test_members_keep_partitions_and_epochs_when_their_coordinator_is_killed(cluster, client):
    """Last, since the node takes its groups back some time after its start."""
    client.create("kept", 6)
    members = [Assigned(cluster, "keepers", name, ["kept"]) for name in "abc"]
    share(members, 6)
    wait_until(lambda: all([member.beat() for member in members]) and describe(cluster, "keepers")[1] == "Stable", 20,
               "a stable group")
    first, partition = members[0], min(members[0].assigned)
    assert first.commit("kept", partition, 7) == 0
    before = [(member.epoch, member.owned, member.losses) for member in members]
    victim = coordinator(cluster, "keepers")
    cluster.kill(victim)
    for member in members:
        wait_until(member.beat, 30, "the next coordinator")
    assert [(member.epoch, member.owned, member.losses) for member in members] == before
    assert first.committed("kept", partition) == (0, 7)
    members.pop().leave()
    share(members, 6)
    cluster.start(victim)


def test_the_settings_of_a_group_reach_its_members_and_are_in_backups(cluster, tmp_path):
    def configure(name, value):
        """The error's code. None deletes the setting."""
        setting = compact(name) + bytes([value is None]) + compact(value) + END
        resource = bytes([32]) + compact("tuned") + array([setting]) + END
        return struct.unpack_from(">h", ask(cluster, INCREMENTAL_ALTER_CONFIGS, 1, array([resource]) + b"\0" + END, True), 5)[0]

    member, interval = Assigned(cluster, "tuned", "one", ["tuned"]), "consumer.heartbeat.interval.ms"
    invalid_config = 40
    assert [configure(interval, "50000"), configure("other", "1"), configure(interval, "700")] == [invalid_config] * 2 + [0]
    wait_until(lambda: member.beat() and member.interval_ms == 700, 20, "the interval")
    member.leave()
    assert command("backup", tmp_path / "saved", "--data", cluster.data).returncode == 0
    assert configure(interval, None) == 0
    member = Assigned(cluster, "tuned", "two", ["tuned"])
    wait_until(lambda: member.beat() and member.interval_ms == 2000, 20, "the default")
    member.leave()
    with Cluster(tmp_path / "other", 1, OTHER_PORT_OFFSET) as other:
        assert command("restore", tmp_path / "saved", "--data", other.data).returncode == 0
        member = Assigned(other, "tuned", "three", ["tuned"])
        wait_until(lambda: member.beat() and member.interval_ms == 700, 20, "the restored interval")
