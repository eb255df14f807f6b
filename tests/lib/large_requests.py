"""A request near the largest size of each protocol. A maker prepares the cluster, and returns a function that sends
one request as the client with a number, and checks it."""

import contextlib
import subprocess

import cassandra
import requests

import cql
import keys
import queues
import streams
from cluster import command, wait_until
from kafka_clients import bootstrap

MIB = 1 << 20
LARGEST_MIB = 15


def redis_value(cluster, folder):
    value = b"v" * (13 * MIB)

    def send(number):
        with keys.connect(cluster, number % len(cluster.nodes)) as client:
            assert client.set(f"large{number}", value)
            assert client.get(f"large{number}") == value
    return send


def amqp_message(cluster, folder):
    body = b"m" * (LARGEST_MIB * MIB)

    def send(number):
        channel = queues.confirming(cluster, number % len(cluster.nodes), heartbeat=0)
        with channel.connection:
            channel.queue_declare(f"large{number}", durable=True)
            channel.basic_publish("", f"large{number}", body)
            assert queues.next_message(channel, f"large{number}")[2] == body
    return send


def kafka_record(cluster, folder):
    done = command("topic", "create", "large", "--partitions", 4, f"max.message.bytes={LARGEST_MIB * MIB}",
                   "--data", cluster.data)
    assert done.returncode == 0, done.stderr
    record = folder / "record"
    record.write_bytes(b"r" * (14 * MIB))

    def send(number):
        subprocess.run(["kcat", "-q", "-b", bootstrap(cluster), "-t", "large", "-p", str(number % 4), "-P", "-X", "acks=all",
                        "-X", f"message.max.bytes={LARGEST_MIB * MIB}", record], check=True, timeout=300)
    return send


def cql_blob(cluster, folder):
    value = b"b" * (LARGEST_MIB * MIB)
    with cql.connect(cluster) as driver:
        session = driver.connect()
        cql.keyspace(session, "large", len(cluster.nodes))
        session.execute("CREATE TABLE large.blobs (id int PRIMARY KEY, value blob)")

    def send(number):
        with cql.connect(cluster, only=number % len(cluster.nodes), timeout=120, compression=False,
                         schema_metadata_enabled=False) as driver:
            session = driver.connect()
            insert = session.prepare("INSERT INTO large.blobs (id, value) VALUES (?, ?)")

            def write():
                # Three nodes that copy three such values on two cores can need more than a write's 5 s.
                with contextlib.suppress(cassandra.WriteTimeout, cassandra.WriteFailure, cassandra.Unavailable):
                    session.execute(insert, (number, value))
                    return True
            wait_until(write, 180, "the write", every=1)
            assert session.execute(f"SELECT id FROM large.blobs WHERE id = {number}").one().id == number
    return send


def sql_statement(cluster, folder):
    query = f"SELECT length('{'s' * (LARGEST_MIB * MIB)}')"

    def send(number):
        with streams.connect(cluster, number % len(cluster.nodes)) as connection:
            assert streams.rows(connection, query) == [(LARGEST_MIB * MIB,)]
    return send


def bitcoin_block(cluster, folder):
    body = '{"id": 1, "method": "submitblock", "params": ["%s"]}' % ("00" * (4 * MIB))

    def send(number):
        node = cluster.nodes[number % len(cluster.nodes)]
        answer = requests.post(f"http://{node['address']}:{node['bitcoin']}", data=body, timeout=120).json()
        assert answer["error"]["message"] == "Block decode failed"
    return send


MAKERS = [redis_value, amqp_message, kafka_record, cql_blob, sql_statement, bitcoin_block]
