"""Numbered writes to every service, and what the cluster has of them afterwards."""

import contextlib
import itertools
import json
import os
import threading

import confluent_kafka
import requests

import applications
import aws
import cql
import databases
import ethereum
import kafka_clients
import keys
import queues
import s3
import shop
import streams
import wall_clock
import torrents
import zookeeper
from cluster import wait_until


class Service:
    """Each number is written once, through the given node. read() gives all numbers that are there, each as often as it is."""

    pause_s = 0.05

    def __init__(self, cluster, is_new=True):
        self.cluster = cluster
        self.connect()
        if is_new:
            self.prepare()

    def connect(self):
        pass

    def prepare(self):
        pass

    def url(self, node, port, path):
        return f"http://{self.cluster.nodes[node]['address']}:{self.cluster.nodes[node][port]}{path}"


class Tables(Service):
    def connect(self):
        self.session = cql.connect(self.cluster).connect()

    def prepare(self):
        cql.keyspace(self.session, "numbers")
        self.session.execute("CREATE TABLE numbers.t (n int PRIMARY KEY)")

    def write(self, node, number):
        self.session.execute(f"INSERT INTO numbers.t (n) VALUES ({number})" + " IF NOT EXISTS" * (number % 2))

    def read(self):
        return [row["n"] for row in shop.cql(self.cluster, "SELECT n FROM numbers.t")]


class Log(Service):
    def prepare(self):
        shop.run(self.cluster, "topic", "create", "numbers", "--partitions", 3)

    def connect(self):
        self.producer = confluent_kafka.Producer({"bootstrap.servers": kafka_clients.bootstrap(self.cluster),
                                                  "enable.idempotence": True, "log_level": 0})

    def write(self, node, number):
        errors = []
        self.producer.produce("numbers", str(number), partition=number % 3, timestamp=int(wall_clock.now() * 1000),
                              on_delivery=lambda error, _: errors.append(error))
        self.producer.flush(60)
        assert errors == [None]

    def read(self):
        return [int(line) for line in shop.run(self.cluster, "consume", "numbers").split()]


class Amqp(Service):
    def prepare(self):
        with queues.connect(self.cluster) as connection:
            connection.channel().queue_declare("numbers", durable=True)

    def write(self, node, number):
        channel = queues.confirming(self.cluster, node)
        with channel.connection:
            channel.basic_publish("", "numbers", str(number))

    def read(self):
        with queues.connect(self.cluster) as connection:
            channel = connection.channel()
            return [int(body) for body in iter(lambda: channel.basic_get("numbers")[2], None)]


class Sqs(Service):
    def connect(self):
        self.queues = [aws.Queue(aws.client("sqs", self.cluster, node), "sent", VisibilityTimeout=600) for node in range(3)]

    def write(self, node, number):
        self.queues[node].send_message(MessageBody=str(number))

    def read(self):
        queue = aws.Queue(aws.client("sqs", self.cluster, 0), "sent", VisibilityTimeout=600)
        batches = iter(lambda: queue.receive_message(MaxNumberOfMessages=10).get("Messages"), None)
        return [int(message["Body"]) for batch in batches for message in batch]


class Redis(Service):
    def write(self, node, number):
        script = "redis.call('set', KEYS[2], ARGV[1], 'EX', 86400) return redis.call('rpush', KEYS[1], ARGV[1])"
        keys.connect(self.cluster, node).eval(script, 2, "numbers", f"number:{number}", number)

    def read(self):
        return [int(each) for each in keys.connect(self.cluster).lrange("numbers", 0, -1)]


class ZooKeeper(Service):
    def write(self, node, number):
        with zookeeper.kazoo(self.cluster, node, (node + 1) % 3) as client:
            client.create(f"/numbers/{number}", makepath=True)

    def read(self):
        with zookeeper.kazoo(self.cluster) as client:
            return [int(name) for name in client.get_children("/numbers")]


class Streams(Service):
    def prepare(self):
        streams.psql(self.cluster, "CREATE TABLE inserted (n int)",
                     "CREATE MATERIALIZED VIEW counted AS SELECT n, count(*) AS times FROM inserted GROUP BY n")

    def write(self, node, number):
        with streams.connect(self.cluster, node) as connection:
            connection.execute(f"INSERT INTO inserted VALUES ({number})")

    def read(self):
        with streams.connect(self.cluster) as connection:
            return [n for n, times in streams.rows(connection, "SELECT n, times FROM counted") for _ in range(times)]


class Files(Service):
    @staticmethod
    def content(number):
        return f"{number}\n".encode() * (30_000 if number % 4 == 0 else 1)

    def write(self, node, number):
        requests.put(self.url(node, "webhdfs", f"/webhdfs/v1/numbers/{number}?op=CREATE&user.name=root"), self.content(number),
                     timeout=90).raise_for_status()

    def read(self):
        listed = shop.webhdfs(self.cluster, "GET", "/numbers", "LISTSTATUS").json()["FileStatuses"]["FileStatus"]
        numbers = (int(each["pathSuffix"]) for each in listed)
        return [number for number in numbers if shop.read(self.cluster, f"/numbers/{number}") == self.content(number)]


class Jobs(Service):
    pause_s = 1

    def prepare(self):
        shop.write(self.cluster, "/words", b"a b a\n")

    def write(self, node, number):
        shop.run(self.cluster, "job", "run", "wordcount", "-input", "/words", "-output", f"/counts/{number}")

    def read(self):
        listed = shop.webhdfs(self.cluster, "GET", "/counts", "LISTSTATUS").json()["FileStatuses"]["FileStatus"]
        numbers = (int(each["pathSuffix"]) for each in listed if each["pathSuffix"].isdigit())
        return [number for number in numbers if shop.read(self.cluster, f"/counts/{number}/part-00000") == b"a\t2\nb\t1\n"]


class Swarms(Service):
    pause_s = 1

    def write(self, node, number):
        requests.put(self.url(node, "webhdfs", f"/webhdfs/v1/seeded/{number}?op=CREATE&user.name=root"), os.urandom(1000),
                     timeout=90).raise_for_status()
        torrents.torrent(self.cluster, "seed", f"/seeded/{number}", "--no-tracker")

    def read(self):
        return [int(each["name"]) for each in torrents.torrent(self.cluster, "list")["torrents"]]


class Content(Service):
    def call(self, node, command, **options):
        answer = requests.post(self.url(node, "ipfs_api", f"/api/v0/{command}"), timeout=90, **options)
        answer.raise_for_status()
        return answer.text

    def write(self, node, number):
        assert json.loads(self.call(node, "add", files={"file": str(number)}))["Hash"]

    def read(self):
        return [int(self.call(0, f"cat?arg={cid}")) for cid in json.loads(self.call(0, "pin/ls?type=recursive"))["Keys"]]


class Applications(Service):
    """`keeper` is an application with one instance, and `keepers` one with objects."""

    SOURCE = """local keeper = {}
local function last(...) return (select(-1, ...)) end
function keeper.put(...) state.put(tostring(last(...)), true) end
function keeper.all()
  local all, page = {}, state.keys("")
  while #page > 0 do
    table.move(page, 1, #page, #all + 1, all)
    page = state.keys("", page[#page])
  end
  return all
end
return keeper"""
    name, options, key = "keeper", (), ()

    def prepare(self):
        applications.deploy(self.cluster, self.name, self.SOURCE, *self.options)

    def write(self, node, number):
        applications.post(self.cluster, node, "call", name=self.name, function="put",
                          arguments=[*self.key, number]).raise_for_status()

    def read(self):
        return [int(each) for each in applications.call(self.cluster, self.name, "all", *self.key)]


class Objects(Applications):
    name, options, key = "keepers", ("--objects",), ("key",)


class Ethereum(Service):
    def connect(self):
        self.sender = ethereum.ask(self.cluster, 0, "eth_accounts", timeout=90)[0]
        self.attempts = 0

    def write(self, node, number):
        self.attempts = number + 1
        ethereum.ask(self.cluster, node, "eth_sendTransaction", {"from": self.sender, "to": self.account(number), "value": "0x1"})

    @staticmethod
    def account(number):
        return f"0x{(1 << 80) + number:040x}"

    def read(self):
        return [number for number in range(self.attempts)
                for _ in range(int(ethereum.ask(self.cluster, 0, "eth_getBalance", self.account(number), "latest"), 16))]


class S3(Service):
    def connect(self):
        self.clients = [s3.Endpoint(self.cluster, node).boto() for node in range(3)]

    def prepare(self):
        self.clients[0].create_bucket(Bucket="numbers")

    def write(self, node, number):
        self.clients[node].put_object(Bucket="numbers", Key=str(number), Body=Files.content(number))

    def read(self):
        client = s3.Endpoint(self.cluster).boto()
        pages = client.get_paginator("list_objects_v2").paginate(Bucket="numbers")
        numbers = [int(each["Key"]) for page in pages for each in page["Contents"]]
        return [number for number in numbers
                if client.get_object(Bucket="numbers", Key=str(number))["Body"].read() == Files.content(number)]


class PostgreSql(Service):
    """A view follows the table, and must come to have the same rows."""

    def prepare(self):
        databases.sql(self.cluster, "CREATE TABLE stored (n int PRIMARY KEY)")
        streams.psql(self.cluster, "CREATE TABLE stored () WITH (database = 'shop')",
                     "CREATE MATERIALIZED VIEW followed AS SELECT n FROM stored")

    def write(self, node, number):
        databases.sql(self.cluster, f"INSERT INTO stored VALUES ({number})", node)

    def read(self):
        numbers = databases.sql(self.cluster, "SELECT array_agg(n ORDER BY n) FROM stored")
        with streams.connect(self.cluster) as connection:
            wait_until(lambda: [n for n, in streams.rows(connection, "SELECT n FROM followed ORDER BY n")] == numbers, 60,
                       "the view to have the table's rows", every=0.2)
        return numbers


# Those of feature level 17.
OLDER = [Tables, Log, Amqp, Sqs, Redis, ZooKeeper, Streams, Files, Jobs, Swarms, Content, Applications, Objects, Ethereum]
ALL = [*OLDER, S3, PostgreSql]


class Writers:
    """One thread for each service, while the block lasts. A write that fails is not repeated."""

    def __init__(self, cluster, nodes=(0, 1, 2), kinds=OLDER):
        self.nodes = nodes
        self.services = [kind(cluster) for kind in kinds]
        self.acknowledged = {service: [] for service in self.services}
        self.errors = {service: None for service in self.services}
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=(service,), daemon=True) for service in self.services]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def work(self, service):
        for number in itertools.count():
            try:
                service.write(self.nodes[number % len(self.nodes)], number)
                self.acknowledged[service].append(number)
            except Exception as error:
                self.errors[service] = error
            if self.stopping.wait(service.pause_s):
                return

    def wait_for_progress(self, when):
        """Until each service has acknowledged a write through each node."""
        before = {service: len(numbers) for service, numbers in self.acknowledged.items()}

        def stalled():
            return {type(service).__name__: self.errors[service] for service, numbers in self.acknowledged.items()
                    if len({number % len(self.nodes) for number in numbers[before[service]:]}) < len(self.nodes)}

        with contextlib.suppress(AssertionError):
            wait_until(lambda: not stalled(), 120, "writes", every=0.2)
        assert stalled() == {}, f"{when}: {stalled()}"

    def check(self):
        for service, numbers in self.acknowledged.items():
            found = service.read()
            print(f"{type(service).__name__}: {len(numbers)} acknowledged, {len(found)} found")
            assert sorted(set(numbers) - set(found)) == [], f"{type(service).__name__} has lost these"
            assert len(found) == len(set(found)), f"{type(service).__name__} has some twice"
