"""`asterism torrent` for tests, and BitTorrent clients in network namespaces that have no way out."""

import json
import pathlib
import subprocess
import sys

import requests

from cluster import ASTERISM, command
from namespaces import NETWORK, ip

# Clients know these names by heart, and some cannot be told to forget them. In a client's namespace they name a node
# of the test, so that our nodes are its only bootstrap peers. Other names have no address there.
BUILT_IN_HOSTS = ("dht.libtorrent.org router.bittorrent.com router.utorrent.com dht.transmissionbt.com "
                  "dht.aelitis.com")
LIBTORRENT_PEER = pathlib.Path(__file__).with_name("libtorrent_peer.py")


def torrent(cluster, *arguments):
    """Runs a subcommand that must succeed, and returns its JSON."""
    done = command("torrent", *arguments, "--data", cluster.data, "--json", timeout=120)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def refusal(cluster, *arguments):
    done = command("torrent", *arguments, "--data", cluster.data)
    assert done.returncode != 0, done.stdout
    return done.stderr


def listed(cluster, name):
    return torrent(cluster, "list", name)["torrents"][0]


def console(cluster, node=0):
    return f"http://{cluster.nodes[node]['address']}:{cluster.nodes[node]['http']}"


def put(cluster, path, content):
    """Up to 1 MiB."""
    for folder in reversed(pathlib.PurePosixPath(path).parents[:-1]):
        requests.post(console(cluster) + "/files/directory", json={"path": str(folder)}, timeout=60)
    answer = requests.post(console(cluster) + "/files/write", params={"path": path, "replace": "true"}, data=content,
                           headers={"Content-Type": "application/octet-stream"}, timeout=60)
    assert answer.text == "{}"


def content_of(cluster, path, node=0):
    """Up to 1 MiB; None if there is no such file."""
    answer = requests.post(console(cluster, node) + "/files/read", json={"path": path}, timeout=60)
    return answer.content if "ETag" in answer.headers else None


class Clients:
    """Each client has a namespace and an address of its own on the bridge of a NamespaceCluster, and no default route.
    `source` is a magnet link or a .torrent file; a client seeds what it finds in its folder."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.running = {}  # by name: the process, its namespace, and how it is started

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for process, _, _ in self.running.values():
            process.kill()
        for name, (process, space, _) in self.running.items():
            process.wait()
            ip("link", "del", space, check=False)
            ip("netns", "del", space, check=False)
            if kind is not None:
                print(f"--- {name}: {process.returncode}\n" + (self.folder / name / "log").read_text(errors="replace")[-600:])

    def start(self, client, name, source, dht=False, **settings):
        """Returns its address."""
        home = self.folder / name
        (home / "files").mkdir(parents=True, exist_ok=True)
        number = 10 + len(self.running)
        space, address = f"{self.cluster.tag}c{number}", f"{NETWORK}.{number}"
        (home / "hosts").write_text(f"127.0.0.1 localhost\n{NETWORK}.1 {BUILT_IN_HOSTS}\n")
        (home / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        arguments = getattr(self, "_" + client)(home, str(source), dht, **settings)
        ip("netns", "add", space)
        ip("link", "add", space, "master", self.cluster.tag, "up", "type", "veth", "peer", "name", "eth0", "netns", space)
        enter = (f"ip addr replace {address}/24 dev eth0 && ip link set eth0 up && ip link set lo up && "
                 'mount --bind hosts /etc/hosts && mount --bind nsswitch.conf /etc/nsswitch.conf && exec "$@"')

        def launch():
            with open(home / "log", "ab") as log:
                return subprocess.Popen(["ip", "netns", "exec", space, "sh", "-c", enter, "sh", *map(str, arguments)],
                                        cwd=home, env={"HOME": str(home), "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"},
                                        stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.running[name] = launch(), space, launch
        return address

    def give(self, name, file, content):
        path = self.folder / name / "files" / file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        return path

    def has(self, name, file, content):
        process, space, launch = self.running[name]
        # It stops the torrent for a moment when the metadata has come, and ends if it sees that itself.
        if "transmission-cli" in process.args and process.poll() == 0:
            self.running[name] = launch(), space, launch
        try:
            return (self.folder / name / "files" / file).read_bytes() == content
        except FileNotFoundError:
            return False

    def _asterism(self, home, source, dht):
        assert not dht
        return [ASTERISM, "torrent", "get", source, "--dir", "files"]

    def _aria2(self, home, source, dht):
        # Its UDP tracker client uses the socket of its DHT.
        entry = [f"--dht-entry-point={NETWORK}.1:6881"] if dht else []
        return ["aria2c", "--no-conf", "--dir=files", "--seed-ratio=0", "--check-integrity", "--disk-cache=0",
                "--bt-enable-lpd=false", "--enable-peer-exchange=false", "--disable-ipv6", "--enable-dht", *entry, source]

    def _transmission(self, home, source, dht):
        (home / "settings.json").write_text(json.dumps({
            "dht-enabled": dht, "lpd-enabled": False, "pex-enabled": False, "port-forwarding-enabled": False,
            "blocklist-enabled": False, "rpc-enabled": False, "cache-size-mb": 0}))
        (home / "dht.bootstrap").write_text("".join(f"{NETWORK}.{k} 6881\n" for k in (1, 2, 3)))
        return ["transmission-cli", "--config-dir", home, "--download-dir", home / "files", "--no-portmap", source]

    def _qbittorrent(self, home, source, dht):
        settings = home / "qBittorrent/config/qBittorrent.conf"
        settings.parent.mkdir(parents=True)
        settings.write_text(
            f"[LegalNotice]\nAccepted=true\n[BitTorrent]\nSession\\DHTEnabled={str(dht).lower()}\n"
            f"Session\\LSDEnabled=false\nSession\\PeXEnabled=false\nSession\\DefaultSavePath={home}/files\n"
            "Session\\QueueingSystemEnabled=false\n[Network]\nPortForwardingEnabled=false\n[Preferences]\n"
            "Connection\\ResolvePeerCountries=false\nAdvanced\\updateCheck=false\nWebUI\\Address=127.0.0.1\n"
            "WebUI\\UseUPnP=false\n")
        return ["qbittorrent-nox", f"--profile={home}", source]

    def _libtorrent(self, home, source, dht, **settings):
        assert not dht
        return [sys.executable, LIBTORRENT_PEER, source, "files", json.dumps(settings)]
