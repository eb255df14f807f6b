"""Queues while real nodes are killed, frozen, added and removed, with a full disk, and with a long backlog."""

import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import random
import subprocess
import time

import amqp
import pika
import pytest

from cluster import SMALL_DISK_MB, Cluster, command, find_paths, peak_resident_mb, wait_until
from queues import STOMP_PORT, amqp_url, api, confirming, connect, next_message, queue_command, ready, receive
from shop import Shop

pytestmark = pytest.mark.long(seconds=110)


def test_nothing_is_lost_or_repeated_while_nodes_are_killed(tmp_path):
    with Cluster(tmp_path / "data", stomp_port=STOMP_PORT) as cluster:
        def faults(progress):
            for node in 0, 1, 2, 0, 1, 2:
                progress()
                cluster.kill(node)
                progress()
                cluster.start(node)
            cluster.freeze(0)
            progress()
            cluster.thaw(0)
            for node in range(3):
                cluster.kill(node)
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                list(pool.map(cluster.start, range(3)))
            progress()

        Shop(cluster).run(faults)
        assert command("verify", "--data", cluster.data, timeout=120).returncode == 0


def test_nothing_is_lost_or_repeated_while_members_change(tmp_path):
    with Cluster(tmp_path / "data", stomp_port=STOMP_PORT) as cluster:
        def faults(progress):
            for change in ["add"], ["decommission", "n1"]:
                progress()
                assert command("node", *change, "--data", cluster.data, timeout=180).returncode == 0
            progress()

        Shop(cluster).run(faults)


def test_what_the_clients_of_a_dead_node_had_is_released(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        doomed, survivor = confirming(cluster, 0), confirming(cluster, 1)
        doomed.queue_declare("mine", exclusive=True)
        doomed.queue_bind("mine", "amq.fanout")
        doomed.queue_declare("work")
        for queue in "mine", "work":
            doomed.basic_publish("", queue, "x")
        assert doomed.basic_get("work")[2] == b"x"
        cluster.kill(0)
        assert survivor.queue_declare("mine", exclusive=True).method.message_count == 0
        assert next_message(survivor, "work")[0].redelivered
        wait_until(lambda: api(cluster, "GET", "queues", "/", "mine", "bindings", node=1).json()[1:] == [], 30, "the unbinding")

        lonely = confirming(cluster, 1)
        # Unlike pika, it closes a connection without closing the channels first.
        leaving = amqp.Connection(f"{cluster.nodes[1]['address']}:{cluster.nodes[1]['amqp']}")
        leaving.connect()
        without_confirms = leaving.channel()
        cluster.kill(2)
        without_confirms.basic_publish(amqp.Message("not stored"), routing_key="work")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            closing = pool.submit(leaving.close)
            with pytest.raises(pika.exceptions.ConnectionClosedByBroker, match="320.*CONNECTION_FORCED"):
                lonely.basic_publish("", "work", "unconfirmed")
            assert isinstance(closing.exception(), amqp.exceptions.ConnectionForced)


def test_a_full_disk_blocks_publishers_until_there_is_room(small_disk):
    with Cluster(small_disk, nodes=1) as cluster:
        publisher, consumer = connect(cluster), connect(cluster).channel()
        told = []
        publisher.add_on_connection_blocked_callback(lambda *_: told.append("blocked"))
        publisher.add_on_connection_unblocked_callback(lambda *_: told.append("unblocked"))
        channel = publisher.channel()
        channel.queue_declare("brim")
        channel.basic_publish("", "brim", "before")
        disk = os.statvfs(small_disk)
        (small_disk / "ballast").write_bytes(bytes(disk.f_bavail * disk.f_frsize - (28 << 20)))

        def is_blocked():
            channel.basic_publish("", "brim", "during")
            publisher.process_data_events(0.1)
            return told

        wait_until(is_blocked, 60, "connection.blocked")
        assert next_message(consumer, "brim")[2] == b"before"
        (small_disk / "ballast").unlink()
        receive(publisher, lambda: told == ["blocked", "unblocked"], "connection.unblocked")
        assert ready(channel, "brim") > 0


def test_a_purge_frees_the_disk_that_a_backlog_has_filled(small_disk):
    with Cluster(small_disk, nodes=1) as cluster:
        queue_command(cluster, "declare", "brim")
        message = {"routing_key": "brim", "payload_encoding": "base64"}

        def publish():
            payload = base64.b64encode(random.randbytes(500_000)).decode()
            return api(cluster, "POST", "exchanges", "/", "amq.default", "publish", body={**message, "payload": payload})

        def is_reclaimed():
            """None if a file was deleted meanwhile."""
            with contextlib.suppress(FileNotFoundError):
                return sum(file.stat().st_size for file in (small_disk / "n1/data/state").glob("*.blob")) < 20 << 20

        stored = next(count for count in range(2 * SMALL_DISK_MB) if not publish().ok)
        assert stored > 50
        wait_until(lambda: command("queue", "purge", "brim", "--data", cluster.data).returncode == 0, 60, "the purge", every=0.5)
        wait_until(lambda: publish().ok, 60, "room", every=0.5)
        wait_until(is_reclaimed, 60, "the reclaim")


def test_a_large_message_is_not_read_with_the_records_beside_it(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        def read_mb():
            return int(pathlib.Path(f"/proc/{cluster.nodes[0]['pid']}/io").read_text().split()[1]) >> 20

        channel = confirming(cluster)
        channel.queue_declare("mixed")
        # More small ones than a queue reads ahead, and few enough to share a block with the large one.
        for body in [b"small"] * 100 + [random.randbytes(15 << 20)]:
            channel.basic_publish("", "mixed", body)
        blob = wait_until(lambda: find_paths(cluster.data, "**/state/*.blob"), 30, "a flush")[0]
        wait_until(lambda: find_paths(cluster.data, "**/state/*.sst") and blob.stat().st_size > 15 << 20, 30, "its end")
        before = read_mb()
        assert [channel.basic_get("mixed", auto_ack=True)[2] for _ in range(19)] == [b"small"] * 19
        assert read_mb() - before < 5


def fill(cluster, count, queue="backlog"):
    """Messages a second. Each is a line of 1,000 random bytes. The tool ends when all are stored."""
    began = time.monotonic()
    with subprocess.Popen(["amqp-publish", "-u", amqp_url(cluster, 0), "-r", queue, "-l"], stdin=subprocess.PIPE) as tool:
        for _ in range(count // 1000):
            lines = bytearray(random.randbytes(1_000_000).replace(b"\n", b"n").replace(b"\0", b"0"))
            lines[999::1000] = b"\n" * 1000
            tool.stdin.write(lines)
    assert tool.returncode == 0
    return round(count / (time.monotonic() - began))


def drain(channel, queue, count):
    began = time.monotonic()
    channel.basic_qos(prefetch_count=1000)
    for number, (method, _, _) in zip(range(1, count + 1), channel.consume(queue)):
        if number % 200 == 0:
            channel.basic_ack(method.delivery_tag, multiple=True)
    channel.close()
    return round(count / (time.monotonic() - began))


@pytest.mark.long(seconds=15, alone=True)  # a queue that fills slowly has its messages written once more
def test_a_backlog_is_written_twice_and_its_disk_comes_back_without_other_data(tmp_path):
    other_mb, backlog_mb = 60, 300
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        def written_mb():
            words = pathlib.Path(f"/proc/{cluster.nodes[0]['pid']}/io").read_text().split()
            return int(words[words.index("write_bytes:") + 1]) / 1e6

        def files():
            """None if one was deleted meanwhile."""
            with contextlib.suppress(FileNotFoundError):
                return {file.name: file.stat().st_size for file in (cluster.data / "n1/data/state").iterdir()}

        connection = connect(cluster, heartbeat=0)
        for queue in "other", "backlog":
            connection.channel().queue_declare(queue, durable=True)
        fill(cluster, 1000 * other_mb, "other")
        others = {name for name in wait_until(files, 10, "the files") if name.endswith(".blob")}
        before = written_mb()
        fill(cluster, 1000 * backlog_mb)
        filled = written_mb()
        assert sum(wait_until(files, 10, "the files").values()) > backlog_mb * 1e6
        drain(connection.channel(), "backlog", 1000 * backlog_mb)
        left = wait_until(lambda: (now := files()) and sum(now.values()) < 1.3e6 * other_mb and now, 60, "the disk", every=0.5)
        times = {"filling": (filled - before) / backlog_mb, "draining": (written_mb() - filled) / backlog_mb}
        print(f"a message is written {times['filling']:.2f} times, and {times['draining']:.2f} times more until its disk is free")
        assert 1 < times["filling"] and sum(times.values()) <= 2.5
        assert others and others <= set(left)
        assert ready(connection.channel(), "other") == 1000 * other_mb


@pytest.mark.parametrize("messages", [pytest.param(500_000, marks=pytest.mark.long(seconds=60, alone=True)),
                                      pytest.param(2_000_000, marks=pytest.mark.extra(seconds=200, prints=True))])
def test_a_backlog_costs_neither_memory_nor_speed(tmp_path, messages):
    sample = 100_000
    with Cluster(tmp_path / "data") as cluster:
        connection = connect(cluster, heartbeat=0)
        channel = connection.channel()
        channel.queue_declare("backlog", durable=True)
        empty = fill(cluster, sample), drain(connection.channel(), "backlog", sample)
        filling = fill(cluster, messages)
        long = fill(cluster, sample), drain(connection.channel(), "backlog", sample)
        peaks = [round(peak_resident_mb(node["pid"])) for node in cluster.nodes]
        cluster.kill_all()
        began = time.monotonic()
        with Cluster(cluster.data) as again:
            assert connect(again).channel().basic_get("backlog")[0].message_count == messages - 1
            took = round(time.monotonic() - began, 2)
            print(json.dumps({"empty": empty, "filling": filling, "long": long, "peak_mb": peaks, "served_after_s": took}))
        assert max(peaks) <= 256
        assert all(rate > 0.6 * usual for rate, usual in zip(long, empty))


@pytest.mark.long(seconds=30, alone=True)
def test_ten_thousand_idle_queues(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        channel = connect(cluster).channel()
        began = time.monotonic()
        for number in range(10_000):
            channel.queue_declare(f"queue{number}", durable=True)
        each_ms = (time.monotonic() - began) / 10
        assert queue_command(cluster, "list")[0]["queue_count"] == 10_000
        peaks = [round(peak_resident_mb(node["pid"])) for node in cluster.nodes]
        print(json.dumps({"declare_ms": round(each_ms, 2), "peak_mb": peaks}))
        assert each_ms < 10 and max(peaks) < 100
