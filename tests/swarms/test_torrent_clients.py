"""Real clients, each in a network namespace with no way out, fetch from three nodes and seed to them. Needs root."""

import contextlib
import random
import subprocess

import pytest

import namespaces
from cluster import ASTERISM, wait_until
from namespaces import NETWORK, NamespaceCluster
from torrents import Clients, content_of, listed, put, torrent

pytestmark = pytest.mark.long(seconds=110, lock="bridge")

SIZE = 900_001
WAYS = {"http": [], "udp": [word for k in (1, 2, 3) for word in ("--tracker", f"udp://{NETWORK}.{k}:6969/announce")],
        "dht": ["--no-tracker"]}
CASES = [(client, way) for client in ("aria2", "transmission", "qbittorrent") for way in WAYS]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    if reason := namespaces.why_not():
        pytest.skip(reason)
    with NamespaceCluster(tmp_path_factory.mktemp("nodes")) as running:
        yield running


def content(name):
    return random.Random(name).randbytes(SIZE)


def exchange(nodes, clients, name, client, options, seed_options=(), **settings):
    """Starts one client that fetches what the nodes seed, and one that seeds. Returns the link for the nodes."""
    put(nodes, f"/out/{name}", content(name))
    link = torrent(nodes, "seed", f"/out/{name}", "--piece-size", "32K", *options, *seed_options)["magnet"]
    path = clients.give(f"{name}-seed", f"{name}-in", content(name + "-in"))
    made = torrent(nodes, "create", path, "--local", "--piece-size", "32K", "-o", clients.folder / f"{name}.torrent", *options)
    clients.start(client, f"{name}-seed", made["file"], **settings)
    clients.start(client, f"{name}-leech", link, **settings)
    return made["magnet"]


def wait_for_both_directions(nodes, clients, names, seconds):
    missing = {(name, side) for name in names for side in ("client", "node")}

    def arrived():
        for name, side in sorted(missing):
            if (clients.has(f"{name}-leech", name, content(name)) if side == "client" else
                    content_of(nodes, f"/in/{name}-in") == content(name + "-in")):
                missing.remove((name, side))
        return not missing
    try:
        wait_until(arrived, seconds, "all copies", every=0.5)
    finally:
        print("missing:", sorted(missing))


def test_libtorrent_exchanges_v2_and_hybrid_torrents_and_insists_on_encryption_or_utp(nodes, tmp_path):
    tcp = {"enable_outgoing_utp": False, "enable_incoming_utp": False}
    cases = {"v2": (["--format", "v2"], tcp), "hybrid": (["--format", "hybrid"], tcp),
             "rc4": ([], {**tcp, "out_enc_policy": 0, "in_enc_policy": 0, "allowed_enc_level": 2}),
             "utp": ([], {"enable_outgoing_tcp": False, "enable_incoming_tcp": False})}
    with Clients(nodes, tmp_path) as clients:
        for name, (options, settings) in cases.items():
            link = exchange(nodes, clients, name, "libtorrent", options, **settings)
            torrent(nodes, "get", link, "--into", "/in", "--detach")
        wait_for_both_directions(nodes, clients, cases, 90)


def test_commands_on_other_machines_share_their_pieces(nodes, tmp_path):
    put(nodes, "/out/shared", content("shared"))
    link = torrent(nodes, "seed", "/out/shared", "--piece-size", "16K", "--upload-limit", "50K")["magnet"]
    with Clients(nodes, tmp_path) as clients:
        for number in range(6):
            clients.start("asterism", f"get{number}", link)
        wait_until(lambda: all(clients.has(f"get{number}", "shared", content("shared")) for number in range(6)), 90, "copies")
    assert listed(nodes, "shared")["uploaded"] < 4 * SIZE


@contextlib.contextmanager
def more_dht_nodes(nodes, folder, count):
    """Commands that seed local files are nodes of the cluster's DHT. Transmission needs nine to use it."""
    (folder / "filler").write_text("filler")
    seeds = [subprocess.Popen([ASTERISM, "torrent", "seed", folder / "filler", "--no-tracker", "--listen", f"{NETWORK}.254:0",
                               "--data", nodes.data], stdout=subprocess.DEVNULL) for _ in range(count)]
    try:
        yield
    finally:
        for seed in seeds:
            seed.terminate()
            seed.wait()


def test_clients_fetch_and_seed_by_each_way_while_a_seeding_node_is_killed(nodes, tmp_path):
    with Clients(nodes, tmp_path) as clients, more_dht_nodes(nodes, tmp_path, 10):
        links = {f"{client}-{way}": exchange(nodes, clients, f"{client}-{way}", client, WAYS[way], ["--upload-limit", "40K"],
                                             dht=way == "dht") for client, way in reversed(CASES)}
        wait_until(lambda: listed(nodes, "aria2-http")["uploaded"] > SIZE / 3, 90, "a part of the file", every=0.2)
        assert not clients.has("aria2-http-leech", "aria2-http", content("aria2-http"))
        nodes.kill(2)
        for link in links.values():
            torrent(nodes, "get", link, "--into", "/in", "--detach")
        # Transmission takes minutes to trust a DHT.
        wait_for_both_directions(nodes, clients, links, 500)
