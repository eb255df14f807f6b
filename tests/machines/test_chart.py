"""The Helm chart and the Compose file of deploy/, run by a test that plays the orchestrator. Needs root, and helm in
ASTERISM_HELM.

ASTERISM_CHART_LOAD may name a further load, which is called with prepare, run (until SIGTERM) or verify, then a file for its
notes, and --hosts, --ca, --user and --password-file."""

import contextlib
import itertools
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
import tomllib

import psycopg
import pytest
import redis
import yaml

from cluster import ROOT, command, wait_until
from namespaces import why_not
from orchestrator import Pods, StatefulSet
from probes import probe

pytestmark = pytest.mark.extra(seconds=450)

CHART = ROOT / "deploy/helm/asterism"


def helm(*words):
    if "ASTERISM_HELM" not in os.environ:
        pytest.skip("ASTERISM_HELM is not set")
    return subprocess.run([os.environ["ASTERISM_HELM"], *map(str, words)], capture_output=True, text=True)


def render(*values):
    done = helm("template", "db", CHART, "--namespace", "shop", *(f"--set={value}" for value in values))
    assert done.returncode == 0, done.stderr
    return [document for document in yaml.safe_load_all(done.stdout) if document]


@pytest.fixture
def pods():
    if reason := why_not():
        pytest.skip(reason)
    # The pods' user must be able to enter it.
    with tempfile.TemporaryDirectory() as folder, Pods(folder) as made:
        os.chmod(folder, 0o755)
        yield made


def cluster_names(pods):
    return {tomllib.loads(path.read_text())["cluster_name"] for path in pods.folder.glob("*/*/node.toml")}


class Clients:
    """Writes numbers to PostgreSQL and Redis through any pod, with TLS and the login of the chart's Secret."""

    def __init__(self, replicas):
        self.replicas, self.pods = replicas, replicas.pods
        self.password, self.password_file = replicas.secrets["admin-password"], self.pods.folder / "password"
        self.password_file.write_text(self.password)
        self.ca = shutil.copy(self.pods.volume(replicas.pod_name(0)) / "ca.pem", self.pods.folder)
        self.acknowledged = {self.write_row: [], self.write_key: []}
        self.stopping = threading.Event()

    def sql(self, address, text):
        with psycopg.connect(host=address, user="admin", password=self.password, dbname="postgres", sslmode="verify-full",
                             sslrootcert=self.ca, connect_timeout=20, tcp_user_timeout=20000, keepalives_idle=5,
                             autocommit=True) as database:
            cursor = database.execute(text)
            return cursor.fetchall() if cursor.description else None

    def redis(self, address):
        return redis.Redis(address, username="admin", password=self.password, ssl=True, ssl_ca_certs=self.ca,
                           ssl_check_hostname=True, socket_timeout=20)

    def write_row(self, address, number):
        self.sql(address, f"INSERT INTO numbers VALUES ({number})")

    def write_key(self, address, number):
        self.redis(address).rpush("numbers", number)

    def keep_writing(self, write):
        for number in itertools.count():
            if self.stopping.wait(0.2):
                return
            addresses = list(self.pods.addresses.values())
            with contextlib.suppress(psycopg.Error, redis.RedisError, ZeroDivisionError):
                write(addresses[number % len(addresses)], number)
                self.acknowledged[write].append(number)

    def await_progress(self):
        before = [len(numbers) for numbers in self.acknowledged.values()]
        wait_until(lambda: all(len(now) > then for now, then in zip(self.acknowledged.values(), before)), 120, "writes")

    def login(self):
        return ["--ca", self.ca, "--user", "admin", "--password-file", self.password_file]

    def further_load(self, step):
        hosts = ",".join(map(self.replicas.host, range(3)))
        return self.pods.with_names(os.environ["ASTERISM_CHART_LOAD"], step, self.pods.folder / "ledger", "--hosts", hosts,
                                    *self.login(), *(["--for", "3600"] if step == "run" else []))

    @contextlib.contextmanager
    def writing(self):
        address = self.pods.addresses[self.replicas.pod_name(0)]
        self.sql(address, "CREATE TABLE numbers (n int)")
        with contextlib.ExitStack() as running:
            if "ASTERISM_CHART_LOAD" in os.environ:
                subprocess.run(self.further_load("prepare"), check=True)
                running.callback(running.enter_context(subprocess.Popen(self.further_load("run"))).terminate)
            for write in self.acknowledged:
                writer = threading.Thread(target=self.keep_writing, args=(write,), daemon=True)
                writer.start()
                running.callback(writer.join, 60)
            running.callback(self.stopping.set)
            self.await_progress()
            yield
        address = self.pods.addresses[self.replicas.pod_name(0)]
        assert {number for number, in self.sql(address, "TABLE numbers")} >= set(self.acknowledged[self.write_row])
        assert set(map(int, self.redis(address).lrange("numbers", 0, -1))) >= set(self.acknowledged[self.write_key])
        if "ASTERISM_CHART_LOAD" in os.environ:
            subprocess.run(self.further_load("verify"), check=True)


def test_the_chart_is_well_formed():
    assert helm("lint", CHART).returncode == 0
    assert "at least 3" in helm("template", "db", CHART, "--set=replicas=2").stderr
    documents = {each["kind"]: each for each in render("monitoring.enabled=true", "monitoring.loginSecret=prometheus")}
    assert documents["PodDisruptionBudget"]["spec"]["maxUnavailable"] == 1
    assert documents["PrometheusRule"]["spec"] == yaml.safe_load((ROOT / "examples/monitoring/alerts.yml").read_text())
    assert json.loads(documents["ConfigMap"]["data"]["asterism.json"])["panels"]
    larger, = (each for each in render("replicas=5") if each["kind"] == "StatefulSet")
    assert larger["spec"]["template"] == documents["StatefulSet"]["spec"]["template"], "scaling would restart the pods"


def test_pods_that_start_one_by_one_found_one_cluster(pods):
    replicas = StatefulSet(pods, render(), "shop")
    for ordinal in 2, 0:
        replicas.start(ordinal)
        wait_until(lambda: "waits for" in (pods.folder / f"db-{ordinal}.log").read_text(), 60, "the pod to wait")
        assert replicas.passes(ordinal, "livenessProbe") and not replicas.passes(ordinal, "readinessProbe")
    assert cluster_names(pods) == set()
    replicas.start(1)
    replicas.await_ready(0, 1, 2)
    assert len(cluster_names(pods)) == 1


def test_nothing_is_lost_while_pods_move_lose_their_volumes_and_are_scaled(pods):
    def members():
        done = command("status", "--json", "--server", pods.addresses["db-0"], *clients.login())
        return {node["name"] for node in json.loads(done.stdout)["nodes"]}

    def come_back(*ordinals):
        for ordinal in ordinals:
            replicas.start(ordinal)
        replicas.await_ready(*ordinals)
        time.sleep(replicas.spec["minReadySeconds"])
        clients.await_progress()
        assert cluster_names(pods) == founded

    replicas = StatefulSet(pods, render("memoryMiB=256"), "shop")
    for ordinal in range(replicas.spec["replicas"]):
        replicas.start(ordinal)
    replicas.await_ready(0, 1, 2)
    founded, clients = cluster_names(pods), Clients(replicas)
    assert len(founded) == 1
    with clients.writing():
        for empties in False, True:
            for ordinal in 2, 1, 0:
                replicas.stop(ordinal)
                assert all(replicas.passes(other, "readinessProbe") for other in range(3) if other != ordinal)
                if empties:
                    shutil.rmtree(pods.volume(replicas.pod_name(ordinal)))
                come_back(ordinal)
        come_back(3, 4)
        assert members() == {f"db-{ordinal}" for ordinal in range(5)}
        replicas.stop(0, 1, 2, 3, 4)
        come_back(4, 3, 2, 1, 0)
        for ordinal in 4, 3:
            pods.execute("db-0", pods.program, "node", "decommission", f"db-{ordinal}", "--data", pods.volume("db-0"))
        replicas.stop(4, 3)
        clients.await_progress()
        assert members() == {"db-0", "db-1", "db-2"}


def test_the_compose_file_runs_a_cluster(pods):
    services = yaml.safe_load((ROOT / "deploy/compose.yaml").read_text())["services"]
    given = {"ASTERISM_SECRET": "a secret of thirty-two characters"}
    for _ in range(2):
        for name, service in services.items():
            variables = {key: re.sub(r"\$\{(\w+).*\}", lambda found: given.get(found[1], ""), value)
                         for key, value in service["environment"].items()}
            pods.run(service["hostname"], pods.next_address(), name, service["command"], variables, 999)
        wait_until(lambda: all(probe(address, 7072, "/readyz") == 200 for address in pods.addresses.values()), 300, "readiness")
        for name, service in services.items():
            pods.execute(name, *service["healthcheck"]["test"][1:])
        assert len(cluster_names(pods)) == 1
        pods.stop(*services)
