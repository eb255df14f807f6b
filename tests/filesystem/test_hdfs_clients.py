"""Clients of HDFS's own protocol against files in memory (hdfs_in_memory.cc)."""

import contextlib
import os
import pathlib
import subprocess

import pytest

from cluster import ROOT
from hdfs_clients import hadoop, hdfs_cli, rclone

pytestmark = pytest.mark.extra(seconds=150)

BUILD = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release"))
TARGET = "filesystem_hdfs_in_memory"
LARGE_BYTES = 3_000_001  # three blocks, the last of which ends within a chunk


@contextlib.contextmanager
def serve(*arguments):
    subprocess.run(["cmake", "--build", BUILD, "--target", TARGET], check=True, capture_output=True)
    server = subprocess.Popen([BUILD / "src/services/files" / TARGET, *arguments], stdout=subprocess.PIPE, text=True)
    try:
        yield server.stdout.readline().strip()
    finally:
        server.terminate()
        assert server.wait(10) == 0


@pytest.fixture(scope="module")
def address():
    with serve() as served:
        yield served


@pytest.fixture
def files(tmp_path):
    """A folder with files of several sizes."""
    folder = tmp_path / "files"
    (folder / "inner").mkdir(parents=True)
    (folder / "large").write_bytes(os.urandom(LARGE_BYTES))
    (folder / "small").write_bytes(b"hello\n")
    (folder / "empty").write_bytes(b"")
    for k in range(250):  # more than one page of a listing
        (folder / "inner" / f"{k}").write_text(f"{k}")
    return folder


def test_hdfs_cli(address, files, tmp_path):
    hdfs = hdfs_cli(address)
    hdfs("mkdir", "-p", "/cli/a/b")
    for name in ("large", "small", "empty"):
        hdfs("put", files / name, f"/cli/{name}")
        hdfs("get", f"/cli/{name}", tmp_path / name)
        assert (tmp_path / name).read_bytes() == (files / name).read_bytes()
    assert hdfs("ls", "/cli").split() == ["a", "empty", "large", "small"]
    assert " ada " in hdfs("ls", "-l", "/cli/small")
    assert hdfs("tail", "-c", "4", "/cli/small") == "llo\n"
    hdfs("put", files / "large", "/cli/again")
    sums = [line.split()[0] for line in hdfs("checksum", "/cli/large", "/cli/again", "/cli/small").splitlines()]
    assert sums[0] == sums[1] != sums[2]
    hdfs("mv", "/cli/large", "/cli/a/b/moved")
    assert "does not exist" in hdfs("mv", "/cli/large", "/cli/other", fails=True)
    assert "is a directory" in hdfs("rm", "/cli/a", fails=True)
    hdfs("rm", "-r", "/cli/a")
    hdfs("truncate", "2", "/cli/small")
    assert hdfs("cat", "/cli/small") == "he"


def test_rclone(address, files, tmp_path):
    sync = rclone(address, tmp_path)
    sync("copy", files, "files:/rclone")
    sync("check", "--download", files, "files:/rclone")
    sync("copy", "files:/rclone", tmp_path / "back")
    assert (tmp_path / "back" / "large").read_bytes() == (files / "large").read_bytes()
    assert len(sync("lsf", "files:/rclone/inner").split()) == 250
    (files / "small").unlink()
    sync("sync", files, "files:/rclone")
    assert "small" not in sync("lsf", "files:/rclone")


def write_token(path, service):
    """Hadoop's file of credentials with a token for `service`: whoever holds one negotiates."""
    def sized(text):
        return bytes([len(text)]) + text.encode()

    token = sized("") + sized("secret") + sized("HDFS_DELEGATION_TOKEN") + sized(service)
    path.write_bytes(b"HDTS\0\1" + sized(service) + token + b"\0")


def test_java(address, files, tmp_path):
    java = hadoop(address, tmp_path, HADOOP_USER_NAME="ada")
    java("-mkdir", "-p", "/java/a")
    java("-put", files / "large", files / "small", files / "empty", "/java")
    java("-get", "/java/large", tmp_path / "large")
    assert (tmp_path / "large").read_bytes() == (files / "large").read_bytes()
    assert "Found 4 items" in java("-ls", "/java")
    java("-appendToFile", files / "small", "/java/small")
    assert java("-cat", "/java/small") == "hello\nhello\n"
    java("-setfattr", "-n", "user.colour", "-v", "blue", "/java/small")
    assert 'user.colour="blue"' in java("-getfattr", "-d", "/java/small")
    assert "512CRC32C" in java("-checksum", "/java/large")
    java("-mv", "/java/large", "/java/a/moved")
    assert "No such file" in java("-cat", "/java/large", fails=True)
    write_token(tmp_path / "tokens", address)
    holder = hadoop(address, tmp_path, HADOOP_TOKEN_FILE_LOCATION=str(tmp_path / "tokens"))
    holder("-rm", "-r", "-skipTrash", "/java")
    assert "No such file" in java("-ls", "/java", fails=True)


def test_java_goes_on_when_a_datanode_dies(files, tmp_path):
    with serve("4") as address:
        java = hadoop(address, tmp_path)
        java("-put", files / "large", "/large")
        java("-get", "/large", tmp_path / "large")
    assert (tmp_path / "large").read_bytes() == (files / "large").read_bytes()
