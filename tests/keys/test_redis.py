"""Redis's protocol with redis-py and redis-cli, standalone and as a cluster, with logins, backups and applications."""

import concurrent.futures
import os
import socket
import time

import pytest
import redis

from applications import call, deploy
from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from keys import connect, connect_to_slots, exchange, redis_cli, wait_for_blocked

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("keys")]


def next_message(subscriber):
    return wait_until(lambda: subscriber.get_message(timeout=1), 30, "a message")


def test_a_pipeline_runs_although_its_client_leaves_without_reading(cluster):
    with socket.create_connection((cluster.nodes[1]["address"], cluster.nodes[1]["redis"]), 30) as connection:
        connection.sendall(b"SELECT 9\r\n" + b"MULTI\r\nINCR unread\r\nEXEC\r\n" * 20)
    client = connect(cluster, db=9)
    wait_until(lambda: client.get("unread") == b"20", 10, "all transactions")
    client.delete("unread")


def test_every_node_is_the_same_server(cluster):
    first, third = connect(cluster, 0), connect(cluster, 2, db=3)
    assert first.hset("user", mapping={"name": "ada", "born": 1815}) == 2 and first.move("user", 3)
    assert third.hgetall("user") == {b"name": b"ada", b"born": b"1815"}
    assert third.info()["db3"]["keys"] == 1 and third.config_get("maxmemory-policy") == {"maxmemory-policy": "noeviction"}
    assert redis_cli(cluster, 1, "-n", "3", "-3", "--json", "hgetall", "user") == '{"name":"ada","born":"1815"}\n'
    assert third.pexpire("user", 50)
    wait_until(lambda: third.dbsize() == 0, 10, "the removal of the expired key")


def test_a_long_pipeline_keeps_its_order(cluster):
    pipeline = connect(cluster, 1).pipeline(transaction=False)
    value = os.urandom(4000)
    for _ in range(5000):
        pipeline.incr("count").get("count").ping().getset("long", value)
    replies = pipeline.execute()
    assert replies[1::4] == [b"%d" % number for number in range(1, 5001)] and replies[-1] == value


def test_a_write_at_another_node_breaks_a_watch(cluster):
    with connect(cluster, 0).pipeline() as transaction:
        transaction.watch("stock")
        connect(cluster, 1).set("stock", 1)
        transaction.multi()
        transaction.decr("stock")
        with pytest.raises(redis.WatchError):
            transaction.execute()
    assert connect(cluster, 2).pipeline().client_setname("shop").decr("stock").client_getname().execute() == [True, 0, "shop"]


def test_a_lock_has_one_holder(cluster):
    def add(node):
        client = connect(cluster, node)
        for _ in range(20):
            with client.lock("lock", timeout=30, sleep=0.002):
                client.set("guarded", int(client.get("guarded") or 0) + 1)

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(add, range(3)))
    assert connect(cluster).get("guarded") == b"60"


def test_blocked_clients_are_served_in_turn_and_none_that_has_left(cluster):
    here, elsewhere = connect(cluster, 1), connect(cluster, 2)
    waiting = [here.connection_pool.get_connection("") for _ in range(3)]
    for count, connection in enumerate(waiting, 1):
        connection.send_command("BLPOP", "nothing", "work", 0)
        wait_for_blocked(here, count)
    waiting[0].disconnect()
    wait_for_blocked(here, 2)
    elsewhere.rpush("work", "a", "b", "c")
    assert [connection.read_response()[1] for connection in waiting[1:]] == [b"a", b"b"]
    assert elsewhere.lrange("work", 0, -1) == [b"c"] and here.brpop("nothing", 0.05) is None


def test_readers_of_a_stream_wait_for_entries_from_other_nodes(cluster):
    here = connect(cluster, 0)
    here.xgroup_create("events", "mailers", mkstream=True)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        reads = [pool.submit(here.xread, {"events": "$"}, block=0),
                 pool.submit(here.xreadgroup, "mailers", "one", {"events": ">"}, block=0)]
        wait_for_blocked(here, 2)
        added = connect(cluster, 1).xadd("events", {"kind": "paid"})
        assert [read.result(30) for read in reads] == 2 * [[[b"events", [(added, {b"kind": b"paid"})]]]]


def test_messages_reach_the_subscribers_of_all_nodes_in_order(cluster):
    publisher = connect(cluster, 0)
    by_name, by_pattern = connect(cluster, 1).pubsub(), connect(cluster, 2, "redis_cluster").pubsub()
    by_name.subscribe("news.eu")
    assert next_message(by_name)["type"] == "subscribe" and publisher.publish("news.eu", "early") == 1
    by_pattern.psubscribe("news.*")
    assert next_message(by_pattern)["type"] == "psubscribe" and next_message(by_name)["data"] == b"early"
    assert {publisher.publish("news.eu", number) for number in range(50)} == {2}
    for subscriber in by_name, by_pattern:
        assert [int(next_message(subscriber)["data"]) for _ in range(50)] == list(range(50))
    by_name.close()
    wait_until(lambda: publisher.pubsub_numsub("news.eu") == [(b"news.eu", 0)], 10, "the end of the subscription")
    connect_to_slots(cluster).eval("redis.call('publish', 'news.us', 'from a script')", 1, "any")
    assert next_message(by_pattern)["data"] == b"from a script"
    by_pattern.close()


def test_a_subscriber_that_does_not_read_is_dropped(cluster):
    idle, publisher = connect(cluster, 0).pubsub(), connect(cluster, 0)
    idle.subscribe("flood")
    next_message(idle)
    assert any(publisher.publish("flood", bytes(1 << 20)) == 0 for _ in range(200))


def test_the_slots_spread_over_the_nodes(cluster):
    client = connect_to_slots(cluster)
    names = {f"item:{number}".encode() for number in range(200)}
    for name in names:
        client.set(name, name)
    assert set(client.scan_iter("item:*", count=7)) == set(client.keys("item:*", target_nodes="primaries")) == names
    wait_until(lambda: len(connect_to_slots(cluster).get_primaries()) == 3, 30, "a primary on each node")
    assert not connect(cluster).exists("item:1")
    # A node answers by itself if it cannot name the primary at once.
    wait_until(lambda: sum(redis_cli(cluster, node, "get", "item:1", port="redis_cluster").startswith("MOVED")
                           for node in range(3)) == 2, 30, "two nodes to redirect")
    assert {redis_cli(cluster, node, "-c", "get", "item:1", port="redis_cluster") for node in range(3)} == {"item:1\n"}
    assert redis_cli(cluster, 0, "-c", "mget", "item:1", "item:2", port="redis_cluster").startswith("CROSSSLOT")
    assert client.evalsha(client.script_load("return redis.call('get', KEYS[1])"), 1, "item:2") == b"item:2"
    first = "%(address)s:%(redis_cluster)d" % cluster.nodes[0]
    assert "All 16384 slots covered" in redis_cli(cluster, 0, "--cluster", "check", first)
    client.flushall()
    assert client.dbsize(target_nodes="primaries") == 0


def test_clients_of_the_cluster_add_up_the_subscribers_of_its_nodes(cluster):
    nodes = [connect(cluster, node, "redis_cluster") for node in range(3)]
    with nodes[1].pubsub() as subscriber:
        subscriber.subscribe("room")
        assert subscriber.get_message(timeout=10)["type"] == "subscribe"
        assert [node.pubsub_numsub("room")[0][1] for node in nodes] == [0, 1, 0]
        assert [node.pubsub_channels("ro?m") for node in nodes] == [[], [b"room"], []]
        assert connect(cluster).pubsub_numsub("room") == [(b"room", 1)]


def test_cluster_nodes_names_a_dead_node(cluster):
    def line():
        lines = redis_cli(cluster, 0, "cluster", "nodes", port="redis_cluster").splitlines()
        return next(each for each in lines if cluster.nodes[2]["address"] + ":" in each)

    wait_until(lambda: " master - " in line(), 20, "a healthy node")
    cluster.kill(2)
    wait_until(lambda: line().endswith("master,fail - 0 0 1 disconnected"), 20, "the failure")
    cluster.start(2)
    wait_until(lambda: " master - " in line(), 20, "the return")


def test_a_client_that_pauses_within_a_command_that_is_too_large_still_reads_the_error(cluster):
    with socket.create_connection((cluster.nodes[0]["address"], cluster.nodes[0]["redis"]), 30) as connection:
        connection.sendall(b"*3\r\n$3\r\nset\r\n$1\r\na\r\n$170000000\r\n")
        time.sleep(0.4)
        connection.sendall(bytes(170_000_000))
        assert b"a command has at most" in connection.makefile("rb").readline()


def test_bad_input_and_limits_end_no_more_than_their_connection(cluster):
    assert exchange(cluster, b"set 'a b' 1\r\n*1\r\n$x\r\n") == b"+OK\r\n-ERR Protocol error: invalid bulk length\r\n"
    assert b"a command has at most" in exchange(cluster, b"*3\r\n$3\r\nset\r\n$1\r\na\r\n$200000000\r\n")
    assert exchange(cluster, b"POST / HTTP/1.1\r\nHost: a\r\n\r\ndel 'a b'\r\n") == b""
    client = connect(cluster, 1)
    with pytest.raises(redis.ResponseError, match="a command has at most"):
        connect(cluster).set("large", bytes(161 << 20))
    value = os.urandom(15 << 20)
    assert client.set("large", value) and client.get("large") == value
    assert client.restore("large", 0, client.dump("large"), replace=True) and client.strlen("large") == len(value)
    with pytest.raises(redis.ResponseError, match="the reply would have more than 160 MiB"):
        client.mget(["large"] * 11)
    for words in (("PUBLISH", "news", value), ("SADD", "set", value), ("ECHO", value)):
        with pytest.raises(redis.ResponseError, match="has at most"):
            client.execute_command(*words)
    with pytest.raises(redis.ResponseError, match="limit of instructions"):
        client.eval("redis.call('del', 'a b') while true do end", 0)
    assert client.delete("large", "a b") == 2


@pytest.mark.needs("applications")
def test_applications_have_the_module_keys(cluster):
    deploy(cluster, "scores", """local keys = require "keys"
        return {add = function(name)
          keys.call("zincrby", "scores", 1.5, name)
          return {keys.call("zrange", "scores", 0, -1, "withscores"), keys.call_in(1, "mget", "none"),
                  pcall(keys.call, "get", "scores")}
        end}""")
    scores, missing, has_run, error = call(cluster, "scores", "add", "ada")
    assert (scores, missing, has_run) == (["ada", "1.5"], [False], False) and "WRONGTYPE" in error
    assert connect(cluster).zscore("scores", "ada") == 1.5


def test_a_backup_has_both_keyspaces(cluster, tmp_path):
    client = connect(cluster, db=5)
    client.zadd("ranks", {f"player {number}": number for number in range(5000)})
    client.set("session", "x", ex=1000)
    script = client.script_load("return 7")
    connect_to_slots(cluster).set("sharded", "y")
    assert command("backup", tmp_path / "saved", "--data", cluster.data).returncode == 0
    with Cluster(tmp_path / "other", nodes=1, port_offset=OTHER_PORT_OFFSET) as other:
        restored = connect(other, db=5)
        restored.set("newer", 1)
        assert "already has a key of redis" in command("restore", tmp_path / "saved", "--data", other.data).stderr
        done = command("restore", tmp_path / "saved", "--replace", "--data", other.data)
        assert done.returncode == 0, done.stderr
        assert sorted(restored.keys()) == [b"ranks", b"session"] and restored.zrank("ranks", "player 4321") == 4321
        assert 900 < restored.ttl("session") <= 1000 and restored.evalsha(script, 0) == 7
        assert connect_to_slots(other).get("sharded") == b"y"


def test_clients_log_in_as_roles_over_tls(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, authentication=True, tls=True, redis_version="7.4",
                 admin_password_file=tmp_path / "password") as cluster:
        def statement(text):
            done = command("cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password", "--data", cluster.data)
            assert done.returncode == 0, done.stderr

        def login(**options):
            return connect(cluster, ssl=True, ssl_ca_certs=str(cluster.data / "ca.pem"), **options)

        statement("CREATE ROLE grace WITH LOGIN = true AND PASSWORD = 'cobol-1959'; GRANT SELECT ON DATABASE '0' TO grace")
        with pytest.raises(redis.AuthenticationError):
            login().get("a")
        with pytest.raises(redis.ResponseError, match="WRONGPASS"):
            login(username="grace", password="wrong").get("a")
        admin, grace = login(username="admin", password="lovelace-1815"), login(username="grace", password="cobol-1959")
        assert admin.info("server")["redis_version"] == "7.4.0"
        assert admin.set("a", 1) and grace.get("a") == b"1" and len(grace.client_list()) == 1
        for refused in (lambda: grace.set("a", 2), lambda: grace.publish("news", "x"), lambda: grace.move("a", 1)):
            with pytest.raises(redis.exceptions.NoPermissionError):
                refused()
        statement("GRANT MODIFY ON DATABASE '0' TO grace; GRANT MODIFY ON ALL CHANNELS TO grace; "
                  "GRANT SELECT ON ALL CHANNELS TO grace")
        for words in ("CONFIG SET maxmemory 1", "SLOWLOG GET", "MONITOR", "CLIENT TRACKING ON BCAST", "FUNCTION DELETE shop"):
            with pytest.raises(redis.exceptions.NoPermissionError):
                grace.execute_command(*words.split())
        assert admin.config_set("notify-keyspace-events", "E$") and grace.config_set("notify-keyspace-events", "$E")
        events = grace.pubsub()
        events.psubscribe("__keyevent@*")
        assert next_message(events)["type"] == "psubscribe"
        assert login(username="admin", password="lovelace-1815", db=1).set("secret", 1) and admin.set("open", 1)
        assert next_message(events)["data"] == b"open"
        assert grace.set("a", 2) and grace.publish("news", "x") == 0

        statement("CREATE ROLE shop WITH LOGIN = true AND PASSWORD = 'algol-1958'; GRANT ALL ON KEY 'cart:*' TO shop; "
                  "GRANT SELECT ON KEY 'a' TO shop; GRANT ALL ON CHANNEL 'carts.*' TO shop")
        shop = login(username="shop", password="algol-1958")
        carts = shop.pubsub()
        carts.psubscribe("carts.?")
        assert next_message(carts)["type"] == "psubscribe"
        assert shop.transaction(lambda queued: (queued.multi(), queued.set("cart:1", 1)), "cart:1", "a") == [True]
        assert shop.publish("carts.1", "x") == 1 and next_message(carts)["data"] == b"x"
        for words in ("SET a 1", "GET open", "WATCH open", "PUBLISH news x", "SUBSCRIBE news", "PSUBSCRIBE cart*", "KEYS *"):
            with pytest.raises(redis.exceptions.NoPermissionError):
                shop.execute_command(*words.split())
        assert shop.acl_list() == ["user shop on ~cart:* %R~a &carts.* +@all -@admin"]
        assert admin.acl_users() == ["admin", "grace", "shop"] and shop.acl_getuser("admin") is None
        assert admin.acl_list()[:2] == ["user admin on ~* &* +@all", "user grace on &* +@all -@admin (db=0 ~* +@all -@admin)"]
        statement("GRANT SELECT ON ALL KEYS TO shop")
        assert shop.get("open") == b"1"

        statement("DROP ROLE grace")
        with pytest.raises(redis.RedisError):
            grace.get("a")
