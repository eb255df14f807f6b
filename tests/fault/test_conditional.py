"""Registers and lists under IF are linearizable, and counters add each increment once, for real clients while nodes are
killed, frozen, cut off, added and removed. The simulator's checkers judge the histories (check_history.cc)."""

import itertools
import random
import threading
import time

import pytest
from cassandra import DriverException, Unavailable
from cassandra.cluster import NoHostAvailable
from cassandra.connection import ConnectionException
from cassandra.protocol import ErrorMessage

import namespaces
from cluster import Cluster, command, wait_until
from cql import CL, SimpleStatement, connect, keyspace
from history import judge

pytestmark = pytest.mark.long(seconds=20, lock="bridge")

REQUESTS_PER_KEY, INCREMENTS_PER_COUNTER = 200, 31


class Clients:
    """Two threads for each of the first three nodes."""

    def __init__(self, cluster):
        self.drivers = [connect(cluster, only=node) for node in range(3)]
        self.sessions = [driver.connect() for driver in self.drivers]
        for session in self.sessions:
            keyspace(session, "ks")
            session.execute("CREATE TABLE IF NOT EXISTS ks.t (k int PRIMARY KEY, v int, l list<int>)")
            session.execute("CREATE TABLE IF NOT EXISTS ks.counters (k int PRIMARY KEY, n counter)")
        self.history, self.errors, self.known = [], [], {}
        self.applied = [0, 0, 0]  # by node
        self.requests, self.increments = itertools.count(1), itertools.count()
        self.counter = 0
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=(number,), daemon=True) for number in range(6)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stop()
        for driver in self.drivers:
            driver.shutdown()

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def work(self, number):
        choose, node = random.Random(number), number % 3
        while not self.stopping.is_set():
            request = next(self.requests)
            key = request // REQUESTS_PER_KEY
            step, *arguments = choose.choice([(self.swap, key, request), (self.append, key, request), (self.read, key),
                                              (self.increment,), (self.read_counter, self.counter)])
            step(node, *arguments)

    def ask(self, node, text, level, if_unknown=None):
        """The first row, if any, and a function that notes an operation with the request's times. None if it failed."""
        start, end = time.monotonic_ns(), -1

        def note(kind, key, *values):
            self.history.append(" ".join(map(str, (kind, key, start, end, *values))))

        try:
            row = self.sessions[node].execute(SimpleStatement(text, consistency_level=level)).one()
        except (DriverException, NoHostAvailable, ConnectionException, ErrorMessage, OSError) as error:
            self.errors.append(error)
            if if_unknown and not isinstance(error, Unavailable):
                note(*if_unknown)
            self.stopping.wait(0.05)
            return None
        end = time.monotonic_ns()
        return row, note

    def swap(self, node, key, value):
        expected = self.known.get(key)
        operation = ("swap", key, expected, value)
        text = f"UPDATE ks.t SET v = {value} WHERE k = {key} IF v = {expected or 'null'}"
        if answer := self.ask(node, text, CL.QUORUM, operation):
            row, note = answer
            held = value if row.applied else getattr(row, "v", None)
            note(*(operation if row.applied else ("get", key, held)))
            self.known[key] = held

    def append(self, node, key, value):
        operation = ("append", key, value)
        if answer := self.ask(node, f"UPDATE ks.t SET l = l + [{value}] WHERE k = {key} IF v != 0", CL.ONE, operation):
            answer[1](*operation)
            self.applied[node] += 1

    def read(self, node, key):
        if answer := self.ask(node, f"SELECT v, l FROM ks.t WHERE k = {key}", CL.SERIAL):
            row, note = answer
            note("get", key, row and row.v)
            note("list", key, *(row and row.l or []))
        return answer

    def increment(self, node):
        key, number = divmod(next(self.increments), INCREMENTS_PER_COUNTER)
        self.counter = key
        operation = ("increment", key, 4**number)
        if answer := self.ask(node, f"UPDATE ks.counters SET n = n + {4**number} WHERE k = {key}", CL.QUORUM, operation):
            answer[1](*operation)

    def read_counter(self, node, key):
        if answer := self.ask(node, f"SELECT n FROM ks.counters WHERE k = {key}", CL.QUORUM):
            row, note = answer
            note("sum", key, row.n if row else 0)
        return answer

    def progress(self, nodes=(0, 1, 2), writes=30):
        wanted = {node: self.applied[node] + writes for node in nodes}
        wait_until(lambda: all(self.applied[node] >= wanted[node] for node in nodes), 60, f"writes through nodes {nodes}")

    def survive(self, begin, end):
        for node in 0, 1, 2:
            self.progress()
            begin(node)
            self.progress({0, 1, 2} - {node})
            end(node)
        self.progress()

    def check(self):
        self.stop()
        for key in range(next(self.requests) // REQUESTS_PER_KEY + 1):
            assert self.read(0, key), self.errors[-1]
        for key in range(next(self.increments) // INCREMENTS_PER_COUNTER + 1):
            assert self.read_counter(0, key), self.errors[-1]
        print(f"{len(self.history)} operations, {len(self.errors)} errors")
        verdict = judge(self.history)
        assert verdict.returncode == 0, verdict.stdout


@pytest.mark.parametrize("history", [["swap 1 0 1 None 5", "get 1 2 3 None"], ["append 1 0 1 5", "list 1 2 3"],
                                     ["increment 1 0 -1 4", "sum 1 2 3 8"]])
def test_the_checker_finds_violations(history):
    assert judge(history).returncode == 1


def test_contention_kills_freezes_and_changes_of_members(tmp_path):
    with Cluster(tmp_path / "data") as cluster, Clients(cluster) as clients:
        clients.survive(cluster.kill, cluster.start)
        clients.survive(cluster.freeze, cluster.thaw)
        for change in (["add"], ["decommission", "n4"]):
            done = command("node", *change, "--data", cluster.data, timeout=120)
            assert done.returncode == 0, done.stdout + done.stderr
            clients.progress()
        clients.check()


def test_cut_off(tmp_path):
    if reason := namespaces.why_not():
        pytest.skip(reason)
    with namespaces.NamespaceCluster(tmp_path / "data") as cluster, Clients(cluster) as clients:
        clients.survive(cluster.cut_off, cluster.rejoin)
        clients.check()
