"""Erlang and Elixir nodes beside the cluster. ASTERISM_ERL names another `erl`, such as that of OTP 29."""

import hashlib
import os
import socket
import struct
import subprocess
import time

import pytest

from applications import FLAGS, app, call, deploy, environment, erlang, listed, post
from cluster import OTHER_PORT_OFFSET, Cluster, answers, command, wait_until

pytestmark = [pytest.mark.quick(seconds=30), pytest.mark.needs("applications")]

PEER = """
local peer = {}
function peer.echo(value) return value end
function peer.pid() return process.spawn(function() process.exit(process.receive()) end) end
function peer.info(message) process.send(message[1], tuple(atom.got, message[2])) end
function peer.worker(parent) process.send(parent, process.receive()) process.exit(atom.done) end
function peer.report(parent) process.send(parent, tuple(process.self(), process.receive())) end
function peer.size(value) return #value end
function peer.text(value) return erlang.text(value) end
function peer.count() count = (count or 0) + 1 if count % 1000 == 0 then process.sleep(10) end return count end
function peer.tie(pid)
  process.spawn(function() process.link(pid) process.send(pid, "linked") process.exit(atom.bye) end)
  process.spawn(function() process.monitor(pid) lost = process.receive()[5] end)
end
function peer.lost() return lost end
function peer.visit(node, server)
  process.trap_exits()
  local pid = erlang.spawn_link(node, "erlang", "exit", atom.bye)
  local exit = process.receive(function(m) return m[2] == pid end)
  local reference = process.monitor(tuple("nobody", node))
  local down = process.receive(function(m) return m[2] == reference end)
  process.send(tuple("shell", node), "hello")
  return {erlang.ping(node), erlang.rpc(node, "lists", "reverse", {1, 2}),
          #erlang.call(tuple(server, node), atom.which_children) > 0, exit[3], down[5], erlang.ping("nobody@127.0.0.1")}
end
return peer
"""


@pytest.fixture(scope="module")
def peer(cluster):
    deploy(cluster, "peer", PEER, "--node", "n3")


def test_erlang_calls_sends_monitors_links_and_spawns(cluster, peer):
    erlang(cluster, """
        pong = net_adm:ping(N1), [] = nodes(), [N1] = nodes(hidden), N2 = rpc:call(N2, erlang, node, []),
        {ok, Names} = net_adm:names("127.0.0.1"), ["me", "n1"] = lists:sort([Name || {Name, _} <- Names]),
        Term = {a, 'é', <<"b">>, "c", 1 bsl 70, -1 bsl 63, 0.5, [1|2], #{k => [], 1 => #{}}, self(), make_ref(), <<1:3>>,
                fun lists:sum/1, fun() -> N1 end, hd(erlang:ports()), [true, false, nil], {}},
        [Term = gen_server:call({peer, N}, {echo, Term}, 30000) || N <- [N1, N2, N3]],
        Term = rpc:call(N1, peer, echo, [Term]), 1 = erpc:call(N3, peer, echo, [1]),
        {badrpc, {'EXIT', {<<"no function other is exported">>, _}}} = rpc:call(N1, peer, other, []),
        {badrpc, {'EXIT', {undef, _}}} = rpc:call(N1, os, getpid, []),
        {error, <<_/binary>>} = gen_server:call({peer, N1}, 17),
        {'EXIT', {noproc, _}} = (catch gen_server:call({nobody, N1}, x)),
        Next = fun() -> receive M -> M after 30000 -> timeout end end,
        [{peer, N1} ! {self(), I} || I <- lists:seq(1, 1000)], [{got, I} = Next() || I <- lists:seq(1, 1000)],
        process_flag(trap_exit, true),
        Pid = rpc:call(N1, peer, pid, []), link(Pid), Ref = monitor(process, Pid), Pid ! enough,
        [{'EXIT', Pid, enough}, {'DOWN', Ref, process, Pid, enough}] = lists:sort([Next(), Next()]),
        Other = rpc:call(N1, peer, pid, []), link(Other), unlink(Other), Watch = monitor(process, Other), exit(Other, kill),
        {'DOWN', Watch, _, _, killed} = Next(),
        Worker = spawn_link(N2, peer, worker, [self()]), Worker ! job,
        [job, {'EXIT', Worker, done}] = lists:sort([Next(), Next()]),
        {_, Cast} = spawn_monitor(N1, peer, echo, [1]), {'DOWN', Cast, _, _, normal} = Next()""")


def test_lua_connects_to_erlang(cluster, peer):
    erlang(cluster, """
        register(shell, self()),
        [true, [2, 1], true, bye, noproc, false] = rpc:call(N1, peer, visit, [node(), kernel_sup]),
        receive <<"hello">> -> ok after 30000 -> error(silence) end""", name="visited")


def test_the_chat_tells_its_members(cluster):
    deploy(cluster, "chat")
    call(cluster, "chat", "say", "ada", "hi")
    erlang(cluster, """
        [<<"ada: hi">>] = gen_server:call({chat, N2}, {join, self()}),
        gen_server:cast({chat, N3}, {say, <<"joe">>, <<"hello">>}),
        receive {chat, <<"joe">>, <<"hello">>} -> ok after 30000 -> error(silence) end""", name="joe")


def test_a_spawned_process_knows_itself_by_the_pid_that_spawn_returns(cluster, peer):
    erlang(cluster, """[begin
        Pid = spawn(N, peer, report, [self()]), Pid ! hello,
        receive {Pid, hello} -> ok after 30000 -> error(silence) end end || N <- [N1, N3]]""", name="spawner")


def test_large_and_odd_terms_are_kept_or_fail_their_call_alone(cluster, peer):
    before = listed(cluster, "peer")
    erlang(cluster, """
        pong = net_adm:ping(N1), monitor_node(N1, true), Call = fun(R) -> gen_server:call({peer, N1}, R, 60000) end,
        Nested = fun(Depth) -> lists:foldl(fun(_, L) -> [L, <<"a">>] end, [], lists:seq(1, Depth)) end,
        [T = Call({echo, T}) || T <- [[{I, integer_to_binary(I)} || I <- lists:seq(1, 50000)], Nested(900),
                                      #{1 => a, 1.0 => b}, binary:copy(<<0>>, 2000000)]],
        <<"hé"/utf8>> = Call({text, "hé"}),
        [begin {error, <<_/binary>>} = Call({size, T}), {badrpc, _} = rpc:call(N1, peer, size, [T]), {peer, N1} ! T end
         || T <- [Nested(5000), binary:copy(<<0>>, 3000000), binary:copy(<<0>>, 20000000), lists:duplicate(500000, {1})]],
        1 = Call({echo, 1}), receive {nodedown, _} -> error(disconnected) after 0 -> ok end""", name="large")
    assert listed(cluster, "peer") == before


def test_casts_are_slowed_through_any_node_and_all_arrive(cluster, peer):
    before = listed(cluster, "peer")
    erlang(cluster, """
        Count = fun(N) -> gen_server:call({peer, N}, count, 100000) end, Text = binary:copy(<<0>>, 1000),
        [begin First = Count(N), [gen_server:cast({peer, N}, {count, Text}) || _ <- lists:seq(1, 150000)],
               150001 = Count(N) - First end || N <- [N1, N3]],
        Before = Count(N1), [rpc:cast(N1, peer, count, []) || _ <- lists:seq(1, 30000)],
        30001 = rpc:call(N1, peer, count, []) - Before""", name="caster")
    assert listed(cluster, "peer") == before


@pytest.mark.long(seconds=30)
@pytest.mark.parametrize("node", ["N1", "N3"])
def test_a_node_whose_messages_nobody_receives_is_disconnected(cluster, node):
    before = deploy(cluster, "deaf", """return {ping = function() return 1 end,
        init = function() process.supervise{children = {{name = "asleep", run = process.sleep}}} end}""", "--node", "n3")
    erlang(cluster, f"""
        pong = net_adm:ping({node}), monitor_node({node}, true), Text = binary:copy(<<0>>, 100000),
        Flood = spawn(fun F() -> {{'deaf.asleep', {node}}} ! Text, F() end),
        receive {{nodedown, _}} -> exit(Flood, kill) after 60000 -> error(silence) end""", name="flooder")
    assert call(cluster, "deaf", "ping") == 1 and listed(cluster, "deaf") == before


def test_a_node_that_does_not_listen_is_reached_through_its_connection(cluster, peer):
    deploy(cluster, "chat", None, "--node", "n3")
    erlang(cluster, """
        gen_server:call({chat, N2}, {join, self()}, 30000),
        [gen_server:cast({chat, N2}, {say, <<"joe">>, integer_to_binary(I)}) || I <- lists:seq(1, 20)],
        Next = fun() -> receive M -> M after 30000 -> timeout end end,
        [begin Text = integer_to_binary(I), {chat, <<"joe">>, Text} = Next() end || I <- lists:seq(1, 20)],
        process_flag(trap_exit, true), gen_server:call({peer, N2}, {tie, self()}),
        <<"linked">> = Next(), {'EXIT', _, bye} = Next(), nil = gen_server:call({peer, N2}, lost), [N2] = nodes(hidden)""",
           "-dist_listen", "false", name="shy")
    wait_until(lambda: call(cluster, "peer", "lost") == "noconnection", 30, "the monitor's message")


def test_a_tick_is_never_answered(cluster):
    def exchange(packet):
        connection.sendall(struct.pack(">H", len(packet)) + packet)
        return received()

    def received():
        return stream.read(struct.unpack(">H", stream.read(2))[0])

    with socket.create_connection(("127.0.0.1", cluster.nodes[0]["erlang"]), 30) as connection:
        stream, name = connection.makefile("rb"), b"cnode@127.0.0.1"
        assert exchange(b"N" + struct.pack(">QIH", 0x4_0307_0f94, 1, len(name)) + name) == b"sok"
        challenge = struct.unpack_from(">I", received(), 9)[0]
        began = time.monotonic()
        assert exchange(b"r\0\0\0\1" + hashlib.md5(f"asterism{challenge}".encode()).digest())[:1] == b"a"
        # As a C node does.
        for _ in range(3):
            connection.sendall(bytes(4))
            assert stream.read(4) == bytes(4)
        assert time.monotonic() - began > 2


@pytest.mark.parametrize("ticktime, seconds", [(4, 7), pytest.param(300, 70, marks=pytest.mark.long(seconds=70))])
def test_an_idle_node_stays_connected_with_any_ticktime(cluster, ticktime, seconds):
    erlang(cluster, f"""pong = net_adm:ping(N1), monitor_node(N1, true),
        receive Any -> error(Any) after {seconds}000 -> ok end""", "-kernel", "net_ticktime", str(ticktime), name="idle")


def test_another_cookie_and_bad_bytes_are_refused(cluster, peer):
    for port in "erlang", "epmd":
        for packet in b"\xff\xff" + bytes(70000), b"\0\0", b"\0\3N\1\2":
            with socket.create_connection(("127.0.0.1", cluster.nodes[0][port]), 30) as connection:
                try:
                    connection.sendall(packet)
                    assert connection.makefile("rb").read() in (b"", b"\0\x0csnot_allowed")
                except ConnectionError:
                    pass
    erlang(cluster, """
        pang = net_adm:ping(N1), erlang:set_cookie(N2, asterism),
        1 = gen_server:call({peer, N2}, {echo, 1})""", name="stranger", cookie="other")
    assert "stranger@127.0.0.1 has another cookie" in cluster.log(0)


@pytest.mark.skipif("ASTERISM_ERL" in os.environ, reason="Elixir runs on Debian's Erlang")
def test_elixir_does_the_same_across_a_takeover(cluster, peer):
    app(cluster, "move", "peer", "n3")
    script = f"pid = {cluster.nodes[2]['pid']}" + """
        node = :"n2@127.0.0.2"
        :pong = Node.ping(node)
        reference = Process.monitor({:peer, node})
        1 = :rpc.call(node, :peer, :echo, [1])
        :os.cmd('kill -9 #{pid}')
        :noconnection = receive do: ({:DOWN, ^reference, _, _, reason} -> reason)
        %{name: "é", list: [nil]} = GenServer.call({:peer, node}, {:echo, %{name: "é", list: [nil]}}, 30_000)
        Process.register(self(), :shell)
        [true, [2, 1], true, :bye, :noproc, false] = :rpc.call(node, :peer, :visit, [Node.self(), :kernel_sup])
        "hello" = receive do: (message -> message)
        Process.flag(:trap_exit, true)
        worker = Node.spawn_link(node, :peer, :worker, [self()])
        send(worker, :job)
        :done = receive do: ({:EXIT, ^worker, reason} -> reason)"""
    done = subprocess.run(["elixir", "--name", "ex@127.0.0.1", "--cookie", "asterism", "--erl", " ".join(FLAGS), "-e", script],
                          env=environment(cluster), capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    cluster.start(2)


def test_calls_go_on_while_the_applications_node_is_killed(cluster, peer):
    deploy(cluster, "counter", None, "--node", "n3")
    app(cluster, "move", "peer", "n3")
    erlang(cluster, f"""
        1 = gen_server:call({{counter, N1}}, {{add, 1}}, 30000), Ref = monitor(process, {{counter, N1}}),
        2 = rpc:call(N1, counter, add, [1]),
        os:cmd("kill -9 {cluster.nodes[2]['pid']}"),
        receive {{'DOWN', Ref, process, {{counter, N1}}, noconnection}} -> ok after 30000 -> error(silence) end,
        3 = gen_server:call({{counter, N1}}, {{add, 1}}, 30000), 4 = rpc:call(N2, counter, add, [1]),
        [true, [2, 1], true, bye, noproc, false] = rpc:call(N2, peer, visit, [node(), kernel_sup])""", name="survivor")
    cluster.start(2)
    cluster.kill(0)
    erlang(cluster, "5 = gen_server:call({counter, N2}, {add, 1}, 30000), 6 = gen_server:call({counter, N3}, {add, 1}, 30000)",
           "-dist_listen", "false")


def test_a_running_epmd_a_private_cookie_and_logins(tmp_path):
    port = 4369 + OTHER_PORT_OFFSET
    password = tmp_path / "password"
    password.write_text("a long password\n")
    epmd = subprocess.Popen(["epmd", "-address", "127.0.0.1,127.0.0.2", "-port", str(port)])
    try:
        wait_until(lambda: answers("127.0.0.1", port), 20, "epmd")
        with Cluster(tmp_path / "data", nodes=2, port_offset=OTHER_PORT_OFFSET, authentication=True, admin_password_file=password,
                     erlang_cookie="private") as cluster:
            assert cluster.nodes[0]["epmd"] == port
            deploy(cluster, "counter")
            erlang(cluster, "1 = rpc:call(N2, counter, add, [1]), pong = net_adm:ping(N1)", cookie="private")
            check_permissions(cluster, password)
        with Cluster(tmp_path / "other", nodes=1, port_offset=OTHER_PORT_OFFSET, authentication=True,
                     admin_password_file=password) as cluster:
            assert "they need --erlang-cookie" in cluster.log(0) and not answers("127.0.0.1", 9100 + OTHER_PORT_OFFSET)
            assert (cluster.nodes[0]["epmd"], cluster.nodes[0]["erlang"]) == (None, None)
    finally:
        epmd.kill()
        epmd.wait()


def test_a_node_takes_the_port_of_an_epmd_that_ends(tmp_path):
    port = 4369 + OTHER_PORT_OFFSET
    epmd = subprocess.Popen(["epmd", "-address", "127.0.0.1", "-port", str(port)])

    def names():
        with socket.create_connection(("127.0.0.1", port), timeout=20) as connection:
            connection.sendall(b"\0\1n")
            return connection.makefile("rb").read()

    try:
        wait_until(lambda: answers("127.0.0.1", port), 20, "epmd")
        with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster:
            wait_until(lambda: b"name " in names(), 20, "the registration")
            epmd.terminate()
            epmd.wait()
            wait_until(lambda: answers("127.0.0.1", port), 20, "the node to take the port")
            assert b"name " in names() and "not registered" not in cluster.log(0)
    finally:
        epmd.kill()
        epmd.wait()


def check_permissions(cluster, password):
    def cql(statement):
        done = command("cql", "--data", cluster.data, "--user", "admin", "--password-file", password, "-e", statement)
        assert done.returncode == 0, done.stderr

    def as_ada(action, **body):
        return post(cluster, 0, action, auth=("ada", "another password"), **body)

    source = """return {add = function() return process.call("counter", "add", 1) end,
        read = function() return db.query("SELECT * FROM secret.items") end, ping = function() erlang.ping("me@127.0.0.1") end}"""
    release = {"main": "main", "files": {"main.lua": source}}
    cql("CREATE ROLE ada WITH LOGIN = true AND PASSWORD = 'another password';"
        "CREATE KEYSPACE secret WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};"
        "CREATE TABLE secret.items (id int PRIMARY KEY)")
    assert post(cluster, 0, "deploy", auth=(), name="own", release=release).status_code == 401
    assert as_ada("deploy", name="own", release=release).status_code == 403
    cql("GRANT CREATE ON ALL APPLICATIONS TO ada; GRANT ALL ON APPLICATION own TO ada")
    assert as_ada("deploy", name="counter", release=release).status_code == 403
    assert as_ada("deploy", name="own", release=release).json()["user"] == "ada"
    assert "ada needs MODIFY on the application counter" in as_ada("call", name="own", function="add").json()["error"]
    assert "to reach Erlang nodes" in as_ada("call", name="own", function="ping").json()["error"]
    assert "ada" in as_ada("call", name="own", function="read").json()["error"]
    cql("GRANT MODIFY ON APPLICATION counter TO ada; GRANT SELECT ON secret.items TO ada")
    assert as_ada("call", name="own", function="add").json() == {"result": 2}
    assert as_ada("call", name="own", function="read").json() == {"result": []}
