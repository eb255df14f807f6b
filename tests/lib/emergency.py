"""What tests of emergencies share: an operator's commands, data in every service, and ways to damage it."""

import contextlib
import json
import os
import re
import shutil
import struct
import subprocess

import confluent_kafka
import requests

from cluster import ASTERISM, command, is_alive, wait_until
from kafka_clients import ask, text
from kafka_load import read_all

ROWS, RECORDS, FILES = 60, 80, 12
CONTENT = os.urandom(200_000)


def run(cluster, *arguments):
    return command(*arguments, "--data", cluster.data, timeout=60)


def must(cluster, *arguments):
    done = run(cluster, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def status(cluster):
    return json.loads(run(cluster, "status", "--json").stdout)


def states(cluster):
    return {node["name"]: node["state"] for node in status(cluster)["nodes"]}


def errors(cluster):
    return " ".join(error["what"] for error in status(cluster).get("errors", []))


def wait_until_all_are_up(cluster):
    wait_until(lambda: set(states(cluster).values()) == {"up"}, 30, "all nodes to be up and rebuilt", every=0.1)


def wait_for_ok(cluster):
    wait_until(lambda: run(cluster, "verify").returncode == run(cluster, "status").returncode == 0, 30, "no error")


def replace(cluster, name, *options):
    cluster.nodes.append(json.loads(must(cluster, "node", "replace", name, "--json", *options)))


@contextlib.contextmanager
def begun_command(cluster, *arguments):
    """It runs meanwhile, and is ended at the end of the `with`. Where the test fails, its errors are shown."""
    with subprocess.Popen([ASTERISM, *arguments, "--data", cluster.data], stderr=subprocess.PIPE, text=True) as process:
        try:
            yield process
        except AssertionError:
            code = process.poll()
            process.kill()
            print(*arguments, "was running:" if code is None else f"had ended with {code}:", process.stderr.read())
            raise
        finally:
            process.kill()


def begun(cluster, *arguments):
    return begun_command(cluster, "node", *arguments)


def note_process(cluster, i):
    """Waits for the process of a node that a command under way starts, so that it can be killed."""
    def running():
        with contextlib.suppress(OSError, IndexError):
            pid = int((cluster.data / f"n{i + 1}/node.pid").read_text().split()[0])
            return is_alive(pid) and pid

    pid = wait_until(running, 60, f"the process of n{i + 1}", every=0.002)
    if i == len(cluster.nodes):
        cluster.nodes.append({**cluster.nodes[0], "name": f"n{i + 1}", "address": f"127.0.0.{i + 1}"})
    cluster.nodes[i]["pid"] = pid


# Data in every service.

def file_url(cluster, address, path, operation):
    return f"http://{address}:{cluster.nodes[0]['webhdfs']}/webhdfs/v1{path}?user.name=root&op={operation}"


def upload(cluster, path, content=CONTENT):
    requests.put(file_url(cluster, "127.0.0.1", path, "CREATE&data=true"), data=content, timeout=60).raise_for_status()


def produce(cluster):
    records = cluster.data.parent / "records"
    records.write_text("".join(f"{i}:{i}\n" for i in range(RECORDS)))
    must(cluster, "produce", "orders", records, "--key-separator", ":")


def fill(cluster, replicas=3):
    must(cluster, "cql", "-e", "CONSISTENCY QUORUM; CREATE KEYSPACE shop WITH replication = "
         f"{{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}; CREATE TABLE shop.t (k int PRIMARY KEY);" +
         "".join(f"INSERT INTO shop.t (k) VALUES ({k});" for k in range(ROWS)))
    must(cluster, "topic", "create", "orders", "--partitions", 8, "--replicas", replicas)
    produce(cluster)
    for k in range(FILES):
        upload(cluster, f"/f{k}")
    must(cluster, "chain", "send", 1, "--value", "1ether")


def counts(cluster):
    """Of rows and records. Files and the chain must be whole."""
    address = next(node["address"] for node in status(cluster)["nodes"] if node["state"] == "up")
    for k in range(FILES):
        assert requests.get(file_url(cluster, address, f"/f{k}", "OPEN"), timeout=60).content == CONTENT
    head = requests.post(f"http://{address}:{cluster.nodes[0]['ethereum']}",
                         json={"id": 1, "method": "eth_blockNumber"})
    assert head.json()["result"] == "0x1"
    rows = re.search(r"\((\d+) rows", must(cluster, "cql", "-e", "CONSISTENCY QUORUM; SELECT k FROM shop.t"))
    return int(rows[1]), len(must(cluster, "consume", "orders").splitlines())


# Topics of large batches.

def brokers(cluster):
    return ",".join(f"{node['address']}:{cluster.nodes[0]['kafka']}" for node in cluster.nodes if is_alive(node["pid"]))


def send(servers, topic, partitions, numbers, size=0, seconds=20, idempotent=True):
    """Each number to each partition, as a record of that size in a batch of its own. Returns the errors."""
    producer = confluent_kafka.Producer({"bootstrap.servers": servers, "enable.idempotence": idempotent, "log_level": 2,
                                         "batch.num.messages": 1, "message.timeout.ms": seconds * 1000})
    failed = []
    for number in numbers:
        for partition in range(partitions):
            producer.produce(topic, (b"%d" % number).ljust(size), partition=partition,
                             on_delivery=lambda error, _: error and failed.append(error.name()))
    unanswered = producer.flush(seconds + 5)
    del producer  # a failed test's variables live on
    assert unanswered == 0, "records got no answer"
    return failed


class Topic:
    """Each partition holds the numbers from 0 on."""

    def __init__(self, cluster, name, *settings, partitions=1, replicas=3):
        self.cluster, self.name, self.partitions, self.count = cluster, name, partitions, 0
        must(cluster, "topic", "create", name, "--partitions", partitions, "--replicas", replicas, *settings)

    def append(self, count, size=0, servers=None, idempotent=True):
        numbers = range(self.count, self.count + count)
        failed = send(servers or brokers(self.cluster), self.name, self.partitions, numbers, size, 20, idempotent)
        assert not failed, f"topic {self.name} refused {len(failed)} records: {set(failed)}"
        self.count += count

    def read(self, servers=None):
        return read_all(servers or brokers(self.cluster), self.name, [self.count] * self.partitions)

    def check(self, servers=None):
        assert self.read(servers) == [list(range(self.count))] * self.partitions

    def leaders(self):
        """For each partition, the node as the cluster counts them."""
        def led():
            shown = run(self.cluster, "topic", "show", self.name, "--json")
            found = shown.returncode == 0 and [each["leader"] for each in json.loads(shown.stdout)["partitions"]]
            return found and all(found) and found

        return [self.cluster.addresses().index(each.split(":")[0]) for each in wait_until(led, 20, "leaders")]

    def delete_before(self, offset):
        def deleted(partition):
            body = struct.pack(">i", 1) + text(self.name.encode()) + struct.pack(">iiqi", 1, partition, offset, 10_000)
            return any(ask(self.cluster, 21, 0, body, node=node).endswith(struct.pack(">qh", offset, 0))
                       for node in range(len(self.cluster.nodes)))

        for partition in range(self.partitions):
            wait_until(lambda: deleted(partition), 20, "the leader to delete records")


# Disks.

def segments(cluster, node, group="*[0-9]"):
    return sorted((cluster.data / f"n{node + 1}/data/log").glob(f"{group}/*.log"))


def size_of(paths):
    total = 0
    for path in paths:
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def set_aside(cluster, node):
    return sorted((cluster.data / f"n{node + 1}/data/log").glob("*.damaged-*"))


def flip(path, place):
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, place)[0] ^ 1]), place)


def damage_log(data):
    flip(min(data.glob("wal/*.wal")), 200)


def empty_log(data):
    for path in data.glob("wal/*"):
        path.unlink()


def cut_log(data):
    os.truncate(max(data.glob("wal/*.wal")), 4096)


def new_disk(data):
    """Of the node's folder only `node.toml` is left."""
    settings = (data.parent / "node.toml").read_bytes()
    shutil.rmtree(data.parent)
    data.parent.mkdir()
    (data.parent / "node.toml").write_bytes(settings)
