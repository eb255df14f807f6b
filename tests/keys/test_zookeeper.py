"""The ZooKeeper face with kazoo and its recipes, with logins and backups, and while nodes are killed and frozen."""

import concurrent.futures
import contextlib
import queue
import socket
import ssl
import threading
import time

import pytest
import requests
from kazoo import exceptions, security
from kazoo.client import KazooState
from kazoo.retry import KazooRetry

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from zookeeper import RawSession, endpoint, jute, kazoo, leader, word

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("keys")]

CREATE, GET_DATA, SET_DATA, PING = 1, 4, 5, 11
CHECK_WATCHES, REMOVE_WATCHES, CREATE_CONTAINER, CREATE_TTL = 17, 18, 19, 21
GET_EPHEMERALS, GET_ALL_CHILDREN_NUMBER, SET_WATCHES2, ADD_WATCH, WHO_AM_I = 103, 104, 105, 106, 107
CREATED, CHANGED, CHILDREN_CHANGED = 1, 3, 4
UNIMPLEMENTED, SESSION_MOVED, NO_WATCHER = -6, -118, -121
OPEN = [jute(31, "world", "anyone")]


def route(cluster, action, login=None, **body):
    node = cluster.nodes[0]
    return requests.post(f"http://{node['address']}:{node['http']}/keys/znodes/{action}", json=body, auth=login, timeout=30)


def test_znodes_are_the_same_on_every_node(cluster):
    with kazoo(cluster, 0) as first, kazoo(cluster, 2) as third:
        first.create("/app/config", b"one", makepath=True)
        assert third.get("/app/config")[0] == b"one"
        assert third.set("/app/config", b"two", version=0).version == 1
        with pytest.raises(exceptions.BadVersionError):
            first.set("/app/config", b"three", version=0)
        assert first.create("/app/job-", sequence=True) == "/app/job-0000000001"
        assert third.sync("/app") == "/app" and third.get_children("/app") == ["config", "job-0000000001"]
        failing = first.transaction()
        failing.delete("/app/config")
        failing.check("/app", 7)
        assert [type(result) for result in failing.commit()] == [exceptions.RolledBackError, exceptions.BadVersionError]
        assert third.exists("/app/config") and third.get("/zookeeper/config")[0] == b""


def test_only_its_size_limits_a_multi(cluster):
    with kazoo(cluster, 0) as client:
        client.create("/m")
        many = client.transaction()
        for number in range(18_000):
            many.create(f"/m/{number}")
        assert many.commit()[-1] == "/m/17999" and client.exists("/m").numChildren == 18_000
        gone = client.transaction()
        for number in range(18_000):
            gone.delete(f"/m/{number}")
        assert all(result is True for result in gone.commit())


def test_pipelined_requests_keep_their_order(cluster):
    with kazoo(cluster, 1) as client:
        client.create("/order")
        client.create("/large", bytes(1_000_000))
        reads = []
        for number in range(100):
            for _ in range(3):
                client.set_async("/order", b"%d" % number)
            reads.append(client.get_async("/order"))
        large = [client.get_async("/large") for _ in range(30)]
        assert [(data, stat.version) for data, stat in (read.get(30) for read in reads)] == [
            (b"%d" % number, 3 * number + 3) for number in range(100)]
        assert {len(read.get(30)[0]) for read in large} == {1_000_000}


def test_watches_fire_for_changes_at_other_nodes(cluster):
    events = queue.Queue()
    with kazoo(cluster, 0) as watcher:
        with kazoo(cluster, 1) as owner:
            assert watcher.exists("/seen", watch=events.put) is None
            owner.create("/seen", ephemeral=True)
            assert events.get(timeout=10).type == "CREATED"
            watcher.get("/seen", watch=events.put)
        assert events.get(timeout=10).type == "DELETED"


def test_events_precede_replies_and_persistent_watches_stay(cluster):
    with RawSession(cluster, 1) as raw:
        assert raw.call(ADD_WATCH, "/tree", 1) == (0, jute(0))
        raw.call(CREATE, "/tree", "", OPEN, 0)
        raw.call(CREATE, "/tree/leaf", "", OPEN, 1)
        raw.call(SET_DATA, "/tree/leaf", "x", -1)
        assert raw.events == [(CREATED, "/tree"), (CREATED, "/tree/leaf"), (CHANGED, "/tree/leaf")]
        assert raw.call(GET_EPHEMERALS, "/") == (0, jute(["/tree/leaf"]))
        assert raw.call(GET_ALL_CHILDREN_NUMBER, "/tree") == (0, jute(1))
        assert [raw.call(operation, "/tree", 5)[0] for operation in (CHECK_WATCHES, REMOVE_WATCHES, CHECK_WATCHES)] == [
            0, 0, NO_WATCHER]
        raw.call(SET_DATA, "/tree/leaf", "y", -1)
        assert len(raw.events) == 3


def test_a_session_moves_and_gets_the_events_that_it_missed(cluster):
    with RawSession(cluster, 0, timeout_ms=10**6) as old, kazoo(cluster) as other:
        assert old.timeout_ms == 40000
        old.call(CREATE, "/missed", "", OPEN, 0)
        other.set("/missed", b"meanwhile")
        with RawSession(cluster, 1, resume=(old.id, b"x" * 16)) as thief:
            assert (thief.timeout_ms, thief.id) == (0, 0)
        with RawSession(cluster, 1, resume=(old.id, old.password), seen_zxid=1 << 50) as ahead:
            assert ahead.timeout_ms is None
        with RawSession(cluster, 2, resume=(old.id, old.password), seen_zxid=old.zxid) as new:
            new.call(SET_WATCHES2, (old.zxid,), ["/missed"], [], ["/missed"], [], [])
            assert new.id == old.id and new.events == [(CHANGED, "/missed")]
            new.call(CREATE, "/missed/child", "", OPEN, 0)
            assert new.events[1:] == [(CHILDREN_CHANGED, "/missed")]
        assert old.call(SET_DATA, "/missed", "late", -1)[0] == SESSION_MOVED and old.frame() is None
        assert other.get("/missed")[0] == b"meanwhile"


def test_containers_and_ttl_znodes_are_deleted(cluster):
    with RawSession(cluster, 0) as raw, kazoo(cluster, 1) as client:
        assert raw.call(CREATE_CONTAINER, "/box", "", OPEN, 4)[0] == 0
        assert raw.call(CREATE_TTL, "/brief", "", OPEN, 5, (200,))[0] == 0
        client.delete(client.create("/box/thing"))
        wait_until(lambda: not client.exists("/box") and not client.exists("/brief"), 10, "both to be deleted")


def test_acls_guard_data_and_events(cluster):
    with kazoo(cluster, 0, auth_data=[("digest", "ada:secret")]) as ada, RawSession(cluster, 1) as eve, kazoo(cluster, 2) as bob:
        eve.call(ADD_WATCH, "/diary", 0)
        ada.create("/diary", b"dear", acl=security.CREATOR_ALL_ACL)
        assert ada.get_acls("/diary")[0] == [security.make_digest_acl("ada", "secret", all=True)]
        with pytest.raises(exceptions.NoAuthError):
            bob.get("/diary")
        assert eve.call(WHO_AM_I)[1] == jute(1, "ip", eve.socket.getsockname()[0])
        assert eve.call(PING)[0] == 0 and eve.events == []
        ada.set_acls("/diary", [security.make_acl("ip", "127.0.0.0/8", read=True)])
        assert bob.get("/diary")[0] == b"dear"


def test_recipes(cluster):
    with kazoo(cluster, 0) as first, kazoo(cluster, 1) as second, concurrent.futures.ThreadPoolExecutor(2) as pool:
        def work(client):
            barrier, counter = client.DoubleBarrier("/recipes/barrier", 2), client.Counter("/recipes/counter")
            barrier.enter()
            for _ in range(10):
                counter += 1
            # kazoo's enter() waits for ever if the other one has left before it has looked.
            entered.wait(30)
            barrier.leave()

        entered = threading.Barrier(2)
        list(pool.map(work, (first, second), timeout=30))
        assert first.Counter("/recipes/counter").value == 20
        first.LockingQueue("/recipes/queue").put_all([b"a", b"b"])
        assert second.LockingQueue("/recipes/queue").get(10) == b"a"
        assert first.Semaphore("/recipes/semaphore").acquire()
        assert not second.Semaphore("/recipes/semaphore").acquire(blocking=False)


def test_four_letter_words(cluster):
    with kazoo(cluster, 0) as client:
        assert client.server_version() == (3, 9, 3)
        assert (word(cluster, 0, "ruok"), word(cluster, 0, "isro")) == ("imok", "rw")
        assert all(f"sid=0x{client.client_id[0]:x}," in word(cluster, 0, letters) for letters in ("cons", "stat"))
        assert f"clientPort={endpoint(cluster, 0)[1]}\n" in word(cluster, 0, "conf")
        members = [line.split(";")[1] for line in word(cluster, 0, "conf").splitlines() if ":participant;" in line]
        assert members == ["%s:%d" % endpoint(cluster, node) for node in range(3)]
        counts = [dict(line.split("\t") for line in word(cluster, node, "mntr").splitlines()) for node in range(3)]
        assert sorted(each["zk_server_state"] for each in counts) == ["follower", "follower", "leader"]
        assert "is not executed" in word(cluster, 0, "wchp")


def test_bad_input_ends_only_its_connection(cluster):
    for bad in (jute(1 << 20), jute(-1), jute(12, 1, GET_DATA, 1000), jute(0)):
        with RawSession(cluster, 0) as raw:
            raw.socket.sendall(jute(8, -2, PING) + bad)
            assert raw.reply()[0] == 0 and raw.frame() is None
    with RawSession(cluster, 0) as raw:
        assert raw.call(999)[0] == UNIMPLEMENTED and raw.frame() is None
    assert word(cluster, 0, "GET / HTTP/1.1\r\n\r\n") == "" and word(cluster, 0, "ruok") == "imok"


def test_routes_browse_the_tree(cluster):
    with kazoo(cluster) as client:
        client.create("/shown/a", b"\xff", makepath=True)
        client.create("/shown/b", b"text", ephemeral=True)
        first = route(cluster, "list", path="/shown", most=1).json()
        assert (first["child_count"], first["more"], first["children"][0]["name"]) == (2, True, "a")
        rest = route(cluster, "list", path="/shown", after="a").json()
        assert not rest["more"] and [(child["name"], child["kind"]) for child in rest["children"]] == [("b", "ephemeral")]
        shown = route(cluster, "show", path="/shown/b").json()
        assert (shown["data"], shown["session"]) == ("text", hex(client.client_id[0]))
        assert shown["acl"] == [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]
        assert route(cluster, "show", path="/shown/a").json()["data_encoding"] == "base64"
        assert [route(cluster, "show", path=path).status_code for path in ("/none", "none")] == [404, 400]
        client.create("/shown/secret", b"password", acl=[security.make_digest_acl("ada", "hers", all=True)])
        client.create("/shown/near", acl=[security.make_acl("ip", "127.0.0.0/8", read=True)])
        assert [route(cluster, action, path="/shown/secret").status_code for action in ("show", "list")] == [403, 403]
        assert route(cluster, "show", path="/shown/near").status_code == 200


def test_a_backup_has_all_but_the_ephemeral_znodes(cluster, tmp_path):
    with kazoo(cluster) as client, Cluster(tmp_path / "other", nodes=1, port_offset=OTHER_PORT_OFFSET) as other:
        def restore(*options):
            return command("restore", tmp_path / "saved", *options, "--data", other.data)

        assert route(other, "list").json()["children"] == [] and "Mode: standalone" in word(other, 0, "srvr")
        client.create("/saved/kept", b"data", makepath=True)
        client.create("/saved/fleeting", ephemeral=True)
        assert command("backup", tmp_path / "saved", "--data", cluster.data).returncode == 0
        assert restore().returncode == 0
        with kazoo(other) as restored:
            assert restored.get("/saved/kept") == client.get("/saved/kept")
            assert restored.create("/saved/n", sequence=True) == "/saved/n0000000002"
            assert "already has the tree of znodes" in restore().stderr
            assert restore("--replace").returncode == 0
            assert restored.get_children("/saved") == ["kept"]


def test_clients_log_in_as_roles(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as cluster:
        def statement(text):
            done = command("cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password", "--data", cluster.data)
            assert done.returncode == 0, done.stderr

        statement("CREATE ROLE grace WITH LOGIN = true AND PASSWORD = 'cobol:1959'; GRANT SELECT ON ALL ZNODES TO grace")
        with kazoo(cluster) as stranger, kazoo(cluster, auth_data=[("digest", "grace:cobol:1959")]) as grace, \
                kazoo(cluster, auth_data=[("digest", "admin:lovelace-1815")]) as admin:
            admin.create("/private", acl=security.CREATOR_ALL_ACL)
            for refused in (lambda: stranger.exists("/"), lambda: grace.create("/hers"), lambda: grace.get("/private")):
                with pytest.raises(exceptions.NoAuthError):
                    refused()
            with pytest.raises(exceptions.AuthFailedError):
                stranger.add_auth("digest", "grace:wrong")
            statement("GRANT MODIFY ON ALL ZNODES TO grace")
            grace.create("/hers", b"x", acl=security.CREATOR_ALL_ACL)
            assert admin.get_acls("/hers")[0] == [security.make_acl("sasl", "grace", all=True)]
            assert [route(cluster, "show", ("grace", "cobol:1959"), path=path).status_code for path in ("/hers", "/private")] == [
                200, 403]
            assert "sid=" not in word(cluster, 0, "stat")


def test_the_port_has_the_clusters_tls(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, tls=True) as cluster:
        with kazoo(cluster, use_ssl=True, ca=str(cluster.data / "ca.pem")) as client:
            assert client.create("/secure") == "/secure"
        trusting = ssl.create_default_context(cafile=cluster.data / "ca.pem")
        address = endpoint(cluster, 0)
        with trusting.wrap_socket(socket.create_connection(address, 10), server_hostname=address[0]) as connection:
            connection.sendall(b"ruok")
            assert connection.recv(4) == b"imok"


class Contest:
    """Clients take turns at a lock and at an election. Whoever has one raises its counter by a read and an unversioned
    write, so two holders would lose an increment."""

    def __init__(self, clients):
        self.clients = clients
        self.stopping = threading.Event()
        self.holder = {"/lock": threading.Lock(), "/election": threading.Lock()}
        self.turns = dict.fromkeys(self.holder, 0)
        for name in self.turns:
            clients[0].create(name + "-count", b"0")

    def hold(self, client, name):
        assert self.holder[name].acquire(blocking=False), f"{name} has two holders"
        retry = KazooRetry(max_tries=-1, delay=0.05, max_delay=0.2, ignore_expire=False, deadline=60)
        count = int(retry(client.get, name + "-count")[0])
        assert count == self.turns[name]
        retry(client.set, name + "-count", b"%d" % (count + 1))
        self.turns[name] += 1
        self.holder[name].release()

    def contend(self, client, name):
        while not self.stopping.wait(0.01):
            if name == "/election":
                client.Election(name).run(self.hold, client, name)
            else:
                with client.Lock(name):
                    self.hold(client, name)

    @contextlib.contextmanager
    def running(self):
        """Yields a function that waits for further turns."""
        pool = concurrent.futures.ThreadPoolExecutor(2 * len(self.clients))
        contenders = [pool.submit(self.contend, client, name) for client in self.clients for name in self.turns]

        def progress():
            before = dict(self.turns)
            wait_until(lambda: any(each.done() and each.result() for each in contenders) or
                       all(self.turns[name] >= before[name] + 10 for name in before), 40, "further turns")

        try:
            yield progress
        finally:
            self.stopping.set()
            pool.shutdown(wait=False)
        for each in contenders:
            each.result(30)


def contenders_of(cluster, stack):
    """A client at each of three nodes, which retries for ever."""
    retry = {"max_tries": -1, "max_delay": 0.2}
    return [stack.enter_context(kazoo(cluster, i, (i + 1) % 3, (i + 2) % 3, timeout=8, command_retry=retry)) for i in range(3)]


def test_locks_and_elections_have_one_holder_and_sessions_survive_faults(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster, contextlib.ExitStack() as stack:
        clients = contenders_of(cluster, stack)
        sessions = [client.client_id for client in clients]
        clients[0].create("/alive", ephemeral=True)
        with Contest(clients).running() as progress:
            progress()
            for beside_leader in 0, 1:
                victim = (leader(cluster) + beside_leader) % 3
                cluster.kill(victim)
                progress()
                cluster.start(victim)
            victim = leader(cluster)
            cluster.freeze(victim)
            progress()
            cluster.thaw(victim)
            for node in range(3):
                cluster.kill(node)
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                list(pool.map(cluster.start, range(3)))
            progress()
        assert clients[1].retry(clients[1].exists, "/alive").ephemeralOwner == sessions[0][0]
        wait_until(lambda: [client.client_id for client in clients] == sessions, 10, "all clients to have their sessions")
        assert command("verify", "--data", cluster.data).returncode == 0


def test_sessions_survive_changes_of_members(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster, contextlib.ExitStack() as stack:
        clients = contenders_of(cluster, stack)
        sessions = [client.client_id for client in clients]
        with Contest(clients).running() as progress:
            for change in ["add"], ["decommission", cluster.nodes[leader(cluster)]["name"]]:
                assert command("node", *change, "--data", cluster.data, timeout=180).returncode == 0
                progress()
        wait_until(lambda: [client.client_id for client in clients] == sessions, 10, "all clients to have their sessions")


def test_a_holder_on_a_frozen_node_is_warned_before_another_gets_the_lock(cluster):
    history = queue.Queue()
    with kazoo(cluster):
        victim = (leader(cluster) + 1) % 3
    with kazoo(cluster, victim, timeout=4) as holder, kazoo(cluster, (victim + 1) % 3) as waiter:
        assert holder.Lock("/frozen").acquire()
        holder.add_listener(history.put)
        cluster.freeze(victim)
        try:
            assert waiter.Lock("/frozen").acquire(timeout=20)
            history.put("taken")
        finally:
            cluster.thaw(victim)
        assert [history.get(timeout=20) for _ in range(3)] == [KazooState.SUSPENDED, "taken", KazooState.LOST]


def test_a_node_without_a_leader_drops_its_clients_before_their_sessions_can_expire(cluster):
    with RawSession(cluster, 0, timeout_ms=8000) as raw:
        renewed = sent = time.monotonic()
        cluster.freeze(1)
        cluster.freeze(2)
        try:
            # A leader's lease lets it answer for a moment more.
            raw.send(jute(-2, PING))
            while raw.frame() is not None:
                renewed, sent = sent, time.monotonic()
                raw.send(jute(-2, PING))
            assert time.monotonic() - renewed < 7.8
        finally:
            cluster.thaw(1)
            cluster.thaw(2)


def test_a_node_without_a_replica_serves_clients(tmp_path):
    events = queue.Queue()
    with Cluster(tmp_path / "data", nodes=4, port_offset=OTHER_PORT_OFFSET) as cluster, kazoo(cluster) as writer:
        leader(cluster)
        observer, = [node for node in range(4) if "Mode: observer" in word(cluster, node, "srvr")]
        with kazoo(cluster, observer) as client:
            client.create("/far", ephemeral=True)
            client.get("/far", watch=events.put)
            writer.set("/far", b"news")
            assert events.get(timeout=10).type == "CHANGED" and client.get("/far")[0] == b"news"
