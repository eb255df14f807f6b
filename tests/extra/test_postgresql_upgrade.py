"""A database moves from Debian's PostgreSQL 15 to a newer major version. Opt-in: ASTERISM_NEWER_POSTGRESQL names the folder
of that version's programs, which the user nobody can read, such as the bin of conda-forge's package postgresql."""

import os
import re
import subprocess

import pytest

from cluster import Cluster, command
from databases import REPLICA, Load, must, settled, sql, tool
from postgresql import PROGRAMS

pytestmark = [pytest.mark.extra(seconds=900),
              pytest.mark.skipif("ASTERISM_NEWER_POSTGRESQL" not in os.environ, reason="ASTERISM_NEWER_POSTGRESQL is not set")]


def test_a_database_moves_to_a_newer_major_version_under_load(tmp_path):
    newer = os.environ["ASTERISM_NEWER_POSTGRESQL"]
    major = int(re.search(r"\) (\d+)", subprocess.check_output([f"{newer}/postgres", "--version"], text=True))[1])
    assert major > 15
    with Cluster(tmp_path / "data", postgresql_programs=f"{PROGRAMS}:{newer}") as cluster:
        tool(cluster, 0, "pgbench", "-i", "shop")
        sql(cluster, "CREATE TABLE appended (n int PRIMARY KEY); CREATE EXTENSION pg_trgm")
        must(cluster, "db", "instance", "create", "newer", "--major", major)
        with Load(cluster) as load:
            load.goes_on()
            must(cluster, "db", "move", "shop", "newer")
            load.goes_on()
            primary = settled(cluster, name="newer")[0]
            cluster.kill(primary)
            load.goes_on()
            cluster.start(primary)
            settled(cluster, name="newer")
        for port in "postgresql", REPLICA:
            assert sql(cluster, "SELECT current_setting('server_version_num')::int / 10000", 1, port) == major
        assert "processed: 100/100" in tool(cluster, 2, "pgbench", "-t", 100, "shop")
        assert "older version" in command("db", "move", "shop", "main", "--data", cluster.data).stderr
        must(cluster, "db", "restore", "--instance", "newer", "--to", "0s")
        assert sql(cluster, "SELECT count(*) FROM pgbench_history", dbname="shop_restored") == 100
