"""What users of Git and of Kubo expect: single paths, uncommitted changes, `ipfs files`, keys, remote pins."""

import base64
import hashlib
import subprocess

import pytest
import requests

from cluster import ASTERISM, wait_until
from ipfs import IpfsError

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("content")]

# The first test vector of RFC 8032.
SEED = bytes.fromhex("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60")
PUBLIC_KEY = bytes.fromhex("d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a")


@pytest.fixture
def run(cluster):
    def must(*arguments, given=None):
        done = subprocess.run([ASTERISM, *arguments, "--data", cluster.data], input=given, capture_output=True, text=True,
                              timeout=120)
        assert done.returncode == 0, done
        return done.stdout

    return must


def commit(run, site, message, **files):
    for name, text in files.items():
        run("fs", "put", "-f", "-", f"{site}/{name}", given=text)
    return run("ipfs", "commit", "-Q", site, "-m", message).strip()


def messages(run, revision):
    return [line.split()[-1] for line in run("ipfs", "log", revision).splitlines()]


def test_single_paths_of_versions(run):
    run("fs", "mkdir", "-p", "/site")
    first = commit(run, "/site", "first", index="a\nb\n", style="plain\n")
    commit(run, "/site", "second", style="bold\n")
    commit(run, "/site", "third", index="a\nc\n")
    assert messages(run, "/site/index") == ["third", "first"]
    patch = "changed  index\n--- a/index\n+++ b/index\n@@ -1,2 +1,2 @@\n a\n-b\n+c\n"
    assert run("ipfs", "diff", "-p", "/site") == run("ipfs", "diff", "-p", "/site/index") == patch
    assert run("ipfs", "diff", "-p", "/site~2/index", "/site/index").endswith("-b\n+c\n")
    assert run("ipfs", "diff", "/site/style") == ""
    assert run("ipfs", "cat", f"{first}/index") == run("ipfs", "cat", f"{first}/tree/index") == "a\nb\n"
    assert "style" in run("ipfs", "ls", first)

    assert "nothing has changed" in run("ipfs", "status", "/site")
    run("ipfs", "checkout", "-f", "/site~2/index", "/site/index")
    run("fs", "mv", "/site/style", "/site/draft")
    run("fs", "mkdir", "/site/.checkout-00000000000000ff")
    assert run("ipfs", "status", "/site") == "added    /site/draft\nchanged  /site/index\nremoved  /site/style\n"
    run("ipfs", "checkout", "-f", "/site/index", "/site/index")
    assert ".checkout" not in run("fs", "ls", "/site")
    assert run("ipfs", "checkout", "-f", "/site", "/site").startswith("removed /site/draft\nwrote")


def test_a_history_is_rolled_back_and_pruned(run, nodes):
    run("fs", "mkdir", "-p", "/blog")
    for number in range(4):
        commit(run, "/blog", f"v{number}", post=f"text {number}")
    oldest = nodes[0].call("files/stat", "/ipfs/" + nodes[0].call("asterism/log", "/blog")["Tree"] + "/post")["Hash"]
    name = nodes[0].call("name/publish", "/blog~1", key="/blog")["Name"]
    with pytest.raises(IpfsError, match="keep 2 versions"):
        nodes[0].call("asterism/prune", "/blog", keep=1)
    assert "kept 2 versions" in run("ipfs", "prune", "/blog", "--keep", "2")
    assert "only 2 versions" in run("ipfs", "prune", "/blog", "--keep", "2")
    run("ipfs", "gc")
    assert nodes[1].cat(f"/ipns/{name}/post") == b"text 2"
    with pytest.raises(IpfsError, match="not found"):
        nodes[1].cat(oldest)
    commit(run, "/blog", "v4", post="text 4")
    assert messages(run, "/blog") == ["v4", "v3", "v2"]


def test_mutable_files_are_a_directory_of_the_cluster(run, nodes):
    ipfs = nodes[0]
    assert ipfs.call("files/ls") == {"Entries": None}
    ipfs.raw("files/write", "/../a/b/note", parts={"": b"hello world"}, create=True, parents=True)
    ipfs.raw("files/write", "/a/b/note", parts={"": b"there, you"}, offset=6, count=5)
    assert nodes[1].raw("files/read", "/a/b/note", offset=1, count=8) == b"ello the"
    assert run("fs", "cat", "/ipfs-files/a/b/note") == "hello there"
    note = ipfs.add(b"hello there", only_hash=True)
    assert ipfs.call("files/ls", "/a/b", long=True)["Entries"] == [{"Name": "note", "Type": 0, "Size": 11, "Hash": note}]
    ipfs.raw("files/cp", "/a/b", "/copy")
    ipfs.raw("files/mv", "/copy", "/a")
    ipfs.raw("files/write", "/note", parts={"": b"newer"}, create=True)
    with pytest.raises(IpfsError, match="exists"):
        ipfs.raw("files/mv", "/note", "/a/copy")
    ipfs.raw("files/mv", "/note", "/a/copy/")  # only with the slash does it replace, as in Kubo
    assert ipfs.raw("files/read", "/a/copy/note") == b"newer"
    ipfs.call("add", parts={"added": b"more"}, to_files="/a/copy/")
    assert nodes[2].cat(ipfs.call("files/stat", "/")["Hash"] + "/a/copy/added") == b"more"
    for command, arguments, why in [("mkdir", ["/x/y"], "does not exist"), ("mkdir", ["/a"], "already exists"),
                                    ("rm", ["/a"], "use -r"), ("rm", ["/.."], "root"), ("cp", ["/a/b", "/a"], "already has")]:
        with pytest.raises(IpfsError, match=why):
            ipfs.raw(f"files/{command}", *arguments)
    ipfs.raw("files/rm", "/a", recursive=True)
    assert ipfs.call("files/flush")["Cid"] == "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"


def test_a_key_is_imported_in_both_formats(nodes):
    der = bytes.fromhex("302e020100300506032b657004220420") + SEED
    pem = b"-----BEGIN PRIVATE KEY-----\n" + base64.b64encode(der) + b"\n-----END PRIVATE KEY-----\n"
    name = "f01720024" + "08011220" + PUBLIC_KEY.hex()
    exported = b"\x08\x01\x12\x40" + SEED + PUBLIC_KEY
    assert nodes[0].call("key/import", "one", parts={"": exported}, ipns_base="base16")["Id"] == name
    assert nodes[0].call("key/import", "two", parts={"": pem}, format="pem-pkcs8-cleartext", ipns_base="base16")["Id"] == name
    with pytest.raises(IpfsError, match="no key of the type ed25519"):
        nodes[0].call("key/import", "three", parts={"": exported[:-1] + b"x"})


def test_blocks_may_be_hashed_with_blake2b(nodes):
    cid = nodes[0].add(b"hashed otherwise", hash="blake2b-256", cid_base="base16")
    assert cid == "f0155a0e40220" + hashlib.blake2b(b"hashed otherwise", digest_size=32).hexdigest()
    assert nodes[1].import_car(nodes[2].raw("dag/export", cid))[-1]["Root"]["PinErrorMsg"] == ""


def test_requests_to_pin_wait_for_their_blocks(nodes):
    first, second = (f"http://{node.host}:{node.port}/pins" for node in nodes[:2])
    cid = nodes[0].add(b"comes later", only_hash=True)

    def listed(**query):
        answer = requests.get(second, params=query, timeout=60).json()
        return answer["count"], [each["pin"]["name"] for each in answer["results"]]

    made = [requests.post(first, json={"cid": cid, "name": name, "meta": {"by": name}}, timeout=60) for name in ("Ada", "Bob")]
    assert [(each.status_code, each.json()["status"]) for each in made] == [(202, "pinning")] * 2
    assert listed() == (0, [])
    nodes[2].add(b"comes later", pin=False)
    wait_until(lambda: listed() == (2, ["Bob", "Ada"]), 60, "both requests to be pinned", every=0.1)
    assert listed(limit=1) == (2, ["Bob"])
    assert listed(before=made[1].json()["created"]) == listed(name="ad", match="ipartial") == (1, ["Ada"])
    assert listed(meta='{"by": "Bob"}', cid=cid) == (1, ["Bob"])
    ada, bob = (f"{second}/{each.json()['requestid']}" for each in made)
    assert [requests.delete(ada, timeout=60).status_code for _ in range(2)] == [202, 404]
    assert cid in nodes[0].pins()
    other = nodes[0].add(b"in its place", pin=False)
    assert requests.post(bob, json={"cid": other, "name": "Cy"}, timeout=60).status_code == 202
    wait_until(lambda: listed() == (1, ["Cy"]), 60, "the replacement", every=0.1)
    assert nodes[0].pins() & {cid, other} == {other}
    for body in b"[", b'{"cid": "x"}', b'{"cid": 1}', b" " * 20_000:
        assert requests.post(first, data=body, timeout=60).json()["error"]["reason"] == "BAD_REQUEST"
    assert requests.get(first, headers={"Origin": "http://example.org"}, timeout=60).status_code == 403
