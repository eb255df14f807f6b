"""Clients of S3, each with its own keys and endpoint: boto3, the command `aws`, and rclone."""

import contextlib
import os

import boto3
import botocore.config

from aws import ENVIRONMENT
from cluster import Cluster, command
from hdfs_clients import Client

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
PASSWORD = "long enough"
MIB = 1 << 20


class Endpoint:
    """One node, as one user reaches it."""

    def __init__(self, cluster, node=0, key=("any", "any"), port="s3"):
        authority = cluster.data / "ca.pem"
        self.authority = str(authority) if "--tls" in cluster.options else None
        self.host = f"{cluster.nodes[node]['address']}:{cluster.nodes[node][port]}"
        self.url = f"http{'s' * bool(self.authority)}://{self.host}"
        self.key = key
        self.environment = {**ENVIRONMENT, "AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1],
                            "AWS_DEFAULT_REGION": "us-east-1", "AWS_ENDPOINT_URL": self.url,
                            "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull}

    def boto(self, attempts=1, **config):
        config = botocore.config.Config(retries={"total_max_attempts": attempts, "mode": "standard"}, **config)
        return boto3.client("s3", endpoint_url=self.url, region_name="us-east-1", aws_access_key_id=self.key[0],
                            aws_secret_access_key=self.key[1], config=config, verify=self.authority)

    def aws(self, program="aws"):
        trust = ["--ca-bundle", self.authority] if self.authority else []
        return Client(program, [program, "--endpoint-url", self.url, *trust], self.environment)

    def rclone(self, folder):
        """Its remote is called "s3:"."""
        trust = ["--ca-cert", self.authority] if self.authority else []
        remote = {"TYPE": "s3", "PROVIDER": "Other", "ENDPOINT": self.url, "ACCESS_KEY_ID": self.key[0],
                  "SECRET_ACCESS_KEY": self.key[1]}
        client = Client("rclone", ["rclone", "--config", folder / "none", *trust],
                        {**self.environment, **{f"RCLONE_CONFIG_S3_{name}": value for name, value in remote.items()}})
        client.environment.pop("AWS_CA_BUNDLE", None)  # its SDK fails with one
        return client


@contextlib.contextmanager
def guarded_cluster(folder, roles=(), **options):
    """One node with logins, whose roles have all grants on /buckets. Its function `endpoint(role)` signs as that role."""
    password = folder / "password"
    password.write_text(PASSWORD)
    with Cluster(folder / "data", **{"nodes": 1, **options}, authentication=True, admin_password_file=password) as cluster:
        if roles:
            statements = "; ".join(f"CREATE ROLE {role} WITH LOGIN = true AND PASSWORD = '{PASSWORD}'; "
                                   f"GRANT ALL ON FILE '/buckets' TO {role}" for role in roles)
            done = command("cql", "-e", statements, "--user", "admin", "--password-file", password, "--data", cluster.data)
            assert done.returncode == 0, done.stderr
        cluster.endpoint = lambda role, **more: Endpoint(cluster, key=access_key(cluster, role), **more)
        yield cluster


def fs(cluster, action, *arguments):
    done = command("fs", action, "--data", cluster.data, *arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout


def set_secret(cluster, node, secret):
    """Gives the node this s3_encryption_secret for its next start, or none."""
    settings = cluster.data / f"n{node + 1}/node.toml"
    lines = [line for line in settings.read_text().splitlines(keepends=True) if not line.startswith("s3_encryption_secret")]
    settings.write_text(f's3_encryption_secret = "{secret}"\n' * bool(secret) + "".join(lines))


def access_key(cluster, role):
    lines = fs(cluster, "access-key", role).splitlines()
    return tuple(line.partition("=")[2] for line in lines)


def content(s3, bucket, key, **more):
    return s3.get_object(Bucket=bucket, Key=key, **more)["Body"].read()


def keys(s3, bucket, **more):
    """Of all pages, with the common prefixes."""
    found = []
    for page in s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, **more):
        found += sorted([each["Key"] for each in page.get("Contents", [])] +
                        [each["Prefix"] for each in page.get("CommonPrefixes", [])], key=str.encode)
    return found


def versions(s3, bucket, **more):
    """Pairs of key and version, with the delete markers. Those of a key are in order only within a page of one."""
    found = []
    for page in s3.get_paginator("list_object_versions").paginate(Bucket=bucket, **more):
        listed = page.get("DeleteMarkers", []) + page.get("Versions", [])
        found += [(each["Key"], each["VersionId"]) for each in sorted(listed, key=lambda each: each["Key"].encode())]
    return found
