"""Parquet with logins, and how DuckDB's library is fetched and missed."""

import os
import pathlib
import shutil
import subprocess

import pytest
from psycopg import errors

import cluster as clusters
from cluster import ASTERISM, ROOT, Cluster
from s3 import PASSWORD, guarded_cluster
from views import Sql

LIBRARY = pathlib.Path(ASTERISM).with_name("libduckdb.so")


def test_files_are_read_and_written_with_a_role_s_rights(tmp_path):
    with guarded_cluster(tmp_path, ["ann"]) as cluster, Sql(cluster, user="admin", password=PASSWORD) as admin:
        admin("COPY (SELECT 1 AS n) TO '/admin/x.parquet'; CREATE TABLE t () WITH (file = '/admin/x.parquet')")
        with Sql(cluster, user="ann", password=PASSWORD) as ann:
            for statement in ("COPY (SELECT 2 AS n) TO '/admin/x.parquet'", "TABLE t", "EXPLAIN ANALYZE TABLE t",
                              "COPY t TO '/ann.parquet'"):
                with pytest.raises(errors.InsufficientPrivilege):
                    ann(statement)
        assert admin("TABLE t") == [(1,)]


def test_without_the_library_only_parquet_fails(tmp_path, monkeypatch):
    monkeypatch.setattr(clusters, "ASTERISM", shutil.copy(ASTERISM, tmp_path))
    with Cluster(tmp_path / "data", nodes=1) as cluster, Sql(cluster) as sql:
        with pytest.raises(errors.FeatureNotSupported, match="./asterism duckdb"):
            sql("COPY (SELECT 1) TO '/x.parquet'")
        assert sql("SELECT 1") == [(1,)]
        (tmp_path / LIBRARY.name).symlink_to(LIBRARY.resolve())
        sql("COPY (SELECT 1) TO '/x.parquet'")


@pytest.mark.parametrize("npm, words", [("echo other bytes >other.tgz", "does not have the checksum"),
                                        ("echo no network; exit 1", "could not fetch it: no network")])
def test_up_goes_on_where_the_library_cannot_be_had(tmp_path, npm, words):
    programs = {"asterism": (ROOT / "asterism").read_text(), "cmake/duckdb": (ROOT / "cmake/duckdb").read_text(),
                "bin/npm": f"#!/bin/sh\n{npm}\n", "build/release/asterism": "#!/bin/sh\necho started\n"}
    for name, text in programs.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    (tmp_path / "build/release/.services").write_text("streams")
    for name in ("src", "console", "CMakeLists.txt", "CMakePresets.json", "build/release/.built"):
        (tmp_path / name).touch()

    def run(command):
        return subprocess.run(["./asterism", command], cwd=tmp_path, env={"PATH": f"{tmp_path}/bin:{os.defpath}"},
                              capture_output=True, text=True, timeout=60)
    first, second, asked = run("up"), run("up"), run("duckdb")
    assert first.stdout == second.stdout == "started\n"
    assert words in first.stderr and "./asterism duckdb" in first.stderr and "fetches" not in second.stderr
    assert asked.returncode == 1 and words in asked.stderr
    assert not (tmp_path / "build/release/libduckdb.so").exists()
