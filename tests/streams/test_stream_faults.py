"""Views count each record once and are read at whole steps while nodes are killed, frozen and added; and what large
state costs."""

import collections
import contextlib
import itertools
import json
import random
import threading
import time

import confluent_kafka
import psycopg
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, peak_resident_mb, wait_until
from emergency import Topic, must, wait_until_all_are_up
from views import Sql, consume, produce, producer

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("streams")]

BANK = """
CREATE TABLE transfers (id int, payer int, payee int, amount int) WITH (topic = 'transfers');
CREATE MATERIALIZED VIEW credits AS SELECT payee AS account, sum(amount) FROM transfers GROUP BY 1;
CREATE MATERIALIZED VIEW debits AS SELECT payer AS account, sum(amount) FROM transfers GROUP BY 1;
CREATE MATERIALIZED VIEW balances AS
  SELECT account, coalesce(credits.sum, 0) - coalesce(debits.sum, 0) AS balance FROM credits FULL JOIN debits USING (account);
CREATE MATERIALIZED VIEW total AS SELECT coalesce(sum(balance), 0) AS total FROM balances;
CREATE MATERIALIZED VIEW receipts WITH (topic = 'receipts') AS SELECT id FROM transfers;
CREATE TABLE visits (n int);
"""
CREDITS_LESS_DEBITS = "SELECT coalesce((SELECT sum(sum) FROM credits) - (SELECT sum(sum) FROM debits), 0)"
IMPATIENT = {"transactional.id": "bank", "socket.timeout.ms": 1500, "request.timeout.ms": 1500, "socket.max.fails": 1,
             "socket.connection.setup.timeout.ms": 1000, "api.version.request.timeout.ms": 1000, "reconnect.backoff.max.ms": 200,
             "topic.metadata.refresh.interval.ms": 500}


class Bank:
    """A producer whose transactions commit or abort, and for each node a client that reads totals and inserts rows."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.committed, self.totals = [], collections.Counter()
        self.inserted, self.unknown, self.reads = [], [], [0, 0, 0]
        self.numbers = itertools.count()
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.transfer, daemon=True)]
        self.threads += [threading.Thread(target=self.visit, args=(node,), daemon=True) for node in range(3)]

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

    def transfer(self):
        choose, client = random.Random(1), producer(self.cluster, **IMPATIENT)
        client.init_transactions(60)
        while not self.stopping.wait(0.005):
            batch = [{"id": next(self.numbers), "payer": choose.randrange(20), "payee": choose.randrange(20),
                      "amount": choose.randrange(100)} for _ in range(20)]
            client.begin_transaction()
            for each in batch:
                client.produce("transfers", json.dumps(each), str(each["id"]))
            client.flush(60)
            if end_transaction(client, choose.random() < 0.8):
                self.committed += batch

    def visit(self, node):
        while not self.stopping.wait(0.05):
            with contextlib.suppress(psycopg.OperationalError), Sql(self.cluster, node) as sql:
                while not self.stopping.wait(0.01):
                    self.totals.update(sql("SELECT total FROM total")[0])
                    self.totals.update(sql(CREDITS_LESS_DEBITS)[0])
                    self.unknown.append(number := next(self.numbers))
                    sql("INSERT INTO visits VALUES (%s)", number)
                    self.inserted.append(number)
                    self.reads[node] += 1

    def wait_for_progress(self, nodes):
        before, transfers = list(self.reads), len(self.committed)
        wait_until(lambda: len(self.committed) > transfers + 100 and all(self.reads[node] > before[node] + 5 for node in nodes),
                   40, "transfers and reads")


def end_transaction(client, commits):
    """Whether it has committed."""
    while True:
        try:
            (client.commit_transaction if commits else client.abort_transaction)(60)
            return commits
        except confluent_kafka.KafkaException as error:
            commits = commits and not error.args[0].txn_requires_abort()
            assert error.args[0].retriable() or error.args[0].txn_requires_abort(), error


def leader_of(cluster, view):
    with Sql(cluster) as sql:
        return int(wait_until(lambda: sql.status(view, "node")[0], 30, "a leader")[1:]) - 1


def test_each_record_counts_once_and_the_total_is_always_zero(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        for topic in "transfers", "receipts":
            must(cluster, "topic", "create", topic, "--partitions", 3)
        with Sql(cluster) as sql:
            sql(BANK)
        with Bank(cluster) as bank:
            bank.wait_for_progress(range(3))
            for fault, view in [("kill", "total"), ("freeze", "total"), ("kill", "visits"), ("kill", "total"), ("kill", "total")]:
                victim = leader_of(cluster, view)
                (cluster.kill if fault == "kill" else cluster.freeze)(victim)
                bank.wait_for_progress({0, 1, 2} - {victim})
                (cluster.start if fault == "kill" else cluster.thaw)(victim)
                wait_until_all_are_up(cluster)
            must(cluster, "node", "add")
            with Sql(cluster) as sql:
                sql("CREATE MATERIALIZED VIEW late AS SELECT count(*) FROM transfers, total WHERE total = 0")
            bank.wait_for_progress(range(3))
        assert set(bank.totals) == {0}
        cluster.kill_all()
    with Cluster(tmp_path / "data", None) as cluster, Sql(cluster, 1) as sql:
        wait_until(lambda: sql.current("late") == [(len(bank.committed),)], 30, "the last transaction")
        balances = collections.Counter()
        for each in bank.committed:
            balances.update({each["payee"]: each["amount"]})
            balances.subtract({each["payer"]: each["amount"]})
        assert sql.current("balances") == sorted(balances.items())
        sql.current("receipts")
        assert sorted(row["id"] for _, row in consume(cluster, "receipts")) == [each["id"] for each in bank.committed]
        visits = [n for (n,) in sql("TABLE visits")]
        assert len(visits) == len(set(visits)) and set(bank.inserted) <= set(visits) <= set(bank.unknown)
        must(cluster, "verify")


@pytest.mark.parametrize("later_records", [5, pytest.param(1, marks=pytest.mark.long(seconds=20))])
def test_a_view_fails_when_its_partition_has_lost_what_it_had_read(tmp_path, later_records):
    """The partition begins again, and grows beyond the view's offset or stays below it."""
    with Cluster(tmp_path / "data", 3, OTHER_PORT_OFFSET) as cluster, Sql(cluster) as sql:
        lost = Topic(cluster, "single", partitions=3, replicas=1).leaders().index(2)
        produce(cluster, "single", [{"n": 1}] * 3, partition=lost)
        sql("CREATE TABLE single (n int) WITH (topic = 'single'); CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM single")
        cluster.kill(2)
        must(cluster, "node", "replace", "n3", "--lose-data")
        produce(cluster, "single", [{"n": 10}] * later_records, partition=lost)
        wait_until(lambda: sql.status("total", "state") == ("failed",), 45, "the view to fail", every=0.2)
        assert sql("TABLE total") == [(3,)] and "has lost records that the view had read" in sql.notices[0]
        assert sql.current("total") == [(10 * later_records,)]


def blob_of(choose):
    return choose.randbytes(1000).hex()


@pytest.mark.parametrize("times", [pytest.param(3, marks=pytest.mark.long(seconds=160)),
                                   pytest.param(10, marks=pytest.mark.extra(seconds=200, prints=True))])
def test_a_join_has_more_state_than_the_memory(tmp_path, times):
    memory_mib, count, choose = 128, times * 35_000, random.Random(1)
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, memory=memory_mib) as cluster, Sql(cluster) as sql:
        for side in "lefts", "rights":
            sql(f"CREATE TABLE {side} (id int, blob text) WITH (topic = '{side}')")
        sql("CREATE MATERIALIZED VIEW pairs AS SELECT count(*), sum(length(lefts.blob || rights.blob)) "
            "FROM lefts JOIN rights USING (id)")
        began = time.monotonic()
        for side in "lefts", "rights":
            produce(cluster, side, ({"id": key, "blob": blob_of(choose)} for key in choose.sample(range(count), count)))
        assert sql.current("pairs") == [(count, 4000 * count)]
        (stored,), peak_mb = sql.status("pairs", "disk_bytes"), peak_resident_mb(cluster.nodes[0]["pid"])
        print(f"{stored >> 20} MiB of state in {time.monotonic() - began:.0f} s, with a peak of {peak_mb:.0f} MB")
        assert stored >= times * memory_mib << 20 and peak_mb < 1.5 * memory_mib
