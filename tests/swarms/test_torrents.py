"""The command, the tracker and the DHT of three nodes on loopback. libtorrent only reads and writes torrents here."""

import contextlib
import http.server
import json
import os
import random
import socket
import struct
import subprocess
import threading
import urllib.parse

import libtorrent
import pytest
import requests

from cluster import ASTERISM, OTHER_PORT_OFFSET, PORT_OFFSET, Cluster, command, wait_until
from torrents import console, content_of, listed, put, refusal, torrent

pytestmark = [pytest.mark.quick(seconds=40), pytest.mark.needs("swarms")]

SEED, OTHER_SEED = (f"127.0.0.1:{port + PORT_OFFSET}" for port in (6891, 6890))
RANDOM = random.Random(1)
FILES = {"a.bin": RANDOM.randbytes(300_001), "empty": b"", "sub/b ü.txt": b"small", "sub/c": RANDOM.randbytes(70_000)}


def write_files(folder):
    for name, content in FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    return folder


def read_files(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@contextlib.contextmanager
def local_seed(cluster, path, *options):
    with subprocess.Popen([ASTERISM, "torrent", "seed", path, "--data", cluster.data, "--json", *options],
                          stdout=subprocess.PIPE) as seed:
        try:
            yield json.loads(seed.stdout.readline())
        finally:
            seed.terminate()
    assert seed.returncode == 0


def ask_tracker(node, path="announce", **parameters):
    if path.endswith("announce"):
        parameters = {"peer_id": b"p" * 20, "port": 7001, "left": 1, **parameters}
    query = urllib.parse.urlencode(parameters, quote_via=urllib.parse.quote)
    return libtorrent.bdecode(requests.get(f"http://{node['address']}:{node['tracker']}/{path}?{query}", timeout=30).content)


def datagram(node, port, request):
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.settimeout(30)
        udp.sendto(request, (node["address"], node[port]))
        return udp.recv(2000)


def udp_announce(node, swarm, port, path=b"", uploaded=0):
    connection = datagram(node, "tracker", struct.pack(">QII", 0x41727101980, 0, 5))[8:]
    request = struct.pack(">II20s20sQQQIIIiH", 1, 6, swarm, b"u" * 20, 0, 0, uploaded, 1, 0, 0, -1, port)
    return connection, datagram(node, "tracker", connection + request + bytes([2, len(path)]) + path)


def test_an_idle_service_has_stored_nothing(cluster):
    assert torrent(cluster, "list")["torrents"] == []
    assert not list(cluster.data.glob("n*/data/swarms"))


@pytest.mark.parametrize("form, flags", [("v1", "v1_only"), ("v2", "v2_only"), ("hybrid", None)])
def test_torrents_have_the_hashes_that_libtorrent_computes(cluster, tmp_path, form, flags):
    for path in write_files(tmp_path / "set"), tmp_path / "set/a.bin":
        made = torrent(cluster, "create", path, "--format", form, "--piece-size", "64K", "-o", tmp_path / f"{path.name}.t")
        storage = libtorrent.file_storage()
        for name, content in FILES.items() if path.is_dir() else [("", FILES["a.bin"])]:
            storage.add_file(f"{path.name}/{name}".rstrip("/"), len(content))
        theirs = libtorrent.create_torrent(storage, 65536, getattr(libtorrent.create_torrent, flags) if flags else 0)
        libtorrent.set_piece_hashes(theirs, str(path.parent))
        ours = libtorrent.bdecode((tmp_path / f"{path.name}.t").read_bytes())
        assert ours[b"info"] == theirs.generate()[b"info"]
        assert ours.get(b"piece layers") == theirs.generate().get(b"piece layers")
        hashes = libtorrent.torrent_info(made["file"]).info_hashes()
        assert made["hash"] == str(hashes.v2 if form == "v2" else hashes.v1)[:40]


def test_a_directory_of_the_cluster_is_fetched_in_part_and_then_whole_by_the_dht_and_stopped(cluster, tmp_path):
    for name, content in FILES.items():
        put(cluster, f"/shared/set/{name}", content)
    link = torrent(cluster, "seed", "/shared/set", "--no-tracker", "--piece-size", "32K")["magnet"]
    shown = listed(cluster, "set")
    assert (shown["state"], shown["nodes"], shown["map"]) == ("seeding", 3, "9" * 12)
    torrent(cluster, "get", link, "--dir", tmp_path, "--only", "sub")
    assert set(read_files(tmp_path / "set")) == {"sub/b ü.txt", "sub/c"}
    torrent(cluster, "get", link, "--dir", tmp_path)
    assert read_files(tmp_path / "set") == FILES
    (tmp_path / "set/a.bin").write_text("mine")
    assert "exists and is not the torrent's file" in refusal(cluster, "get", link, "--dir", tmp_path)
    assert "has no file or directory nothing" in refusal(cluster, "get", link, "--dir", tmp_path, "--only", "nothing")
    assert "/shared/set" in command("torrent", "list", "--data", cluster.data).stdout
    torrent(cluster, "stop", "set")
    assert "no such torrent" in refusal(cluster, "list", "set")
    assert content_of(cluster, "/shared/set/a.bin") == FILES["a.bin"]


def test_a_file_that_changes_stops_its_torrent(cluster):
    put(cluster, "/changes", b"before")
    torrent(cluster, "seed", "/changes")
    put(cluster, "/changes", b"after!")
    wait_until(lambda: "has changed" in listed(cluster, "changes")["problem"], 30, "the change to be noticed", every=0.2)
    assert listed(cluster, "changes")["state"] == "failed"


def test_a_web_seed_alone_is_enough(cluster, tmp_path):
    class Ranges(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            first, last = map(int, self.headers["Range"][6:].split("-"))
            self.send_response(206)
            self.send_header("Content-Length", str(last + 1 - first))
            self.end_headers()
            self.wfile.write(FILES[urllib.parse.unquote(self.path).removeprefix("/files/web/")][first:last + 1])

    with http.server.HTTPServer(("127.0.0.1", 0), Ranges) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        made = torrent(cluster, "create", write_files(tmp_path / "web"), "--no-tracker", "-o", tmp_path / "t", "--web-seed",
                       f"http://127.0.0.1:{server.server_port}/files")
        assert torrent(cluster, "get", made["file"], "--into", "/from/web")["path"] == "/from/web/web"
        server.shutdown()
    assert {name: content_of(cluster, f"/from/web/web/{name}") for name in FILES} == FILES


def fetch_from_a_seed_that_leaves(cluster, path, into, *options):
    """Returns the link."""
    with local_seed(cluster, path, "--piece-size", "32K", "--listen", SEED) as made:
        torrent(cluster, "get", made["magnet"], "--into", into, "--peer", SEED, *options)
    return made["magnet"]


def test_a_repeated_fetch_is_complete_at_once_and_deletes_nothing(cluster, tmp_path):
    link = fetch_from_a_seed_that_leaves(cluster, write_files(tmp_path / "twice"), "/repeated")
    torrent(cluster, "get", link, "--into", "/repeated", "--detach")
    assert (listed(cluster, "twice")["state"], listed(cluster, "twice")["nodes"]) == ("seeding", 3)
    again = command("torrent", "get", link, "--into", "/repeated", "--only", "sub", "--data", cluster.data)
    assert again.returncode == 0 and "/repeated/twice is complete" in again.stdout
    torrent(cluster, "get", link, "--dir", tmp_path / "copy")
    assert read_files(tmp_path / "copy/twice") == FILES


def test_a_repeated_fetch_notices_a_changed_file_and_keeps_the_metainfo(cluster, tmp_path):
    def replace(content):
        (tmp_path / "edited").write_bytes(content)
        assert command("fs", "put", "-f", "--data", cluster.data, tmp_path / "edited", "/repeated/edited").returncode == 0

    (tmp_path / "edited").write_bytes(b"before")
    link = fetch_from_a_seed_that_leaves(cluster, tmp_path / "edited", "/repeated")
    replace(b"after!")
    assert "is not the torrent's file" in refusal(cluster, "get", link, "--into", "/repeated")
    replace(b"before")
    assert torrent(cluster, "get", link, "--into", "/repeated")["bytes"] == 6


def test_a_fetched_file_that_is_removed_stops_its_torrent(cluster, tmp_path):
    (tmp_path / "removed").write_bytes(b"removed")
    fetch_from_a_seed_that_leaves(cluster, tmp_path / "removed", "/repeated")
    assert command("fs", "rm", "--data", cluster.data, "/repeated/removed").returncode == 0
    wait_until(lambda: listed(cluster, "removed")["state"] == "failed", 30, "the removal to be noticed", every=0.2)


def test_a_seeded_file_that_is_moved_away_and_back_is_seeded_again(cluster, tmp_path):
    put(cluster, "/wanders", b"there and back")
    link = torrent(cluster, "seed", "/wanders")["magnet"]
    for source, target, state in ("/wanders", "/away", "failed"), ("/away", "/wanders", "seeding"):
        assert command("fs", "mv", "--data", cluster.data, source, target).returncode == 0
        wait_until(lambda: listed(cluster, "wanders")["state"] == state, 30, state, every=0.2)
    torrent(cluster, "get", link, "--dir", tmp_path, "--timeout", "60")
    assert (tmp_path / "wanders").read_bytes() == b"there and back"


def test_nodes_with_some_files_serve_them_and_are_no_seeds(cluster, tmp_path):
    link = fetch_from_a_seed_that_leaves(cluster, write_files(tmp_path / "some"), "/partial", "--only", "sub/c")
    swarm = bytes.fromhex(listed(cluster, "some")["hash"])
    wait_until(lambda: listed(cluster, "some")["nodes"] == 3, 30, "all nodes")
    wait_until(lambda: ask_tracker(cluster.nodes[0], "scrape", info_hash=swarm)[b"files"][swarm][b"complete"] == 0, 30, "no seed")
    torrent(cluster, "get", link, "--dir", tmp_path / "copy", "--only", "sub/c", "--timeout", "60")
    assert read_files(tmp_path / "copy") == {"some/sub/c": FILES["sub/c"]}


def test_a_repair_overwrites_what_differs_here_and_in_the_cluster(cluster, tmp_path):
    damage = {"a.bin": FILES["a.bin"][:100_000], "sub/b ü.txt": b"SMALL", "sub/c": FILES["sub/c"] + b"more"}
    write_files(tmp_path / "copy/mended")
    for name, content in damage.items():
        (tmp_path / "copy/mended" / name).write_bytes(content)
        put(cluster, f"/repair/mended/{name}", content)
    assert command("fs", "chmod", "-R", "777", "/repair", "--user", "root", "--data", cluster.data).returncode == 0
    with local_seed(cluster, write_files(tmp_path / "mended"), "--piece-size", "32K", "--listen", SEED) as made:
        for target in ("--dir", tmp_path / "copy"), ("--into", "/repair"):
            assert "--repair" in refusal(cluster, "get", made["magnet"], *target, "--peer", SEED)
            torrent(cluster, "get", made["magnet"], *target, "--peer", SEED, "--repair")
    assert read_files(tmp_path / "copy/mended") == FILES
    assert {name: content_of(cluster, f"/repair/mended/{name}") for name in FILES} == FILES


def test_a_directory_with_one_file_is_served_in_v2(cluster, tmp_path):
    put(cluster, "/single/only", b"one file")
    (tmp_path / "local").mkdir()
    (tmp_path / "local/mine").write_bytes(b"another")
    with local_seed(cluster, tmp_path / "local", "--format", "v2") as made:
        for link in made["magnet"], torrent(cluster, "seed", "/single", "--format", "v2")["magnet"]:
            torrent(cluster, "get", link, "--dir", tmp_path / "copy", "--timeout", "60")
    assert read_files(tmp_path / "copy") == {"only": b"one file", "mine": b"another"}


def test_files_have_mktorrents_order_and_arrive_with_their_modes(cluster, tmp_path):
    (tmp_path / "modes/a").mkdir(parents=True)
    (tmp_path / "modes/a/run").write_text("#!/bin/sh")
    (tmp_path / "modes/a/run").chmod(0o700)
    (tmp_path / "modes/a.txt").write_text("text")
    with local_seed(cluster, tmp_path / "modes") as made:
        assert [file["path"] for file in torrent(cluster, "show", made["magnet"])["paths"]] == ["modes/a.txt", "modes/a/run"]
        subprocess.run([ASTERISM, "torrent", "get", made["magnet"], "--dir", tmp_path / "copy", "--data", cluster.data],
                       umask=0o027, check=True, timeout=60)
    assert [(tmp_path / "copy/modes" / name).stat().st_mode & 0o777 for name in ("a.txt", "a/run")] == [0o640, 0o750]


def test_a_torrent_of_the_present_folder_has_its_name_and_no_pipes(cluster, tmp_path):
    folder = write_files(tmp_path / "here")
    os.mkfifo(folder / "pipe")
    for path, inside in ("..", folder / "sub"), (".", folder):
        subprocess.run([ASTERISM, "torrent", "create", path, "--data", cluster.data], cwd=inside, check=True, timeout=60)
        shown = torrent(cluster, "show", inside / "here.torrent")
        assert [file["path"] for file in shown["paths"]] == [f"here/{name}" for name in FILES]
        (inside / "here.torrent").unlink()
    assert "pipe is not a regular file" in refusal(cluster, "create", folder / "pipe")
    for source in folder / "pipe", shown["hash"]:
        assert "give a .torrent file of this machine, or a link" in refusal(cluster, "get", source)


def test_the_link_of_a_private_torrent_says_what_is_missing(cluster, tmp_path):
    put(cluster, "/secret", b"for members")
    link = torrent(cluster, "seed", "/secret", "--private")["magnet"]
    assert "use its .torrent file" in refusal(cluster, "get", link, "--dir", tmp_path, "--timeout", "3")


def test_a_torrent_that_is_added_again_keeps_its_upload_limit(cluster, tmp_path):
    def fetch(seconds):
        return command("torrent", "get", link, "--dir", tmp_path, "--timeout", seconds, "--data", cluster.data).returncode

    put(cluster, "/limited/slow", RANDOM.randbytes(1_000_000))
    link = torrent(cluster, "seed", "/limited/slow", "--upload-limit", "16K")["magnet"]
    torrent(cluster, "seed", "/limited/slow")
    torrent(cluster, "get", link, "--into", "/limited")
    assert fetch("4") == 3  # three nodes need 20 s
    torrent(cluster, "seed", "/limited/slow", "--upload-limit", "0")
    assert fetch("12") == 0


def test_a_torrent_that_is_in_the_way_is_named_by_its_hash(cluster):
    put(cluster, "/first/twin", b"the same")
    put(cluster, "/second/twin", b"the same")
    first = torrent(cluster, "seed", "/first/twin")["hash"]
    assert f"asterism torrent stop {first}" in refusal(cluster, "seed", "/second/twin")
    second = torrent(cluster, "seed", "/second/twin", "--format", "v2")["hash"]
    assert f"such as {min(first, second)}" in refusal(cluster, "stop", "twin")


def test_nodes_are_a_web_seed_of_public_torrents(cluster):
    for name, content in FILES.items():
        put(cluster, f"/served/{name}", content)
    public, private = (torrent(cluster, "seed", "/served", "--piece-size", "32K", flag) for flag in ("--no-tracker", "--private"))
    seed = f"http://127.0.0.2:{cluster.nodes[1]['tracker']}/seed"

    def ask(path, swarm=public["hash"], method="GET", **headers):
        answer = requests.request(method, f"{seed}/{swarm}/served/{path}", headers=headers, timeout=30)
        return answer.status_code, answer.content
    wait_until(lambda: ask("empty") == (200, b""), 30, "the node to seed")
    assert {name: ask(name)[1] for name in FILES} == FILES
    for asked, part in ("5-40000", slice(5, 40001)), ("69990-", slice(69990, None)), ("-7", slice(-7, None)):
        assert ask("sub/c", Range=f"bytes={asked}") == (206, FILES["sub/c"][part])
    assert ask("sub/c", Range="bytes=70000-") == (416, b"")
    assert ask("sub/c", method="HEAD") == (200, b"")
    assert ask("nothing")[0] == ask("sub/c", private["hash"])[0] == ask("sub/c", "00")[0] == 404
    assert ask("sub/c", Origin="http://example.org")[0] == 403


def test_any_node_tells_of_peers_that_announced_at_another(cluster):
    swarm = b"+ %\0" * 5
    assert ask_tracker(cluster.nodes[0], info_hash=swarm, event="started")[b"peers"] == b""
    wait_until(lambda: udp_announce(cluster.nodes[1], swarm, 7002)[1][20:] == bytes([127, 0, 0, 1, 27, 89]), 30, "the peer")
    counts = {swarm: {b"complete": 1, b"downloaded": 1, b"incomplete": 1}}
    wait_until(lambda: ask_tracker(cluster.nodes[2], "scrape", info_hash=swarm)[b"files"] == counts, 30, "both peers")
    assert ask_tracker(cluster.nodes[2], info_hash=swarm, compact=0)[b"peers"] == [{b"ip": b"127.0.0.1", b"port": 7002}]
    connection, _ = udp_announce(cluster.nodes[1], swarm, 7002)
    scrape = struct.pack(">II20s", 2, 9, swarm)
    assert datagram(cluster.nodes[1], "tracker", connection + scrape) == struct.pack(">5I", 2, 9, 1, 1, 1)
    assert datagram(cluster.nodes[1], "tracker", bytes(8) + scrape)[:4] == struct.pack(">I", 3)
    assert ask_tracker(cluster.nodes[0], info_hash=swarm, event="stopped")[b"incomplete"] == 0


def test_the_dht_stores_a_peer_only_with_its_token(cluster):
    def query(method, **arguments):
        message = {"t": b"aa", "y": b"q", "q": method, "ro": 1, "a": {"id": b"i" * 20, **arguments}}
        return libtorrent.bdecode(datagram(cluster.nodes[0], "dht", libtorrent.bencode(message)))

    swarm = {"info_hash": b"d" * 20}
    assert query("announce_peer", port=80, token=b"12345678", **swarm)[b"e"][0] == 203
    token = query("get_peers", **swarm)[b"r"][b"token"]
    assert query("announce_peer", port=81, token=token, **swarm)[b"y"] == b"r"
    assert query("get_peers", **swarm)[b"r"][b"values"] == [bytes([127, 0, 0, 1, 0, 81])]
    assert query("vote")[b"e"][0] == 204
    wait_until(lambda: len(query("find_node", target=b"t" * 20)[b"r"][b"nodes"]) >= 2 * 26, 30, "the other nodes")


def test_bad_requests_are_refused_with_their_cause(cluster, tmp_path):
    node = cluster.nodes[0]
    assert b"info_hash" in ask_tracker(node, info_hash=b"short")[b"failure reason"]
    assert b"peers" in ask_tracker(node, info_hash=b"x" * 20, colour=1, numwant="", left="Infinity", event="update")
    assert b"files" in ask_tracker(node, "scrape", info_hash=b"x" * 20, colour=1)
    foreign = {"Origin": "http://example.org"}
    assert requests.get(f"http://127.0.0.1:{node['tracker']}/announce", headers=foreign, timeout=30).status_code == 403
    assert requests.post(console(cluster) + "/swarms/list", json={}, headers=foreign, timeout=30).status_code == 403
    for body in {"colour": 1}, {"path": 1}, {"path": "/x", "piece_bytes": -1}, {"path": "relative"}:
        assert requests.post(console(cluster) + "/swarms/make", json=body, timeout=30).status_code == 400
    (tmp_path / "bad").write_text("d4:infoi1ee")
    assert "piece length" in refusal(cluster, "get", tmp_path / "bad")
    assert "power of two" in refusal(cluster, "create", tmp_path / "bad", "--piece-size", "20K")
    assert f"{tmp_path}/absent" in refusal(cluster, "seed", tmp_path / "absent")


@pytest.mark.parametrize("options, refused", [({"erlang_cookie": "private"}, True), ({"torrent_hosts": "names"}, False)])
def test_only_its_own_setting_lets_a_torrent_use_https(tmp_path, options, refused):
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, **options) as own:
        link = f"magnet:?xt=urn:btih:{'12' * 20}&dn=absent&tr=https://127.0.0.1:{6899 + PORT_OFFSET}/announce"
        torrent(own, "get", link, "--into", "/absent", "--detach")
        problem = wait_until(lambda: listed(own, "absent")["problem"], 20, "the tracker's problem")
        assert ("https needs a cluster with --torrent-hosts names" in problem) == refused, problem


def test_a_fetch_into_the_cluster_goes_on_after_all_nodes_were_killed(cluster, tmp_path):
    content = RANDOM.randbytes(1_000_000)
    (tmp_path / "large").write_bytes(content)
    with local_seed(cluster, tmp_path / "large", "--piece-size", "32K", "--listen", OTHER_SEED) as made:
        # Only the tracker knows the seed, and forgets it.
        torrent(cluster, "get", made["magnet"], "--into", "/fetched", "--download-limit", "200K", "--detach")
        wait_until(lambda: listed(cluster, "large")["done"] > 400_000, 60, "a part of the file", every=0.1)
        assert content_of(cluster, "/fetched/large") is None
        cluster.kill_all()
        cluster.begin()
        assert requests.post(console(cluster) + "/swarms/show", json={"torrent": "large"}, timeout=60).status_code == 200
        wait_until(lambda: listed(cluster, "large")["state"] == "seeding", 60, "the rest", every=0.2)
    assert listed(cluster, "large")["downloaded"] < 700_000
    assert content_of(cluster, "/fetched/large") == content
    cluster.kill(0)
    torrent(cluster, "get", made["magnet"], "--dir", tmp_path / "again")
    assert (tmp_path / "again/large").read_bytes() == content
    cluster.start(0)
    assert command("verify", "--data", cluster.data).returncode == 0


def test_a_private_tracker_serves_members_and_listed_torrents_and_keeps_ratios(tmp_path):
    password = tmp_path / "password"
    password.write_text("a long password\n")
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, tracker_access="members", authentication=True,
                 admin_password_file=password) as cluster:
        node, swarm = cluster.nodes[0], b"s" * 20
        url = torrent(cluster, "tracker", "add", "ada")["members"][0]["announce"][0]
        path = urllib.parse.urlparse(url).path[1:]
        assert b"no key" in ask_tracker(node, info_hash=swarm)[b"failure reason"]
        assert b"not allowed" in ask_tracker(node, path, info_hash=swarm)[b"failure reason"]
        torrent(cluster, "tracker", "allow", swarm.hex())
        for uploaded in 100, 300, 100, 300:  # the third one is late
            assert b"peers" in ask_tracker(node, path, info_hash=swarm, uploaded=uploaded, downloaded=50)
        # The client pauses, resumes, and sends more than before.
        key = path.split("/")[0]
        assert b"peers" in ask_tracker(node, info_hash=swarm, passkey=key, event="started", uploaded=0, downloaded=0)
        assert b"peers" in ask_tracker(node, info_hash=swarm, passkey=key, uploaded=400, downloaded=60)
        assert udp_announce(node, swarm, 7002, f"/announce?passkey={key}".encode())[1][:4] == struct.pack(">I", 1)
        assert udp_announce(node, swarm, 7002, f"/{path}".encode(), uploaded=7)[1][:4] == struct.pack(">I", 1)
        assert udp_announce(node, swarm, 7002)[1][:4] == struct.pack(">I", 3)

        def order(name, user, **body):
            return requests.post(f"{console(cluster)}/{name}", json=body, auth=user and (user, "a long password"), timeout=60)
        assert requests.post(f"{console(cluster)}/files/write?path=/secret", data=b"x" * 1000, auth=("admin", "a long password"),
                             headers={"Content-Type": "application/octet-stream"}, timeout=60).text == "{}"
        torrent(cluster, "seed", "/secret", "--private")
        torrent(cluster, "show", "secret", "--member", "ada", "-o", tmp_path / "t")
        torrent(cluster, "get", tmp_path / "t", "--dir", tmp_path)
        assert (tmp_path / "secret").read_bytes() == b"x" * 1000
        login = "--data", cluster.data, "--user", "admin", "--password-file", password, "-e"
        assert command("cql", *login, "CREATE ROLE bob WITH LOGIN = true AND PASSWORD = 'a long password'").returncode == 0
        assert order("swarms/list", None).status_code == 401
        assert order("swarms/list", "bob").json()["torrents"] == []
        assert order("swarms/make", "bob", path="/secret").status_code == order("swarms/members", "bob").status_code == 403
        assert command("cql", *login, "GRANT DESCRIBE ON ALL TORRENTS TO bob").returncode == 0
        assert len(order("swarms/list", "bob").json()["torrents"]) == 1
        assert order("swarms/stop", "bob", torrent="secret").status_code == 403
        assert command("cql", *login, f'GRANT DROP ON TORRENT "{listed(cluster, "secret")["hash"]}" TO bob').returncode == 0
        assert order("swarms/stop", "bob", torrent="secret").status_code == 200

        cluster.kill_all()
        cluster.begin()
        member = torrent(cluster, "tracker", "list")["members"][0]
        assert (member["uploaded"], member["downloaded"]) == (707, 1110)
        torrent(cluster, "tracker", "remove", "ada")
        assert b"no key" in ask_tracker(cluster.nodes[0], path, info_hash=swarm)[b"failure reason"]
