"""Random transactions with an invariant, while the nodes of views and of the primary are killed."""

import collections
import contextlib
import random
import threading

import psycopg
import pytest

import databases
from cluster import Cluster, wait_until
from emergency import must, wait_until_all_are_up
from feeds import follows, take_messages
from views import Sql

pytestmark = [pytest.mark.long(seconds=60), pytest.mark.needs("keys", "queues", "databases")]
ACCOUNTS, FILLER = 20, 3000
VIEWS = """
CREATE TABLE accounts () WITH (database = 'shop'); CREATE TABLE loans () WITH (database = 'shop');
CREATE TABLE gifts () WITH (database = 'shop');
CREATE TABLE bookings () WITH (database = 'shop', table = 'accounts', changes = true);
CREATE MATERIALIZED VIEW money WITH (queue = 'money') AS
  SELECT sum(n) FROM (SELECT balance AS n FROM accounts UNION ALL SELECT amount FROM loans UNION ALL TABLE gifts) AS everything;
CREATE MATERIALIZED VIEW balances AS SELECT id, balance, version FROM accounts;
CREATE MATERIALIZED VIEW statements WITH (queue = 'statements') AS SELECT id, version FROM bookings"""


class Bank:
    """Money moves between accounts and loans, and its sum stays 0. Each update of an account raises its version."""

    def __init__(self, cluster):
        self.cluster, self.commits, self.sums, self.stopping = cluster, 0, collections.Counter(), threading.Event()
        self.threads = [threading.Thread(target=work, args=(node,), daemon=True)
                        for node in range(3) for work in (self.write, self.read)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    @staticmethod
    def transaction():
        one, other = sorted(random.sample(range(ACCOUNTS), 2))
        amount = random.randrange(1, 100)
        book = "UPDATE accounts SET balance = balance + {}, version = version + 1 WHERE id = {};"
        if random.random() < 0.01:
            return book.format(-FILLER, one) + f"UPDATE loans SET amount = amount + 1 WHERE id BETWEEN 1 AND {FILLER}"
        return random.choice([
            book.format(-amount, one) + book.format(amount, other),
            book.format(-amount, one) + f"INSERT INTO loans (amount) VALUES ({amount})",
            book.format(amount, one) + "ROLLBACK",
            f"""WITH repaid AS (DELETE FROM loans WHERE id = (SELECT max(id) FROM loans) AND id > {FILLER} RETURNING amount)
                UPDATE accounts SET balance = balance + amount, version = version + 1 FROM repaid WHERE id = {one}"""])

    def write(self, node):
        while not self.stopping.wait(0.1):
            with contextlib.suppress(psycopg.Error), databases.connect(self.cluster, node, connect_timeout=3) as connection:
                while not self.stopping.wait(0.05):
                    connection.execute(self.transaction(), prepare=False)
                    self.commits += 1

    def read(self, node):
        while not self.stopping.wait(0.1):
            with contextlib.suppress(psycopg.Error), Sql(self.cluster, node) as sql:
                while not self.stopping.wait(0.05):
                    self.sums.update(sql("TABLE money"))

    def wait_for_progress(self):
        commits, reads = self.commits, self.sums.total()
        wait_until(lambda: self.commits > commits + 80 and self.sums.total() > reads + 20, 120, "commits and reads")


def open_bank(cluster):
    databases.sql(cluster, f"""CREATE TABLE accounts (id int PRIMARY KEY, balance int, version int);
                               CREATE TABLE loans (id serial PRIMARY KEY, amount int);
                               CREATE TABLE gifts (amount int PRIMARY KEY); INSERT INTO gifts VALUES (-1), (1);
                               INSERT INTO accounts SELECT generate_series(0, {ACCOUNTS - 1}), 0, 0;
                               INSERT INTO loans (amount) SELECT 0 FROM generate_series(1, {FILLER})""")


def test_no_state_breaks_the_invariant_and_each_change_arrives_once(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        open_bank(cluster)
        must(cluster, "sql", "-c", VIEWS)
        # The counts of the first primary go with it.
        reads = "SELECT seq_scan + idx_scan FROM pg_stat_user_tables WHERE relname = 'gifts'"

        def leader_of(view):
            with Sql(cluster) as sql:
                return int(wait_until(lambda: sql.status(view, "node")[0], 30, "a leader")[1:]) - 1

        def primary():
            return databases.settled(cluster)[0]

        with Bank(cluster) as bank:
            bank.wait_for_progress()
            for find in primary, lambda: leader_of("money"), primary, lambda: leader_of("statements"):
                victim = find()
                cluster.kill(victim)
                bank.wait_for_progress()
                cluster.start(victim)
                wait_until_all_are_up(cluster)
                with Sql(cluster) as sql:
                    sql("REFRESH MATERIALIZED VIEW money")
                assert databases.sql(cluster, reads) == 0
        assert set(bank.sums) == {(0,)}
        with Sql(cluster) as sql, databases.connect(cluster) as postgres:
            accounts = postgres.execute("TABLE accounts").fetchall()
            follows(sql, "balances", accounts)
            sql("REFRESH MATERIALIZED VIEW money; REFRESH MATERIALIZED VIEW statements")
            assert sql("SELECT name, problem FROM asterism_views WHERE problem IS NOT NULL") == []
        assert take_messages(cluster, "money") == [{"sum": 0}]
        versions = collections.defaultdict(list)
        for message in take_messages(cluster, "statements"):
            versions[message["id"]].append(message["version"])
        assert versions == {account: list(range(1, version + 1)) for account, _, version in accounts}
        must(cluster, "verify")


def test_a_view_is_replaced_while_its_node_is_killed(tmp_path):
    def replace(sign):
        with contextlib.suppress(psycopg.Error), Sql(cluster, (leader + 1) % 3) as own:
            own(f"CREATE OR REPLACE MATERIALIZED VIEW part WITH (queue = 'part') AS SELECT id FROM items WHERE id % 100 {sign} 0")

    with Cluster(tmp_path / "data") as cluster:
        databases.sql(cluster, "CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items SELECT generate_series(1, 30000)")
        must(cluster, "sql", "-c", """CREATE TABLE items () WITH (database = 'shop');
             CREATE MATERIALIZED VIEW part WITH (queue = 'part', snapshot = false) AS SELECT id FROM items WHERE id % 100 > 0;
             CREATE MATERIALIZED VIEW size WITH (queue = 'size') AS SELECT count(*) FROM part""")
        with Sql(cluster) as sql:
            leader = int(sql.status("part", "node")[0][1:]) - 1
        replacing = threading.Thread(target=replace, args=(">=",))
        with Sql(cluster, (leader + 1) % 3) as sql:
            replacing.start()
            wait_until(lambda: sql.status("part", "rows")[0] < 29700, 60, "the old rows to leave")
            cluster.kill(leader)
            assert sql.current("size") == [(30000,)]
            replacing.join()
            sql("REFRESH MATERIALIZED VIEW part")
        added = take_messages(cluster, "part", (leader + 1) % 3)
        assert sorted(message["id"] for message in added) == list(range(100, 30001, 100))
        assert take_messages(cluster, "size", (leader + 1) % 3) == [{"count": 29700}, {"count": 30000}]


def test_views_go_on_when_their_database_moves(tmp_path):
    with Cluster(tmp_path / "data", 1) as cluster, Sql(cluster) as sql:
        databases.sql(cluster, "CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
        sql("CREATE TABLE items () WITH (database = 'shop'); CREATE MATERIALIZED VIEW ids WITH (queue = 'ids') AS TABLE items")
        must(cluster, "db", "instance", "create", "other")
        must(cluster, "db", "move", "shop", "other")
        databases.sql(cluster, "INSERT INTO items VALUES (2)")
        assert sql.current("ids") == [(1,), (2,)]
        assert take_messages(cluster, "ids") == [{"id": 1}, {"id": 2}]
