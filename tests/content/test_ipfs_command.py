"""`asterism ipfs`, the examples of the docs, and content through an operator's changes."""

import http.server
import json
import os
import pathlib
import random
import re
import subprocess
import threading

import pytest
import requests

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, command, wait_until

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("content")]

DOCS = [pathlib.Path(__file__).resolve().parents[2] / page
        for page in ["docs/services/content/README.md", "docs/services/content/pins.md"]]


def must(cluster, *arguments):
    done = command(*arguments, "--data", cluster.data, timeout=120)
    assert done.returncode == 0, done
    return done.stdout.strip()


def refusal(cluster, *arguments):
    done = command("ipfs", *arguments, "--data", cluster.data)
    assert done.returncode == 1, done
    return done.stderr


def served(cluster, path, node=0):
    at = cluster.nodes[node]
    response = requests.get(f"http://{at['address']}:{at['ipfs_gateway']}{path}", timeout=60)
    assert response.status_code == 200, response.text
    return response.content


def test_the_examples_of_the_docs(cluster, tmp_path):
    script = "".join(re.search(r"```sh\n(.*?)```", page.read_text(), re.S)[1] for page in DOCS)
    script = script.replace("./asterism up --detach\n", "").replace("8180", str(cluster.nodes[2]["ipfs_gateway"]))
    (tmp_path / "asterism").symlink_to(ASTERISM)
    (tmp_path / "asterism-data").symlink_to(cluster.data)
    told = subprocess.run(["sh", "-ec", script], cwd=tmp_path, check=True, stdout=subprocess.PIPE, text=True, timeout=120).stdout
    assert told.startswith("<h1>Hello</h1>\nsaved copy: 1 file, 15 bytes\n")
    assert re.search(r"Greet again\n.*First version\nchanged +index.html\nwrote /site-before: 1 file", told), told
    assert must(cluster, "fs", "cat", "/site-before/index.html") == "<h1>Hello</h1>"
    first, latest, second, _ = re.findall(r"http://[\d.:]+(\S+)", told)
    assert served(cluster, first, 1) == b"<h1>Hello</h1>\n"
    assert served(cluster, second, 1) == served(cluster, latest, 2) == b"<h1>Hello again</h1>\n"
    assert must(cluster, "ipfs", "commit", "/site/").startswith("nothing has changed")


def test_a_tree_returns_as_it_was_added(cluster, tmp_path):
    tree = tmp_path / "tree"
    (tree / "empty").mkdir(parents=True)
    (tree / ("long " * 40)).mkdir()
    (tree / ("long " * 40) / 'ä "%41+\n.bin').write_bytes(random.Random(1).randbytes(3_000_000))
    (tree / "nothing").touch()
    (tree / ".hidden").write_text("x")
    (tree / "link").symlink_to("../elsewhere")
    cid = must(cluster, "ipfs", "add", "-rHQ", "--pin-name", "all", f"{tree}/")
    assert f"{cid} recursive all" in must(cluster, "ipfs", "pin", "ls")
    must(cluster, "ipfs", "get", cid, "-o", tmp_path / "copy")
    subprocess.run(["diff", "-r", "--no-dereference", tree, tmp_path / "copy"], check=True)
    assert ".hidden" not in must(cluster, "ipfs", "ls", must(cluster, "ipfs", "add", "-rQ", tree))
    assert "exists already" in refusal(cluster, "get", cid, "-o", tmp_path / "copy")
    assert "add -r" in refusal(cluster, "add", tree)
    assert "--cluster" in refusal(cluster, "add", "/site")
    assert "no link named" in refusal(cluster, "cat", f"{cid}/missing")


def test_a_car_brings_back_what_was_collected_and_a_gap_is_an_error(cluster, tmp_path):
    content = random.Random(2).randbytes(5_000_000)
    (tmp_path / "file").write_bytes(content)
    cid = json.loads(must(cluster, "ipfs", "add", "--json", "--cid-version", 1, tmp_path / "file"))["Hash"]
    car = subprocess.run([ASTERISM, "ipfs", "dag", "export", cid, "--data", cluster.data], check=True, capture_output=True).stdout
    assert must(cluster, "ipfs", "pin", "rm", cid) == f"unpinned {cid}"
    assert must(cluster, "ipfs", "gc") == "removed 21 blocks"
    last_block_bytes = 3 + 36 + len(content) % 262144
    (tmp_path / "short.car").write_bytes(car[:-last_block_bytes])
    for form in [], ["--json"]:
        assert "is not pinned" in refusal(cluster, "dag", "import", *form, tmp_path / "short.car")
    cut = subprocess.run([ASTERISM, "ipfs", "cat", cid, "--data", cluster.data], capture_output=True)
    assert cut.returncode == 1 and b"could not find" in cut.stderr and content.startswith(cut.stdout)
    (tmp_path / "whole.car").write_bytes(car)
    assert must(cluster, "ipfs", "dag", "import", tmp_path / "whole.car") == f"pinned {cid}"
    name = must(cluster, "ipfs", "key", "gen", "blog")
    must(cluster, "ipfs", "name", "publish", "-k", "blog", cid)
    assert f"{name}  blog  /ipfs/{cid}" in must(cluster, "ipfs", "name", "ls")
    assert served(cluster, f"/ipns/{name}", 2) == content
    assert must(cluster, "ipfs", "name", "resolve", name) == f"/ipfs/{cid}"


def test_a_history_keeps_hidden_files_and_leaves_a_users_pin(cluster, tmp_path):
    must(cluster, "fs", "mkdir", "/docs")
    versions = []
    for text in "first", "second":
        (tmp_path / ".note").write_text(text)
        must(cluster, "fs", "put", "-f", tmp_path / ".note", "/docs/")
        versions.append(must(cluster, "ipfs", "commit", "-QH", "/docs"))
        if text == "first":
            must(cluster, "ipfs", "pin", "add", "-n", "release", versions[0])
    assert [must(cluster, "ipfs", "cat", path) for path in ("/docs~1/.note", "/docs/.note")] == ["first", "second"]
    assert "--force" in refusal(cluster, "checkout", "/docs~1", "/docs")
    must(cluster, "ipfs", "checkout", "/docs~1", "/docs", "-f")
    assert must(cluster, "fs", "cat", "/docs/.note") == "first"
    assert must(cluster, "ipfs", "pin", "rm", "/docs") == f"unpinned {versions[1]}"
    must(cluster, "ipfs", "gc")
    assert must(cluster, "ipfs", "cat", f"{versions[0]}/tree/.note") == "first"
    must(cluster, "ipfs", "commit", "/docs")
    assert len(must(cluster, "ipfs", "log", "/docs").splitlines()) == 1


def test_a_commit_publishes_no_secret_unasked(cluster, tmp_path):
    (tmp_path / "text").write_text("text")
    for name in "index.html", ".env", "keys/key.pem":
        must(cluster, "fs", "put", tmp_path / "text", f"/secrets/{name}")
    for path, mode in ("/secrets/keys/key.pem", "640"), ("/secrets/keys", "700"):
        must(cluster, "fs", "chmod", mode, path)
        for words in ["commit"], ["add", "--cluster"]:
            assert f"the mode of {path} keeps others" in refusal(cluster, *words, "/secrets")
    version = must(cluster, "ipfs", "commit", "-Q", "--private", "/secrets")
    assert must(cluster, "ipfs", "cat", f"{version}/tree/keys/key.pem") == "text"
    assert ".env" not in must(cluster, "ipfs", "ls", f"{version}/tree")
    assert must(cluster, "ipfs", "add", "--cluster", "-Q", "--private", "/secrets")


def test_a_checkout_keeps_what_commits_have_left_out(cluster, tmp_path):
    def write(*paths):
        (tmp_path / "text").write_text("text")
        for path in paths:
            must(cluster, "fs", "put", "-f", tmp_path / "text", f"/app/{path}")

    def checkout(*arguments):
        return must(cluster, "ipfs", "checkout", "-f", *arguments).splitlines()[:-1]

    write("index", "logs")
    must(cluster, "ipfs", "commit", "/app", "--hidden")
    write(".draft")
    assert checkout("/app", "/app") == ["removed /app/.draft"]
    write(".env")
    must(cluster, "ipfs", "commit", "/app")  # the same tree
    write("new/page", "new/deep/.key", "plain/page")
    must(cluster, "ipfs", "commit", "/app")
    assert checkout("/app~1", "/app") == ["removed /app/new/page", "removed /app/plain", "kept /app/.env",
                                          "kept /app/new/deep/.key"]
    assert must(cluster, "ipfs", "status", "/app").split() == ["removed", "/app/new/page", "removed", "/app/plain"]
    assert "/app/new/deep/.key" in refusal(cluster, "checkout", "-f", "/app/logs", "/app/new")
    must(cluster, "fs", "mv", "/app", "/moved-app")
    for source in "/app~2", must(cluster, "ipfs", "add", "--cluster", "-Q", "/moved-app"):
        assert sorted(checkout(source, "/moved-app")) == ["kept /moved-app/.env", "kept /moved-app/new/deep/.key"]
    assert must(cluster, "fs", "cat", "/moved-app/.env", "/moved-app/new/deep/.key") == "texttext"
    assert checkout("/app~2", "/moved-app", "--hidden") == ["removed /moved-app/.env", "removed /moved-app/new"]


def test_a_history_outlives_other_records_of_its_name(cluster, tmp_path):
    def commit(text):
        (tmp_path / "page").write_text(text)
        must(cluster, "fs", "put", "-f", tmp_path / "page", "/wiki/")
        return json.loads(must(cluster, "ipfs", "commit", "--json", "/wiki").splitlines()[-1])

    def history(key):
        return [line.split()[0] for line in must(cluster, "ipfs", "log", key).splitlines()]

    must(cluster, "fs", "mkdir", "/wiki")
    commits = [commit("first"), commit("second")]
    name = commits[0]["Name"]
    for path in f"/ipfs/{commits[0]['Version']}/tree", commits[0]["Tree"]:
        must(cluster, "ipfs", "name", "publish", "-k", "/wiki", path)
        assert served(cluster, f"/ipns/{name}/page") == b"first"
    commits.append(commit("third"))
    assert history("/wiki") == [each["Version"] for each in reversed(commits)]
    must(cluster, "ipfs", "name", "publish", "-k", "/wiki", commits[0]["Tree"])
    assert not commit("third")["IsNew"] and served(cluster, f"/ipns/{name}/page") == b"third"
    must(cluster, "ipfs", "key", "gen", "released")
    for each in commits:
        must(cluster, "ipfs", "name", "publish", "-k", "released", f"/ipfs/{each['Version']}/tree")
        assert history("released")[0] == each["Version"]


def test_a_node_without_a_port_for_peers_says_so_and_fetches(cluster, tmp_path):
    (tmp_path / "file").write_text("from a peer")
    cid = must(cluster, "ipfs", "add", "-Q", tmp_path / "file")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, ipfs_port=0) as closed:
        assert "ipfs_address" in refusal(closed, "id")
        address = must(cluster, "ipfs", "id")
        assert must(closed, "ipfs", "swarm", "connect", address) == f"connect {address.rpartition('/')[2]} success"
        assert must(closed, "ipfs", "cat", cid) == "from a peer"
        assert "asterism  at n1  sent 0 bytes, received 19 bytes" in must(closed, "ipfs", "swarm", "peers")


def test_the_command_leaves_another_program_on_its_port_alone(tmp_path):
    asked = []

    class Kubo(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            asked.append(self.path)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{"Version":"0.40.1","Commit":""}')

    with http.server.HTTPServer(("127.0.0.1", 5001 + OTHER_PORT_OFFSET), Kubo) as kubo:
        threading.Thread(target=kubo.serve_forever, daemon=True).start()
        try:
            with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET) as beside:
                assert "another program" in refusal(beside, "gc")
        finally:
            kubo.shutdown()
    assert asked == ["/api/v0/version"]


def stored_mb(cluster):
    return sum(os.path.getsize(file) for file in (cluster.data / "n1/data/files").rglob("*") if file.is_file()) / 1e6


def test_versions_take_no_copy_and_outlive_their_files_their_nodes_and_their_cluster(tmp_path):
    contents = [random.Random(seed).randbytes(8_000_000) for seed in (3, 4)]
    versions = []
    with Cluster(tmp_path / "first", 3, OTHER_PORT_OFFSET) as first:
        must(first, "fs", "mkdir", "/films")
        for content in contents:
            (tmp_path / "film").write_bytes(content)
            must(first, "fs", "put", "-f", tmp_path / "film", "/films/")
            versions.append(json.loads(must(first, "ipfs", "commit", "--json", "/films").splitlines()[-1]))
        wait_until(lambda: 16 <= stored_mb(first) < 18, 30, "one copy of each version")
        must(first, "fs", "rm", "-r", "/films")
        must(first, "ipfs", "gc")
        must(first, "node", "add")
        must(first, "node", "decommission", "n1")
        assert [served(first, f"/ipfs/{each['Version']}/tree/film", 1) for each in versions] == contents
        must(first, "verify")
        must(first, "backup", tmp_path / "saved")
    with Cluster(tmp_path / "second", 1, OTHER_PORT_OFFSET) as second:
        must(second, "restore", tmp_path / "saved")
        must(second, "ipfs", "gc")
        assert served(second, f"/ipns/{versions[0]['Name']}/film") == contents[1]
        must(second, "ipfs", "checkout", "/films~1", "/films")
        third = json.loads(must(second, "ipfs", "commit", "--json", "/films").splitlines()[-1])
        assert third["Parent"] == versions[1]["Version"]
        assert (third["Name"], third["Tree"]) == (versions[0]["Name"], versions[0]["Tree"])
