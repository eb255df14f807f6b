"""A backup is taken under load with one node down. Then all machines are erased, and it is restored into other sizes."""

import concurrent.futures
import itertools
import shutil
import threading
import types

import confluent_kafka
import pytest

import applications
import ethereum
import shop
from cluster import Cluster, nodes_agree, wait_until
from cql import Writers, connect
from kafka_clients import bootstrap

ROTATED = shop.LARGE[:200_000]


def produce_events(cluster, acknowledged, stop):
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap(cluster), "enable.idempotence": True,
                                         "log_level": 0})
    for number in itertools.takewhile(lambda _: not stop.wait(0.005), itertools.count()):
        producer.produce("events", str(number), on_delivery=lambda error, sent: error or acknowledged.append(sent.value()))
        producer.poll(0)
    producer.flush(60)


def rotate_file(cluster, rounds, stop):
    """At every moment one of the two directories has the content. A walk of the live namespace would miss it."""
    while not stop.is_set():
        old, new = ("/a/it", "/z/it") if len(rounds) % 2 == 0 else ("/z/it", "/a/it")
        shop.write(cluster, new, ROTATED)
        shop.webhdfs(cluster, "DELETE", old, "DELETE")
        rounds.append(new)


def count_up(cluster, totals, stop):
    while not stop.is_set():
        totals.append(applications.call(cluster, "visits", "add", "1"))


def back_up_under_load(cluster, folder):
    """Returns what had been acknowledged before."""
    events, rounds, totals, stop = [], [], [], threading.Event()
    with connect(cluster, only=0, timeout=60) as driver, concurrent.futures.ThreadPoolExecutor() as pool:
        writers = Writers([driver.connect()], "shop.load", threads=1)
        loads = [pool.submit(produce_events, cluster, events, stop), pool.submit(rotate_file, cluster, rounds, stop),
                 pool.submit(count_up, cluster, totals, stop)]
        try:
            wait_until(lambda: len(events) > 50 and len(rounds) > 2 and totals and writers.acknowledged[0], 120, "the load")
            before = types.SimpleNamespace(rows=list(writers.acknowledged[0]), events=list(events), visits=totals[-1])
            before.report = shop.run_json(cluster, "backup", folder)[0]
        finally:
            stop.set()
            writers.stop()
        for load in loads:
            load.result()
    return before


@pytest.fixture(scope="module")
def lost(tmp_path_factory):
    home = tmp_path_factory.mktemp("lost")
    with Cluster(home / "data") as cluster:
        shop.fill(cluster)
        shop.cql(cluster, "CREATE TABLE shop.load (w int, s int, v int, PRIMARY KEY (w, s))")
        shop.run(cluster, "topic", "create", "events")
        shop.write(cluster, "/a/it", ROTATED)
        applications.deploy(cluster, "visits", applications.TOURS["counter"])
        wait_until(lambda: shop.bitcoin(cluster, 2, "getblockcount") == 102, 90, "the blocks to reach n3")
        shop.run(cluster, "backup", home / "backups")
        cluster.kill(2)
        wait_until(lambda: nodes_agree(cluster), 90, "the others to find n3 down")
        seen = shop.seen(cluster)
        applications.call(cluster, "visits", "add", "0")
        before = back_up_under_load(cluster, home / "backups")
    shutil.rmtree(cluster.data)
    return types.SimpleNamespace(folder=home / "backups", torrent=shop.torrent_file(cluster), seen=seen, before=before)


def test_the_backup_is_complete_and_names_what_the_dead_node_alone_had(lost):
    report = lost.before.report
    assert (report["backup"], report["complete"], report["lacking"]) == (2, True, [])
    assert set(report["services"]) == {"tables", "log", "files", "ledgers", "swarms", "applications", "settings"}
    assert report["notes"] == ["n3 is down: the part bitcoin-n3, which has no replica, is that of backup 1"]


def check_what_the_load_wrote(cluster, before):
    assert {row["s"] for row in shop.cql(cluster, "SELECT s FROM shop.load WHERE w = 0")} >= set(before.rows)
    assert [record[3] for record in shop.records(cluster, "events", 1)[0]][:len(before.events)] == before.events
    assert applications.call(cluster, "visits", "add", "0") >= before.visits
    rotated = [file for name in ("/a", "/z") for file in shop.tree(cluster, name).values()]
    assert hash(ROTATED) in [file["content"] for file in rotated]


def check_that_all_go_on(cluster, lost, tmp_path):
    shop.produce(cluster, "orders", [b"a", b"b", b"c"], 3)
    assert [each[-1][::3] for each in shop.records(cluster, "orders", 3)] == [(100, b"a"), (100, b"b"), (100, b"c")]
    assert applications.call(cluster, "counter", "add", "1") == 6
    sender, receiver = ethereum.ask(cluster, 0, "eth_accounts")[:2]
    ethereum.ask(cluster, 0, "eth_sendTransaction", {"from": sender, "to": receiver, "value": "0x1"}, timeout=90)
    assert ethereum.ask(cluster, 0, "eth_getTransactionCount", sender, "latest") == "0x4"
    node = cluster.nodes[-1]
    shop.run(cluster, "torrent", "get", lost.torrent, "--dir", tmp_path, "--peer", f"{node['address']}:{node['torrent']}")
    assert (tmp_path / "large").read_bytes() == shop.LARGE


@pytest.mark.parametrize("nodes", [1, 5])
def test_everything_comes_back(lost, tmp_path, nodes):
    with Cluster(tmp_path / "data", nodes=nodes) as cluster:
        report = shop.run_json(cluster, "restore", lost.folder)[0]
        assert ("keyspace shop gets a replication factor of 1 instead of 3" in report["notes"]) == (nodes == 1)
        # What the restore has acknowledged is on disk.
        cluster.kill_all()
        cluster.begin()
        assert shop.seen(cluster) == lost.seen
        assert [[record[0] for record in each[:1]] for each in lost.seen["billing"]] == [[60], [99], []]
        node, wallet = (0, "till.n3") if nodes == 1 else (2, "till")
        assert shop.bitcoin(cluster, node, "getbalance", wallet=wallet) == 7
        check_what_the_load_wrote(cluster, lost.before)
        check_that_all_go_on(cluster, lost, tmp_path)
        shop.run(cluster, "verify")
