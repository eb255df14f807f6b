"""Port 6381: the keys of the cluster's port for clients that know nothing of clusters."""

import concurrent.futures
import hashlib
import socket

import pytest
import redis

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from keys import connect, connect_to_slots, redis_cli, wait_for_blocked

pytestmark = pytest.mark.long(seconds=30)

NAMES = [f"key:{number}" for number in range(200)]


def plain(cluster, node=0, **options):
    return connect(cluster, node, "redis_sharded", decode_responses=True, **options)


@pytest.fixture
def client(cluster):
    first = plain(cluster)
    assert first.flushall()
    return first


def test_plain_clients_share_the_keys_of_the_clusters_port(cluster, client):
    assert client.mset({name: name.upper() for name in NAMES})
    assert connect_to_slots(cluster).get("key:7") == b"KEY:7" and connect(cluster).get("key:7") is None
    other = plain(cluster, 2)
    assert other.mget(NAMES + ["none"]) == [name.upper() for name in NAMES] + [None]
    assert other.dbsize() == other.exists(*NAMES) == other.info("keyspace")["db0"]["keys"] == len(NAMES)
    assert sorted(other.keys("key:*")) == sorted(other.scan_iter(count=7)) == sorted(NAMES)
    assert other.randomkey() in NAMES
    assert redis_cli(cluster, 1, "mget", "key:1", "key:2", port="redis_sharded") == "KEY:1\nKEY:2\n"
    assert sorted(redis_cli(cluster, 1, "--scan", port="redis_sharded").split()) == sorted(NAMES)
    assert other.delete(*NAMES[:150]) == 150 and other.flushdb() and client.dbsize() == 0


def test_a_large_reply_passes_unless_its_command_is_split(client):
    value = "x" * (15 << 20)
    assert client.set("large", value) and client.get("large") == value
    with pytest.raises(redis.ResponseError, match="14 MiB"):
        client.mget("large", "other")


def test_scripts_and_transactions_work_within_a_slot(client):
    name = client.script_load("return redis.call('incr', KEYS[1])")
    assert [client.evalsha(name, 1, key) for key in NAMES] == [1] * len(NAMES)
    assert client.pipeline().incr("{a}1").incr("{a}2").execute() == [1, 1]
    with pytest.raises(redis.ResponseError, match="same slot"):
        client.evalsha(name, 2, "a", "b")
    with pytest.raises(redis.ResponseError, match="same slot"):
        client.pipeline().incr("a").incr("b").execute()
    assert client.exists("a", "b") == 0


def test_a_script_of_eval_runs_by_its_name_in_every_shard(client):
    source = "return redis.call('incrby', KEYS[1], 2)"
    name = hashlib.sha1(source.encode()).hexdigest()
    pipeline = client.pipeline(transaction=False).eval(source, 1, "first")
    for key in NAMES:
        pipeline.evalsha(name, 1, key)
    assert pipeline.execute() == [2] * (1 + len(NAMES))
    assert [client.pipeline().evalsha(name, 1, key).execute() for key in "abcdefgh"] == [[2]] * 8
    client.script_flush()
    with pytest.raises(redis.exceptions.NoScriptError):
        client.evalsha(name, 1, "first")


def test_scripts_and_transactions_do_not_take_one_shard_for_all(client):
    client.mset(dict.fromkeys(NAMES, 1))
    for call in "'keys', '*'", "'scan', 0", "'dbsize'", "'randomkey'", "'flushdb'", "'flushall'":
        with pytest.raises(redis.ResponseError, match="concerns all slots"):
            client.eval(f"return redis.call({call})", 0)
    with pytest.raises(redis.ResponseError, match="concerns all shards"):
        client.pipeline().script_flush().execute()
    assert client.dbsize() == len(NAMES)


def test_channels_and_blocked_clients_reach_over_nodes(cluster, client):
    with plain(cluster, 1).pubsub() as subscriber, concurrent.futures.ThreadPoolExecutor() as pool:
        subscriber.subscribe("news")
        assert subscriber.get_message(timeout=60)["type"] == "subscribe"
        assert client.pubsub_numsub("news") == [("news", 1)] and client.publish("news", "hello") == 1
        assert subscriber.get_message(timeout=60)["data"] == "hello"
        popped = pool.submit(plain(cluster, 2).blpop, "jobs", 50)
        wait_for_blocked(client, 1)
        client.rpush("jobs", "first")
        assert popped.result() == ("jobs", "first")


def test_one_command_copies_the_keys_of_the_standalone_port(cluster, client):
    connect(cluster).mset({name: name for name in NAMES})
    copied = command("keys", "export", "--into-cluster", "--data", cluster.data)
    assert copied.returncode == 0, copied.stderr
    assert client.mget(NAMES) == NAMES


def test_pipelines_lose_and_repeat_nothing_while_a_node_is_killed(cluster, client):
    acknowledged, uncertain = dict.fromkeys(NAMES, 0), dict.fromkeys(NAMES, 0)

    def increment_all():
        pipeline = client.pipeline(transaction=False)
        for name in NAMES * 3:
            pipeline.incr(name)
        replies = pipeline.execute(raise_on_error=False)
        for name, reply in zip(NAMES * 3, replies):
            if isinstance(reply, Exception):
                uncertain[name] += 1
                continue
            assert acknowledged[name] < reply <= acknowledged[name] + uncertain[name] + 1
            acknowledged[name] = reply
        return not any(isinstance(reply, Exception) for reply in replies)

    assert increment_all()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        killed = pool.submit(cluster.kill, 1)
        while not killed.done():
            increment_all()
        killed.result()
    wait_until(increment_all, 120, "a pipeline without an error")
    cluster.start(1)
    assert plain(cluster, 1).mget(NAMES) == [str(acknowledged[name]) for name in NAMES]


def test_the_port_is_off_where_it_is_taken_or_where_the_settings_do_not_name_it(tmp_path):
    cluster = Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, cores=2)
    with socket.create_server(("127.0.0.1", 6381 + cluster.port_offset)), cluster:
        assert cluster.nodes[0]["redis_sharded"] is None and connect(cluster).set("a", 1)
    with cluster:
        clients = [plain(cluster) for _ in range(8)]
        assert [each.incr("a") for each in clients] == list(range(1, 9))
        # An id begins with the number of its node, and each core is a node.
        assert len({each.client_id() // 10**10 for each in clients}) == 2
    settings = cluster.data / "n1/node.toml"
    settings.write_text("".join(line for line in settings.read_text().splitlines(True) if "redis_sharded" not in line))
    with cluster:
        assert cluster.nodes[0]["redis_sharded"] is None
        assert "redis_sharded_port = 6381" in command("status", "--data", cluster.data).stdout
