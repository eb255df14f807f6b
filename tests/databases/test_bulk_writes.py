"""The WAL's way into the group, under a bulk statement and when its sender is ended."""

import contextlib
import signal

from cluster import wait_until
from databases import connect, settled, signal_server, sql

BULK = b"CREATE TABLE bulk AS SELECT repeat('x', 1000) FROM generate_series(1, 250000)"
BACKLOG = "SELECT pg_current_wal_flush_lsn() - restart_lsn FROM pg_replication_slots"


def test_a_primary_outlives_its_wal_sender(cluster):
    with connect(cluster) as connection:
        connection.execute("CREATE TABLE small (n int)")
        primary = settled(cluster)[0]
        for n in range(5):
            signal_server(cluster, primary, "walsender", signal.SIGTERM)
            connection.execute("INSERT INTO small VALUES (%s)", [n])
    assert sql(cluster, "SELECT count(*) FROM small") == 5


def test_a_bulk_statement_stays_close_to_the_group(cluster):
    backlogs = []
    with contextlib.closing(connect(cluster)) as writer, connect(cluster) as observer:
        def has_ended():
            backlogs.append(observer.execute(BACKLOG).fetchone()[0])
            writer.pgconn.consume_input()
            return not writer.pgconn.is_busy()

        writer.pgconn.send_query(BULK)
        wait_until(has_ended, 180, "the statement")
    assert sql(cluster, "SELECT count(*) FROM bulk") == 250000
    assert sorted(backlogs)[len(backlogs) // 2] < 24 << 20
