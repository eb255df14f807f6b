"""A failure ends its request or process and nothing else, and restarts have pauses and no end."""

import concurrent.futures
import json
import time

import pytest
import requests

from applications import app, call, deploy, listed, post, refusal, written
from cluster import PORT_OFFSET, command, wait_until

pytestmark = pytest.mark.long(seconds=40)

PORT = 8080 + PORT_OFFSET
FAULTS = """local faults = {}
function faults.long() local half = ("x"):rep(1300000) return half .. half end
function faults.deep() return faults.deep() + 1 end
function faults.busy() while true do pcall(function() while true do end end) end end
function faults.greedy() local t = {} while true do t[#t + 1] = ("x"):rep(9999) end end
function faults.header() return {headers = {["Retry-After"] = 5}} end
function faults.why() return nil, "as planned" end
function faults.ping() return "pong" end
function faults.hungry()
  local t = {}
  for i = 1, 600 do t[i] = ("x"):rep(9999) end
  process.sleep(20)
  return tostring(#t)
end
function faults.http(request) return faults[request.path:sub(2)]() end
return faults"""


def at_once(count, ask):
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        return list(pool.map(lambda i: ask(f"127.0.0.{i % 3 + 1}"), range(count)))


def warnings(cluster):
    return json.dumps(json.loads(command("status", "--data", cluster.data, "--json").stdout)["warnings"])


@pytest.fixture(scope="module")
def faults(cluster):
    return deploy(cluster, "faults", FAULTS, "--port", PORT, "--busy-ms", 1000)


@pytest.mark.parametrize("name, error", [
    ("long", "faults.lua:2: a string has at most 2 MiB"), ("deep", "faults.lua:3: stack overflow"),
    ("busy", "faults.lua:4: the process has computed"), ("greedy", "faults.lua:5: the application needs more than its 32 MiB"),
    ("header", "faults.lua:15: the response has a number as its header Retry-After"), ("why", "as planned")])
def test_only_the_guilty_request_ends(cluster, faults, name, error):
    for _ in range(2):
        assert requests.get(f"http://127.0.0.2:{PORT}/{name}", timeout=60).status_code == 500
    assert error in app(cluster, "logs", "faults")[-1]["text"]
    if name != "header":
        assert error in refusal(cluster, "call", "faults", name)
    assert requests.get(f"http://127.0.0.3:{PORT}/ping", timeout=30).text == call(cluster, "faults", "ping") == "pong"
    assert listed(cluster, "faults") == faults


def test_requests_wait_for_memory(cluster, faults):
    assert at_once(30, lambda host: requests.get(f"http://{host}:{PORT}/hungry", timeout=60).text) == ["600"] * 30
    hook = deploy(cluster, "hook", None, "--port", PORT + 10, "--set", "topic=events")
    for body in json.dumps([{"id": i, "tags": []} for i in range(11000)]), "[" + "{}," * 89000 + "{}]":
        assert at_once(30, lambda host: requests.post(f"http://{host}:{PORT + 10}/", body, timeout=60).status_code) == [202] * 30
    assert listed(cluster, "hook") == hook


def test_a_consumer_is_restarted_until_its_topic_exists(cluster):
    began = time.monotonic()
    deploy(cluster, "early", """return {starts = function() return starts end, got = function() return got end,
        create = function() log.append("late", "first") end,
        init = function() process.supervise{children = {{name = "consumer", run = function()
          starts = (starts or 0) + 1
          log.consume("late", function(record) got = record.value end) end}}} end}""")
    wait_until(lambda: call(cluster, "early", "starts") >= 6, 30, "six starts")
    assert time.monotonic() - began > 1.4
    assert "the process consumer is restarted: early.lua:5" in listed(cluster, "early")["error"]
    assert "early: the process consumer is restarted" in warnings(cluster)
    call(cluster, "early", "create")
    wait_until(lambda: call(cluster, "early", "got") == "first", 30, "the record")


def test_an_application_that_cannot_start_fails_its_deployment_and_is_tried_again(cluster):
    source = 'return {init = function() log.offsets("later") end, create = function() log.append("later", "x") end}'
    assert "patient.lua:1:" in refusal(cluster, "deploy", written(cluster, "patient", source))
    assert listed(cluster, "patient")["state"] == "restarting"
    assert "patient is restarted: patient.lua:1:" in warnings(cluster)
    assert len([line for line in app(cluster, "logs", "patient") if "is restarted" in line["text"]]) < 12
    deploy(cluster, "creator", 'return {create = function() log.append("later", "x") end}')
    call(cluster, "creator", "create")
    wait_until(lambda: listed(cluster, "patient")["state"] == "running", 30, "its start")
    wait_until(lambda: listed(cluster, "patient")["error"] == "", 60, "the end of the warning", every=0.5)


def test_a_slow_deployment_says_what_it_waits_for(cluster):
    slow = written(cluster, "slow", "return {init = function() process.sleep(4000) end}")
    done = command("app", "deploy", "--data", cluster.data, slow)
    assert done.returncode == 0 and "waiting: slow version 1 is starting" in done.stderr


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_a_flood_is_slowed_and_arrives_whole(cluster, node):
    sink = deploy(cluster, "sink", """local count = 0
        return {info = function() count = count + 1 if count % 1000 == 0 then process.sleep(20) end end,
                count = function() return count end}""", "--node", "n1")
    source = deploy(cluster, "source", """return {run = function()
        local text = ("x"):rep(9999)
        for _ = 1, 30000 do process.send("sink", text) end
        return process.call("sink", "count") end}""", "--node", node, "--busy-ms", 20000)
    assert call(cluster, "source", "run") == 30000
    assert (listed(cluster, "sink"), listed(cluster, "source")) == (sink, source)


def test_long_comparisons_hold_up_no_neighbour(cluster):
    neighbour = deploy(cluster, "neighbour", 'return {ping = function() return "pong" end}', "--node", "n1")
    deploy(cluster, "comparer", """return {run = function()
        local a, b = ("\\0"):rep(2000000), ("\\0"):rep(2000000)
        while true do local _ = a < b end end}""", "--node", "n1")
    slowest = 0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        offence = pool.submit(refusal, cluster, "call", "comparer", "run")
        while not offence.done():
            began = time.monotonic()
            assert post(cluster, 0, "call", name="neighbour", function="ping").json() == {"result": "pong"}
            slowest = max(slowest, time.monotonic() - began)
    print(f"the slowest call took {slowest:.3f} s")
    assert "has computed" in offence.result() and slowest < 1
    assert listed(cluster, "neighbour") == neighbour


def test_next_and_remove_stay_within_the_busy_limit(cluster):
    deploy(cluster, "tables", """local function filled(key)
          local t = {}
          for i = 1, 20000 do t[key and key .. i or i] = i end
          return t, 0
        end
        return {walk = function() local t, n = filled("k") for _, v in next, t do n = n + v end return n end,
          drain = function() local t, n = filled("k") while next(t) do local k, v = next(t) n, t[k] = n + v end return n end,
          remove = function() local t, n = filled() while #t > 0 do n = n + table.remove(t, 1) end return n end}""")
    for name in "walk", "drain", "remove":
        assert call(cluster, "tables", name) == 200010000
