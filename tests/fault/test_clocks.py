"""One machine's clock is wrong by a year, and nothing expires or is stamped by it."""

import glob
import time

import pytest

import aws
import cql
import keys
from cluster import Cluster, command, own_status, wait_until

YEAR_S, WEEK_S = 365 * 86400, 7 * 86400


class MachineClock:
    """The wall clock of one node, which is restarted under libfaketime."""

    def __init__(self, cluster, node, monkeypatch):
        self.cluster, self.node = cluster, node
        self.file = cluster.data.parent / "clock"
        self.file.write_text("+0\n")
        cluster.kill(node)
        with monkeypatch.context() as environment:
            for name, value in {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketime.so.1")[0],
                                "FAKETIME_TIMESTAMP_FILE": self.file, "FAKETIME_CACHE_DURATION": 1,
                                "FAKETIME_DONT_FAKE_MONOTONIC": 1, "NO_FAKE_STAT": 1}.items():
                environment.setenv(name, str(value))
            cluster.start(node)

    def set(self, ahead_s):
        written = self.file.with_suffix(".new")
        written.write_text(f"{ahead_s:+}\n")
        written.replace(self.file)

        def shown_s():
            return own_status(self.cluster.nodes[self.node])["load"]["clock_us"] / 1e6 - time.time()

        wait_until(lambda: abs(shown_s() - ahead_s) < 60, 30, "the clock to jump")


@pytest.mark.parametrize("ahead_s", [YEAR_S, -YEAR_S])
def test_a_wrong_clock_of_one_node_loses_nothing(tmp_path, monkeypatch, ahead_s):
    with Cluster(tmp_path / "data") as cluster:
        misled = keys.primary(cluster)
        other = (misled + 1) % 3
        clock = MachineClock(cluster, misled, monkeypatch)
        wait_until(lambda: keys.primary(cluster) == misled, 30, "the node to lead again")
        redis = keys.connect(cluster, misled)
        queues = [aws.Queue(aws.client("sqs", cluster, misled), f"queue{number}") for number in range(6)]
        sessions = {node: cql.connect(cluster, only=node).connect() for node in (misled, other)}
        cql.keyspace(sessions[other], "timed")
        sessions[other].execute("CREATE TABLE timed.t (k int PRIMARY KEY, v text)")

        def write(node, value):
            sessions[node].use_client_timestamp = False
            sessions[node].execute(cql.SimpleStatement(f"INSERT INTO timed.t (k, v) VALUES (1, '{value}')",
                                                       consistency_level=cql.CL.ALL))
            assert sessions[node].execute("SELECT v FROM timed.t").one().v == value
            redis.set(value, "kept", ex=WEEK_S)
            for queue in queues:
                queue.send_message(MessageBody=value)

        write(other, "before")
        clock.set(ahead_s)
        write(misled, "meanwhile")
        assert redis.mget("before", "meanwhile") == [b"kept"] * 2
        wait_until(lambda: keys.primary(cluster) != misled, 30, "another node to lead")
        assert "s " + ("ahead of" if ahead_s > 0 else "behind") + " the cluster's time" in cluster.log(misled)
        assert "synchronise the machines' clocks" in command("status", "--data", cluster.data).stdout

        clock.set(0)
        wait_until(lambda: keys.primary(cluster) == misled, 30, "the node to lead again")
        write(other, "after")
        assert all(WEEK_S - 300 < redis.ttl(key) <= WEEK_S for key in ("before", "meanwhile", "after"))
        for queue in queues:
            bodies = [each["Body"] for each in queue.receive_message(MaxNumberOfMessages=10)["Messages"]]
            assert bodies == ["before", "meanwhile", "after"]
        for session in sessions.values():
            session.cluster.shutdown()
