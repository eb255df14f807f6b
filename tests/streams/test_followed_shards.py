"""Views over a database with shards, while these are split and nodes are killed."""

import collections
import concurrent.futures
import contextlib
import json
import random
import threading

import psycopg
import pytest

import databases
from cluster import Cluster, wait_until
from emergency import must, run, wait_until_all_are_up
from feeds import take_messages
from views import Sql

pytestmark = [pytest.mark.long(seconds=180), pytest.mark.needs("keys", "queues", "databases")]
ACCOUNTS, IDLE_ACCOUNTS = 40, 5000
SCHEMA = """
CREATE TABLE lands (code int PRIMARY KEY, name text); CREATE TABLE notes (id int PRIMARY KEY);
CREATE TABLE accounts (id int PRIMARY KEY, land int, balance int, version int)"""
DISTRIBUTION = "SELECT create_reference_table('lands'), create_distributed_table('accounts', 'id')"
ROWS = f"""
INSERT INTO lands VALUES (0, 'north'), (1, 'south');
INSERT INTO accounts SELECT n, n % 2, 0, 0 FROM generate_series(0, {ACCOUNTS + IDLE_ACCOUNTS - 1}) n"""
TOTALS = "SELECT name, count(*), sum(balance), sum(version) AS versions FROM accounts JOIN lands ON land = code GROUP BY name"
VIEWS = f"""
CREATE TABLE accounts () WITH (database = 'shop'); CREATE TABLE lands () WITH (database = 'shop');
CREATE TABLE bookings () WITH (database = 'shop', table = 'accounts', changes = true);
CREATE TABLE land_changes () WITH (database = 'shop', table = 'lands', changes = true);
CREATE MATERIALIZED VIEW totals AS {TOTALS};
CREATE MATERIALIZED VIEW sizes WITH (queue = 'sizes') AS SELECT count(*) FROM accounts;
CREATE MATERIALIZED VIEW statements WITH (queue = 'statements') AS SELECT id, version FROM bookings;
CREATE MATERIALIZED VIEW renamings AS SELECT _op, name FROM land_changes"""


class Transfers:
    """Each update of an account raises its version."""

    def __init__(self, cluster):
        self.cluster, self.commits, self.stopping = cluster, 0, threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(node,), daemon=True) for node in range(3)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def write(self, node):
        book = "UPDATE accounts SET balance = balance + {}, version = version + 1 WHERE id = {};"
        while not self.stopping.wait(0.1):
            with contextlib.suppress(psycopg.Error), databases.connect(self.cluster, node, connect_timeout=3) as connection:
                while not self.stopping.wait(0.05):
                    one, other = sorted(random.sample(range(ACCOUNTS), 2))
                    connection.execute(book.format(-5, one) + book.format(5, other), prepare=False)
                    self.commits += 1

    def wait_for_progress(self):
        commits = self.commits
        wait_until(lambda: self.commits > commits + 60, 120, "commits")


def rows_of(cluster, query):
    with databases.connect(cluster) as postgres:
        return sorted(postgres.execute(query).fetchall())


def assert_views_have_all(cluster):
    # The resolvers end what a killed router has left.
    wait_until(lambda: databases.sql(cluster, "SELECT sum(balance) FROM accounts") == 0, 60, "whole transactions")
    with Sql(cluster) as sql:
        assert sorted(sql.current("totals")) == rows_of(cluster, TOTALS)
        sql("REFRESH MATERIALIZED VIEW statements; REFRESH MATERIALIZED VIEW sizes")
        assert sql("SELECT name, problem FROM asterism_views WHERE problem IS NOT NULL") == []
    versions = collections.defaultdict(list)
    for message in take_messages(cluster, "statements"):
        versions[message["id"]].append(message["version"])
    changed = rows_of(cluster, "SELECT id, version FROM accounts WHERE version > 0")
    assert versions == {account: list(range(1, version + 1)) for account, version in changed}
    assert take_messages(cluster, "sizes") == [{"count": ACCOUNTS + IDLE_ACCOUNTS}]


def test_each_change_arrives_once_and_in_order_while_shards_split_and_nodes_die(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        must(cluster, "db", "create", "shop", "--shards", 2)
        for text in SCHEMA, DISTRIBUTION, ROWS:
            databases.sql(cluster, text)
        must(cluster, "sql", "-c", VIEWS)
        databases.sql(cluster, "UPDATE lands SET name = 'east' WHERE code = 0")

        def restart_the_node_of(view):
            with Sql(cluster) as sql:
                victim = int(wait_until(lambda: sql.status(view, "node")[0], 30, "a leader")[1:]) - 1
            cluster.kill(victim)
            transfers.wait_for_progress()
            cluster.start(victim)
            wait_until_all_are_up(cluster)

        with Transfers(cluster) as transfers, concurrent.futures.ThreadPoolExecutor() as pool:
            transfers.wait_for_progress()
            splitting = pool.submit(run, cluster, "db", "split", "shop", "--shard", "shop_2")
            wait_until(lambda: "shop_3" in must(cluster, "db", "status"), 60, "the split to begin")
            restart_the_node_of("statements")
            splitting.result()
            wait_until(lambda: not json.loads(must(cluster, "db", "status", "--json")).get("change"), 240, "the split to end")
            assert databases.sql(cluster, "SELECT count(*) FROM pg_shards.map") == 3
            restart_the_node_of("totals")
        assert_views_have_all(cluster)
        with Sql(cluster) as sql:
            assert sql.current("renamings") == [("update", "east")]


def test_a_view_that_waits_for_two_splits_reads_them_in_order(tmp_path):
    with Cluster(tmp_path / "data", 1) as cluster, Sql(cluster) as sql:
        must(cluster, "db", "instance", "create", "shop_1")
        must(cluster, "db", "create", "shop", "--instance", "shop_1")
        databases.sql(cluster, SCHEMA + ";" + ROWS)
        sql(VIEWS)
        must(cluster, "db", "shard", "shop")
        databases.sql(cluster, DISTRIBUTION)
        databases.sql(cluster, """CREATE POLICY everything ON accounts USING (true);
                                  ALTER TABLE accounts ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY""")
        wait_until(lambda: sql.status("statements", "problem")[0], 60, "the view to stop")
        raise_all = f"UPDATE accounts SET version = version + 1 WHERE id < {ACCOUNTS}"
        for shard in "shop_1", "shop_2":
            databases.sql(cluster, raise_all)
            must(cluster, "db", "split", "shop", "--shard", shard)
        databases.sql(cluster, raise_all)
        databases.sql(cluster, "ALTER TABLE accounts DISABLE ROW LEVEL SECURITY")
        wait_until(lambda: not sql("SELECT name FROM asterism_views WHERE problem IS NOT NULL"), 60, "the views to go on")
        assert_views_have_all(cluster)


def test_queries_and_sinks_pass_the_router(tmp_path):
    with Cluster(tmp_path / "data", 1) as cluster, Sql(cluster) as sql:
        must(cluster, "db", "create", "shop", "--shards", 2)
        for text in SCHEMA, DISTRIBUTION, ROWS:
            databases.sql(cluster, text)
        sql("CREATE TABLE accounts () WITH (database = 'shop'); CREATE TABLE lands () WITH (database = 'shop')")
        assert sorted(sql(TOTALS)) == rows_of(cluster, TOTALS)
        assert sql("SELECT land FROM accounts WHERE id = 7") == [(1,)]
        sql("""CREATE MATERIALIZED VIEW debtors WITH (database = 'shop', table = 'notes', key = 'id') AS
               SELECT id FROM accounts WHERE balance < 0""")
        databases.sql(cluster, "UPDATE accounts SET balance = -1 WHERE id < 9")
        sql("REFRESH MATERIALIZED VIEW debtors")
        assert rows_of(cluster, "TABLE notes") == [(n,) for n in range(9)]
        sql("CREATE TABLE by_keys () WITH (database = 'shop', table = 'accounts', transactions = false)")
        with pytest.raises(psycopg.errors.FeatureNotSupported, match="with shards"):
            sql("CREATE MATERIALIZED VIEW converged AS TABLE by_keys")
        databases.sql(cluster, "CREATE TABLE copies (id int PRIMARY KEY)")
        databases.sql(cluster, "SELECT create_distributed_table('copies', 'id')")
        with pytest.raises(psycopg.Error, match="with shards"):
            sql("""CREATE MATERIALIZED VIEW copied WITH (database = 'shop', table = 'copies', key = 'id') AS
                   SELECT code AS id FROM lands""")
        sql("""CREATE TABLE copy_changes () WITH (database = 'shop', table = 'copies', changes = true);
               CREATE MATERIALIZED VIEW moves AS TABLE copy_changes""")
        databases.sql(cluster, "SELECT undistribute_table('copies')")
        wait_until(lambda: "has become local" in (sql.status("moves", "problem")[0] or ""), 30, "the warning")
