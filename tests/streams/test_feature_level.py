"""Definitions that an earlier release cannot read wait until the cluster has their feature level."""

import shutil

import psycopg
import pytest

from cluster import Cluster
from views import Sql


def test_only_definitions_need_the_level_of_arrays_and_window_functions(tmp_path):
    cluster = Cluster(tmp_path / "data", nodes=1)
    with cluster:
        settings = cluster.data / "n1/node.toml"
        newest = settings.read_text()
    shutil.rmtree(settings.parent)  # as a cluster that an earlier release has created
    settings.parent.mkdir()
    settings.write_text("most_feature_level = 17\n" + newest)
    with cluster, Sql(cluster) as sql:
        sql("CREATE TABLE t (n int); INSERT INTO t VALUES (1)")
        sql("CREATE MATERIALIZED VIEW v AS SELECT n = ANY ('{1,2}') AS b FROM t")
        assert sql("SELECT array_agg(b), rank() OVER () FROM v") == [([True], 1)]
        for text in "CREATE TABLE u (a int[])", "CREATE MATERIALIZED VIEW w AS SELECT rank() OVER () FROM t":
            with pytest.raises(psycopg.Error, match="feature level 18"):
                sql(text)
        for text in ["CREATE MATERIALIZED VIEW w WITH (topic = 'w', format = 'avro') AS TABLE t", "CREATE TABLE u (at time)",
                     "CREATE VIEW w AS SELECT sin(n) FROM t"]:
            with pytest.raises(psycopg.Error, match="feature level 19"):
                sql(text)
        sql("CREATE MATERIALIZED VIEW w AS SELECT n, count(*) FROM t GROUP BY ROLLUP (n)")
        sql("INSERT INTO t SELECT generate_series(1, 30000)")
        assert sql("SELECT count(sin(n)) FROM t") == [(30_001,)]
        assert "leader" not in str(sql("EXPLAIN ANALYZE SELECT count(*) FROM t"))
