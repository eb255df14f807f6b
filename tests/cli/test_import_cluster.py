"""`import --from-cassandra`, with another cluster in the place of Cassandra."""

from cassandra_import import check_import
from cluster import OTHER_PORT_OFFSET, Cluster, command
from cql import connect


def test_a_running_cluster_is_copied_and_compared(tmp_path):
    with Cluster(tmp_path / "source", nodes=1, port_offset=OTHER_PORT_OFFSET, datacenter="elsewhere") as source:
        with Cluster(tmp_path / "data") as cluster, connect(source) as driver:
            check_import(driver.connect(), f"{source.addresses()[0]}:{source.port}", cluster, tmp_path)


def test_a_cluster_is_not_copied_into_itself(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with Cluster(tmp_path / "data") as cluster, connect(cluster) as driver:
        session = driver.connect()
        session.execute("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        session.execute("CREATE TABLE shop.hits (page text PRIMARY KEY, seen counter)")
        session.execute("UPDATE shop.hits SET seen = seen + 5 WHERE page = '/'")
        runs = [command("import", "shop", "--from-cassandra", f"{address}:{cluster.port}", "--data", cluster.data)
                for address in cluster.addresses()]
        assert session.execute("SELECT seen FROM shop.hits").one() == (5,)
        assert all(run.returncode == 1 and "is a node of this cluster" in run.stderr for run in runs)
