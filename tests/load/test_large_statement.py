"""One statement of PostgreSQL writes more WAL than a replication slot may keep. It needs 40 GB of disk."""

import pytest

from cluster import Cluster, command, wait_until
from databases import connect, instance, sql, switch_over

pytestmark = pytest.mark.extra(seconds=900, prints=True)

ROWS = 6_000_000
SLOT_STATUS = "SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'unread'"


def test_a_statement_of_6_gb_commits_and_an_unread_slot_is_given_up(tmp_path):
    warnings = set()

    def has_ended():
        warnings.update(command("status", "--data", cluster.data).stdout.splitlines())
        writer.pgconn.consume_input()
        return not writer.pgconn.is_busy()

    def has_no_lag():
        return all(server.get("lag_bytes", 0) == 0 for server in instance(cluster)["servers"])

    with Cluster(tmp_path / "data", postgresql_superuser=True) as cluster:
        start = sql(cluster, "SELECT lsn FROM pg_create_logical_replication_slot('unread', 'test_decoding')")
        with connect(cluster) as writer:
            writer.pgconn.send_query(f"CREATE TABLE bulk AS SELECT repeat('x', 1000) FROM generate_series(1, {ROWS})".encode())
            wait_until(has_ended, 1500, "the statement", every=3)
            assert [result.error_message for result in iter(writer.pgconn.get_result, None)] == [b""]
        written = sql(cluster, f"SELECT pg_current_wal_lsn() - '{start}'")
        print(f"the statement wrote {written / 10 ** 9:.1f} GB of WAL")
        assert written > 6 * 10 ** 9
        assert any("a replication slot of PostgreSQL's instance main keeps" in line for line in warnings)
        sql(cluster, "CHECKPOINT")
        assert sql(cluster, SLOT_STATUS) == "lost"

        wait_until(has_no_lag, 600, "the standbys", every=1)
        switch_over(cluster)
        assert sql(cluster, SLOT_STATUS) == "lost"
        assert sql(cluster, "SELECT count(*) FROM bulk") == ROWS
