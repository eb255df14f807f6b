"""Django's cache, Spring Session, Lettuce, Redisson and redis_exporter, unmodified, while the primary is killed. Opt-in,
because it needs java, mvn, pip and the network once: all is installed into the build folder."""

import contextlib
import pathlib
import re
import subprocess
import urllib.request

import pytest

import pypi
from cluster import OTHER_PORT_OFFSET, answers, wait_until
from kafka_java import BUILD, install_jars
from keys import connect, primary, url

pytestmark = pytest.mark.extra(seconds=900)

HOME = BUILD / "caches"
PROGRAMS = pathlib.Path(__file__).parent / "caches"
EXPORTER_PORT = OTHER_PORT_OFFSET + 9121


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=900, **more)
    assert done.returncode == 0, done.stdout + done.stderr


def setup_module():
    install_jars(PROGRAMS / "pom.xml", HOME / "jars")
    if (HOME / "installed").exists():
        return
    # Installing the package would start a service.
    run("sh", "-c", "apt-get download prometheus-redis-exporter && dpkg -x prometheus-redis-exporter_*.deb exporter", cwd=HOME)
    (HOME / "installed").touch()


@contextlib.contextmanager
def running(*command, **more):
    with subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **more) as process:
        try:
            yield process
        finally:
            process.kill()


def kill_the_primary_under(cluster, *command, **more):
    victim = primary(cluster)
    with running("timeout", 300, *command, **more) as program:
        assert program.stdout.readline() == "working\n"
        cluster.kill(victim)
        assert program.communicate("\n")[0] == "done\n"
    cluster.start(victim)


def test_djangos_cache_and_sessions(cluster):
    address = url(cluster, (primary(cluster) + 1) % 3)
    kill_the_primary_under(cluster, pypi.install("django", "redis") / "python", PROGRAMS / "django_site.py", address)


def test_spring_session_lettuce_and_redisson(cluster, tmp_path):
    classes = f"{HOME}/jars/*:{tmp_path}"
    run("javac", "-parameters", "-proc:none", "-cp", classes, "-d", tmp_path, PROGRAMS / "Clients.java")
    sentinels = [f"{node['address']}:{node['redis_sentinel']}" for node in cluster.nodes]
    kill_the_primary_under(cluster, "java", "-XX:TieredStopAtLevel=1", "-cp", classes, "Clients", *sentinels)


def test_redis_exporter(cluster):
    def figures():
        with urllib.request.urlopen(f"http://127.0.0.1:{EXPORTER_PORT}/metrics", timeout=30) as page:
            return {name: float(value) for name, value in re.findall(r"^redis_(\S+) (\S+)$", page.read().decode(), re.M)}

    victim = primary(cluster)
    client = connect(cluster, (victim + 1) % 3, db=5)
    assert client.config_set("maxmemory", "1gb") and client.set("page", "x")
    with running(HOME / "exporter/usr/bin/prometheus-redis-exporter", "-redis.addr", url(cluster, (victim + 1) % 3),
                 "-web.listen-address", f"127.0.0.1:{EXPORTER_PORT}"):
        wait_until(lambda: answers("127.0.0.1", EXPORTER_PORT), 20, "the exporter")
        cluster.kill(victim)
        assert client.set("page", "y")
        before = figures()
        assert client.mget("page", "page", "absent") == [b"y", b"y", None]
        after = figures()
    assert [after[name] - before[name] for name in ("keyspace_hits_total", "keyspace_misses_total")] == [2, 1]
    assert (after["up"], after['db_keys{db="db5"}'], after["memory_max_bytes"]) == (1, 1, 1 << 30)
    assert after["memory_used_bytes"] > 0 and after['commands_total{cmd="mget"}'] >= 1
    cluster.start(victim)
