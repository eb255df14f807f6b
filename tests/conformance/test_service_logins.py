"""Files and ledgers of a cluster whose clients must log in, over each of their ports."""

import base64
import json
import subprocess
import urllib.error
import urllib.request

import pytest

from cluster import Cluster, command, wait_until
from hdfs_clients import hdfs_cli
from hdfs_connection import HdfsConnection

ADMIN, GRACE = "admin:lovelace-1815", "grace:cobol-1959"


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    folder = tmp_path_factory.mktemp("guarded")
    for user in (ADMIN, GRACE):
        name, password = user.split(":")
        (folder / name).write_text(password + "\n")
    with Cluster(folder / "data", authentication=True, admin_password_file=folder / "admin") as running:
        added = command("user", "add", "grace", "--data", running.data, "--login-file", folder / "admin",
                        "--password-file", folder / "grace")
        assert added.returncode == 0, added.stderr
        granted = command("user", "grant", "grace", "modify", "--on", "file /letter", "--data", running.data,
                          "--login-file", folder / "admin")
        assert granted.returncode == 0, granted.stderr
        yield running


def send(cluster, port, login, body=None, path="/", node=0, method=None, **headers):
    """The status, and the text of the answer."""
    where = cluster.nodes[node]
    if login:
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    request = urllib.request.Request(f"http://{where['address']}:{where[port]}{path}", data, headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refused:
        return refused.code, refused.read().decode()


def webhdfs(cluster, login, path, operation, method="GET", body=None, node=0, more=""):
    return send(cluster, "webhdfs", login, body, f"/webhdfs/v1{path}?op={operation}{more}", node, method)


def test_files_belong_to_whoever_logs_in(guarded):
    written = {"method": "PUT", "body": b"dear all", "more": "&data=true&permission=600&user.name=root"}
    for nobody in (None, "grace:wrong", "nobody:cobol-1959"):
        assert webhdfs(guarded, nobody, "/letter", "CREATE", **written)[0] == 401
    assert webhdfs(guarded, GRACE, "/letter", "CREATE", **written)[0] == 201
    assert '"owner":"grace"' in webhdfs(guarded, GRACE, "/letter", "GETFILESTATUS", node=1)[1]
    assert webhdfs(guarded, ADMIN, "/letter", "OPEN", node=2) == (200, "dear all")
    assert webhdfs(guarded, ADMIN, "/secret", "CREATE", **written)[0] == 201
    assert webhdfs(guarded, GRACE, "/secret", "OPEN", node=1, more="&user.name=root")[0] == 403


def test_a_token_stands_for_its_user_until_the_password_changes(guarded, tmp_path):
    assert webhdfs(guarded, None, "/", "GETDELEGATIONTOKEN")[0] == 401
    token = json.loads(webhdfs(guarded, GRACE, "/", "GETDELEGATIONTOKEN")[1])["Token"]["urlString"]
    assert webhdfs(guarded, None, "/user/grace/by-token", "MKDIRS", "PUT", more=f"&delegation={token}")[0] == 200
    forged = token[:50] + ("A" if token[50] != "A" else "B") + token[51:]
    assert webhdfs(guarded, None, "/", "LISTSTATUS", node=2, more=f"&delegation={forged}")[0] == 401

    file = tmp_path / "token"
    assert command("fs", "token", file, "--user", "grace", "--data", guarded.data).returncode == 0
    assert file.read_bytes().startswith(b"HDTS\0") and file.stat().st_mode & 0o777 == 0o600
    refused = command("fs", "token", tmp_path / "none", "--user", "nobody", "--data", guarded.data)
    assert refused.returncode != 0 and "nobody cannot log in" in refused.stderr

    (tmp_path / "new").write_text("fortran-1957\n")
    (tmp_path / "admin").write_text(ADMIN.split(":")[1])
    change = ("user", "passwd", "grace", "--data", guarded.data, "--login-file", tmp_path / "admin", "--password-file")
    assert command(*change, tmp_path / "new").returncode == 0
    assert webhdfs(guarded, None, "/", "LISTSTATUS", more=f"&delegation={token}")[0] == 401
    assert webhdfs(guarded, GRACE, "/", "LISTSTATUS")[0] == 401
    (tmp_path / "old").write_text(GRACE.split(":")[1])
    assert command(*change, tmp_path / "old").returncode == 0
    assert webhdfs(guarded, GRACE, "/", "LISTSTATUS")[0] == 200


def test_clients_of_hdfs_without_a_token_are_refused(guarded):
    client = hdfs_cli(f"{guarded.nodes[0]['address']}:{guarded.nodes[0]['hdfs']}", "root")
    client("ls", "/", fails=True)


def test_an_open_connection_ends_its_rights_with_its_user(guarded, tmp_path):
    (tmp_path / "password").write_text("flow-matic-1955\n")
    log_in = ("--data", guarded.data, "--login-file", guarded.data.parent / "admin")
    assert command("user", "add", "edith", *log_in, "--password-file", tmp_path / "password").returncode == 0
    token = json.loads(webhdfs(guarded, "edith:flow-matic-1955", "/", "GETDELEGATIONTOKEN")[1])["Token"]["urlString"]
    connection = HdfsConnection(guarded.nodes[0]["address"], guarded.nodes[0]["hdfs"], token)
    assert b"root" in connection.find("/")
    assert command("user", "remove", "edith", *log_in).returncode == 0
    wait_until(lambda: b"AccessControlException" in connection.find("/"), 10, "the refusal")


def test_commands_on_the_machine_need_no_login(guarded, tmp_path):
    (tmp_path / "note").write_text("hello")
    assert command("fs", "put", tmp_path / "note", "/tmp", "--data", guarded.data).returncode == 0
    assert command("fs", "cat", "/tmp/note", "--data", guarded.data).stdout == "hello"
    assert "chain 31337" in command("chain", "status", "--data", guarded.data).stdout


def test_whoever_logs_in_uses_the_chains(guarded):
    block = {"jsonrpc": "2.0", "id": 1, "method": "eth_blockNumber", "params": []}
    as_json = {"Content-Type": "application/json"}
    assert send(guarded, "ethereum", None, block, **as_json)[0] == 401
    assert json.loads(send(guarded, "ethereum", GRACE, block, node=1, **as_json)[1])["result"] == "0x0"
    assert send(guarded, "ethereum", GRACE, block, Origin="http://elsewhere.example", **as_json)[0] == 403
    upgrade = ["curl", "-sS", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "5", "-H", "Connection: Upgrade", "-H",
               "Upgrade: websocket", "-H", "Sec-WebSocket-Version: 13", "-H", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="]
    address = f"http://{guarded.nodes[0]['address']}:{guarded.nodes[0]['ethereum']}/"
    for login, status in ((None, "401"), ("grace:wrong", "401"), (GRACE, "101")):
        done = subprocess.run([*upgrade, *(["-u", login] if login else []), address], capture_output=True, text=True)
        assert done.stdout == status

    count = {"id": 1, "method": "getblockcount", "params": []}
    cookie = (guarded.data / "n1" / "data" / ".cookie").read_text()
    for login, status in ((None, 401), ("any:any", 401), ("__cookie__:any", 401), (cookie, 200), (GRACE, 200)):
        assert send(guarded, "bitcoin", login, count)[0] == status, login
