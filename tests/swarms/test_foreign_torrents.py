"""The command with other people's torrents, trackers and web seeds, which a server of the test imitates on loopback."""

import base64
import concurrent.futures
import gzip
import hashlib
import http.server
import json
import os
import random
import socket
import struct
import threading
import urllib.parse

import libtorrent
import pytest

from cluster import command, wait_until

pytestmark = pytest.mark.long(seconds=40)

CONTENT = random.Random(3).randbytes(200_000)
PIECE = 16384


class Web(http.server.BaseHTTPRequestHandler):
    """/files/… serves ranges, /moved/… redirects there, /login/… wants ada's login, /whole/… ignores ranges.
    /NAME/announce is a tracker. Those in `peers` tell of one port for each announce, and fail when they have no more."""
    protocol_version = "HTTP/1.1"

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        url = urllib.parse.urlsplit(self.path)
        _, kind, rest = url.path.split("/", 2)
        event = urllib.parse.parse_qs(url.query).get("event", [""])[0]
        self.server.requests.append((kind, event, self.client_address[1]))
        if kind == "moved":
            self.answer(302, Location=f"../{'../' * rest.count('/')}login/{rest}")
        elif kind == "login" and self.headers["Authorization"] != "Basic " + base64.b64encode(b"ada:p@ss").decode():
            self.answer(401)
        elif kind == "refusing":
            self.answer(403, libtorrent.bencode({"failure reason": "unregistered torrent"}))
        elif kind in self.server.peers and not self.server.peers[kind]:
            self.answer(503)
        elif kind in self.server.peers:
            peer = socket.inet_aton("127.0.0.1") + struct.pack(">H", self.server.peers[kind].pop(0))
            self.answer(200, libtorrent.bencode({"interval": 1, "peers": peer}))
        elif kind == "whole":
            self.answer(200, self.server.files[rest.encode()])
        elif rest == "announce":
            answer = libtorrent.bencode({"interval": 1800, "min interval": 900, "peers": b""})
            self.answer(200, gzip.compress(answer), Content_Encoding="gzip")
        else:
            first, last = map(int, self.headers["Range"][6:].split("-"))
            self.answer(206, self.server.files[urllib.parse.unquote_to_bytes(rest)][first:last + 1])

    def log_message(self, *_):
        pass


@pytest.fixture
def web():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Web) as server:
        server.files, server.requests, server.peers = {b"t/f": CONTENT}, [], {}
        server.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def write_torrent(folder, files=None, trackers=(), web_seed=(), piece=PIECE, **info):
    files = files or {b"f": CONTENT}
    whole = b"".join(files.values())
    hashes = b"".join(hashlib.sha1(whole[at:at + piece]).digest() for at in range(0, len(whole), piece))
    entries = [{"path": [name], "length": len(content)} for name, content in files.items()]
    (folder / "t.torrent").write_bytes(libtorrent.bencode({
        "announce-list": [[tracker] for tracker in trackers], "url-list": list(web_seed),
        "info": {"name": "t", "piece length": piece, "pieces": hashes, "files": entries, **info}}))
    return folder / "t.torrent"


def get(file, timeout="30s", *options):
    return command("torrent", "get", file, "--dir", file.parent, "--data", file.parent / "no cluster", "--timeout", timeout,
                   *options)


def test_odd_names_are_made_harmless_with_a_note(web, tmp_path):
    names = {b"caf\xe9": "café", b"Icon\r": "Icon_", b"AC/DC": "AC_DC", b"..": "__", b"n" * 250: "n" * 250,
             b"n" * 251: "n" * 251}
    files = {name: CONTENT[:100] + name for name in names}
    web.files = {b"t/" + name: content for name, content in files.items()}
    file = write_torrent(tmp_path, files, web_seed=[web.url + "/files/"], piece=32 << 20)
    shown = command("torrent", "show", file, "--json")
    assert [each["path"] for each in json.loads(shown.stdout)["paths"]] == [f"t/{name}" for name in names.values()]
    done = get(file)
    assert done.returncode == 0 and "t/AC/DC is stored as t/AC_DC" in done.stderr, done.stderr
    assert {path.name: path.read_bytes() for path in (tmp_path / "t").iterdir()} == {names[k]: v for k, v in files.items()}


def test_a_web_seed_is_followed_with_its_login_on_one_connection(web, tmp_path):
    done = get(write_torrent(tmp_path, web_seed=[web.url.replace("//", "//ada:p%40ss@") + "/moved/"]))
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "t/f").read_bytes() == CONTENT
    assert [kind for kind, _, _ in web.requests] == ["moved"] + ["login"] * 13
    assert len({port for _, _, port in web.requests}) == 1


def test_a_private_torrent_uses_its_first_working_tracker_and_tells_it_of_the_completion(web, tmp_path):
    trackers = [f"{web.url}/{name}/announce" for name in ("first", "second")]
    assert get(write_torrent(tmp_path, trackers=trackers, web_seed=[web.url + "/files/"], private=1)).returncode == 0
    assert [(kind, event) for kind, event, _ in web.requests if kind != "files"] == [
        ("first", "started"), ("first", "completed"), ("first", "stopped")]


def accept_peer(listener):
    """Answers the handshake with the same torrent and another id."""
    listener.settimeout(30)
    connection, _ = listener.accept()
    connection.settimeout(30)
    connection.sendall(connection.recv(68, socket.MSG_WAITALL)[:48] + b"%020d" % listener.getsockname()[1])
    return connection


def test_a_private_torrent_drops_its_peers_when_it_changes_the_tracker(web, tmp_path):
    with (socket.create_server(("127.0.0.1", 0)) as old, socket.create_server(("127.0.0.1", 0)) as new,
          concurrent.futures.ThreadPoolExecutor() as pool):
        web.peers = {"first": [old.getsockname()[1]], "second": [new.getsockname()[1]] * 3}
        fetch = pool.submit(get, write_torrent(tmp_path, trackers=[f"{web.url}/{name}/announce" for name in web.peers],
                                               private=1), "9")
        with accept_peer(old) as dropped, accept_peer(new):
            while dropped.recv(1000):
                pass
            assert "and 1 peer" in fetch.result().stderr.splitlines()[-1]
        old.setblocking(False)
        with pytest.raises(BlockingIOError):
            old.accept()


@pytest.mark.parametrize("link", [os.symlink, os.link])
def test_a_repair_does_not_write_through_a_link(web, tmp_path, link):
    file = write_torrent(tmp_path, web_seed=[web.url + "/files/"])
    (tmp_path / "t").mkdir()
    for other in b"short", CONTENT[:-1] + b"!", CONTENT + b"more":
        (tmp_path / "other").write_bytes(other)
        link(tmp_path / "other", tmp_path / "t/f")
        assert get(file, "30", "--repair").returncode == 0
        assert (tmp_path / "other").read_bytes() == other and (tmp_path / "t/f").read_bytes() == CONTENT
        (tmp_path / "t/f").unlink()
    (tmp_path / "other").write_bytes(b"mine")
    link(tmp_path / "other", tmp_path / f"t/f.{str(libtorrent.torrent_info(str(file)).info_hash())[:8]}.part")
    assert ".part is a link" in get(file).stderr
    assert (tmp_path / "other").read_bytes() == b"mine"


@pytest.mark.parametrize("only, fetched", [("f", ["f"]), ("./f", ["f"]), ("t/f", ["f"]), ("t", ["t"]), ("t/t", ["t"])])
def test_only_takes_paths_with_and_without_the_name_of_the_torrent(web, tmp_path, only, fetched):
    web.files[b"t/t"] = b"named as the torrent"
    done = get(write_torrent(tmp_path, {b"f": CONTENT, b"t": web.files[b"t/t"]}, web_seed=[web.url + "/files/"]), "30",
               "--only", only)
    assert done.stdout.startswith(f"the chosen part of {tmp_path}/t is complete"), done.stderr
    assert os.listdir(tmp_path / "t") == fetched


@pytest.mark.parametrize("kind, served, words", [
    ("whole", 20_000, "it does not serve ranges of t/f"), ("files", 0, "it sent 0 bytes for a range of")])
def test_a_web_seed_that_sends_more_or_less_is_reported(web, tmp_path, kind, served, words):
    web.files[b"t/f"] = CONTENT[:served]
    file = write_torrent(tmp_path, {b"f": CONTENT[:20_000]}, web_seed=[f"{web.url}/{kind}/"])
    done = get(file, "3")
    assert done.returncode == 3 and words in done.stderr


def test_a_fetch_that_waits_says_why_and_times_out(web, tmp_path):
    web.files[b"t/f"] = bytes(len(CONTENT))
    trackers = [f"{web.url}/{name}/announce" for name in ("refusing", "patient")]
    done = get(write_torrent(tmp_path, trackers=trackers, web_seed=[web.url + "/files/"]), "5")
    *waiting, last = done.stderr.splitlines()
    assert done.returncode == 3 and "timed out after 5 s" in last
    for words in "unregistered torrent", "its files differ from the torrent's", "waiting for pieces":
        assert words in "".join(waiting) and words in last
    assert [event for kind, event, _ in web.requests if kind == "patient"] == ["started", "stopped"]


def test_libtorrent_is_not_asked_for_the_padding_of_a_hybrid_torrent(tmp_path):
    storage = libtorrent.file_storage()
    (tmp_path / "seed/small").mkdir(parents=True)
    for number in range(200):
        (tmp_path / f"seed/small/{number}").write_bytes(CONTENT[number:number + 500])
        storage.add_file(f"small/{number}", 500)
    made = libtorrent.create_torrent(storage, 256 << 10)
    libtorrent.set_piece_hashes(made, str(tmp_path / "seed"))
    (tmp_path / "t.torrent").write_bytes(libtorrent.bencode(made.generate()))
    session = libtorrent.session({"listen_interfaces": "127.0.0.1:0", "enable_dht": False, "dht_bootstrap_nodes": "",
                                  "enable_lsd": False, "enable_upnp": False, "enable_natpmp": False})
    seed = session.add_torrent({"ti": libtorrent.torrent_info(str(tmp_path / "t.torrent")), "save_path": str(tmp_path / "seed")})
    wait_until(lambda: seed.status().is_seeding, 30, "libtorrent's check")
    done = get(tmp_path / "t.torrent", "30", "--peer", f"127.0.0.1:{session.listen_port()}")
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "small/199").read_bytes() == CONTENT[199:699]
    assert wait_until(lambda: seed.status().total_payload_upload, 30, "libtorrent's count") <= 200 * 500


def test_a_udp_tracker_is_found_by_its_name(tmp_path):
    def refuse():
        for answer in struct.pack(">I", 0) + b"%b" + bytes(8), struct.pack(">I", 3) + b"%bheard you":
            request, sender = tracker.recvfrom(2000)
            tracker.sendto(answer % request[12:16], sender)

    with socket.socket(type=socket.SOCK_DGRAM) as tracker:
        tracker.bind(("127.0.0.1", 0))
        threading.Thread(target=refuse, daemon=True).start()
        assert "heard you" in get(write_torrent(tmp_path, trackers=[f"udp://localhost:{tracker.getsockname()[1]}"]), "3").stderr
