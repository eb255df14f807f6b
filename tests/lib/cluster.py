"""A real cluster under test: `asterism up --json` on a folder of its own, and faults by signal."""

import contextlib
import glob
import http.client
import json
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import subprocess
import threading
import time
import urllib.request
import warnings

ROOT = pathlib.Path(__file__).resolve().parents[2]
ASTERISM = os.environ.get("ASTERISM", str(ROOT / "build" / "release" / "asterism"))
# A developer's own cluster has no offset. With these distances no port of one suite is a port of another
# (house/test_port_offsets.py).
PORT_OFFSETS = (11005, 12019, 13003, 10001)
# The nodes of tests/released first call one another at the ports that their folders have stored, and would disturb a
# cluster there. So those have the last offset, which the quick tier's three suites at a time never claim.
RECORDED_PORT_OFFSET = PORT_OFFSETS[-1]
_claim = socket.socket(socket.AF_UNIX)


def claim_port_offset():
    """An offset that no other suite has. The claim is an abstract socket, which ends with this process."""
    if "ASTERISM_TEST_PORT_OFFSET" in os.environ:
        return int(os.environ["ASTERISM_TEST_PORT_OFFSET"])
    for offset in PORT_OFFSETS:
        with contextlib.suppress(OSError):
            _claim.bind(f"\0asterism-test-ports-{offset}")
            os.environ["ASTERISM_TEST_PORT_OFFSET"] = str(offset)  # for the programs that the suite starts
            return offset
    raise RuntimeError(f"at most {len(PORT_OFFSETS)} suites can run side by side")


PORT_OFFSET = claim_port_offset()
# For a second cluster beside the first.
OTHER_PORT_OFFSET = PORT_OFFSET + 500
# Linux gives ports from here on to outgoing connections, so a test cannot rely on finding one of them free.
FIRST_EPHEMERAL_PORT = 32768
HIGHEST_STANDARD_PORT = 18519  # of a machine's third core
# The miners' standard port, 30303, would be ephemeral with any offset.
MINERS_PORT = 18303
SENTINEL_PORT = 26379


def reserve(port):
    """The kernel gives a bound port to no outgoing connection. A node can still listen on it."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    # A closed connection keeps its port for a minute. A suite's further processes may find its cluster there.
    end = time.monotonic() + (65 if _claim.getsockname() else 0)
    while True:
        with contextlib.suppress(OSError):
            holder.bind(("127.0.0.1", port))
            return holder
        if time.monotonic() >= end:
            return holder
        time.sleep(0.2)


# With an offset, Sentinel's port lies among the ephemeral ones.
RESERVED = [reserve(SENTINEL_PORT + offset) for offset in (PORT_OFFSET, OTHER_PORT_OFFSET)]
# Of the fixture small_disk.
SMALL_DISK_MB = 320
# Of processor time, in one turn of a node's event loop.
HOLD_MS_MAX = 250
# A longer hold fails the quick suites, and is a warning in the others.
FORBIDS_HOLDS = "ASTERISM_FORBIDS_HOLDS" in os.environ


def wait_until(condition, seconds, what, every=0.02):
    """Returns the first true value of the condition. In a long wait, a costly condition such as a command is tried less
    often than `every`, since it would take a processor from the nodes."""
    began = time.monotonic()
    while True:
        asked = time.monotonic()
        value = condition()
        if value:
            return value
        now = time.monotonic()
        assert now < began + seconds, f"waited {seconds} s for {what}"
        time.sleep(max(every, min(4 * (now - asked), (now - began) / 8, 0.5)))


def find_paths(folder, pattern):
    """As Path.glob(), which fails when a running node removes a directory meanwhile."""
    found = glob.glob(pattern, root_dir=folder, recursive=True, include_hidden=True)
    return sorted(pathlib.Path(folder, each) for each in found)


def is_alive(pid):
    """Also a zombie lives while other threads than its first still end: until then ports and files stay open."""
    try:
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
        return fields[0] not in "ZX" or int(fields[17]) > 1
    except OSError:
        return False


def resident_mb(pid):
    for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmRSS"):
            return int(line.split()[1]) / 1024
    return 0.0


def peak_resident_mb(pid):
    """The most that the process ever had."""
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def answers(address, port):
    with contextlib.suppress(OSError):
        socket.create_connection((address, port), 1).close()
        return True
    return False


def command(*arguments, timeout=60):
    return subprocess.run([ASTERISM, *map(str, arguments)], capture_output=True, text=True, timeout=timeout)


def await_check(cluster, code, words):
    """Waits until `status --check` exits with the code, and says the words."""
    def says_it():
        checked = command("status", "--check", "--data", cluster.data)
        return checked.returncode == code and words in checked.stdout

    wait_until(says_it, 60, f"status to exit with {code} and say {words!r}", every=0.2)


def own_status(node):
    """What this node knows, or None if it does not answer."""
    connection = http.client.HTTPConnection(node["address"], node["http"], timeout=5)
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        connection.request("GET", "/status")
        return json.load(connection.getresponse())
    return None


def metric_sum(node, name):
    """Of the node's metrics whose name and labels begin so."""
    with urllib.request.urlopen(f"http://{node['address']}:{node['http']}/metrics", timeout=30) as page:
        return sum(float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith(name))


def nodes_agree(cluster):
    """Whether all running nodes have applied the same metadata, and each finds the killed members down and the others
    up. Nodes learn these things one by one, and `asterism status` or a client shows what only one of them knows. Needs
    a cluster without logins and TLS."""
    killed = {node["name"] for node in cluster.nodes if not is_alive(node["pid"])}
    views = [own_status(node) for node in cluster.nodes if node["name"] not in killed]
    return (all(views) and len({view["metadata"]["applied"] for view in views}) == 1 and
            all(member["up"] == (member["name"] not in killed) for view in views for member in view["nodes"]))


def found_at_level_19(cluster):
    """Empties the cluster of one node. Returns the function that upgrades it."""
    def upgrade():
        cluster.end()
        settings.write_text(newest)
        cluster.begin()

    cluster.end()
    settings = cluster.data / "n1" / "node.toml"
    newest = settings.read_text()
    shutil.rmtree(settings.parent / "data")  # as a cluster that an older version founds
    (settings.parent / "node.served").unlink()
    settings.write_text("most_feature_level = 19\n" + newest)
    cluster.begin()
    return upgrade


class Cluster:
    """Nodes count from 0; with `nodes` None there are as many as the folder has. Where the test fails, the folder stays
    and the ends of the logs are shown. `options` are more of what `asterism up` takes: racks=3, authentication=True."""

    def __init__(self, data, nodes=3, port_offset=PORT_OFFSET, **options):
        assert HIGHEST_STANDARD_PORT + port_offset < FIRST_EPHEMERAL_PORT, "the offset reaches ephemeral ports"
        self.port_offset = port_offset
        self.data = pathlib.Path(data)
        self.options = []
        if "mining" in options:
            options.setdefault("ethereum_p2p_port", MINERS_PORT)
        for name, value in options.items():
            assert not name.endswith("_port") or value + port_offset < FIRST_EPHEMERAL_PORT, f"{name} is ephemeral"
            self.options += [f"--{name.replace('_', '-')}"] + ([] if value is True else [str(value)])
        self.count = nodes
        self.nodes = []
        self.events = []
        self.up = None

    def __enter__(self):
        self.begin()
        return self

    def begin(self):
        self.launch()
        self.wait_until_ready()

    def launch(self):
        # The supervisor's output goes on in a file: it must never wait for a reader.
        self.data.parent.mkdir(parents=True, exist_ok=True)
        errors = open(self.data.parent / (self.data.name + ".up.log"), "ab")
        nodes = ["--nodes", str(self.count)] if self.count else []
        self.up = subprocess.Popen(
            [ASTERISM, "up", "--json", *nodes, "--data", str(self.data), "--port-offset",
             str(self.port_offset), *self.options], stdout=subprocess.PIPE, stderr=errors, text=True)
        errors.close()

    def wait_until_ready(self):
        if not select.select([self.up.stdout], [], [], 120)[0]:
            self.end()
            raise AssertionError("up does not get ready: " + self.log_tails())
        line = self.up.stdout.readline()
        assert line, f"up ended with {self.up.wait(10)}: " + self.log_tails()
        self.ready = json.loads(line)
        self.nodes = self.ready["nodes"]
        threading.Thread(target=self._collect_events, args=(self.up,), daemon=True).start()

    def _collect_events(self, process):
        for line in process.stdout:
            self.events.append(json.loads(line))

    def end(self):
        for i in range(len(self.nodes)):
            self.signal(i, signal.SIGCONT)
        if self.up and self.up.poll() is None:
            self.up.terminate()
            try:
                self.up.wait(15)
            except subprocess.TimeoutExpired:
                self.up.kill()
                self.up.wait()
        # Nodes that outlived their supervisor, whatever the reason, must not meet the next test.
        for i, node in enumerate(self.nodes):
            if is_alive(node["pid"]):
                self.signal(i, signal.SIGKILL)
                wait_until(lambda: not is_alive(node["pid"]), 20, f"{node['name']} to die")

    def __exit__(self, kind, *_):
        self.end()
        if kind is not None:
            print(self.log_tails())
        elif held := [hold for hold in self.holds() if hold[0] > HOLD_MS_MAX]:
            assert not FORBIDS_HOLDS, f"an event loop was held: {held}"
            warnings.warn(f"an event loop was held: {held}")

    def holds(self):
        """What the nodes have logged of their held event loops: milliseconds, and service and operation."""
        logs = (path.read_text(errors="replace") for path in find_paths(self.data, "n*/**/node.log"))
        pattern = r"the event loop was held for (\d+) ms of processor time by (.*)"
        return [(int(ms), what) for log in logs for ms, what in re.findall(pattern, log)]

    def addresses(self):
        return [node["address"] for node in self.nodes]

    @property
    def port(self):
        return self.nodes[0]["cql"]

    def signal(self, i, number):
        if is_alive(self.nodes[i]["pid"]):
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.nodes[i]["pid"], number)

    def kill(self, i):
        self.signal(i, signal.SIGKILL)
        wait_until(lambda: not is_alive(self.nodes[i]["pid"]), 20, f"{self.nodes[i]['name']} to die")

    def freeze(self, i):
        self.signal(i, signal.SIGSTOP)

    def thaw(self, i):
        self.signal(i, signal.SIGCONT)

    def start(self, i):
        started = command("node", "start", self.nodes[i]["name"], "--data", self.data, "--json")
        assert started.returncode == 0, started.stderr + self.log_tails()
        self.nodes[i]["pid"] = json.loads(started.stdout)["pid"]

    def cut_off(self, i, isolated=True):
        """The node loses its peers and keeps its clients. Not after `start`: only a node of `asterism up` obeys."""
        request = urllib.request.Request(f"http://{self.nodes[i]['address']}:{self.nodes[i]['http']}/local/isolated",
                                         json.dumps({"isolated": isolated}).encode(), {"Content-Type": "application/json"})
        urllib.request.urlopen(request, timeout=10).close()

    def rejoin(self, i):
        self.cut_off(i, False)

    def kill_all(self):
        """At once, as a power cut does; the supervisor is told afterwards."""
        for i in range(len(self.nodes)):
            self.signal(i, signal.SIGKILL)
        for node in self.nodes:
            wait_until(lambda: not is_alive(node["pid"]), 20, f"{node['name']} to die")
        self.up.terminate()
        self.up.wait(10)

    def log(self, i):
        return (self.data / self.nodes[i]["name"] / "node.log").read_text(errors="replace")

    def log_tails(self, lines=15):
        said = []
        for path in [self.data.parent / (self.data.name + ".up.log"), *find_paths(self.data, "n*/**/node.log")]:
            if path.exists():
                said.append(f"--- {path}\n" + "\n".join(path.read_text(errors="replace").splitlines()[-lines:]))
        return "\n" + "\n".join(said)
