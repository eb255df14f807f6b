"""All cores of a machine take connections of its ports, and clients do not notice which core has theirs."""

import collections
import concurrent.futures
import json
import re
import select
import socket
import subprocess
import threading
import time

import psycopg
import pytest

import databases
import keys
import queues
import s3
from cluster import OTHER_PORT_OFFSET, Cluster, wait_until
from databases import must
from views import Sql

pytestmark = pytest.mark.long(seconds=20)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("connections") / "data", cores=2) as cluster:
        yield cluster


def connections_by_process(node, port):
    listed = subprocess.run(["ss", "-Htnp", "state", "established", "src", f"{node['address']}:{node[port]}"],
                            capture_output=True, text=True, check=True).stdout
    return collections.Counter(re.findall(r"pid=(\d+)", listed))


def used_redis(cluster, number):
    client = keys.connect(cluster, single_connection_client=True)
    assert client.incr("connections") == number + 1
    return client


def used_amqp(cluster, number):
    channel = queues.confirming(cluster)
    assert channel.queue_declare("connections", durable=True).method.message_count == number
    channel.basic_publish("", "connections", b"one more")
    return channel.connection


def used_s3(cluster, number):
    client = s3.Endpoint(cluster).boto()
    client.create_bucket(Bucket=f"connections-{number}")
    assert len(client.list_buckets()["Buckets"]) == number + 1
    return client


def used_postgresql(cluster, number):
    connection = databases.connect(cluster)
    assert connection.execute("SELECT %s::int", [number]).fetchone() == (number,)
    return connection


@pytest.mark.parametrize("port, used", [("redis", used_redis), ("amqp", used_amqp), ("s3", used_s3),
                                        ("postgresql", used_postgresql)])
def test_both_cores_take_connections(cluster, port, used):
    clients = [used(cluster, number) for number in range(4)]
    assert list(connections_by_process(cluster.nodes[0], port).values()) == [2, 2]
    for client in clients:
        client.close()


# It takes hours, and meets no limit.
ENDLESS_MATCHING = ("SELECT count(*) FROM generate_series(1, 500000) n "
                    "WHERE repeat('a', 20000) || n LIKE '%' || repeat('a', 10000) || 'b'")


@pytest.mark.parametrize("port, endless", [("postgresql", "SELECT pg_sleep(600)"), ("sql", ENDLESS_MATCHING)])
@pytest.mark.parametrize("connections_between", [0, 1])
def test_a_cancel_request_finds_its_session_from_either_core(cluster, port, endless, connections_between):
    node = cluster.nodes[0]

    def is_cancelled():
        # The cores take turns, so each request reaches the same one.
        for _ in range(connections_between):
            socket.create_connection((node["address"], node[port])).close()
        connection.cancel()
        for _ in range(1 - connections_between):
            socket.create_connection((node["address"], node[port])).close()
        return running.done()

    with databases.connect(cluster, port=port) as connection, concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(connection.execute, endless)
        wait_until(is_cancelled, 30, "the statement to end", every=0.2)
        assert isinstance(running.exception(), psycopg.errors.QueryCanceled)


def test_redis_lists_the_clients_of_both_cores_and_redirects_between_them(cluster):
    listener = keys.connect(cluster).connection_pool.get_connection("SUBSCRIBE")
    listener.send_command("CLIENT", "ID")
    target = listener.read_response()
    listener.send_command("SUBSCRIBE", "__redis__:invalidate")
    listener.read_response()
    readers = [keys.connect(cluster, single_connection_client=True) for _ in range(2)]
    for number, reader in enumerate(readers):
        assert str(target) in [client["id"] for client in reader.client_list()]
        reader.execute_command("CLIENT", "TRACKING", "ON", "REDIRECT", target)
        reader.get(f"cached {number}")
        keys.connect(cluster, 1).set(f"cached {number}", 1)
        assert listener.read_response() == [b"message", b"__redis__:invalidate", [f"cached {number}".encode()]]


def test_a_cache_on_either_core_is_invalidated_before_a_write_is_answered(cluster):
    writer = keys.connect(cluster, single_connection_client=True)
    readers = [socket.create_connection((cluster.nodes[0]["address"], cluster.nodes[0]["redis"]), 60) for _ in range(2)]

    def ask(reader, request, end):
        reader.sendall(request + b"\r\n")
        answer = b""
        while not answer.endswith(end):
            answer += reader.recv(4096)

    for reader in readers:
        ask(reader, b"HELLO 3\r\nCLIENT TRACKING ON", b"+OK\r\n")
    for _ in range(100):
        for reader in readers:
            ask(reader, b"STRLEN fresh\r\nPING", b"+PONG\r\n")
        began = time.monotonic()
        writer.set("fresh", 1)
        # A write waits for a second at most.
        if time.monotonic() - began < 1:
            assert select.select(readers, [], [], 0)[0] == readers
    for reader in readers:
        reader.close()


def test_an_exclusive_queue_is_reached_from_the_other_core(cluster):
    with queues.connect(cluster) as owner, queues.connect(cluster) as other:
        inbox = owner.channel()
        name = inbox.queue_declare("", exclusive=True).method.queue
        other.channel().basic_publish("", name, b"reply")
        wait_until(lambda: inbox.basic_get(name, auto_ack=True)[2] == b"reply", 30, "the message")


def test_sql_of_one_core_sees_the_tables_of_the_other(cluster):
    with Sql(cluster) as first, Sql(cluster) as second:
        first("CREATE TABLE seen (n int)")
        second("INSERT INTO seen VALUES (7)")
        assert first("TABLE seen") == [(7,)]


def test_the_folders_secret_counts_on_either_core(tmp_path):
    with s3.guarded_cluster(tmp_path, cores=2, port_offset=OTHER_PORT_OFFSET) as guarded:
        for number in range(4):
            s3.fs(guarded, "mkdir", f"/{number}")
        assert len({(guarded.data / "n1" / core / "node.secret").read_text() for core in (".", "core2")}) == 1


def test_shards_and_top_name_the_busiest_key_and_queue(cluster):
    client, channel = keys.connect(cluster), queues.confirming(cluster)
    channel.queue_declare("orders", durable=True, arguments={"x-max-length": 1000})
    is_done = threading.Event()

    def load():
        while not is_done.is_set():
            client.eval("for _ = 1, 2000 do redis.call('INCR', KEYS[1]) end", 1, "visits")
            with client.pipeline(transaction=False) as pipeline:
                for _ in range(500):
                    pipeline.incr("visits")
                pipeline.execute()
            for _ in range(30):
                channel.basic_publish("", "orders", b"order")

    def busiest(command):
        services = {each["service"]: each for each in json.loads(must(cluster, command, "--json"))["busiest"]}
        named = {name: each["items"][0]["name"] for name, each in services.items() if each["items"]}
        return named == {"keys": "visits", "queues": "orders"} and services

    with concurrent.futures.ThreadPoolExecutor() as pool:
        loading = pool.submit(load)
        try:
            for command in "shards", "top":
                services = wait_until(lambda: busiest(command), 90, "the load to show", every=0.5)
                assert services["keys"]["group"] == "the keys of port 6379"
                assert services["queues"]["advice"] == "spread the messages over more queues"
                words = r"key visits has \d+ %; to do more, spread many keys"
                wait_until(lambda: re.search(words, must(cluster, command)), 90, "the words", every=0.5)
        finally:
            is_done.set()
        loading.result()
