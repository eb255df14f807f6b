"""Loads that need no peer, for all services but jobs and swarms, which have bench/jobs and bench/swarms.

A load does some seconds of work on an ordinary machine at the size 1, and returns its number of operations."""
import concurrent.futures
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import socket
import struct
from typing import Any, Callable

import boto3  # type: ignore
import confluent_kafka  # type: ignore
import kazoo.client  # type: ignore
import pika  # type: ignore
import proton  # type: ignore
import proton.utils  # type: ignore
import psycopg
import redis  # type: ignore

from harness import System, output
from nexmark import COLUMNS, QUERIES, Generator, count_of

PATIENCE_S = 600
PGBENCH = "/usr/lib/postgresql/15/bin/pgbench"
NAMES = (f"load{number}" for number in itertools.count())


@dataclasses.dataclass
class Target:
    """A running cluster. `build` has the programs asterism, log_load and files_load."""
    system: System
    build: pathlib.Path
    size: float = 1
    is_prepared: set[str] = dataclasses.field(default_factory=set)

    def address(self, port: str) -> str:
        return self.system.endpoints[port][0]

    def host_and_port(self, port: str) -> tuple[str, int]:
        host, _, number = self.address(port).rpartition(":")
        return host, int(number)

    def command(self, *words: object) -> str:
        return output(self.build / "asterism", *words, "--data", self.system.data)

    def scaled(self, count: int) -> int:
        return max(1, round(count * self.size))

    def scratch(self) -> pathlib.Path:
        return pathlib.Path(self.system.data).with_name(next(NAMES))

    def prepares(self, what: str) -> bool:
        """True for the first call, which is a warm-up wherever something is measured."""
        is_new = what not in self.is_prepared
        self.is_prepared.add(what)
        return is_new


Load = Callable[[Target], int]


def statements(workload: str, *more: object) -> Load:
    def load(target: Target) -> int:
        level = ["--consistency", "ONE"] if len(target.system.pids) == 1 else []
        told = output(target.build / "asterism", "bench", workload, target.address("cql"), "--seconds", 3, "--rows", 3000,
                      "--keep", "--json", *level, *more)
        return int(next(part for part in map(json.loads, told.splitlines()) if part.get("event") == "bench")["operations"])
    return load


def create_table(target: Target) -> str:
    table = f"loads.{next(NAMES)}"
    target.command("cql", "-e", f"""CREATE KEYSPACE IF NOT EXISTS loads WITH replication =
        {{'class': 'SimpleStrategy', 'replication_factor': {len(target.system.pids)}}};
        CREATE TABLE {table} (id int PRIMARY KEY, name text, age int)""")
    return table


def unprepared_statements(target: Target) -> int:
    table, script, count = create_table(target), target.scratch(), target.scaled(2000)
    script.write_text("".join(f"INSERT INTO {table} (id, name, age) VALUES ({i}, 'name{i}', 7);\n"
                              f"SELECT name, age FROM {table} WHERE id = {i};\n" for i in range(count)))
    target.command("cql", "-f", script)
    return 2 * count


def import_and_export(target: Target) -> int:
    table, rows, count = create_table(target), target.scratch().with_suffix(".csv"), target.scaled(200_000)
    rows.write_text("id,name,age\n" + "".join(f"{i},name{i * 7919},{i % 90}\n" for i in range(count)))
    target.command("import", table, rows, "--header", "--json")
    target.command("export", table, target.scratch().with_suffix(".csv"), "--json")
    return count


def large_statements(target: Target) -> int:
    """Long literals, collections and JSON, and the schema of a wide table."""
    table, script, count = create_table(target), target.scratch(), target.scaled(20_000)
    numbers = ",".join(map(str, range(count)))
    columns = ", ".join(f"c{i} int" for i in range(count // 5))
    script.write_text(f"""ALTER TABLE {table} ADD (items list<int>, members set<int>, whole frozen<list<int>>, bytes blob);
        INSERT INTO {table} (id, items, members, bytes) VALUES (0, [{numbers}], {{{numbers}}}, 0x{'ab' * count});
        UPDATE {table} SET members = members + {{{numbers}}} WHERE id = 0;
        INSERT INTO {table} JSON '{{"id": 1, "whole": [{numbers}]}}';
        SELECT JSON * FROM {table};
        SELECT {','.join(['id'] * (count // 5))} FROM {table};
        CREATE TABLE {table}_wide (id int PRIMARY KEY, {columns});
        SELECT count(*) FROM system_schema.columns;
        DROP TABLE {table}_wide;""")
    target.command("cql", "-f", script)
    return count


def large_commands(target: Target) -> int:
    """Of Redis, on many members and keys. The keys expire together."""
    host, port = target.host_and_port("redis")
    count = target.scaled(20_000)
    script = """
        local all = {}
        for i = 1, tonumber(ARGV[1]) do
          redis.call('zadd', KEYS[1], i, i)
          redis.call('set', 'brief:' .. i, cjson.encode(cjson.decode('{"n": [1, "one"]}')), 'px', 500)
        end
        for _, command in ipairs{{'zunion', 1, KEYS[1]}, {'sort', KEYS[1]}, {'keys', 'brief:*'},
                                 {'zremrangebyscore', KEYS[1], 0, '+inf'}} do
          all[#all + 1] = redis.call(unpack(command))
        end
        return #all"""
    assert output("redis-cli", "-h", host, "-p", port, "EVAL", script, 1, next(NAMES), count).strip() == "4"
    return count


def redis_commands(count: int, *arguments: object, face: str = "redis") -> Load:
    def load(target: Target) -> int:
        host, port = target.host_and_port(face)
        told = output("redis-benchmark", "-h", host, "-p", port, "--csv", "-c", 50, "-d", 100, "-r", 1000,
                      "-n", target.scaled(count), *arguments)
        return target.scaled(count) * (len(told.splitlines()) - 1)
    return load


def connect_redis(target: Target) -> Any:
    return redis.Redis(*target.host_and_port("redis"), socket_timeout=PATIENCE_S)


def redis_lines(count: int, *lines: str) -> Load:
    """Each command so many times. `#` stands for a random number of twelve digits."""
    loads = [redis_commands(count, *line.replace("#", "__rand_int__").split()) for line in lines]
    return lambda target: sum(load(target) for load in loads)


def full_cache(target: Target) -> int:
    """The leader evicts for single commands, and long pipelines evict for themselves. It removes all keys."""
    client, many_keys = connect_redis(target), ("-r", 100_000, "-d", 1000)
    client.flushall()
    operations = 0
    for policy in "allkeys-lru", "allkeys-lfu", "volatile-ttl":
        client.execute_command("CONFIG", "SET", "maxmemory", target.scaled(2 << 20), "maxmemory-policy", policy)
        for depth in 1, 100:
            writes = redis_commands(5_000, *many_keys, "-P", depth, "SET", "key:__rand_int__", "x" * 1000, "EX", 600)
            operations += writes(target)
        operations += redis_commands(5_000, *many_keys, "-t", "get")(target)
    client.execute_command("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "noeviction")
    return operations


def keyspace_events(target: Target) -> int:
    client = connect_redis(target)
    client.config_set("notify-keyspace-events", "KEA")
    with client.pubsub() as subscriber:
        subscriber.psubscribe("__keyevent@0__:*set")
        assert subscriber.get_message(timeout=PATIENCE_S)
        count = redis_lines(5_000, "SET session:# x EX 600", "HSET fields:# name #")(target)
        for _ in range(count):
            assert subscriber.get_message(timeout=PATIENCE_S)
    client.config_set("notify-keyspace-events", "")
    return count


def tracked_keys(target: Target) -> int:
    client, count = connect_redis(target), target.scaled(3000)
    with connect_redis(target).pubsub() as subscriber:
        subscriber.execute_command("CLIENT", "ID")
        client.execute_command("CLIENT", "TRACKING", "ON", "REDIRECT", subscriber.parse_response())
        subscriber.subscribe("__redis__:invalidate")
        assert subscriber.get_message(timeout=PATIENCE_S)
        for number in range(count):
            client.get(f"tracked:{number}")
            client.set(f"tracked:{number}", "x")
            assert subscriber.get_message(timeout=PATIENCE_S)
        client.execute_command("CLIENT", "TRACKING", "OFF")
    return count


def large_values(target: Target) -> int:
    client, name, mib = connect_redis(target), next(NAMES), target.scaled(40)
    value = os.urandom(mib << 20)
    assert client.set(name, value) and client.get(name) == value and client.delete(name)
    assert client.rpush(name, value) and client.lpop(name) == value
    return 2 * mib


def export_and_import_keys(target: Target) -> int:
    """It removes all other keys."""
    client, file = connect_redis(target), target.scratch().with_suffix(".rdb")
    client.flushall()
    redis_lines(3_000, "SET text:#:# #", "HSET hash:# # #", "RPUSH list:# #", "SADD set:# #", "ZADD ranks:# # #",
                "XADD stream:# * number #", "DUMP hash:#")(target)
    for _ in range(2):
        target.command("keys", "export", file)
        client.flushall()
        target.command("keys", "import", file)
        file.unlink()
    return 2 * int(client.dbsize())


def znodes(target: Target) -> int:
    client = kazoo.client.KazooClient(target.address("zookeeper"), timeout=40)
    client.start(PATIENCE_S)
    parent = client.create(f"/{next(NAMES)}")
    paths = [f"{parent}/{number}" for number in range(target.scaled(2000))]
    for call, more in ((client.create_async, [b"x" * 100]), (client.set_async, [b"y" * 100]), (client.get_async, []),
                       (client.exists_async, []), (client.get_children_async, []), (client.delete_async, [])):
        for first in range(0, len(paths), 50):
            for reply in [call(path, *more) for path in paths[first:first + 50]]:
                reply.get(timeout=PATIENCE_S)
    client.stop()
    return 6 * len(paths)


def records(kind: str, number: int) -> Load:
    def load(target: Target) -> int:
        if target.prepares(kind):
            target.command("topic", "create", kind, "--partitions", 4)
        told = json.loads(output(target.build / "log_load", kind, target.address("kafka"), kind, 3, number))
        return int(told["records_s"] * 3)
    return load


def producer(target: Target, **more: object) -> Any:
    return confluent_kafka.Producer({"bootstrap.servers": target.address("kafka"), "enable.idempotence": True,
                                     "log_level": 2, **more})


def transactions_and_groups(target: Target) -> int:
    topic, count = next(NAMES), target.scaled(500)
    target.command("topic", "create", topic, "--partitions", 2)
    writer = producer(target, **{"transactional.id": topic, "linger.ms": 0})
    writer.init_transactions(PATIENCE_S)
    for _ in range(count):
        writer.begin_transaction()
        writer.produce(topic, b"x" * 100)
        writer.commit_transaction(PATIENCE_S)
    reader = confluent_kafka.Consumer({"bootstrap.servers": target.address("kafka"), "group.id": topic, "log_level": 2,
                                       "auto.offset.reset": "earliest", "max.partition.fetch.bytes": 1000})
    reader.subscribe([topic])
    for _ in range(count):
        reader.commit(reader.poll(PATIENCE_S), asynchronous=False)
    reader.close()
    return count


def produce_and_consume(target: Target) -> int:
    topic, lines, count = next(NAMES), target.scratch(), target.scaled(500_000)
    lines.write_text("".join(f"record {i * 7919} of a topic\n" for i in range(count)))
    target.command("produce", topic, lines)
    assert target.command("consume", topic).count("\n") == count
    return count


def amqp_messages(target: Target) -> int:
    """Windows of 100 messages of 1,000 bytes, each published and then consumed."""
    host, port = target.host_and_port("amqp")
    queue, windows = next(NAMES), target.scaled(200)
    with pika.BlockingConnection(pika.ConnectionParameters(host, port, heartbeat=0)) as connection:
        channel = connection.channel()
        channel.queue_declare(queue, durable=True)
        channel.basic_qos(prefetch_count=100)
        deliveries = channel.consume(queue)
        for _ in range(windows):
            for _ in range(100):
                channel.basic_publish("", queue, b"x" * 1000, pika.BasicProperties(delivery_mode=2))
            *_, (last, _, _) = itertools.islice(deliveries, 100)
            channel.basic_ack(last.delivery_tag, multiple=True)
    return 100 * windows


def confirmed_fanout(target: Target) -> int:
    host, port = target.host_and_port("amqp")
    exchange, count = next(NAMES), target.scaled(1000)
    with pika.BlockingConnection(pika.ConnectionParameters(host, port, heartbeat=0)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.exchange_declare(exchange, "topic", durable=True)
        for number in range(5):
            channel.queue_bind(channel.queue_declare(f"{exchange}.{number}", durable=True).method.queue, exchange, "a.*")
        for _ in range(count):
            channel.basic_publish(exchange, "a.b", b"x" * 100, pika.BasicProperties(delivery_mode=2))
            channel.basic_ack(channel.basic_get(f"{exchange}.0")[0].delivery_tag)
    return count


def amqp_transfers(target: Target) -> int:
    """Transactions that receive one message and send two."""
    host, port = target.host_and_port("amqp")
    queues, count = [next(NAMES), next(NAMES)], target.scaled(1500)
    with pika.BlockingConnection(pika.ConnectionParameters(host, port, heartbeat=0)) as connection:
        channel = connection.channel()
        for queue in queues:
            channel.queue_declare(queue, durable=True)
        channel.basic_publish("", queues[0], b"x" * 100)
        channel.tx_select()
        for method, _, body in itertools.islice(channel.consume(queues[0]), count):
            for queue in queues:
                channel.basic_publish("", queue, body)
            channel.basic_ack(method.delivery_tag)
            channel.tx_commit()
    return count


def amqp1_messages(target: Target) -> int:
    queue, count = next(NAMES), target.scaled(1000)
    connection = proton.utils.BlockingConnection(target.address("amqp"), timeout=PATIENCE_S)
    sender, receiver = connection.create_sender(queue), connection.create_receiver(queue, credit=100)
    for _ in range(count):
        sender.send(proton.Message(body="x" * 1000, durable=True))
        receiver.receive()
        receiver.accept()
    connection.close()
    return count


def stomp_messages(target: Target) -> int:
    queue, windows = next(NAMES), target.scaled(100)
    with socket.create_connection(target.host_and_port("stomp"), PATIENCE_S) as connection:
        connection.sendall(f"CONNECT\naccept-version:1.2\nhost:/\n\n\0SUBSCRIBE\nid:0\ndestination:/queue/{queue}\n\n\0".encode())
        frames = -1  # the first says CONNECTED
        for window in range(1, windows + 1):
            connection.sendall(f"SEND\ndestination:/queue/{queue}\npersistent:true\n\n{'x' * 1000}\0".encode() * 100)
            while frames < 100 * window:
                received = connection.recv(1 << 20)
                assert received, "the connection has ended"
                frames += received.count(0)
    return 100 * windows


def openwire_messages(target: Target) -> int:
    """Each text is sent, pulled and acknowledged."""
    def named(kind: int, name: str, *numbers: int) -> bytes:
        return struct.pack(f">?B?H{len(name)}s{len(numbers)}q", True, kind, True, len(name), name.encode(), *numbers)

    queue, consumer, producer = named(100, next(NAMES)), named(122, "ID:c", 1, 1), named(123, "ID:c", 1, 1)
    text = ("x" * 1000 + "\ud83d\ude00").encode(errors="surrogatepass")
    content, count = struct.pack(">?II", True, len(text) + 4, len(text)) + text, target.scaled(1500)
    connection_info, consumer_info, pull, dispatch, acknowledgement, text_message, response = 3, 5, 20, 21, 22, 28, 30
    with socket.create_connection(target.host_and_port("openwire"), PATIENCE_S) as connection:
        frames = connection.makefile("rb")

        def read() -> bytes:
            return frames.read(int.from_bytes(frames.read(4), "big"))

        def call(kind: int, *fields: bytes, answer: int = response) -> None:
            frame = struct.pack(">Bi?", kind, 1, answer == response) + b"".join(fields)
            connection.sendall(struct.pack(">I", len(frame)) + frame)
            assert read()[0] == answer

        connection.sendall(struct.pack(">IB8si?", 14, 1, b"ActiveMQ", 12, False))
        assert read() and read()  # the wire format and the broker
        call(connection_info, named(120, "ID:c"), struct.pack(">?H4s", True, 4, b"load"), bytes(9))
        call(consumer_info, consumer, bytes(1), queue, bytes(16))
        for number in range(count):
            message_id = bytes([1, 110, 0]) + producer + struct.pack(">2q", number, 0)
            call(text_message, producer, queue, bytes(2), message_id, bytes(27), content, bytes(4))
            call(pull, consumer, bytes(9), answer=dispatch)
            call(acknowledgement, bytes(2), consumer, bytes([2, 0]), message_id, struct.pack(">i?", 1, False))
    return count


def request(connection: http.client.HTTPConnection, method: str, path: str, body: str = "", **headers: str) -> bytes:
    connection.request(method, path, body, {name.replace("_", "-"): value for name, value in headers.items()})
    response = connection.getresponse()
    content = response.read()
    assert response.status == 200, content
    return content


def sqs_messages(target: Target) -> int:
    count = target.scaled(200)

    def work(queue: str) -> None:
        connection = http.client.HTTPConnection(target.address("sqs"))

        def call(action: str, **parameters: object) -> Any:
            return json.loads(request(connection, "POST", "/", json.dumps(parameters), X_Amz_Target=f"AmazonSQS.{action}",
                                      Content_Type="application/x-amz-json-1.0") or "{}")

        url = call("CreateQueue", QueueName=queue)["QueueUrl"]
        for _ in range(count):
            call("SendMessage", QueueUrl=url, MessageBody="x" * 100)
            [message] = call("ReceiveMessage", QueueUrl=url, WaitTimeSeconds=20)["Messages"]
            call("DeleteMessage", QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])

    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        list(pool.map(work, list(itertools.islice(NAMES, 10))))
    return 10 * count


def file_operations(kind: str) -> Load:
    def load(target: Target) -> int:
        folder = kind if kind == "stat" else next(NAMES)  # creating its files would outweigh the timed requests
        told = output(target.build / "files_load", kind, target.address("webhdfs" if kind == "put" else "hdfs"),
                      f"/{folder}", 3, 1 if "large" in kind else 32)
        return int(json.loads(told)["operations"])
    return load


def s3_operations(kind: str, is_flat: bool = False) -> Load:
    def load(target: Target) -> int:
        bucket = next(NAMES)
        if is_flat:
            target.command("fs", "bucket", bucket, "--flat")
        told = output("env", "AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any", target.build / "files_load", f"s3-{kind}",
                      target.address("s3"), f"/{bucket}", 3, 1 if "large" in kind else 32)
        return int(json.loads(told)["operations"])
    return load


def s3_by_sdk(target: Target, is_flat: bool = False) -> int:
    """With checksums and signatures in headers; listings, copies, an upload in parts, and deletions. A flat bucket is
    encrypted too."""
    s3 = boto3.client("s3", "us-east-1", endpoint_url=f"http://{target.address('s3')}", aws_access_key_id="any",
                      aws_secret_access_key="any")
    bucket, keys = next(NAMES), [f"folder{number % 5}/{number}" for number in range(target.scaled(1200))]
    if is_flat:
        target.command("fs", "bucket", bucket, "--flat")
        s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={
            "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    else:
        s3.create_bucket(Bucket=bucket)
    for key in keys:
        s3.put_object(Bucket=bucket, Key=key, Body=b"x" * 1000, Metadata={"by": "load"}, ChecksumAlgorithm="CRC32")
        s3.head_object(Bucket=bucket, Key=key)
        s3.get_object(Bucket=bucket, Key=key, Range="bytes=10-99")["Body"].read()
        s3.copy_object(Bucket=bucket, Key=f"{key}-copy", CopySource=f"{bucket}/{key}")
        s3.list_objects_v2(Bucket=bucket, Prefix="folder1/", Delimiter="/", MaxKeys=5)
        s3.delete_object(Bucket=bucket, Key=f"{key}-copy")
    s3.upload_file(str(random_file(target, target.scaled(60))), bucket, "large")
    s3.download_file(bucket, "large", str(target.scratch()))
    for page in s3.get_paginator("list_objects_v2").paginate(Bucket=bucket):
        s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": each["Key"]} for each in page["Contents"]]})
    return 6 * len(keys)


def random_file(target: Target, mib: int) -> pathlib.Path:
    path = target.scratch()
    path.write_bytes(os.urandom(mib << 20))
    return path


def put_and_get(target: Target) -> int:
    mib = target.scaled(100)
    path = random_file(target, mib)
    target.command("fs", "put", path, f"/{path.name}")
    target.command("fs", "get", f"/{path.name}", target.scratch())
    return mib


def connect_sql(target: Target) -> psycopg.Connection[Any]:
    host, port = target.host_and_port("sql")
    return psycopg.connect(host=host, port=port, user="bench", dbname="bench", autocommit=True)


def views(*names: str) -> Load:
    """Of NEXMark. An operation is an event that a view reads."""
    def load(target: Target) -> int:
        events = target.scaled(100_000)
        with connect_sql(target) as sql:
            for kind in filter(target.prepares, COLUMNS):
                target.command("topic", "create", kind, "--partitions", 2)
                sql.execute(f"CREATE TABLE {kind} ({COLUMNS[kind]}) WITH (topic = '{kind}')")
                client = producer(target, **{"linger.ms": 200, "queue.buffering.max.messages": 10 * events})
                for number, record in enumerate(Generator(kind).records(events)):
                    client.produce(kind, record, partition=number % 2)
                assert client.flush(PATIENCE_S) == 0
            for name in names:
                sql.execute(f"CREATE MATERIALIZED VIEW result AS {QUERIES[name].text}")
                sql.execute("REFRESH MATERIALIZED VIEW result")
                sql.execute("DROP MATERIALIZED VIEW result")
        return sum(count_of(kind, events) for name in names for kind in QUERIES[name].kinds)
    return load


def sql_statements(target: Target) -> int:
    table, count = next(NAMES), target.scaled(1000)
    with connect_sql(target) as sql:
        sql.execute(f"CREATE TABLE {table} (id int PRIMARY KEY, name text)")
        for number in range(count):
            sql.execute(f"INSERT INTO {table} VALUES ({number}, 'name{number}')")
            sql.execute(f"SELECT name FROM {table} WHERE id = %s", [number]).fetchall()
    return 2 * count


def spilled_queries(target: Target) -> int:
    """A sort, a join and groups whose rows exceed a query's memory."""
    count = target.scaled(30_000)
    wide = f"(SELECT i, repeat(md5(i::text), 32) AS text FROM generate_series(1, {count}) AS i)"
    with connect_sql(target) as sql:
        for query in (f"SELECT i FROM {wide} AS a ORDER BY text", f"SELECT a.i FROM {wide} AS a JOIN {wide} AS b USING (text)",
                      f"SELECT min(i) FROM {wide} AS a GROUP BY text"):
            assert len(sql.execute(query).fetchall()) == count
    return 4 * count


def numbered_rows(count: int) -> str:
    return f"""SELECT i AS id, 'name' || i % 100 AS name, (i / 7.0)::numeric(12, 2) AS price,
               timestamp '2026-01-01' + i * interval '1 second' AS at FROM generate_series(1, {count}) AS i"""


ROW = "id int, name text, price numeric(12, 2), at timestamp"
ANALYSES = ["SELECT rank() OVER w, lag(price) OVER w, sum(price) OVER w FROM {} WINDOW w AS (PARTITION BY name ORDER BY at)",
            "SELECT unnest(array_agg(id ORDER BY id)), string_agg(name, ','), count(DISTINCT price), stddev(price), "
            "percentile_cont(0.5) WITHIN GROUP (ORDER BY id) FROM {} WHERE id < 3000 GROUP BY name",
            "SELECT date_trunc('hour', at AT TIME ZONE 'Europe/Oslo'), to_date(to_char(at, 'YYYY-MM-DD'), 'YYYY-MM-DD'), "
            "jsonb_build_object('n', name) ->> 'n', upper(name) ~ 'E1', round(price * 1.25, 1), name LIKE '%e1%' FROM {}",
            "SELECT name, at::time, corr(price, id), sum(sin(id)) FROM {} GROUP BY ROLLUP (name, at::time)",
            "SELECT to_char(price, '9,999.99'), jsonb_set(to_jsonb(t), ARRAY['id'], '0') - 'at', regexp_count(name, '[0-9]') "
            "FROM {} t",
            "WITH RECURSIVE r (n) AS (SELECT 1 UNION SELECT id FROM r JOIN {} ON id / 2 = n) SELECT count(*) FROM r"]


def analyses(target: Target) -> int:
    """Window functions, ordered aggregates, times and texts, in queries and in views that follow updates."""
    table, count = next(NAMES), target.scaled(20_000)
    with connect_sql(target) as sql:
        sql.execute(f"CREATE TABLE {table} ({ROW}, PRIMARY KEY (id)); INSERT INTO {table} {numbered_rows(count)}")
        for query in ANALYSES:
            sql.execute(query.format(table)).fetchall()
        sql.execute(f"CREATE MATERIALIZED VIEW result AS {ANALYSES[0].format(table)}")
        sql.execute(f"UPDATE {table} SET price = price + 1 WHERE id % 3 = 0")
        sql.execute("DROP MATERIALIZED VIEW result")
    return (len(ANALYSES) + 1) * count


def formats(target: Target) -> int:
    """Rows are written to topics and read again, and read from a file of CSV."""
    count, kinds, file = target.scaled(20_000), ("avro", "json_schema", "csv"), target.scratch().with_suffix(".csv")
    file.write_text("id,name,price,at\n" + "".join(f'{i},"name {i}",{i}.50,2026-01-01 10:00:00\n' for i in range(count)))
    target.command("fs", "put", file, f"/{file.name}")
    with connect_sql(target) as sql:
        tables = {file.stem: f"file = '/{file.name}'"}
        tables |= {name: f"topic = '{name}', format = '{kind}'" for kind, name in zip(kinds, NAMES)}
        for table, options in tables.items():
            sql.execute(f"CREATE TABLE {table} ({ROW}) WITH ({options})")
            if table != file.stem:
                sql.execute(f"INSERT INTO {table} SELECT * FROM {file.stem}")
            assert len(sql.execute(f"TABLE {table}").fetchall()) == count
    return len(tables) * count


def columns(target: Target) -> int:
    """An Iceberg table is written, scanned, joined and changed, and a topic is scanned by its leaders."""
    table, count = next(NAMES), target.scaled(200_000)
    with connect_sql(target) as sql:
        sql.execute(f"CREATE TABLE {table} WITH (format = 'iceberg') AS {numbered_rows(count)}")
        sql.execute(f"CREATE TABLE {table}_in ({ROW}) WITH (topic = '{table}')")
        sql.execute(f"INSERT INTO {table}_in {numbered_rows(count // 4)}")
        for name in table, f"{table}_in":
            sql.execute(f"SELECT id / 10, sum(price), max(at) FROM {name} GROUP BY 1").fetchall()
            sql.execute(f"SELECT count(*) FROM {name} a JOIN {name} b USING (id) WHERE upper(a.name) < b.name").fetchall()
        sql.execute(f"UPDATE {table} SET price = price + 1 WHERE id % 3 = 0")
    return 4 * count


def sinks(target: Target) -> int:
    """Views write to keys, a queue, files, a topic and PostgreSQL."""
    name, count = next(NAMES), target.scaled(10_000)
    places = [f"keys = '{name}:', key = 'id'", f"queue = '{name}'", f"file = '/{name}'", f"topic = '{name}'",
              f"database = 'bench', table = '{name}', key = 'id'"]
    with connect_sql(target) as sql, psycopg.connect(f"postgres://{target.address('postgresql')}/bench", autocommit=True) as last:
        last.execute(f"CREATE TABLE {name} ({ROW}, PRIMARY KEY (id))")
        sql.execute(f"CREATE TABLE {name} ({ROW}) WITH (topic = '{name}_in'); INSERT INTO {name} {numbered_rows(count)}")
        for place in places:
            sql.execute(f"CREATE MATERIALIZED VIEW result WITH ({place}) AS TABLE {name}")
            sql.execute("REFRESH MATERIALIZED VIEW result")
            sql.execute("DROP MATERIALIZED VIEW result")
    return len(places) * count


def pgbench(count: int, *arguments: object) -> Load:
    """At every node, so that sessions pass between nodes too. An operation is a transaction."""
    def load(target: Target) -> int:
        urls = [f"postgres://{address}/bench" for address in target.system.endpoints["postgresql"]]
        if target.prepares("pgbench"):
            output(PGBENCH, "--initialize", "--quiet", "--scale", 2, urls[0])
        for url in urls:
            output(PGBENCH, "--no-vacuum", "--client", 4, "--transactions", target.scaled(count), *arguments, url)
        return 4 * target.scaled(count) * len(urls)
    return load


def sharded_database(target: Target) -> int:
    """Statements for one shard and for all, as texts and prepared."""
    url, count = f"postgres://{target.address('postgresql')}/sharded", target.scaled(500)
    if target.prepares("shards"):
        target.command("db", "create", "sharded", "--shards", 2)
        output(PGBENCH, "--initialize", "--init-steps", "dt", url)
        with psycopg.connect(url, autocommit=True) as sql:
            for table in "accounts", "history":
                sql.execute(f"SELECT create_distributed_table('pgbench_{table}', 'aid')")
        output(PGBENCH, "--initialize", "--quiet", "--init-steps", "gp", url)
    for protocol, script in itertools.product(("simple", "prepared"), ("simple-update", "select-only", "tpcb-like")):
        output(PGBENCH, "--no-vacuum", "--client", 2, "--transactions", count, "--protocol", protocol, "--builtin", script, url)
    with psycopg.connect(url, autocommit=True) as sql:
        sql.execute("SELECT aid % 5000, sum(abalance) FROM pgbench_accounts GROUP BY 1").fetchall()
        sql.execute("SELECT aid, abalance FROM pgbench_accounts ORDER BY aid").fetchall()
    return 12 * count


def small_content(target: Target) -> int:
    folder, count = target.scratch(), target.scaled(2000)
    folder.mkdir()
    for number in range(count):
        (folder / str(number)).write_bytes(os.urandom(1000))
    cid = target.command("ipfs", "add", "-rQ", folder).strip()
    gateway = http.client.HTTPConnection(target.address("ipfs_gateway"))
    for number in range(count):
        request(gateway, "GET", f"/ipfs/{cid}/{number}")
    return count


def large_content(target: Target) -> int:
    mib = target.scaled(100)
    cid = target.command("ipfs", "add", "-Q", random_file(target, mib)).strip()
    assert len(request(http.client.HTTPConnection(target.address("ipfs_gateway")), "GET", f"/ipfs/{cid}")) == mib << 20
    return mib


OBJECTS = """
local counter = {}
function counter:http()
  state.put("count", (state.get("count") or 0) + 1)
  return "counted"
end
return counter
"""
OBJECTS_PORT = 8980


def object_calls(target: Target) -> int:
    port = OBJECTS_PORT + target.host_and_port("cql")[1] % 1000  # each cluster has its own
    if target.prepares("objects"):
        source = target.scratch().with_suffix(".lua")
        source.write_text(OBJECTS)
        target.command("app", "deploy", source, "--objects", "--port", port)
    connection, count = http.client.HTTPConnection(target.host_and_port("cql")[0], port), target.scaled(2000)
    for number in range(count):
        request(connection, "GET", f"/{number % 50}")
    return count


def bitcoin_blocks(target: Target) -> int:
    connection, count = http.client.HTTPConnection(target.address("bitcoin")), target.scaled(200)

    def call(method: str, *parameters: object) -> Any:
        body = json.dumps({"id": 1, "method": method, "params": parameters})
        return json.loads(request(connection, "POST", "/", body, Authorization="Basic YTpi"))["result"]

    if target.prepares("wallet"):
        call("createwallet", "load")
        call("generatetoaddress", 200, call("getnewaddress"))
    for _ in range(count):
        call("sendtoaddress", call("getnewaddress"), 0.01)
        [block] = call("generatetoaddress", 1, call("getnewaddress"))
        call("getblock", block, 2)
    return count


SCRIPT = "redis.call('INCR', KEYS[1]) return redis.call('PEXPIRE', KEYS[1], 60000)"
LOADS: dict[str, Load] = {
    **{name: statements(name) for name in ("read", "write", "mixed", "slice", "scan", "lwt", "counter", "indexed")},
    "relaxed": statements("write", "--relaxed"),
    "unprepared": unprepared_statements,
    "large-statements": large_statements,
    "import": import_and_export,
    "set": redis_commands(50_000, "-t", "set"),
    "get": redis_commands(50_000, "-t", "get"),
    "pipelined": redis_commands(200_000, "-P", 16, "-t", "set"),
    "sharded-keys": redis_commands(30_000, "-P", 16, "-t", "set,get,mset", face="redis_sharded"),
    "zadd": redis_commands(50_000, "ZADD", "ranks", "__rand_int__", "member:__rand_int__"),
    "script": redis_commands(30_000, "EVAL", SCRIPT, 1, "n:__rand_int__"),
    "collections": redis_commands(5_000, "-t", "incr,lpush,rpush,lpop,rpop,sadd,hset,spop,zadd,zpopmin,lrange_100,mset"),
    "xadd": redis_commands(20_000, "XADD", "events", "MAXLEN", "~", 1000, "*", "number", "__rand_int__"),
    "large-commands": large_commands,
    "json": redis_lines(3_000, 'JSON.SET cart $ {"user":"#","total":1.5,"items":[{"id":1},{"id":2}]}', "JSON.GET cart",
                        "JSON.GET cart $.items[?(@.id>1)]", "JSON.NUMINCRBY cart $.total 1", 'JSON.SET cart $.user "#"'),
    "geo": redis_lines(2_000, "GEOADD places #e-2 #e-2 place:#", "GEOPOS places place:#", "GEODIST places place:# place:#",
                       "GEOSEARCH places FROMLONLAT 5 5 BYRADIUS 100 km ASC WITHDIST"),
    "hyperloglog": redis_lines(3_000, "PFADD few:# #", "PFADD many #:# #:#", "PFCOUNT few:#", "PFMERGE many few:#"),
    "expiring-fields": redis_lines(3_000, "HSETEX tokens PX 500 FIELDS 1 # x", "HPEXPIRE tokens 100 FIELDS 1 #"),
    "large-values": large_values,
    "key-events": keyspace_events,
    "tracking": tracked_keys,
    "cache": full_cache,
    "move-keys": export_and_import_keys,
    "znodes": znodes,
    "batches": records("batches", 16 << 10),
    "keyed": records("keyed", 50),
    "transactions": transactions_and_groups,
    "produce": produce_and_consume,
    "amqp": amqp_messages,
    "fanout": confirmed_fanout,
    "amqp-transfers": amqp_transfers,
    "openwire": openwire_messages,
    "amqp1": amqp1_messages,
    "stomp": stomp_messages,
    "sqs": sqs_messages,
    **{f"file-{kind}": file_operations(kind)
       for kind in ("stat", "mkdir", "rename", "create", "read", "put", "write-large", "read-large")},
    "fs": put_and_get,
    **{f"s3-{kind}": s3_operations(kind) for kind in ("put", "get", "put-large", "get-large")},
    "s3-sdk": s3_by_sdk,
    **{f"flat-{kind}": s3_operations(kind, is_flat=True) for kind in ("put", "get")},
    "flat-sdk": lambda target: s3_by_sdk(target, is_flat=True),
    "view-copy": views("q0"),
    "view-filter": views("q1"),
    "view-hop": views("q5"),
    "view-join": views("q4"),
    "views": views(*QUERIES),
    "sql": sql_statements,
    "spills": spilled_queries,
    "analyses": analyses,
    "formats": formats,
    "columns": columns,
    "sinks": sinks,
    "postgresql-writes": pgbench(2_000, "--builtin", "simple-update"),
    "postgresql-reads": pgbench(10_000, "--select-only"),
    "postgresql-shards": sharded_database,
    "content-small": small_content,
    "content-large": large_content,
    "objects": object_calls,
    "bitcoin": bitcoin_blocks,
}
