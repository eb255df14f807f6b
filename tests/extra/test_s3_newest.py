"""Today's clients of S3, unmodified, over HTTP and TLS, while another node is killed. Opt-in:

  ASTERISM_S3_PYTHON  a Python with the newest boto3, pyarrow, deltalake and s3fs
  ASTERISM_AWS        the newest command `aws`
  ASTERISM_MC         MinIO's command `mc`
  ASTERISM_S3FS       the program `s3fs` (apt install s3fs), which mounts a bucket; it needs root
  ASTERISM_S3A_JARS   a folder with the jars of s3a/pom.xml: mvn dependency:copy-dependencies -DoutputDirectory=…
"""

import concurrent.futures
import os
import pathlib

import pytest

from cluster import wait_until
from hdfs_clients import Client, java
from s3 import MIB, content, guarded_cluster, keys

pytestmark = pytest.mark.extra(seconds=450)

PROGRAMS = pathlib.Path(__file__).with_name("s3_programs.py")


def named(variable):
    if variable not in os.environ:
        pytest.skip(f"{variable} is not set")
    return os.environ[variable]


@pytest.fixture(scope="module", params=[{}, {"tls": True}], ids=["http", "tls"])
def guarded(tmp_path_factory, request):
    with guarded_cluster(tmp_path_factory.mktemp("guarded"), nodes=3, **request.param) as running:
        running.kills = 0
        yield running


@pytest.fixture
def endpoint(guarded):
    return guarded.endpoint("admin")


@pytest.fixture
def large(tmp_path):
    (tmp_path / "large").write_bytes(os.urandom(17 * MIB))
    return tmp_path / "large"


def through_a_kill(cluster, bucket, work):
    """A node that the client does not use dies when the bucket has its first key or upload."""
    s3 = cluster.endpoint("admin").boto(attempts=5)
    s3.create_bucket(Bucket=bucket)
    cluster.kills += 1
    victim = 1 + cluster.kills % 2
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(work)
        wait_until(lambda: done.done() or keys(s3, bucket) or s3.list_multipart_uploads(Bucket=bucket).get("Uploads"), 120,
                   "the client to begin", every=0.1)
        cluster.kill(victim)
        try:
            done.result()
        finally:
            cluster.start(victim)


@pytest.mark.parametrize("library", ["boto3", "pyarrow", "deltalake", "s3fs"])
def test_libraries_of_python(guarded, endpoint, library):
    python = named("ASTERISM_S3_PYTHON")
    trust = {name: endpoint.authority for name in ("AWS_CA_BUNDLE", "SSL_CERT_FILE") if endpoint.authority}
    through_a_kill(guarded, library, lambda: Client(python, [python, PROGRAMS], {**endpoint.environment, **trust})(library))


def test_the_aws_command(guarded, endpoint, large, tmp_path):
    aws = endpoint.aws(named("ASTERISM_AWS"))

    def work():
        aws("s3", "cp", large, "s3://aws/a")
        aws("s3", "cp", "s3://aws/a", "s3://aws/d/b")
        aws("s3", "cp", "s3://aws/d/b", tmp_path / "back", "--checksum-mode", "ENABLED")
        assert "ChecksumCRC64NVME" in aws("s3api", "head-object", "--bucket", "aws", "--key", "a", "--checksum-mode", "ENABLED")
        aws("s3", "rb", "--force", "s3://aws")

    through_a_kill(guarded, "aws", work)
    assert (tmp_path / "back").read_bytes() == large.read_bytes()


def test_minios_command(guarded, endpoint, large, tmp_path):
    program = named("ASTERISM_MC")
    mc = Client(program, [program, "--config-dir", tmp_path / "mc"],
                {"MC_UPDATE": "off", "SSL_CERT_FILE": endpoint.authority or ""})

    def work():
        mc("alias", "set", "--api", "S3v4", "here", endpoint.url, *endpoint.key)
        mc("cp", large, "here/minio/d/a")
        mc("cp", "here/minio/d/a", tmp_path / "back")
        mc("anonymous", "set", "download", "here/minio")
        assert "download" in mc("anonymous", "get", "here/minio")
        mc("rb", "--force", "here/minio")

    through_a_kill(guarded, "minio", work)
    assert (tmp_path / "back").read_bytes() == large.read_bytes()


# The mount ends with its namespace and its process.
MOUNTED = """
set -e
"$1" mounted "$2/mount" -f -o url="$AWS_ENDPOINT_URL",use_path_request_style,endpoint=us-east-1 & trap "kill $!" EXIT
timeout 30 sh -c 'until mountpoint -q "$0"; do sleep 0.1; done' "$2/mount"
cd "$2/mount"
mkdir d && cp ../large d/a && chmod 600 d/a && mv d moved && echo more > moved/b && rm moved/b
cmp ../large moved/a && stat -c %a moved/a && ls moved
"""


def test_a_mounted_bucket(guarded, endpoint, large, tmp_path):
    (tmp_path / "mount").mkdir()
    environment = {**endpoint.environment, "AWSACCESSKEYID": endpoint.key[0], "AWSSECRETACCESSKEY": endpoint.key[1],
                   **({"CURL_CA_BUNDLE": endpoint.authority} if endpoint.authority else {})}
    shell = Client("unshare", ["unshare", "-m", "sh", "-c", MOUNTED, "sh", named("ASTERISM_S3FS"), tmp_path], environment)
    printed = []
    through_a_kill(guarded, "mounted", lambda: printed.extend(shell().split()))
    assert printed[printed.index("600"):][:2] == ["600", "a"]
    assert keys(endpoint.boto(), "mounted") == ["moved/", "moved/a"]


def test_hadoops_connector(guarded, endpoint, large, tmp_path):
    command = java(tmp_path, named("ASTERISM_S3A_JARS"))
    if endpoint.authority:
        Client("keytool", ["keytool"])("-importcert", "-noprompt", "-file", endpoint.authority, "-keystore", tmp_path / "trust",
                                       "-storepass", "changeit")
        command += [f"-Djavax.net.ssl.trustStore={tmp_path / 'trust'}", "-Djavax.net.ssl.trustStorePassword=changeit"]
    settings = {"endpoint": endpoint.url, "endpoint.region": "us-east-1", "path.style.access": "true", "multipart.size": "8M",
                "access.key": endpoint.key[0], "secret.key": endpoint.key[1], "buffer.dir": tmp_path,
                "aws.credentials.provider": "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider"}
    dfs = Client("java", [*command, "-XX:TieredStopAtLevel=1", "org.apache.hadoop.fs.FsShell",
                          *(f"-Dfs.s3a.{name}={value}" for name, value in settings.items())], endpoint.environment)
    (tmp_path / "folder" / "empty").mkdir(parents=True)
    body = large.rename(tmp_path / "folder" / "large").read_bytes()

    def work():
        dfs("-put", tmp_path / "folder", "s3a://s3a/first")
        dfs("-mv", "s3a://s3a/first", "s3a://s3a/moved")
        dfs("-get", "s3a://s3a/moved/large", tmp_path / "back")

    through_a_kill(guarded, "s3a", work)
    s3 = endpoint.boto()
    assert (tmp_path / "back").read_bytes() == content(s3, "s3a", "moved/large") == body
    assert {"moved/empty/", "moved/large"} <= set(keys(s3, "s3a")) and keys(s3, "s3a", Delimiter="/") == ["moved/"]
