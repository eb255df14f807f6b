"""Objects: the programs of docs/services/applications/objects.md, their life cycle and their timers."""

import concurrent.futures
import time

import pytest
import requests

from applications import OBJECT_TOURS, app, call, deploy, erlang, listed, objects, post, refusal
from cluster import PORT_OFFSET, ROOT, Cluster, command, wait_until

pytestmark = pytest.mark.long(seconds=50)

PORT = 8080 + PORT_OFFSET
TOOLS = """local o = {}
function o:init() self.calls = 0 end
function o:calls() self.calls = self.calls + 1 return self.calls end
function o:version() return 1 end
function o:put(key, value) state.put(key, value) end
function o:get(key) return state.get(key) end
function o:keys(prefix, after) return state.keys(prefix, after) end
function o:set(name, ms, value) timer.set(name, ms, value) end
function o:cancel(name) timer.cancel(name) end
function o:peek(name) return {timer.get(name)} end
function o:timer(name, value)
  local runs = (state.get(name) or 0) + 1
  state.put(name, runs)
  if value == "fail twice" and runs <= 2 then error("as planned") end
  if value == "refuse once" and runs == 1 then return nil, "as planned" end
  if value == "repeat" and runs < 3 then timer.set(name, 10, value) end
end
function o:slowly(ms)
  local before = state.get("slow") or 0
  process.sleep(ms)
  state.put("slow", before + 1)
  return before + 1
end
function o:ask(key, ...) return process.call(app.name, ...) end
function o:pid() return process.self() end
function o:pay(other)
  process.sleep(300)
  return (pcall(process.call, app.name, "put", other, "paid", true))
end
function o:append(value) self.list = (self.list or "") .. value return self.list end
function o:flood(key, count)
  for i = 1, count do process.cast(app.name, "append", key, i % 10) end
  return process.call(app.name, "append", key, "")
end
function o:info(message) state.put("message", message) end
function o:fail() error("as planned") end
function o:spin() while true do end end
function o:quit() process.exit("bye") end
function o:child()
  local me = process.self()
  process.spawn(function() process.send(me, select(2, pcall(state.get, "k"))) end)
  return process.receive()
end
function o:write(text) log.append("from-objects", text) files.write("/from-objects", text) return files.read("/from-objects") end
return o"""


@pytest.fixture(scope="module")
def tools(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("objects") / "data") as cluster:
        deploy(cluster, "tools", TOOLS, "--objects", "--busy-ms", 200)
        yield cluster


def test_the_rate_limiter(tools):
    assert (ROOT / "examples/limiter.lua").read_text() == OBJECT_TOURS["limiter"]
    app(tools, "deploy", ROOT / "examples/limiter.lua", "--objects", "--port", PORT)
    assert call(tools, "limiter", "take", "alice") is True
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda i: requests.get(f"http://127.0.0.{i % 3 + 1}:{PORT}/alice/x", timeout=30), range(120)))
    assert sorted(answer.status_code for answer in answers) == [200] * 99 + [429] * 21
    assert requests.get(f"http://127.0.0.1:{PORT}/bob", timeout=30).text == "ok\n"
    assert requests.get(f"http://127.0.0.1:{PORT}/{'k' * 1025}", timeout=30).status_code == 414
    assert requests.get(f"http://127.0.0.1:{PORT}/bob%2Fc/d", timeout=30).text == "ok\n"
    shown = objects(tools, "limiter", "alice")
    assert shown["state"] == {"used": 100}
    assert 0 < shown["timers"]["refill"]["time_ms"] - time.time() * 1000 <= 60_000
    assert objects(tools, "limiter") | {"bytes": 0} == {"objects": 3, "state_keys": 3, "timers": 3, "bytes": 0,
                                                        "keys": ["alice", "bob", "bob/c"]}


def test_the_chat_and_all_ways_of_erlang(tools):
    deploy(tools, "rooms", OBJECT_TOURS["rooms"], "--objects")
    erlang(tools, """
        [gen_server:call({rooms, N1}, {join, Room, self()}) || Room <- lists:seq(1, 30)],
        [rpc:call(N2, rooms, say, [Room, ann, <<"hi">>]) || Room <- lists:seq(1, 31)],
        [receive {chat, Key, ann, <<"hi">>} -> ok after 10000 -> error(Key) end
         || Key <- [integer_to_binary(Room) || Room <- lists:seq(1, 30)]],
        gen_server:cast({tools, N3}, {put, by_atom, <<"k">>, 1.5}),
        {tools, N3} ! {by_atom, {any, thing}},
        1.5 = gen_server:call({tools, N3}, {get, <<"by_atom">>, <<"k">>}),
        {any, thing} = rpc:call(N3, tools, get, [by_atom, <<"message">>]),
        1.5 = gen_server:call(rpc:call(N1, tools, pid, [by_atom]), {get, <<"k">>}),
        {error, <<"tools has objects: the first argument", _/binary>>} = gen_server:call({tools, N1}, calls),
        {error, <<"an object's key is", _/binary>>} = gen_server:call({tools, N1}, {calls, "a list"}),
        {badrpc, {'EXIT', {_, _}}} = rpc:call(N1, tools, fail, [a]),
        {_, Monitor} = spawn_monitor(N1, tools, calls, [a]),
        receive {'DOWN', Monitor, _, _, _} -> ok after 10000 -> error(spawn) end""")
    wait_until(lambda: objects(tools, "rooms", "7")["state"] == {}, 30, "the room to forget its member")


def test_each_object_has_its_own_state_and_one_call_at_a_time(tools):
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        def slowly(i):
            return post(tools, i % 3, "call", name="tools", function="slowly", arguments=[f"k{i % 2}", 20]).json()["result"]
        assert sorted(pool.map(slowly, range(24))) == sorted(2 * list(range(1, 13)))
    for key in "b", "ab", "a":
        call(tools, "tools", "put", "listed", key, 1)
    assert call(tools, "tools", "keys", "listed", "a") == ["a", "ab"]
    assert call(tools, "tools", "keys", "listed", '""', "ab") == ["b"]
    assert call(tools, "tools", "ask", "one", "_", "get", "listed", "b") == 1
    assert call(tools, "tools", "flood", "sender", "receiver", 500) == "1234567890" * 50
    assert call(tools, "tools", "write", "writer", "text") == "text"


def test_a_failure_ends_one_call(tools):
    assert call(tools, "tools", "calls", "guilty") == 1
    assert "tools.lua:" in refusal(tools, "call", "tools", "fail", "guilty")
    assert "no function init" in refusal(tools, "call", "tools", "init", "guilty")
    assert "1 KiB" in refusal(tools, "call", "tools", "calls", "k" * 1025)
    assert call(tools, "tools", "calls", "guilty") == 2
    assert "own process" in call(tools, "tools", "child", "guilty")
    others = [f"other{i}" for i in range(100)]
    assert {post(tools, 0, "call", name="tools", function="calls", arguments=[key]).json()["result"] for key in others} == {1}
    assert "bye" in refusal(tools, "call", "tools", "quit", "guilty")
    assert "200 ms" in refusal(tools, "call", "tools", "spin", "guilty")
    assert call(tools, "tools", "calls", "guilty") == 1
    assert {post(tools, 0, "call", name="tools", function="calls", arguments=[key]).json()["result"] for key in others} == {2}


def test_calls_in_a_circle_fail_and_never_run(tools):
    assert "was not begun" in refusal(tools, "call", "tools", "ask", "narcissus", "_", "put", "narcissus", "k", 1)
    assert call(tools, "tools", "get", "narcissus", "k") is None
    pairs = [(f"{one}{i}", f"{other}{i}") for i in range(4) for one, other in ("ab", "ba")]
    with concurrent.futures.ThreadPoolExecutor(len(pairs)) as pool:
        paid = list(pool.map(lambda pair: post(tools, 0, "call", name="tools", function="pay", arguments=pair).json()["result"],
                             pairs))
    assert paid == [bool(call(tools, "tools", "get", receiver, "paid")) for _, receiver in pairs]


def test_timers(tools):
    for name, ms, value in [("once", -5, 1), ("again", 10, "repeat"), ("flaky", 10, "fail twice"), ("never", 3_600_000, [1]),
                            ("refusing", 0, "refuse once")]:
        assert post(tools, 0, "call", name="tools", function="set", arguments=["clock", name, ms, value]).ok
    assert call(tools, "tools", "peek", "clock", "never")[1] == [1]
    call(tools, "tools", "cancel", "clock", "never")
    assert call(tools, "tools", "peek", "clock", "never") == []
    wait_until(lambda: not objects(tools, "tools", "clock")["timers"], 30, "the timers")
    assert objects(tools, "tools", "clock")["state"] == {"once": 1, "again": 3, "flaky": 3, "refusing": 2}


def test_init_may_cancel_the_timer_that_loads_its_object(tools):
    source = """local o = {}
    function o:init() if self.key == "cancelling" then timer.cancel("wake") end end
    function o:arm() timer.set("wake", 1000) process.exit("unloaded") end
    function o:timer() state.put("woken", true) end
    return o"""
    deploy(tools, "sleepers", source, "--objects")
    for key in "cancelling", "keeping":
        assert "unloaded" in post(tools, 0, "call", name="sleepers", function="arm", arguments=[key]).text
    wait_until(lambda: not any(objects(tools, "sleepers", key)["timers"] for key in ("cancelling", "keeping")), 30, "the timers")
    wait_until(lambda: objects(tools, "sleepers", "keeping")["state"] == {"woken": True}, 30, "the handler")
    # A call comes after the timer's, since an object takes one at a time.
    assert "unloaded" in post(tools, 0, "call", name="sleepers", function="arm", arguments=["cancelling"]).text
    assert objects(tools, "sleepers", "cancelling")["state"] == {}


def test_a_call_ends_before_its_object_gets_a_new_version(tools):
    source = TOOLS.replace("  process.sleep(ms)", '  state.put("begun", true) process.sleep(ms)')
    deploy(tools, "patient", source, "--objects")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        slow = pool.submit(call, tools, "patient", "slowly", "k", 5500)
        wait_until(lambda: objects(tools, "patient", "k")["state"], 30, "the call to begin")
        deploy(tools, "patient", source.replace("return 1 end", "return 2 end"), "--objects")
        assert call(tools, "patient", "version", "k") == 2
        assert slow.result() == 1


def test_new_versions_stop_backup_and_removal(tools, tmp_path):
    deploy(tools, "cycle", TOOLS, "--objects")
    keys = [f"k{i}" for i in range(30)]

    def of_all(function, *arguments):
        return {post(tools, i % 3, "call", name="cycle", function=function, arguments=[key, *arguments]).json().get("result")
                for i, key in enumerate(keys)}
    of_all("put", "k", "kept")
    deploy(tools, "cycle", TOOLS.replace("return 1 end", "return 2 end"), "--objects")
    assert of_all("version") == {2}
    (tmp_path / "cycle.lua").write_text("error('at the top')")
    assert "at the top" in refusal(tools, "deploy", tmp_path / "cycle.lua", "--objects")
    assert of_all("version") == {2}
    call(tools, "cycle", "set", "k0", "later", 3_600_000, 1)
    assert command("backup", tmp_path / "saved", "--data", tools.data, timeout=120).returncode == 0

    app(tools, "stop", "cycle")
    assert "does not run" in refusal(tools, "call", "cycle", "get", "k0", "k")
    app(tools, "start", "cycle")
    assert of_all("get", "k") == {"kept"}
    (tmp_path / "cycle.lua").write_text("return {plain = function() return require('math').floor(7.5) end}")
    assert "add --objects" in command("app", "deploy", "--data", tools.data, tmp_path / "cycle.lua").stderr
    assert call(tools, "cycle", "plain") == 7
    app(tools, "stop", "cycle")
    app(tools, "remove", "cycle")
    deploy(tools, "cycle", TOOLS, "--objects")
    assert of_all("get", "k") == {None}

    restored = command("restore", tmp_path / "saved", "--data", tools.data, "--replace", timeout=120)
    assert restored.returncode == 0, restored.stderr
    wait_until(lambda: listed(tools, "cycle")["state"] == "running", 30, "the restored application")
    assert of_all("get", "k") == {"kept"}
    assert list(objects(tools, "cycle", "k0")["timers"]) == ["later"]
    assert [line["key"] for line in app(tools, "objects", "cycle", "--all")] == sorted(keys)
    assert command("verify", "--data", tools.data, timeout=120).returncode == 0


def test_a_call_that_has_begun_is_not_sent_again(tools):
    deploy(tools, "once", """local o = {}
function o:add()
  state.put("count", (state.get("count") or 0) + 1)
  process.spawn_link(function() error("as planned") end)
  process.sleep(10000)
end
function o:count() return state.get("count") end
return o""", "--objects")
    assert "may have taken effect" in refusal(tools, "call", "once", "add", "key")
    assert call(tools, "once", "count", "key") == 1
