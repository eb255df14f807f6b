"""Groups of slots and of queues split: by a setting on three nodes, and by themselves in a cluster that grows to 24."""

import collections
import contextlib
import itertools
import json
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pika
import pytest
import redis

from cluster import OTHER_PORT_OFFSET, Cluster, command, is_alive, wait_until
from emergency import must, run
from keys import connect, connect_to_slots
from queues import api, bodies, confirming
from views import Sql

pytestmark = pytest.mark.long(seconds=200)

SERVICES = "keys,queues,streams"
LISTS, QUEUES = 200, 100


def slot_ranges(cluster):
    return connect(cluster, port="redis_cluster").execute_command("CLUSTER SLOTS")


def leaders(cluster, service):
    """How many groups of the service each node leads."""
    with Sql(cluster) as sql:
        rows = sql(f"SELECT leader FROM asterism_groups WHERE scope = '{service}/'")
    return collections.Counter(leader for leader, in rows if leader)


def wait_for_equal_replicas(cluster):
    wait_until(lambda: command("verify", "--data", cluster.data, timeout=300).returncode == 0, 600, "equal replicas", every=1)


def fill(cluster):
    slots, channel = connect_to_slots(cluster), confirming(cluster)
    for number in range(LISTS):
        slots.rpush(f"list{number}", *range(number % 7 + 1))
    for number in range(QUEUES):
        channel.queue_declare(f"queue{number}", durable=True)
        for body in "abc":
            channel.basic_publish("", f"queue{number}", body)


def check_filled(cluster):
    slots, channel = connect_to_slots(cluster), confirming(cluster)
    assert sorted(slots.scan_iter()) == sorted(b"list%d" % number for number in range(LISTS))
    assert [slots.llen(f"list{number}") for number in range(LISTS)] == [number % 7 + 1 for number in range(LISTS)]
    wait_until(lambda: slots.dbsize(target_nodes="primaries") == LISTS, 60, "each key to count once")
    assert len(api(cluster, "GET", "queues").json()) == QUEUES
    assert [bodies(channel, f"queue{number}") for number in range(QUEUES)] == [[b"a", b"b", b"c"]] * QUEUES


def test_a_setting_splits_groups_that_have_data_and_backups_fit_either_number(tmp_path):
    with Cluster(tmp_path / "data", services=SERVICES) as cluster:
        fill(cluster)
        assert len(slot_ranges(cluster)) == 16
        must(cluster, "backup", tmp_path / "sixteen")
    with Cluster(tmp_path / "data", services=SERVICES, redis_groups=40, queue_groups=40) as cluster:
        wait_until(lambda: len(slot_ranges(cluster)) > 20, 120, "the first splits")
        cluster.kill_all()
    with Cluster(tmp_path / "data", services=SERVICES, redis_groups=40, queue_groups=40) as cluster:
        wait_until(lambda: len(slot_ranges(cluster)) == 40 == sum(leaders(cluster, "queues").values()), 120, "all splits")
        wait_until(lambda: run(cluster, "backup", tmp_path / "forty").returncode == 0, 120, "a backup")
        must(cluster, "keys", "export", "--cluster", tmp_path / "keys.rdb")
        check_filled(cluster)
        wait_for_equal_replicas(cluster)
        connect_to_slots(cluster).flushall()
        must(cluster, "restore", tmp_path / "sixteen", "--replace")
        check_filled(cluster)
        connect_to_slots(cluster).flushall()
        must(cluster, "keys", "import", "--cluster", tmp_path / "keys.rdb")
        assert len(list(connect_to_slots(cluster).scan_iter())) == LISTS
    with Cluster(tmp_path / "other", services=SERVICES, port_offset=OTHER_PORT_OFFSET) as other:
        must(other, "restore", tmp_path / "forty")
        assert len(slot_ranges(other)) == 40
        check_filled(other)


def test_views_of_a_large_cluster_take_further_flows_and_a_backup_fits_a_small_one(tmp_path):
    views = range(20)

    def sums(sql):
        return [sql(f"TABLE sum_{n}") for n in views]

    with Cluster(tmp_path / "data", nodes=17) as cluster, Sql(cluster) as sql:
        for n in views:
            sql(f"CREATE TABLE source_{n} (n int) WITH (topic = 'source_{n}')")
            sql(f"INSERT INTO source_{n} VALUES ({n}), (100)")
            sql(f"CREATE MATERIALIZED VIEW sum_{n} AS SELECT sum(n) FROM source_{n}")
        assert len(sql("SELECT * FROM asterism_groups WHERE scope = 'flows/'")) >= len(views)
        assert sums(sql) == [[(n + 100,)] for n in views]
        assert command("backup", tmp_path / "backup", "--data", cluster.data, timeout=300).returncode == 0
    with Cluster(tmp_path / "small") as small:
        assert command("restore", tmp_path / "backup", "--data", small.data, timeout=300).returncode == 0
        small.kill(2)
        with Sql(small) as sql:
            for n in views:
                sql(f"INSERT INTO source_{n} VALUES (1000)")
            wait_until(lambda: sums(sql) == [[(n + 1100,)] for n in views], 60, "the new records")


def test_steady_transactions_and_dead_letters_let_the_queues_split(tmp_path):
    def publish(client):
        """Each transaction spans several groups, and each of its messages becomes a dead letter at once."""
        channel = pika.BlockingConnection(pika.ConnectionParameters(node["address"], node["amqp"], heartbeat=0)).channel()
        for name in names[client]:
            channel.queue_declare(f"{name}.dead")
            channel.queue_declare(name, arguments={
                "x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"{name}.dead"})
        channel.tx_select()
        for number in itertools.count():
            if stopping.is_set():
                return number
            for name in names[client]:
                channel.basic_publish("", name, str(number))
            channel.tx_commit()

    def has_split():
        return any(each.done() for each in clients) or sum(leaders(cluster, "queues").values()) == 64

    def have_arrived():
        return all(channel.queue_declare(f"{name}.dead", passive=True).method.message_count >= commits[client]
                   for client in range(len(names)) for name in names[client])

    names, stopping = [[f"queue{client}.{number}" for number in range(12)] for client in range(8)], threading.Event()
    with Cluster(tmp_path / "data", services=SERVICES, queue_groups=64) as cluster, ThreadPoolExecutor(len(names)) as pool:
        node = cluster.nodes[0]
        clients = [pool.submit(publish, client) for client in range(len(names))]
        try:
            wait_until(has_split, 300, "all splits", every=1)
        finally:
            stopping.set()
        commits, channel = [each.result() for each in clients], confirming(cluster)
        wait_until(have_arrived, 300, "all dead letters", every=1)
        for client, count in enumerate(commits):
            for name in names[client]:
                assert list(map(int, bodies(channel, f"{name}.dead"))) == list(range(count))
        wait_for_equal_replicas(cluster)


class Load:
    """A writer of lists, a publisher and a consumer, which go to another node after any error."""

    def __init__(self, cluster):
        self.cluster, self.stopping, self.numbers = cluster, False, itertools.count()
        self.pushed, self.confirmed, self.delivered = (collections.defaultdict(list) for _ in range(3))
        self.threads = [threading.Thread(target=self.repeat, args=(each,)) for each in (self.push, self.publish, self.consume)]

    def __enter__(self):
        channel = confirming(self.cluster)
        for number in range(QUEUES):
            channel.queue_declare(f"queue{number}", durable=True)
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping = True
        for thread in self.threads:
            thread.join()

    def repeat(self, session):
        while not self.stopping:
            with contextlib.suppress(redis.RedisError, pika.exceptions.AMQPError, OSError):
                session(random.choice([i for i, node in enumerate(self.cluster.nodes) if is_alive(node["pid"])]))
            time.sleep(0.1)

    def push(self, node):
        # After READONLY any node passes a write on. A client of Redis Cluster would repeat one that has no reply.
        client = connect(self.cluster, node, "redis_cluster", single_connection_client=True)
        client.execute_command("READONLY")
        while not self.stopping:
            name, number = f"list{random.randrange(LISTS)}", next(self.numbers)
            client.rpush(name, number)
            self.pushed[name].append(number)
            time.sleep(0.01)

    def publish(self, node):
        channel = confirming(self.cluster, node, heartbeat=0)
        while not self.stopping:
            name, number = f"queue{random.randrange(QUEUES)}", next(self.numbers)
            channel.basic_publish("", name, str(number))
            self.confirmed[name].append(number)
            time.sleep(0.01)

    def consume(self, node):
        """Of every second queue. The others keep a backlog."""
        def take(channel, method, _, body):
            self.delivered[method.routing_key].append(int(body))
            channel.basic_ack(method.delivery_tag)

        channel = confirming(self.cluster, node, heartbeat=0)
        channel.basic_qos(prefetch_count=1)
        for number in range(0, QUEUES, 2):
            channel.basic_consume(f"queue{number}", take)
        while not self.stopping:
            channel.connection.process_data_events(0.1)
        channel.connection.close()

    def wait_for_progress(self):
        def counts():
            return [sum(map(len, list(each.values()))) for each in (self.pushed, self.confirmed, self.delivered)]

        before = counts()
        wait_until(lambda: all(now > then + 20 for now, then in zip(counts(), before)), 300, "progress of all clients")

    def check(self):
        """A write without a reply may be anywhere or nowhere, and a message may be delivered again."""
        slots, channel = connect_to_slots(self.cluster), confirming(self.cluster)
        for name, acknowledged in self.pushed.items():
            assert [number for number in map(int, slots.lrange(name, 0, -1)) if number in acknowledged] == acknowledged
        for name, confirmed in self.confirmed.items():
            first_deliveries = dict.fromkeys(self.delivered[name] + list(map(int, bodies(channel, name))))
            assert [number for number in first_deliveries if number in confirmed] == confirmed


@pytest.mark.extra(seconds=300)
def test_three_nodes_grow_to_24_under_load_and_kills(tmp_path):
    def add_node():
        added = command("node", "add", "--json", "--data", cluster.data, timeout=600)
        assert added.returncode == 0, added.stdout + added.stderr
        cluster.nodes.append({**cluster.nodes[0], **json.loads(added.stdout)})

    def kill_one():
        victim = random.randrange(len(cluster.nodes))
        cluster.kill(victim)
        load.wait_for_progress()
        cluster.start(victim)

    def lead_everywhere():
        return all(len(led := leaders(cluster, service)) == 24 and led.total() == 64 for service in ("redis", "queues"))

    with Cluster(tmp_path / "data", services=SERVICES) as cluster:
        with Load(cluster) as load:
            load.wait_for_progress()
            while len(cluster.nodes) < 24:
                assert len(cluster.nodes) > 16 or len(slot_ranges(cluster)) == 16
                add_node()
                if len(cluster.nodes) in (8, 17, 18, 19, 22):
                    kill_one()
            wait_until(lead_everywhere, 600, "leaders of slots and queues on all nodes", every=1)
            load.wait_for_progress()
        load.check()
        wait_for_equal_replicas(cluster)
