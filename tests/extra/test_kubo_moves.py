"""A Kubo moves in, and uses the cluster for remote pins and mutable files. ASTERISM_KUBO names Kubo's program."""

import json
import os
import random
import subprocess

import pytest

from cluster import command
from test_kubo_peers import running_kubo

from ipfs import Ipfs

pytestmark = pytest.mark.extra(seconds=220)

# The steps of the tutorial on mutable files. {} is the CID of a file.
TUTORIAL = ["mkdir /some", "mkdir -p /some/other/stuff", "cp /ipfs/{} /some/success.txt", "ls /some", "ls -l /some",
            "stat /some", "mv /some/success.txt /some/other/", "read /some/other/success.txt", "stat /some/other",
            "cp /some/other /copy", "mkdir /some", "rm /copy", "read /missing", "rm -r /some/other/stuff", "ls /", "stat /",
            "flush /", "write --create /note", "read --offset 1 /note", "write --truncate /note", "ls /note",
            "rm -r /some /copy /note", "stat --hash /"]


@pytest.fixture
def kubo(tmp_path):
    """Runs Kubo's command."""
    def run(*arguments, given=b"", check=True):
        done = subprocess.run([os.environ["ASTERISM_KUBO"], *map(str, arguments)], input=given, capture_output=True, timeout=120,
                              env={**os.environ, "IPFS_PATH": str(tmp_path / "kubo")})
        assert done.returncode == 0 or not check, done
        return done.stdout.decode().strip() if done.returncode == 0 else "refused"

    with running_kubo(tmp_path / "kubo"):
        yield run


def test_the_tutorial_of_mutable_files(cluster, kubo):
    api = Ipfs.of(cluster).api
    cid = kubo("add", "-Q", given=b"You did it!")
    assert kubo("--api", api, "add", "-Q", given=b"You did it!") == cid
    for step in TUTORIAL:
        arguments = ["files", *step.format(cid).split()]
        assert kubo("--api", api, *arguments, given=b"note", check=False) == kubo(*arguments, given=b"note", check=False), step


def test_remote_pins(cluster, kubo):
    ours, content = Ipfs.of(cluster, 1), random.Random(1).randbytes(1_000_000)
    cid = kubo("add", "-Q", given=content)
    kubo("pin", "remote", "service", "add", "cluster", f"http://{ours.host}:{ours.port}", "any")
    assert "pinned" in kubo("pin", "remote", "add", "--service=cluster", "--name=site", cid)
    assert kubo("pin", "remote", "ls", "--service=cluster").split() == [cid, "pinned", "site"]
    assert kubo("pin", "remote", "service", "ls", "--stat").endswith("0/0/1/0")
    assert cid in ours.pins() and ours.cat(cid, offline=True) == content
    kubo("pin", "remote", "rm", "--service=cluster", "--name=site")
    assert cid not in ours.pins()


def test_a_kubo_moves_in(cluster, kubo, tmp_path):
    large = random.Random(2).randbytes(3_000_000)
    pinned = kubo("add", "-Q", "--pin-name=large", "--hash=blake2b-256", given=large)
    direct = kubo("add", "-Q", "--pin=false", given=b"direct")
    kubo("pin", "add", "--recursive=false", direct)
    empty = kubo("add", "-Q", "--cid-version=1", given=b"")
    kubo("files", "write", "--create", "--parents", "/docs/note", given=b"mutable")
    blog, own = kubo("key", "gen", "blog"), kubo("id", "-f", "<id>")
    page = kubo("add", "-Q", "--pin=false", given=b"page")
    for key, cid in ("blog", pinned), ("blog", page), ("self", direct):
        kubo("name", "publish", "--allow-offline", f"--key={key}", cid)
    for keys in 2, 0:
        done = command("ipfs", "import-kubo", tmp_path / "kubo", "--json", "--data", cluster.data, timeout=300)
        assert done.returncode == 0, done
        assert (json.loads(done.stdout)["Keys"], json.loads(done.stdout)["LeftOut"]) == (keys, [])
        assert command("ipfs", "gc", "--data", cluster.data).returncode == 0
    ours = Ipfs.of(cluster, 2)
    assert ours.cat(empty, offline=True) == b""
    assert ours.call("pin/ls", pinned, names=True)["Keys"][pinned]["Name"] == "large" and direct in ours.pins("direct")
    assert ours.raw("files/read", "/docs/note") == b"mutable"
    assert [ours.cat(path, offline=True) for path in (pinned, f"/ipns/{blog}", f"/ipns/{own}")] == [large, b"page", b"direct"]
    assert ours.call("name/publish", pinned, key="blog")["Name"] == blog
    (tmp_path / "record").write_bytes(subprocess.check_output(
        [os.environ["ASTERISM_KUBO"], "--api", ours.api, "routing", "get", f"/ipns/{blog}"], env={"HOME": str(tmp_path)}))
    record = json.loads(kubo("name", "inspect", "--enc=json", f"--verify={blog}", tmp_path / "record"))
    assert record["Validation"]["Valid"] and record["Entry"]["Value"] == f"/ipfs/{pinned}" and record["Entry"]["Sequence"] > 2
