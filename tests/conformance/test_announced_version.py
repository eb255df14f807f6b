"""What programs that are written for Cassandra 4.1 send, beyond everyday statements."""

import time

import pytest
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.protocol import ConfigurationException, InvalidRequest

from cluster import command, wait_until


def test_compression_has_its_older_names(session):
    def stored(name, options):
        session.execute(f"CREATE TABLE {name} (k int PRIMARY KEY) WITH compression = {options}")
        return dict(session.execute("SELECT compression FROM system_schema.tables WHERE keyspace_name = %s AND table_name = %s",
                                    (session.keyspace, name)).one()[0])

    assert stored("packed", "{'sstable_compression': 'LZ4Compressor', 'chunk_length_kb': 64}") == {
        "class": "org.apache.cassandra.io.compress.LZ4Compressor", "chunk_length_in_kb": "64"}
    assert stored("plain", "{'sstable_compression': ''}") == {"enabled": "false"}
    with pytest.raises(ConfigurationException, match="must not be used with"):
        stored("both", "{'sstable_compression': 'LZ4Compressor', 'class': 'LZ4Compressor'}")


def test_a_bound_null_is_among_the_alternatives_of_a_condition(session):
    session.execute("CREATE TABLE nulls (k int PRIMARY KEY, i int, t text, v int)")
    session.execute("INSERT INTO nulls (k, v) VALUES (1, 0)")
    assert session.execute(session.prepare("UPDATE nulls SET v = 1 WHERE k = 1 IF i IN ?"), [[None]]).was_applied
    assert not session.execute(session.prepare("UPDATE nulls SET v = 2 WHERE k = 1 IF t IN ?"), [[""]]).was_applied


def test_a_description_with_dropped_columns_can_be_run(cluster, session):
    session.execute("CREATE TABLE altered (k int, c int, a text, b list<int>, s int static, PRIMARY KEY (k, c))")
    for change in "DROP b", "DROP s", "DROP a", "ADD a text":
        session.execute(f"ALTER TABLE altered {change}")
    described = session.execute("DESCRIBE TABLE altered WITH INTERNALS").one()[3]
    session.execute("DROP TABLE altered")
    done = command("cql", "--data", cluster.data, "-e", described)
    assert done.returncode == 0, done.stderr
    wait_until(lambda: session.execute("DESCRIBE TABLE altered WITH INTERNALS").one()[3] == described, 10, "an equal table")


def test_sizes_are_estimated(session):
    session.execute("CREATE TABLE sized (k int, c int, v blob, PRIMARY KEY (k, c))")
    insert = session.prepare("INSERT INTO sized (k, c, v) VALUES (?, ?, ?)")
    execute_concurrent_with_args(session, insert, [(k, c, bytes(500)) for k in range(6000) for c in range(2)])
    for table, more in ("size_estimates", ""), ("table_estimates", " AND range_type = 'primary'"):
        query = (f"SELECT range_start, range_end, partitions_count, mean_partition_size FROM system.{table} "
                 f"WHERE keyspace_name = '{session.keyspace}' AND table_name = 'sized'{more}")
        ranges = [row for host in session.cluster.metadata.all_hosts() for row in session.execute(query, host=host)]
        assert sum(int(end) - int(start) for start, end, _, _ in ranges) == 2**64 - 1
        assert 5400 < sum(row[2] for row in ranges) < 6600
        assert all(900 < row[3] < 1200 for row in ranges if row[2] > 0)


def test_long_names_and_the_status_of_a_views_build(session):
    table, view = "t" * 222, "v" * 222
    session.execute(f"CREATE TABLE {table} (k int PRIMARY KEY, v int)")
    session.execute(f"CREATE MATERIALIZED VIEW {view} AS SELECT * FROM {table} WHERE k IS NOT NULL AND v IS NOT NULL "
                    "PRIMARY KEY (v, k)")
    session.execute(f"INSERT INTO {table} (k, v) VALUES (1, 2)")
    built = {(host.host_id, "SUCCESS") for host in session.cluster.metadata.all_hosts()}
    query = "SELECT host_id, status FROM system_distributed.view_build_status WHERE keyspace_name = %s AND view_name = %s"
    wait_until(lambda: set(map(tuple, session.execute(query, (session.keyspace, view)))) == built, 60, "the build", every=0.2)
    # The keyspace is only a part of the partition key, as in Cassandra.
    of_keyspace = "SELECT host_id, status FROM system_distributed.view_build_status WHERE keyspace_name = %s"
    assert set(map(tuple, session.execute(of_keyspace + " ALLOW FILTERING", (session.keyspace,)))) >= built
    with pytest.raises(InvalidRequest, match="ALLOW FILTERING"):
        session.execute(of_keyspace, (session.keyspace,))
    wait_until(lambda: session.execute(f"SELECT k FROM {view} WHERE v = 2").one() == (1,), 30, "the view's row")
    with pytest.raises(InvalidRequest, match="222"):
        session.execute(f"CREATE TABLE {table}x (k int PRIMARY KEY)")


@pytest.mark.parametrize("key, earlier, conditional", [
    (1, "UPDATE ahead USING TIMESTAMP {} SET v = 1 WHERE k = 1 AND c = 1",
     "UPDATE ahead SET v = 2 WHERE k = 1 AND c = 1 IF v = 1"),
    (2, "DELETE FROM ahead USING TIMESTAMP {} WHERE k = 2", "INSERT INTO ahead (k, c, v) VALUES (2, 1, 2) IF NOT EXISTS"),
    (3, "DELETE FROM ahead USING TIMESTAMP {} WHERE k = 3 AND c = 1",
     "INSERT INTO ahead (k, c, v) VALUES (3, 1, 2) IF NOT EXISTS"),
    (4, "DELETE FROM ahead USING TIMESTAMP {} WHERE k = 4 AND c > 0", "UPDATE ahead SET v = 2 WHERE k = 4 AND c = 1 IF v = null"),
])
def test_a_conditional_write_follows_a_timestamp_in_the_future(session, key, earlier, conditional):
    session.execute("CREATE TABLE IF NOT EXISTS ahead (k int, c int, v int, PRIMARY KEY (k, c))")
    session.execute(earlier.format(time.time_ns()))
    assert session.execute(conditional).was_applied
    assert list(session.execute("SELECT v FROM ahead WHERE k = %s", [key])) == [(2,)]
