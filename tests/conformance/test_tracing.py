"""Traces as the driver and the shell fetch them, and the warning about tombstones."""

from datetime import timedelta

import pytest
from cassandra import Unavailable
from cassandra.query import BatchStatement

from cluster import command, nodes_agree, wait_until
from cql import CL, connect, execute_concurrent_with_args


@pytest.fixture(scope="module", autouse=True)
def table(session):
    session.execute("CREATE TABLE t (k int, c int, PRIMARY KEY (k, c))")


@pytest.mark.parametrize("version", [3, 4, 5])
def test_each_kind_of_request(cluster, version):
    with connect(cluster, version, level=CL.ALL) as driver:
        session = driver.connect("tracing")
        insert = session.prepare("INSERT INTO t (k, c) VALUES (1, ?)").bind([1])
        for statement, request, event in [
                (insert, "Execute CQL3 prepared query", "Writing a mutation of tracing.t"),
                (BatchStatement().add(insert), "Execute batch of CQL3 queries", "Writing a mutation of tracing.t"),
                ("DELETE FROM t WHERE k = 3 AND c = 0 IF EXISTS", "Execute CQL3 query", "CAS precondition does not match"),
                ("SELECT * FROM t WHERE k = 1", "Execute CQL3 query", "Read 1 live rows")]:
            result = session.execute(statement, trace=True)
            trace = result.get_query_trace()
            assert (trace.request_type, trace.parameters["consistency_level"]) == (request, "ALL")
            assert trace.coordinator == result.response_future.coordinator_host.address
            assert any(each.description.startswith(event) for each in trace.events)
            times = [each.source_elapsed for each in trace.events] + [trace.duration]
            assert times == sorted(times) and timedelta() < trace.duration < timedelta(seconds=10)
        assert {each.source for each in trace.events} == set(cluster.addresses())


def test_every_node_shows_a_trace(driver, session):
    text = "SELECT count(*) FROM t"
    answer = session.execute(text, trace=True).response_future
    assert answer.warnings == ["Aggregation query used without partition key"]
    trace_id, = answer.get_query_trace_ids()
    for host in driver.metadata.all_hosts():
        found = session.execute("SELECT * FROM system_traces.sessions WHERE session_id = %s", [trace_id], host=host)
        assert found.one().parameters["query"] == text
        assert (trace_id,) in list(session.execute("SELECT session_id FROM system_traces.sessions", host=host))


def test_shell(cluster):
    select = "SELECT * FROM tracing.t WHERE k = 0;"
    done = command("cql", "--data", cluster.data, "-e", f"TRACING ON; {select} TRACING OFF; {select}")
    assert done.stdout.count("Executing single-partition query on tracing.t") == 1, done.stderr


def test_warning_about_tombstones(session):
    delete, select = session.prepare("DELETE FROM t WHERE k = 2 AND c = ?"), "SELECT * FROM t WHERE k = 2"
    session.execute("INSERT INTO t (k, c) VALUES (2, -1)")
    execute_concurrent_with_args(session, delete, [[c] for c in range(1000)])
    assert not session.execute(select).response_future.warnings
    session.execute("DELETE FROM t WHERE k = 2 AND c > 5000")
    warning, = session.execute(select).response_future.warnings
    assert warning.startswith("Read 1 live rows and 1001 tombstone cells")


def test_a_trace_is_lost_with_its_coordinator(cluster):
    with connect(cluster, only=2) as driver:
        ids = driver.connect().execute("SELECT key FROM system.local", trace=True).response_future.get_query_trace_ids()
    select = "SELECT * FROM system_traces.events WHERE session_id = %s"
    with connect(cluster, only=0) as driver:
        session = driver.connect()
        assert session.execute(select, ids)
        cluster.kill(2)
        with pytest.raises(Unavailable):
            session.execute(select, ids)
        cluster.start(2)
        wait_until(lambda: nodes_agree(cluster), 30, "the node's return")
        assert not session.execute(select, ids)
