"""Flat buckets at three nodes without logins: keys, versions, locks, other protocols, conversion, backups and faults."""

import concurrent.futures
import datetime
import errno
import hashlib
import json
import os
import random
import shutil
import threading
import urllib.parse

import confluent_kafka
import pytest
import requests

import shop
import aws
from aws import code_of
from cluster import OTHER_PORT_OFFSET, Cluster, await_check, command, wait_until
from hdfs_clients import hdfs_cli
from s3 import MIB, Endpoint, content, fs, keys, versions
from test_mount import Mount

pytestmark = pytest.mark.long(seconds=70)

ENABLED, SUSPENDED = ({"VersioningConfiguration": {"Status": status}} for status in ("Enabled", "Suspended"))


@pytest.fixture(scope="module")
def nodes(cluster):
    return [Endpoint(cluster, node).boto(signature_version="s3v4") for node in range(3)]


@pytest.fixture
def name(request):
    return "f" + hashlib.md5(request.node.name.encode()).hexdigest()


@pytest.fixture
def bucket(cluster, name):
    assert "is a flat bucket" in fs(cluster, "bucket", name, "--flat")
    return name


def in_days(days):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)


def refusal(cluster, action, *arguments):
    done = command("fs", action, "--data", cluster.data, "--user", "root", *arguments)
    assert done.returncode != 0
    return done.stderr


def flat_pieces(cluster, node):
    """The highest byte of a piece's id is its owner, and that of the names is 0."""
    files = (cluster.data / f"n{node + 1}/data/files").glob("*/*")
    return {path for path in files if not path.suffix and int(path.name, 16) >> 56}


def test_any_string_is_a_key(cluster, nodes, bucket):
    names = sorted(["a", "a/b", "a/", "a//b", "/lead", "p/./q", "p/../q", "n" * 1024, "ü +%", "a+"], key=str.encode)
    for key in names:
        nodes[0].put_object(Bucket=bucket, Key=key, Body=key.encode() * 100)
    assert [content(nodes[1], bucket, key) for key in names] == [key.encode() * 100 for key in names]
    assert keys(nodes[2], bucket, PaginationConfig={"PageSize": 3}) == names
    assert keys(nodes[2], bucket, Delimiter="/", PaginationConfig={"PageSize": 2}) == [
        "/", "a", "a+", "a/", "n" * 1024, "p/", "ü +%"]
    assert code_of(nodes[0].put_object, Bucket=bucket, Key="n" * 1025) == "KeyTooLongError"
    assert code_of(nodes[0].delete_bucket, Bucket=bucket) == "BucketNotEmpty"
    nodes[1].delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key} for key in names]})
    nodes[2].delete_bucket(Bucket=bucket)
    assert {code_of(s3.list_objects_v2, Bucket=bucket) for s3 in nodes} == {"NoSuchBucket"}


def test_a_directory_says_what_a_flat_bucket_would_take(cluster, nodes, name):
    url = f"{Endpoint(cluster).url}/{name}"
    assert requests.put(url).ok and requests.put(url + "/a", b"x").ok
    for key in "a/b", "x//y", "n" * 256:
        assert "flat bucket" in requests.put(f"{url}/{key}", b"x").text
    with pytest.raises(nodes[0].exceptions.ClientError, match="--convert"):
        nodes[0].put_bucket_versioning(Bucket=name, **ENABLED)


def test_no_acknowledged_object_goes_with_its_bucket(cluster, nodes, name):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for attempt in range(15):
            url = f"{Endpoint(cluster).url}/{name}{attempt}"
            fs(cluster, "bucket", f"{name}{attempt}", "--flat")
            deleted = pool.submit(requests.delete, url)
            for _ in range(attempt % 5):
                requests.head(url)
            stored = requests.put(f"{Endpoint(cluster, 1).url}/{name}{attempt}/k", b"x")
            assert (stored.status_code, deleted.result().status_code) in [(200, 409), (404, 204)]
            assert requests.get(url + "/k").status_code == stored.status_code


def test_versions_outlive_writes_and_deletions(nodes, name):
    named = {"Bucket": name, "Key": "k"}
    nodes[0].create_bucket(Bucket=name)
    nodes[1].put_bucket_versioning(Bucket=name, **ENABLED)
    bodies = [os.urandom(size) for size in (10, 100_000, 20)]
    ids = [s3.put_object(**named, Body=body)["VersionId"] for s3, body in zip(nodes, bodies)]
    marker = nodes[0].delete_object(**named)
    assert marker["DeleteMarker"] and keys(nodes[1], name) == [] and code_of(nodes[2].get_object, **named) == "NoSuchKey"
    listed = versions(nodes[2], name, PaginationConfig={"PageSize": 1})
    assert listed == [("k", each) for each in [marker["VersionId"], *ids[::-1]]]
    assert [content(nodes[1], name, "k", VersionId=each) for each in ids] == bodies
    assert code_of(nodes[0].delete_bucket, Bucket=name) == "BucketNotEmpty"
    nodes[0].delete_object(**named, VersionId=marker["VersionId"])
    assert content(nodes[1], name, "k") == bodies[2]
    nodes[0].copy_object(**named, CopySource={**named, "VersionId": ids[1]})
    nodes[0].delete_object(**named, VersionId=ids[1])
    assert content(nodes[2], name, "k") == bodies[1]
    # Every node follows a change at once, although each has just looked the bucket up.
    nodes[0].put_bucket_versioning(Bucket=name, **SUSPENDED)
    assert all("VersionId" not in s3.put_object(**named) for s3 in nodes)
    assert [each for _, each in versions(nodes[0], name)].count("null") == 1


def test_lifecycle_rules_go_by_tags_and_leave_locked_versions(nodes, name):
    s3 = nodes[0]
    s3.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
    held = s3.put_object(Bucket=name, Key="held", Tagging="old=yes", ObjectLockLegalHoldStatus="ON")["VersionId"]
    s3.put_object(Bucket=name, Key="other", Tagging="old=no")
    s3.delete_object(Bucket=name, Key="only a marker")
    s3.put_bucket_lifecycle_configuration(Bucket=name, LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"Tag": {"Key": "old", "Value": "yes"}}, "Expiration": {"Date": "2020-01-01"}},
        {"Status": "Enabled", "Filter": {}, "Expiration": {"ExpiredObjectDeleteMarker": True},
         "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}]})
    wait_until(lambda: [key for key, _ in versions(s3, name)] == ["held", "held", "other"], 60, "the expiry", every=0.5)
    assert keys(s3, name) == ["other"] and content(s3, name, "held", VersionId=held) == b""


def test_a_lifecycle_rule_of_minio_removes_all_versions_but_uncovers_none(cluster, nodes, name):
    s3 = nodes[0]
    s3.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket=name, Key="held", Body=b"old", ObjectLockLegalHoldStatus="ON")
    for key in "held", "plain", "plain", "plain":
        s3.put_object(Bucket=name, Key=key, Body=b"new")
    node = cluster.nodes[0]
    url = f"http://{node['address']}:{node['s3']}/{name}?lifecycle"
    rules = ("<Rule><Status>Enabled</Status><Expiration><Date>2020-01-01T00:00:00Z</Date>"
             "<ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration></Rule></LifecycleConfiguration>")
    assert requests.put(url, data="<LifecycleConfiguration>" + rules, timeout=30).ok
    assert requests.get(url, timeout=30).text.endswith(rules)
    wait_until(lambda: [key for key, _ in versions(s3, name)] == ["held", "held"], 60, "the expiry", every=0.5)
    assert content(s3, name, "held") == b"new"


def test_nobody_deletes_a_locked_version(cluster, nodes, name, tmp_path):
    s3, named = nodes[0], {"Bucket": name, "Key": "k"}
    s3.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
    s3.put_object_lock_configuration(Bucket=name, ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 2}}})
    locked = {**named, "VersionId": nodes[1].put_object(**named, Body=b"kept")["VersionId"]}
    assert code_of(s3.delete_object, **locked, BypassGovernanceRetention=True) == "AccessDenied"
    s3.put_object_retention(**locked, Retention=s3.get_object_retention(**locked)["Retention"])
    for retention in ({}, {"Mode": "COMPLIANCE", "RetainUntilDate": in_days(1)},
                      {"Mode": "GOVERNANCE", "RetainUntilDate": in_days(3)}):
        assert code_of(s3.put_object_retention, **locked, Retention=retention, BypassGovernanceRetention=True) == "AccessDenied"
    assert code_of(s3.put_bucket_versioning, Bucket=name, **SUSPENDED) == "InvalidBucketState"
    (tmp_path / "f").write_text("other")
    path = f"/buckets/{name}"
    for words in (["rm", path + "/k"], ["rm", "-r", path], ["rm", "-r", "/buckets"], ["mv", path, "/tmp/away"],
                  ["mv", "/buckets", "/tmp/away"], ["put", "-f", tmp_path / "f", path + "/k"], ["mkdir", path + "/d"]):
        assert "only S3 changes" in refusal(cluster, *words), words
    assert content(nodes[2], name, "k") == b"kept"

    governed = {**named, "VersionId": s3.put_object(**named, ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=in_days(1),
                                                    ObjectLockLegalHoldStatus="ON")["VersionId"]}
    assert code_of(s3.delete_object, **governed, BypassGovernanceRetention=True) == "AccessDenied"
    s3.put_object_legal_hold(**governed, LegalHold={"Status": "OFF"})
    assert code_of(s3.delete_object, **governed) == "AccessDenied"
    s3.delete_object(**governed, BypassGovernanceRetention=True)


def test_other_protocols_read_keys_as_files(cluster, nodes, bucket, tmp_path):
    large, path, node = os.urandom(3 * MIB), f"/buckets/{bucket}", cluster.nodes[1]
    objects = {"o/f": b"a b a", "o+": b"plus", "o-/x": b"", "o.1": b"", "both": b"file", "both/below": b"", "e/": b"",
               "x//y": b"", "large": large}
    for key, body in objects.items():
        nodes[0].put_object(Bucket=bucket, Key=key, Body=body)
    names = ["both", "e", "large", "o", "o+", "o-", "o.1", "x"]
    hdfs = hdfs_cli(f"{node['address']}:{node['hdfs']}")
    assert hdfs("ls", path).split() == names and hdfs("ls", path + "/e") == "" and hdfs("cat", path + "/o/f") == "a b a"
    hdfs("get", path + "/large", tmp_path / "large")
    assert (tmp_path / "large").read_bytes() == large and fs(cluster, "cat", f"s3://{bucket}/both") == "file"
    # Another node finds a file by the id that this one has given out.
    web = [f"http://{each['address']}:{each['webhdfs']}/webhdfs/v1" for each in cluster.nodes]
    found = requests.get(f"{web[0]}{path}/o%2B?op=GETFILESTATUS&user.name=ada").json()["FileStatus"]
    assert requests.get(f"{web[2]}/.reserved/.inodes/{found['fileId']}?op=OPEN&user.name=ada").content == b"plus"

    mount = Mount(cluster.data, tmp_path / "mounted")
    try:
        folder = mount.folder / path[1:]
        assert sorted(os.listdir(folder)) == names and (folder / "large").read_bytes() == large
        nodes[2].put_object(Bucket=bucket, Key="o/f", Body=b"b a b b")
        assert (folder / "o/f").read_bytes() == b"b a b b"
        for change in (folder / "o/f").unlink, (folder / "new").mkdir:
            with pytest.raises(OSError) as refused:
                change()
            assert refused.value.errno == errno.EROFS
    finally:
        mount.end()


def test_a_long_listing_of_files_has_each_name_once(cluster, nodes, bucket):
    # A page of 1,000 keys ends between the name of a directory and its keys.
    names = [f"a{k:03}" for k in range(997)] + ["d", *(f"d-{k}" for k in range(6))]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert all(pool.map(lambda key: requests.put(f"{Endpoint(cluster).url}/{bucket}/{key}{'/f' * (key == 'd')}").ok, names))
    node = cluster.nodes[2]
    assert hdfs_cli(f"{node['address']}:{node['hdfs']}")("ls", f"/buckets/{bucket}").split() == names


@pytest.mark.needs("jobs")
def test_a_job_reads_a_flat_bucket(cluster, nodes, bucket):
    for key in "in/1", "in/2":
        nodes[0].put_object(Bucket=bucket, Key=key, Body=b"word other word\n" * 10_000)
    shop.run(cluster, "job", "run", "wordcount", "-input", f"/buckets/{bucket}/in", "-output", "/tmp/counted")
    assert sorted(fs(cluster, "cat", "/tmp/counted/part-*").splitlines()) == ["other\t20000", "word\t40000"]


@pytest.mark.needs("streams")
def test_sql_reads_a_flat_bucket(cluster, nodes, bucket):
    for key, body in ("t/1.csv", b"n\n1\n2\n"), ("t/2.csv", b"n\n4\n"):
        nodes[0].put_object(Bucket=bucket, Key=key, Body=body)
    shop.run(cluster, "sql", "-c", f"CREATE TABLE numbers (n int) WITH (file = '/buckets/{bucket}/t', format = 'csv')")
    assert "1007" in shop.run(cluster, "sql", "-c", "SELECT 1000 + sum(n) FROM numbers")


def test_a_full_bucket_is_converted_while_it_serves_and_a_node_dies(cluster, name):
    s3, is_over = Endpoint(cluster, 1).boto(attempts=10), threading.Event()
    s3.create_bucket(Bucket=name)
    model = {f"d{k % 7}/{k}": os.urandom(200_000 if k % 20 == 0 else 100) for k in range(300)} | {"marker/": b"m"}
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda key: s3.put_object(Bucket=name, Key=key, Body=model[key], Metadata={"k": key}), model))
    fs(cluster, "mkdir", "-p", f"/buckets/{name}/by/hdfs")
    model["by/hdfs/"] = b""
    before = s3.head_object(Bucket=name, Key="marker/")

    def serve():
        while not is_over.is_set():
            changed, dropped, read = random.sample([key for key in model if key.startswith("d")], 3)
            model[changed] = os.urandom(100)
            s3.put_object(Bucket=name, Key=changed, Body=model[changed])
            if len(model) > 250:
                s3.delete_object(Bucket=name, Key=dropped)
                del model[dropped]
            assert content(s3, name, read) == model[read] and keys(s3, name) == sorted(model)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        serving = pool.submit(serve)
        try:
            converting = pool.submit(shop.run, cluster, "fs", "bucket", name, "--convert")
            probe = f"{Endpoint(cluster, 2).url}/{name}/k?versionId={1:016}"
            wait_until(lambda: "NoSuchVersion" in requests.get(probe).text, 60, "the bucket to be flat")
            cluster.kill(0)
            assert "is a flat bucket now" in converting.result()
        finally:
            is_over.set()
            cluster.start(0)
        serving.result()
    assert {key: content(s3, name, key) for key in keys(s3, name)} == model
    after = s3.head_object(Bucket=name, Key="marker/")
    assert all(after[field] == before[field] for field in ("ETag", "LastModified", "Metadata"))
    s3.put_bucket_versioning(Bucket=name, **ENABLED)


@pytest.mark.needs("queues")
def test_status_says_why_notifications_wait(cluster, name):
    s3, sqs, warning = Endpoint(cluster).boto(), aws.client("sqs", cluster), f"notifications of bucket {name} wait for"
    s3.create_bucket(Bucket=name)
    s3.put_bucket_notification_configuration(Bucket=name, NotificationConfiguration={
        "QueueConfigurations": [{"QueueArn": aws.Queue(sqs, name).arn, "Events": ["s3:ObjectCreated:*"]}]})
    sqs.delete_queue(QueueUrl=sqs.get_queue_url(QueueName=name)["QueueUrl"])
    s3.put_object(Bucket=name, Key="k", Body=b"")
    wait_until(lambda: warning in shop.run(cluster, "status"), 60, "the warning", every=0.5)
    aws.Queue(sqs, name)
    wait_until(lambda: warning not in shop.run(cluster, "status"), 60, "the warning to end", every=0.5)


@pytest.mark.needs("log")
def test_every_acknowledged_change_reaches_its_topic_although_nodes_die(cluster, name):
    s3, expected, told = Endpoint(cluster, 2).boto(attempts=10), set(), set()
    rules = {"QueueConfigurations": [{"QueueArn": f"arn:minio:sqs::{name}:kafka",
                                      "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"],
                                      "Filter": {"Key": {"FilterRules": [{"Name": "suffix", "Value": ".jpg"}]}}}]}
    s3.create_bucket(Bucket=name)
    assert code_of(s3.put_bucket_notification_configuration, Bucket=name, NotificationConfiguration=rules) == "InvalidArgument"
    shop.run(cluster, "topic", "create", name, "--partitions", "1")
    s3.put_bucket_notification_configuration(Bucket=name, NotificationConfiguration=rules)
    s3.put_bucket_versioning(Bucket=name, **ENABLED)
    assert s3.get_bucket_notification_configuration(Bucket=name)["QueueConfigurations"] == rules["QueueConfigurations"]

    def change(k):
        named = {"Bucket": name, "Key": f"a b/{k}.jpg"}
        s3.put_object(Bucket=name, Key=f"{k}.txt")
        version = s3.put_object(**named, Body=b"12345")["VersionId"]
        copy = s3.copy_object(**named, CopySource={**named, "VersionId": version})["VersionId"]
        marker = s3.delete_object(**named)["VersionId"]
        s3.delete_object(**named, VersionId=version)
        expected.update((f"{name}/a b/{k}.jpg", "s3:Object" + event, each) for event, each in [
            ("Created:Put", version), ("Created:Copy", copy), ("Removed:DeleteMarkerCreated", marker),
            ("Removed:Delete", version)])

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for victim in 0, 1:
            changes, wanted = pool.map(change, range(30 * victim, 30 * victim + 30)), len(expected) + 20
            wait_until(lambda: len(expected) >= wanted, 60, "some changes")
            cluster.kill(victim)
            list(changes)
            cluster.start(victim)
    node = cluster.nodes[2]
    consumer = confluent_kafka.Consumer({"bootstrap.servers": f"{node['address']}:{node['kafka']}", "group.id": name})
    consumer.assign([confluent_kafka.TopicPartition(name, 0, 0)])

    def has_all():
        for message in consumer.consume(1000, 0.2):
            [record] = json.loads(message.value())["Records"]
            assert record["s3"]["object"].get("size", 5) == 5 and record["s3"]["object"]["key"].endswith(".jpg")
            told.add((message.key().decode(), record["eventName"], record["s3"]["object"]["versionId"]))
        return expected <= told

    wait_until(has_all, 60, "all notifications")
    consumer.close()


@pytest.mark.needs("queues")
def test_events_have_the_filters_and_fields_of_their_originals(cluster, nodes, name):
    s3, queue = nodes[0], aws.Queue(aws.client("sqs", cluster, 0), name)
    shop.run(cluster, "topic", "create", name, "--partitions", 1)
    s3.create_bucket(Bucket=name)
    s3.put_bucket_notification_configuration(Bucket=name, NotificationConfiguration={"QueueConfigurations": [
        {"QueueArn": arn, "Events": ["s3:ObjectCreated:*"],
         "Filter": {"Key": {"FilterRules": [{"Name": "prefix", "Value": start}]}}}
        for arn, start in [(f"arn:aws:sqs:us-east-1:000000000000:{name}", "my+day%3D"),
                           (f"arn:minio:sqs::{name}:kafka", "my+")]]})
    described = {"Bucket": name, "Key": "my+day%3D", "ContentType": "image/png", "Metadata": {"album-name": "7"}}
    s3.put_object(**described)
    upload = {"Bucket": name, "Key": described["Key"], "UploadId": s3.create_multipart_upload(**described)["UploadId"]}
    part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"x")["ETag"]}
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
    request_id = s3.put_object(Bucket=name, Key="my day=1")["ResponseMetadata"]["RequestId"]

    [record] = json.loads(wait_until(queue.bodies, 30, "the event in the queue")[0])["Records"]
    assert record["s3"]["object"]["key"] == "my+day%3D1"
    assert record["responseElements"] == {"x-amz-request-id": request_id, "x-amz-id-2": request_id}
    assert record["requestParameters"]["sourceIPAddress"].startswith("127.")
    wait_until(lambda: "CompleteMultipartUpload" in shop.run(cluster, "consume", name), 30, "the events in the topic")
    for line in shop.run(cluster, "consume", name).splitlines():
        told = json.loads(line)["Records"][0]["s3"]["object"]
        assert told["contentType"] == "image/png"
        assert told["userMetadata"] == {"X-Amz-Meta-Album-Name": "7", "content-type": "image/png"}


@pytest.mark.needs("queues")
def test_every_acknowledged_change_reaches_a_queue_and_a_topic_of_sns_although_a_node_dies(cluster, name):
    s3, sqs, sns = Endpoint(cluster, 2).boto(attempts=10), aws.client("sqs", cluster, 2), aws.client("sns", cluster, 2)
    direct, subscribed = aws.Queue(sqs, name), aws.Queue(sqs, name + "-s")
    ordered = aws.Queue(sqs, name + ".fifo", FifoQueue=True)
    topic = sns.create_topic(Name=name)["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=subscribed.arn)
    s3.create_bucket(Bucket=name)
    for arn in direct.arn + "-missing", ordered.arn:
        assert code_of(s3.put_bucket_notification_configuration, Bucket=name, NotificationConfiguration={
            "QueueConfigurations": [{"QueueArn": arn, "Events": ["s3:ObjectCreated:*"]}]}) == "InvalidArgument"
    s3.put_bucket_notification_configuration(Bucket=name, NotificationConfiguration={
        "QueueConfigurations": [{"QueueArn": direct.arn, "Events": ["s3:ObjectCreated:*"]}],
        "TopicConfigurations": [{"TopicArn": topic, "Events": ["s3:ObjectCreated:Put"]}]})
    names = [f"a b/+{k}" for k in range(300)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        puts = [pool.submit(s3.put_object, Bucket=name, Key=key) for key in names]
        puts[50].result()
        cluster.kill(0)
        assert all(put.result() for put in puts)
    cluster.start(0)

    for queue, unwrap in (direct, json.loads), (subscribed, lambda body: json.loads(json.loads(body)["Message"])):
        told = set()

        def has_all():
            for body in queue.bodies(VisibilityTimeout=600):
                [record] = unwrap(body)["Records"]
                assert (record["eventSource"], record["eventName"]) == ("aws:s3", "ObjectCreated:Put")
                told.add(urllib.parse.unquote_plus(record["s3"]["object"]["key"]))
            return told == set(names)

        wait_until(has_all, 90, "all notifications")


def test_a_backup_has_all_versions_and_a_restore_breaks_no_lock(tmp_path):
    def known(s3, bucket):
        heads = [s3.get_object(Bucket=bucket, Key=key, VersionId=each) for key, each in versions(s3, bucket) if key != "gone"]
        return versions(s3, bucket), [(head["Body"].read(), head["ETag"], head["LastModified"], head.get("ObjectLockMode"),
                                       head.get("TagCount")) for head in heads]

    with Cluster(tmp_path / "first", nodes=1, port_offset=OTHER_PORT_OFFSET, s3_flat_buckets="true") as first:
        s3 = Endpoint(first).boto()
        s3.create_bucket(Bucket="plain")
        s3.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
        for key in "a", "a/b":
            s3.put_object(Bucket="plain", Key=key, Body=b"saved")
        for size in 0, 100, 3 * MIB:
            s3.put_object(Bucket="vault", Key="k", Body=os.urandom(size), Tagging="x=1", ObjectLockMode="COMPLIANCE",
                          ObjectLockRetainUntilDate=in_days(1))
        s3.delete_object(Bucket="vault", Key="gone")
        before = known(s3, "plain"), known(s3, "vault")
        shop.run(first, "backup", tmp_path / "backup")

        for key in "a", "a/b":
            s3.put_object(Bucket="plain", Key=key, Body=b"later")
        s3.put_bucket_versioning(Bucket="plain", **ENABLED)
        s3.put_object_lock_configuration(Bucket="plain", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
        s3.put_object_legal_hold(Bucket="plain", Key="a", LegalHold={"Status": "ON"})
        assert "bucket plain" in shop.refused(first, "restore", tmp_path / "backup", "--directory", "/buckets/plain")
        shop.run(first, "restore", tmp_path / "backup", "--directory", "/buckets", "--replace")
        assert [content(s3, "plain", key) for key in ("a", "a/b")] == [b"later", b"saved"] and known(s3, "vault") == before[1]
        assert s3.get_bucket_versioning(Bucket="plain")["Status"] == "Enabled"
        shop.run(first, "restore", tmp_path / "backup", "--directory", "/buckets/plain", "--as", "/buckets/copy")
        assert known(s3, "copy") == before[0]
        refused = shop.refused(first, "restore", tmp_path / "backup", "--directory", "/buckets", "--as", "/x")
        assert "only as /buckets/NAME" in refused
    with Cluster(tmp_path / "second", nodes=1, port_offset=OTHER_PORT_OFFSET) as second:
        shop.run(second, "restore", tmp_path / "backup")
        s3 = Endpoint(second).boto()
        assert (known(s3, "plain"), known(s3, "vault")) == before
        assert code_of(s3.delete_object, Bucket="vault", Key="k", VersionId=before[1][0][-1][1]) == "AccessDenied"


def test_a_restore_into_a_bucket_of_the_other_kind_is_refused_before_it_begins(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
        s3 = Endpoint(cluster).boto()
        s3.create_bucket(Bucket="docs")
        s3.put_object(Bucket="docs", Key="k", Body=b"saved")
        s3.put_bucket_lifecycle_configuration(Bucket="docs", LifecycleConfiguration={
            "Rules": [{"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 9}}]})
        shop.run(cluster, "backup", tmp_path / "backup")
        told = command("restore", tmp_path / "backup", "--directory", "/buckets", "--replace", "--data", cluster.data)
        assert told.returncode == 0 and "its saved lifecycle rules again" in told.stdout + told.stderr
        fs(cluster, "bucket", "docs", "--convert")
        for options in ["--directory", "/buckets/docs"], ["--replace"]:
            assert "--as /buckets/docs-saved" in shop.refused(cluster, "restore", tmp_path / "backup", *options)
        assert "--abandon" not in shop.run(cluster, "status")
        shop.run(cluster, "restore", tmp_path / "backup", "--directory", "/buckets/docs", "--as", "/buckets/docs-saved")
        assert content(s3, "docs-saved", "k") == b"saved"


def test_lost_pieces_are_repaired_and_verify_names_what_is_beyond_repair(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        fs(cluster, "bucket", "pieces", "--flat")
        s3, bodies = Endpoint(cluster).boto(attempts=10), {f"k{k}": os.urandom(100_000) for k in range(30)}
        for key, body in bodies.items():
            s3.put_object(Bucket="pieces", Key=key, Body=body)
        wait_until(lambda: all(len(flat_pieces(cluster, node)) == 30 for node in range(3)), 30, "three copies of each piece")
        for victim in range(3):
            cluster.kill(victim)
            for path in flat_pieces(cluster, victim):
                path.unlink()
            cluster.start(victim)
            following = f"n{(victim + 1) % 3 + 1}"
            wait_until(lambda: command("node", "check", following, "--data", cluster.data).returncode == 0, 90,
                       "the verdict that the next node may go", every=0.3)
            assert len(flat_pieces(cluster, victim)) == 30
        assert {key: content(s3, "pieces", key) for key in bodies} == bodies
        shop.run(cluster, "verify")

        lost = min(flat_pieces(cluster, 0))
        cluster.kill_all()
        for node in range(3):
            (cluster.data / f"n{node + 1}/data/files" / lost.parent.name / lost.name).unlink()
        cluster.launch()
        cluster.wait_until_ready()
        wait_until(lambda: "in bucket pieces has lost bytes" in command("verify", "--data", cluster.data).stdout, 90,
                   "verify to name the object", every=1)


@pytest.mark.needs("streams")
def test_the_bucket_of_iceberg_tables_is_not_converted(cluster):
    shop.run(cluster, "sql", "-c", "CREATE TABLE sales (n int) WITH (format = 'iceberg')")
    assert "that of Iceberg tables" in command("fs", "bucket", "iceberg", "--convert", "--data", cluster.data).stderr
    shop.run(cluster, "sql", "-c", "CREATE TABLE more (n int) WITH (format = 'iceberg')")


def test_a_conversion_checks_for_room(small_disk):
    with Cluster(small_disk, nodes=1, port_offset=OTHER_PORT_OFFSET, services="files") as small:
        s3, free = Endpoint(small).boto(), shutil.disk_usage(small_disk).free
        s3.create_bucket(Bucket="dumps")
        s3.put_object(Bucket="dumps", Key="large", Body=bytes(free // 2))
        assert "disks have room for" in command("fs", "bucket", "dumps", "--convert", "--data", small.data).stderr
        s3.delete_object(Bucket="dumps", Key="large")


def test_lost_bytes_are_repaired_by_a_restore_and_stop_no_deletion_in_a_conversion(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, services="files") as alone:
        s3, body = Endpoint(alone).boto(), os.urandom(MIB)
        s3.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
        older, latest = ({"Bucket": "vault", "Key": "k", "VersionId": s3.put_object(
            Bucket="vault", Key="k", Body=body + bytes([k]), ObjectLockMode="COMPLIANCE",
            ObjectLockRetainUntilDate=datetime.datetime(2999, 1, 1))["VersionId"]} for k in range(2))
        shop.run(alone, "backup", tmp_path / "saved")
        s3.put_object_legal_hold(**older, LegalHold={"Status": "ON"})
        s3.create_bucket(Bucket="dumps")
        s3.put_object(Bucket="dumps", Key="lost", Body=body)
        alone.kill(0)
        shutil.rmtree(alone.data / "n1/data/files")
        alone.start(0)
        await_check(alone, 2, "files")

        assert "conversion has stopped" in command("fs", "bucket", "dumps", "--convert", "--data", alone.data).stderr
        s3.delete_object(Bucket="dumps", Key="lost")
        assert "is a flat bucket now" in fs(alone, "bucket", "dumps", "--convert") and keys(s3, "dumps") == []

        shop.run(alone, "restore", tmp_path / "saved", "--directory", "/buckets/vault", "--replace")
        assert [s3.get_object(**each)["Body"].read() for each in (older, latest)] == [body + b"\0", body + b"\1"]
        assert content(s3, "vault", "k") == body + b"\1" and code_of(s3.delete_object, **older) == "AccessDenied"
        assert s3.get_object_legal_hold(**older)["LegalHold"] == {"Status": "ON"}
        await_check(alone, 0, "OK")
