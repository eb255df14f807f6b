"""Kubo's RPC on three nodes. The CIDs in this file were computed by Kubo 0.40; extra/test_kubo_command.py compares more."""

import base64
import concurrent.futures
import gzip
import io
import json
import os
import pathlib
import random
import ssl
import subprocess
import tarfile
import threading
import urllib.request

import pytest
import requests

from cluster import OTHER_PORT_OFFSET, ROOT, Cluster, command, wait_until
from ipfs import Ipfs, IpfsError, Symlink, multipart
from npm import install

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("content")]

CLIENTS = pathlib.Path(__file__).resolve().parent / "clients"
FOLDER = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "content_clients"
HELLO = "QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o"


def noise(seed, size):
    return random.Random(seed).randbytes(size)


def refusal(call, /, *arguments, **options):
    with pytest.raises(IpfsError) as raised:
        call(*arguments, **options)
    return raised.value


def webhdfs(cluster, method, path, operation, content=None):
    node = cluster.nodes[0]
    url = f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1{path}?user.name=root&op={operation}"
    with urllib.request.urlopen(urllib.request.Request(url, content, method=method), timeout=60) as answer:
        return answer.read()


def write(cluster, path, content):
    webhdfs(cluster, "PUT", path, "CREATE&data=true&overwrite=true", content)


def test_what_one_node_adds_another_reads(nodes):
    first, _, third = nodes
    assert first.lines("add", parts={"": b"hello world\n"}) == [{"Name": HELLO, "Hash": HELLO, "Size": "20"}]
    large = noise(1, 3_000_000)
    root = first.add_tree({"a b+ü": b"small", "deep/large": large, "empty": None, "link": Symlink("deep/large")})
    assert third.cat(f"{root}/deep/large") == large
    assert third.cat(f"/ipfs/{root}/deep/large", offset=262_140, length=10) == large[262_140:262_150]
    assert third.raw("cat", HELLO, f"{root}/a b+ü", offset=6, length=8) == b"world\nsm"
    links = third.call("ls", root)["Objects"][0]["Links"]
    assert [(link["Name"], link["Type"], link["Size"], link["Target"]) for link in links] == [
        ("a b+ü", 2, 5, ""), ("deep", 1, 0, ""), ("empty", 1, 0, ""), ("link", 4, 10, "deep/large")]
    assert [line["Objects"][0]["Links"][0] for line in third.lines("ls", root, stream=True)] == links
    assert third.call("files/stat", f"/ipfs/{root}/deep/large")["Size"] == len(large)
    assert third.call("resolve", f"/ipfs/{root}/deep") == {"Path": "/ipfs/" + links[1]["Hash"]}
    with tarfile.open(fileobj=io.BytesIO(third.raw("get", root, archive=True, compress=True))) as tar:
        assert tar.extractfile(f"{root}/link").read() == large
    assert gzip.decompress(third.raw("get", f"{root}/deep/large", compress=True)) == large


def test_options_choose_the_cids_of_kubo(nodes):
    node = nodes[0]
    assert node.add(b"hello world\n", cid_version=1) == "bafkreifjjcie6lypi6ny7amxnfftagclbuxndqonfipmb64f2km2devei4"
    zeros = bytes(1_048_577)
    assert node.add(zeros, profile="unixfs-v1-2025") == node.add(zeros, cid_version=1, chunker="size-1048576") != node.add(zeros)
    hashed = node.add(b"only hashed", only_hash=True)
    assert "could not find" in refusal(node.cat, hashed, offline=True).message
    lines = node.lines("add", parts={"one": b"1", "two/2": b"22"}, progress=True, pin_name="counted")
    assert {line["Name"]: line["Bytes"] for line in lines if "Bytes" in line} == {"one": 1, "two/2": 2}
    roots = {line["Hash"] for line in lines if "Hash" in line and "/" not in line["Name"]}
    assert set(node.call("pin/ls", name="count")["Keys"]) == roots and len(roots) == 2


def test_bad_requests_are_refused_with_their_cause(nodes):
    node = nodes[0]
    for arguments, options, status, words in [
        (["cat"], {}, 400, 'argument "ipfs-path" is required'),
        (["cat", HELLO], {"offset": "x"}, 400, 'could not convert value "x"'),
        (["cat", HELLO], {"from": 3}, 400, 'unknown option "from"'),
        (["cat", "nonsense"], {}, 500, "invalid path"),
        (["add"], {}, 400, "file argument 'path' is required"),
        (["add"], {"parts": {"": b""}, "trickle": True}, 400, '"trickle" is not supported'),
        (["add"], {"parts": {"": b""}, "chunker": "rabin"}, 500, "use size-N"),
        (["add"], {"parts": {"a": b"", "a/b": b""}}, 500, "is not a directory"),
        (["block/put"], {"parts": {"": bytes((2 << 20) + 1)}}, 500, "over 2MiB"),
        (["dag/import"], {"parts": {"": b"no car"}}, 500, "import failed"),
        (["repo/gc"], {"timeout": "1ns"}, 500, "context deadline exceeded"),
        (["pubsub/ls"], {}, 404, "no command"),
    ]:
        error = refusal(node.raw, *arguments, **options)
        assert (error.status, words in error.message) == (status, True), (arguments, error.message)
    before = node.pins()
    assert "last boundary" in refusal(node.request, "add", list(multipart({"": b"cut off"}))[:-1]).message
    assert node.pins() == before
    assert refusal(node.request, "version", method="GET").status == 405


def test_pages_from_elsewhere_are_refused(nodes):
    node = nodes[0]
    rebound = f"attacker.example:{node.port}"
    for headers in [{"Origin": "https://example.org"}, {"Origin": "null"}, {"Referer": "https://example.org/page"},
                    {"Origin": f"http://{node.host}:8180"}, {"Sec-Fetch-Site": "cross-site"},
                    {"Host": rebound, "Origin": f"http://{rebound}"}, {"Host": rebound, "Accept-Language": "en"}]:
        assert refusal(node.request, "version", headers=headers).status == 403, headers
    assert node.request("version", headers={"Host": "ipfs:5001"})


def test_blocks_dags_and_cars(nodes):
    first, second, third = nodes
    leaf = first.call("block/put", parts={"": b"leaf"})["Key"]
    assert third.raw("block/get", leaf) == b"leaf" and third.call("block/stat", leaf) == {"Key": leaf, "Size": 4}
    root = first.call("dag/put", parts={"": b'{"to": {"/": "%s"}, "list": [1, "two"]}' % leaf.encode()})["Cid"]["/"]
    assert third.raw("dag/get", f"{root}/list") == b'[1,"two"]'
    assert third.call("dag/resolve", f"{root}/to")["Cid"] == {"/": leaf}
    assert third.lines("refs", root, edges=True) == [{"Ref": f"{root} -> {leaf}", "Err": ""}]
    assert third.call("dag/stat", root)["UniqueBlocks"] == 2
    car = third.raw("dag/export", root)
    assert "links to it" in second.call("block/rm", leaf)["Error"]
    assert second.lines("block/rm", root, leaf) == [{"Hash": root}, {"Hash": leaf}]
    assert leaf not in {line["Ref"] for line in third.lines("refs/local")}
    without_leaf = car[:-41]  # its length, its CID and its bytes
    assert "could not find" in first.import_car(without_leaf)[0]["Root"]["PinErrorMsg"]
    assert first.import_car(car, stats=True)[0] == {"Root": {"Cid": {"/": root}, "PinErrorMsg": ""}}
    assert third.call("pin/ls", leaf)["Keys"][leaf]["Type"] == f"indirect through {root}"


@pytest.mark.parametrize("codec", ["dag-cbor", "dag-json", "json"])
def test_dag_put_keeps_a_document_or_refuses_it(nodes, codec):
    def put(document, **options):
        return nodes[0].call("dag/put", parts={"": document}, store_codec=codec, **options)["Cid"]["/"]

    for document in b'[18446744073709551615,-9223372036854775808,100000000000000000000,0.1]', b'{"a":{"a":"\\":"},"b:":1}':
        assert nodes[1].raw("dag/get", put(document)) == document
    for document in b'{"wei":20000000000000000001}', b'[-9223372036854775809]':
        assert "more than 64 bits" in refusal(put, document).message
    for document in b'{"a":1,"a":2}', b'[{"b":{"a":1,"\\u0061":1}}]':
        assert "repeated" in refusal(put, document).message
    if codec != "dag-cbor":
        assert "no UTF-8" in refusal(put, b"\x61\xff", input_codec="dag-cbor").message
    if codec == "dag-json":
        assert "as a link" in refusal(put, b'{"/":"bafkqaaa"}', input_codec="json").message


def test_a_name_outlives_a_short_lifetime_while_its_key_exists(nodes):
    cid = nodes[0].add(b"brief")
    name = nodes[0].call("key/gen", "brief")["Id"]
    nodes[0].call("name/publish", cid, key="brief", lifetime="1us")
    assert nodes[1].call("name/resolve", name, offline=True) == {"Path": f"/ipfs/{cid}"}
    nodes[0].call("name/publish", cid, key="brief", lifetime="1us")
    nodes[0].call("key/rm", "brief")
    assert "expired" in refusal(nodes[1].call, "name/resolve", name, offline=True).message


def test_a_late_error_is_in_the_trailer(nodes):
    node = nodes[0]
    content = noise(2, 1_000_000)
    cid = node.add(content, pin=False)
    root = node.raw("block/get", cid)
    last = node.lines("refs", cid)[-1]["Ref"]
    assert node.lines("block/rm", cid, last) == [{"Hash": cid}, {"Hash": last}]
    node.call("block/put", parts={"": root}, format="v0")
    error = refusal(node.cat, cid, offline=True)
    assert (error.status, error.body) == (200, content[:3 << 18]) and f"could not find {last}" in error.message


def test_pins_keep_blocks_and_the_rest_is_collected(nodes):
    first, second, third = nodes
    shared = noise(3, 600_000)
    old, new = first.add_tree({"shared": shared, "old": b"old"}, pin_name="site"), first.add_tree({"shared": shared}, pin=False)
    loose, direct = first.add(b"loose", pin=False), first.add(b"direct", pin=False)
    assert second.call("pin/add", direct, recursive=False) == {"Pins": [direct]}
    assert second.call("pin/update", old, new) == {"Pins": [old, new]}
    assert third.call("pin/ls", new, names=True) == {"Keys": {new: {"Type": "recursive", "Name": "site"}}}
    assert third.pins("direct") == {direct}
    assert {line["Ref"] for line in third.lines("refs", new, recursive=True)} <= third.pins("indirect")
    assert refusal(third.call, "pin/ls", old).message == f"path '{old}' is not pinned"
    assert refusal(second.call, "pin/rm", old).message == "not pinned or pinned indirectly"
    before = third.call("repo/stat")["NumObjects"]
    removed = second.lines("repo/gc")
    assert third.call("repo/stat")["NumObjects"] == before - len(removed)
    for gone in (old, loose):
        assert "could not find" in refusal(third.raw, "block/get", gone, offline=True).message
    assert third.cat(f"{new}/shared") == shared and third.cat(direct) == b"direct"
    assert third.lines("pin/verify") == [] and {"Cid": new, "Ok": True} in third.lines("pin/verify", verbose=True)


def test_many_roots_are_pinned_and_unpinned_in_one_request(nodes):
    before = nodes[2].pins()
    cids = [line["Hash"] for line in nodes[0].lines("add", parts={str(i): b"root %d" % i for i in range(2100)})]
    assert nodes[2].pins() - before == set(cids) and len(set(cids)) == 2100
    # As `ipfs pin rm` sends its standard input.
    assert nodes[1].call("pin/rm", parts={"stdin": "\n".join(cids).encode()}) == {"Pins": cids}
    assert nodes[2].pins() == before


def test_keys_and_names(nodes):
    first, second, third = nodes
    one, two = first.add(b"one"), first.add(b"two")
    name = first.call("key/gen", "draft")["Id"]
    assert second.call("key/rename", "draft", "blog") == {"Was": "draft", "Now": "blog", "Id": name, "Overwrite": False}
    assert [key["Name"] for key in third.call("key/list")["Keys"]][:2] == ["self", "blog"]
    assert first.call("name/publish", one, key="blog") == {"Name": name, "Value": f"/ipfs/{one}"}
    older = base64.b64decode(third.call("routing/get", f"/ipns/{name}")["Extra"])
    second.put_record(name, older)
    second.call("name/publish", two, key="blog", lifetime="1h30m")
    assert third.cat(f"/ipns/{name}") == b"two"
    assert "older value" in refusal(second.put_record, name, older).message
    first.call("name/publish", f"/ipns/{name}")
    assert third.call("name/resolve") == {"Path": f"/ipfs/{two}"}
    assert third.call("name/resolve", recursive=False) == {"Path": f"/ipns/{name}"}
    listed = next(line for line in third.lines("asterism/names") if line["Key"] == "blog")
    assert (listed["Name"], listed["Value"], listed["Sequence"]) == (name, f"/ipfs/{two}", 1)
    assert first.call("key/rm", "blog") == {"Keys": [{"Name": "blog", "Id": name}]}


def test_each_node_is_a_peer_of_its_own(nodes):
    ids = [node.call("id")["ID"] for node in nodes]
    assert len(set(ids)) == 3
    assert nodes[0].call("id", ids[2])["Addresses"] == nodes[2].call("swarm/addrs/local", id=True)["Strings"]
    providers = nodes[0].lines("routing/findprovs", nodes[0].add(b"provided"))
    assert {line["Responses"][0]["ID"] for line in providers} == set(ids)


def test_an_edit_does_not_change_an_added_file_of_the_cluster(cluster, nodes):
    content = noise(4, 2_000_000)
    write(cluster, "/added/large", content)
    write(cluster, "/added/.hidden", b"secret")
    *_, progress, added = nodes[0].lines("asterism/add", "/added")
    assert (progress["Progress"]["Files"], progress["Progress"]["Bytes"]) == (1, len(content))
    assert added["Hash"] == nodes[0].add_tree({"large": content}, only_hash=True)
    write(cluster, "/added/large", b"edited")
    nodes[1].raw("repo/gc")
    assert nodes[2].cat(added["Hash"] + "/large") == content
    again = nodes[1].call("asterism/add", "/added", hidden=True, profile="unixfs-v1-2025")["Hash"]
    assert again == nodes[0].add_tree({".hidden": b"secret", "large": b"edited"}, profile="unixfs-v1-2025", only_hash=True)


def test_versions(cluster, nodes):
    first, second, third = nodes
    kept = noise(5, 300_000)
    for name, content in {"kept": kept, "edited": b"before", "removed": b"gone soon"}.items():
        write(cluster, f"/site/{name}", content)
    one = first.call("asterism/commit", "/site", message="First")
    assert (one["Parent"], one["Key"], one["IsNew"]) == (None, "/site", True)
    assert second.call("asterism/commit", "/site/") == {**one, "IsNew": False}
    write(cluster, "/site/edited", b"after")
    write(cluster, "/site/added", b"new")
    webhdfs(cluster, "DELETE", "/site/removed", "DELETE")
    *_, progress, two = second.lines("asterism/commit", "/site", message="Second")
    assert (two["Parent"], progress["Progress"]["UnchangedBytes"]) == (one["Version"], len(kept))
    third.raw("repo/gc")

    assert [(line["Version"], line["Message"]) for line in third.lines("asterism/log", "/site")] == [
        (two["Version"], "Second"), (one["Version"], "First")]
    assert len(third.lines("asterism/log", "/site", max=1)) == 1
    changes = third.lines("asterism/diff", "/site")
    assert [(line["Change"], line["Path"]) for line in changes] == [
        ("added", "added"), ("changed", "edited"), ("removed", "removed")]
    assert third.lines("asterism/diff", "/site~1", two["Tree"]) == changes
    assert [line["Change"] for line in third.lines("asterism/diff", one["Version"])] == ["added"] * 3
    assert third.cat(f"/ipns/{two['Name']}/edited") == b"after"

    assert third.call("asterism/checkout", "/site~1", "/before") == {"Tree": one["Tree"], "Files": 3, "Bytes": len(kept) + 15}
    assert webhdfs(cluster, "GET", "/before/edited", "OPEN&data=true") == b"before"
    assert "exists" in refusal(third.call, "asterism/checkout", "/site", "/before").message
    third.call("asterism/checkout", f"/ipfs/{two['Tree']}", "/before", replace=True)
    assert webhdfs(cluster, "GET", "/before/edited", "OPEN&data=true") == b"after"
    assert "commit it first" in refusal(third.call, "asterism/log", "/unknown").message


def test_a_checkout_over_a_directory_changes_only_what_differs(cluster, nodes):
    def status(path):
        return json.loads(webhdfs(cluster, "GET", "/home" + path, "GETFILESTATUS"))["FileStatus"]

    def names(path):
        listed = json.loads(webhdfs(cluster, "GET", path, "LISTSTATUS"))["FileStatuses"]["FileStatus"]
        return [each["pathSuffix"] for each in listed]

    large = noise(7, 1_300_000)
    version = {"edited": b"old", "folder": None, "folder/inner": b"i", "large": large, "plain": b"p", "private": None,
               "private/key": large}
    later = {"edited": b"longer", "extra": b"e", "folder": b"f", "large": large[:-1] + b"!", "plain": None, "plain/x": b"x",
             "private": None, "private/extra": b"e", "private/key": large}
    nodes[0].call("asterism/checkout", nodes[0].add_tree(later), "/home")
    for path, mode in ("", 750), ("/private", 700), ("/private/key", 600), ("/edited", 600):
        webhdfs(cluster, "PUT", "/home" + path, f"SETPERMISSION&permission={mode}")
        webhdfs(cluster, "PUT", "/home" + path, "SETOWNER&owner=ada&group=staff")
    key = status("/private/key")
    assert "symbolic link" in refusal(nodes[1].call, "asterism/checkout", nodes[0].add_tree({**version, "z": Symlink("a")}),
                                      "/home", replace=True).message
    assert webhdfs(cluster, "GET", "/home/edited", "OPEN&data=true") == b"longer"
    tree = nodes[0].add_tree(version)
    nodes[1].call("asterism/checkout", tree, "/home", replace=True)
    assert status("/private/key") == key
    assert [status("/edited")[field] for field in ("permission", "owner", "group")] == ["600", "ada", "staff"]
    assert [(status(path)["permission"], status(path)["owner"]) for path in ("", "/private")] == [("750", "ada"), ("700", "ada")]
    assert nodes[2].call("asterism/add", "/home", private=True)["Hash"] == tree
    assert not [name for name in names("/") if name.startswith(".checkout")]


def test_gc_removes_an_unpinned_file_while_another_is_uploaded(nodes):
    uploader, operator, _ = nodes
    content = noise(12, 4_000_000)
    unpinned = operator.add(content[:1024] + b"withdrawn", chunker="size-1024")
    may_end = threading.Event()

    def paused_upload():
        head, body, *rest = multipart({"": content})
        yield head + body
        may_end.wait(60)
        yield from rest

    operator.raw("repo/gc")
    blocks = operator.call("repo/stat")["NumObjects"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        upload = pool.submit(uploader.request, "add?chunker=size-1024", paused_upload())
        try:
            wait_until(lambda: operator.call("repo/stat")["NumObjects"] > blocks, 30, "the upload's first blocks")
            operator.raw("pin/rm", unpinned)
            assert len(operator.lines("repo/gc")) == 2, "the root, and the leaf that the upload does not share"
            refusal(operator.cat, unpinned, offline=True)
        finally:
            may_end.set()
    assert operator.cat(json.loads(upload.result().splitlines()[-1])["Hash"]) == content


def test_kubo_rpc_client(nodes):
    install(CLIENTS, FOLDER)
    urls = [f"http://{node.host}:{node.port}" for node in (nodes[0], nodes[2])]
    done = subprocess.run(["node", FOLDER / "rpc.mjs", *urls], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr


def test_logins_and_tls(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, tls=True,
                 admin_password_file=tmp_path / "password") as locked:
        def cql(text):
            done = command("cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password", "--data", locked.data)
            assert done.returncode == 0, done.stderr

        def client(*login):
            return Ipfs.of(locked, login=login, tls=ssl.create_default_context(cafile=locked.data / "ca.pem"))

        cql("CREATE ROLE ada WITH LOGIN = true AND PASSWORD = 'analytical'")
        admin, ada = client("admin", "lovelace-1815"), client("ada", "analytical")
        assert [refusal(each.call, "version").status for each in (client(), client("ada", "wrong"))] == [401, 401]
        theirs = admin.add(b"of the admin")
        error = refusal(ada.cat, theirs)
        assert (error.status, error.message) == (403, "role ada needs: GRANT SELECT ON ALL PINS TO ada")
        assert refusal(ada.add, b"of ada").status == 403
        cql("GRANT SELECT ON ALL PINS TO ada; GRANT MODIFY ON ALL PINS TO ada")
        own = ada.add(ada.cat(theirs) + b", copied")
        for denied in (["pin/rm", theirs], ["block/rm", own], ["repo/gc"], ["key/gen", "ada"], ["name/publish", own],
                       ["asterism/commit", "/"], ["swarm/connect", "/ip4/127.0.0.1/tcp/1"]):
            assert refusal(ada.raw, *denied).status == 403, denied
        assert ada.call("pin/rm", own) == {"Pins": [own]}
        cql("GRANT CREATE ON ALL NAMES TO ada")
        name = ada.call("key/gen", "ada")["Id"]
        assert ada.call("name/publish", theirs, key="ada")["Name"] == name

        def pinning(method, token, path="", **more):
            return requests.request(method, f"https://{ada.host}:{ada.port}/pins{path}", verify=locked.data / "ca.pem",
                                    headers={"Authorization": f"Bearer {token}"}, timeout=60, **more)

        made = pinning("POST", "admin:lovelace-1815", json={"cid": theirs}).json()["requestid"]
        tokens = "wrong", "ada:wrong", "ada:analytical", "admin:lovelace-1815"
        assert [pinning("DELETE", token, f"/{made}").status_code for token in tokens] == [401, 401, 404, 202]


def test_the_others_serve_when_a_node_is_killed(cluster, nodes):
    """Last, since the node stays down."""
    content = noise(6, 2_000_000)
    cid = nodes[0].add(content)
    cluster.kill(0)

    def read():
        try:
            return nodes[2].cat(cid)
        except IpfsError as error:
            assert error.status == 503, error.message

    assert wait_until(read, 60, "a new leader") == content
    assert cid in nodes[1].pins() and nodes[2].cat(nodes[1].add(content[::-1])) == content[::-1]
