"""A Django project and JDBC, unmodified, at all nodes. They are Debian's, unless ASTERISM_DJANGO_PYTHON and ASTERISM_PGJDBC
name others."""

import contextlib
import os
import pathlib
import subprocess
import sys

import pytest

from cluster import OTHER_PORT_OFFSET, Cluster
from databases import REPLICA, settled, sql

pytestmark = pytest.mark.long(seconds=30)

HERE = pathlib.Path(__file__).parent
PGJDBC = os.environ.get("ASTERISM_PGJDBC", "/usr/share/java/postgresql.jar")
MANAGE = os.environ.get("ASTERISM_DJANGO_PYTHON", sys.executable), HERE / "django_site/manage.py"


def run(*command, **more):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=120, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def jdbc(tmp_path_factory):
    classes = tmp_path_factory.mktemp("classes")
    run("javac", "-J-XX:TieredStopAtLevel=1", "-cp", PGJDBC, "-d", classes, HERE / "Jdbc.java")
    return "java", "-ea", "-XX:TieredStopAtLevel=1", "-cp", f"{PGJDBC}:{classes}", "Jdbc"


def url(cluster, nodes, ports=("postgresql",)):
    hosts = (f"{cluster.nodes[node]['address']}:{cluster.nodes[node][port]}" for node in nodes for port in ports)
    return f"jdbc:postgresql://{','.join(hosts)}/postgres"


def environment(cluster, *nodes):
    return os.environ | {"PGHOST": ",".join(cluster.nodes[node]["address"] for node in nodes),
                         "PGPORT": str(cluster.nodes[0]["postgresql"]), "PGUSER": "ada"}


def run_djangos_tests(env, *options):
    said = run(*MANAGE, "test", "shop", "--noinput", *options, env=env)
    assert "Ran 4 tests" in said and "Destroying test database" in said, said
    assert ("Cloning test database" in said) == ("--parallel" in options), said


def test_django_migrates_forth_and_back(cluster):
    for node, (target, columns) in enumerate([("0002", 5), ("0001", 4), ("zero", 0)]):
        run(*MANAGE, "migrate", "shop", target, env=environment(cluster, node))
        found = "SELECT count(*) FROM information_schema.columns WHERE table_name = 'shop_item'"
        assert sql(cluster, found, (node + 1) % 3, dbname="site") == columns


def test_djangos_tests_create_and_drop_their_databases(cluster):
    primary, standby, _ = settled(cluster)
    run_djangos_tests(environment(cluster, primary))
    run_djangos_tests(environment(cluster, standby), "--parallel", 2)
    assert sql(cluster, "SELECT count(*) FROM pg_database WHERE datname LIKE 'test%'") == 0


def test_jdbc_at_each_node(cluster, jdbc):
    assert run(*jdbc, "tour", *(url(cluster, [node]) for node in range(3))) == "done\n"


@contextlib.contextmanager
def running(*command, **more):
    with subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **more) as process:
        try:
            yield process
        finally:
            process.kill()


def test_both_go_on_after_the_primarys_node_is_killed(cluster, jdbc):
    nodes = settled(cluster)
    env = environment(cluster, *nodes)
    run(*MANAGE, "migrate", env=env)
    with (running(*MANAGE, "shell", "--verbosity", 0, "--command", "import failover", env=env) as django,
          running(*jdbc, "failover", url(cluster, nodes, (REPLICA, "postgresql"))) as java):
        assert [program.stdout.readline() for program in (django, java)] == ["working\n"] * 2
        cluster.kill(nodes[0])
        for program in (django, java):
            print(file=program.stdin, flush=True)
        assert [program.communicate(timeout=90)[0] for program in (django, java)] == ["done\n"] * 2
    run_djangos_tests(env, "--parallel", 2)
    cluster.start(nodes[0])


def test_both_log_in_over_tls(tmp_path, jdbc):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 2, OTHER_PORT_OFFSET, authentication=True, tls=True,
                 admin_password_file=tmp_path / "password") as cluster:
        login = {"user": "admin", "password": "lovelace-1815", "sslmode": "verify-full", "sslrootcert": cluster.data / "ca.pem"}
        query = "&".join(f"{name}={value}" for name, value in login.items())
        assert run(*jdbc, "tour", f"{url(cluster, [0])}?{query}") == "done\n"
        run_djangos_tests(environment(cluster, 1) | {f"PG{name.upper()}": str(value) for name, value in login.items()})
