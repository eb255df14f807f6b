"""The archive and the wheel in a new Debian 13. The tests run in order: the first finds only the base system there.

The clients of the tour are this machine's, so that their libraries cannot stand in for the release's. Downloads packages."""

import re
import shlex
import shutil
import subprocess

import pytest

from cluster import ROOT, wait_until
from debian_root import make_debian_root
from typed_pages import check, standard_ports, steps_of_blocks, succeeds

pytestmark = pytest.mark.extra(seconds=220)

# Each command has its own mounts, which end with its last process.
ENTER = """
root=$1 user=$2 folder=$3; shift 3
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
exec chroot --userspec "$user" "$root" /usr/bin/env -i -C "$folder" PATH=/usr/sbin:/usr/bin ASTERISM_COMMAND=./asterism "$@"
"""
MORE_TESTS = """

def test_clusters_keep_apart_and_leave_nothing(asterism):
    from asterism import Cluster, ClusterError
    with Cluster("--nodes", "1") as other:
        assert other.environment["REDIS_URL"] != os.environ["REDIS_URL"]
    assert not other.data.exists() and not os.path.exists(f"/proc/{other.nodes[0]['pid']}")
    with pytest.raises(ClusterError, match="--nodes"):
        Cluster("--nodes", "0")


@pytest.mark.parametrize("turn", range(2))
def test_the_shared_cluster_is_empty_for_each_test(shared_asterism, turn):
    assert redis.Redis.from_url(os.environ["REDIS_URL"]).incr("turns") == 1


@pytest.fixture
def inherited(monkeypatch):
    for name in "DATABASE_URL", "PGHOSTADDR":
        monkeypatch.setenv(name, "elsewhere")


@pytest.mark.asterism("--nodes", 1, "--services", "keys")
def test_no_inherited_variable_leads_elsewhere(inherited, asterism):
    assert not {"DATABASE_URL", "PGHOSTADDR"} & set(os.environ)
    assert " n1" in asterism.logs()


def test_a_cluster_ends_with_a_process_that_is_killed():
    import subprocess, sys, time
    program = "import asterism; c = asterism.Cluster('--nodes', 1); print(c.data, c.nodes[0]['redis'], flush=True); input()"
    with subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as owner:
        data, port = owner.stdout.readline().split()
        owner.kill()
    deadline = time.monotonic() + 60
    while os.path.exists(data):
        assert time.monotonic() < deadline
        time.sleep(0.1)
    with pytest.raises(redis.ConnectionError):
        redis.Redis(port=int(port)).ping()


@pytest.mark.parametrize("port", [6379, 26379, 7070])
def test_an_offset_with_a_taken_port_is_passed_over(monkeypatch, port):
    import random, socket
    from asterism import Cluster
    monkeypatch.setattr(random.SystemRandom, "sample", lambda *_: [1000, 2000])
    with socket.create_server(("127.0.0.1", port + 1000)), Cluster("--nodes", "1") as cluster:
        assert cluster.nodes[0]["redis"] == 8379
"""


def inside(root, *words, user="0:0", folder="/"):
    return ["unshare", "--mount", "sh", "-euc", ENTER, "sh", str(root), user, folder, *words]


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    made = subprocess.run([ROOT / "asterism", "release"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()
    assert sorted(name.rsplit(".", 1)[1] for name in made) == ["deb", "gz", "whl"]
    folder = tmp_path_factory.mktemp("trixie") / "root"
    make_debian_root(folder, "trixie")
    assert (folder / "etc/debian_version").read_text().startswith("13")
    for name in made:
        shutil.copy(name, folder / "opt")
    yield folder
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def wheel(root):
    subprocess.run(inside(root, "sh", "-ec", """
        apt-get -qq update
        apt-get -qq -y install --no-install-recommends python3-venv python3-pytest python3-redis
        python3 -m venv --system-site-packages /opt/venv
        /opt/venv/bin/pip install --no-index /opt/asterism-*.whl"""), check=True, stdin=subprocess.DEVNULL)


def use_databases(folder):
    check(folder, 'psql -h 127.0.0.1 shop -qc "CREATE EXTENSION pgcrypto" -c "CREATE TABLE visits AS SELECT 42 AS n"')
    wait_until(lambda: succeeds(folder, "./asterism db switchover n2"), 60, "a standby on n2", every=1)
    check(folder, """psql -h 127.0.0.3 shop -Atc "SELECT n, to_timestamp(0) AT TIME ZONE 'Asia/Tokyo' FROM visits" """,
          ["42|1970-01-01 09:00:00"])
    check(folder, "./asterism db export shop shop.sql && grep -x 42 shop.sql", ["42"])


def use_columns(folder):
    sql = "psql -h 127.0.0.1 -p 6875 -qAtc"
    check(folder, f"""{sql} "CREATE TABLE sales WITH (format = 'iceberg') AS SELECT generate_series(1, 1000) AS n" """)
    check(folder, f'{sql} "SELECT sum(n) FROM sales"', ["500500"])


def take_the_tour(root, program, user):
    place = f"/srv/{user.partition(':')[0]}"
    folder = root / place.lstrip("/")
    shutil.copytree(ROOT / "examples", folder / "examples")
    folder.chmod(0o777)
    (folder / "asterism").write_text(f'#!/bin/sh\nexec {shlex.join(inside(root, program, user=user, folder=place))} "$@"\n')
    (folder / "asterism").chmod(0o755)
    with standard_ports():
        try:
            for typed, shown in steps_of_blocks((ROOT / "docs/start/tour.md").read_text()):
                check(folder, typed, shown)
            use_databases(folder)
            use_columns(folder)
        finally:
            check(folder, "./asterism down")
    assert "postgresql_programs" not in (folder / "asterism-data/n1/node.toml").read_text()


def test_the_archive_passes_the_tour_for_an_ordinary_user(root):
    subprocess.run(inside(root, "sh", "-ec", "tar xf asterism-*.tar.gz; mv asterism-*/ 'un packed'", folder="/opt"), check=True)
    take_the_tour(root, "/opt/un packed/bin/asterism", "65534:65534")


def test_the_wheel_passes_the_tour_for_root(root, wheel):
    take_the_tour(root, "/opt/venv/bin/asterism", "0:0")


def test_the_fixture_passes_its_example(root, wheel):
    (example,) = re.findall(r"^```python\n(.*?)^```", (ROOT / "docs/start/tests.md").read_text(), re.M | re.S)
    (root / "srv/test_example.py").write_text(example + MORE_TESTS)
    with standard_ports():
        done = subprocess.run(inside(root, "/opt/venv/bin/python", "-m", "pytest", "--strict-markers", "/srv/test_example.py"),
                              stdout=subprocess.PIPE, text=True)
    assert done.returncode == 0 and "10 passed" in done.stdout, done.stdout
