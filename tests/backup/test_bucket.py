"""Backups in a bucket of S3: the commands, a server that fails, and writers that meet."""

import concurrent.futures
import itertools
import json
import subprocess

import pytest

import shop
from bucket import LOSE_ANSWER, NAME, Bucket
from cluster import OTHER_PORT_OFFSET, Cluster, command

pytestmark = pytest.mark.long(seconds=50)

URL = f"s3://{NAME}/site=1/shop"
LOCK = "site=1/shop/lock"


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("source") / "data", nodes=1) as running:
        shop.cql(running, "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};"
                          "CREATE TABLE k.t (id int PRIMARY KEY); INSERT INTO k.t (id) VALUES (7)")
        shop.write(running, "/large", shop.LARGE)
        yield running


@pytest.fixture
def bucket(monkeypatch):
    with Bucket() as serving:
        serving.export(monkeypatch)
        yield serving


def verified():
    done = command("backup", URL, "--verify", "--json")
    assert done.returncode == 0, done.stdout + done.stderr
    return [json.loads(line)["backup"] for line in done.stdout.splitlines()]


def chunk_requests(bucket, method):
    return [key for each, key in bucket.requests if each == method and "/chunks/" in key]


def test_damage_is_named_and_a_whole_backup_comes_back(source, bucket, tmp_path):
    shop.run(source, "backup", URL)
    assert bucket.connections == 1
    chunk = bucket.keys("/chunks/")[-1]
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as empty:
        for damaged in (chunk, "site=1/shop/backups/1.json"):
            bucket.flip_a_byte(damaged)
            said = shop.refused(empty, "restore", URL)
            assert f"s3://{NAME}/{damaged}" in said and "nothing was restored" in said
            assert command("backup", URL, "--verify").returncode == 1
            bucket.flip_a_byte(damaged)
        del bucket.objects[chunk]
        assert f"{chunk} is missing; nothing was restored" in shop.refused(empty, "restore", URL)
        assert shop.run_json(empty, "backup", tmp_path / "of-empty")[0]["bytes"] == 0
        shop.run(source, "backup", URL)
        shop.run(empty, "restore", URL, "--backup", 1)
        assert shop.read(empty, "/large") == shop.LARGE
        assert shop.cql(empty, "SELECT id FROM k.t") == [{"id": 7}]


def test_later_backups_move_only_changes_and_deleting_spares_other_objects(source, bucket):
    shop.run(source, "backup", URL)
    first = set(bucket.keys("/chunks/"))
    foreign = {"site=1/shop-2/chunks/00/" + "0" * 64: b"", "site=1/shop/chunks/chunks/00/" + "0" * 64: b""}
    bucket.objects.update(foreign)
    shop.write(source, "/new", shop.LARGE[::-1][:1_000_000])
    bucket.requests.clear()
    assert 1_000_000 < shop.run_json(source, "backup", URL)[0]["copied_bytes"] < 2_500_000
    assert all(int(key[-64:-62], 16) % 64 == 2 for key in chunk_requests(bucket, "GET"))
    shop.webhdfs(source, "DELETE", "/new", "DELETE")
    assert shop.run_json(source, "backup", URL, "--delete", 2) == [{"deleted": [2]}]
    assert set(bucket.keys("/chunks/")) == first | set(foreign)
    assert shop.run_json(source, "backup", URL, "--keep", 1)[0]["deleted"] == [1]
    assert verified() == [2]


def test_the_backup_whose_share_has_a_damaged_chunk_mends_it(source, bucket):
    shop.run(source, "backup", URL)
    chunk = bucket.keys("/chunks/")[-1]
    bucket.flip_a_byte(chunk)
    number = 64 + int(chunk[-64:-62], 16)
    bucket.objects[f"site=1/shop/backups/{number - 1}.json"] = bucket.objects.pop("site=1/shop/backups/1.json")
    shop.run(source, "backup", URL)
    assert verified()[1:] == [number]


@pytest.mark.parametrize("fault", [503, LOSE_ANSWER])
def test_requests_are_repeated(source, bucket, fault):
    shop.run(source, "backup", URL)
    fails = itertools.cycle([fault, None])
    bucket.intercept = lambda method, key: next(fails) if method != "GET" else None
    assert shop.run_json(source, "backup", URL, "--keep", 1)[0]["deleted"] == [1]
    assert verified() == [2]
    assert bucket.objects[LOCK].startswith(b"0 ")


def test_a_bucket_may_have_object_lock_and_empty_pages(source, bucket):
    bucket.has_object_lock, bucket.empty_pages = True, 2
    shop.run(source, "backup", URL)
    assert verified() == [1]
    bucket.objects["letters/first"] = b"mine"
    assert "holds other files" in shop.refused(source, "backup", f"s3://{NAME}/letters")


def test_refusals_name_their_cause(source, bucket, monkeypatch):
    assert "holds no backup" in shop.refused(source, "restore", URL)
    assert "NoSuchBucket" in shop.refused(source, "backup", "s3://other")
    bucket.objects["site=1/shop/letter"] = b"mine"
    assert "holds other files" in shop.refused(source, "backup", URL)
    assert list(bucket.objects) == ["site=1/shop/letter"]
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "wrong")
    assert "403 SignatureDoesNotMatch" in shop.refused(source, "backup", URL)
    monkeypatch.delenv("AWS_SECRET_ACCESS_KEY")
    assert "AWS_SECRET_ACCESS_KEY" in shop.refused(source, "backup", URL)


def test_https_needs_a_trusted_certificate(source, tmp_path, monkeypatch):
    certificate, key = tmp_path / "server.pem", tmp_path / "server.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=bucket", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                   check=True, capture_output=True)
    with Bucket(tls=(certificate, key)) as bucket:
        bucket.export(monkeypatch)
        assert "--s3-ca" in shop.refused(source, "backup", URL)
        assert shop.run_json(source, "backup", URL, "--s3-ca", certificate)[0]["complete"]


def test_a_server_that_ignores_conditions_is_refused(source, bucket):
    bucket.obeys_conditions = False
    assert "ignores If-Match" in shop.refused(source, "backup", URL)
    assert list(bucket.objects) == [LOCK]


def test_a_lock_is_taken_only_when_its_holder_no_longer_renews_it(source, bucket):
    renewals = itertools.count()
    bucket.intercept = lambda method, key: bucket.objects.update({LOCK: f"30 other {next(renewals)}\n".encode()})
    assert "another backup into" in shop.refused(source, "backup", URL)
    bucket.intercept = lambda method, key: None
    bucket.objects[LOCK] = b"1 other 0\n"
    shop.run(source, "backup", URL)
    assert verified() == [1]


@pytest.mark.parametrize("method, during", [("GET", "backups/1.json"), ("PUT", "backups/2.json")])
def test_a_writer_that_lost_the_lock_leaves_no_backup_and_deletes_none(source, bucket, method, during):
    shop.run(source, "backup", URL)

    def take_lock(*request):
        if request == (method, f"site=1/shop/{during}"):
            bucket.objects[LOCK] = b"30 other 0\n"

    bucket.intercept = take_lock
    assert "has taken the lock" in shop.refused(source, "backup", URL, "--keep", 1)
    assert verified() == [1]
    assert bucket.objects[LOCK] == b"30 other 0\n"


def test_writers_that_begin_together_take_turns_or_are_refused(source, bucket):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = list(pool.map(lambda _: command("backup", URL, "--keep", 1, "--data", source.data), range(3)))
    assert all(run.returncode == 0 or "another backup into" in run.stderr for run in runs), runs
    assert verified() == [sum(run.returncode == 0 for run in runs)]
