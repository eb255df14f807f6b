"""The files of others, the root directory, new buckets and wallets are closed to roles without a grant."""

import pytest
import requests

from aws import code_of
from cluster import Cluster, command
from emergency import must
from s3 import Endpoint, access_key

PASSWORD = "lovelace-1815"


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    folder = tmp_path_factory.mktemp("strict")
    (folder / "password").write_text(PASSWORD + "\n")
    with Cluster(folder / "data", 1, authentication=True, admin_password_file=folder / "password") as cluster:
        for name in "ada", "grace":
            user(cluster, "add", name, "--password-file", folder / "password")
        yield cluster


def user(cluster, *words):
    must(cluster, "user", *words, "--login-file", cluster.data.parent / "password")


def webhdfs(cluster, name, method, path, operation, **parameters):
    """The status."""
    return requests.request(method, f"http://127.0.0.1:{cluster.nodes[0]['webhdfs']}/webhdfs/v1{path}", auth=(name, PASSWORD),
                            params={"op": operation, **parameters}, timeout=30).status_code


def may_read(cluster, name, path):
    return {200: True, 403: False}[webhdfs(cluster, name, "GET", path, "OPEN")]


def may_list(cluster, name, path):
    return {200: True, 403: False}[webhdfs(cluster, name, "GET", path, "LISTSTATUS")]


def may_create(cluster, name, path, **parameters):
    return {201: True, 403: False}[webhdfs(cluster, name, "PUT", path, "CREATE", data="true", **parameters)]


def test_files(guarded):
    user(guarded, "grant", "ada", "modify", "--on", "file /at-the-root")
    for path in "/user/ada/letter", "/user/ada/open/note", "/user/ada/open-not/note", "/at-the-root":
        assert may_create(guarded, "ada", path)
    assert may_create(guarded, "ada", "/user/ada/open/secret", permission=600)
    assert "roles always need grants" in command("settings", "strict_access", "off", "--data", guarded.data).stderr
    assert not may_read(guarded, "grace", "/user/ada/letter") and not may_read(guarded, "grace", "/at-the-root")
    assert not may_list(guarded, "grace", "/user/ada") and not may_create(guarded, "grace", "/hers")
    assert may_read(guarded, "ada", "/user/ada/letter") and may_read(guarded, "admin", "/user/ada/letter")
    assert may_list(guarded, "grace", "/") and may_create(guarded, "grace", "/user/grace/own")
    assert may_create(guarded, "grace", "/tmp/own") and not may_read(guarded, "ada", "/tmp/own")

    user(guarded, "grant", "grace", "select", "--on", "file /user/ada//open/")
    assert may_list(guarded, "grace", "/user/ada/open") and may_read(guarded, "grace", "/user/ada/open/note")
    assert not may_read(guarded, "grace", "/user/ada/open/secret"), "the mode still counts"
    assert not may_read(guarded, "grace", "/user/ada/open-not/note")
    user(guarded, "grant", "grace", "modify", "--on", "file /hers")
    assert may_create(guarded, "grace", "/hers")
    assert webhdfs(guarded, "grace", "PUT", "/hers", "RENAME", destination="/other", renameoptions="NONE") == 403
    assert webhdfs(guarded, "grace", "PUT", "/hers", "RENAME", destination="/user/grace/hers", renameoptions="NONE") == 200
    assert webhdfs(guarded, "grace", "PUT", "/user/grace/hers", "RENAME", destination="/other", renameoptions="NONE") == 403
    assert webhdfs(guarded, "grace", "PUT", "/user/grace/hers", "RENAME", destination="/hers", renameoptions="NONE") == 200
    user(guarded, "grant", "grace", "select", "--on", "all files")
    assert may_read(guarded, "grace", "/user/ada/letter")


def test_buckets_and_their_locks(guarded):
    s3 = Endpoint(guarded, key=access_key(guarded, "grace")).boto()
    Endpoint(guarded, key=access_key(guarded, "admin")).boto().create_bucket(Bucket="first")
    assert code_of(s3.create_bucket, Bucket="grace-one", ObjectLockEnabledForBucket=True) == "AccessDenied"
    assert webhdfs(guarded, "grace", "PUT", "/buckets/grace-two", "MKDIRS") == 200
    s3.put_bucket_versioning(Bucket="grace-two", VersioningConfiguration={"Status": "Enabled"})
    locks = {"Bucket": "grace-two", "ObjectLockConfiguration": {"ObjectLockEnabled": "Enabled"}}
    assert code_of(s3.put_object_lock_configuration, **locks) == "AccessDenied"
    user(guarded, "grant", "grace", "modify", "--on", "file /buckets/grace-*")
    s3.create_bucket(Bucket="grace-one", ObjectLockEnabledForBucket=True)
    s3.put_object_lock_configuration(**locks)
    assert code_of(s3.create_bucket, Bucket="other") == "AccessDenied"


def bitcoin(cluster, name, method, *parameters, path="/"):
    return requests.post(f"http://127.0.0.1:{cluster.nodes[0]['bitcoin']}{path}", auth=(name, PASSWORD), timeout=30,
                         json={"id": 1, "method": method, "params": parameters}).json()


def test_wallets(guarded):
    def is_refused(method, *parameters, **options):
        error = bitcoin(guarded, "grace", method, *parameters, **options)["error"]
        return error is not None and "needs the permission" in error["message"]

    user(guarded, "grant", "ada", "select", "modify", "--on", "wallet till")
    assert bitcoin(guarded, "ada", "createwallet", "till")["error"] is None
    address = bitcoin(guarded, "ada", "getnewaddress")["result"]
    assert is_refused("generatetoaddress", 101, address)
    bitcoin(guarded, "admin", "generatetoaddress", 101, address)

    spending = [("sendtoaddress", address, 1), ("listdescriptors", True), ("signmessage", address, "x"), ("getnewaddress",)]
    assert all(is_refused(*call, path=path) for call in [*spending, ("getbalance",)] for path in ("/", "/wallet/till"))
    assert is_refused("unloadwallet", "till") and is_refused("createwallet", "other")
    user(guarded, "grant", "grace", "select", "--on", "wallet till")
    assert bitcoin(guarded, "grace", "getbalance")["result"] == 50
    assert all(is_refused(*call) for call in spending)
    user(guarded, "grant", "grace", "modify", "--on", "wallet till")
    assert bitcoin(guarded, "grace", "sendtoaddress", address, 1)["error"] is None
    assert is_refused("unloadwallet", "other", path="/wallet/till")
    assert "refused CALL listdescriptors ON WALLET till" in must(guarded, "audit", "--grep", "grace")
