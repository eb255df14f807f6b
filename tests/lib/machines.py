"""Machines with their own network, host name and working folder, for commands as operators type them. Needs root.

The bridge is in the laptop's namespace, so the addresses are not those of the machine that runs the tests."""

import contextlib
import os
import signal
import subprocess

from cluster import ASTERISM, is_alive, wait_until
from namespaces import NETWORK, ip

LAPTOP = 254
ENTER = 'mount --bind "$0" /etc/hosts && echo "$1" >/proc/sys/kernel/hostname && shift && exec "$@"'


def space_of(name):
    return f"ast{os.getpid()}{name}"


class Machine:
    program = ASTERISM

    def __init__(self, folder, number):
        self.name = "laptop" if number == LAPTOP else f"db{number}"
        self.address = f"{NETWORK}.{number}"
        self.space = space_of(self.name)
        self.folder = folder / self.name
        self.folder.mkdir()

    def entered(self):
        """The words that run a command on the machine."""
        return ["ip", "netns", "exec", self.space, "unshare", "--uts", "sh", "-c", ENTER, self.folder.parent / "hosts",
                self.name]

    def start(self, *words, **options):
        environment = {**os.environ, "XDG_CONFIG_HOME": str(self.folder / "config"), "ASTERISM_COMMAND": self.program}
        return subprocess.Popen([*self.entered(), *map(str, words)], cwd=self.folder, env=environment, text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, **options)

    def run(self, *words, given=""):
        with self.start(*words, stderr=subprocess.PIPE) as process:
            try:
                said = process.communicate(given, 180)
            finally:
                process.kill()
        return subprocess.CompletedProcess(words, process.returncode, *said)

    @contextlib.contextmanager
    def running(self, *words, until):
        """A command that stays in the foreground. Gives its output up to the line that holds `until`."""
        with self.start(*words) as process:
            try:
                text = ""
                while until not in text:
                    line = process.stdout.readline()
                    assert line, text
                    text += line
                yield text
            finally:
                process.terminate()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(15)
                process.kill()

    def must(self, *words, given=""):
        """The output of an `asterism` command that must succeed."""
        done = self.run(self.program, *words, given=given)
        assert done.returncode == 0, done
        return done.stdout

    def cut_off(self):
        """Nothing reaches the machine or leaves it, and nobody is told."""
        ip("-n", space_of("laptop"), "link", "set", self.name, "nomaster")

    def reconnect(self):
        ip("-n", space_of("laptop"), "link", "set", self.name, "master", "eth0")

    def kill_all(self):
        for pid in map(int, ip("netns", "pids", self.space, check=False).stdout.split()):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
            wait_until(lambda: not is_alive(pid), 60, f"the processes of {self.name} to die")


@contextlib.contextmanager
def machines(folder, count, kind=Machine):
    """A laptop, then db1, db2 and so on. All know one another by name, and dbK also as dbK.example.test."""
    laptop, *others = made = [kind(folder, number) for number in (LAPTOP, *range(1, count + 1))]
    (folder / "hosts").write_text("127.0.0.1 localhost\n" + "".join(
        f"{machine.address} {machine.name} {machine.name}.example.test {machine.name}.unnamed.test\n" for machine in made))
    try:
        for machine in made:
            ip("netns", "add", machine.space)
            ip("-n", machine.space, "link", "set", "lo", "up")
        ip("-n", laptop.space, "link", "add", "eth0", "type", "bridge")
        for machine in others:
            ip("-n", laptop.space, "link", "add", machine.name, "type", "veth", "peer", "name", "eth0", "netns", machine.space)
            ip("-n", laptop.space, "link", "set", machine.name, "master", "eth0", "up")
        for machine in made:
            ip("-n", machine.space, "addr", "add", f"{machine.address}/24", "dev", "eth0")
            ip("-n", machine.space, "link", "set", "eth0", "up")
        yield made
    finally:
        for machine in made:
            machine.kill_all()
            ip("netns", "del", machine.space, check=False)
