"""With every service under load at once, each node stays within its memory budget. Each load prepares the cluster and
returns its clients: functions that do one round of work and check it, which run side by side, again and again."""

import concurrent.futures
import functools
import itertools
import json
import os
import pathlib
import subprocess
import sys
import time

import pytest
import requests

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "jobs"))

from applications import deploy
from cluster import PORT_OFFSET, Cluster, command, peak_resident_mb
from ethereum import ask
from hdfs_clients import hdfs_cli
from jobs import Jobs
from kafka_clients import bootstrap
from torrents import torrent

MEMORY_MIB = 256
SECONDS = int(os.environ.get("ASTERISM_LOAD_SECONDS", 120))
NUMBERS = itertools.count()
REFUSED = "refused"


def run(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data, timeout=600)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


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
        hdfs, path = hdfs_cli(f"{node['address']}:{node['hdfs']}", user="root"), f"/file{next(NUMBERS)}"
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
        output = f"/sorted{next(NUMBERS)}"
        done = Jobs(cluster, folder).command("run", "sort", "-input", "/lines", "-output", output, timeout=900)
        assert done.returncode == 0, done.stderr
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


def repeat(client, end):
    """Returns the outcome of each round."""
    # Linux applies this to the thread and its children: some fifty clients would leave the nodes no processor.
    os.nice(10)
    outcomes = [client()]
    while time.monotonic() < end:
        outcomes.append(client())
    return outcomes


LOADS = [tables, log, files, jobs, swarms, applications, ledgers]


@pytest.mark.parametrize("loads", [*([load] for load in LOADS), LOADS], ids=[*(load.__name__ for load in LOADS), "together"])
def test_nodes_stay_within_the_budget(tmp_path, loads):
    with Cluster(tmp_path / "data", memory=MEMORY_MIB) as cluster:
        clients = [(load.__name__, client) for load in loads for client in load(cluster, tmp_path)]
        end = time.monotonic() + SECONDS * len(loads) / len(LOADS)
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            running = [(name, pool.submit(repeat, client, end)) for name, client in clients]
        peaks = [round(peak_resident_mb(node["pid"])) for node in cluster.nodes]
        print(f"\npeaks: {peaks} MiB")
        for load in loads:
            outcomes = [outcome for name, each in running if name == load.__name__ for outcome in each.result()]
            print(f"{load.__name__}: {len(outcomes)} rounds, {outcomes.count(REFUSED)} refused")
            assert outcomes.count(REFUSED) < len(outcomes) / 2
        assert max(peaks) <= MEMORY_MIB
