"""Transactions across shards stay whole: while nodes are killed and a shard is split, in a backup and in an export."""

import concurrent.futures
import contextlib
import itertools
import re
import shutil
import subprocess
import threading
import time

import psycopg
import pytest

from cluster import ASTERISM, Cluster, command, wait_until
from databases import connect, must, settled, sql, tool
from postgresql import PROGRAMS
from shards import key_on, on_each_shard, on_shard

pytestmark = pytest.mark.long(seconds=170)

KEYS = {"accounts": "aid", "tellers": "tid", "branches": "bid", "history": "aid"}
SUMS = """SELECT (SELECT sum(abalance) FROM pgbench_accounts), (SELECT sum(tbalance) FROM pgbench_tellers),
                 (SELECT sum(bbalance) FROM pgbench_branches), (SELECT sum(delta) FROM pgbench_history)"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("shard_faults") / "data") as running:
        must(running, "db", "create", "shop", "--shards", "3")
        tool(running, 0, "pgbench", "-i", "-I", "dt", "shop")
        for table, key in KEYS.items():
            sql(running, f"SELECT create_distributed_table('pgbench_{table}', '{key}')")
        tool(running, 0, "pgbench", "-i", "-I", "gvp", "-s", 2, "shop")
        sql(running, "CREATE TABLE booked (id bigint PRIMARY KEY, booking int); SELECT create_distributed_table('booked', 'id')")
        yield running


class Bank:
    """At each node pgbench runs again and again, and a client books rows on all shards and notes what was acknowledged."""

    numbers = itertools.count(1)

    def __init__(self, cluster):
        self.cluster = cluster
        self.acknowledged, self.benched = set(), 0
        self.latest_booking = 0
        self.stopped = threading.Event()

    def bench(self, node):
        where = self.cluster.nodes[node]
        while not self.stopped.wait(0.3):
            done = subprocess.run([PROGRAMS / "pgbench", "-h", where["address"], "-p", str(where["postgresql"]), "-n", "-c", "2",
                                   "-R", "30", "-T", "5", "-M", ("simple", "extended", "prepared")[node], "shop"],
                                  capture_output=True, text=True, timeout=170)
            self.benched += sum(map(int, re.findall(r"actually processed: (\d+)", done.stdout)))

    def book(self, node):
        while not self.stopped.wait(0.1):
            with contextlib.suppress(psycopg.OperationalError), connect(self.cluster, node) as connection:
                while not self.stopped.wait(0.01):
                    number, began = next(self.numbers), time.monotonic()
                    rows = ", ".join(f"({8 * number + n}, {number})" for n in range(8))
                    connection.execute(f"INSERT INTO booked VALUES {rows}")
                    self.acknowledged.add(number)
                    self.latest_booking = max(self.latest_booking, began)

    def goes_on(self):
        began, before = time.monotonic(), len(self.acknowledged)
        wait_until(lambda: self.latest_booking > began and len(self.acknowledged) > before + 20, 90, "bookings")

    def __enter__(self):
        pool = concurrent.futures.ThreadPoolExecutor(6)
        self.clients = [pool.submit(work, node) for work in (self.bench, self.book) for node in range(3)]
        return self

    def __exit__(self, *_):
        self.stopped.set()
        for client in self.clients:
            client.result(180)


def check_whole(cluster, acknowledged, benched, database="shop"):
    wait_until(lambda: not any(on_each_shard(cluster, "TABLE pg_prepared_xacts", shards=4)), 60, "the resolvers", every=0.3)
    with connect(cluster, dbname=database) as connection:
        assert len(set(connection.execute(SUMS).fetchone())) == 1
        assert connection.execute("SELECT count(*) FROM pgbench_history").fetchone()[0] >= benched
        rows = dict(connection.execute("SELECT booking, count(*) FROM booked GROUP BY 1").fetchall())
    assert set(rows.values()) == {8} and acknowledged <= set(rows)


def stage_of_split(cluster):
    status = command("db", "status", "--data", cluster.data).stdout
    return next((words for words in ("is copied", "deletes the moved rows", "splitting") if words in status), None)


def test_sums_agree_while_each_node_is_killed_and_a_shard_is_split(cluster):
    with Bank(cluster) as bank:
        bank.goes_on()
        split = subprocess.Popen([ASTERISM, "db", "split", "shop", "--shard", "shop_2", "--data", cluster.data])
        wait_until(lambda: stage_of_split(cluster) == "is copied", 120, "the copy", every=0.1)
        for node in range(3):
            print(f"n{node + 1} is killed; the split: {stage_of_split(cluster)}")
            cluster.kill(node)
            bank.goes_on()
            cluster.start(node)
            for number in (1, 2, 3, 4):
                settled(cluster, name=f"shop_{number}")
        assert split.wait(240) == 0
        bank.goes_on()
    assert bank.benched > 50
    check_whole(cluster, bank.acknowledged, bank.benched)
    decisions = "SELECT count(*) FROM pg_stat_all_tables WHERE relname = 'decisions' AND n_tup_del > 0"
    wait_until(lambda: on_each_shard(cluster, decisions)[0] == [(1,)], 90, "the end of old decisions", every=1)


@pytest.mark.parametrize("end, rows", [("COMMIT", 2), ("ROLLBACK", 0)])
def test_a_prepared_part_follows_its_decider(cluster, end, rows):
    sql(cluster, f"CREATE TABLE t_{end} (id int); SELECT create_distributed_table('t_{end}', 'id')")
    with on_shard(cluster, 2) as decider, on_shard(cluster, 3) as follower:
        for number, connection in ((2, decider), (3, follower)):
            connection.execute(f"BEGIN; INSERT INTO t_{end} VALUES ({key_on(connection, number)})")
        name = f"asterism:1:{decider.execute('SELECT pg_current_xact_id()').fetchone()[0]}:77"
        follower.execute(f"PREPARE TRANSACTION '{name}'")
        # One that no shard has decided ends, so the resolver has seen the older one.
        follower.execute("BEGIN; PREPARE TRANSACTION 'asterism:1:99999999:78'")
        wait_until(lambda: follower.execute("SELECT gid FROM pg_prepared_xacts").fetchall() == [(name,)], 60, "the resolver")
        decider.execute(f"SELECT pg_shards.decide(77); {end}")
        wait_until(lambda: not follower.execute("TABLE pg_prepared_xacts").fetchall(), 60, "the resolver")
    assert sql(cluster, f"SELECT count(*) FROM t_{end}") == rows


def test_a_router_that_has_missed_a_change_learns_it(cluster):
    sql(cluster, "CREATE TABLE late AS SELECT generate_series(1, 100) AS n")
    assert sql(cluster, "SELECT count(*) FROM late", node=2) == 100
    cluster.freeze(2)
    try:
        def is_distributed():
            with contextlib.suppress(psycopg.OperationalError):
                return sql(cluster, "SELECT create_distributed_table('late', 'n')") is not None

        wait_until(is_distributed, 90, "the distribution", every=0.5)
    finally:
        cluster.thaw(2)
    assert sql(cluster, "SELECT count(*) FROM late", node=2) == 100


def test_an_export_under_load_has_whole_transactions(cluster, tmp_path):
    for number in (1, 2, 3, 4):
        settled(cluster, name=f"shop_{number}")
    with Bank(cluster) as bank:
        bank.goes_on()
        before = bank.acknowledged.copy()
        must(cluster, "db", "export", "shop", tmp_path / "shop.sql")
    must(cluster, "db", "import", tmp_path / "shop.sql", "--as", "exported")
    check_whole(cluster, before, 0, "exported")


def test_a_backup_under_load_has_whole_transactions(cluster, tmp_path):
    for number in (1, 2, 3, 4):
        settled(cluster, name=f"shop_{number}")
    with Bank(cluster) as bank:
        bank.goes_on()
        before = bank.acknowledged.copy()
        must(cluster, "backup", tmp_path / "backups")
    cluster.end()
    with Cluster(tmp_path / "new", 1) as new:
        must(new, "restore", tmp_path / "backups")
        check_whole(new, before, 0)
        sql(new, "UPDATE pgbench_tellers SET tbalance = 0")
        assert command("db", "drop", "shop", "--data", new.data, timeout=120).returncode == 0
    shutil.rmtree(tmp_path / "backups")
