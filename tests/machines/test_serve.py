"""asterism serve on loopback addresses."""

import contextlib
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import tempfile
import tomllib

import psycopg
import pytest
import redis

from cluster import ASTERISM, PORT_OFFSET, command, find_paths, wait_until
from databases import PROGRAMS
from probes import probe

pytestmark = pytest.mark.long(seconds=30)

SECRET = "a secret of thirty-two characters"
PEERS = "127.0.0.1,127.0.0.2,127.0.0.3"


class Replicas:
    """Replica k listens on 127.0.0.k."""

    def __init__(self, folder):
        self.folder = folder
        self.processes = {}

    def start(self, k, *words, before=(), program=ASTERISM, **variables):
        variables = {"SECRET": SECRET, "PEERS": PEERS, "PORT_OFFSET": PORT_OFFSET, "SERVICES": "keys"} | variables
        with open(self.folder / f"{k}.log", "ab") as log:
            self.processes[k] = subprocess.Popen(
                [*before, program, "serve", "--listen", f"127.0.0.{k}", "--data", self.folder / str(k), *words], stderr=log,
                env=os.environ | {f"ASTERISM_{name}": str(value) for name, value in variables.items()})

    def stop(self, k):
        self.processes[k].terminate()
        assert self.processes.pop(k).wait(20) == 0

    def log(self, k):
        return (self.folder / f"{k}.log").read_text()

    def probe(self, k, path="/readyz"):
        return probe(f"127.0.0.{k}", 7072 + PORT_OFFSET, path)

    def await_ready(self, *numbers):
        wait_until(lambda: all(self.probe(k) == 200 for k in numbers), 120, f"the replicas {numbers}")

    def settings(self, k):
        found = list((self.folder / str(k)).glob("*/node.toml"))
        return tomllib.loads(found[0].read_text()) if found else None

    def redis(self, k, password=SECRET):
        return redis.Redis(f"127.0.0.{k}", 6379 + PORT_OFFSET, username="admin", password=password, ssl=True,
                           ssl_ca_certs=self.folder / "1/ca.pem", ssl_check_hostname=True)


@pytest.fixture
def replicas():
    # Other users must be able to enter it.
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        made = Replicas(pathlib.Path(folder))
        yield made
        for process in made.processes.values():
            process.terminate()
        for process in made.processes.values():
            process.wait(30)
        for log in sorted(made.folder.glob("*.log")):
            print(log.name, *log.read_text().splitlines()[-15:], sep="\n")


def test_a_cluster_is_founded_once_and_only_by_all_peers(replicas):
    for k in 1, 2:
        replicas.start(k)
    wait_until(lambda: "waits for n127-0-0-3" in replicas.log(1), 30, "the first replica to wait")
    assert (replicas.probe(1, "/livez"), replicas.probe(1), replicas.settings(1)) == (200, 503, None)
    replicas.start(3)
    replicas.await_ready(1, 2, 3)
    name = replicas.settings(1)["cluster_name"]
    replicas.redis(3).set("key", "kept")
    with pytest.raises(redis.RedisError):
        replicas.redis(3, "guess").ping()
    assert not [path for path in find_paths(replicas.folder, "**/*.key") if path.name != "node.key"]

    # The first replica comes back first, and with an empty volume.
    for k in 1, 2, 3:
        replicas.stop(k)
    shutil.rmtree(replicas.folder / "1")
    (replicas.folder / "1.log").unlink()
    replicas.start(1)
    wait_until(lambda: "waits for n127-0-0-2, n127-0-0-3" in replicas.log(1), 30, "the first replica to wait")
    assert replicas.settings(1) is None
    for k in 2, 3:
        replicas.start(k)
    replicas.await_ready(1, 2, 3)
    assert (replicas.settings(1)["cluster_name"], replicas.settings(1)["node_id"]) == (name, 1)
    replicas.stop(2)
    assert replicas.redis(1).get("key") == b"kept"


def test_a_replica_joins_loses_its_disk_and_leaves(replicas):
    for k in 1, 2, 3, 4:
        replicas.start(k, ADMIN_PASSWORD="another password")
    replicas.await_ready(1, 2, 3, 4)
    replicas.redis(4, "another password").set("key", "kept")
    replicas.stop(4)
    shutil.rmtree(replicas.folder / "4")
    replicas.start(4)
    replicas.await_ready(4)
    assert replicas.settings(4)["node_id"] == 4
    assert replicas.redis(4, "another password").get("key") == b"kept"
    (replicas.folder / "password").write_text("another password")
    left = command("node", "decommission", "n127-0-0-4", "--server", f"127.0.0.1:{7070 + PORT_OFFSET}", "--user", "admin",
                   "--password-file", replicas.folder / "password", "--ca", replicas.folder / "1/ca.pem", timeout=120)
    assert left.returncode == 0, left.stderr
    wait_until(lambda: replicas.probe(4) == 503, 30, "the replica to serve no more")
    # A replica that takes itself out is started again by its orchestrator, and must not join again.
    replicas.start(5)
    replicas.await_ready(5)
    left = command("node", "decommission", "n127-0-0-5", "--data", replicas.folder / "5", timeout=120)
    assert left.returncode == 0, left.stderr
    assert replicas.processes[5].wait(20) == 0
    replicas.start(5)
    wait_until(lambda: "has left its cluster" in replicas.log(5), 30, "the replica to stay out")
    assert (replicas.probe(5, "/livez"), replicas.probe(5)) == (200, 503)


def test_a_replica_without_the_secret_cannot_join_and_learns_nothing(replicas):
    replicas.start(1, PEERS="127.0.0.1")
    replicas.await_ready(1)
    replicas.start(2, PEERS="127.0.0.1", SECRET="another secret of the same length")
    wait_until(lambda: "it has another secret" in replicas.log(2), 30, "the refusal")
    assert replicas.settings(2) is None
    # A client that does not verify the server, and shows that replica's certificate or none.
    for shows_certificate in False, True:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        if shows_certificate:
            context.load_cert_chain(*(replicas.folder / "2/n127-0-0-2" / name for name in ("node.pem", "node.key")))
        answer = b""
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", 7001 + PORT_OFFSET), 10) as plain:
            with context.wrap_socket(plain) as tls:
                tls.sendall(b"POST /greeting HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n")
                answer = tls.recv(1000)
        assert answer == b""
    assert probe("127.0.0.1", 7072 + PORT_OFFSET, "/status") == 404


def test_a_restart_tells_of_another_secret_and_a_password_has_no_line_end(replicas):
    for secret, is_told in (SECRET, False), (SECRET, False), (SECRET.upper(), True):
        replicas.start(1, PEERS="127.0.0.1", SECRET=secret, ADMIN_PASSWORD="chosen one\n")
        replicas.await_ready(1)
        assert replicas.redis(1, "chosen one").ping()
        assert ("the secret is another" in replicas.log(1)) == is_told
        replicas.stop(1)


def test_settings_come_from_the_environment_and_go_with_it(replicas):
    def told():
        slots = redis.Redis("127.0.0.1", 6380 + PORT_OFFSET).execute_command("CLUSTER", "SLOTS")
        return {f"{slot[2][0].decode()}:{slot[2][1]}" for slot in slots}

    replicas.start(1, PEERS="127.0.0.1", INSECURE="true", MEMORY=128, LOG_LEVEL="warning", RACK="zone-a",
                   ADVERTISED="redis_cluster=db.example.org:16380")
    replicas.await_ready(1)
    assert [replicas.settings(1)[name] for name in ("memory_mib", "log_level", "rack")] == [128, "warning", "zone-a"]
    wait_until(lambda: told() == {"db.example.org:16380"}, 30, "the advertised address")
    replicas.stop(1)
    replicas.start(1, "--insecure", PEERS="127.0.0.1")
    replicas.await_ready(1)
    assert [replicas.settings(1)[name] for name in ("memory_mib", "log_level", "rack")] == [256, "info", "zone-a"]
    wait_until(lambda: told() == {f"127.0.0.1:{6380 + PORT_OFFSET}"}, 30, "its own address")


@pytest.mark.parametrize("variables, said", [
    ({"SECRET": "short"}, "secret of 16"), ({"PEERS": "a:7000"}, "without ports"), ({"PEERS": "a.x,a.y"}, "first dot"),
    ({"ADVERTISED": "kafak=a"}, "kafka"), ({"ADVERTISED": "kafka=a:0"}, "HOST:NUMBER"), ({"NAME": "../up"}, "[a-z0-9-]")])
def test_wrong_options_are_refused(replicas, variables, said):
    replicas.start(1, **variables)
    assert replicas.processes[1].wait(30) == 2
    assert said in replicas.log(1)


def test_postgresql_runs_under_a_user_id_without_a_name(replicas):
    if os.geteuid() != 0:
        pytest.skip("another user id needs root")
    user = "43210"
    (replicas.folder / "1").mkdir()
    os.chown(replicas.folder / "1", int(user), int(user))
    replicas.start(1, "--insecure", before=["setpriv", "--reuid", user, "--regid", user, "--clear-groups"],
                   program=shutil.copy(ASTERISM, replicas.folder), PEERS="127.0.0.1", SERVICES="databases")
    replicas.await_ready(1)
    with psycopg.connect(host="127.0.0.1", port=5432 + PORT_OFFSET, user="ada", dbname="shop", connect_timeout=60) as database:
        assert database.execute("SELECT 1").fetchone() == (1,)


@pytest.mark.parametrize("server", ['case "$1" in -V|--version) exec {real} -V;; esac; exit 1', None])
def test_a_replica_whose_postgresql_does_not_start_or_is_missing_is_not_ready(replicas, server):
    faulty = replicas.folder / "faulty"
    faulty.mkdir()
    if server:
        for program in PROGRAMS.iterdir():
            (faulty / program.name).symlink_to(program)
        (faulty / "postgres").unlink()
        (faulty / "postgres").write_text("#!/bin/sh\n" + server.format(real=PROGRAMS / "postgres"))
        (faulty / "postgres").chmod(0o755)
    for k in 1, 2, 3:
        replicas.start(k, "--insecure", SERVICES="databases")
    replicas.await_ready(1, 2, 3)
    psycopg.connect(host="127.0.0.1", port=5432 + PORT_OFFSET, user="postgres", connect_timeout=60).close()
    replicas.stop(3)
    replicas.start(3, "--insecure", "--postgresql-programs", faulty, SERVICES="databases")

    def has_failed():
        assert replicas.probe(3) != 200
        return "n127-0-0-3 cannot start a server" in command("status", "--check", "--data", replicas.folder / "1").stdout

    wait_until(has_failed, 60, "the failure")
    assert replicas.probe(3) == 503
    replicas.stop(3)
    replicas.start(3, "--insecure", SERVICES="databases")
    replicas.await_ready(3)
