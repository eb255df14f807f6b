"""What travels beside statements and rows: compression, warnings and custom payloads."""

import pytest
from cassandra.query import BatchStatement

from cql import connect


@pytest.mark.parametrize("version", [3, 4])
def test_snappy(cluster, version):
    with connect(cluster, version, compression="snappy") as driver:
        text = "compressible " * 10_000
        assert driver.connect().execute("SELECT (text) %s AS t FROM system.local", [text]).one().t == text


def test_a_large_batch_gets_a_warning(session):
    session.execute("CREATE TABLE large (k int PRIMARY KEY, v text)")
    batch = BatchStatement()
    for k in range(2):
        batch.add("INSERT INTO large (k, v) VALUES (%s, %s)", (k, "x" * 3000))
    warning, = session.execute(batch).response_future.warnings
    assert warning.startswith("Batch for [protocol_options.large] is of size")


def test_more_replicas_than_nodes_get_a_warning(session):
    result = session.execute("CREATE KEYSPACE nine WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 9}")
    session.execute("DROP KEYSPACE nine")
    assert result.response_future.warnings == [
        "Your replication factor 9 for keyspace nine is higher than the number of nodes 3 for datacenter dc1"]


def test_custom_payloads_are_accepted_and_ignored(session):
    select = session.prepare("SELECT key FROM system.local", custom_payload={"a": b"1"})
    result = session.execute(select, custom_payload={"b": b"2"})
    assert result.one().key == "local" and not result.response_future.custom_payload
