"""Upgrades from real builds: of the last release node by node under load, and of earlier ones with all nodes stopped."""

import itertools
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest
import requests

import cluster as cluster_module
import databases
from acknowledged import ALL, Tables, Writers
from cluster import ASTERISM, ROOT, Cluster, await_check, command, find_paths, own_status, wait_until
from feeds import take_messages
from postgresql import postgresql
from queues import connect
from s3 import PASSWORD, Endpoint, content, fs, guarded_cluster, set_secret
from views import Sql

pytestmark = pytest.mark.extra(seconds=2400, prints=True)


def program_of(release):
    """Built once, and kept in the user's cache. The releases need the package libavro-dev beside today's."""
    kept = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / f"asterism-{release}" / "asterism"
    if not kept.exists():
        with tempfile.TemporaryDirectory() as source:
            subprocess.run(["git", "clone", "-q", "--no-checkout", ROOT, source], check=True)
            for step in f"git checkout -q {release}", "cmake --preset release", "ninja -C build/release asterism":
                subprocess.run(step.split(), cwd=source, check=True)
            kept.parent.mkdir(parents=True, exist_ok=True)
            shutil.move(f"{source}/build/release/asterism", kept)
    return kept


def must(cluster, *words):
    done = command(*words, "--data", cluster.data, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr


def active_levels(cluster):
    return [own_status(node)["feature_level"]["active"] for node in cluster.nodes]


def stop_and_upgrade(cluster, monkeypatch):
    cluster.end()
    monkeypatch.undo()
    cluster.count = None
    cluster.begin()


def test_an_upgraded_node_waits_beside_those_of_b3e2d856_and_nothing_is_lost(tmp_path, monkeypatch):
    def upgrade(number):
        cluster.kill(number)
        return subprocess.Popen([ASTERISM, "node", "start", f"n{number + 1}", "--data", cluster.data, "--json"],
                                stdout=subprocess.PIPE)

    def wait_for_start(number, starting):
        cluster.nodes[number]["pid"] = json.loads(starting.communicate(timeout=120)[0])["pid"]

    monkeypatch.setattr(cluster_module, "ASTERISM", str(program_of("b3e2d856")))
    with Cluster(tmp_path / "data") as cluster:
        with Writers(cluster, nodes=(0, 1), kinds=ALL) as writers:
            writers.wait_for_progress("before the upgrade")
            first = upgrade(2)
            for words in "node 1 runs a release that is too old", "waits for the upgrade from feature level 18":
                wait_until(lambda: words in cluster.log(2), 30, words)
            writers.wait_for_progress("beside the node that waits")
            assert own_status(cluster.nodes[2]) is None
            # The majority leaves n1 behind, as a partition would.
            monkeypatch.undo()
            wait_for_start(1, upgrade(1))
            wait_for_start(2, first)
            assert active_levels(cluster) == [18, 19, 19]
            wait_for_start(0, upgrade(0))
            writers.wait_for_progress("after the upgrade")
        writers.check()
        wait_until(lambda: command("verify", "--data", cluster.data, timeout=180).returncode == 0, 60, "the replicas to agree")


def restart_with_secret(cluster, number, secret):
    name = cluster.nodes[number]["name"]
    set_secret(cluster, number, secret)
    wait_until(lambda: command("node", "check", name, "--data", cluster.data).returncode == 0, 60, "the clearance", every=0.2)
    assert command("node", "stop", name, "--data", cluster.data, timeout=120).returncode == 0
    cluster.start(number)


def test_every_service_is_written_while_the_nodes_of_e5120cd7_are_upgraded(tmp_path, monkeypatch):
    def set_policy():
        s3.put_bucket_policy(Bucket="vault", Policy=json.dumps({"Statement": {
            "Effect": "Deny", "Principal": {"AWS": "arn:aws:iam:::user/staff/any"}, "Action": "s3:PutObject",
            "Resource": "arn:aws:s3:::vault/closed/*"}}))

    def write(key):
        objects[key] = os.urandom(100_000)
        s3.put_object(Bucket="vault", Key=key, Body=objects[key], ServerSideEncryption="AES256")

    monkeypatch.setattr(cluster_module, "ASTERISM", str(program_of("e5120cd7")))
    with postgresql(wal_level="logical") as source, Cluster(tmp_path / "data", postgresql_superuser=True) as cluster:
        for number in range(3):
            restart_with_secret(cluster, number, "right")
        s3, objects = Endpoint(cluster).boto(attempts=10), {}
        s3.create_bucket(Bucket="vault")
        set_policy()
        fs(cluster, "coding", "s3://vault", "--on")
        write("before")
        source.execute("CREATE TABLE followed (n int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE followed")
        databases.sql(cluster, "CREATE TABLE followed (n int PRIMARY KEY)")
        databases.sql(cluster, "CREATE USER app")
        must(cluster, "topic", "create", "pay", "min.insync.replicas=3")
        connection = f"host={source.info.host} user=judge dbname=postgres"
        databases.sql(cluster, f"CREATE SUBSCRIPTION s CONNECTION '{connection}' PUBLICATION p")
        with Writers(cluster, kinds=ALL) as writers:
            writers.wait_for_progress("before the upgrade")
            monkeypatch.undo()
            for number, node in enumerate(cluster.nodes):
                restart_with_secret(cluster, number, "right")
                assert os.path.samefile(f"/proc/{node['pid']}/exe", ASTERISM)
                writers.wait_for_progress(f"after the upgrade of {node['name']}")
                if number < 2:
                    write(f"during/{number}")
                    await_check(cluster, 0, "OK")
                    assert active_levels(cluster) == [19] * 3
                    must(cluster, "verify")  # replicas of both releases have applied the same entries
        writers.check()

        # The role has acted as postgres, and does so until that is revoked.
        assert databases.sql(cluster, "SELECT current_user", user="app") == "postgres"
        await_check(cluster, 1, "act as postgres, as before the upgrade: app. ")
        databases.sql(cluster, "REVOKE acts_as_postgres FROM app")
        assert databases.sql(cluster, "SELECT current_user", user="app") == "app"
        await_check(cluster, 1, "takes effect when it is set again, for the topics: pay")
        must(cluster, "topic", "set", "pay", "min.insync.replicas=3")
        # The Deny had no effect, and has none until it is set again.
        await_check(cluster, 1, "the policy of the bucket vault must be set again")
        s3.put_object(Bucket="vault", Key="closed/a")
        set_policy()
        with pytest.raises(s3.exceptions.ClientError, match="AccessDenied"):
            s3.put_object(Bucket="vault", Key="closed/a")

        assert databases.sql(cluster, "SELECT subsynccommit FROM pg_subscription") == "on"
        source.execute("INSERT INTO followed VALUES (1)")
        wait_until(lambda: databases.sql(cluster, "SELECT count(*) FROM followed") == 1, 60, "the subscription to go on")

        # The cluster knows its secret, although nothing was encrypted at the new level.
        restart_with_secret(cluster, 2, "wrong")
        await_check(cluster, 2, "encrypted objects cannot be read or written at n3")
        restart_with_secret(cluster, 2, "right")
        assert {key: content(Endpoint(cluster, 2).boto(attempts=10), "vault", key) for key in objects} == objects
        assert command("verify", "--data", cluster.data, timeout=180).returncode == 0


def test_what_roles_have_stored_at_e5120cd7_keeps_its_files(tmp_path, monkeypatch):
    def put(path, text):
        (tmp_path / "text").write_text(text)
        fs(cluster, "put", tmp_path / "text", path)

    def cat(path):
        return command("fs", "cat", path, "--data", cluster.data).stdout

    def status_for_ada(path):
        return requests.get(f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1{path}?op=OPEN", auth=("ada", PASSWORD),
                            timeout=30).status_code

    monkeypatch.setattr(cluster_module, "ASTERISM", str(program_of("e5120cd7")))
    with guarded_cluster(tmp_path, ["ada"]) as cluster:
        node, login = cluster.nodes[0], ("--password-file", tmp_path / "password")
        must(cluster, "cql", "--user", "admin", *login, "-e",
             "GRANT CREATE ON ALL RELATIONS TO ada; GRANT MODIFY ON CHAIN ethereum TO ada")
        fs(cluster, "mkdir", "/words", "/numbers")
        for path, text in ("/words/a", "tea\n"), ("/numbers/a.csv", "n\n1\n"), ("/secret", "x"):
            put(path, text)
        must(cluster, "job", "run", "--user", "ada", "wordcount", "-every", "1s", "-input", "/words", "-output", "/counts")
        with Sql(cluster, user="ada", password=PASSWORD) as ada:
            ada("CREATE TABLE numbers (n int) WITH (file = '/numbers', format = 'csv', header = true)")
            ada("CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM numbers")
        wait_until(lambda: cat("/counts/part-00000") == "tea\t1\n", 60, "the first run", every=0.5)
        assert status_for_ada("/secret") == 200

        stop_and_upgrade(cluster, monkeypatch)
        wait_until(lambda: status_for_ada("/secret") == 403, 60, "the need for grants", every=0.2)
        put("/words/b", "tea\n")
        put("/numbers/b.csv", "n\n2\n")
        wait_until(lambda: cat("/counts/part-00000") == "tea\t2\n", 60, "a run after the upgrade", every=0.5)
        with Sql(cluster, user="ada", password=PASSWORD) as ada:
            ada("REFRESH MATERIALIZED VIEW total")
            assert ada("TABLE total") == [(3,)]


def test_a_cluster_of_b3e2d856_in_two_datacenters_is_upgraded_and_stretched_under_load(tmp_path, monkeypatch):
    monkeypatch.setattr(cluster_module, "ASTERISM", str(program_of("b3e2d856")))
    with Cluster(tmp_path / "data", nodes=4, datacenters=2) as cluster:
        with Writers(cluster, kinds=[kind for kind in ALL if kind is not Tables]) as writers:
            writers.wait_for_progress("before the upgrade")
            stop_and_upgrade(cluster, monkeypatch)
            writers.wait_for_progress("after the upgrade")
            must(cluster, "datacenter", "stretch")
            writers.wait_for_progress("after the stretch")
            for node in 1, 3:
                cluster.kill(node)
            must(cluster, "datacenter", "takeover", "--yes")
            writers.nodes = (0, 2)
            writers.wait_for_progress("without dc2")
        writers.check()


def test_views_of_b3e2d856_change_over_to_the_log_and_send_nothing_twice(tmp_path, monkeypatch):
    monkeypatch.setattr(cluster_module, "ASTERISM", str(program_of("b3e2d856")))
    with Cluster(tmp_path / "data") as cluster:
        databases.sql(cluster, "CREATE TABLE pairs (id int PRIMARY KEY); INSERT INTO pairs SELECT generate_series(1, 100)")
        with Sql(cluster) as sql:
            sql("CREATE TABLE pairs () WITH (database = 'shop')")
            sql("CREATE MATERIALIZED VIEW all_ids WITH (queue = 'ids') AS TABLE pairs")
            sql("CREATE MATERIALIZED VIEW odd WITH (queue = 'odd') AS SELECT count(*) FROM pairs HAVING count(*) % 2 = 1")
        databases.sql(cluster, "INSERT INTO pairs VALUES (101), (102)")
        stop_and_upgrade(cluster, monkeypatch)
        databases.settled(cluster)
        databases.sql(cluster, "INSERT INTO pairs SELECT generate_series(103, 106)")
        slots = "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'asterism_views%'"
        wait_until(lambda: databases.sql(cluster, slots), 90, "the slot of the views")
        with Sql(cluster) as sql:
            sql("REFRESH MATERIALIZED VIEW odd")
            take_messages(cluster, "odd")
            databases.sql(cluster, "INSERT INTO pairs SELECT generate_series(107, 5000)")
            sql("REFRESH MATERIALIZED VIEW all_ids; REFRESH MATERIALIZED VIEW odd")
        assert sorted(message["id"] for message in take_messages(cluster, "ids")) == list(range(1, 5001))
        assert take_messages(cluster, "odd") == []
        assert command("verify", "--data", cluster.data, timeout=180).returncode == 0


def test_a_backlog_of_957a154_is_served_before_the_packs_that_follow_it(tmp_path, monkeypatch):
    count, bodies = 3000, (b"%d %s" % (number, b"x" * 1000) for number in itertools.count())

    def publish():
        with connect(cluster) as connection:
            channel = connection.channel()
            channel.queue_declare("backlog", durable=True)
            channel.tx_select()
            for body in itertools.islice(bodies, count):
                channel.basic_publish("", "backlog", body)
            channel.tx_commit()
        verified = command("verify", "--data", cluster.data, timeout=180)
        assert verified.returncode == 0, verified.stdout + verified.stderr

    monkeypatch.setattr(cluster_module, "ASTERISM", str(program_of("957a154")))
    with Cluster(tmp_path / "data") as cluster:
        for _ in range(3):
            publish()
        stop_and_upgrade(cluster, monkeypatch)
        assert not find_paths(cluster.data, "**/state/*.blob")
        publish()
        publish()
        wait_until(lambda: find_paths(cluster.data, "**/state/*.blob"), 30, "a file of packs")
        with connect(cluster, 1) as connection:
            deliveries = connection.channel().consume("backlog", auto_ack=True, inactivity_timeout=30)
            assert [int(body.split()[0]) for _, _, body in itertools.islice(deliveries, 5 * count)] == list(range(5 * count))
        assert command("verify", "--data", cluster.data, timeout=180).returncode == 0


def test_a_cluster_of_b3e2d856_is_upgraded_and_then_moved(tmp_path, monkeypatch):
    monkeypatch.setattr(cluster_module, "ASTERISM", str(program_of("b3e2d856")))
    with Cluster(tmp_path / "data", nodes=1) as cluster:
        for _ in range(2):
            assert command("node", "add", "--data", cluster.data, timeout=120).returncode == 0
    with Cluster(cluster.data, nodes=None) as cluster:
        databases.sql(cluster, "CREATE TABLE numbers (n int)")
        stop_and_upgrade(cluster, monkeypatch)
        for number in range(3):
            databases.sql(cluster, f"INSERT INTO numbers VALUES ({number})", number)
    for settings in cluster.data.glob("n?/node.toml"):
        settings.write_text(settings.read_text().replace('"127.0.0.', '"127.0.1.'))
    with Cluster(cluster.data, nodes=None) as cluster:
        assert cluster.addresses() == ["127.0.1.1", "127.0.1.2", "127.0.1.3"]
        assert [databases.sql(cluster, "SELECT count(*) FROM numbers", number) for number in range(3)] == [3, 3, 3]
