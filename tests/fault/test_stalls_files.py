"""The costliest requests of files, content, swarms, jobs and applications hold no event loop. See test_stalls.py."""

import base64
import concurrent.futures
import hashlib
import json
import pathlib
import sys

import libtorrent
import pytest
import requests

import applications
import torrents
from cluster import command
from hdfs_connection import HdfsConnection, message
from stalls import CROWD, alone_and_in_a_crowd, measure

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "content"))
from ipfs import Ipfs

pytestmark = pytest.mark.long(seconds=50, alone=True, prints=True)


def webhdfs(cluster, method, path, operation, body=None, **query):
    node = cluster.nodes[0]
    answer = requests.request(method, f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1{path}", data=body,
                              params={"op": operation, "user.name": "ada", **query}, timeout=120)
    assert answer.ok, answer.text
    return answer.content


def make_directories(cluster, paths):
    def make(part):
        connection = HdfsConnection(cluster.nodes[0]["address"], cluster.nodes[0]["hdfs"])
        for path in part:
            connection.call("mkdirs", (1, path), (2, message((1, 0o755))), (3, 1))

    with concurrent.futures.ThreadPoolExecutor(32) as threads:
        list(threads.map(make, (paths[i::32] for i in range(32))))


def test_large_directories_and_trees(watched):
    make_directories(watched, [f"/wide/{i}" for i in range(10_000)])
    listings = alone_and_in_a_crowd(watched, "LISTSTATUS of 10,000", lambda: webhdfs(watched, "GET", "/wide", "LISTSTATUS"))
    assert {listing.count(b"DIRECTORY") for listing in listings} == {10_000}
    make_directories(watched, [f"/wide/{i}" + "/d" * 250 for i in range(4)])
    [summary] = measure(watched, "GETCONTENTSUMMARY of 11,000", lambda: webhdfs(watched, "GET", "/wide", "GETCONTENTSUMMARY"))
    assert json.loads(summary)["ContentSummary"]["directoryCount"] == 11_001
    chmod = "fs", "chmod", "-R", "700", "/wide/0", "--user", "ada", "--data", watched.data
    [changed] = measure(watched, "chmod -R of 250 levels", lambda: command(*chmod))
    assert changed.returncode == 0, changed.stderr
    deleted = measure(watched, "DELETE of 11,000", lambda: webhdfs(watched, "DELETE", "/wide", "DELETE", recursive="true"))
    assert json.loads(deleted[0])["boolean"]


def test_large_directories_and_blocks_of_content(watched):
    node = Ipfs.of(watched)
    parts = {f"f{i}": b"%d" % i for i in range(5_000)}
    [root] = measure(watched, "add of 5,000 files", lambda: node.add_tree(parts))
    listings = alone_and_in_a_crowd(watched, "ls of them", lambda: node.raw("ls", root, resolve_type=False, size=False))
    assert {listing.count(b'"Name"') for listing in listings} == {5_000}
    assert len(measure(watched, "refs -r of them", lambda: node.lines("refs", root, recursive=True))[0]) >= 5_000
    assert b"4999" in measure(watched, "dag export of them", lambda: node.raw("dag/export", root))[0]
    lists = json.dumps([[1]] * 500_000, separators=",:").encode()
    put = measure(watched, "dag put of 2 MB of lists", lambda: node.call("dag/put", parts={"": lists}))
    assert set(alone_and_in_a_crowd(watched, "dag get of them", lambda: node.raw("dag/get", put[0]["Cid"]["/"]))) == {lists}
    [large] = measure(watched, "add of 64 MiB", lambda: node.add(bytes(range(256)) * (1 << 18)))
    assert measure(watched, "cat of it", lambda: len(node.cat(large))) == [64 << 20]


def test_a_torrent_with_the_most_files(watched):
    files = [{"length": 1, "path": [str(i)]} for i in range(20_000)]
    info = {"name": "many", "piece length": 16384, "pieces": bytes(40), "files": files}
    metainfo = base64.b64encode(libtorrent.bencode({"info": info})).decode()
    magnet = "magnet:?xt=urn:btih:" + hashlib.sha1(libtorrent.bencode(info)).hexdigest()

    def post(action, **body):
        answer = requests.post(f"{torrents.console(watched)}/swarms/{action}", json=body, timeout=120)
        assert answer.ok, answer.text
        return answer.content

    measure(watched, "get of 20,000 files", lambda: post("get", magnet=magnet, metainfo=metainfo, into="/got", user="ada"))
    assert all(b"19999" in shown for shown in alone_and_in_a_crowd(watched, "show of it", lambda: post("show", torrent=magnet)))


def test_a_job_with_very_many_words(watched):
    webhdfs(watched, "PUT", "/words", "CREATE", b"".join(b"w%d x\n" % i for i in range(1_000_000)))
    arguments = "job", "run", "--data", watched.data, "wordcount", "-input", "/words", "-output", "/counts", "--json"
    [done] = measure(watched, "wordcount of a million words", lambda: command(*arguments, timeout=120))
    assert json.loads(done.stdout)["state"] == "succeeded", done.stderr


def test_the_largest_calls_of_applications(watched):
    applications.deploy(watched, "a", "return {echo = function(x) return x end}", "--memory-mib", "256")
    lists = [[1]] * 200_000

    def echo(value):
        return applications.post(watched, 0, "call", timeout=120, name="a", function="echo", arguments=[value]).json()["result"]

    assert measure(watched, "a call with 200,000 lists", lambda: echo(lists)) == [lists]
    assert measure(watched, "a call with 20,000 lists", lambda: echo(lists[:20_000]), CROWD) == [lists[:20_000]] * CROWD
