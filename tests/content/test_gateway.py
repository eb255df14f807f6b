"""The HTTP gateway of a real cluster: content is added at one node and read at another."""

import base64
import hashlib
import http.client
import io
import random
import re
import ssl
import tarfile
import urllib.parse
import urllib.request

import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, wait_until
from ipfs import Ipfs

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("content")]

RAW, DAG_PB = 0x55, 0x70
PAGE = b"<!DOCTYPE html><title>home</title>"
LEAVES = [random.Random(seed).randbytes(300_000) for seed in range(10)]


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    return varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value


class Block:
    """Built by hand, since no importer makes DAGs that lack blocks or unfold into terabytes."""

    def __init__(self, data, codec=RAW, size=None, children=()):
        self.data, self.children = data, children
        self.size = len(data) if size is None else size
        self.cid = bytes([1, codec, 0x12, 32]) + hashlib.sha256(data).digest()
        self.text = "b" + base64.b32encode(self.cid).decode().lower().rstrip("=")
        self.path = "/ipfs/" + self.text

    def section(self):
        return varint(len(self.cid + self.data)) + self.cid + self.data

    def dag(self, found):
        if self not in found:
            found.append(self)
            for child in self.children:
                child.dag(found)
        return found


def file_of(*parts):
    size = sum(part.size for part in parts)
    unixfs = field(1, 2) + field(3, size) + b"".join(field(4, part.size) for part in parts)
    return Block(b"".join(field(2, field(1, part.cid)) for part in parts) + field(1, unixfs), DAG_PB, size, parts)


def directory_of(entries):
    links = [field(2, field(1, block.cid) + field(2, name.encode())) for name, block in sorted(entries.items())]
    return Block(b"".join(links) + field(1, field(1, 1)), DAG_PB, children=[entries[name] for name in sorted(entries)])


def car_of(root, without=None):
    header = b"\xa2\x65roots\x81\xd8\x2a\x58\x25\x00" + root.cid + b"\x67version\x01"
    return varint(len(header)) + header + b"".join(block.section() for block in root.dag([]) if block is not without)


LARGE = file_of(*map(Block, LEAVES))
SITE = directory_of({"index.html": Block(PAGE), "_redirects": Block(b"/old/* /new/:splat 302\n/* /index.html 200\n"),
                     "files": directory_of({"large": LARGE, "a <b>.css": Block(b"a{}")})})


def store(cluster, root, without=None):
    Ipfs.of(cluster).import_car(car_of(root, without), pin_roots=False)


def connect(cluster):
    node = cluster.nodes[-1]
    return http.client.HTTPConnection(node["address"], node["ipfs_gateway"], timeout=30)


def ask(cluster, path, method="GET", **headers):
    """The response, with its `body`. Underscores in the names of headers stand for hyphens."""
    connection = connect(cluster)
    try:
        connection.request(method, path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        response = connection.getresponse()
        response.body = response.read()
        return response
    finally:
        connection.close()


def metric(cluster, name):
    node = cluster.nodes[-1]
    with urllib.request.urlopen(f"http://{node['address']}:{node['http']}/metrics", timeout=30) as page:
        return float(re.search(rf"^asterism_ipfs_gateway_{name}\b.* (\S+)$", page.read().decode(), re.M)[1])


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("gateway") / "data", ipfs_dnslinks=f"site.test:{SITE.path}") as running:
        assert ask(running, SITE.path).status == 404
        store(running, SITE)
        yield running


def test_a_file_with_its_headers_ranges_and_conditions(cluster):
    path, content = SITE.path + "/files/large", b"".join(LEAVES)
    whole = ask(cluster, path)
    assert (whole.status, whole.body) == (200, content)
    assert whole.headers["Cache-Control"] == "public, max-age=29030400, immutable"
    assert whole.headers["X-Ipfs-Path"] == path and whole.headers["X-Ipfs-Roots"].endswith("," + LARGE.text)
    assert whole.headers["Access-Control-Allow-Origin"] == "*"
    part = ask(cluster, path, Range="bytes=299990-900009")
    assert (part.status, part.body) == (206, content[299_990:900_010])
    assert ask(cluster, path, If_None_Match=whole.headers["Etag"]).status == 304


def test_one_connection_serves_head_and_get_of_every_form(cluster):
    connection = connect(cluster)
    for tail in ["/", "/files/", "/files/large", "?format=raw", "?format=car", "?format=tar", "/absent"]:
        heads = []
        for method in ["HEAD", "GET"]:
            connection.request(method, SITE.path + tail)
            response = connection.getresponse()
            assert bool(response.read()) == (method == "GET") and not response.will_close
            heads.append((response.status, [pair for pair in response.getheaders() if pair[0] != "Date"]))
        assert heads[0] == heads[1]
    connection.close()


def test_blocks_and_archives(cluster):
    assert ask(cluster, LARGE.path, Accept="application/vnd.ipld.raw").body == LARGE.data
    assert ask(cluster, SITE.path + "?format=car").body == car_of(SITE)
    with tarfile.open(fileobj=io.BytesIO(ask(cluster, SITE.path + "?format=tar").body)) as archive:
        assert archive.extractfile(SITE.text + "/files/large").read() == b"".join(LEAVES)


def test_directories(cluster):
    assert ask(cluster, SITE.path + "?a=1").headers["Location"] == SITE.path + "/?a=1"
    assert ask(cluster, SITE.path + "/").body == PAGE
    link = SITE.path + "/files/a%20%3Cb%3E.css"
    assert f'<a href="{link}">a &#60;b&#62;.css</a>'.encode() in ask(cluster, SITE.path + "/files/").body
    assert ask(cluster, link).headers["Content-Type"] == "text/css; charset=utf-8"


def test_subdomains_and_dnslink_hosts_obey_redirects(cluster):
    moved = urllib.parse.urlsplit(ask(cluster, SITE.path, Host="localhost:8180").headers["Location"])
    assert moved.netloc == SITE.text + ".ipfs.localhost:8180"
    for host in [moved.netloc, "site.test", "site-test.ipns.localhost"]:
        assert ask(cluster, "/any/page", Host=host).body == PAGE
        assert ask(cluster, "/old/a?b=c", Host=host).headers["Location"] == "/new/a?b=c"
    assert ask(cluster, SITE.path + "/old/a").status == 404


def test_a_name_follows_its_record(cluster):
    for root, content in [(SITE.path + "/index.html", PAGE), (SITE.path + "/files/large", b"".join(LEAVES))]:
        name = "/ipns/" + Ipfs.of(cluster).call("name/publish", root, ttl="90s", allow_offline=True)["Name"]
        response = ask(cluster, name)
        assert (response.body, response.headers["Cache-Control"]) == (content, "public, max-age=90")
        assert root.encode() in ask(cluster, name + "?format=ipns-record").body
    assert ask(cluster, "/ipns/unknown.test").status == 502


def test_it_changes_nothing_and_has_no_route_of_the_console(cluster):
    assert ask(cluster, SITE.path, "OPTIONS").status == 204
    assert [ask(cluster, SITE.path, method).status for method in ["POST", "PUT", "DELETE"]] == [405] * 3
    assert [ask(cluster, path).status for path in ["/", "/status", "/metrics", "/api/v0/id"]] == [404] * 4


def test_a_missing_block_is_an_error_also_in_the_middle_of_a_body(cluster):
    absent = Block(b"absent")
    assert ask(cluster, absent.path, Cache_Control="only-if-cached").status == 412
    assert ask(cluster, absent.path + "?format=car", "HEAD").status == 404
    torn = file_of(LARGE, absent)
    store(cluster, torn, without=absent)
    for query in ["", "?format=car"]:
        with pytest.raises(http.client.IncompleteRead):
            ask(cluster, torn.path + query)
    assert metric(cluster, "cut_responses_total") == 2


def test_a_dag_that_unfolds_into_terabytes_is_refused(cluster):
    file = tree = Block(b"x")
    for _ in range(50):
        file, tree = file_of(file, file), directory_of({"a": tree, "b": tree})
    store(cluster, directory_of({"file": file, "tree": tree}))
    for path in [file.path, tree.path + "?format=tar", tree.path + "?format=car&car-dups=y"]:
        refusal = ask(cluster, path)
        assert refusal.status == 410 and b"ask for a" in refusal.body
    assert ask(cluster, tree.path + "?format=car").body == car_of(tree)


def test_a_client_that_leaves_a_download_frees_its_connection(cluster):
    long = LARGE
    for _ in range(10):
        long = file_of(long, long)
    store(cluster, long)
    connection = connect(cluster)
    connection.request("GET", long.path)
    with connection.getresponse() as response:
        assert response.read(1000) == LEAVES[0][:1000]
    connection.close()
    wait_until(lambda: metric(cluster, "connections") == 0, 10, "the gateway has no connection")


def test_it_has_the_clusters_tls_and_needs_no_login(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, tls=True,
                 admin_password_file=tmp_path / "password") as locked:
        tls, node = ssl.create_default_context(cafile=locked.data / "ca.pem"), locked.nodes[0]
        Ipfs.of(locked, login=("admin", "lovelace-1815"), tls=tls).import_car(car_of(LARGE))
        connection = http.client.HTTPSConnection(node["address"], node["ipfs_gateway"], timeout=30, context=tls)
        connection.request("GET", LARGE.path)
        assert connection.getresponse().read() == b"".join(LEAVES)
        connection.request("GET", LARGE.path, headers={"Host": "localhost"})
        assert connection.getresponse().headers["Location"] == f"https://{LARGE.text}.ipfs.localhost/"
        connection.close()
