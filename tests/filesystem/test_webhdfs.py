"""Files over HTTP: what curl, fsspec, `asterism fs` or HDFS's own clients write at one node, all others read."""

import json
import os
import subprocess
import threading

import pytest
import requests

from cluster import command, resident_mb
from hdfs_clients import hdfs_cli

LARGE_MB = 300


def url(cluster, node, path, **query):
    where = cluster.nodes[node]
    text = "&".join(f"{name.replace('user_name', 'user.name')}={value}" for name, value in query.items())
    return f"http://{where['address']}:{where['webhdfs']}/webhdfs/v1{path}?{text}"


def curl(*arguments, status=200):
    done = subprocess.run(["curl", "-sS", "-L", "-w", "\n%{http_code}", *map(str, arguments)], capture_output=True,
                          timeout=60)
    assert done.returncode == 0, done.stderr
    body, code = done.stdout.rsplit(b"\n", 1)
    assert int(code) == status, done.stdout[-2000:]
    return body


def asterism_fs(cluster, *arguments, user="ada", fails=False):
    done = command("fs", arguments[0], "--data", cluster.data, "--user", user, *arguments[1:])
    assert (done.returncode != 0) == fails, (arguments, done.stdout, done.stderr)
    return done.stderr if fails else done.stdout


def fsspec_files(cluster, node, user="ada"):
    fsspec = pytest.importorskip("fsspec")
    where = cluster.nodes[node]
    return fsspec.filesystem("webhdfs", host=where["address"], port=where["webhdfs"], user=user,
                             skip_instance_cache=True)


@pytest.fixture(scope="module")
def content(tmp_path_factory):
    path = tmp_path_factory.mktemp("local") / "content"
    path.write_bytes(os.urandom(3_000_001))
    return path


def test_what_one_client_writes_all_others_read(cluster, content, tmp_path):
    hdfs = [hdfs_cli(f"{node['address']}:{node['hdfs']}") for node in cluster.nodes]
    curl("-X", "PUT", "-T", content, url(cluster, 0, "/by%20curl", op="CREATE", user_name="ada"), status=201)
    with fsspec_files(cluster, 1).open("/by fsspec", "wb", block_size=1 << 20) as file:
        file.write(content.read_bytes())
    hdfs[2]("put", content, "/by hdfs")
    asterism_fs(cluster, "put", content, "/by asterism")
    for name in ("by curl", "by fsspec", "by hdfs", "by asterism"):
        for node in range(3):
            path = "/" + name.replace(" ", "%20")
            assert curl(url(cluster, node, path, op="OPEN")) == content.read_bytes(), (name, node)
        assert fsspec_files(cluster, 0).cat_file("/" + name) == content.read_bytes(), name
        hdfs[1]("get", "/" + name, tmp_path / name)
        assert (tmp_path / name).read_bytes() == content.read_bytes(), name
        asterism_fs(cluster, "get", "-f", "/" + name, tmp_path / name)
        assert (tmp_path / name).read_bytes() == content.read_bytes(), name


def test_curl_through_every_operation(cluster, content):
    def ask(path, status=200, method="GET", **query):
        body = curl("-X", method, url(cluster, 1, path, user_name="ada", **query), status=status)
        return json.loads(body) if body else None

    assert ask("/user/ada/d/e", method="PUT", op="mkdirs", permission=750) == {"boolean": True}
    assert ask("/user/ada/d/e", op="GETFILESTATUS")["FileStatus"]["permission"] == "750"
    path = "/user/ada/d/f"
    for method, op, status in (("PUT", "CREATE", 201), ("POST", "APPEND", 200)):
        curl("-X", method, "--data-binary", f"@{content}", url(cluster, 2, path, op=op, user_name="ada"), status=status)
    found = ask(path, op="GETFILESTATUS")["FileStatus"]
    assert (found["type"], found["length"], found["owner"], found["pathSuffix"]) == ("FILE", 6_000_002, "ada", "")
    whole = content.read_bytes() * 2
    for query, part in (({"offset": 2_999_000, "length": 5000}, whole[2_999_000:3_004_000]), ({"offset": 6_000_000}, whole[-2:])):
        assert curl(url(cluster, 0, path, op="OPEN", user_name="ada", **query)) == part
    names = [each["pathSuffix"] for each in ask("/user/ada/d", op="LISTSTATUS")["FileStatuses"]["FileStatus"]]
    assert names == ["e", "f"]
    batch = ask("/user/ada/d", op="LISTSTATUS_BATCH", startAfter="e")["DirectoryListing"]
    assert batch["remainingEntries"] == 0 and len(batch["partialListing"]["FileStatuses"]["FileStatus"]) == 1
    summary = ask("/user/ada/d", op="GETCONTENTSUMMARY")["ContentSummary"]
    assert (summary["length"], summary["fileCount"], summary["directoryCount"]) == (6_000_002, 1, 2)
    blocks = ask(path, op="GETFILEBLOCKLOCATIONS")["BlockLocations"]["BlockLocation"]
    assert sum(block["length"] for block in blocks) == 6_000_002 and len(blocks[0]["hosts"]) == 3
    assert ask(path, op="GETFILECHECKSUM")["FileChecksum"]["length"] == 28
    for query in ({"op": "SETPERMISSION", "permission": 600}, {"op": "SETTIMES", "modificationtime": 86_400_000},
                  {"op": "SETXATTR", "xattr.name": "user.a", "xattr.value": "0x6869"}):
        assert ask(path, method="PUT", **query) is None
    found = ask(path, op="GETFILESTATUS")["FileStatus"]
    assert (found["permission"], found["modificationTime"]) == ("600", 86_400_000)
    assert ask(path, op="GETXATTRS", encoding="text")["XAttrs"] == [{"name": "user.a", "value": '"hi"'}]
    assert ask(path, op="LISTXATTRS") == {"XAttrNames": '["user.a"]'}
    assert ask(path, method="PUT", op="SETREPLICATION", replication=2) == {"boolean": True}
    linked = ask(path, method="PUT", op="LINK", destination="/user/ada/link")["FileStatus"]
    assert (linked["links"], linked["length"]) == (2, 6_000_002)
    assert ask("/user/ada/link", method="DELETE", op="DELETE") == {"boolean": True}
    assert ask(path, method="PUT", op="RENAME", destination="/user/ada/g") == {"boolean": True}
    assert ask("/user/ada/d", method="DELETE", op="DELETE", recursive="true") == {"boolean": True}
    assert ask("/user/ada/d", 404, op="GETFILESTATUS")["RemoteException"]["exception"] == "FileNotFoundException"
    ask("/user/ada/full/x", method="PUT", op="MKDIRS")
    refused = ask("/user/ada/full", 403, method="DELETE", op="DELETE")["RemoteException"]
    assert refused["javaClassName"] == "org.apache.hadoop.fs.PathIsNotEmptyDirectoryException"
    assert "Invalid value for webhdfs parameter" in ask("/", 400, op="GETSNAPSHOTDIFF")["RemoteException"]["message"]
    assert ask("/", op="GETHOMEDIRECTORY") == {"Path": "/user/ada"}


def test_redirects_lead_to_where_the_client_came_from(cluster):
    asked = url(cluster, 0, "/x", op="CREATE", noredirect="true")
    host = f"files.example:{cluster.nodes[0]['webhdfs']}"
    told = json.loads(curl("-X", "PUT", "-H", f"Host: {host}", asked))
    assert told["Location"].startswith(f"http://{host}/webhdfs/v1/x?op=CREATE&")


def test_pages_from_elsewhere_are_refused(cluster):
    there = url(cluster, 0, "/", op="LISTSTATUS")
    for headers in (["Origin: http://elsewhere.example"], ["Host: elsewhere.example", "Accept-Language: en"]):
        curl(*[part for header in headers for part in ("-H", header)], there, status=403)
    curl("-X", "OPTIONS", "-H", "Origin: http://elsewhere.example", "-H", "Access-Control-Request-Method: PUT", there,
         status=403)
    curl("-H", "Host: node1.example", there)


def test_browsers_read_by_the_names_of_nodes_and_node_js_by_any(cluster):
    there = url(cluster, 0, "/", op="LISTSTATUS")
    browser = ("-H", f"Host: {cluster.nodes[1]['name']}:9870", "-H", "Accept-Language: en")
    curl(*browser, there)
    curl(*browser, "-H", "Origin: http://elsewhere.example", there, status=403)
    curl(*browser, "-X", "PUT", url(cluster, 0, "/made", op="MKDIRS"), status=403)
    fetch = ("-H", "Host: node1.example.org:9870", "-H", "Accept-Language: *", "-H", "Sec-Fetch-Mode: cors")
    curl(*fetch, there)
    curl(*fetch, "-H", "Sec-Fetch-Site: same-origin", there, status=403)


def test_libraries_are_redirected_for_reading(cluster):
    curl("-X", "PUT", "--data-binary", "text", url(cluster, 0, "/read", op="CREATE"), status=201)
    for op in ("OPEN", "GETFILECHECKSUM"):
        first = requests.get(url(cluster, 1, "/read", op=op), allow_redirects=False)
        assert first.status_code == 307
        told = json.loads(curl(url(cluster, 1, "/read", op=op, noredirect="true")))["Location"]
        for location in (first.headers["Location"], told):
            assert requests.get(location, allow_redirects=False).content == curl(url(cluster, 1, "/read", op=op))
        curl(url(cluster, 1, "/missing", op=op, noredirect="true"), status=404)


def test_parameters_are_honoured_or_refused(cluster, content):
    def ask(path, method="GET", body=b"", user="ada", **query):
        answer = requests.request(method, url(cluster, 1, "/flags" + path, user_name=user, **query), data=body)
        found = answer.json() if answer.content else None
        return found if answer.ok else found["RemoteException"]["exception"]

    assert ask("", "PUT", op="MKDIRS", permission=777) == {"boolean": True}
    assert ask("/f", "PUT", b"one", op="CREATE", permission=666) is None
    assert ask("/f", "PUT", op="CREATE", createflag="create") == "FileAlreadyExistsException"
    assert ask("/f", "PUT", b"two", op="CREATE", createflag="create,append") is None
    assert curl(url(cluster, 0, "/flags/f", op="OPEN")) == b"onetwo"
    for flag, outcome in (("REPLACE", "IOException"), ("CREATE", None), ("CREATE", "IOException"), ("replace", None)):
        assert ask("/f", "PUT", op="SETXATTR", flag=flag, **{"xattr.name": "user.a", "xattr.value": "b"}) == outcome
    for wrong in ({"createflag": "create,maybe"}, {"blocksize": 7}, {"overwirte": "true"}):
        assert ask("/new", "PUT", op="CREATE", **wrong) == "IllegalArgumentException"
    assert ask("/f/x", "PUT", op="CREATE") == "ParentNotDirectoryException"
    assert ask("/f/x", op="GETFILESTATUS") == ask("", op="OPEN") == "FileNotFoundException"

    assert ask("/f", "PUT", content.read_bytes(), "eve", op="CREATE", createflag="create,overwrite", blocksize=1 << 20) is None
    found = ask("/f", op="GETFILELINKSTATUS")["FileStatus"]
    assert (found["owner"], found["permission"], found["blockSize"]) == ("eve", "644", 1 << 20)
    assert ask("/f", op="GETXATTRS") == {"XAttrs": []}
    blocks = ask("/f", op="GET_BLOCK_LOCATIONS")["LocatedBlocks"]["locatedBlocks"]
    assert [(block["startOffset"], len(block["locations"])) for block in blocks] == [(k << 20, 3) for k in range(3)]
    checksum = ask("/f", op="GETFILECHECKSUM")["FileChecksum"]
    assert checksum["algorithm"] == "MD5-of-2048MD5-of-512CRC32C"
    native = hdfs_cli(f"{cluster.nodes[0]['address']}:{cluster.nodes[0]['hdfs']}")
    assert checksum["bytes"].endswith(native("checksum", "/flags/f").split()[0])
    assert ask("/f", op="GETACLSTATUS")["AclStatus"]["owner"] == "eve"
    assert ask("/f", op="GETSTORAGEPOLICY")["BlockStoragePolicy"]["name"] == "HOT"

    assert ask("/12:00", "PUT", op="CREATE") is None
    assert native("ls", "/flags").split() == ["12:00", "f"]
    listed = json.loads(curl("-A", "Java/17", url(cluster, 0, "/flags", op="LISTSTATUS")))["FileStatuses"]["FileStatus"]
    assert listed[0]["pathSuffix"] == "12(colon)00"
    curl("-A", "Java/17", url(cluster, 0, "/flags/12(colon)00", op="OPEN"))


def test_fsspec(cluster):
    first, second = fsspec_files(cluster, 0), fsspec_files(cluster, 2)
    first.makedirs("/spec/in")
    first.pipe_file("/spec/in/a", b"hello")
    with first.open("/spec/in/a", "ab") as file:
        file.write(b" world")
    assert second.ls("/spec/in") == ["/spec/in/a"]
    assert second.info("/spec/in/a")["size"] == 11
    second.mv("/spec/in/a", "/spec/b")
    assert first.cat_file("/spec/b", start=6) == b"world"
    assert second.ukey("/spec/b")["algorithm"].endswith("CRC32C")
    assert first.find("/spec") == ["/spec/b"]
    with pytest.raises(PermissionError):
        fsspec_files(cluster, 1, "eve").rm("/spec", recursive=True)
    first.rm("/spec", recursive=True)
    assert not second.exists("/spec")


def test_asterism_fs(cluster, tmp_path):
    (tmp_path / "tree" / "deep").mkdir(parents=True)
    (tmp_path / "tree" / "deep" / "a.txt").write_text("x" * 2000 + "end")
    (tmp_path / "tree" / "b.csv").write_text("1,2\n")
    assert "-p" in asterism_fs(cluster, "mkdir", "/people/ada", fails=True)
    asterism_fs(cluster, "mkdir", "-p", "/people/ada")
    asterism_fs(cluster, "put", tmp_path / "tree", "/people/ada")
    assert "-f" in asterism_fs(cluster, "put", tmp_path / "tree" / "b.csv", "/people/ada/tree", fails=True)
    asterism_fs(cluster, "put", "-f", tmp_path / "tree" / "b.csv", "/people/ada/tree")
    lines = asterism_fs(cluster, "ls", "-h", "/people/ada/tree").splitlines()
    assert [line.split()[-1] for line in lines] == ["/people/ada/tree/b.csv", "/people/ada/tree/deep"]
    assert lines[0].startswith("-rw-r--r--   3 ada ") and " 4 B " in lines[0] and lines[1].startswith("drwxr-xr-x")
    assert asterism_fs(cluster, "cat", "/people/ada/tree/b.csv") == "1,2\n"
    assert asterism_fs(cluster, "tail", "/people/ada/tree/deep/a.txt") == "x" * 1021 + "end"
    assert asterism_fs(cluster, "find", "/people", "--name", "*.txt") == "/people/ada/tree/deep/a.txt\n"
    assert json.loads(asterism_fs(cluster, "du", "-s", "--json", "/people"))["bytes"] == 2007
    asterism_fs(cluster, "chmod", "-R", "700", "/people/ada/tree")
    assert json.loads(asterism_fs(cluster, "stat", "--json", "/people/ada/tree/deep"))["permission"] == "700"
    asterism_fs(cluster, "mv", "/people/ada/tree/b.csv", "/people")
    asterism_fs(cluster, "get", "/people/ada/tree", tmp_path / "back")
    assert (tmp_path / "back" / "deep" / "a.txt").read_text() == "x" * 2000 + "end"
    assert "-r" in asterism_fs(cluster, "rm", "/people", fails=True)
    asterism_fs(cluster, "rm", "-r", "/people")
    assert "/people" in asterism_fs(cluster, "ls", "/people", fails=True)
    asterism_fs(cluster, "rm", "-f", "/people")


def test_asterism_fs_copies_and_changes_as_hdfs_dfs(cluster, content, tmp_path):
    def fs(*arguments, **options):
        return asterism_fs(cluster, *arguments, **options)

    def status(path):
        return json.loads(fs("stat", "--json", path))

    (tmp_path / "line").write_text("line\n")
    fs("mkdir", "-p", "/dfs/in")
    fs("put", content, "/dfs/in/large")
    fs("append", tmp_path / "line", tmp_path / "line", "/dfs/in/a.txt")
    fs("touch", "-m", "-t", "19650101:000000", "/dfs/in/a.txt", "/dfs/in/b[1].txt")
    fs("touch", "-c", "/dfs/in/none")
    fs("chmod", "u+x,go-r", "/dfs/in/*.txt")
    fs("cp", "-p", "/dfs/in", "/dfs/out")
    assert fs("cat", "/dfs/{in,out}/a.*") == "line\n" * 4
    copy = status("/dfs/out/b[1].txt")
    assert (copy["permission"], copy["modificationTime"], copy["length"]) == ("700", -157_766_400_000, 0)
    sums = [line.split("\t") for line in fs("checksum", "/dfs/*/large").splitlines()]
    assert [line[0] for line in sums] == ["/dfs/in/large", "/dfs/out/large"] and sums[0][1:] == sums[1][1:]
    assert "-f" in fs("cp", "/dfs/in/a.txt", "/dfs/out", fails=True)
    assert "into itself" in fs("cp", "/dfs", "/dfs/out", fails=True)
    assert "no directory" in fs("cp", "/dfs/in/*", "/dfs/one", fails=True)
    assert "may not" in fs("chown", "eve", "/dfs/out", fails=True)
    fs("chown", "-R", "eve:staff", "/dfs/out", user="hdfs")
    assert [status("/dfs/out/large")[key] for key in ("owner", "group")] == ["eve", "staff"]
    fs("rm", "/dfs/in/?.txt", "/dfs/in/l*")
    assert fs("find", "/dfs/in", "--type", "f") == "/dfs/in/b[1].txt\n"
    assert "/dfs/in/*.csv" in fs("ls", "/dfs/in/*.csv", fails=True)


def test_quotas(cluster, tmp_path):
    (tmp_path / "f").write_text("x" * 100)
    asterism_fs(cluster, "mkdir", "-p", "/limited/a")
    assert "set its quota" in asterism_fs(cluster, "quota", "/limited", "--names", "3", fails=True)
    asterism_fs(cluster, "quota", "/limited", "--names", "3", "--bytes", "1k", user="hdfs")
    asterism_fs(cluster, "put", tmp_path / "f", "/limited/f")
    columns = asterism_fs(cluster, "count", "-q", "/limited").split()
    assert columns == ["3", "0", "1024", "724", "2", "1", "100", "/limited"]
    assert "/limited is exceeded" in asterism_fs(cluster, "mkdir", "/limited/b", fails=True)
    refused = json.loads(curl("-X", "PUT", url(cluster, 1, "/limited/b", op="MKDIRS", user_name="ada"), status=403))
    assert refused["RemoteException"]["exception"] == "NSQuotaExceededException"
    curl("-X", "PUT", url(cluster, 1, "/limited", op="SETQUOTA", namespacequota=-1, user_name="hdfs"))
    usage = json.loads(curl(url(cluster, 2, "/limited", op="GETQUOTAUSAGE")))["QuotaUsage"]
    assert usage == {"fileAndDirectoryCount": 3, "quota": -1, "spaceConsumed": 300, "spaceQuota": 1024, "typeQuota": {}}
    summary = json.loads(curl(url(cluster, 2, "/limited", op="GETCONTENTSUMMARY")))["ContentSummary"]
    assert (summary["quota"], summary["spaceQuota"], summary["spaceConsumed"]) == (-1, 1024, 300)
    (tmp_path / "large").write_text("x" * 400)
    assert "/limited is exceeded" in asterism_fs(cluster, "put", tmp_path / "large", "/limited", fails=True)
    asterism_fs(cluster, "quota", "/limited", "--clear", user="hdfs")
    asterism_fs(cluster, "put", tmp_path / "large", "/limited")


def test_removed_files_lie_in_the_trash(cluster, tmp_path):
    cluster.kill(0)
    settings = cluster.data / cluster.nodes[0]["name"] / "node.toml"
    settings.write_text("trash_minutes = 60\n" + settings.read_text())
    cluster.start(0)
    defaults = json.loads(curl(url(cluster, 0, "/", op="GETSERVERDEFAULTS")))["FsServerDefaults"]
    assert defaults["trashInterval"] == 60
    (tmp_path / "f").write_text("text")
    for _ in range(2):
        asterism_fs(cluster, "put", tmp_path / "f", "/tmp/d/f")
        moved = json.loads(asterism_fs(cluster, "rm", "--json", "-r", "/tmp/d"))
        assert moved["path"] == "/tmp/d" and asterism_fs(cluster, "cat", moved["trash"] + "/f") == "text"
    assert asterism_fs(cluster, "cat", ".Trash/Current/tmp/d/f") == "text", "the first one keeps its place"
    assert "--skip-trash" in asterism_fs(cluster, "rm", "-r", "/user/ada", fails=True)
    assert "/tmp/d" in asterism_fs(cluster, "rm", "/tmp/d", fails=True)
    asterism_fs(cluster, "put", tmp_path / "f", "/tmp/f")
    curl("-X", "DELETE", url(cluster, 0, "/tmp/f", op="DELETE", user_name="ada", skiptrash="false"), status=400)
    assert asterism_fs(cluster, "rm", "--skip-trash", "/tmp/f") == ""
    assert asterism_fs(cluster, "rm", "-r", ".Trash") == ""
    assert ".Trash" in asterism_fs(cluster, "ls", ".Trash", fails=True)


def test_large_files_pass_in_little_memory(cluster, tmp_path):
    """Sent without a length, received by somebody who pauses, while the node's memory is watched."""
    block = os.urandom(1 << 20)
    before, most = resident_mb(cluster.nodes[0]["pid"]), 0.0
    done = threading.Event()

    def watch():
        nonlocal most
        while not done.wait(0.05):
            most = max(most, resident_mb(cluster.nodes[0]["pid"]))

    watching = threading.Thread(target=watch)
    watching.start()
    try:
        upload = subprocess.Popen(["curl", "-sS", "-f", "-X", "PUT", "-T", "-",
                                   url(cluster, 0, "/large", op="CREATE", data="true")], stdin=subprocess.PIPE)
        for _ in range(LARGE_MB):
            upload.stdin.write(block)
        upload.stdin.close()
        assert upload.wait(30) == 0
        download = subprocess.Popen(["curl", "-sS", "-f", url(cluster, 0, "/large", op="OPEN")],
                                    stdout=subprocess.PIPE)
        for i in range(LARGE_MB):
            if i == 10:
                done.wait(1)  # what was not taken must not pile up
            assert download.stdout.read(len(block)) == block
        assert download.stdout.read() == b"" and download.wait(10) == 0
    finally:
        done.set()
        watching.join()
    assert most < before + 100, f"{before:.0f} MB before, {most:.0f} MB at most"


def test_errors_have_the_words_of_hdfs_and_small_files_use_space(cluster):
    def ask(method, path, **query):
        return requests.request(method, url(cluster, 0, path, user_name="ada", **query), timeout=60,
                                data=b"x" * 1000 if query["op"] == "CREATE" else None)

    assert ask("PUT", "/words/f", op="CREATE").status_code == 201
    assert ask("GET", "/", op="GETSTATUS").json()["FsStatus"]["used"] >= 3000
    for path, words in ("/words/x", "File does not exist: /words/x"), ("/words", "Path is not a file: /words"):
        error = ask("GET", path, op="OPEN").json()["RemoteException"]
        assert (error["exception"], error["message"]) == ("FileNotFoundException", words)
    same = ask("PUT", "/words/f", op="RENAME", destination="/words/f", renameoptions="OVERWRITE")
    assert same.json()["RemoteException"]["exception"] == "FileAlreadyExistsException"
