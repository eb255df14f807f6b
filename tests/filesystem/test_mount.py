"""The cluster's files in a folder, as programs use them: git, make, SQLite, fio, and pjdfstest where ASTERISM_PJDFSTEST
names its folder. All of it happens in a mount namespace of its own, so that nothing of it can hang the machine."""

import concurrent.futures
import ctypes
import errno
import json
import os
import pathlib
import random
import signal
import sqlite3
import subprocess
import sys
from typing import Iterator

import pytest

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, command, wait_until
from hdfs_clients import hdfs_cli
from s3 import Endpoint

CLONE_NEWNS = 0x00020000


class Mount:
    def __init__(self, data: pathlib.Path, folder: pathlib.Path) -> None:
        self.data, self.folder = data, folder
        folder.mkdir(exist_ok=True)
        self.process = subprocess.Popen(
            [ASTERISM, "mount", "--json", "--data", str(data), "--user", "root", str(folder)], stdout=subprocess.PIPE,
            text=True)
        assert self.process.stdout
        line = self.process.stdout.readline()
        assert line, f"mount ended with {self.process.wait(10)}"
        assert json.loads(line) == {"event": "mounted", "folder": str(folder)}

    def end(self, code: int = 0) -> None:
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGINT)
        assert self.process.wait(20) == code
        assert not os.path.ismount(self.folder)


@pytest.fixture(scope="module", autouse=True)
def namespace() -> None:
    if os.geteuid() != 0 or not os.path.exists("/dev/fuse"):
        pytest.skip("it needs root and /dev/fuse")
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        pytest.skip("no mount namespace can be made here")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)


@pytest.fixture(scope="module")
def mounted(namespace: None, cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[pathlib.Path]:
    mount = Mount(cluster.data, tmp_path_factory.mktemp("mount") / "files")
    yield mount.folder
    mount.end()


def fs(cluster: Cluster, *arguments: object) -> str:
    done = command("fs", arguments[0], "--data", cluster.data, "--user", "root", *arguments[1:])
    assert done.returncode == 0, done.stderr
    return done.stdout


def run(*arguments: object, cwd: pathlib.Path | None = None, timeout: float = 60) -> str:
    done = subprocess.run([str(each) for each in arguments], cwd=cwd, capture_output=True, text=True, timeout=timeout)
    assert done.returncode == 0, (arguments, done.stdout[-3000:], done.stderr[-3000:])
    return done.stdout


def test_objects_of_s3_are_files_here_and_each_edit_changes_their_etag(cluster: Cluster, mounted: pathlib.Path) -> None:
    s3, body = Endpoint(cluster, 1).boto(), os.urandom(200_000)
    s3.create_bucket(Bucket="mounted")
    etags = {s3.put_object(Bucket="mounted", Key="d/f", Body=body)["ETag"]}
    path = mounted / "buckets/mounted/d/f"
    assert path.read_bytes() == body and os.listxattr(path) == []
    for edit in b"1", b"2":
        with path.open("r+b") as file:
            file.write(edit)
        found = s3.get_object(Bucket="mounted", Key="d/f")
        assert found["Body"].read() == edit + body[1:]
        etags.add(found["ETag"])
    assert len(etags) == 3


def test_what_is_written_here_is_seen_elsewhere_and_back(cluster: Cluster, mounted: pathlib.Path,
                                                         tmp_path: pathlib.Path) -> None:
    (mounted / "d").mkdir()
    for size in (0, 10, 65_536, 65_537, 3_000_000):
        content = os.urandom(size)
        (mounted / "d" / str(size)).write_bytes(content)
        fs(cluster, "get", "-f", f"/d/{size}", tmp_path / "got")
        assert (tmp_path / "got").read_bytes() == content
        other = os.urandom(size + 1)
        (tmp_path / "other").write_bytes(other)
        assert (mounted / "d" / str(size)).read_bytes() == content
        fs(cluster, "put", "-f", tmp_path / "other", f"/d/{size}")
        assert (mounted / "d" / str(size)).read_bytes() == other, "what another client wrote is seen at once"
    run("cp", "-a", mounted / "d", mounted / "e")
    run("diff", "-r", mounted / "d", mounted / "e")
    run("mv", mounted / "e", mounted / "d" / "e")
    assert sorted(os.listdir(mounted / "d" / "e")) == sorted(set(os.listdir(mounted / "d")) - {"e"})
    run("rm", "-r", mounted / "d")
    assert "/d\n" not in fs(cluster, "ls", "/")


def test_links_holes_and_special_files_come_back_from_a_backup(cluster: Cluster, mounted: pathlib.Path,
                                                               tmp_path: pathlib.Path) -> None:
    top = mounted / "saved"
    (top / "shared").mkdir(parents=True)
    (top / "shared").chmod(0o2775)
    (top / "first").write_bytes(os.urandom(100_000))
    (top / "first").chmod(0o4755)
    os.link(top / "first", top / "shared" / "second")
    os.symlink("../first", top / "shared" / "symbolic")
    os.mkfifo(top / "pipe")
    with open(top / "sparse", "wb") as file:
        for at in (10, 500_000, 50 << 30):
            file.seek(at)
            file.write(b"island")
        file.truncate(51 << 30)

    def seen() -> object:
        with open(top / "sparse", "rb") as file:
            islands = [os.pread(file.fileno(), 10, at - 2) for at in (10, 500_000, 50 << 30)]
        listed = run("find", top, "-printf", "%p %y %m %n %u %g %s %T@ %l\n")
        return sorted(listed.splitlines()), islands, (top / "shared" / "second").read_bytes()

    before = seen()
    run(ASTERISM, "backup", tmp_path / "backups", "--data", cluster.data, timeout=180)
    run("rm", "-r", top)
    run(ASTERISM, "restore", tmp_path / "backups", "--directory", "/saved", "--data", cluster.data, timeout=180)
    assert seen() == before
    assert (top / "first").samefile(top / "shared" / "second")
    run("rm", "-r", top)


def test_an_edited_file_reads_the_same_everywhere(cluster: Cluster, mounted: pathlib.Path,
                                                  tmp_path: pathlib.Path) -> None:
    content = bytearray(os.urandom(2_000_000))
    (mounted / "edited").write_bytes(content)
    with open(mounted / "edited", "r+b", buffering=0) as file:
        for at in range(0, 2_200_000, 60_000):
            file.seek(at)
            file.write(b"edited")
            content.extend(bytes(max(0, at + 6 - len(content))))
            content[at:at + 6] = b"edited"
            os.fsync(file.fileno())
    for node in cluster.nodes:
        over_http = f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1/edited?op=OPEN"
        run("curl", "-sSf", "-o", tmp_path / "http", over_http)
        hdfs_cli(f"{node['address']}:{node['hdfs']}")("get", "/edited", tmp_path / "hdfs")
        for found in ("http", "hdfs"):
            assert (tmp_path / found).read_bytes() == content, (found, node["name"])
            (tmp_path / found).unlink()


def test_files_behave_as_local_ones(mounted: pathlib.Path, tmp_path: pathlib.Path) -> None:
    """The same random steps in the mounted folder and in a local one."""
    steps = random.Random(5)
    both = [open(folder / "random", "w+b", buffering=0) for folder in (mounted, tmp_path)]
    for _ in range(400):
        at, size = steps.randrange(200_000), steps.choice((1, 100, 4096, 70_000))
        what, fill = steps.randrange(8), steps.randbytes(size)
        said: list[object] = []
        for file in both:
            file.seek(at)
            if what < 4:
                said.append(file.write(fill))
            elif what < 6:
                said.append(file.read(size))
            elif what == 6:
                os.fsync(file.fileno())
            else:
                said.append(file.truncate(at))
        assert said[:1] == said[1:], (what, at, size)
        assert os.fstat(both[0].fileno()).st_size == os.fstat(both[1].fileno()).st_size
    assert (mounted / "random").read_bytes() == (tmp_path / "random").read_bytes()


def test_attributes_links_and_files_without_names(mounted: pathlib.Path) -> None:
    file = mounted / "file"
    with open(file, "wb", buffering=0) as opened:
        opened.write(b"text")
        os.utime(opened.fileno(), ns=(1_000_000_123_000, 2_000_000_456_000))
    found = os.stat(file)
    assert (found.st_atime_ns, found.st_mtime_ns, found.st_size) == (1_000_000_123_000, 2_000_000_456_000, 4)
    os.chown(file, 12345, 54321)
    os.chmod(file, 0o2750)
    found = os.stat(file)
    assert (found.st_mode & 0o7777, found.st_uid, found.st_gid) == (0o2750, 12345, 54321)
    os.setxattr(file, "user.a", b"\0\xff")
    assert os.listxattr(file) == ["user.a"] and os.getxattr(file, "user.a") == b"\0\xff"
    os.removexattr(file, "user.a")
    with pytest.raises(OSError):
        os.getxattr(file, "user.a")
    os.symlink("file", mounted / "link")
    assert os.readlink(mounted / "link") == "file" and (mounted / "link").read_bytes() == b"text"
    assert os.statvfs(mounted).f_bavail > 0
    with open(file, "r+b", buffering=0) as opened, open(mounted / "new", "w+b", buffering=0) as replaced:
        os.unlink(file)
        (mounted / "newer").write_bytes(b"newer")
        os.rename(mounted / "newer", mounted / "new")
        for nameless in (opened, replaced):
            nameless.write(b"still here")
            os.fsync(nameless.fileno())
            assert os.pread(nameless.fileno(), 100, 0) == b"still here" and os.fstat(nameless.fileno()).st_nlink == 0
    assert (mounted / "new").read_bytes() == b"newer"
    assert set(os.listdir(mounted)) <= {"link", "new", "random", "edited", "tmp", "user", "buckets"}, "they had no name any more"


def test_hard_links(cluster: Cluster, mounted: pathlib.Path) -> None:
    folder = mounted / "links"
    (folder / "inner").mkdir(parents=True)
    (folder / "a").write_bytes(b"first")
    os.link(folder / "a", folder / "inner" / "b")
    with pytest.raises(FileExistsError):
        os.link(folder / "a", folder / "inner" / "b")
    assert os.path.samefile(folder / "a", folder / "inner" / "b")
    assert os.stat(folder / "a").st_nlink == 2 and os.stat(folder).st_nlink == 3
    os.rename(folder / "a", folder / "inner" / "b")
    assert (folder / "a").exists(), "two names of one file: nothing happens"
    with open(folder / "a", "r+b", buffering=0) as opened:
        os.unlink(folder / "a")
        opened.write(b"other")
        assert os.fstat(opened.fileno()).st_nlink == 1
    assert fs(cluster, "cat", "/links/inner/b") == "other"
    with open(folder / "inner" / "b", "rb", buffering=0) as opened:
        fs(cluster, "mv", "/links/inner/b", "/links/c")
        os.link(folder / "c", folder / "d")
        os.unlink(folder / "c")
        os.unlink(folder / "d")
        assert opened.read() == b"other" and os.fstat(opened.fileno()).st_nlink == 0
    assert os.listdir(folder) == ["inner"]
    run("rm", "-r", folder)


def test_times_before_1970_and_counts_of_inodes(mounted: pathlib.Path) -> None:
    run("touch", "-d", "1965-01-01 00:00:00.25 UTC", mounted / "old")
    assert os.stat(mounted / "old").st_mtime_ns == -157_766_399_750_000_000
    assert os.statvfs(mounted).f_files >= os.statvfs(mounted).f_ffree > 0


def test_two_mounts_append_to_one_file(cluster: Cluster, mounted: pathlib.Path, tmp_path: pathlib.Path) -> None:
    def append(folder: pathlib.Path, name: str) -> list[str]:
        lines = [f"{name} {k} {'x' * 900}\n" for k in range(100)]
        for line in lines:
            with open(folder / "appended", "a") as file:
                file.write(line)
        return lines

    other = Mount(cluster.data, tmp_path / "other")
    try:
        with concurrent.futures.ThreadPoolExecutor() as threads:
            first, second = threads.map(append, (mounted, other.folder), "ab")
        for folder in (mounted, other.folder):
            assert sorted((folder / "appended").read_text().splitlines(True)) == sorted(first + second)
    finally:
        other.end()
    with open(mounted / "appended", "a+b", buffering=0) as file, open(mounted / "appended", "rb", buffering=0) as reader:
        reader.read()
        file.write(b"last")
        assert reader.read() == b"last"


def test_a_file_that_is_replaced_elsewhere_is_read_to_its_end(cluster: Cluster, mounted: pathlib.Path,
                                                              tmp_path: pathlib.Path) -> None:
    (tmp_path / "new").write_bytes(b"new")
    for size, begun in ((100, 0), (5_000_000, 1000)):
        content = os.urandom(size)
        (tmp_path / "old").write_bytes(content)
        fs(cluster, "put", "-f", tmp_path / "old", "/replaced")
        with open(mounted / "replaced", "rb", buffering=0) as file:
            first = file.read(begun)
            fs(cluster, "put", "-f", tmp_path / "new", "/replaced")
            assert (mounted / "replaced").read_bytes() == b"new"
            assert first + file.read() == content
            wait_until(lambda: os.fstat(file.fileno()).st_nlink == 0, 5, "the kernel to ask for the attributes")


def wait_for_error(capfd: pytest.CaptureFixture[str], words: str) -> None:
    printed: list[str] = []

    def is_printed() -> bool:
        printed.append(capfd.readouterr().err)
        return words in "".join(printed)

    wait_until(is_printed, 30, f"the mount to print '{words}'")


def test_a_mount_that_has_lost_bytes_exits_with_an_error(cluster: Cluster, tmp_path: pathlib.Path,
                                                         capfd: pytest.CaptureFixture[str]) -> None:
    mount = Mount(cluster.data, tmp_path / "files")
    try:
        file = os.open(mount.folder / "doomed", os.O_WRONLY | os.O_CREAT)
        fs(cluster, "rm", "/doomed")
        os.write(file, b"12345")
        with pytest.raises(OSError):
            os.close(file)
        wait_for_error(capfd, "5 bytes of file")
    finally:
        mount.end(1)
    assert "5 bytes that programs wrote into the folder were not stored" in capfd.readouterr().err


def test_a_full_disk_is_named(tmp_path: pathlib.Path, capfd: pytest.CaptureFixture[str]) -> None:
    def fill(path: pathlib.Path, step: int) -> None:
        with pytest.raises(OSError) as refused, open(path, "wb", buffering=0) as file:
            for _ in range(1000):
                file.write(bytes(step))
        assert refused.value.errno == errno.ENOSPC

    disk = tmp_path / "disk"
    disk.mkdir()
    run("mount", "-t", "tmpfs", "-o", "size=320m", "tmpfs", disk)
    with Cluster(disk / "data", port_offset=OTHER_PORT_OFFSET) as small:
        mount = Mount(small.data, tmp_path / "files")
        try:
            (mount.folder / "note").write_bytes(b"note")
            fill(mount.folder / "large", 1 << 20)
            assert "the disk is full" in small.log_tails()
            (tmp_path / "more").write_bytes(bytes(60 << 20))
            assert "No space left" in command("fs", "put", "--data", small.data, tmp_path / "more", "/more").stderr
            native = hdfs_cli(f"{small.nodes[0]['address']}:{small.nodes[0]['hdfs']}")
            native("put", tmp_path / "more", "/native", fails=True)
            os.unlink(mount.folder / "large")
            # Another program takes the rest, so that not even names can be stored.
            fill(disk / "ballast", 1 << 20)
            with pytest.raises(OSError) as refused:
                for k in range(2000):
                    (mount.folder / str(k)).write_bytes(bytes(60_000))
            assert refused.value.errno == errno.ENOSPC
            # The mount tries a closed file's bytes once more, after close() has returned, and must give them up before
            # there is room again. An error of open() names the file, and leaves no bytes.
            if refused.value.filename is None:
                wait_for_error(capfd, "60000 bytes of file")
            (disk / "ballast").unlink()
        finally:
            mount.end(1)
    run("umount", "-l", disk)


def test_git_clones_and_a_project_builds(mounted: pathlib.Path, tmp_path: pathlib.Path) -> None:
    origin = tmp_path / "origin"
    origin.mkdir()
    (origin / "Makefile").write_text("CFLAGS = -O0\nprogram: main.o part.o\n\tcc -o $@ $^\n")
    (origin / "main.c").write_text('#include "part.h"\nint main(void) { return part() - 7; }\n')
    (origin / "part.h").write_text("int part(void);\n")
    (origin / "part.c").write_text('#include "part.h"\nint part(void) { return 7; }\n')
    git = ("git", "-c", "user.name=a", "-c", "user.email=a@example.org", "-c", "safe.directory=*")
    for arguments in (("init", "-q"), ("add", "."), ("commit", "-qm", "first")):
        run(*git, *arguments, cwd=origin)
    clone = mounted / "clone"
    run(*git, "clone", "-q", f"file://{origin}", clone)
    run("make", cwd=clone)
    run(clone / "program")
    run(*git, "add", "program", cwd=clone)
    run(*git, "commit", "-qm", "second", cwd=clone)
    run(*git, "gc", "-q", cwd=clone)
    run(*git, "fsck", "--strict", cwd=clone)
    assert run(*git, "status", "--porcelain", cwd=clone).splitlines() == ["?? main.o", "?? part.o"]


WRITER = """
import sqlite3, sys
base = sqlite3.connect(sys.argv[1], isolation_level=None)
base.execute("PRAGMA synchronous = FULL")
base.execute("CREATE TABLE IF NOT EXISTS t (n INTEGER PRIMARY KEY, text)")
first = base.execute("SELECT coalesce(max(n), 0) FROM t").fetchone()[0]
for n in range(first + 1, 1 << 30):
    base.execute("INSERT INTO t VALUES (?, ?)", (n, str(n) * 200))
    print(n, flush=True)
"""


def test_a_database_survives_its_program_and_a_node(cluster: Cluster, mounted: pathlib.Path) -> None:
    path = mounted / "base.db"
    acknowledged = 0
    for node in (None, 0):
        writer = subprocess.Popen([sys.executable, "-c", WRITER, path], stdout=subprocess.PIPE, text=True)
        assert writer.stdout
        for _ in range(15):
            acknowledged = int(writer.stdout.readline())
        if node is not None:
            cluster.kill(node)
            for _ in range(10):
                acknowledged = int(writer.stdout.readline())
        writer.kill()
        writer.wait()
        base = sqlite3.connect(path)
        assert base.execute("PRAGMA integrity_check").fetchone() == ("ok",)
        assert base.execute("SELECT count(*), max(n) FROM t").fetchone()[0] >= acknowledged
        base.close()
    cluster.start(0)


def test_a_node_that_wants_logins_may_start_again(tmp_path: pathlib.Path) -> None:
    (tmp_path / "password").write_text("lovelace-1815\n")
    with Cluster(tmp_path / "guarded", nodes=1, port_offset=OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as guarded:
        mount = Mount(guarded.data, tmp_path / "files")
        (mount.folder / "tmp" / "note").write_bytes(b"before")
        guarded.kill(0)
        guarded.start(0)
        assert (mount.folder / "tmp" / "note").read_bytes() == b"before"
        (mount.folder / "tmp" / "note").write_bytes(b"after")
        mount.end()


def test_fio_finds_what_it_wrote(mounted: pathlib.Path) -> None:
    job = ["fio", "--name=job", f"--directory={mounted}", "--size=2m", "--rw=randrw", "--verify=crc32c",
           "--verify_state_save=0", "--verify_fatal=1", "--randseed=3", "--output-format=terse"]
    run(*job, "--ioengine=psync", "--bsrange=512-64k", "--fsync=64")
    run(*job, "--ioengine=mmap", "--bs=4k", "--filename=mapped")


def test_no_dead_folder_stays_behind(cluster: Cluster, tmp_path: pathlib.Path) -> None:
    killed = Mount(cluster.data, tmp_path / "killed")
    (killed.folder / "kept").write_bytes(b"kept")
    killed.process.kill()
    mounts = pathlib.Path("/proc/mounts")
    wait_until(lambda: f" {killed.folder} " not in mounts.read_text(), 10, "the end of the mount")
    again = Mount(cluster.data, killed.folder)
    assert (again.folder / "kept").read_bytes() == b"kept"
    subprocess.run(["umount", again.folder], check=True)
    assert again.process.wait(20) == 0, "it ends when somebody else unmounts it"
    refused = command("mount", "--data", cluster.data, tmp_path / "missing")
    assert refused.returncode == 1 and "missing does not exist" in refused.stderr


def test_a_folder_with_files_is_mounted_with_a_warning(cluster: Cluster, tmp_path: pathlib.Path,
                                                       capfd: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "own").touch()
    Mount(cluster.data, tmp_path).end()
    assert "is not empty" in capfd.readouterr().err


@pytest.mark.extra(seconds=900, prints=True)
def test_pjdfstest(mounted: pathlib.Path) -> None:
    suite = os.environ.get("ASTERISM_PJDFSTEST")
    if not suite:
        pytest.skip("ASTERISM_PJDFSTEST names no folder of pjdfstest")
    (mounted / "pjdfstest").mkdir()
    done = subprocess.run(["prove", "-j", "8", "-r", f"{suite}/tests"], cwd=mounted / "pjdfstest", capture_output=True,
                          text=True)
    assert "Result: PASS" in done.stdout, done.stdout[-3000:]
