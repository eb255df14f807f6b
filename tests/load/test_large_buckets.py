"""S3 at size: an object of up to 5 GB, and the space of abandoned uploads."""

import hashlib
import http.client
import os

import pytest

from cluster import Cluster, peak_resident_mb, resident_mb, wait_until
from s3 import MIB, Endpoint

pytestmark = pytest.mark.long(seconds=140, prints=True)


@pytest.fixture
def node(tmp_path):
    with Cluster(tmp_path / "data", nodes=1) as running:
        yield running


@pytest.mark.parametrize("blocks", [1000, pytest.param(5000, marks=pytest.mark.extra(seconds=100, prints=True))])
def test_gigabytes_pass_in_little_memory(node, blocks):
    block, digest = os.urandom(1_000_000), hashlib.md5()
    endpoint, pid = Endpoint(node), node.nodes[0]["pid"]
    endpoint.boto().create_bucket(Bucket="large")
    before = resident_mb(pid)
    connection = http.client.HTTPConnection(endpoint.host, timeout=300)
    connection.request("PUT", "/large/k", (digest.update(block) or block for _ in range(blocks)),
                       {"Content-Length": len(block) * blocks})
    stored = connection.getresponse()
    assert (stored.status, stored.read(), stored.headers["ETag"]) == (200, b"", f'"{digest.hexdigest()}"')
    connection.request("GET", "/large/k")
    found = connection.getresponse()
    assert all(found.read(len(block)) == block for _ in range(blocks)) and found.read() == b""
    print(f"resident MB: {before} before, {peak_resident_mb(pid)} at most")
    assert peak_resident_mb(pid) < before + 100


def test_abandoned_uploads_give_their_space_back(node):
    node.end()
    settings = node.data / "n1" / "node.toml"
    settings.write_text("s3_upload_minutes = 1\n" + settings.read_text())
    node.begin()
    s3 = Endpoint(node).boto()
    s3.create_bucket(Bucket="parts")

    def stored_mib():
        return sum(path.stat().st_size for path in (node.data / "n1/data/files").glob("*/*")) // MIB

    upload = s3.create_multipart_upload(Bucket="parts", Key="k")["UploadId"]
    for number in 1, 2:
        s3.upload_part(Bucket="parts", Key="k", UploadId=upload, PartNumber=number, Body=os.urandom(5 * MIB))
    assert stored_mib() == 10
    broken = http.client.HTTPConnection(Endpoint(node).host)
    broken.request("PUT", "/parts/half", os.urandom(70 * MIB), {"Content-Length": 100 * MIB})
    wait_until(lambda: stored_mib() >= 80, 30, "half a body to be stored")
    broken.close()
    wait_until(lambda: stored_mib() == 10, 30, "half a body to be removed")
    wait_until(lambda: "Uploads" not in s3.list_multipart_uploads(Bucket="parts"), 200, "the upload to be aborted", every=1)
    wait_until(lambda: stored_mib() == 0, 200, "its parts to be removed", every=1)
