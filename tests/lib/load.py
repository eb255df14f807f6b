"""Clients that go on writing rows and records, whatever a test does to the cluster meanwhile."""

import contextlib
import itertools
import re
import threading

from cluster import wait_until
from cql import CL, Raw
from emergency import brokers, must
from kafka_load import Producer

PARTITIONS = 3
PAUSE_S = 0.01  # the processors are the nodes'
RESULT = 8


class Load:
    """Writes rows at QUORUM into the keyspace `traffic`, and records into the topic of that name. At the end of the
    `with` both must be taken again, and all that was ever acknowledged must be there.

    Rows go over plain connections: the Python driver may never connect again once all its nodes were down."""

    def __init__(self, cluster, replicas=3):
        self.cluster, self.replicas = cluster, replicas
        self.rows = []  # acknowledged
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=each, daemon=True) for each in (self._insert, self._produce)]

    def __enter__(self):
        must(self.cluster, "topic", "create", "traffic", "--partitions", PARTITIONS, "--replicas", self.replicas)
        must(self.cluster, "cql", "-e", "CREATE KEYSPACE traffic WITH replication = {'class': 'SimpleStrategy', "
             f"'replication_factor': {self.replicas}}}; CREATE TABLE traffic.t (k int PRIMARY KEY)")
        self.producer = Producer(brokers(self.cluster), "traffic", PARTITIONS, {
            "reconnect.backoff.max.ms": 300, "topic.metadata.refresh.interval.ms": 500, "metadata.max.age.ms": 900_000,
            "log_level": 0})
        for thread in self._threads:
            thread.start()
        with contextlib.ExitStack() as failed:
            failed.push(self)
            self.goes_on()
            failed.pop_all()
        return self

    def _insert(self):
        """Through each node in turn."""
        keys = itertools.count()
        for turn in itertools.takewhile(lambda _: not self._stopping.wait(PAUSE_S), itertools.count()):
            addresses = self.cluster.addresses()
            address = addresses[turn % len(addresses)]
            with contextlib.suppress(OSError, AssertionError), Raw(address, self.cluster.port) as raw:
                raw.startup()
                for k in itertools.islice(keys, 5):
                    answer = raw.query(f"INSERT INTO traffic.t (k) VALUES ({k})", level=CL.QUORUM)
                    if not answer or answer[1] != RESULT:
                        break
                    self.rows.append(k)

    def _produce(self):
        while not self._stopping.wait(PAUSE_S):
            self.producer.send_for(0.001)

    def goes_on(self, seconds=30):
        """Waits until new rows are acknowledged, and in each partition a record that is yet to be sent."""
        rows, sent = len(self.rows), list(self.producer.sent)
        wait_until(lambda: len(self.rows) > rows + 20, seconds, "the load's rows to be taken")
        wait_until(lambda: all(len(done) > count for done, count in zip(self.producer.acknowledged, sent)), seconds,
                   "the load's records to be taken")

    def _stop(self):
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                self.goes_on()
                self._stop()
                self.producer.finish(brokers(self.cluster))
                found = must(self.cluster, "cql", "-e", "CONSISTENCY QUORUM; SELECT k FROM traffic.t")
                lost = set(self.rows) - set(map(int, re.findall(r"^\W*(\d+)\W*$", found, re.M)))
                assert not lost, f"{len(lost)} of {len(self.rows)} rows are lost: {sorted(lost)[:10]}"
        finally:
            self._stop()
            self.producer.producer = None  # or it would go on in the cluster of the next test
