"""Keys as a cache and a store of sessions: eviction, keyspace events, tracking, Sentinel, and one server on all nodes."""

import collections
import concurrent.futures
import itertools
import os
import random
import re
import socket
import timeit

import pytest
import redis
import requests

from cluster import OTHER_PORT_OFFSET, SENTINEL_PORT, Cluster, command, wait_until
from keys import REAL_PORT, connect, connect_to_slots, primary, real_redis, wait_for_blocked

pytestmark = pytest.mark.long(seconds=30)


@pytest.fixture
def client(cluster):
    first = connect(cluster)
    first.flushall()
    yield first
    limit(connect(cluster), 0, "noeviction")
    connect(cluster).config_set("notify-keyspace-events", "")


def limit(client, size, policy):
    client.execute_command("CONFIG", "SET", "maxmemory", size, "maxmemory-policy", policy)


def fill(client, names, size=1000, **options):
    pipeline = client.pipeline(transaction=False)
    for name in names:
        pipeline.set(name, os.urandom(size), **options)
    return pipeline.execute()


def next_message(subscriber):
    return wait_until(lambda: subscriber.get_message(timeout=1), 30, "a message")


@pytest.mark.parametrize("policy", ["allkeys-lru", "allkeys-random", "volatile-lfu", "volatile-ttl"])
def test_a_cache_stays_within_maxmemory(cluster, client, policy):
    limit(client, "1mb", policy)
    fill(client, (f"kept {number}" for number in range(100)))
    for first in range(0, 10_000, 500):
        fill(client, range(first, first + 500), ex=3600)
        assert client.info("memory")["used_memory"] <= 1 << 20
    assert 850 < client.dbsize() < 1030 and connect(cluster, 2).config_get("maxmemory") == {"maxmemory": "1048576"}
    assert (len(client.keys("kept *")) == 100) == policy.startswith("volatile")
    assert command("verify", "--data", cluster.data).returncode == 0


def discarded(cluster):
    """By reason, of all nodes."""
    counts = collections.Counter()
    for node in cluster.nodes:
        page = requests.get(f"http://{node['address']}:{node['http']}/metrics", timeout=30).text
        for reason, count in re.findall(r'^asterism_redis_discarded_total{.*reason="(\w+)".*} (\d+)', page, re.M):
            counts[reason] += int(count)
    return counts


def test_evicted_and_expired_keys_are_counted_once_and_logged(cluster, client):
    before = discarded(cluster)
    fill(client, range(5), px=1)
    wait_until(lambda: client.dbsize() == 0, 10, "the expiry")
    limit(client, "100kb", "allkeys-lru")
    fill(client, range(300))
    wait_until(lambda: discarded(cluster) - before == {"expired": 5, "evicted": 300 - client.dbsize()}, 10, "the counters")
    assert any("are evicted because of maxmemory" in cluster.log(node) for node in range(3))


def test_without_eviction_a_full_server_takes_only_what_frees_room(client):
    fill(client, range(200))
    limit(client, "100kb", "noeviction")
    with pytest.raises(redis.ResponseError, match="maxmemory"):
        client.set("more", 1)
    assert client.get(1) and client.delete(*range(150)) == 150 and client.set("more", 1)


def test_scripts_above_maxmemory_are_run_and_refused_as_by_redis(client, tmp_path):
    add, work = "return redis.call('rpush', 'new', 1)", "return redis.call('rpush', 'active', redis.call('lpop', 'jobs'))"
    bodies = [add, work, "return redis.call('llen', 'jobs')", "return type(redis.pcall('set', 'a', 1).err)",
              "redis.call('del', 'none') return redis.call('append', 'long', string.rep('x', 2000))"]
    flags = ["", "allow-oom", "no-writes"]
    heads = ["", "#!lua\n", *(f"#!lua flags={flag}\n" for flag in flags[1:])]
    functions = list(itertools.product(bodies, flags))
    library = "#!lua name=full\n" + "\n".join(
        f"redis.register_function{{function_name='f{number}', callback=function() {body} end, flags={{{flag and repr(flag)}}}}}"
        for number, (body, flag) in enumerate(functions))

    def replies(server):
        server.rpush("jobs", *range(20))
        server.function_load(library, replace=True)
        limit(server, 1, "noeviction")
        calls = server.pipeline(transaction=False)
        for head, body in itertools.product(heads, bodies):
            calls.eval(head + body, 0)
            calls.set("plain", 1)
        for number in range(len(functions)):
            calls.fcall(f"f{number}", 0)
        return [("OOM" in str(each),) if isinstance(each, Exception) else each for each in calls.execute(raise_on_error=False)]

    with real_redis(tmp_path):
        assert replies(client) == replies(redis.Redis("127.0.0.1", REAL_PORT))


def test_the_slots_share_their_maxmemory(cluster):
    node, slots = connect(cluster, 0, "redis_cluster"), connect_to_slots(cluster)
    limit(node, "1mb", "allkeys-lru")
    fill(slots, range(3000))
    assert 800 < slots.dbsize(target_nodes=slots.PRIMARIES) < 1030
    limit(node, 0, "noeviction")


def hit_rate(client, names):
    """Of the second half, with 20 clients' requests at a time."""
    hits = []
    for first in range(0, len(names), 20):
        values = client.mget(names[first:first + 20])
        fill(client, {name for name, value in zip(names[first:], values) if value is None}, 500)
        hits += [value is not None for value in values]
    return sum(hits[len(hits) // 2:]) / (len(hits) // 2)


@pytest.mark.parametrize("policy", ["allkeys-lru", "allkeys-lfu"])
def test_the_hit_rate_is_that_of_a_redis_with_as_many_keys(client, tmp_path, policy):
    names = random.Random(1).choices(range(20_000), [1 / rank for rank in range(1, 20_001)], k=30_000)
    limit(client, "1mb", policy)
    ours, kept = hit_rate(client, names), client.dbsize()
    # With latency tracking, each kind of command would take the room of 40 keys.
    with real_redis(tmp_path, "--latency-tracking", "no"):
        real = redis.Redis("127.0.0.1", REAL_PORT)
        fill(real, range(-kept, 0), 500)
        size = real.info("memory")["used_memory"]
        limit(real, size, policy)
        hit_rate(real, names[:5000])
        # Redis also counts its buffers, which have grown now.
        limit(real, size + (kept - real.dbsize()) * real.memory_usage(real.randomkey()), policy)
        real.flushall()
        theirs = hit_rate(real, names)
        print(f"{policy}: {ours:.3f} with {kept} keys; Redis {theirs:.3f} with {real.dbsize()}")
        assert abs(real.dbsize() - kept) < kept / 10 and ours > theirs - 0.05


def test_events_have_no_gap_when_the_primary_is_killed(cluster, client):
    client.config_set("notify-keyspace-events", "Egx$")
    victim = primary(cluster)
    writer = connect(cluster, (victim + 1) % 3)
    with connect(cluster, (victim + 2) % 3).pubsub() as subscriber:
        subscriber.subscribe("__keyevent@0__:set", "__keyevent@0__:expired")
        assert [next_message(subscriber)["type"] for _ in range(2)] == ["subscribe"] * 2
        for number in range(100):
            writer.set(number, "session", px=300)
            if number == 50:
                cluster.kill(victim)
        events = collections.defaultdict(list)
        for message in (next_message(subscriber) for _ in range(200)):
            events[message["channel"]].append(int(message["data"]))
    cluster.start(victim)
    assert events[b"__keyevent@0__:set"] == sorted(events[b"__keyevent@0__:expired"]) == list(range(100))


def test_a_client_hears_once_of_a_change_to_what_it_has_read(cluster, client):
    with socket.create_connection((cluster.nodes[1]["address"], cluster.nodes[1]["redis"]), 30) as connection:
        lines = connection.makefile("rb")
        connection.sendall(b"HELLO 3\r\nCLIENT TRACKING ON\r\nGET price\r\nECHO ready\r\n")
        while lines.readline() != b"ready\r\n":
            pass
        client.mset({"other": 1, "price": 2})
        client.set("price", 3)
        client.flushall()
        expected = b">2\r\n$10\r\ninvalidate\r\n*1\r\n$5\r\nprice\r\n>2\r\n$10\r\ninvalidate\r\n_\r\n"
        assert lines.read(len(expected)) == expected


@pytest.fixture
def unharmed(tmp_path):
    """Its primary stays. That of the shared cluster goes back to a restarted node at some time."""
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        yield cluster


def test_a_client_of_sentinel_follows_the_primary(unharmed):
    cluster = unharmed
    victim = primary(cluster)
    addresses = [(node["address"], node["redis_sentinel"]) for node in cluster.nodes]
    sentinel = redis.Sentinel(addresses, min_other_sentinels=2, socket_timeout=30)
    master, old = sentinel.master_for("mymaster"), (cluster.nodes[victim]["address"], cluster.nodes[victim]["redis"])
    assert sentinel.discover_master("mymaster") == old and master.incr("visits") == 1
    other = connect(cluster, (victim + 1) % 3, "redis_sentinel")
    assert other.sentinel_get_master_addr_by_name("shop") == (old[0].encode(), old[1])
    with pytest.raises(redis.ResponseError, match="unknown command"):
        other.get("visits")
    with other.pubsub() as subscriber:
        subscriber.psubscribe("*")
        assert next_message(subscriber)["type"] == "psubscribe"
        cluster.kill(victim)
        switches = [next_message(subscriber)["data"].decode().split() for _ in range(2)]
    assert [words[:3] for words in switches] == [[name, old[0], str(old[1])] for name in ("mymaster", "shop")]
    wait_until(lambda: sentinel.discover_master("mymaster") != old, 30, "another master")
    assert master.incr("visits") == 2


@pytest.mark.parametrize("distance", [1, 0], ids=["a replica", "the primary"])
def test_a_sentinel_that_is_cut_off_sends_its_clients_to_the_next(unharmed, distance):
    cluster = unharmed
    lone = (primary(cluster) + distance) % 3
    asked = connect(cluster, lone, "redis_sentinel")
    with asked.pubsub() as subscriber:
        subscriber.subscribe("+switch-master")
        assert next_message(subscriber)["type"] == "subscribe"
        cluster.cut_off(lone)
        wait_until(lambda: asked.sentinel_master("mymaster")["is_sdown"], 20, "the flag s_down")
        assert asked.sentinel_get_master_addr_by_name("mymaster") is None
        nodes = [cluster.nodes[(lone + step) % 3] for step in range(3)]
        sentinel = redis.Sentinel([(node["address"], node["redis_sentinel"]) for node in nodes], socket_timeout=30)
        wait_until(lambda: sentinel.discover_master("mymaster")[0] != nodes[0]["address"], 20, "a master that serves")
        assert sentinel.master_for("mymaster").incr("visits") == 1
        subscriber.ping()
        assert next_message(subscriber)["type"] == "pong"


def test_sentinels_port_is_off_where_it_is_taken_or_where_the_settings_do_not_name_it(tmp_path, cluster):
    cluster = Cluster(tmp_path / "data", nodes=1, port_offset=cluster.port_offset + 500)
    with socket.create_server(("127.0.0.1", SENTINEL_PORT + cluster.port_offset)), cluster:
        assert cluster.nodes[0]["redis_sentinel"] is None and connect(cluster).set("a", 1)
    with cluster:
        assert connect(cluster, 0, "redis_sentinel").ping()
    settings = cluster.data / "n1/node.toml"
    settings.write_text("".join(line for line in settings.read_text().splitlines(True) if "sentinel" not in line))
    with cluster:
        assert cluster.nodes[0]["redis_sentinel"] is None
        assert "redis_sentinel_port = 26379" in command("status", "--data", cluster.data).stdout


@pytest.mark.parametrize("kind", ["list", "stream"])
def test_workers_of_three_nodes_take_turns(cluster, client, kind):
    client.xgroup_create("stream", "workers", mkstream=True)

    def work(node):
        own = connect(cluster, node)
        for count in itertools.count():
            job = own.brpop("list") if kind == "list" else own.xreadgroup("workers", node, {"stream": ">"}, 1, 0)
            if "stop" in str(job):
                return count

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        counts = pool.map(work, range(3))
        for number, job in enumerate(["job"] * 90 + ["stop"] * 3):
            # The last worker may still count as blocked, so its turn is awaited first.
            wait_until(lambda: client.llen("list") == 0 and client.xinfo_groups("stream")[0]["lag"] == 0, 30, "a worker")
            wait_for_blocked(client, min(3, 93 - number))
            client.lpush("list", job) if kind == "list" else client.xadd("stream", {"job": job})
        assert all(28 <= count <= 32 for count in counts)


def test_clients_counters_and_commands_are_those_of_all_nodes(cluster, client):
    worker = connect(cluster, 2, client_name="worker")
    assert client.config_resetstat() and client.config_set("slowlog-log-slower-than", 0) and client.slowlog_reset()
    with connect(cluster, 1).monitor() as monitor:
        assert worker.set("line", "a\nb") and worker.mget("line", "missing") == [b"a\nb", None]
        assert [monitor.next_command()["command"] for _ in range(3)][-1] == "MGET line missing"
    assert client.config_set("slowlog-log-slower-than", 10_000)
    assert b"MGET line missing" in [entry["command"] for entry in client.slowlog_get(100)]
    told = client.info("all")
    assert (told["cmdstat_mget"]["calls"], told["keyspace_hits"], told["keyspace_misses"]) == (1, 1, 1)
    ids = [each["id"] for each in client.client_list() if each["name"] == "worker"]
    assert ids == [str(worker.client_id())] and client.client_kill_filter(_id=ids[0]) == 1
    wait_until(lambda: all(each["name"] != "worker" for each in client.client_list()), 10, "the end of the connection")


def test_replies_can_be_turned_off(cluster, client):
    with socket.create_connection((cluster.nodes[1]["address"], cluster.nodes[1]["redis"]), 30) as connection:
        connection.sendall(b"CLIENT REPLY OFF\r\nINCR n\r\nNONSENSE\r\nCLIENT REPLY ON\r\n"
                           b"CLIENT REPLY SKIP\r\nINCR n\r\nINCR n\r\nQUIT\r\n")
        assert connection.makefile("rb").read() == b"+OK\r\n:3\r\n+OK\r\n"


def test_a_scan_pages_a_hash_of_large_fields(client):
    for number in range(100):
        client.hset("pages", number, bytes(200_000))
    assert sorted(int(field) for field, _ in client.hscan_iter("pages", count=10)) == list(range(100))


@pytest.mark.parametrize("length", [64, 65])
def test_a_scan_pages_a_small_key_unless_all_in_it_is_short(client, length):
    members = [b"%0*d" % (length, number) for number in range(100)]
    client.hset("values", mapping=dict(enumerate(members)))
    client.sadd("set", *members)
    client.zadd("ranks", dict.fromkeys(members, 1))
    for scan, name in (client.hscan, "values"), (client.sscan, "set"), (client.zscan, "ranks"):
        assert len(scan(name, count=10)[1]) == (100 if length == 64 else 10)
    assert sorted(value for _, value in client.hscan_iter("values", count=10)) == members


def test_scans_do_not_pass_expired_keys_again_and_again(tmp_path):
    def seconds_of(call):
        return min(timeit.repeat(call, number=1, repeat=10))

    # In the shared cluster, the deletions of earlier tests bring a compaction about.
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
        client = connect(cluster)
        client.set("left", 1)
        before = seconds_of(client.scan)
        for first in range(0, 100_000, 10_000):
            client.eval("for i = ARGV[1], ARGV[1] + 9999 do redis.call('set', i, 1, 'px', 3000) end", 0, first)
        wait_until(lambda: client.dbsize() == 1, 60, "the expiry")
        assert client.scan() == (0, [b"left"]) and client.randomkey() == b"left"
        assert max(seconds_of(client.scan), seconds_of(client.randomkey)) < before + 0.005
