"""The costliest requests hurt only their callers: no node's event loop is held, no node is taken for down, and
ZooKeeper's sessions live on."""

import collections
import concurrent.futures
import contextlib
import json
import re
import socket
import time
import urllib.request

import pytest
import redis

import ethereum
import keys
import queues
import streams
from cluster import command, peak_resident_mb, wait_until
from stalls import measured

# It fails on an election, which the load of other suites could cause.
pytestmark = pytest.mark.long(seconds=70, alone=True, prints=True)

FILLED_AT_ONCE = 50_000


@pytest.fixture(autouse=True)
def whole_test_is_measured(watched, request):
    with measured(watched, request.node.name):
        yield


def run(client, *words):
    """The reply, or the text of the error. On a busy machine a command may outlast its 10 s: then None."""
    try:
        return client.execute_command(*words)
    except redis.RedisError as error:
        if not re.search("no majority of the replicas has answered", str(error)):
            return str(error)
    wait_until(lambda: run_briefly(client), 300, "the end of the command")
    return None


def run_briefly(client):
    with contextlib.suppress(redis.RedisError):
        return client.set("idle", 1)
    return False


def fill(client, count, statement):
    """Runs a statement of Lua for each number i."""
    for first in range(1, count + 1, FILLED_AT_ONCE):
        last = min(count, first + FILLED_AT_ONCE - 1)
        assert run(client, "EVAL", f"for i={first},{last} do {statement} end", 0) is None


def test_ranges_and_unions_of_a_large_sorted_set(watched):
    client = keys.connect(watched)
    for first in range(0, 500_000, FILLED_AT_ONCE):
        run(client, "ZADD", "z", *(word for i in range(first, first + FILLED_AT_ONCE) for word in (i, i)))
    assert client.zcard("z") == 500_000
    united = run(client, "ZUNION", 1, "z")
    assert united is None or len(united) == 500_000
    assert run(client, "SORT", "z", "LIMIT", 0, 1) in (None, [b"0"])
    assert run(client, "ZREMRANGEBYSCORE", "z", 0, 449_999) in (None, 450_000)
    assert client.zrange("z", 0, 0) == [b"450000"] and client.zcard("z") == 50_000


def test_a_script_of_many_commands(watched):
    client = keys.connect(watched)
    said = run(client, "EVAL", "for i=1,200000 do redis.call('zadd',KEYS[1],i,i) end", 1, "z")
    assert said is None or "too much at once" in said, said
    assert client.zcard("z") in (0, 200_000)


def test_endless_scripts_of_eight_clients(watched):
    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        said = list(threads.map(lambda node: run(keys.connect(watched, node % 3), "EVAL", "while true do end", 0), range(8)))
    assert all(text is None or "limit of instructions" in text for text in said), said
    top = json.loads(command("top", "--json", "--data", watched.data).stdout)
    assert (top["slow_requests"][0]["service"], top["slow_requests"][0]["operation"]) == ("keys", "eval")
    node = watched.nodes[0]
    with urllib.request.urlopen(f"http://{node['address']}:{node['http']}/metrics") as page:
        seconds = dict(re.findall(r'asterism_service_loop_seconds_total{service="(\w+)"} (\S+)', page.read().decode()))
    assert max(seconds, key=lambda service: float(seconds[service])) == "keys"


def test_commands_with_very_many_keys(watched):
    client = keys.connect(watched)
    run(client, "MSET", *(word for i in range(200_000) for word in (f"k{i}", i)))
    assert client.exists("k0", "k199999") == 2
    found = run(client, "KEYS", "k19999?")
    assert found is None or len(found) == 10
    assert run(client, "DEL", *(f"k{i}" for i in range(150_000))) in (None, 150_000)
    assert len(list(client.scan_iter("k*", 10_000))) == 50_000
    client.delete("idle")
    assert run(client, "DEL", *(f"k{i}" for i in range(1_000_000))) in (None, 50_000)
    assert client.exists("k199999") == 0


def test_the_largest_strings(watched):
    client = keys.connect(watched)
    client.setbit("bits", 2**32 - 1, 1)
    assert run(client, "BITCOUNT", "bits") in (None, 1)
    client.mset({"a": "a" * 5000, "b": "ab" * 2500})
    assert run(client, "LCS", "a", "b", "LEN") in (None, 2500)
    for name in "xyz":
        assert run(client, "SET", name, b"v" * (13 << 20)) in (None, True)
    assert run(client, "BITOP", "XOR", "all", "x", "y", "z") in (None, 13 << 20)


def test_a_pattern_with_many_retries(watched):
    client = keys.connect(watched)
    client.set("a" * 20_000, 1)
    assert run(client, "KEYS", "*" + "a" * 10_000 + "b") in (None, [])


def test_a_large_message_to_many_subscribers(watched):
    node, payload = watched.nodes[0], b"m" * 900_000
    with contextlib.ExitStack() as stack:
        readers = []
        for _ in range(500):
            subscriber = stack.enter_context(socket.create_connection((node["address"], node["redis"]), 60))
            subscriber.sendall(b"SUBSCRIBE news\r\n")
            readers.append(stack.enter_context(subscriber.makefile("rb")))
        subscribed = b"*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n"
        assert all(reader.read(len(subscribed)) == subscribed for reader in readers)
        assert keys.connect(watched).publish("news", payload) == len(readers)
        message = b"*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$900000\r\n" + payload + b"\r\n"
        assert all(reader.read(len(message)) == message for reader in readers)
    assert peak_resident_mb(node["pid"]) < 256


def test_a_scan_of_deleted_rows_in_sql(watched):
    with streams.connect(watched) as sql:
        sql.execute("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series FROM generate_series(0, 250000)")
        sql.execute("DELETE FROM t WHERE id > 0")
        assert streams.rows(sql, "SELECT count(*) FROM t") == [(1,)]


def test_values_replies_and_transactions_of_128_mib(watched):
    value = b"".join(bytes([mib]) * (1 << 20) for mib in range(128))
    writer, reader = (keys.connect(watched, node) for node in range(2))
    assert writer.set("text", value) and reader.get("text") == value and reader.delete("text")
    assert writer.rpush("jobs", value) and reader.blpop("jobs") == (b"jobs", value)
    assert writer.hset("hash", "field", value) and reader.hget("hash", "field") == value and reader.delete("hash")
    pages = {f"page:{i}": value[i * 100_000:(i + 1) * 100_000] for i in range(1350)}
    transaction = writer.pipeline()
    for name, page in pages.items():
        transaction.set(name, page, ex=600)
    assert all(transaction.execute()) and reader.mget(pages) == list(pages.values())
    assert writer.setbit("bits", 8 * len(value) - 1, 1) == 0 and reader.get("bits") == bytes(len(value) - 1) + b"\1"


def test_keys_that_expire_together(watched):
    client = keys.connect(watched)
    fill(client, 100_000, "redis.call('set', i, 1)")
    fill(client, 100_000, f"redis.call('expireat', i, {int(time.time()) + 10})")
    wait_until(lambda: client.dbsize() <= 1, 120, "the keys to expire", every=0.2)


def test_consumers_that_end_together_with_many_messages(watched):
    consumers, each = 20, 5000
    channel = queues.connect(watched).channel()
    channel.queue_declare("work", durable=True)
    for _ in range(consumers * each):
        channel.basic_publish("", "work", b"m")
    wait_until(lambda: queues.ready(channel, "work") == consumers * each, 120, "the backlog", every=0.2)
    connections, received = [queues.connect(watched, node % 3, heartbeat=0) for node in range(consumers)], collections.Counter()
    for connection in connections:
        consuming = connection.channel()
        consuming.basic_qos(prefetch_count=each)
        consuming.basic_consume("work", lambda on, *_: received.update([id(on)]))
        while received[id(consuming)] < each:
            connection.process_data_events(0.1)
    with concurrent.futures.ThreadPoolExecutor(consumers) as threads:
        list(threads.map(lambda connection: connection.close(), connections))
    channel = queues.connect(watched).channel()
    wait_until(lambda: queues.ready(channel, "work") == consumers * each, 120, "the messages to return", every=0.2)


def test_mining_transactions_that_use_all_their_gas(watched):
    def call(method, *parameters):
        return ethereum.ask(watched, 0, method, *parameters, timeout=60)

    looping = "0x" + "11" * 20
    call("hardhat_setCode", looping, "0x5b600056")
    call("evm_setAutomine", False)
    sender = call("eth_accounts")[0]
    sent = [call("eth_sendTransaction", {"from": sender, "to": looping, "gas": hex(15_000_000)}) for _ in range(20)]
    call("hardhat_mine", hex(20))
    assert call("eth_getTransactionReceipt", sent[-1])["gasUsed"] == hex(15_000_000)
