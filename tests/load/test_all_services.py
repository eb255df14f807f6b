"""With every service under load at once, each node stays within its memory budget. Each load prepares the cluster and
returns its clients: functions that do one round of work and check it, which run side by side, again and again."""

import functools
import itertools
import json
import multiprocessing
import os
import pathlib
import re
import subprocess
import sys
import time
import traceback
import uuid

import pytest
import requests

sys.path[:0] = [str(pathlib.Path(__file__).parents[1] / folder) for folder in ("content", "jobs")]

import large_requests
from applications import deploy
from cluster import PORT_OFFSET, Cluster, command, peak_resident_mb
from ethereum import ask
from hdfs_clients import hdfs_cli
from ipfs import Ipfs
from jobs import Jobs
from kafka_clients import bootstrap
from queues import connect as connect_amqp
from streams import connect as connect_sql
from torrents import torrent
from zookeeper import kazoo

pytestmark = pytest.mark.long(seconds=360, alone=True, prints=True)

MEMORY_MIB = 256
SECONDS = 60
REFUSED = "refused"
# The nodes' errors when their one disk is too busy: a write misses its deadline, or an application its lease.
TIMED_OUT = re.compile("no majority|exited during the call|timed out|in time")


def check(done):
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def run(cluster, *arguments):
    return check(command(*arguments, "--data", cluster.data, timeout=600))


def write_lines(path, count, size):
    with open(path, "wb") as file:
        file.writelines(os.urandom(size // 2).hex().encode() + b"\n" for _ in range(count))
    return path


def tables(cluster, folder):
    def mixed():
        run(cluster, "bench", "mixed", "--seconds", 10, "--rows", 100_000, "--value-bytes", 1000, "--concurrency", 256)
    return [mixed]


def log(cluster, folder):
    run(cluster, "topic", "create", "load", "--partitions", 24)
    records = write_lines(folder / "records", 20_000, 1000)
    kcat = ["kcat", "-q", "-b", bootstrap(cluster), "-t", "load"]

    def produce():
        subprocess.run([*kcat, "-P", "-l", records, "-X", "acks=all"], check=True, timeout=600)

    def consume():
        read = subprocess.run([*kcat, "-C", "-o", "beginning", "-c", "20000", "-f", "."], capture_output=True, timeout=600)
        assert read.stdout == b"." * 20_000, read.stderr
    produce()
    return [produce] * 8 + [consume] * 8


def files(cluster, folder):
    source, content = folder / "content", os.urandom(32 << 20)
    source.write_bytes(content)

    def write_and_read(number):
        node = cluster.nodes[number % len(cluster.nodes)]
        hdfs, path = hdfs_cli(f"{node['address']}:{node['hdfs']}", user="root"), f"/file{uuid.uuid4()}"
        # On an overloaded machine the write of a piece may time out.
        if hdfs.run("put", source, path).returncode != 0:
            return REFUSED
        copy = folder / f"copy{number}"
        hdfs("get", path, copy)
        assert copy.read_bytes() == content
        copy.unlink()
        hdfs("rm", path)
    return [functools.partial(write_and_read, number) for number in range(12)]


def jobs(cluster, folder):
    run(cluster, "fs", "put", write_lines(folder / "lines", 2_000_000, 100), "/")

    def sort():
        output = f"/sorted{uuid.uuid4()}"
        check(Jobs(cluster, folder).command("run", "sort", "-input", "/lines", "-output", output, timeout=900))
        run(cluster, "fs", "rm", "-r", "--skip-trash", output)
    return [sort]


def swarms(cluster, folder):
    source = folder / "seeded"
    source.write_bytes(os.urandom(100_000_000))
    run(cluster, "fs", "put", source, "/")
    torrent(cluster, "seed", "/seeded", "--no-tracker", "--piece-size", "1M", "-o", folder / "torrent")

    def download(number):
        node, target = cluster.nodes[number % len(cluster.nodes)], folder / f"peer{number}"
        run(cluster, "torrent", "get", folder / "torrent", "--dir", target, "--peer", f"{node['address']}:{node['torrent']}")
        assert (target / "seeded").read_bytes() == source.read_bytes()
        (target / "seeded").unlink()
    return [functools.partial(download, number) for number in range(6)]


def applications(cluster, folder):
    port, body = 8080 + PORT_OFFSET, b"x" * 100_000
    deploy(cluster, "echo", "return {http = function(request) return request.body end}", "--port", port)

    def call(address):
        answer = requests.post(f"http://{address}:{port}/", data=body, timeout=60)
        # On an overloaded machine the link to the application's node may time out.
        if answer.status_code >= 500 and "noconnection" in answer.text:
            return REFUSED
        assert answer.ok, f"{answer.status_code} {answer.text}"
        assert answer.content == body
    return [functools.partial(call, address) for address in cluster.addresses() * 4]


def ledgers(cluster, folder):
    def pay(account):
        transaction = {"from": account, "to": "0x" + os.urandom(20).hex(), "value": "0x1", "data": "0x" + "ab" * 2000}
        assert ask(cluster, 0, "eth_sendTransaction", transaction, timeout=60).startswith("0x")

    def mine(node):
        request = {"id": 1, "method": "generatetoaddress", "params": [1, "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"]}
        answer = requests.post(f"http://{node['address']}:{node['bitcoin']}", data=json.dumps(request), timeout=60).json()
        assert answer["error"] is None
    return [functools.partial(pay, account) for account in ask(cluster, 0, "eth_accounts")[:4]] + [
        functools.partial(mine, cluster.nodes[0])]


def keys(cluster, folder):
    def commands(node, port, *options):
        check(subprocess.run(["redis-benchmark", "-q", "-h", node["address"], "-p", str(node[port]), "-t", "set,get,zadd",
                              "-d", "1000", "-r", "1000000", "-n", "30000", "-P", "16", *options],
                             capture_output=True, text=True, timeout=600))

    def znodes():
        with kazoo(cluster, timeout=40) as client:
            made = [client.create_async("/node", bytes(10_000), sequence=True) for _ in range(500)]
            assert len({each.get() for each in made}) == len(made)
    return [functools.partial(commands, cluster.nodes[0], "redis"),
            functools.partial(commands, cluster.nodes[1], "redis_cluster", "--cluster"), znodes]


def queues(cluster, folder):
    body, names, each = os.urandom(20_000), 8, 100

    def fill_and_drain(number):
        with connect_amqp(cluster, number % len(cluster.nodes), heartbeat=0) as connection:
            channel = connection.channel()
            own = [channel.queue_declare(f"load{number}.{i}", durable=True).method.queue for i in range(names)]
            for name in own * each:
                channel.basic_publish("", name, body)
            for name in own:
                for _, _, received in itertools.islice(channel.consume(name, auto_ack=True), each):
                    assert received == body
                channel.cancel()
    return [functools.partial(fill_and_drain, number) for number in range(4)]


def content(cluster, folder):
    def add_and_read(number):
        data = os.urandom(32 << 20)
        source = folder / f"added{number}"
        source.write_bytes(data)
        cid = run(cluster, "ipfs", "add", "-Q", source).strip()
        assert Ipfs.of(cluster, number % len(cluster.nodes), timeout_s=300).raw("cat", cid) == data
    return [functools.partial(add_and_read, number) for number in range(3)]


def streams(cluster, folder):
    """The rows of each query are larger than a node's budget."""
    count = 150_000
    wide = f"(SELECT i, repeat(md5(i::text), 64) AS text FROM generate_series(1, {count}) AS i)"
    queries = [f"SELECT i, text FROM {wide} AS a ORDER BY text",
               f"SELECT a.i, a.text FROM {wide} AS a JOIN {wide} AS b ON a.text = b.text"]

    def ask(number):
        with connect_sql(cluster, number % len(cluster.nodes)) as connection:
            assert sum(row[0] for row in connection.cursor().stream(queries[number % 2])) == count * (count + 1) // 2
    return [functools.partial(ask, number) for number in range(4)]


def large(cluster, folder):
    return [functools.partial(maker(cluster, folder), number) for number, maker in enumerate(large_requests.MAKERS)]


def refused_if_timed_out(client):
    try:
        return client()
    except Exception as error:
        if not TIMED_OUT.search(str(error)):
            raise
        return REFUSED


def repeat(client, end, results):
    """Sends the outcome of each round, or the traceback of a failure."""
    # Some fifty clients would leave the nodes no processor.
    os.nice(10)
    try:
        outcomes = [client()]
        while time.monotonic() < end:
            outcomes.append(client())
        results.send(outcomes)
    except Exception:
        results.send(traceback.format_exc()[-3000:])


def start(client, end):
    """Gives the client a process of its own. As threads of one interpreter, clients miss their protocols' deadlines."""
    results, sender = multiprocessing.Pipe(duplex=False)
    multiprocessing.get_context("fork").Process(target=repeat, args=(client, end, sender), daemon=True).start()
    return results


OLDER = [tables, log, files, jobs, swarms, applications, ledgers]
ELEVEN = [*OLDER, keys, queues, content, streams]


@pytest.mark.parametrize("loads, margin_mib", [
    pytest.param(OLDER, 0, id="together"),
    pytest.param(ELEVEN, 64, id="eleven"),
    pytest.param([*ELEVEN, large], 64 + 3 * large_requests.LARGEST_MIB, id="everything")])
def test_nodes_stay_within_the_budget(tmp_path, loads, margin_mib):
    with Cluster(tmp_path / "data", memory=MEMORY_MIB) as cluster:
        clients = [(load, client) for load in loads for client in load(cluster, tmp_path)]
        if loads is not OLDER:  # they need far more than this machine
            clients = [(load, functools.partial(refused_if_timed_out, client)) for load, client in clients]
        end = time.monotonic() + SECONDS
        running = [(load, start(client, end)) for load, client in clients]
        ended = [(load, results.recv()) for load, results in running]
        peaks = [round(peak_resident_mb(node["pid"])) for node in cluster.nodes]
        print(f"\npeaks: {peaks} MiB")
        failures = [result for _, result in ended if isinstance(result, str)]
        assert not failures, "\n".join(failures)
        assert max(peaks) <= MEMORY_MIB + margin_mib
        for load in loads:
            outcomes = [outcome for of, result in ended if of is load for outcome in result]
            print(f"{load.__name__}: {len(outcomes)} rounds, {outcomes.count(REFUSED)} refused")
            assert outcomes.count(REFUSED) < len(outcomes) / 2
