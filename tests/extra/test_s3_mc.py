"""Setup scripts that were written for MinIO, run by its client. Opt-in: ASTERISM_MC names `mc`."""

import json
import os

import pytest
import requests

import shop
from aws import code_of
from cluster import OTHER_PORT_OFFSET, Cluster
from hdfs_clients import Client
from s3 import Endpoint, access_key, content, fs, guarded_cluster

pytestmark = pytest.mark.extra(seconds=450)


@pytest.fixture(autouse=True)
def program():
    if "ASTERISM_MC" not in os.environ:
        pytest.skip("ASTERISM_MC is not set")


def mc_of(endpoint, folder):
    """Its only alias is "here"."""
    folder.mkdir(exist_ok=True)
    (folder / "config.json").write_text(json.dumps({"version": "10", "aliases": {}}))
    path = os.environ["ASTERISM_MC"]
    mc = Client(path, [path, "--config-dir", folder], endpoint.environment)
    mc("alias", "set", "here", endpoint.url, *endpoint.key)
    return mc


def run_usual_script(mc):
    mc("mb", "--ignore-existing", "here/uploads")
    mc("anonymous", "set", "download", "here/uploads/public")
    mc("admin", "user", "add", "here", "app", "a-chosen-secret")
    mc("admin", "policy", "attach", "here", "readwrite", "--user", "app")


def test_a_script_runs_without_logins(tmp_path):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
        run_usual_script(mc_of(Endpoint(cluster, key=("minioadmin", "minioadmin")), tmp_path / "mc"))
        Endpoint(cluster, key=("app", "a-chosen-secret")).boto().put_object(Bucket="uploads", Key="k")


def test_users_get_their_secrets_and_policies(tmp_path):
    with guarded_cluster(tmp_path) as cluster:
        admin = cluster.endpoint("admin")
        mc = mc_of(admin, tmp_path / "mc")
        for _ in range(2):
            run_usual_script(mc)
        app = Endpoint(cluster, key=("app", "a-chosen-secret"))
        s3 = app.boto()
        for key in "public/a", "private/a":
            s3.put_object(Bucket="uploads", Key=key, Body=b"x")
        assert [requests.get(f"{app.url}/uploads/{key}").status_code for key in ("public/a", "private/a")] == [200, 403]
        assert [each["Name"] for each in s3.list_buckets()["Buckets"]] == ["uploads"] and access_key(cluster, "app") == app.key
        mc_of(app, tmp_path / "own")("admin", "user", "add", "here", "admin", "taken-over", fails=True)
        fs(cluster, "mkdir", "--user", "root", "/secrets")
        fs(cluster, "bucket", "declared", "/secrets")
        assert code_of(s3.put_object, Bucket="declared", Key="k") == "AccessDenied"

        def create_policy(effect, **more):
            (tmp_path / "policy").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
                {"Sid": "x" * 2000, "Effect": effect, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::uploads/private/*"}]}))
            mc("admin", "policy", "create", "here", "reader", tmp_path / "policy", **more)

        create_policy("Deny", fails=True)
        create_policy("Allow")
        s3.create_bucket(Bucket="builds")
        s3.put_object(Bucket="builds", Key="a")
        mc("admin", "policy", "detach", "here", "readwrite", "--user", "app")
        assert code_of(s3.delete_object, Bucket="builds", Key="a") == "AccessDenied", "its own bucket"
        assert code_of(s3.get_object, Bucket="uploads", Key="private/a") == "AccessDenied"
        mc("admin", "policy", "attach", "here", "missing", "--user", "app", fails=True)
        mc("admin", "policy", "attach", "here", "reader", "--user", "app")
        assert code_of(s3.put_object, Bucket="uploads", Key="private/a") == "AccessDenied"
        assert code_of(s3.create_bucket, Bucket="own") == "AccessDenied"

        shop.run(cluster, "backup", tmp_path / "backup")
        mc("admin", "policy", "remove", "here", "reader")
        mc("admin", "user", "remove", "here", "app")
        assert code_of(s3.get_object, Bucket="uploads", Key="public/a") == "SignatureDoesNotMatch"
        shop.run(cluster, "restore", tmp_path / "backup", "--replace")
        assert content(s3, "uploads", "private/a") == b"x"


def test_its_commands_for_versions_and_locks_work(tmp_path):
    with guarded_cluster(tmp_path) as cluster:
        mc = mc_of(cluster.endpoint("admin"), tmp_path / "mc")
        mc("mb", "--with-lock", "here/vault")
        mc("retention", "set", "--default", "governance", "1d", "here/vault")
        mc("ilm", "rule", "add", "--noncurrent-expire-days", "30", "--expire-delete-marker", "here/vault")
        for text in "one", "two":
            (tmp_path / "f").write_text(text)
            mc("cp", tmp_path / "f", "here/vault/f")
        mc("legalhold", "set", "here/vault/f")
        mc("rm", "here/vault/f")
        mc("undo", "here/vault/f")
        assert mc("cat", "here/vault/f") == "two" and len(mc("ls", "--versions", "here/vault").splitlines()) == 2
        mc("rb", "--force", "here/vault", fails=True)
