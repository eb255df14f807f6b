"""Of two restores that would write the same data, the earlier one writes nothing once the later one has begun."""

import collections
import concurrent.futures
import threading

import pytest

import shop
from bucket import NAME, Bucket
from cluster import Cluster, command

URL = f"s3://{NAME}/shop"


def write_version(cluster, version):
    shop.write(cluster, "/shop/file", bytes([version]) * 100_000)
    shop.cql(cluster, f"TRUNCATE k.t; INSERT INTO k.t (id) VALUES ({version})")
    command("topic", "delete", "prices", "--data", cluster.data)
    shop.run(cluster, "topic", "create", "prices", "--partitions", 1)
    shop.produce(cluster, "prices", [b"%d" % version], 1)


def contents(cluster):
    return shop.tree(cluster, "/shop"), shop.cql(cluster, "SELECT id FROM k.t"), shop.records(cluster, "prices", 1)


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    """A cluster, and a bucket with two backups of it that differ in each service."""
    with Cluster(tmp_path_factory.mktemp("two") / "data") as cluster, Bucket() as bucket, pytest.MonkeyPatch.context() as patch:
        bucket.export(patch)
        shop.cql(cluster, "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
                          "CREATE TABLE k.t (id int PRIMARY KEY)")
        for version in 1, 2:
            write_version(cluster, version)
            shop.run(cluster, "backup", URL)
        yield cluster, bucket


def has_begun(cluster):
    return any(each["service"] == "backups" for each in shop.run_json(cluster, "status")[0]["warnings"])


# The command drops tables at its first reading of a part, and writes their rows at the second.
@pytest.mark.parametrize("service, reading, later_is_of_all", [
    ("files", 1, False), ("log", 1, True), ("tables", 1, False), ("tables", 2, True)])
def test_a_stalled_restore_does_not_write_over_a_later_one(saved, service, reading, later_is_of_all):
    cluster, bucket = saved
    restore = ["restore", URL, "--replace"]
    shop.run(cluster, *restore, "--backup", 2)
    expected = contents(cluster)
    is_stalled, goes_on, readings = threading.Event(), threading.Event(), collections.Counter()

    def stall_once(method, key):
        if not is_stalled.is_set() and "/chunks/" in key and has_begun(cluster):
            readings[key] += 1
            if readings[key] == reading:
                is_stalled.set()
                goes_on.wait(60)

    bucket.intercept = stall_once
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        earlier = pool.submit(command, *restore, "--backup", 1, "--service", service, "--data", cluster.data)
        try:
            assert is_stalled.wait(60)
            shop.run(cluster, *restore, "--backup", 2, *([] if later_is_of_all else ["--service", service]))
        finally:
            goes_on.set()
        done = earlier.result()
    if has_begun(cluster):
        shop.run(cluster, "restore", "--abandon")
    assert contents(cluster) == expected
    assert done.returncode == 1 and "another command" in done.stderr
