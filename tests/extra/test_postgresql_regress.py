"""PostgreSQL's regression tests give the same results through port 5432 as on the server's own Unix socket.

ASTERISM_POSTGRESQL_REGRESS names the folder src/test/regress in the source of the installed release (`apt-get source
postgresql-15`). Build regress.so there, with the headers of postgresql-server-dev-15:

  cc -shared -fPIC -D_GNU_SOURCE -I/usr/include/postgresql/15/server regress.c -o regress.so"""

import difflib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest

from cluster import Cluster
from databases import REPLICA, settled, sql
from postgresql import PROGRAMS

pytestmark = pytest.mark.extra(seconds=600, prints=True)

PG_REGRESS = PROGRAMS.parent / "lib/pgxs/src/test/regress/pg_regress"
PASSWORD = "lovelace-1815"
# The tests that fail on the port and on the socket alike.
FAILING = {
    "tablespace": "CREATE TABLESPACE is refused, since no other server could replay it",
    "sequence": "one error differs, since the test expects its user to own pg_class, which the node's own role does",
}
# Where pg_stat_statements is loaded, EXPLAIN would show the identifiers of queries.
ENVIRONMENT = {"PGPASSWORD": PASSWORD, "PGOPTIONS": "-c compute_query_id=regress"}
# A login costs psql a fifth of a second, so twenty at once would hold up a small machine.
SESSIONS = 5


def regress(suite, host, port):
    """The names of the tests that failed, and the output of each test."""
    # Not in pytest's folder: the server reads and writes files here, perhaps as another user.
    with tempfile.TemporaryDirectory(prefix="asterism-regress-") as name:
        folder = pathlib.Path(name)
        shutil.copytree(suite, folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("results"))
        (folder / "results").mkdir()
        for module in ("autoinc.so", "refint.so"):
            shutil.copy(PROGRAMS.parent / "lib" / module, folder)
        if os.geteuid() == 0:
            subprocess.run(["chown", "-R", "nobody", folder], check=True)
        done = subprocess.run([PG_REGRESS, f"--bindir={PROGRAMS}", "--dlpath=.", "--schedule=parallel_schedule", "--user=admin",
                               f"--host={host}", f"--port={port}", f"--max-connections={SESSIONS}"], cwd=folder,
                              env=os.environ | ENVIRONMENT, capture_output=True, text=True, timeout=900)
        verdicts = dict(re.findall(r"(\S+) +\.\.\. (ok|FAILED|failed)", done.stdout))
        scheduled = " ".join(re.findall(r"^test: (.*)", (folder / "parallel_schedule").read_text(), re.M)).split()
        assert scheduled and set(verdicts) == set(scheduled), done.stdout + done.stderr
        failed = {test for test, verdict in verdicts.items() if verdict != "ok"}
        print(f"{host}: {len(verdicts) - len(failed)} of {len(verdicts)} tests pass; these fail: {sorted(failed)}")
        outputs = {test: (folder / f"results/{test}.out").read_text(errors="replace") for test in verdicts}
        for test in failed - set(FAILING):
            print(difference((folder / f"expected/{test}.out").read_text(errors="replace"), outputs[test]))
        return failed, outputs


def difference(first, second):
    return "\n".join(difflib.unified_diff(first.splitlines(), second.splitlines(), lineterm=""))


def regress_in_new_cluster(suite, folder, on_socket):
    folder.mkdir()
    (folder / "password").write_text(PASSWORD)
    login = {"user": "admin", "password": PASSWORD, "dbname": "postgres"}
    with Cluster(folder / "data", authentication=True, tls=True, admin_password_file=folder / "password") as cluster:
        sql(cluster, "SELECT 1", **login)
        primary, *standbys = settled(cluster)
        if on_socket:
            socket, = cluster.data.glob(f"n{primary + 1}/data/databases/**/server/.s.PGSQL.5432")
            (folder / "server").symlink_to(socket.parent)  # a socket's path has at most 107 bytes
            results = regress(suite, folder / "server", 5432)
        else:
            results = regress(suite, cluster.nodes[standbys[0]]["address"], cluster.nodes[standbys[0]]["postgresql"])
        assert settled(cluster)[0] == primary
        tables = "SELECT array_agg(oid ORDER BY oid) FROM pg_class WHERE relpersistence = 'p'"
        login |= {"dbname": "regression", "options": "-c asterism.max_lag_ms=0"}
        assert all(sql(cluster, tables, node, REPLICA, **login) == sql(cluster, tables, **login) for node in standbys)
        return results


def test_the_port_gives_the_results_of_the_socket(tmp_path):
    if "ASTERISM_POSTGRESQL_REGRESS" not in os.environ:
        pytest.skip("ASTERISM_POSTGRESQL_REGRESS is not set")
    suite = pathlib.Path(os.environ["ASTERISM_POSTGRESQL_REGRESS"])
    assert (suite / "regress.so").exists(), __doc__
    failed_on_port, on_port = regress_in_new_cluster(suite, tmp_path / "port", on_socket=False)
    failed_on_socket, on_socket = regress_in_new_cluster(suite, tmp_path / "socket", on_socket=True)
    differing = [test for test in on_socket if on_socket[test] != on_port[test]]
    assert not differing, "\n".join(difference(on_socket[test], on_port[test]) for test in differing)
    assert failed_on_port == failed_on_socket == set(FAILING)
