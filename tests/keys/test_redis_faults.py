"""Registers, counters and transfers over Redis's protocol are linearizable while nodes are killed, frozen, cut off and
added; replicas, WAIT and hot shards; and what large data costs."""

import contextlib
import itertools
import json
import os
import random
import subprocess
import threading
import time

import pytest
import redis

from cluster import OTHER_PORT_OFFSET, Cluster, command, peak_resident_mb, wait_until
from cql import CL, SimpleStatement, keyspace
from cql import connect as connect_to_tables
from history import judge
from keys import connect, connect_to_slots, primary

pytestmark = pytest.mark.long(seconds=110)

REQUESTS_PER_KEY, INCREMENTS_PER_COUNTER = 200, 31
ACCOUNTS = [f"{{bank}}{number}" for number in range(4)]
SWAP = """local seen = redis.call('get', KEYS[1]) or 'None'
if seen == ARGV[1] then redis.call('set', KEYS[1], ARGV[2]) end
return seen"""
TRANSFER = "redis.call('decrby', KEYS[1], ARGV[1]) redis.call('incrby', KEYS[2], ARGV[1])"


class Clients:
    """Two threads for each of three nodes. None of them sends a command twice."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.history, self.sums = [], set()
        self.done = [0, 0, 0]  # by node
        self.requests, self.increments = itertools.count(1), itertools.count()
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=(number,), daemon=True) for number in range(6)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def work(self, number):
        choose, client = random.Random(number), connect(self.cluster, number % 3, socket_timeout=3, decode_responses=True)
        while not self.stopping.is_set():
            request = next(self.requests)
            step = choose.choice([self.swap_by_script, self.swap_by_watch, self.count, self.transfer])
            try:
                step(client, request)
                self.done[number % 3] += 1
            except redis.RedisError:
                self.stopping.wait(0.05)

    @contextlib.contextmanager
    def noting(self, *if_unknown):
        """Yields a list for the kind, key and values of the operation; it stays empty if that had no effect."""
        start, end, operation = time.monotonic_ns(), -1, list(if_unknown)
        try:
            known = []
            yield known
            end, operation = time.monotonic_ns(), known
        finally:
            if operation:
                self.history.append(" ".join(map(str, (*operation[:2], start, end, *operation[2:]))))

    def read(self, client, key):
        with self.noting() as known:
            known += "get", key, client.get(key)
        return known[2]

    def swap_by_script(self, client, request):
        key = f"register{request // REQUESTS_PER_KEY}"
        expected = str(self.read(client, key))
        with self.noting("swap", key, expected, request) as known:
            seen = client.eval(SWAP, 1, key, expected, request)
            known += ("swap", key, expected, request) if seen == expected else ("get", key, seen)

    def swap_by_watch(self, client, request):
        key = f"register{request // REQUESTS_PER_KEY}"
        with client.pipeline() as transaction:
            transaction.watch(key)
            expected = self.read(transaction, key)
            transaction.multi()
            transaction.set(key, request)
            with self.noting("swap", key, expected, request) as known:
                try:
                    transaction.execute()
                    known += "swap", key, expected, request
                except redis.WatchError as error:
                    if "ConnectionError" in str(error):  # redis-py's words for a lost connection
                        raise

    def read_counter(self, client, key):
        with self.noting() as known:
            known += "sum", key, client.get(key) or 0

    def count(self, client, _):
        counter, number = divmod(next(self.increments), INCREMENTS_PER_COUNTER)
        operation = "increment", f"counter{counter}", 4**number
        with self.noting(*operation) as known:
            client.incrby(*operation[1:])
            known += operation
        self.read_counter(client, operation[1])

    def transfer(self, client, request):
        source, target = ACCOUNTS[request % 4], ACCOUNTS[request // 4 % 4]
        if request % 3:
            client.pipeline().decrby(source, request).incrby(target, request).execute()
        else:
            client.eval(TRANSFER, 2, source, target, request)
        self.sums.add(sum(int(balance or 0) for balance in client.mget(ACCOUNTS)))

    def progress(self, nodes=(0, 1, 2)):
        wanted = {node: self.done[node] + 40 for node in nodes}
        wait_until(lambda: all(self.done[node] >= wanted[node] for node in nodes), 60, f"commands through nodes {nodes}")

    def check(self):
        client = connect(self.cluster, decode_responses=True)
        for number in range(next(self.requests) // REQUESTS_PER_KEY + 1):
            self.read(client, f"register{number}")
        for number in range(next(self.increments) // INCREMENTS_PER_COUNTER + 1):
            self.read_counter(client, f"counter{number}")
        verdict = judge(self.history)
        assert verdict.returncode == 0 and self.sums == {0}, verdict.stdout


def test_commands_are_linearizable_under_faults(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        with Clients(cluster) as clients:
            for begin, end in (cluster.cut_off, cluster.rejoin), (cluster.freeze, cluster.thaw), (cluster.kill, cluster.start):
                for beside_primary in 0, 1:
                    clients.progress()
                    victim = (primary(cluster) + beside_primary) % 3
                    begin(victim)
                    clients.progress({0, 1, 2} - {victim})
                    end(victim)
            for change in ["add"], ["decommission", "n4"]:
                done = command("node", *change, "--data", cluster.data, timeout=120)
                assert done.returncode == 0, done.stderr
                clients.progress()
        assert command("verify", "--data", cluster.data).returncode == 0
        cluster.kill_all()
        with Cluster(cluster.data, nodes=None):
            clients.check()


def test_a_node_that_is_cut_off_refuses_writes_and_serves_stale_reads_and_tables(tmp_path):
    with Cluster(tmp_path / "data", redis_staleness_max_ms=6000) as cluster:
        tables = connect_to_tables(cluster, only=2).connect()
        keyspace(tables, "ks")
        tables.execute("CREATE TABLE ks.t (k int PRIMARY KEY, v text)")
        majority, replica = connect(cluster, 0, single_connection_client=True), connect(cluster, 2, single_connection_client=True)
        assert majority.set("colour", "red") and majority.wait(2, 0) == 2
        assert replica.readonly()
        wait_until(lambda: 0 <= replica.info("replication")["replica_staleness_ms"] < 2000, 20, "a fresh replica")
        cluster.cut_off(2)
        assert replica.get("colour") == b"red" and replica.ping()
        tables.execute(SimpleStatement("INSERT INTO ks.t (k, v) VALUES (1, 'available')", consistency_level=CL.ONE))
        assert tables.execute(SimpleStatement("SELECT v FROM ks.t WHERE k = 1", consistency_level=CL.ONE)).one().v == "available"
        assert majority.set("colour", "green") and majority.wait(2, 100) == 1
        with pytest.raises(redis.ResponseError, match="TIMEOUT no majority"):
            replica.set("colour", "blue")
        # The refusal has taken longer than the bound on staleness.
        assert replica.info("replication")["replica_staleness_ms"] > 6000
        replica.connection.send_command("GET", "colour")
        assert not replica.connection.can_read(0.5)
        cluster.rejoin(2)
        assert replica.connection.read_response() == b"green"
        tables.cluster.shutdown()


@pytest.mark.long(seconds=20, alone=True)  # a shard is hot by its share of a processor
def test_the_cluster_moves_other_shards_away_from_a_hot_one_while_a_node_joins(tmp_path):
    def write(seed):
        choose, client = random.Random(seed), connect_to_slots(cluster, cluster_error_retry_attempts=10)
        while not stopping.is_set():
            pipeline = client.pipeline()
            for _ in range(100):
                pipeline.set("hot" if choose.random() < 0.1 else f"{{hot}}{choose.randrange(5000)}", "x")
            pipeline.execute()
            # Python's requests alone keep a fast node barely busy enough for any shard to count as hot.
            client.eval("for _ = 1, 1000 do redis.call('set', KEYS[1], 'x') end", 1, "hot")
            for _ in range(4):
                client.incr(f"other{choose.randrange(1000)}")
                increments.append(1)

    def is_alone():
        assert all(thread.is_alive() for thread in threads)
        slots = connect(cluster, 0, "redis_cluster").execute_command("CLUSTER SLOTS")
        hot_node = next(node for first, last, node in slots if first <= redis.crc.key_slot(b"hot") <= last)
        return sum(node == hot_node for _, _, node in slots) == 1

    stopping, increments = threading.Event(), []
    threads = [threading.Thread(target=write, args=(seed,), daemon=True) for seed in range(2)]
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster, contextlib.ExitStack() as stack:
        stack.callback(stopping.set)
        for thread in threads:
            thread.start()
        wait_until(lambda: len(increments) > 100, 30, "the first writes")
        assert command("node", "add", "--data", cluster.data, timeout=120).returncode == 0
        wait_until(is_alone, 120, "the balancer", every=0.5)
        # Status waits only a moment for the figures of the busiest node.
        hot = wait_until(lambda: json.loads(command("status", "--json", "--data", cluster.data).stdout).get("hot"), 30,
                         "status to name a hot shard", every=0.2)
        assert len(hot) == 1 and "shard 6 of Redis's keys" in hot[0]["what"] and 'hottest keys: "hot"' in hot[0]["what"]
        stopping.set()
        for thread in threads:
            thread.join()
        client = connect_to_slots(cluster)
        assert sum(int(client.get(f"other{number}") or 0) for number in range(1000)) == len(increments)


def test_a_full_disk_refuses_new_data_until_some_is_deleted(small_disk):
    with Cluster(small_disk, nodes=1) as cluster:
        client = connect(cluster)

        def has_room(name):
            with contextlib.suppress(redis.ResponseError):
                return client.set(name, os.urandom(100_000))

        stored = next(number for number in itertools.count() if not has_room(number))
        assert stored > 200 and len(client.get(0)) == 100_000
        with pytest.raises(redis.ResponseError, match="OOM"):
            client.set("more", 1)
        assert client.flushall()
        wait_until(lambda: has_room("more"), 60, "room", every=0.2)


def microseconds_each(client, commands):
    pipeline = client.pipeline(transaction=False)
    for words in commands:
        pipeline.execute_command(*words)
    began = time.monotonic()
    pipeline.execute()
    return round((time.monotonic() - began) * 1e6 / len(commands))


@pytest.mark.long(seconds=40, alone=True, prints=True)
def test_a_million_members_cost_a_logarithm(tmp_path):
    def costs(size):
        client.flushall()
        for first in range(0, size, 10_000):
            numbers = range(first, min(first + 10_000, size))
            client.rpush("list", *numbers)
            client.hset("hash", mapping={number: number for number in numbers})
            client.zadd("zset", {number: number * 7919 % size for number in numbers})
        some = [random.randrange(size) for _ in range(2000)]
        shapes = ["LINDEX list #", "LSET list # x", "LPUSH list x", "RPOP list", "HGET hash #", "HSET hash # x",
                  "HRANDFIELD hash", "ZSCORE zset #", "ZRANK zset #", "ZRANGE zset # #", "ZCOUNT zset 0 #", "ZINCRBY zset 1 #",
                  "ZPOPMIN zset"]
        found = {shape.split()[0]: microseconds_each(client, [shape.replace("#", str(number)).split() for number in some])
                 for shape in shapes}
        return found | {"DEL": microseconds_each(client, [["DEL", "list", "hash", "zset"]])}

    with Cluster(tmp_path / "data", nodes=1) as cluster:
        client = connect(cluster)
        small, large = costs(10_000), costs(1_000_000)
        peak = round(peak_resident_mb(cluster.nodes[0]["pid"]))
        print(json.dumps({"us_at_10_000": small, "us_at_a_million": large, "peak_mb": peak}))
        assert all(large[name] < 10 * small[name] + 1000 * (name == "DEL") for name in small) and peak <= 256


@pytest.mark.parametrize("times", [2, pytest.param(10, marks=pytest.mark.extra(seconds=400, prints=True))])
def test_more_data_than_memory(tmp_path, times):
    count = times * 256 * 1024
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        began, node = time.monotonic(), cluster.nodes[0]
        pipe = ["redis-cli", "-h", node["address"], "-p", str(node["redis"]), "--pipe"]
        with subprocess.Popen(pipe, stdin=subprocess.PIPE) as tool:
            for number in range(count):
                value = random.Random(number).randbytes(1024)
                tool.stdin.write(b"*3\r\n$3\r\nSET\r\n$8\r\n%08d\r\n$1024\r\n%s\r\n" % (number, value))
        filled_s, peak = round(time.monotonic() - began), round(peak_resident_mb(node["pid"]))
        cluster.kill_all()
        with Cluster(cluster.data, nodes=1) as again:
            client = connect(again)
            some = random.sample(range(count), 5000)
            read_us = microseconds_each(client, [["GET", "%08d" % number] for number in some])
            assert all(client.get("%08d" % number) == random.Random(number).randbytes(1024) for number in some)
            print(json.dumps({"filled_s": filled_s, "read_us": read_us, "peak_mb": peak}))
            assert client.dbsize() == count and peak <= 256


def test_a_replica_catches_up_within_the_memory_of_the_others(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        leader = primary(cluster)
        behind = (leader + 1) % 3
        client = connect(cluster, leader)
        client.set("seen:today", os.urandom(1 << 20))
        cluster.kill(behind)
        for day in range(300):
            client.bitop("OR", f"seen:{day}", "seen:today")
        cluster.start(behind)
        wait_until(lambda: client.wait(2, 1000) == 2 and command("verify", "--data", cluster.data).returncode == 0, 120,
                   "the replica to catch up")
        assert peak_resident_mb(cluster.nodes[behind]["pid"]) < peak_resident_mb(cluster.nodes[leader]["pid"]) + 60
