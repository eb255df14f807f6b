"""S3 for Debian's boto3, rclone and `aws`, at three nodes without logins; and the same files by other protocols."""

import base64
import hashlib
import json
import os
import re
import socket
import zlib

import pytest
import requests

import shop
from aws import code_of
from cluster import OTHER_PORT_OFFSET, Cluster, command, metric_sum, wait_until
from hdfs_clients import hdfs_cli
from s3 import MIB, Endpoint, content, fs, keys

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("files")]

long = pytest.mark.long
also_flat = pytest.mark.parametrize("bucket", ["directory", pytest.param("flat", marks=long)], indirect=True)


@pytest.fixture(scope="module")
def nodes(cluster):
    return [Endpoint(cluster, node).boto(signature_version="s3v4") for node in range(3)]


@pytest.fixture
def bucket(cluster, nodes, request):
    name = "b" + hashlib.md5(request.node.name.encode()).hexdigest()
    if getattr(request, "param", None) == "flat":
        fs(cluster, "bucket", name, "--flat")
    else:
        nodes[0].create_bucket(Bucket=name)
    return name


@pytest.fixture
def url(cluster, bucket):
    return f"{Endpoint(cluster).url}/{bucket}"


@also_flat
def test_what_one_node_takes_the_others_give(nodes, bucket):
    for size in 0, 1000, 65_537, 3 * MIB:
        body = os.urandom(size)
        stored = nodes[0].put_object(Bucket=bucket, Key="a/b c+ü", Body=body, ContentType="a/b", Metadata={"k": "v"},
                                     Tagging="x=1&y=", ChecksumAlgorithm="CRC32")
        found = nodes[1].get_object(Bucket=bucket, Key="a/b c+ü", ChecksumMode="ENABLED")
        assert found["Body"].read() == body and found["ETag"] == stored["ETag"] == f'"{hashlib.md5(body).hexdigest()}"'
        assert (found["ContentType"], found["Metadata"], found["TagCount"]) == ("a/b", {"k": "v"}, 2)
        assert base64.b64decode(found["ChecksumCRC32"]) == zlib.crc32(body).to_bytes(4, "big")
        [listed] = nodes[2].list_objects(Bucket=bucket)["Contents"]
        assert (listed["Key"], listed["Size"], listed["ETag"]) == ("a/b c+ü", size, stored["ETag"])
    for asked, part in ("5-9", body[5:10]), ("-7", body[-7:]), (f"{MIB}-", body[MIB:]), (f"9-{10 ** 15}", body[9:]):
        found = nodes[2].get_object(Bucket=bucket, Key="a/b c+ü", Range="bytes=" + asked, ChecksumMode="ENABLED")
        assert found["Body"].read() == part and "ChecksumCRC32" not in found
    nodes[0].put_object(Bucket=bucket, Key="a/b c+ü")
    assert nodes[1].get_object(Bucket=bucket, Key="a/b c+ü", Range="bytes=-1")["Body"].read() == b""
    assert code_of(nodes[1].get_object, Bucket=bucket, Key="a/b c+ü", Range="bytes=0-") == "InvalidRange"
    assert code_of(nodes[0].delete_bucket, Bucket=bucket) == "BucketNotEmpty"
    nodes[1].delete_object(Bucket=bucket, Key="a/b c+ü")
    nodes[2].delete_bucket(Bucket=bucket)  # the directory has gone with its last key
    assert code_of(nodes[0].get_object, Bucket=bucket, Key="a") == "NoSuchBucket"


def test_keys_are_listed_by_their_bytes_and_impossible_ones_are_refused(nodes, bucket):
    s3, names = nodes[0], ["o+", "o-/x", "o/", "o/f", "o1", "p/q/r"]
    for name in reversed(names):
        s3.put_object(Bucket=bucket, Key=name)
    assert keys(s3, bucket, PaginationConfig={"PageSize": 1}) == names
    assert keys(s3, bucket, Delimiter="/", PaginationConfig={"PageSize": 2}) == ["o+", "o-/", "o/", "o1", "p/"]
    for name in "x//y", "p/./q", "p/../q", "/lead", "o1/below", "p":
        assert code_of(s3.put_object, Bucket=bucket, Key=name) == "InvalidArgument"
        assert code_of(s3.get_object, Bucket=bucket, Key=name) == "NoSuchKey"
    assert code_of(s3.put_object, Bucket=bucket, Key="n" * 256) == "KeyTooLongError"
    s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": name} for name in ("o/f", "p/q/r", "missing", "x//y")]})
    assert keys(s3, bucket, Delimiter="/") == ["o+", "o-/", "o/", "o1"]


@also_flat
def test_every_listing_encodes_its_prefix(nodes, bucket, url):
    nodes[0].put_object(Bucket=bucket, Key="c++/10%3A00/k")
    for listing in "", "list-type=2", "versions", "uploads":
        page = requests.get(f"{url}?{listing}", {"prefix": "c++/10%3A", "encoding-type": "url"}, timeout=30).text
        assert "<Prefix>c%2B%2B/10%253A</Prefix>" in page, listing
    assert "<Prefix>c++/</Prefix>" in requests.get(url, {"prefix": "c++/"}, timeout=30).text


@also_flat
def test_a_plain_object_is_its_own_first_part(nodes, bucket, url):
    stored = nodes[0].put_object(Bucket=bucket, Key="plain", Body=b"0123456789", ChecksumAlgorithm="CRC32")
    nodes[0].put_object(Bucket=bucket, Key="empty")
    for read in nodes[1].get_object, nodes[1].head_object:
        found = read(Bucket=bucket, Key="plain", PartNumber=1, ChecksumMode="ENABLED")
        assert (found["ResponseMetadata"]["HTTPStatusCode"], found["ContentLength"]) == (206, 10)
        assert found["ResponseMetadata"]["HTTPHeaders"]["content-range"] == "bytes 0-9/10"
        assert found["ChecksumCRC32"] == stored["ChecksumCRC32"] and "PartsCount" not in found
    assert content(nodes[1], bucket, "empty", PartNumber=1) == b""
    for number, status, code in (2, 416, "InvalidPartNumber"), (0, 400, "InvalidArgument"), (10_001, 400, "InvalidArgument"):
        answer = requests.get(f"{url}/plain", {"partNumber": number}, timeout=30)
        assert answer.status_code == status and f"<Code>{code}</Code>" in answer.text


def test_buckets_are_listed_by_their_region(cluster, nodes, bucket):
    def listed(region):
        return requests.get(Endpoint(cluster).url, {"bucket-region": region}, timeout=30).text

    nodes[0].create_bucket(Bucket="northern", CreateBucketConfiguration={"LocationConstraint": "eu-north-1"})
    assert re.findall("<Name>(.*?)</Name>", listed("eu-north-1")) == ["northern"]
    assert bucket in listed("us-east-1") and "northern" not in listed("us-east-1")
    nodes[0].delete_bucket(Bucket="northern")


def test_a_header_without_effect_is_logged_once(cluster, nodes, bucket):
    for _ in range(2):
        nodes[2].put_object(Bucket=bucket, Key="k", StorageClass="GLACIER", ExpectedBucketOwner="111122223333")
    wait_until(lambda: "x-amz-storage-class has no effect" in cluster.log(2), 10, "the warning")
    assert cluster.log(2).count("x-amz-expected-bucket-owner has no effect") == 1


@also_flat
def test_a_put_that_fails_leaves_the_old_object(cluster, nodes, bucket, url):
    etag = requests.put(url + "/k", b"old", headers={"If-None-Match": "*"}).headers["ETag"]
    large = os.urandom(MIB)
    for headers, status in [({"If-None-Match": "*"}, 412), ({"If-Match": '"other"'}, 412),
                            ({"Content-MD5": "A" * 22 + "=="}, 400), ({"x-amz-checksum-crc64nvme": "A" * 11 + "="}, 400),
                            ({"x-amz-content-sha256": "0" * 64}, 400), ({"x-amz-server-side-encryption": "aws:kms"}, 501)]:
        assert requests.put(url + "/k", large, headers=headers).status_code == status
    with socket.create_connection((cluster.nodes[0]["address"], cluster.nodes[0]["s3"])) as half:
        half.sendall(f"PUT /{bucket}/k HTTP/1.1\r\nHost: x\r\nContent-Length: {2 * MIB}\r\n\r\n".encode() + large)
        assert content(nodes[1], bucket, "k") == b"old"
    assert content(nodes[1], bucket, "k") == b"old"
    # The retry of a conditional write has the first result, at any node.
    again = {"If-Match": etag, "amz-sdk-invocation-id": "the same"}
    assert [requests.put(f"{Endpoint(cluster, node).url}/{bucket}/k", large, headers=again).status_code
            for node in range(3)] == [200] * 3
    assert requests.put(url + "/k", b"late", headers={"If-Match": etag}).status_code == 412
    assert content(nodes[2], bucket, "k") == large


@also_flat
def test_parts_are_joined_and_copies_outlive_their_source(nodes, bucket):
    first, last = os.urandom(5 * MIB), b"the end"
    nodes[0].put_object(Bucket=bucket, Key="source", Body=b"xx" + first)
    upload = {"Bucket": bucket, "Key": "d/whole"}
    upload["UploadId"] = nodes[0].create_multipart_upload(**upload, Metadata={"k": "v"})["UploadId"]
    copied = nodes[1].upload_part_copy(**upload, PartNumber=1, CopySource=f"{bucket}/source",
                                       CopySourceRange=f"bytes=2-{len(first) + 1}")
    parts = [{"PartNumber": 1, "ETag": copied["CopyPartResult"]["ETag"]},
             {"PartNumber": 7, "ETag": nodes[2].upload_part(**upload, PartNumber=7, Body=last)["ETag"]}]
    assert keys(nodes[0], bucket) == ["source"]
    assert [part["Size"] for part in nodes[0].list_parts(**upload)["Parts"]] == [len(first), len(last)]
    assert [each["UploadId"] for each in nodes[1].list_multipart_uploads(Bucket=bucket)["Uploads"]] == [upload["UploadId"]]
    etags = {s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})["ETag"] for s3 in nodes}
    assert etags == {'"%s-2"' % hashlib.md5(hashlib.md5(first).digest() + hashlib.md5(last).digest()).hexdigest()}
    assert content(nodes[0], bucket, "d/whole", PartNumber=2) == last
    nodes[0].copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/d/whole")
    nodes[0].delete_object(Bucket=bucket, Key="d/whole")
    found = nodes[1].get_object(Bucket=bucket, Key="copy")
    assert found["Body"].read() == first + last and found["Metadata"] == {"k": "v"}


def test_a_file_that_is_being_written_is_not_read_in_part(cluster, nodes, bucket):
    s3, node, half = nodes[0], cluster.nodes[1], bytes(3 * MIB)
    with socket.create_connection((node["address"], node["webhdfs"]), 30) as upload:
        upload.sendall(f"PUT /webhdfs/v1/buckets/{bucket}/a?op=CREATE&user.name=root&data=true HTTP/1.1\r\n"
                       f"Host: {node['address']}\r\nContent-Length: {2 * len(half)}\r\n\r\n".encode() + half)
        wait_until(lambda: keys(s3, bucket) == ["a"], 30, "the file")
        assert code_of(s3.get_object, Bucket=bucket, Key="a") == "OperationAborted"
        assert code_of(s3.head_object, Bucket=bucket, Key="a") == "409"
        assert code_of(s3.copy_object, Bucket=bucket, Key="b", CopySource=f"{bucket}/a") == "OperationAborted"
        upload.sendall(half)
        assert upload.recv(100).startswith(b"HTTP/1.1 201")
    assert content(s3, bucket, "a") == 2 * half


def test_hdfs_and_s3_have_the_same_files(cluster, nodes, bucket, tmp_path):
    s3, node = nodes[0], cluster.nodes[1]
    hdfs = hdfs_cli(f"{node['address']}:{node['hdfs']}")
    web = f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1/buckets/{bucket}"
    etags = [s3.put_object(Bucket=bucket, Key="d/f", Body=b"one", Metadata={"k": "v"})["ETag"]]
    assert hdfs("cat", f"/buckets/{bucket}/d/f") == "one"
    assert requests.get(web + "/d/f?op=GETXATTRS&user.name=ada").json() == {"XAttrs": []}
    for operation, body, whole in ("APPEND", b" two", b"one two"), ("EDIT&ranges=0-3", b"ONE", b"ONE two"):
        assert requests.post(f"{web}/d/f?op={operation}&user.name=ada", body).ok
        found = s3.get_object(Bucket=bucket, Key="d/f")
        assert found["Body"].read() == whole and found["Metadata"] == {"k": "v"}
        assert found["ETag"] not in etags and found["ETag"].endswith('-1"')
        etags.append(found["ETag"])
    (tmp_path / "large").write_bytes(os.urandom(MIB))
    hdfs("mkdir", f"/buckets/{bucket}/empty")
    hdfs("put", tmp_path / "large", f"/buckets/{bucket}/large")
    assert content(s3, bucket, "large") == (tmp_path / "large").read_bytes()
    assert keys(s3, bucket) == ["d/f", "empty/", "large"]


def test_a_directory_is_declared_a_bucket_and_fs_takes_its_names(cluster, nodes, tmp_path):
    (tmp_path / "q3.csv").write_text("a,b")
    fs(cluster, "mkdir", "-p", "/data/lake")
    fs(cluster, "bucket", "lake", "/data/lake")
    fs(cluster, "put", tmp_path / "q3.csv", "s3://lake/q 3.csv")
    assert fs(cluster, "cat", "/data/lake/q 3.csv") == "a,b" and keys(nodes[1], "lake") == ["q 3.csv"]
    assert "lake" in [each["Name"] for each in nodes[2].list_buckets()["Buckets"]]
    assert requests.put(fs(cluster, "presign", "--put", "s3://lake/new").strip(), b"sent").ok
    assert requests.get(fs(cluster, "presign", "s3://lake/new").strip()).content == b"sent"
    assert command("fs", "bucket", "all", "/", "--data", cluster.data).returncode != 0


@pytest.mark.needs("queues")
def test_the_port_of_sqs_serves_s3_too(cluster, nodes, bucket):
    shared, body = Endpoint(cluster, port="sqs"), os.urandom(6 * MIB)  # more than SQS takes
    shared.boto().put_object(Bucket=bucket, Key="k", Body=body)
    assert content(nodes[1], bucket, "k") == body
    for version in "s3", "s3v4":
        address = shared.boto(signature_version=version).generate_presigned_url("get_object", {"Bucket": bucket, "Key": "k"})
        assert requests.get(address).content == body


@also_flat
def test_hosts_name_buckets_and_pages_need_a_rule(cluster, nodes, bucket, url):
    root, page = Endpoint(cluster).url, {"Origin": "https://shop.example"}
    assert requests.put(root + "/d/k", b"x", headers={"Host": f"{bucket}.localhost:9000"}).ok
    assert requests.get(url + "/d/k").content == b"x" and requests.get(root + "/minio/health/live").ok
    assert requests.get(url + "/d/k", headers={"Host": "elsewhere.example", "Accept-Language": "en"}).status_code == 403
    preflight = {**page, "Access-Control-Request-Method": "PUT", "Access-Control-Request-Headers": "content-type"}
    form = {"data": {"key": "by/${filename}"}, "files": {"file": ("page.txt", b"posted")}, "headers": page}
    assert [requests.options(url + "/k", headers=preflight).status_code, requests.post(url, **form).status_code] == [403, 403]
    nodes[1].put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [
        {"AllowedOrigins": ["https://*.example"], "AllowedMethods": ["PUT", "POST"], "AllowedHeaders": ["*"]}]})
    assert requests.options(url + "/k", headers=preflight).headers["Access-Control-Allow-Origin"] == page["Origin"]
    assert requests.post(url, **form).status_code == 204 and content(nodes[2], bucket, "by/page.txt") == b"posted"
    assert requests.get(url + "/d/k", headers=page).status_code == 403


def test_what_is_absent_is_refused(nodes, bucket):
    s3 = nodes[0]
    assert "Status" not in s3.get_bucket_versioning(Bucket=bucket)
    assert {code_of(s3.put_bucket_notification_configuration, Bucket=bucket, NotificationConfiguration={
                "QueueConfigurations": [{"QueueArn": "arn:minio:sqs::primary:webhook", "Events": ["s3:ObjectCreated:*"]}]}),
            code_of(s3.put_object, Bucket=bucket, Key="k", ACL="public-read-write"),
            code_of(s3.put_bucket_policy, Bucket=bucket, Policy=json.dumps({"Statement": {
                "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*",
                "Condition": {"StringEquals": {"aws:SourceVpc": "vpc-1"}}}}))
            } == {"NotImplemented"}


@long
def test_a_lifecycle_rule_expires_objects(cluster, nodes, bucket):
    for key in "old/a", "old/b/c", "young/a", "other":
        nodes[0].put_object(Bucket=bucket, Key=key)
    nodes[1].put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"Prefix": "young/"}, "Expiration": {"Days": 1}},
        {"Status": "Disabled", "Filter": {"Prefix": "other"}, "Expiration": {"Date": "2020-01-01"}},
        {"Status": "Enabled", "Filter": {"Prefix": "old/"}, "Expiration": {"Date": "2020-01-01"}}]})
    wait_until(lambda: keys(nodes[2], bucket) == ["other", "young/a"], 60, "the expiry", every=0.5)
    wait_until(lambda: sum(metric_sum(node, 'asterism_s3_discarded_total{reason="expired_object"')
                           for node in cluster.nodes) >= 2, 10, "the count")
    assert any(f"a lifecycle rule of bucket {bucket} has removed" in cluster.log(node) for node in range(3))


def test_a_lifecycle_configuration_is_read_back_as_terraform_expects(nodes, bucket):
    rules = {"Rules": [{"ID": "month", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 30}}]}
    name, sent = "x-amz-transition-default-minimum-object-size", {}

    def add_header(request, **_):  # Debian's botocore has no parameter for it
        for header, value in sent.items():
            request.headers[header] = value

    nodes[0].meta.events.register("before-sign.s3.PutBucketLifecycleConfiguration", add_header)
    for size in None, "varies_by_storage_class", "all_storage_classes_128K":
        sent.update({name: size} if size else {})
        put = nodes[0].put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=rules)
        got = nodes[1].get_bucket_lifecycle_configuration(Bucket=bucket)
        assert got["Rules"] == rules["Rules"]
        assert {each["ResponseMetadata"]["HTTPHeaders"][name] for each in (put, got)} == {size or "all_storage_classes_128K"}
    sent[name] = "small"
    assert code_of(nodes[0].put_bucket_lifecycle_configuration, Bucket=bucket, LifecycleConfiguration=rules) == "InvalidArgument"
    sent.clear()


@long
def test_a_backup_goes_into_another_cluster_and_keeps_what_s3_knows(cluster, nodes, bucket, tmp_path, monkeypatch):
    def known(s3):
        head = s3.head_object(Bucket="shop", Key="d/k", ChecksumMode="ENABLED")
        return [[head[name] for name in ("ETag", "Metadata", "ContentType", "ChecksumSHA256", "LastModified")],
                s3.get_object_tagging(Bucket="shop", Key="d/k")["TagSet"], content(s3, "shop", "d/k"), keys(s3, "shop"),
                s3.get_bucket_tagging(Bucket="shop")["TagSet"]]

    for name, value in Endpoint(cluster).environment.items():
        monkeypatch.setenv(name, value)
    with Cluster(tmp_path / "first", nodes=1, port_offset=OTHER_PORT_OFFSET) as first:
        s3 = Endpoint(first).boto()
        s3.create_bucket(Bucket="shop")
        s3.put_bucket_tagging(Bucket="shop", Tagging={"TagSet": [{"Key": "team", "Value": "sales"}]})
        s3.put_object(Bucket="shop", Key="marker/")
        s3.put_object(Bucket="shop", Key="d/k", Body=os.urandom(MIB), Metadata={"k": "v"}, ContentType="a/b", Tagging="x=1",
                      ChecksumAlgorithm="SHA256")
        before = known(s3)
        shop.run(first, "backup", f"s3://{bucket}/site")
    assert command("backup", f"s3://{bucket}/site", "--verify").returncode == 0
    with Cluster(tmp_path / "second", nodes=1, port_offset=OTHER_PORT_OFFSET) as second:
        shop.run(second, "restore", f"s3://{bucket}/site")
        s3 = Endpoint(second).boto()
        assert known(s3) == before
        s3.delete_object(Bucket="shop", Key="d/k")
        assert keys(s3, "shop") == ["marker/"]
