"""Data in every service, and what clients see of it."""

import json
import pathlib
import random
import struct

import confluent_kafka
import requests

import applications
import ethereum
import kafka_clients
from cluster import command
from torrents import torrent

LARGE = random.Random(1).randbytes(5_000_000)
ORDERS = [f"order {k}".encode() for k in range(300)]
# Partition 0 of "orders" has been cut within a batch, and partition 2 wholly.
FIRST_OFFSETS = [37, 0, 100]
COMMITTED = [60, 99, 100]


def run(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data, timeout=240)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def run_json(cluster, *arguments):
    return [json.loads(line) for line in run(cluster, *arguments, "--json").splitlines()]


def refused(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data, timeout=240)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def cql(cluster, text):
    return run_json(cluster, "cql", "--consistency", "QUORUM", "-e", text)


def webhdfs(cluster, method, path, op, data=None, **parameters):
    node = cluster.nodes[0]
    answer = requests.request(method, f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1{path}", data=data,
                              params={"op": op, "user.name": "root", **parameters}, timeout=90)
    answer.raise_for_status()
    return answer


def write(cluster, path, content, **parameters):
    webhdfs(cluster, "PUT", path, "CREATE", content, overwrite="true", **parameters)


def read(cluster, path):
    return webhdfs(cluster, "GET", path, "OPEN").content


def tree(cluster, path):
    """All that clients see below the path, but ids and the times of the last change of attributes."""
    found = {}
    for status in webhdfs(cluster, "GET", path, "LISTSTATUS").json()["FileStatuses"]["FileStatus"]:
        below = f"{path}/{status['pathSuffix']}"
        del status["fileId"], status["changeTimeUs"]
        status["attributes"] = webhdfs(cluster, "GET", below, "GETXATTRS").json()
        status["content"] = tree(cluster, below) if status["type"] == "DIRECTORY" else hash(read(cluster, below))
        found[status["pathSuffix"]] = status
    return found


def bitcoin(cluster, node, method, *parameters, wallet=None):
    at = cluster.nodes[node]
    url = f"http://{at['address']}:{at['bitcoin']}/" + (f"wallet/{wallet}" if wallet else "")
    answer = requests.post(url, data=json.dumps({"id": 1, "method": method, "params": parameters}), timeout=90).json()
    assert answer["error"] is None, answer
    return answer["result"]


def consumer(cluster, group):
    return confluent_kafka.Consumer({"bootstrap.servers": kafka_clients.bootstrap(cluster), "group.id": group,
                                     "enable.auto.commit": False, "auto.offset.reset": "earliest", "log_level": 0,
                                     "enable.partition.eof": True})


def records(cluster, topic, partitions, group="nobody", tries=5):
    """By partition, from the group's offsets on: offset, timestamp, key, value and headers."""
    reader = consumer(cluster, group)
    reader.assign([confluent_kafka.TopicPartition(topic, k) for k in range(partitions)])
    found, ended = [[] for _ in range(partitions)], set()
    while len(ended) < partitions:
        message = reader.poll(90)
        assert message is not None, f"{topic} has not ended"
        # During an election Kafka's protocol sends the client elsewhere, but librdkafka 2.0 drops the assignment.
        if message.error() and message.error().code() == confluent_kafka.KafkaError.NOT_COORDINATOR and tries > 1:
            reader.close()
            return records(cluster, topic, partitions, group, tries - 1)
        if message.error() and message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
            ended.add(message.partition())
        elif not message.error():
            found[message.partition()].append(
                (message.offset(), message.timestamp(), message.key(), message.value(), message.headers()))
    reader.close()
    return found


def produce(cluster, topic, values, partitions):
    """As an idempotent producer, whose id another cluster gives out again."""
    producer = confluent_kafka.Producer({"bootstrap.servers": kafka_clients.bootstrap(cluster), "log_level": 0,
                                         "enable.idempotence": True, "compression.type": "lz4"})
    failed = []
    for k, value in enumerate(values):
        producer.produce(topic, value, key=str(k), partition=k % partitions, headers={"number": str(k)},
                         on_delivery=lambda error, _: failed.append(error) if error else None)
    assert producer.flush(90) == 0 and not failed, failed


def delete_records(cluster, topic, offsets):
    """DeleteRecords goes to every node, and counts where a partition's leader is."""
    body = struct.pack(">i", 1) + kafka_clients.text(topic.encode()) + struct.pack(">i", len(offsets))
    body += b"".join(struct.pack(">iq", k, offset) for k, offset in enumerate(offsets)) + struct.pack(">i", 30_000)
    for node in range(len(cluster.nodes)):
        kafka_clients.ask(cluster, 21, 1, body, node=node)


def fill_tables(cluster):
    cql(cluster, "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
                 "CREATE KEYSPACE later WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 3};"
                 "CREATE TABLE shop.items (id int PRIMARY KEY, name text, gone text);"
                 "CREATE TABLE shop.stock (id int PRIMARY KEY, amount int);"
                 "INSERT INTO shop.stock (id, amount) VALUES (1, 5);" +
        "".join(f"INSERT INTO shop.items (id, name, gone) VALUES ({k}, 'item {k}', 'x');" for k in range(20)) +
        "DELETE FROM shop.items WHERE id = 3; ALTER TABLE shop.items DROP gone")


def fill_log(cluster):
    run(cluster, "topic", "create", "orders", "--partitions", 3, "retention.ms=86400000")
    run(cluster, "topic", "create", "empty")
    produce(cluster, "orders", ORDERS, 3)
    while [each[0][0] if each else 100 for each in records(cluster, "orders", 3)] != FIRST_OFFSETS:
        delete_records(cluster, "orders", FIRST_OFFSETS)
    billing = consumer(cluster, "billing")
    billing.commit(offsets=[confluent_kafka.TopicPartition("orders", k, at) for k, at in enumerate(COMMITTED)],
                   asynchronous=False)
    billing.close()


def fill_files(cluster):
    write(cluster, "/shop/large", LARGE, blocksize=1 << 20)
    write(cluster, "/shop/reports/q1", b"first quarter", permission=640)
    write(cluster, "/shop/reports/größe 2", b"", replication=2)
    write(cluster, "/shop/reports-old/q1", b"last year")
    webhdfs(cluster, "PUT", "/shop/nothing", "MKDIRS", permission=1770)
    webhdfs(cluster, "PUT", "/shop/reports/q1", "SETOWNER", owner="ada", group="books")
    webhdfs(cluster, "PUT", "/shop/reports/q1", "SETXATTR", flag="CREATE", **{"xattr.name": "user.a", "xattr.value": "b"})
    run(cluster, "fs", "quota", "/shop/reports", "--names", 3, "--user", "root")


def fill_chains(cluster):
    sender, receiver = ethereum.ask(cluster, 0, "eth_accounts", timeout=90)[:2]
    for value in range(1, 4):
        ethereum.ask(cluster, 0, "eth_sendTransaction", {"from": sender, "to": receiver, "value": hex(value)}, timeout=90)
    for node in (0, 2):
        bitcoin(cluster, node, "createwallet", "till")
    bitcoin(cluster, 0, "generatetoaddress", 101, bitcoin(cluster, 0, "getnewaddress"))
    bitcoin(cluster, 0, "sendtoaddress", bitcoin(cluster, 2, "getnewaddress"), 7)
    bitcoin(cluster, 0, "generatetoaddress", 1, bitcoin(cluster, 0, "getnewaddress"))


def fill(cluster):
    fill_tables(cluster)
    fill_log(cluster)
    fill_files(cluster)
    fill_chains(cluster)
    applications.deploy(cluster, "counter")
    applications.call(cluster, "counter", "add", "5")
    torrent(cluster, "seed", "/shop/large", "--no-tracker", "-o", torrent_file(cluster))
    torrent(cluster, "tracker", "add", "ada")
    run(cluster, "settings", "move_mib_per_second", 99)


def torrent_file(cluster):
    return pathlib.Path(cluster.data).parent / "large.torrent"


def seen(cluster):
    """What fill() has stored."""
    admin = kafka_clients.Confluent(kafka_clients.bootstrap(cluster))
    return {
        "items": cql(cluster, "SELECT id, name, writetime(name) FROM shop.items"),
        "stock": cql(cluster, "SELECT * FROM shop.stock"),
        "keyspaces": cql(cluster, "SELECT keyspace_name FROM system_schema.keyspaces"),
        "orders": records(cluster, "orders", 3),
        "billing": records(cluster, "orders", 3, group="billing"),
        "topics": (admin.setting("orders", "retention.ms"), admin.partitions("empty")),
        "files": tree(cluster, "/shop"),
        "quota": webhdfs(cluster, "GET", "/shop/reports", "GETQUOTAUSAGE").json()["QuotaUsage"]["quota"],
        "ethereum": ethereum.ask(cluster, 0, "eth_getBlockByNumber", "latest", True, timeout=90),
        "bitcoin": (bitcoin(cluster, 0, "getbestblockhash"), bitcoin(cluster, 0, "getbalance", wallet="till")),
        "counter": applications.call(cluster, "counter", "add", "0"),
        "torrents": [each["name"] for each in torrent(cluster, "list")["torrents"]],
        "members": [each["name"] for each in torrent(cluster, "tracker", "list")["members"]],
        "settings": run_json(cluster, "settings"),
    }
