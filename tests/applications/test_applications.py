"""The command, the tours of the documentation, the modules, and the limits."""

import concurrent.futures
import http.client
import http.server
import json
import socket
import subprocess
import threading

import pytest
import requests

from applications import app, call, deploy, listed, post, refusal, written
from cluster import ASTERISM, PORT_OFFSET, Cluster, command, wait_until

pytestmark = pytest.mark.long(seconds=30)

PORT = 8080 + PORT_OFFSET


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("applications") / "data", application_hosts="127.0.0.1") as running:
        yield running


def test_nothing_is_made_before_the_first_deployment(cluster):
    assert app(cluster, "list") == []
    assert "does not run" in refusal(cluster, "call", "nobody", "f")
    assert not list(cluster.data.glob("n*/data/applications"))


def test_the_counter_is_called_moved_stopped_and_removed(cluster):
    assert deploy(cluster, "counter")["state"] == "running"
    for node in range(3):
        assert post(cluster, node, "call", name="counter", function="add", arguments=[2]).json() == {"result": 2 + 2 * node}
    assert "counter.lua:4: attempt to add" in refusal(cluster, "call", "counter", "add", "text")
    assert "no function init is exported" in refusal(cluster, "call", "counter", "init")
    assert app(cluster, "move", "counter", "n3")[0]["node"] == "n3"
    assert call(cluster, "counter", "add", -1) == 5
    assert "stop it first" in refusal(cluster, "remove", "counter")
    assert app(cluster, "stop", "counter")[0]["state"] == "stopped"
    assert "does not run" in refusal(cluster, "call", "counter", "add", 1)
    app(cluster, "start", "counter")
    assert call(cluster, "counter", "add", 1) == 6
    app(cluster, "stop", "counter")
    app(cluster, "remove", "counter")
    deploy(cluster, "counter")
    assert call(cluster, "counter", "add", 1) == 1


def test_the_queue_writes_results(cluster):
    # The second `init` asks for a worker that runs already.
    assert deploy(cluster, "queue")["epoch"] == deploy(cluster, "queue")["epoch"]
    assert [call(cluster, "queue", "submit", text) for text in ("one", "two")] == [1, 2]
    wait_until(lambda: listed(cluster, "queue")["state_keys"] == 1, 30, "the jobs")
    assert command("fs", "cat", "--data", cluster.data, "/results/00000002").stdout == "TWO"


def test_the_hook_writes_into_a_topic(cluster):
    deploy(cluster, "hook", None, "--port", PORT, "--set", "topic=events", "--node", "n3")
    url = f"http://127.0.0.2:{PORT}/orders"
    assert requests.post(url, json={"id": 7}, timeout=30).status_code == 202
    assert requests.post(url, data="{", timeout=30).status_code == 400
    assert requests.get(url, timeout=30).status_code == 405
    assert requests.post(url, data="1" * (2 << 20), timeout=30).status_code == 413
    assert requests.post(url, json=1, headers={"Origin": "http://example.org"}, timeout=30).status_code == 403
    assert "the application hook has the port" in refusal(cluster, "deploy", written(cluster, "b", "return {}"), "--port", PORT)
    deploy(cluster, "reader", 'return {read = function() return {log.read("events", 0, 0), log.offsets("events")} end}')
    records, offsets = call(cluster, "reader", "read")
    assert [(record["key"], record["value"]) for record in records] == [("/orders", '{"id":7}')]
    assert offsets == [{"partition": 0, "first": 0, "next": 1}]


def test_many_large_requests_at_once_stop_no_application(cluster):
    deploy(cluster, "mirror", """return {http = function(request)
        assert(request.query.fail == nil, "as asked") process.sleep(20) return request.body end}""", "--port", PORT + 10)

    def mirrored(i):
        return requests.post(f"http://127.0.0.{i % 3 + 1}:{PORT + 10}/", data=bytes([i]) * (1 << 20), timeout=60).content

    with concurrent.futures.ThreadPoolExecutor(45) as pool:
        assert all(body == bytes([i]) * (1 << 20) for i, body in enumerate(pool.map(mirrored, range(45))))
    failed = requests.get(f"http://127.0.0.1:{PORT + 10}/?fail=1", timeout=30)
    assert failed.status_code == 500 and "as asked" not in failed.text
    wait_until(lambda: "as asked" in app(cluster, "logs", "mirror")[-1]["text"], 20, "the error")


def test_a_folder_uses_tables_files_and_http(cluster, tmp_path):
    class Echo(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"])) + self.headers["X-Word"].encode()
            self.send_response(201)
            self.end_headers()
            self.wfile.write(body)

    (tmp_path / "app.toml").write_text('name = "shop"\nmemory_mib = 8\n\n[settings]\ngreeting = "hello there"\n')
    (tmp_path / "tables.lua").write_text("""return function()
        db.query("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        db.query("CREATE TABLE shop.items (id int PRIMARY KEY, name text, sold boolean)")
        db.query("INSERT INTO shop.items (id, name, sold) VALUES (?, ?, ?)", 1, "it's", true)
        return db.query("SELECT * FROM shop.items")
    end""")
    (tmp_path / "main.lua").write_text("""return {tables = require("tables"), echo = function(...) return {...} end,
        files = function() files.write("/shop/a", app.settings.greeting)
                           return {files.read("/shop/a", 6), files.list("/shop")} end,
        ask = function(url) return http.request{url = url, body = "a", headers = {["X-Word"] = "b"}} end}""")
    assert app(cluster, "deploy", tmp_path)[0]["name"] == "shop"
    assert call(cluster, "shop", "tables") == [{"id": 1, "name": "it's", "sold": True}]
    assert call(cluster, "shop", "files") == ["there", [{"name": "a", "directory": False, "bytes": 11}]]
    assert call(cluster, "shop", "echo", "[1,2]", '{"a":null}', "list", 1.5) == [[1, 2], {"a": None}, "list", 1.5]
    with http.server.HTTPServer(("127.0.0.1", 0), Echo) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        response = call(cluster, "shop", "ask", f"http://127.0.0.1:{server.server_port}/")
        assert (response["status"], response["body"]) == (201, "ab")
        assert "are not allowed" in refusal(cluster, "call", "shop", "ask", f"http://localhost:{server.server_port}/")
    (tmp_path / "app.toml").write_text('name = "shop"\nmemory = 8\n')
    assert "the option memory is unknown" in refusal(cluster, "deploy", tmp_path)


def test_a_new_version_runs_beside_old_processes_and_is_taken_back(cluster):
    source = """local word = "%s"
        return {init = function() old = process.spawn(process.serve, {word = function() return word end}) end,
                upgrade = function() print("now", word) end, words = function() return {word, process.call(old, "word")} end}"""
    epoch = deploy(cluster, "words", source % "one")["epoch"]
    assert deploy(cluster, "words", source % "two")["epoch"] == epoch
    assert call(cluster, "words", "words") == ["two", "one"]
    assert "now\ttwo" in [line["text"] for line in app(cluster, "logs", "words")]
    deploy(cluster, "words", source % "three")
    assert app(cluster, "rollback", "words")[0]["version"] == 2
    assert call(cluster, "words", "words") == ["two", "one"]


TOTAL = """local total = 0
    return {init = function() total = state.get("total") or 0 starts = (starts or 0) + 1 end,
            add = function(amount) total = total + amount state.put("total", total) return {total, starts} end}"""


def test_a_new_version_without_upgrade_runs_init(cluster):
    epoch = deploy(cluster, "total", TOTAL)["epoch"]
    assert call(cluster, "total", "add", 100) == [100, 1]
    assert deploy(cluster, "total", TOTAL)["epoch"] == epoch
    assert call(cluster, "total", "add", 1) == [101, 2]


@pytest.mark.parametrize("name, source, reason", [
    ("syntax", "if", "syntax.lua:1:"),
    ("top", 'starts = 7 error("broken")', "top.lua:1: broken"),
    ("init", 'return {init = function() starts = 7 error("broken") end}', "init.lua:1: broken"),
    ("upgrade", 'return {upgrade = function() starts = 7 error("broken") end}', "upgrade.lua:1: broken")])
def test_a_version_that_fails_to_load_leaves_the_running_one_alone(cluster, name, source, reason):
    before = deploy(cluster, name, TOTAL, "--node", "n1")
    assert reason in refusal(cluster, "deploy", written(cluster, name, source))
    assert listed(cluster, name) == before
    assert call(cluster, name, "add", 1) == [1, 1]
    assert app(cluster, "move", name, "n2")[0]["version"] == 1
    assert call(cluster, name, "add", 1) == [2, 1]


def test_a_version_that_fails_after_a_restart_is_dropped(cluster):
    deploy(cluster, "restarted", TOTAL)
    broken = written(cluster, "restarted", 'error("broken")')
    assert "restarted.lua:1: broken" in refusal(cluster, "deploy", broken, "--memory-mib", 16)
    assert (listed(cluster, "restarted")["state"], listed(cluster, "restarted")["version"]) == ("running", 1)
    assert call(cluster, "restarted", "add", 1) == [1, 1]


def test_a_move_fails_if_the_application_fails_there(cluster):
    deploy(cluster, "settled", 'assert(app.node:find("^n1@"), "only on n1") return {}', "--node", "n1")
    assert "only on n1" in refusal(cluster, "move", "settled", "n2")
    assert app(cluster, "move", "settled", "n1")[0]["error"] == ""


def test_a_deployment_ends_when_every_node_serves_its_port(cluster):
    source = "return {http = function() return tostring(app.version) end}"
    for version, port in enumerate([PORT + 2, PORT + 2, PORT + 3], 1):
        deploy(cluster, "served", source, "--port", port)
        for address in cluster.addresses():
            assert requests.get(f"http://{address}:{port}/", timeout=30).text == str(version)


def test_a_deployment_names_the_node_whose_port_is_taken(cluster):
    path = written(cluster, "crowded", 'return {http = function() return "here" end}')
    with socket.create_server(("127.0.0.3", PORT + 7)):
        error = refusal(cluster, "deploy", path, "--port", PORT + 7, "--node", "n1")
    assert f"n3 cannot serve the port {PORT + 7}" in error and "in use" in error
    app(cluster, "start", "crowded")
    assert requests.get(f"http://127.0.0.3:{PORT + 7}/", timeout=30).text == "here"


def test_names_links_and_monitors_reach_other_nodes(cluster):
    deploy(cluster, "far", """return {init = function()
        process.supervise{children = {{name = "echo", run = function()
            process.serve{echo = function(x) return x end} end}}} end}""", "--node", "n1")
    deploy(cluster, "near", """return {try = function()
        local pid = process.whereis("far.echo")
        process.trap_exits() process.link(pid) process.monitor(pid) process.kill(pid, "enough")
        local exit, down = process.receive(20000), process.receive(20000)
        repeat process.sleep(10) until process.whereis("far.echo")
        return {exit[3], down[5], process.call("far.echo", "echo", 5), process.whereis("far.none") == nil}
    end}""", "--node", "n2")
    assert call(cluster, "near", "try") == ["enough", "enough", 5, True]


def test_a_folder_has_real_toml_and_subfolders(cluster, tmp_path):
    (tmp_path / "lib/deep").mkdir(parents=True)
    (tmp_path / "lib/deep/init.lua").write_text("return 'deep'")
    (tmp_path / "lib/util.lua").write_text("return {word = require('lib.deep'), fail = function() error('here') end}")
    (tmp_path / "main.lua").write_text("""local util = require("lib.util")
        return {settings = function() return {util.word, app.settings} end, fail = util.fail}""")
    (tmp_path / "app.toml").write_text("""name = 'styled' # a comment
        [settings]
        colour = "#ff0000"
        "a.b" = 'c:\\dir, [x]'
        lines = \"\"\"one\ntwo\\u00e9\"\"\"
        count = 1_000
        ratio = 0.1
        on = true
        day = 2024-02-29
        """)
    app(cluster, "deploy", tmp_path)
    assert call(cluster, "styled", "settings") == ["deep", {
        "colour": "#ff0000", "a.b": "c:\\dir, [x]", "lines": "one\ntwoé", "count": "1000", "ratio": "0.1", "on": "true",
        "day": "2024-02-29"}]
    assert "lib/util.lua:1: here" in refusal(cluster, "call", "styled", "fail")
    for text, error in ('name = "a"\nport = ', "app.toml line 2"), ("[settings]\nlist = [1]", "line 2: list is not one value"):
        (tmp_path / "app.toml").write_text(text)
        assert error in refusal(cluster, "deploy", tmp_path)


def test_any_host_and_method_arrive_and_the_application_decides_cors(cluster):
    deploy(cluster, "open", """return {ask = function(url) return http.request{url = url, method = "patch"}.body end,
        http = function(request)
          local allowed = request.headers.origin == "https://good.test" and request.headers.origin or nil
          return {body = request.method .. " " .. request.headers.host, headers = {["Access-Control-Allow-Origin"] = allowed}}
        end}""", "--port", PORT + 5)
    url = f"http://127.0.0.2:{PORT + 5}/"
    for method in "GET", "PATCH", "PROPFIND", "OPTIONS", "BREW":
        for origin in {}, {"Origin": "https://good.test"}, {"Origin": "https://hooks.example.test"}:
            response = requests.request(method, url, headers={"Host": "hooks.example.test", **origin}, timeout=30)
            assert response.text == f"{method} hooks.example.test"
    statuses = [requests.request(method, url, headers={"Origin": "https://other.test"}, timeout=30).status_code
                for method in ("GET", "OPTIONS", "POST", "PATCH")]
    assert statuses == [200, 200, 403, 403]
    assert call(cluster, "open", "ask", f"http://127.0.0.1:{PORT + 5}/") == f"PATCH 127.0.0.1:{PORT + 5}"


def test_all_values_of_repeated_parameters_and_headers_arrive(cluster):
    class Cookies(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Set-Cookie", "a=1")
            self.send_header("set-cookie", "b=2")
            self.end_headers()

    deploy(cluster, "repeats", """return {http = function(request)
        if not request.query.url then return json.encode(request) end
        local response = http.request{url = request.query.url}
        response.body = table.concat(response.header_values["set-cookie"], " ")
        return response end}""", "--port", PORT + 12)
    connection = http.client.HTTPConnection("127.0.0.2", PORT + 12, timeout=30)
    connection.putrequest("GET", "/?topping=olives&Size=2&topping=capers")
    connection.putheader("X-Hop", "first")
    connection.putheader("x-hop", "second")
    connection.endheaders()
    request = json.load(connection.getresponse())
    connection.close()
    assert (request["query"], request["headers"]["x-hop"]) == ({"topping": "olives", "Size": "2"}, "first")
    assert request["query_values"] == {"topping": ["olives", "capers"], "Size": ["2"]}
    assert request["header_values"]["x-hop"] == ["first", "second"]
    with http.server.HTTPServer(("127.0.0.1", 0), Cookies) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        passed_on = requests.get(f"http://127.0.0.1:{PORT + 12}/", {"url": f"http://127.0.0.1:{server.server_port}/"}, timeout=30)
    assert passed_on.text == "a=1 b=2"


def test_concurrent_requests_get_distinct_ids(cluster):
    deploy(cluster, "ids", None, "--port", PORT + 11)
    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        ids = pool.map(lambda i: requests.post(f"http://127.0.0.{i % 3 + 1}:{PORT + 11}/", timeout=60).json()["id"], range(240))
        assert sorted(ids) == list(range(1, 241))


def test_a_read_waits_and_a_consumer_goes_on_at_its_saved_offset(cluster):
    deploy(cluster, "follower", """local seen = {}
        return {add = function(value) log.append("followed", value) end, seen = function() return seen end,
          follow = function() process.spawn(log.consume, "followed", function(record) seen[#seen + 1] = record.value end) end,
          wait = function()
            local began, none = process.now(), log.read("followed", 0, 1, 100)
            process.spawn(function() process.sleep(100) log.append("followed", "b") end)
            return {#none, process.now() - began >= 99, log.read("followed", 0, 1, 20000)[1].value}
          end}""")
    call(cluster, "follower", "add", "a")
    assert call(cluster, "follower", "wait") == [0, True, "b"]
    call(cluster, "follower", "follow")
    wait_until(lambda: app(cluster, "state", "follower") == [{"key": "log/followed/0", "value": 2}], 30, "the offset")
    assert call(cluster, "follower", "seen") == ["a", "b"]
    app(cluster, "stop", "follower")
    app(cluster, "start", "follower")
    call(cluster, "follower", "follow")
    call(cluster, "follower", "add", "c")
    assert wait_until(lambda: call(cluster, "follower", "seen"), 30, "the record") == ["c"]


def test_state_is_exported_whole_while_the_application_is_stopped(cluster):
    deploy(cluster, "saved", """return {fill = function()
        local many = {}
        for i = 1, 2500 do many[("n/%04d"):format(i)] = i / 10 end
        state.write(many)
        state.write{["\\xff"] = "\\xfe", pair = tuple(atom.a, 1)}
        return {crypto.to_hex(crypto.random(16)), crypto.to_hex(crypto.random(16))} end}""")
    first, second = call(cluster, "saved", "fill")
    assert first != second and len(first) == 32
    app(cluster, "stop", "saved")
    assert app(cluster, "state", "saved", "n/") == [{"key": f"n/{i:04}", "value": i / 10} for i in range(1, 2501)]
    assert app(cluster, "state", "saved")[2500:] == [
        {"key": "pair", "value": ["a", 1], "value_erlang": "g2gCdwFhYQE="},
        {"key": "\ufffd", "key_base64": "/w==", "value": "\ufffd", "value_erlang": "g20AAAAB/g=="}]


def test_logs_are_followed(cluster):
    deploy(cluster, "talker", "return {say = function(word) print(word) print(word) end}")
    with subprocess.Popen(["timeout", "60", ASTERISM, "app", "logs", "--data", cluster.data, "talker", "-f"],
                          stdout=subprocess.PIPE, text=True) as follower:
        try:
            assert follower.stdout.readline().endswith("version 1 runs\n")
            for word in "one", "two":
                call(cluster, "talker", "say", word)
                assert [follower.stdout.readline().split()[-1] for _ in range(2)] == [word, word]
        finally:
            follower.terminate()


def test_code_is_run_only_with_the_folders_secret(cluster):
    for action in "deploy", "rollback", "start", "listen", "remove", "call", "state":
        assert post(cluster, 0, action, auth=(), name="counter").status_code == 403
    assert "the parameter force is unknown" in post(cluster, 0, "stop", name="counter", force=True).json()["error"]
    assert "an application's name" in refusal(cluster, "deploy", written(cluster, "Upper", "return {}"))
    assert command("verify", "--data", cluster.data).returncode == 0
