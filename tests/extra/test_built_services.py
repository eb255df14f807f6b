"""A program that was built with keys and tables alone, beside the whole one. It is built in build/keys."""

import hashlib
import subprocess

import pika
import pytest
import redis

import cluster as lib
from cluster import ROOT, Cluster, answers, command, wait_until

pytestmark = pytest.mark.extra(seconds=1800)

WHOLE = lib.ASTERISM


@pytest.fixture(scope="module")
def small():
    build = ROOT / "build/keys"
    subprocess.run(["cmake", "--preset", "release", "-B", build, "-DASTERISM_BUILD_SERVICES=keys"], cwd=ROOT, check=True)
    subprocess.run(["ninja", "-C", build, "asterism"], check=True)
    return str(build / "asterism")


@pytest.fixture
def use(monkeypatch):
    return lambda program: monkeypatch.setattr(lib, "ASTERISM", program)


def keys_of(cluster):
    return redis.Redis(cluster.nodes[0]["address"], cluster.nodes[0]["redis"])


def declare_queue(cluster, passive):
    with pika.BlockingConnection(pika.ConnectionParameters(cluster.nodes[0]["address"], cluster.nodes[0]["amqp"])) as connection:
        return connection.channel().queue_declare("kept", durable=True, passive=passive).method


def succeed(cluster, *words):
    done = command(*words, "--data", cluster.data)
    assert done.returncode == 0, done.stderr
    return done.stdout


def stored(data):
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in data.glob("n*/data/**/*") if path.is_file()}


def test_it_says_how_to_get_a_service_that_it_lacks(small, use, tmp_path):
    use(small)
    refused = command("up", "--services", "log", "--data", tmp_path / "data")
    assert refused.returncode != 0
    assert "ASTERISM_BUILD_SERVICES" in refused.stderr
    assert "topic" not in command("--help").stdout.split()
    assert "ASTERISM_BUILD_SERVICES" in command("topic", "list").stderr


def test_it_opens_a_folder_in_which_the_other_services_are_off(small, use, tmp_path):
    with Cluster(tmp_path / "data", services="keys") as cluster:
        keys_of(cluster).set("visits", 41)
    use(small)
    with Cluster(tmp_path / "data") as cluster:
        assert keys_of(cluster).incr("visits") == 42


def test_it_keeps_the_last_backup_of_another_service(small, use, tmp_path):
    backups, lines = tmp_path / "backups", tmp_path / "lines"
    lines.write_text("first\n")
    with Cluster(tmp_path / "whole") as cluster:
        succeed(cluster, "produce", "orders", lines)
        succeed(cluster, "backup", backups)
    use(small)
    with Cluster(tmp_path / "small") as cluster:
        assert "ASTERISM_BUILD_SERVICES" in command("restore", backups, "--data", cluster.data).stderr
        for _ in range(2):
            succeed(cluster, "backup", backups, "--new-cluster", "--keep", "1")
    use(WHOLE)
    with Cluster(tmp_path / "restored") as cluster:
        succeed(cluster, "restore", backups, "--backup", "1")
        assert succeed(cluster, "consume", "orders").split() == ["first"]


def test_the_whole_program_goes_on_with_its_data(small, use, tmp_path):
    use(small)
    with Cluster(tmp_path / "data") as cluster:
        assert "kafka" not in cluster.nodes[0]
        keys_of(cluster).set("visits", 41)
    use(WHOLE)
    with Cluster(tmp_path / "data") as cluster:
        assert keys_of(cluster).incr("visits") == 42
        succeed(cluster, "topic", "create", "orders")


def fill_with_the_whole_program(small, use, data, fill):
    """The folder keeps the settings of the small program, which would refuse those of the other services first."""
    use(small)
    with Cluster(data):
        settings = {path: path.read_text() for path in data.glob("n*/node.toml")}
    use(WHOLE)
    with Cluster(data) as cluster:
        fill(cluster)
    for path, text in settings.items():
        path.write_text(text)


def refusal_of(small, data):
    refused = subprocess.run([small, "up", "--data", data], capture_output=True, text=True, timeout=60)
    assert refused.returncode != 0 and "ASTERISM_BUILD_SERVICES" in refused.stderr
    return refused.stderr


def test_it_refuses_data_of_another_service_and_deletes_nothing(small, use, tmp_path):
    data, lines = tmp_path / "data", tmp_path / "lines"
    lines.write_text("first\nsecond\n")
    fill_with_the_whole_program(small, use, data, lambda cluster: succeed(cluster, "produce", "orders", lines))
    before = stored(data)
    assert "has data of the service log" in refusal_of(small, data)
    assert before and stored(data) == before
    with Cluster(data) as cluster:
        assert sorted(succeed(cluster, "consume", "orders").split()) == ["first", "second"]


def test_it_refuses_a_service_that_only_the_metadata_names(small, use, tmp_path):
    """As on a node that has no replica of that service."""
    data = tmp_path / "data"
    fill_with_the_whole_program(small, use, data, lambda cluster: declare_queue(cluster, passive=False))
    hidden = {folder: folder.rename(folder.parents[1] / "hidden") for folder in list(data.glob("n*/data/queues"))}
    assert "the cluster has data of a service that this program lacks" in refusal_of(small, data)
    for folder, elsewhere in hidden.items():
        elsewhere.rename(folder)
    with Cluster(data) as cluster:
        assert declare_queue(cluster, passive=True).queue == "kept"


def test_its_node_stops_serving_when_the_others_use_a_service_that_it_lacks(small, use, tmp_path):
    use(small)
    with Cluster(tmp_path / "data") as cluster:
        keys_of(cluster).set("visits", 41)
        use(WHOLE)
        for i in (0, 1):
            cluster.kill(i)
            cluster.start(i)
        # As the leader of the metadata it would answer the command with an error.
        cluster.freeze(2)
        wait_until(lambda: command("topic", "create", "orders", "--data", cluster.data).returncode == 0, 60, "the topic")
        cluster.thaw(2)
        wait_until(lambda: "cannot start again" in cluster.log(2), 20, "the node without the log to stop")
        assert "ASTERISM_BUILD_SERVICES" in cluster.log(2)
        assert not answers(cluster.nodes[2]["address"], cluster.nodes[2]["redis"])
        cluster.kill(2)
        cluster.start(2)
        assert redis.Redis(cluster.nodes[2]["address"], cluster.nodes[2]["redis"]).get("visits") == b"41"
