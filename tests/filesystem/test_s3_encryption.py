"""Encryption at rest: no disk has the bytes of an object that has asked for it, and every reader gets them."""

import contextlib
import os

import pytest
import requests

import shop
from aws import code_of
from cluster import OTHER_PORT_OFFSET, Cluster, await_check, command, find_paths, wait_until
from hdfs_clients import hdfs_cli
from s3 import MIB, Endpoint, content, fs, set_secret

pytestmark = pytest.mark.long(seconds=30)

SSE = {"ServerSideEncryption": "AES256"}
DEFAULT = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}


class Text:
    """Bytes that repeat a word which nothing else has, so that any part of them is found on a disk."""

    def __init__(self, size):
        self.word = os.urandom(12).hex().encode()
        self.body = b"".join(b"%s %d\n" % (self.word, k) for k in range(size // 27 + 1))[:size]

    def is_on_disk(self, cluster):
        for path in find_paths(cluster.data, "**/*"):
            with contextlib.suppress(FileNotFoundError):
                if path.is_file() and self.word in path.read_bytes():
                    return True
        return False


@pytest.fixture(scope="module")
def nodes(cluster):
    return [Endpoint(cluster, node).boto(signature_version="s3v4") for node in range(3)]


@pytest.fixture(params=["directory", "flat"])
def bucket(cluster, request):
    name = "b" + os.urandom(8).hex()
    fs(cluster, "bucket", name, *["--flat"] * (request.param == "flat"))
    return name


def encryption_of(s3, bucket, key):
    return s3.head_object(Bucket=bucket, Key=key).get("ServerSideEncryption")


def restart_with_secret(cluster, node, secret):
    cluster.kill(node)
    set_secret(cluster, node, secret)
    cluster.start(node)


def test_no_disk_has_the_bytes_and_every_protocol_reads_them(cluster, nodes, bucket, tmp_path):
    hdfs = hdfs_cli(f"{cluster.nodes[1]['address']}:{cluster.nodes[1]['hdfs']}")
    for size in 1000, MIB + 1:
        plain, secret = Text(size), Text(size)
        assert "ServerSideEncryption" not in nodes[0].put_object(Bucket=bucket, Key="plain", Body=plain.body)
        assert nodes[0].put_object(Bucket=bucket, Key="k", Body=secret.body, **SSE)["ServerSideEncryption"] == "AES256"
        assert plain.is_on_disk(cluster) and not secret.is_on_disk(cluster)
        assert [encryption_of(nodes[1], bucket, key) for key in ("k", "plain")] == ["AES256", None]
        assert content(nodes[1], bucket, "k") == secret.body
        assert content(nodes[2], bucket, "k", Range="bytes=101-902") == secret.body[101:903]
        assert hdfs("cat", f"/buckets/{bucket}/k") == fs(cluster, "cat", f"s3://{bucket}/k") == secret.body.decode()


def test_a_buckets_default_covers_parts_copies_and_forms(cluster, nodes, bucket):
    s3, named = nodes[0], {"Bucket": bucket, "Key": "parts"}
    assert code_of(s3.get_bucket_encryption, Bucket=bucket) == "ServerSideEncryptionConfigurationNotFoundError"
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration=DEFAULT)
    assert nodes[1].get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"] == DEFAULT
    texts = [Text(5 * MIB + 3), Text(100)]
    named["UploadId"] = nodes[1].create_multipart_upload(**named)["UploadId"]
    parts = [{"PartNumber": k + 1, "ETag": nodes[k].upload_part(**named, PartNumber=k + 1, Body=text.body)["ETag"]}
             for k, text in enumerate(texts)]
    assert s3.complete_multipart_upload(**named, MultipartUpload={"Parts": parts})["ServerSideEncryption"] == "AES256"
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/parts")
    form = s3.generate_presigned_post(bucket, "form")
    assert requests.post(form["url"], form["fields"], files={"file": texts[1].body}).ok
    assert {encryption_of(s3, bucket, key) for key in ("parts", "copy", "form")} == {"AES256"}
    assert content(nodes[2], bucket, "copy") == texts[0].body + texts[1].body
    assert not any(text.is_on_disk(cluster) for text in texts)

    s3.delete_bucket_encryption(Bucket=bucket)
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/parts")
    assert encryption_of(s3, bucket, "copy") is None and texts[0].is_on_disk(cluster)
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/copy", **SSE)
    assert encryption_of(s3, bucket, "copy") == "AES256" and content(s3, bucket, "copy") == content(s3, bucket, "parts")


def test_other_kinds_of_encryption_are_refused(nodes, bucket):
    put = {"Bucket": bucket, "Key": "k"}
    assert code_of(nodes[0].put_object, **put, ServerSideEncryption="aws:kms") == "NotImplemented"
    assert code_of(nodes[0].put_object, **put, SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32) == "NotImplemented"
    assert code_of(nodes[0].put_object, **put, ServerSideEncryption="rot13") == "InvalidArgument"
    assert code_of(nodes[0].put_bucket_encryption, Bucket=bucket, ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}}]}) == "NotImplemented"


def test_an_append_ends_the_encryption_and_a_conversion_keeps_it(cluster, nodes):
    s3, texts = nodes[0], {"small": Text(100), "large": Text(200_000)}
    s3.create_bucket(Bucket="changed")
    for key, text in texts.items():
        s3.put_object(Bucket="changed", Key=key, Body=text.body, **SSE)
        s3.copy_object(Bucket="changed", Key=key + ".more", CopySource=f"changed/{key}", **SSE)
        url = f"http://{cluster.nodes[1]['address']}:{cluster.nodes[1]['webhdfs']}/webhdfs/v1/buckets/changed/{key}.more"
        assert requests.post(url + "?op=APPEND&user.name=root", b"more").ok
        assert content(s3, "changed", key + ".more") == text.body + b"more"
        assert encryption_of(s3, "changed", key + ".more") is None
        s3.delete_object(Bucket="changed", Key=key + ".more")
    fs(cluster, "bucket", "changed", "--convert")
    for key, text in texts.items():
        assert content(s3, "changed", key) == text.body and encryption_of(s3, "changed", key) == "AES256"
        assert not text.is_on_disk(cluster)


def test_another_cluster_restores_them_encrypted_and_the_secret_guards_the_disk(tmp_path):
    objects = {(bucket, str(size)): Text(size) for bucket in ("tree", "flat") for size in (100, 100_000, 2 * MIB)}
    with Cluster(tmp_path / "first", nodes=1, port_offset=OTHER_PORT_OFFSET) as first:
        s3 = Endpoint(first).boto()
        for bucket, options in ("tree", []), ("flat", ["--flat"]):
            fs(first, "bucket", bucket, *options)
            s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration=DEFAULT)
        for (bucket, key), text in objects.items():
            s3.put_object(Bucket=bucket, Key=key, Body=text.body)
        s3.put_object(Bucket="tree", Key="empty")
        shop.run(first, "backup", tmp_path / "backup")
    with Cluster(tmp_path / "second", nodes=1, port_offset=OTHER_PORT_OFFSET) as second:
        shop.run(second, "restore", tmp_path / "backup")
        s3, settings = Endpoint(second).boto(), second.data / "n1/node.toml"
        restart_with_secret(second, 0, "the first secret")
        for (bucket, key), text in objects.items():
            assert content(s3, bucket, key) == text.body and encryption_of(s3, bucket, key) == "AES256"
            assert not text.is_on_disk(second)
        assert content(s3, "tree", "empty") == b""
        assert s3.put_object(Bucket="tree", Key="late", Body=b"guarded")["ServerSideEncryption"] == "AES256"
        s3.put_object(Bucket="flat", Key="late", Body=b"guarded")
        fs(second, "put", settings, "/plain")
        restart_with_secret(second, 0, "another secret")
        with pytest.raises(s3.exceptions.ClientError, match="s3_encryption_secret"):
            content(s3, "tree", "late")
        saved = command("backup", tmp_path / "incomplete", "--data", second.data)
        assert saved.returncode != 0
        for what in "file /buckets/tree/late has", "1 objects in /buckets/flat have":
            assert f"{what} bytes that were encrypted under another s3_encryption_secret" in saved.stdout + saved.stderr
        restart_with_secret(second, 0, "the first secret")
        assert content(s3, "tree", "late") == b"guarded"
    with Cluster(tmp_path / "third", nodes=1, port_offset=OTHER_PORT_OFFSET) as third:
        shop.run(third, "restore", tmp_path / "incomplete", "--backup", 1)
        assert "the first secret" in fs(third, "cat", "/plain")
        assert content(Endpoint(third).boto(), "flat", "100") == objects["flat", "100"].body


def test_no_node_writes_under_a_secret_that_the_others_lack(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        fs(cluster, "bucket", "tree")
        nodes, written = [Endpoint(cluster, node).boto(attempts=3) for node in range(3)], []

        def write(node):
            key = str(len(written))
            nodes[node].put_object(Bucket="tree", Key=key, Body=key.encode(), **SSE)
            written.append(key)

        def check_all_are_read_at(*readers):
            assert all(content(nodes[node], "tree", key) == key.encode() for node in readers for key in written)

        # The secret is introduced node by node, and mistyped on the way.
        restart_with_secret(cluster, 0, "right")
        write(0)
        await_check(cluster, 1, "s3_encryption_secret is not in use yet")
        check_all_are_read_at(0, 1, 2)
        restart_with_secret(cluster, 1, "rihgt")
        await_check(cluster, 1, "s3_encryption_secret is not in use yet")
        with pytest.raises(nodes[1].exceptions.ClientError, match="n2 encrypts nothing"):
            write(1)
        for node in 1, 2:
            restart_with_secret(cluster, node, "right")
        await_check(cluster, 0, "OK")
        write(2)
        check_all_are_read_at(0, 1, 2)

        for secret in "rihgt", "":
            restart_with_secret(cluster, 2, secret)
            await_check(cluster, 2, "encrypted objects cannot be read or written at n3")
            with pytest.raises(nodes[2].exceptions.ClientError, match="n3 encrypts nothing"):
                write(2)
            assert requests.get(f"http://{cluster.nodes[2]['address']}:{cluster.nodes[2]['http']}/readyz").status_code == 503
            assert "n3 has a wrong s3_encryption_secret" in command("node", "check", "n1", "--data", cluster.data).stdout
            assert command("verify", "--accept-losses", "--data", cluster.data).returncode == 1
            write(0)
        restart_with_secret(cluster, 2, "right")
        await_check(cluster, 0, "OK")
        check_all_are_read_at(0, 1, 2)


def test_a_secret_that_is_gone_for_good_is_replaced_on_request(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
        restart_with_secret(cluster, 0, "forgotten")
        fs(cluster, "bucket", "tree")
        s3 = Endpoint(cluster).boto()
        s3.put_object(Bucket="tree", Key="old", Body=bytes(100_000), **SSE)
        restart_with_secret(cluster, 0, "new")
        await_check(cluster, 2, "verify --accept-losses")
        assert code_of(s3.put_object, Bucket="tree", Key="new", Body=b"new", **SSE) == "ServiceUnavailable"
        shop.run(cluster, "verify", "--accept-losses")
        await_check(cluster, 0, "OK")
        s3.put_object(Bucket="tree", Key="new", Body=b"new", **SSE)
        assert code_of(s3.copy_object, Bucket="tree", Key="new", CopySource="tree/old", **SSE) == "InternalError"
        restart_with_secret(cluster, 0, "new")
        assert content(s3, "tree", "new") == b"new" and code_of(s3.get_object, Bucket="tree", Key="old") == "InternalError"


@pytest.mark.parametrize("kind", [(), ("--flat",)])
def test_no_upload_completes_with_a_part_whose_secret_is_gone(tmp_path, kind):
    def send_part():
        return {"Parts": [{"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=bytes(100_000))["ETag"]}]}

    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
        restart_with_secret(cluster, 0, "forgotten")
        fs(cluster, "bucket", "vault", *kind)
        s3, named = Endpoint(cluster).boto(), {"Bucket": "vault", "Key": "k"}
        s3.put_object(**named, Body=b"plain")
        upload = {**named, "UploadId": s3.create_multipart_upload(**named, **SSE)["UploadId"]}
        parts = send_part()
        restart_with_secret(cluster, 0, "new")
        await_check(cluster, 2, "verify --accept-losses")
        shop.run(cluster, "verify", "--accept-losses")
        assert code_of(s3.complete_multipart_upload, **upload, MultipartUpload=parts) == "InvalidPart"
        assert content(s3, "vault", "k") == b"plain"
        s3.complete_multipart_upload(**upload, MultipartUpload=send_part())
        assert content(s3, "vault", "k") == bytes(100_000)


def test_no_copy_succeeds_of_which_only_the_last_part_can_be_decrypted(tmp_path):
    def send_part(number):
        return {"PartNumber": number, "ETag": s3.upload_part(**upload, PartNumber=number, Body=bytes(5 * MIB))["ETag"]}

    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
        fs(cluster, "bucket", "vault")
        s3, named = Endpoint(cluster).boto(), {"Bucket": "vault", "Key": "mixed"}
        s3.put_object(Bucket="vault", Key="sound", Body=b"sound")
        upload = {**named, "UploadId": s3.create_multipart_upload(**named, **SSE)["UploadId"]}
        without_secret = send_part(2)
        restart_with_secret(cluster, 0, "forgotten")
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [send_part(1), without_secret]})
        restart_with_secret(cluster, 0, "new")
        await_check(cluster, 2, "verify --accept-losses")
        shop.run(cluster, "verify", "--accept-losses")
        assert content(s3, "vault", "mixed", Range="bytes=-1") == bytes(1)
        assert code_of(s3.copy_object, Bucket="vault", Key="sound", CopySource="vault/mixed", **SSE) == "InternalError"
        assert content(s3, "vault", "sound") == b"sound"


def test_what_is_encrypted_after_a_rescue_outlives_a_restart(tmp_path):
    with Cluster(tmp_path / "data", nodes=4, port_offset=OTHER_PORT_OFFSET) as cluster:
        s3 = Endpoint(cluster, 3).boto(attempts=5)
        s3.create_bucket(Bucket="before")
        s3.put_object(Bucket="before", Key="k", Body=b"old", **SSE)
        for node in range(3):
            cluster.kill(node)
        wait_until(lambda: "the names of files: no replica is left" in command("rescue", "--data", cluster.data).stdout, 30,
                   "the plan", every=0.2)
        shop.run(cluster, "rescue", "--yes")
        s3.create_bucket(Bucket="after")
        bodies = {str(size): os.urandom(size) for size in (100, 100_000)}
        for key, body in bodies.items():
            s3.put_object(Bucket="after", Key=key, Body=body, **SSE)
        cluster.kill(3)
        cluster.start(3)
        assert {key: content(s3, "after", key) for key in bodies} == bodies
