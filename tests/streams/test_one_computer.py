"""The README's example: orders in PostgreSQL, customers in CQL and clicks in a topic, through faults and a restore."""

import collections
import contextlib
import functools
import itertools
import json
import random
import threading

import cassandra
import psycopg
import pytest

import cql
import databases
import keys
from cluster import OTHER_PORT_OFFSET, ROOT, Cluster, wait_until
from emergency import must, wait_until_all_are_up
from feeds import fails, follows, hashes, take_messages
from views import Sql, consume, producer

pytestmark = [pytest.mark.long(seconds=130), pytest.mark.needs("keys", "queues", "databases")]
CITIES = ["Oslo", "Rome", "Lima", "Pune"]
FURTHER_SINKS = """CREATE MATERIALIZED VIEW archive WITH (file = '/archive') AS SELECT _offset AS n FROM clicks;
                   CREATE MATERIALIZED VIEW journal WITH (database = 'shop') AS SELECT _offset AS n FROM clicks;
                   CREATE TABLE archived (n bigint) WITH (file = '/archive', format = 'json')"""


class Shop:
    """Writers of orders, customers and clicks. Orders change, and none is deleted that makes a customer a regular."""

    def __init__(self, cluster):
        self.cluster, self.writes = cluster, collections.Counter()
        self.stopping, self.numbers = threading.Event(), itertools.count(1)
        # A client of PostgreSQL waits for a frozen node for ever, so each node has its own.
        writers = [functools.partial(self.order, node) for node in range(3)] + [self.register, self.click]
        self.threads = [threading.Thread(target=each, daemon=True) for each in writers]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for node in range(3):
            self.cluster.thaw(node)
        for thread in self.threads:
            thread.join()

    def customer(self):
        """New ones keep coming."""
        return self.writes["orders"] // 6 + random.randrange(8)

    def order(self, node):
        while not self.stopping.wait(0.1):
            with contextlib.suppress(psycopg.Error), databases.connect(self.cluster, node, connect_timeout=3) as connection:
                while not self.stopping.wait(0.05):
                    number = next(self.numbers)
                    connection.execute(f"""INSERT INTO orders VALUES ({number}, {self.customer()}, {random.randrange(100)}),
                                                                     ({-number}, 0, 1);
                                           UPDATE orders SET amount = amount + 1 WHERE id = {number - 9};
                                           DELETE FROM orders WHERE id = {min(9 - number, -4)}""")
                    self.writes["orders"] += 1

    def register(self):
        with cql.connect(self.cluster, timeout=2) as driver:
            session = driver.connect()
            while not self.stopping.wait(0.02):
                with contextlib.suppress(cassandra.DriverException, cassandra.cluster.NoHostAvailable,
                                         cassandra.connection.ConnectionException):
                    session.execute("INSERT INTO shop.customers (id, city) VALUES (%s, %s)",
                                    (self.customer(), random.choice(CITIES)))
                    self.writes["customers"] += 1

    def click(self):
        client = producer(self.cluster, **{"socket.timeout.ms": 1500, "request.timeout.ms": 1500, "log_level": 0})
        while not self.stopping.wait(0.01):
            client.produce("clicks", json.dumps({"customer": self.customer()}),
                           on_delivery=lambda error, _: self.writes.update(clicks=error is None))
            client.poll(0)
        client.flush(60)

    def wait_for_progress(self):
        before = self.writes.copy()
        for kind in "orders", "customers", "clicks":
            wait_until(lambda: self.writes[kind] > before[kind] + 30, 90, f"writes of {kind}")


def open_shop(cluster):
    must(cluster, "cql", "-e", """CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};
                                  CREATE TABLE shop.customers (id int PRIMARY KEY, city text)""")
    databases.sql(cluster, "CREATE TABLE orders (id int PRIMARY KEY, customer int, amount int); CREATE TABLE journal (n bigint)")
    must(cluster, "sql", "-f", ROOT / "examples/one_computer.sql")


def from_scratch(cluster):
    """The rows of both views, computed here from what the three stores' own clients read."""
    with cql.connect(cluster, level=cql.CL.ALL, timeout=30) as driver:
        cities = dict(tuple(row) for row in driver.connect().execute("SELECT id, city FROM shop.customers"))
    orders = databases.sql(cluster, "SELECT json_agg(ARRAY[customer, amount]) FROM orders")
    clicks = [value["customer"] for _, value in consume(cluster, "clicks")]
    totals = collections.defaultdict(lambda: [0, 0])
    for place, customer, amount in [(0, *order) for order in orders] + [(1, customer, 1) for customer in clicks]:
        if customer in cities:
            totals[cities[customer]][place] += amount
    counts = collections.Counter(customer for customer, _ in orders)
    return ([(city, *sums) for city, sums in totals.items()],
            sorted(customer for customer in set(clicks) & set(cities) if counts[customer] >= 3), len(clicks))


def check_shop(cluster, sql):
    by_city, regulars, clicks = from_scratch(cluster)
    assert len(regulars) > 5
    follows(sql, "by_city", by_city)
    follows(sql, "regulars", [(customer,) for customer in regulars])
    wait_until(lambda: sql("SELECT sum(unsent_records + lag) FROM asterism_views") == [(0,)], 60, "the sinks")
    cache = {f"city:{city}": {"city": city, "revenue": str(revenue), "clicks": str(clicks)} for city, revenue, clicks in by_city}
    wait_until(lambda: hashes(keys.connect(cluster), "city:") == cache, 30, "the keys")
    assert sorted(alert["customer"] for alert in take_messages(cluster, "alerts")) == regulars
    return clicks


def test_the_readme_shows_the_example():
    example = (ROOT / "examples/one_computer.sql").read_text()
    assert example[example.index("CREATE TABLE"):] in (ROOT / "README.md").read_text()


def test_views_keys_and_alerts_are_right_after_kills_freezes_and_a_new_node(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        open_shop(cluster)
        must(cluster, "sql", "-c", FURTHER_SINKS)

        def flow_leader():
            with Sql(cluster) as sql:
                return int(wait_until(lambda: sql.status("by_city", "node")[0], 30, "a leader")[1:]) - 1

        with Shop(cluster) as shop:
            shop.wait_for_progress()
            for is_kill, find in [(True, flow_leader), (False, flow_leader), (True, lambda: databases.settled(cluster)[0]),
                                  (True, lambda: keys.primary(cluster))]:
                victim = find()
                (cluster.kill if is_kill else cluster.freeze)(victim)
                shop.wait_for_progress()
                (cluster.start if is_kill else cluster.thaw)(victim)
                wait_until_all_are_up(cluster)
            cluster.nodes.append(json.loads(must(cluster, "node", "add", "--json")))
            shop.wait_for_progress()
        with Sql(cluster, 1) as sql:
            each_once = list(range(check_shop(cluster, sql)))
            assert [n for (n,) in sql("SELECT n FROM archived ORDER BY 1")] == each_once
        assert databases.sql(cluster, "SELECT json_agg(n ORDER BY n) FROM journal") == each_once


def test_a_backup_under_writes_is_restored_with_each_alert_once(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        open_shop(cluster)
        must(cluster, "cql", "-e", "ALTER TABLE shop.customers WITH cdc = true")
        with Shop(cluster) as shop:
            for _ in range(3):
                shop.wait_for_progress()
            must(cluster, "backup", tmp_path / "backup")
    with Cluster(tmp_path / "restored", port_offset=OTHER_PORT_OFFSET) as restored, Sql(restored) as sql:
        must(restored, "restore", tmp_path / "backup")
        check_shop(restored, sql)
        cities = dict(sql("TABLE shop.customers"))
        wait_until(lambda: {key["id"]: row["city"] for key, row in consume(restored, "cdc.shop.customers")} == cities, 60,
                   "the topic of changes")


def test_a_view_follows_its_database_through_a_move_a_drop_and_a_restore(tmp_path):
    with Cluster(tmp_path / "data") as cluster, Sql(cluster) as sql:
        databases.sql(cluster, "CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1), (2)")
        sql("CREATE TABLE orders () WITH (database = 'shop'); CREATE MATERIALIZED VIEW ids AS TABLE orders")
        must(cluster, "backup", tmp_path / "backup")
        databases.sql(cluster, "DELETE FROM orders WHERE id = 1; INSERT INTO orders VALUES (3)")
        follows(sql, "ids", [(2,), (3,)])
        databases.must(cluster, "restore", tmp_path / "backup", "--service", "databases", "--replace")
        follows(sql, "ids", [(1,), (2,)])
        databases.must(cluster, "db", "instance", "create", "other")
        databases.must(cluster, "db", "move", "shop", "other")
        databases.sql(cluster, "INSERT INTO orders VALUES (4)")
        follows(sql, "ids", [(1,), (2,), (4,)])
        databases.must(cluster, "db", "drop", "shop")
        fails(sql, "ids", "does not exist")
