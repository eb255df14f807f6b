"""A new Debian 12 with nothing but git: the two commands of the README are all it takes.

Opt-in, because it downloads Debian packages and builds everything anew. Needs root, debootstrap and unshare. The mirror
is that of this machine. Everything is mounted in a mount namespace of its own, so that nothing stays mounted whatever
happens, and all processes end with the process namespace that they run in."""

import contextlib
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import time

import pytest

from cluster import ROOT, wait_until
from cql import connect, keyspace
from debian_root import make_debian_root

pytestmark = pytest.mark.extra(seconds=1800, prints=True)

BUILD_MINUTES = 15  # as the README says
# Mounts as a booted machine has them. The root is a mount of its own, or else `ip netns exec` cannot make it private.
ENTER = """
root=$1; shift
mount --bind "$root" "$root"
mount -t proc proc "$root/proc"
mount -t sysfs sysfs "$root/sys"
mount --rbind /dev "$root/dev"
exec chroot "$root" /usr/bin/env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \\
  sh -c 'cd /asterism; exec "$@"' sh "$@"
"""


class Here:
    """Where `asterism up` serves unless told otherwise."""

    port = 9042

    @staticmethod
    def addresses():
        return ["127.0.0.1"]


class Root:
    def __init__(self, path):
        self.path = path

    def enter(self, *command, network=True):
        """A process that runs in the root, in the project's folder; `network` is this machine's, or an empty one."""
        spaces = ["--mount", "--pid", "--fork", "--kill-child", *([] if network else ["--net"])]
        enter = ENTER if network else "ip link set lo up\n" + ENTER
        return subprocess.Popen(["unshare", *spaces, "sh", "-euc", enter, "sh", str(self.path), *command],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)

    def run(self, *command, timeout, network=True):
        process = self.enter(*command, network=network)
        try:
            said, _ = process.communicate(timeout=timeout)
        finally:
            process.kill()
        assert process.returncode == 0, f"{' '.join(command)}: {said[-6000:]}"
        return said


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    path = tmp_path_factory.mktemp("bare") / "root"
    make_debian_root(path)
    (path / "asterism").mkdir()
    bare = Root(path)
    bare.run("sh", "-c", "apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends "
             "install git ca-certificates", timeout=600)
    subprocess.run(["git", "clone", "-q", "--no-hardlinks", str(ROOT), str(path / "asterism")], check=True)
    yield bare
    mounted = pathlib.Path("/proc/mounts").read_text()
    assert str(path) not in mounted, "something of the root is still mounted"
    shutil.rmtree(path)


def processor_seconds():
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def nodes_left(root):
    """Processes whose root directory is the root: only the nodes' and their supervisor's could be."""
    found = []
    for entry in pathlib.Path("/proc").glob("[0-9]*/root"):
        with contextlib.suppress(OSError):
            if os.readlink(entry) == str(root.path):
                found.append(entry)
    return found


def copy_node_js(prefix):
    """The long tests' clients need a newer Node.js than Debian's, so the root gets this machine's, with its npm."""
    program = pathlib.Path(shutil.which("node")).resolve()
    shutil.copy(program, prefix / "bin")
    shutil.copytree(program.parents[1] / "lib/node_modules/npm", prefix / "lib/node_modules/npm", symlinks=True)
    (prefix / "bin/npm").symlink_to("../lib/node_modules/npm/bin/npm-cli.js")


def test_up_builds_and_serves(root):
    assert not (root.path / "usr/bin/cmake").exists() and not (root.path / "usr/bin/python3").exists()
    begun, used = time.monotonic(), processor_seconds()
    up = root.enter("./asterism", "up")
    said = ""
    try:
        while "Ctrl-C" not in said:
            line = up.stdout.readline()
            assert line, f"up ended: {said}"
            said += line
        took = time.monotonic() - begun
        assert "Asterism is up: 3 nodes in" in said
        session = connect(Here).connect()
        keyspace(session, "shop")
        session.execute("CREATE TABLE shop.orders (customer text, placed timeuuid, PRIMARY KEY (customer, placed))")
        session.execute("INSERT INTO shop.orders (customer, placed) VALUES ('ada', now())")
        assert len(list(session.execute("SELECT * FROM shop.orders WHERE customer = 'ada'"))) == 1
        session.cluster.shutdown()
    finally:
        os.killpg(up.pid, signal.SIGINT)  # as a terminal does at Ctrl-C
        up.communicate(timeout=30)
    assert up.returncode == 0
    wait_until(lambda: not nodes_left(root), 5, "the nodes to end")
    # Other work of the machine is not the build's: what the processors spent counts where that is less.
    spent = (processor_seconds() - used) / os.cpu_count()
    print(f"packages and build: {took / 60:.1f} min by the clock, {spent / 60:.1f} min of {os.cpu_count()} processors")
    assert min(took, spent) <= BUILD_MINUTES * 60


def test_tests_pass(root):
    # npm fetches clients at their first run, so these have the network. Only the quick tests' packages are there.
    said = root.run("./asterism", "test", timeout=3600)
    assert "100% tests passed" in said and not (root.path / "usr/bin/chromium").exists(), said[-6000:]
    copy_node_js(root.path / "usr/local")
    root.run("./asterism", "test", "-R", "ledger.ethereum", timeout=1800)
    # In a network of their own nothing on this machine disturbs them.
    said += root.run("./asterism", "test", "--long", timeout=9000, network=False)
    print(said)
    assert said.count("100% tests passed") == 2, said[-6000:]
    # ctest shows nothing of tests that pass, and what pytest skipped counts as such.
    log = (root.path / "asterism/build/release/Testing/Temporary/LastTest.log").read_text(errors="replace")
    skipped = [line for line in log.splitlines() if re.search(r"\b[1-9]\d* skipped\b", line, re.I)]
    assert not skipped and "Not Run" not in said, (skipped, said[-6000:])
    assert all(name in said for name in ("fault.faults", "conformance", "house", "sim")), said[-6000:]
