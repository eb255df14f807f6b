"""A cluster whose event loops are watched while it serves costly requests."""

import collections
import concurrent.futures
import contextlib
import re
import subprocess
import sys
import threading
import time
import urllib.request

import neighbour
import zookeeper
from cluster import HOLD_MS_MAX, Cluster

CROWD = 20


def elections(cluster):
    """How often a node has missed the leader of a group."""
    count = 0
    for node in cluster.nodes:
        with urllib.request.urlopen(f"http://{node['address']}:{node['http']}/metrics", timeout=60) as page:
            count += int(re.search(r"^asterism_raft_elections_total (\d+)", page.read().decode(), re.M)[1])
    return count


@contextlib.contextmanager
def watched_cluster(data, **options):
    """Three nodes, each with a ZooKeeper client that reads all the time. It fails on a long hold, an election, a node
    that is taken for down, and a client that loses its connection."""
    with Cluster(data, **options) as cluster:
        states, waits, stopping = [], [0.0], threading.Event()
        nodes = range(len(cluster.nodes))

        def read(client):
            while not stopping.wait(0.02):
                began = time.monotonic()
                client.exists("/")
                waits.append(time.monotonic() - began)

        with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(len(nodes)) as threads:
            clients = [stack.enter_context(zookeeper.kazoo(cluster, node)) for node in nodes]
            for client in clients:
                client.add_listener(states.append)
            elections_before = elections(cluster)
            readers = [threads.submit(read, client) for client in clients]
            try:
                yield cluster
            finally:
                stopping.set()
            for reader in readers:
                reader.result()
            assert not states
        print(f"the neighbour waited {max(waits) * 1000:.0f} ms at most; longest holds: {sorted(cluster.holds())[-3:]}")
        assert not [hold for hold in cluster.holds() if hold[0] > HOLD_MS_MAX]
        assert elections(cluster) == elections_before
        assert not [line for node in nodes for line in cluster.log(node).splitlines() if re.search("node . is down", line)]


@contextlib.contextmanager
def measured(cluster, name):
    """Prints for how much of an event loop's processor time a PING has waited meanwhile, and the longest hold.
    Yields a list that then gets this wait, in ms."""
    waits = []
    with contextlib.ExitStack() as stack:
        commands = ([sys.executable, "-S", neighbour.__file__, str(node["pid"]), node["address"], str(node["redis"])]
                    for node in cluster.nodes)
        pings = [stack.enter_context(subprocess.Popen(each, stdin=subprocess.PIPE, stdout=subprocess.PIPE)) for each in commands]
        assert all(each.stdout.readline() for each in pings)
        before, began = collections.Counter(cluster.holds()), time.monotonic()
        try:
            yield waits
        finally:
            printed = [each.communicate()[0] for each in pings]
    waits.append(max(map(int, printed)))
    elections(cluster)  # a node that has answered has logged its earlier turns
    held = max(collections.Counter(cluster.holds()) - before, default=None)
    longest = ", a hold of %d ms by %s" % held if held else ""
    print(f"\n{name}: a PING waited {waits[0]} ms{longest} (in {time.monotonic() - began:.1f} s)", end=" ")


def measure(cluster, name, request, clients=1):
    """Calls `request` from so many threads at once, and returns the results."""
    with measured(cluster, f"{name}, from {clients}"), concurrent.futures.ThreadPoolExecutor(clients) as threads:
        return list(threads.map(lambda _: request(), range(clients)))


def alone_and_in_a_crowd(cluster, name, request):
    """The results of one client, and then of twenty."""
    return measure(cluster, name, request) + measure(cluster, name, request, CROWD)
