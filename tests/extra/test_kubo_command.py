"""Kubo's command `ipfs --api` against a cluster and against Kubo itself: both must print the same. ASTERISM_KUBO names
Kubo's program."""

import contextlib
import os
import random
import subprocess
import sys

import pytest

from cluster import OTHER_PORT_OFFSET, ROOT, Cluster, wait_until

sys.path.insert(0, str(ROOT / "tests" / "content"))
from ipfs import Ipfs, Symlink  # noqa: E402

pytestmark = pytest.mark.extra(seconds=220)

PROFILES = ["unixfs-v0-2015", "unixfs-v1-2025"]


class Command:
    def __init__(self, repository, api=None):
        self.program = os.environ.get("ASTERISM_KUBO") or pytest.skip("ASTERISM_KUBO is not set")
        self.environment = {**os.environ, "IPFS_PATH": str(repository), "IPFS_TELEMETRY": "off"}
        self.options = ["--api", api] if api else []

    def run(self, *arguments, stdin=b"", cwd=None):
        return subprocess.run([self.program, *self.options, *map(str, arguments)], input=stdin, capture_output=True,
                              env=self.environment, cwd=cwd, timeout=80)

    def __call__(self, *arguments, **more):
        done = self.run(*arguments, **more)
        assert done.returncode == 0, done.stderr
        return done.stdout.decode().strip()


@contextlib.contextmanager
def running_kubo(repository, profile):
    kubo = Command(repository)
    kubo("init", "--empty-repo", f"--profile=test,{profile}" if profile != PROFILES[0] else "--profile=test")
    with subprocess.Popen([kubo.program, "daemon"], env=kubo.environment, stdout=subprocess.DEVNULL) as daemon:
        try:
            wait_until((repository / "api").exists, 30, "Kubo")
            yield kubo
        finally:
            daemon.kill()


@pytest.fixture(scope="module")
def kubo(tmp_path_factory):
    with running_kubo(tmp_path_factory.mktemp("kubo"), PROFILES[0]) as running:
        yield running


@pytest.fixture(scope="module")
def ours(cluster, tmp_path_factory):
    node = cluster.nodes[0]
    return Command(tmp_path_factory.mktemp("no_repository"), f"/ip4/{node['address']}/tcp/{node['ipfs_api']}")


@pytest.fixture(scope="module")
def same(kubo, ours):
    """Runs a command at both, and returns its output. Of errors, `words` is what both must say; otherwise they say the same."""
    def compare(*arguments, fails=False, words=None, **more):
        expected, got = kubo.run(*arguments, **more), ours.run(*arguments, **more)
        said = arguments, expected.stderr[-300:], got.stderr[-300:]
        assert (expected.returncode != 0, got.returncode != 0) == (fails, fails), said
        assert got.stdout.splitlines() == expected.stdout.splitlines(), arguments
        if words:
            assert words.encode() in expected.stderr and words.encode() in got.stderr, said
        elif fails:
            assert got.stderr.partition(b"Error")[2] == expected.stderr.partition(b"Error")[2], arguments
        return expected.stdout.decode(errors="replace").strip()
    return compare


def make_tree(folder, rng, depth=0):
    folder.mkdir()
    for i in range(rng.randrange(0 if depth else 6, 9)):
        path = folder / (rng.choice(["a", "b c", "ü+%41", "名前", 'q"\\', "Z" * 120]) + str(i))
        kind = rng.random()
        if kind < 0.3 and depth < 3:
            make_tree(path, rng, depth + 1)
        elif kind < 0.4:
            path.symlink_to(rng.choice(["a0", "../elsewhere"]))
        else:
            path.write_bytes(rng.randbytes(rng.choice([0, 1, 30, 5000, 262_144, 262_145, 1_048_577])))
            path.chmod(rng.choice([0o644, 0o600, 0o4755]))


def parts_of(folder):
    def content_of(path):
        return Symlink(os.readlink(path)) if path.is_symlink() else None if path.is_dir() else path.read_bytes()
    return {str(path.relative_to(folder)): content_of(path) for path in sorted(folder.rglob("*"))}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site") / "site"
    make_tree(folder, random.Random(1))
    (folder / "docs" / "empty").mkdir(parents=True)
    (folder / "docs" / "large").write_bytes(random.Random(2).randbytes(700_000))
    (folder / "docs" / "link").symlink_to("large")
    (folder / "hello").write_text("hello world\n")
    return folder


@pytest.mark.parametrize("profile", PROFILES)
def test_random_trees_have_the_cids_of_kubo(cluster, ours, tmp_path, profile):
    """The command cannot name a profile, so the tree is uploaded without it too."""
    with running_kubo(tmp_path / "kubo", profile) as kubo:
        for seed in range(3):
            rng = random.Random(seed)
            tree = tmp_path / str(seed)
            make_tree(tree, rng)
            # With these names, the smallest directory is sharded in no profile, the next in the second, the last in both.
            (tree / "wide").mkdir()
            for i in range([1000, 1100, 2500][seed]):
                (tree / "wide" / f"{i:0200}").write_bytes(rng.randbytes(rng.randrange(20)))
            expected = kubo("add", "-rQ", "--only-hash", tree)
            if profile == PROFILES[0]:
                assert ours("add", "-rQ", tree) == expected
            assert Ipfs.of(cluster, 1).add_tree(parts_of(tree), profile=profile) == expected
            ours("get", expected, "-o", tmp_path / f"copy{seed}")
            assert parts_of(tmp_path / f"copy{seed}") == parts_of(tree)


@pytest.mark.parametrize("options", [
    "", "-w", "--cid-version=1", "--raw-leaves", "--cid-version=1 --raw-leaves=false", "--hash=sha2-512", "--hash=sha3-256",
    "--chunker=size-1000 --max-file-links=3", "--inline", "--inline --inline-limit=100 --cid-version=1", "--empty-dirs=false",
    "--max-directory-links=2 --max-hamt-fanout=8", "--preserve-mode --preserve-mtime", "--preserve-mtime -w --cid-version=1",
    "--mode=0640 --mtime=1700000000 --mtime-nsecs=5 -w", "--cid-base=base36", "--silent", "--only-hash -Q"])
def test_add_with_options(same, site, options):
    same("add", "-r", "--pin=false", *options.split(), site, site / "hello")


def test_reading(same, ours, site, tmp_path):
    root = same("add", "-rQ", site)
    dated = same("add", "-rQ", "--preserve-mode", "--preserve-mtime", site)
    raw = same("add", "-rQ", "--cid-version=1", site)
    hello = same("add", "-Q", stdin=b"hello world\n")
    for words in [f"cat {root}/docs/large", f"cat -o 5 -l 20 {hello} {root}/hello {hello}", f"cat {root}/docs/link",
                  f"ls {root}", f"ls -v --size=false --resolve-type=false {root}", f"ls -s {root} {raw}", f"ls -l {dated}",
                  f"ls --enc=json {dated} {raw}/docs", f"ls {root}/docs/large", f"refs {root}", f"refs -r -e {raw}",
                  f"refs -r -u {root} {root}/docs", f"refs -r --max-depth=2 --format=<linkname>:<src> {root}",
                  f"resolve /ipfs/{root}/docs", f"resolve --cid-base=base36 {raw}/docs", f"files stat /ipfs/{root}/docs",
                  f"files stat /ipfs/{dated}/docs/large", f"files stat --enc=json /ipfs/{dated}/docs",
                  f"files stat /ipfs/{raw}/hello", f"files stat /ipfs/{root}/docs/link", f"dag stat {root} {root}/docs",
                  f"dag get {root}", f"dag export {raw}", f"block stat {root}/docs", f"block get {hello}"]:
        same(*words.split())
    same("cat", stdin=f"{hello}\n{root}/hello\n".encode())
    for words in [f"cat {root}", f"cat {root}/absent", "cat nonsense", f"cat -o -1 {hello}", f"get -C {root}",
                  f"refs -e --format=<src> {root}", f"add --cid-version=2 {site}/hello", f"add --chunker=size-0 {site}/hello",
                  f"add --hash=sha2-512 --cid-version=0 {site}/hello", f"add --pin=false --pin-name=x {site}/hello"]:
        same(*words.split(), fails=True, cwd=tmp_path)
    ours("get", "-a", "-C", f"{root}/docs", cwd=tmp_path)
    subprocess.run(["tar", "xf", "docs.tar.gz"], cwd=tmp_path, check=True)
    assert parts_of(tmp_path / "docs") == parts_of(site / "docs")


def test_blocks_and_dags(same, kubo, ours):
    leaf = same("block", "put", stdin=b"leaf")
    for options in ["--mhtype=sha2-512", "--cid-codec=json", "--format=v0", "--format=protobuf", "--format=cbor"]:
        same("block", "put", options, stdin=b"")
    value = b'{"to": {"/": "%s"}, "list": [1, 2.5, {"deep": null}]}' % leaf.encode()
    root = same("dag", "put", stdin=value)
    same("block", "rm", same("dag", "put", "--store-codec=dag-json", "--hash=sha3-512", stdin=value))
    for words in [f"dag get {root}", f"dag get {root}/list/2", f"dag get --output-codec=dag-cbor {root}", f"dag get {leaf}",
                  f"dag resolve {root}/to", f"dag resolve {root}/list/2", f"resolve /ipfs/{root}/list/2", f"dag stat {root}"]:
        same(*words.split())
    car = kubo.run("dag", "export", root).stdout
    same("block", "rm", root, leaf)
    same("block", "rm", "-f", leaf)
    same("--offline", "block", "get", leaf, fails=True, words=f"could not find {leaf}")
    # Kubo would wait for a peer that has the leaf.
    assert f"could not find {leaf}" in ours.run("dag", "import", stdin=car[:-41]).stderr.decode()
    same("dag", "import", "--stats", stdin=car)
    same("block", "put", stdin=bytes((2 << 20) + 1), fails=True, words="produced block is over 2MiB")


def test_pins(same, site):
    old = same("add", "-rQ", "--chunker=size-90000", "--pin-name=old name", site / "docs")
    new = same("add", "-rQ", "--chunker=size-80000", "--pin=false", site / "docs")
    loose = same("add", "-Q", "--pin=false", stdin=b"loose")
    for words in [f"pin ls --names {old}", f"pin ls {old}/large", f"pin add -r=false --name=alone {loose}", "pin ls -t direct",
                  f"pin update {old} {new}", "pin ls --stream --name=old", f"pin add --progress {old}", f"pin rm {old} {loose}",
                  "pin verify"]:
        same(*words.split())
    for words in [f"pin ls {old}", f"pin rm {old}", f"pin rm -r=false {new}", f"pin add -r=false {new}",
                  f"pin update {old} {new}", f"pin ls -t direct {new}"]:
        same(*words.split(), fails=True)


def test_keys_and_records(same, kubo, ours):
    cid = same("add", "-Q", stdin=b"named")
    for one, other in [(kubo, ours), (ours, kubo)]:
        name = one("key", "gen", "first")
        assert one("key", "rename", "first", "second").endswith("renamed to second")
        assert one("name", "publish", "--allow-offline", "--key=second", "--ttl=1m", cid) == f"Published to {name}: /ipfs/{cid}"
        record = one.run("routing", "get", f"/ipns/{name}").stdout
        other("routing", "put", "--allow-offline", f"/ipns/{name}", stdin=record)
        assert same("name", "resolve", name) == f"/ipfs/{cid}"
        assert same("cat", f"/ipns/{name}") == "named"
    same("key", "ls")
    same("key", "gen", "second", fails=True)
    same("key", "rm", "second")
    same("key", "rm", "second", fails=True)


def test_commands_about_the_node(ours):
    own = ours("id", "-f", "<id>")
    assert ours("swarm", "addrs", "local", "--id").endswith(f"/p2p/{own}")
    assert ours("swarm", "peers", "-v") == ""
    assert own in ours("routing", "findprovs", ours("add", "-Q", stdin=b"provided"))
    assert "blocks received: 0" in ours("bitswap", "stat")
    loose = ours("block", "put", stdin=b"garbage")
    assert loose in ours("refs", "local") and f"removed {loose}" in ours("repo", "gc")
    assert "NumObjects" in ours("repo", "stat")


def test_api_auth(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as locked:
        ours = Command(tmp_path / "none", f"/ip4/{locked.nodes[0]['address']}/tcp/{locked.nodes[0]['ipfs_api']}")
        assert b"log in first" in ours.run("add", stdin=b"x").stderr
        login = "--api-auth", "basic:admin:lovelace-1815"
        assert ours(*login, "cat", ours(*login, "add", "-Q", stdin=b"x")) == "x"
