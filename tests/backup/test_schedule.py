"""Backups that the cluster takes by itself."""

import json
import secrets
import threading

import pytest
import requests

import shop
from bucket import ACCESS_KEY, NAME, SECRET_KEY, SESSION_TOKEN, Bucket
from cluster import OTHER_PORT_OFFSET, Cluster, command, own_status, wait_until

pytestmark = pytest.mark.long(seconds=20)

URL = f"s3://{NAME}/shop"


@pytest.fixture
def key(tmp_path):
    (tmp_path / "key").write_text(secrets.token_hex(32) + "\n")
    return tmp_path / "key"


@pytest.fixture
def bucket(monkeypatch):
    with Bucket() as serving:
        serving.export(monkeypatch)
        yield serving


@pytest.fixture
def lone(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as running:
        yield running


def wait_for(node, what, condition):
    """Returns the node's account of the schedule."""
    def found():
        schedule = (own_status(node) or {}).get("backup")
        return schedule if schedule and condition(schedule) else None
    return wait_until(found, 120, what, every=0.1)


def number(schedule):
    return (schedule["succeeded"] or {}).get("backup", 0)


def page(node, path):
    return requests.get(f"http://{node['address']}:{node['http']}{path}", timeout=30).text


def metrics(node):
    pairs = (line.split() for line in page(node, "/metrics").splitlines() if line.startswith("asterism_backup_"))
    return {name.removeprefix("asterism_backup_"): float(value) for name, value in pairs}


def warnings(cluster):
    return [each["what"] for each in shop.run_json(cluster, "status")[0]["warnings"] if each["service"] == "backups"]


def test_backups_are_taken_and_pruned_until_the_schedule_is_removed(lone, key, tmp_path):
    node, folder = lone.nodes[0], tmp_path / "backups"
    assert metrics(node) == {"scheduled": 0} and "backup" not in shop.run_json(lone, "status")[0]
    shop.run(lone, "backup-schedule", "set", folder, "--every", "1s", "--keep", 2, "--key-file", key)
    wait_for(node, "four backups", lambda schedule: number(schedule) >= 4)
    shop.run(lone, "backup-schedule", "set", folder, "--every", "1d", "--keep", 2, "--key-file", key)
    last = number(wait_for(node, "one more", lambda schedule: schedule["last"] and not schedule["failures"]))
    assert [each["backup"] for each in shop.run_json(lone, "backup", folder, "--verify", "--key-file", key)] == [last - 1, last]
    assert f"backup {last} was taken" in shop.run(lone, "status") and warnings(lone) == []

    lone.kill(0)
    lone.start(0)
    shown = shop.run_json(lone, "backup-schedule", "show")[0]
    assert (number(shown), shown["every_s"], shown["encrypted"], shown["running"]) == (last, 86_400, True, None)
    assert metrics(node).items() >= {"scheduled": 1, "failures": 0, "overdue": 0}.items() and metrics(node)["age_seconds"] > 0
    assert shop.run_json(lone, "backup-schedule", "remove") == [{}]
    assert metrics(node) == {"scheduled": 0}
    assert "no schedule" in shop.refused(lone, "backup-schedule", "remove")


def test_a_failure_is_shown_until_a_backup_succeeds_and_secrets_never_are(lone, bucket, key):
    node = lone.nodes[0]
    bucket.intercept = lambda method, _: 403 if method == "PUT" else None
    said = command("backup-schedule", "set", URL, "--every", "1h", "--key-file", key, "--data", lone.data)
    assert said.returncode == 0, said.stderr
    wait_for(node, "a failure", lambda schedule: schedule["failures"])
    [warning] = warnings(lone)
    assert "has failed on n1" in warning and "403 Planted" in warning and "none is complete" in warning
    assert metrics(node)["failures"] >= 1
    shown = [said.stdout, said.stderr, shop.run(lone, "status"), shop.run(lone, "backup-schedule", "show"),
             shop.run(lone, "backup-schedule", "show", "--json"), page(node, "/status"), page(node, "/problems")]
    bucket.intercept = lambda method, _: None
    wait_for(node, "the retry", number)
    assert warnings(lone) == []
    shown += [page(node, "/metrics"), lone.log(0), (lone.data / "n1/audit.log").read_text()]
    assert "SET BACKUP SCHEDULE" in shown[-1]
    for secret in (key.read_text().strip(), ACCESS_KEY, SECRET_KEY, SESSION_TOKEN):
        assert secret not in "".join(shown)


def test_what_would_fail_every_run_is_refused_at_once(lone, bucket, key, tmp_path, monkeypatch):
    def refused(*words):
        return shop.refused(lone, "backup-schedule", "set", URL, "--every", "1h", *words)

    assert "--unencrypted" in refused()
    for every in ("0s", "367d", "6", "2027-01-01"):
        assert command("backup-schedule", "set", URL, "--every", every, "--unencrypted", "--data", lone.data).returncode == 2
    shop.run(lone, "backup", URL, "--key-file", key)
    assert "is encrypted" in refused("--unencrypted")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "wrong")
    assert "SignatureDoesNotMatch" in refused("--key-file", key)
    assert shop.run_json(lone, "backup-schedule", "show") == [{}]


def test_only_a_superuser_or_the_folder_sets_a_schedule(tmp_path):
    for name in ("admin", "ada"):
        (tmp_path / name).write_text(f"password of {name}\n")
    with Cluster(tmp_path / "data", nodes=1, authentication=True, admin_password_file=tmp_path / "admin", tls=True) as cluster:
        shop.run(cluster, "user", "add", "ada", "--password-file", tmp_path / "ada", "--login-file", tmp_path / "admin")

        def schedule(user, *words):
            return command("backup-schedule", *words, "--server", "{address}:{http}".format(**cluster.nodes[0]), "--json",
                           "--ca", cluster.data / "ca.pem", "--user", user, "--password-file", tmp_path / user)

        setting = ["set", tmp_path / "backups", "--every", "1h", "--unencrypted"]
        assert schedule("admin", *setting).returncode == 0
        for words in (setting, ["remove"]):
            assert "a superuser's login" in schedule("ada", *words).stderr
        wait_until(lambda: number(json.loads(schedule("admin", "show").stdout)), 120, "a backup", every=0.3)


def test_another_node_takes_over_from_one_that_dies_during_a_backup(bucket, key, tmp_path):
    has_begun, is_dead = threading.Event(), threading.Event()

    def hold_first_chunk(method, name):
        if method == "PUT" and "/chunks/" in name and not has_begun.is_set():
            has_begun.set()
            is_dead.wait(120)

    bucket.intercept = hold_first_chunk
    with Cluster(tmp_path / "data") as cluster:
        shop.write(cluster, "/kept", b"acknowledged")
        shop.run(cluster, "backup-schedule", "set", URL, "--every", "1h", "--key-file", key)
        assert has_begun.wait(120)
        assert wait_for(cluster.nodes[1], "the run", lambda schedule: schedule["running"])["running"]["node"] == "n1"
        cluster.kill(0)
        is_dead.set()
        failed = wait_for(cluster.nodes[1], "the failure", lambda schedule: schedule["failures"])
        assert "went down" in failed["last"]["error"]
        assert wait_for(cluster.nodes[1], "the dead node's lease to end", number)["succeeded"]["node"] != "n1"
    with Cluster(tmp_path / "new", nodes=1, port_offset=OTHER_PORT_OFFSET) as new:
        shop.run(new, "restore", URL, "--key-file", key)
        assert shop.read(new, "/kept") == b"acknowledged"
        shop.run(new, "backup-schedule", "set", URL, "--every", "1h", "--key-file", key)
        assert "--new-cluster" in wait_for(new.nodes[0], "the refusal", lambda schedule: schedule["failures"])["last"]["error"]
        shop.run(new, "backup-schedule", "set", URL, "--every", "1h", "--key-file", key, "--new-cluster")
        wait_for(new.nodes[0], "a backup of the new cluster", number)
