"""A backup holds the history, so a cluster that was lost can be restored to a time."""

import datetime
import shutil

import pytest

from cluster import Cluster, wait_until
from databases import instance, must, settled, sql

pytestmark = pytest.mark.long(seconds=20)

BULK = "CREATE TABLE bulk AS SELECT repeat('x', 1000) FROM generate_series(1, 70000); DROP TABLE bulk"


def time_after(cluster, text):
    sql(cluster, text)
    return datetime.datetime.now(datetime.timezone.utc).isoformat(" ")


def test_a_lost_cluster_is_restored_to_times_of_its_history(tmp_path):
    with Cluster(tmp_path / "lost") as lost:
        first = time_after(lost, "CREATE TABLE orders AS SELECT 1 AS n")
        sql(lost, "INSERT INTO orders VALUES (2)")
        settled(lost)
        must(lost, "db", "switchover")
        second = time_after(lost, "INSERT INTO orders VALUES (3)")
        sql(lost, "DROP TABLE orders")
        one_base_bytes = instance(lost)["base_bytes"]
        sql(lost, BULK)
        wait_until(lambda: instance(lost)["base_bytes"] > one_base_bytes, 90, "a second base backup", every=0.2)
        sql(lost, "CREATE TABLE latest AS SELECT 4 AS n")
        since = instance(lost)["restorable_since"]
        must(lost, "backup", tmp_path / "backups")
    shutil.rmtree(tmp_path / "lost")

    with Cluster(tmp_path / "new", 1) as new:
        must(new, "restore", tmp_path / "backups")
        assert sql(new, "SELECT n FROM latest WHERE to_regclass('orders') IS NULL") == 4
        assert instance(new)["restorable_since"] == since
        for name, time, rows in ("first", first, [1]), ("second", second, [1, 2, 3]):
            must(new, "db", "restore", "--to", time, "--as", name)
            assert sql(new, "SELECT array_agg(n ORDER BY n) FROM orders", dbname=f"shop_{name}") == rows
