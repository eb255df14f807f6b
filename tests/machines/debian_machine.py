"""Machines on which the Debian package can be installed, and the commands of docs/operate to run there."""

import json
import pathlib
import re
import shutil
import subprocess

from cluster import ROOT, wait_until
from machines import Machine

HERE = pathlib.Path(__file__).parent
DATA = ["--data", "/var/lib/asterism"]
# What a package writes goes to overlays, and the real root is read-only. Without apt's lists and the triggers of other
# packages, an installation takes a second. The last process keeps the namespaces.
BOOT = """
mount --bind /tmp /tmp
mount --bind "$PWD" "$PWD"
cd "$PWD"  # onto the new mount, which stays writable
for folder in /usr /etc /var /lib; do
  if [ -L $folder ]; then continue; fi
  mkdir -p disk$folder work$folder
  mount -t overlay overlay -o "lowerdir=$folder,upperdir=$PWD/disk$folder,workdir=$PWD/work$folder" $folder
done
mount -o remount,bind,ro /
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/lib/apt/lists
mkdir -p /run/systemd/system
mount --bind ../hosts /etc/hosts
rm -f /usr/sbin/policy-rc.d /var/lib/man-db/auto-update /usr/bin/systemctl
install "$0" /usr/bin/systemctl
echo booted
exec cat
"""


def documented(comment):
    """The command of docs/operate whose comment is this."""
    pages = "".join(page.read_text() for page in (ROOT / "docs/operate").glob("*.md"))
    line, = re.findall(rf"^(\S.*?) +# {re.escape(comment)}$", pages, re.M)
    return line


class DebianMachine(Machine):
    program = "asterism"
    keeper = None

    def entered(self):
        if self.keeper is None:
            return super().entered()
        # Without --root, tests that run in a chroot would leave it, and the overlays too.
        return ["nsenter", f"--target={self.keeper.pid}", "--mount", "--net", "--uts", "--root", "--wd"]

    def boot(self):
        keeper = self.start("sh", "-euc", BOOT, HERE / "systemctl")
        assert keeper.stdout.readline() == "booted\n"
        self.keeper = keeper

    def shell(self, line, given=""):
        """The output of a line that must succeed."""
        done = self.run("sh", "-c", line, given=given)
        assert done.returncode == 0, f"{self.name}: {line}\n{done.stdout}{done.stderr}{self.journal()}"
        return done.stdout

    def do(self, comment, given=""):
        return self.shell(documented(comment), given)

    def download(self, package):
        for earlier in self.folder.glob("*.deb"):
            earlier.unlink()
        shutil.copy(package, self.folder)

    def install(self, package):
        self.boot()
        self.download(package)
        self.do("on each machine")

    def journal(self):
        return self.run("tail", "-n", 25, "/run/journal").stdout

    def members(self):
        """By name, as `status` shows them here; none while it fails."""
        printed = self.run(self.program, "status", "--json", *DATA).stdout
        return {node["name"]: node for node in json.loads(printed or "{}").get("nodes", [])}

    def wait_for_states(self, expected):
        wait_until(lambda: {name: node["state"] for name, node in self.members().items()} == expected, 120,
                   f"{self.name} to show {expected}", every=0.3)

    def wait_for_check(self):
        wait_until(lambda: self.run("sh", "-c", documented("go on when it says OK")).returncode == 0, 120,
                   f"status --check to say OK on {self.name}", every=0.5)

    def upgrade(self, package):
        self.download(package)
        self.do("before the upgrade; it takes the node's name")
        self.do("the new version, which restarts the service")


def repack(package, folder, version):
    """A copy of the package with another version."""
    tree = folder / version
    subprocess.run(["dpkg-deb", "--raw-extract", package, tree], check=True)
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", f"Version: {version}", control.read_text()))
    made = folder / f"asterism_{version}.deb"
    subprocess.run(["dpkg-deb", "-Znone", "--build", tree, made], check=True, capture_output=True)
    return made


def token_in(banner):
    return re.search(r"this token:\n  (\S+)\n", banner)[1] + "\n"


def give_login(laptop, first, banner):
    """Puts the files ca.pem and password on the laptop."""
    (laptop.folder / "ca.pem").write_text(first.shell("cat /var/lib/asterism/ca.pem"))
    (laptop.folder / "password").write_text(re.search(r"(\S+)   is the password of admin", banner)[1] + "\n")
