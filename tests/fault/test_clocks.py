"""One machine's clock is wrong by a year, and nothing expires or is stamped by it."""

import concurrent.futures
import time

import pytest
import requests

import aws
import cql
import keys
import wall_clock
from applications import deploy, post
from cluster import OTHER_PORT_OFFSET, Cluster, answers, command, own_status, wait_until

pytestmark = pytest.mark.long(seconds=50)

YEAR_S, WEEK_S = 365 * 86400, 7 * 86400
ALARMS = """local o = {}
function o:set(name, ms) timer.set(name, ms) return true end
function o:is_set(name) return timer.get(name) and "yes" or "no" end
function o:timer() end
return o"""
ALARM_NAMES = [f"alarm{number}" for number in range(12)]


class MachineClock:
    """The wall clock of one node, which is restarted under libfaketime."""

    def __init__(self, cluster, node, monkeypatch, ahead_s=0):
        self.cluster, self.node = cluster, node
        self.file = cluster.data.parent / "clock"
        self.file.write_text(f"{ahead_s:+}\n")
        cluster.kill(node)
        with monkeypatch.context() as environment:
            wall_clock.shift(environment, FAKETIME_TIMESTAMP_FILE=self.file, FAKETIME_CACHE_DURATION=1)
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
        warning = f"the clock of n{misled + 1} is 365 d " + ("ahead of" if ahead_s > 0 else "behind")
        assert warning in command("status", "--data", cluster.data).stdout
        sick = f"n{misled + 1} is sick and has stepped aside: its clock is wrong"
        wait_until(lambda: sick in command("status", "--data", cluster.data).stdout, 20, "status to name the node")

        clock.set(0)
        wait_until(lambda: keys.primary(cluster) == misled, 30, "the node to lead again")
        write(other, "after")
        assert all(WEEK_S - 300 < redis.ttl(key) <= WEEK_S for key in ("before", "meanwhile", "after"))
        for queue in queues:
            bodies = [each["Body"] for each in queue.receive_message(MaxNumberOfMessages=10)["Messages"]]
            assert bodies == ["before", "meanwhile", "after"]
        for session in sessions.values():
            session.cluster.shutdown()


def start_in_doubt(cluster, monkeypatch):
    """Kills all nodes, and starts n1 with a clock that is a year ahead, and n2. The start of each waits for the other."""
    for node in range(3):
        cluster.kill(node)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        started = pool.submit(cluster.start, 1)
        wait_until(lambda: answers(cluster.nodes[1]["address"], cluster.nodes[1]["http"]), 30, "n2")
        MachineClock(cluster, 0, monkeypatch, YEAR_S)
        started.result()


@pytest.fixture(scope="module")
def outvoted(tmp_path_factory):
    """As after a power cut: n1 and n2 have served without an agreed time, until n3 started and outvoted n1's clock."""
    with Cluster(tmp_path_factory.mktemp("outvoted") / "data", 3, OTHER_PORT_OFFSET) as cluster, \
            pytest.MonkeyPatch.context() as monkeypatch:
        webhdfs(cluster, "PUT", "/tmp/open", "CREATE", data=b"x")
        cluster.open_file = webhdfs(cluster, "GET", "/tmp/open", "GETFILESTATUS").json()["FileStatus"]["fileId"]
        assert webhdfs(cluster, "DELETE", "/tmp/open", "DELETE&keep=true").ok
        deploy(cluster, "alarms", ALARMS, "--objects")
        assert all(call(cluster, "set", alarm, "next week", WEEK_S * 1000) for alarm in ALARM_NAMES)

        start_in_doubt(cluster, monkeypatch)
        session = cluster.session = cql.connect(cluster, only=0).connect()
        session.use_client_timestamp = False
        cql.keyspace(session, "timed")
        session.execute("CREATE TABLE timed.t (k int PRIMARY KEY, v text)")
        session.execute("INSERT INTO timed.t (k, v) VALUES (1, 'in doubt')")
        for alarm in ALARM_NAMES:
            wait_until(lambda: call(cluster, "set", alarm, "due", 0), 30, "a call")
        wait_until(lambda: all(call(cluster, "is_set", alarm, "due") == "no" for alarm in ALARM_NAMES), 30, "the due timers")

        cluster.start(2)
        wait_until(lambda: "s ahead of the cluster's time" in cluster.log(0), 30, "an agreed time")
        yield cluster
        session.cluster.shutdown()


def webhdfs(cluster, method, path, operation, **options):
    node = cluster.nodes[1]
    return requests.request(method, f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1{path}?op={operation}&user.name=root",
                            timeout=30, **options)


def call(cluster, function, *arguments):
    return post(cluster, 1, "call", name="alarms", function=function, arguments=arguments).json().get("result")


def test_an_outvoted_clock_has_stamped_no_row(outvoted):
    outvoted.session.execute("INSERT INTO timed.t (k, v) VALUES (2, 'outvoted')")
    written_us = [row[0] for row in outvoted.session.execute("SELECT writetime(v) FROM timed.t WHERE k IN (1, 2)")]
    assert [abs(each / 1e6 - time.time()) < 300 for each in written_us] == [True, True]


def test_an_outvoted_clock_has_fired_no_timer_early(outvoted):
    for alarm in ALARM_NAMES:
        assert wait_until(lambda: call(outvoted, "is_set", alarm, "next week"), 30, "a call") == "yes"


def test_an_outvoted_clock_has_deleted_no_file_that_is_open(outvoted):
    assert webhdfs(outvoted, "GET", f"/.reserved/.inodes/{outvoted.open_file}", "GETFILESTATUS").ok


def test_a_node_whose_clock_is_before_the_certificates_learns_the_time(tmp_path, monkeypatch):
    with Cluster(tmp_path / "data", tls=True) as cluster:
        wait_until(lambda: any((cluster.data / "n1" / "data").glob("time-reached-*")), 30, "n1 to remember the time")
        MachineClock(cluster, 0, monkeypatch, -YEAR_S)
        wait_until(lambda: "s behind the cluster's time" in cluster.log(0), 30, "an agreed time")
