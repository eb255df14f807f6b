"""`import --from-cassandra` with Apache Cassandra 5.0. Opt-in: ASTERISM_CASSANDRA is the address of one that runs, as
127.0.0.1:9042. Its keyspace `moved` is replaced."""

import os

import pytest
from cassandra.cluster import Cluster as Driver

from cassandra_import import check_import
from cluster import Cluster

pytestmark = pytest.mark.extra(seconds=220)


@pytest.mark.skipif("ASTERISM_CASSANDRA" not in os.environ, reason="ASTERISM_CASSANDRA names no Cassandra to compare with")
def test_a_running_cassandra_is_copied_and_compared(tmp_path):
    address, _, port = os.environ["ASTERISM_CASSANDRA"].rpartition(":")
    with Driver([address], port=int(port), protocol_version=4) as driver, Cluster(tmp_path / "data") as cluster:
        check_import(driver.connect(), os.environ["ASTERISM_CASSANDRA"], cluster, tmp_path)
