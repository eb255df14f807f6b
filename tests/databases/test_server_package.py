"""How `./asterism up` installs and updates PostgreSQL. A copy of the script has an /etc of its own, and mock programs."""

import os
import shutil
import signal
import subprocess
import time

import pytest

from cluster import ROOT, wait_until
from databases import processes

pytestmark = pytest.mark.long(seconds=30)

# Files in the current folder are their state.
MOCKS = {
    "build/release/asterism": 'echo "started $*"; cat',
    "bin/id": "cat uid",
    "bin/sudo": '[ "$1" != -n ] || shift; [ ! -e password ] && exec "$@"',
    "bin/dpkg-query": """[ -e installed ] && case $* in
        *postgresql-15) echo installed ;;
        *) echo installed postgresql-15 ;;
        esac""",
    "bin/apt-get": """[ ! -e offline ] || { echo "E: no network"; exit 100; }
        case $* in
        *" update") echo update ;;
        *--simulate*) [ -e current ] || echo Inst postgresql-15 >&3 ;;
        *--download-only*) echo download ;;
        *" install --only-upgrade postgresql-15") [ ! -p slow ] || timeout 60 cat slow; echo upgrade ;;
        *" install postgresql-15") cat etc/postgresql-common/createcluster.d/* >installed; echo install ;;
        esac 3>&1 >>calls""",
}


class Machine:
    def __init__(self, folder):
        self.folder = folder
        (folder / "cmake").mkdir(parents=True)
        shutil.copy(ROOT / "cmake/debian-packages-databases.txt", folder / "cmake")
        script = (ROOT / "asterism").read_text().replace("/etc/", f"{folder}/etc/")
        for name, text in (MOCKS | {"asterism": script}).items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(f"#!/bin/sh\n{text}\n")
            (folder / name).chmod(0o755)
        (folder / "uid").write_text("0")
        for name in ("src", "console", "CMakeLists.txt", "CMakePresets.json", "calls", "build/release/.built"):
            (folder / name).touch()

    def start(self):
        """The cluster runs until its input is closed."""
        return subprocess.Popen(["./asterism", "up"], cwd=self.folder, env={"PATH": f"{self.folder}/bin:/usr/bin:/bin"},
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                start_new_session=True)

    def up(self):
        """What the script says."""
        with self.start() as up:
            output, said = up.communicate(timeout=30)
        assert (up.returncode, output) == (0, "started up\n"), said
        return said

    def update_waits(self):
        return ["flock", "8", ""] in (title.split("\0") for title in processes(self.folder.parent).values())

    def pass_hours(self, hours):
        for stamp in self.folder.glob("build/release/.postgresql*"):
            os.utime(stamp, (time.time(), stamp.stat().st_mtime - 3600 * hours))

    def calls(self):
        """What apt-get did since the last look."""
        wait_until(lambda: not processes(self.folder.parent), 30, "the update to end")
        done = (self.folder / "calls").read_text().split()
        (self.folder / "calls").write_text("")
        return done


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path / "machine")


@pytest.fixture
def due(machine):
    """The script installed the server more than a day ago."""
    machine.up()
    assert machine.calls() == ["install"]
    machine.pass_hours(25)
    return machine


def test_the_installation_creates_no_cluster(due):
    assert (due.folder / "installed").read_text() == "create_main_cluster = off\n"
    assert not list(due.folder.glob("etc/postgresql-common/createcluster.d/*"))


@pytest.mark.parametrize("uid", ["0", "1000"])
def test_the_server_is_updated_once_a_day(due, uid):
    (due.folder / "uid").write_text(uid)
    for _ in range(2):
        assert "looks for an update" in due.up()
        assert due.calls() == ["update", "download", "upgrade"]
        due.pass_hours(23)
        assert (due.up(), due.calls()) == ("", [])
        due.pass_hours(2)


def test_an_update_is_installed_after_ctrl_c(due):
    with due.start() as up:
        assert up.stdout.readline() == "started up\n"
        wait_until(due.update_waits, 30, "the download")
        assert due.up() == "" and (due.folder / "calls").read_text() == "update\ndownload\n"
        os.killpg(up.pid, signal.SIGINT)
    assert due.calls() == ["update", "download", "upgrade"]


def test_a_start_waits_for_an_installation_in_progress(due):
    os.mkfifo(due.folder / "slow")
    due.up()
    with open(due.folder / "slow", "w") as installation, due.start() as up:
        assert "waits until the update" in up.stderr.readline()
        installation.close()
        assert up.stdout.readline() == "started up\n" and "upgrade" in (due.folder / "calls").read_text()


def test_without_an_update_nothing_is_installed(due):
    (due.folder / "current").touch()
    due.up()
    assert due.calls() == ["update", "download"]


def test_a_failed_update_is_told_on_the_next_day(due):
    (due.folder / "offline").touch()
    assert "failed" not in due.up() and due.calls() == []
    due.pass_hours(25)
    assert "the last update of PostgreSQL failed: E: no network" in due.up() and due.calls() == []


def test_where_sudo_needs_a_password_the_commands_are_told_once_a_day(due):
    (due.folder / "uid").write_text("1000")
    (due.folder / "password").touch()
    assert "apt-get update && apt-get install --only-upgrade postgresql-15" in due.up()
    assert (due.up(), due.calls()) == ("", [])


def test_a_machine_with_a_cluster_of_the_users_is_not_updated(due):
    with due.start():
        wait_until(due.update_waits, 30, "the download")
        (due.folder / "etc/postgresql/15/main").mkdir(parents=True)
    assert due.calls() == ["update", "download"]
    due.pass_hours(25)
    assert (due.up(), due.calls()) == ("", [])


def test_a_server_that_the_user_removed_is_not_updated(due):
    (due.folder / "installed").unlink()
    assert (due.up(), due.calls()) == ("", [])


def test_a_server_that_the_user_installed_is_not_updated(machine):
    (machine.folder / "installed").touch()
    machine.up()
    machine.pass_hours(25)
    assert (machine.up(), machine.calls()) == ("", [])
