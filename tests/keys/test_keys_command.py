"""`asterism keys` and the routes behind it. Imports are compared with the real Redis that has saved the keys."""

import json
import os
import pty
import random
import select
import subprocess

import pytest
import redis
import requests
from redis.cluster import RedisCluster

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, wait_until
from keys import REAL_PORT, real_redis, redis_cli

pytestmark = pytest.mark.long(seconds=50)

PASSWORD = "p@ss/word"
SOURCE_URL = f"redis://:p%40ss%2Fword@127.0.0.1:{REAL_PORT}"


def keys(cluster, *words, stdin=b"", code=0):
    """What it prints: on standard output, or on standard error if it is to fail."""
    words = [str(word) for word in words]
    at = 1 if words[:1] in (["scan"], ["status"], ["import"], ["export"]) else 0
    where = [] if "--server" in words else ["--data", str(cluster.data)]
    done = subprocess.run([ASTERISM, "keys", *words[:at], *where, *words[at:]], input=stdin, capture_output=True, timeout=120)
    assert done.returncode == code, done
    return (done.stderr if code else done.stdout).decode(errors="backslashreplace")


def route(cluster, action, /, **body):
    node = cluster.nodes[1]
    return requests.post(f"http://{node['address']}:{node['http']}/keys/{action}", json=body, timeout=60)


def own(cluster, database=0):
    return redis.Redis(cluster.nodes[0]["address"], cluster.nodes[0]["redis"], database)


def real(database=0):
    return redis.Redis("127.0.0.1", REAL_PORT, database, PASSWORD)


@pytest.fixture
def source(tmp_path, cluster):
    """An empty Redis, whose file is the result, and an empty standalone server."""
    with real_redis(tmp_path, "--requirepass", PASSWORD, "--repl-diskless-sync-delay", "0"):
        own(cluster).flushall()
        own(cluster).function_flush()
        yield tmp_path / "dump.rdb"


def stream_of(client, name):
    info = client.xinfo_stream(name)
    groups = [(group, [consumer["name"] for consumer in client.xinfo_consumers(name, group["name"])],
               [(entry["message_id"], entry["consumer"], entry["times_delivered"])
                for entry in client.xpending_range(name, group["name"], "-", "+", 1000)])
              for group in client.xinfo_groups(name)]
    return client.xrange(name), groups, [info[fact] for fact in ("last-generated-id", "entries-added", "max-deleted-entry-id")]


def content(client):
    readers = {b"string": client.get, b"hash": client.hgetall, b"set": client.smembers,
               b"list": lambda name: client.lrange(name, 0, -1), b"stream": lambda name: stream_of(client, name),
               b"zset": lambda name: client.zrange(name, 0, -1, withscores=True)}
    return {name: (readers[client.type(name)](name), client.execute_command("PEXPIRETIME", name)) for name in client.keys()}


def fill_with_every_encoding(client):
    noise = random.Random(1).randbytes
    numbers = [0, 127, -1, 4095, -4096, 2**15, -2**23, 2**31, -2**63]
    client.mset({"empty": "", b"\xff\x00 {name": noise(300), "number": -70000, "compressed": "ab" * 400_000,
                 "long": noise(1_500_000)})
    client.set("expiring", "soon", ex=3600)
    client.rpush("short list", *numbers, "", "x" * 100, noise(5000))
    client.rpush("long list", *(f"element {i}" for i in range(5000)), noise(1_200_000), "last")
    client.expire("long list", 3600)
    client.sadd("integers", *numbers)
    client.sadd("{tag}set", *(f"member {i}" for i in range(600)))
    client.zadd("short ranks", {"a": 0.1, "b": float("inf"), "c": -3})
    client.zadd("long ranks", {f"member {i}": i / 7 for i in range(600)} | {"lowest": float("-inf")})
    client.hset("short hash", mapping={"a": 1, "": "b"})
    client.hset("long hash", mapping={f"field {i}": noise(80) for i in range(600)})
    client.hset("large field", "", noise(700_000))
    for i in range(1, 251):
        client.xadd("stream", {"item": i} if i % 3 else {"other": "x", "more": noise(9)}, f"{1 + i // 4}-{i % 4}")
    client.xgroup_create("stream", "packers", "0")
    client.xreadgroup("packers", "ada", {"stream": ">"}, 5)
    client.xreadgroup("packers", "alan", {"stream": ">"}, 3)
    client.xclaim("stream", "packers", "alan", 0, ["1-2"])
    client.xgroup_createconsumer("stream", "packers", "idle")
    client.xgroup_create("stream", "late", "$")
    client.xdel("stream", "30-0")
    client.xgroup_create("empty stream", "waiting", "$", mkstream=True)


def test_looking_creates_no_group(cluster):
    assert "no keys yet" in keys(cluster, "status")
    assert keys(cluster, "scan", "--cluster") == "" and keys(cluster, "--cluster", "DBSIZE") == "0\n"
    groups = json.loads(keys(cluster, "status", "--json"))["groups"]
    assert [group["exists"] for group in groups] == [False] * 17
    assert [(group["first_slot"], group["last_slot"]) for group in groups[1:]] == [(i, i + 1023) for i in range(0, 16384, 1024)]


def test_one_command(cluster):
    assert keys(cluster, "--db", 2, "rpush", "status", "-inf", "scan", "[a,b]", "") == "4\n"
    assert own(cluster, 2).lrange("status", 0, -1) == [b"-inf", b"scan", b"[a,b]", b""]
    node = cluster.nodes[2]
    assert keys(cluster, "--server", f"{node['address']}:{node['http']}", "-n", 2, "LRANGE", "status", 0, -3) == "-inf\nscan\n"
    assert keys(cluster, "--json", "BLPOP", "missing", 0) == "null\n"
    assert "WRONGTYPE" in keys(cluster, "-n", 2, "GET", "status", code=1)
    assert "unknown command 'stauts'" in keys(cluster, "stauts", code=1)
    assert "use a Redis client" in keys(cluster, "MULTI", code=1)
    assert "put --db before RPUSH" in keys(cluster, "RPUSH", "list", "--db", 2, code=2)
    assert "put --data behind scan" in keys(cluster, "--cluster", "scan", code=2)
    assert "no option --clustr" in keys(cluster, "--clustr", "GET", "a", code=2)


def test_standard_input_is_binary_safe_and_stops_at_an_error(cluster):
    assert keys(cluster, stdin=b'SELECT 3\r\n\nSET "a b" "\\x00\\xff"\nGET "a b"') == "OK\nOK\n\0\\xff\n"
    assert own(cluster, 3).get("a b") == b"\0\xff"
    assert "line 2: ERR value is not an integer" in keys(cluster, "-n", 3, stdin=b'PING\nINCR "a b"\nSET later 1\n', code=1)
    assert own(cluster, 3).get("later") is None


def test_the_prompt(cluster, tmp_path):
    ours, theirs = pty.openpty()
    shown = bytearray()

    def type_and_see(typed, expected):
        def is_shown():
            if select.select([ours], [], [], 0)[0]:
                shown.extend(os.read(ours, 4096))
            return expected in shown

        shown.clear()
        os.write(ours, typed)
        wait_until(is_shown, 20, expected)

    with subprocess.Popen([ASTERISM, "keys", "--data", cluster.data], stdin=theirs, stdout=theirs, stderr=theirs,
                          env={**os.environ, "XDG_STATE_HOME": str(tmp_path), "TERM": "xterm"}) as prompt:
        try:
            type_and_see(b"", b"keys> ")
            type_and_see(b"select 4\n", b"keys[4]> ")
            type_and_see(b'rpush list "\\x1b[2J" two\n', b"(integer) 2\r\nkeys[4]> ")
            type_and_see(b"lran\t list 0 -1\n", b'1) "\\x1b[2J"\r\n2) "two"\r\nkeys[4]> ')
            type_and_see(b"auth secret\n", b"redis-cli\r\nkeys[4]> ")
            os.write(ours, b"quit\n")
            assert prompt.wait(20) == 0
        finally:
            prompt.kill()
    history = (tmp_path / "asterism" / "keys_history").read_text()
    assert "rpush" in history and "secret" not in history


def test_a_batch_answers_each_command_and_refuses_bad_bodies(cluster):
    commands = [["SET", "b", {"base64": "AP8="}], ["BRPOP", "none", "0"], ["GET"], ["SELECT", "6"], ["GET", "b"],
                ["SELECT", "5"], ["MGET", "b", "c"]]
    assert route(cluster, "run", database=5, commands=commands).json() == {"database": 5, "replies": [
        {"status": "OK"}, None, {"error": "ERR wrong number of arguments for 'get' command"}, {"status": "OK"}, None,
        {"status": "OK"}, [{"base64": "AP8="}, None]]}
    for body in ({}, {"commands": [[]]}, {"commands": [["GET", 1]]}, {"commands": [["GET", {"base64": "?"}]]},
                 {"commands": [], "database": 16}, {"commands": [], "database": 1, "cluster": True}):
        assert route(cluster, "run", **body).status_code == 400, body


def test_a_file_is_imported_as_redis_has_saved_it(cluster, source):
    fill_with_every_encoding(real())
    real(7).set("elsewhere", 1)
    real().save()
    count = real().dbsize() + 1
    assert keys(cluster, "import", source) == f"{count} keys imported\n"
    assert content(own(cluster)) == content(real()) and content(own(cluster, 7)) == content(real(7))

    own(cluster).mset({"number": "mine", "short hash": "mine"})
    assert json.loads(keys(cluster, "import", source, "--json"))["existing"] == count
    assert own(cluster).mget("number", "short hash") == [b"mine", b"mine"] and own(cluster).dbsize() == count - 1
    assert json.loads(keys(cluster, "import", source, "--json", "--replace", "--db", 0))["imported"] == count - 1
    assert content(own(cluster)) == content(real())
    assert sorted(keys(cluster, "scan", "long*", "--type", "list").splitlines()) == ["long list"]


def test_a_running_redis_is_imported_into_the_slots(cluster, source):
    fill_with_every_encoding(real())
    real().mset({f"key {i}": i for i in range(300)})
    real(1).set("elsewhere", 1)
    assert "the key elsewhere of database 1" in keys(cluster, "import", SOURCE_URL, "--cluster", code=1)
    sharded = RedisCluster(cluster.nodes[0]["address"], cluster.nodes[0]["redis_cluster"])
    assert sharded.hgetall("large field") == real().hgetall("large field")
    assert sharded.lrange("long list", 0, -1) == real().lrange("long list", 0, -1)
    assert sharded.get(b"\xff\x00 {name") == real().get(b"\xff\x00 {name")
    assert sharded.scard("{tag}set") == 600
    assert len(set(keys(cluster, "scan", "--cluster", "--json").splitlines())) == real().dbsize()
    assert keys(cluster, "--cluster", "DBSIZE") == f"{real().dbsize()}\n"
    assert "CROSSSLOT" in keys(cluster, "--cluster", "MGET", "key 1", "key 2", code=1)
    assert "concerns all slots" in keys(cluster, "--cluster", "FLUSHALL", code=1)
    assert sum(group["keys"] for group in route(cluster, "overview").json()["groups"][1:]) == real().dbsize()


@pytest.mark.parametrize("from_file", [True, False])
def test_an_import_goes_on_when_its_node_dies(cluster, source, from_file):
    for number in range(20):
        real().rpush(f"list {number}", *(f"{i:0100}" for i in range(10_000)))
    real().save()
    words = [ASTERISM, "keys", "import", source if from_file else SOURCE_URL, "--data", cluster.data]
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as importing:
        wait_until(lambda: own(cluster).dbsize() >= 3, 60, "the first keys")
        cluster.kill(0)
        errors = importing.communicate(timeout=120)[1]
    cluster.start(0)
    assert importing.returncode == 0, errors
    assert content(own(cluster)) == content(real())


def test_a_key_that_is_evicted_while_it_is_written_does_not_appear_in_part(cluster, source):
    real().rpush("long", *(bytes(10_000) for _ in range(900)))
    own(cluster).execute_command("CONFIG", "SET", "maxmemory", "5mb", "maxmemory-policy", "volatile-lru")
    done = subprocess.run([ASTERISM, "keys", "import", SOURCE_URL, "--data", cluster.data], capture_output=True, timeout=120)
    with pytest.raises(redis.ResponseError, match="larger than 'maxmemory'"):
        own(cluster).set("page", bytes(6 << 20))
    own(cluster).execute_command("CONFIG", "SET", "maxmemory", "0", "maxmemory-policy", "noeviction")
    assert done.returncode == 1 and b"has evicted or deleted a key" in done.stderr and own(cluster).keys() == []


def test_what_is_not_imported_is_named(cluster, source):
    real().function_load("#!lua name=shop\nredis.register_function('one', function() return 1 end)")
    real().sadd("too large", "first", "x" * (15 << 20), "last")
    real().xadd("trimmed", {"a": 1}, "1-1")
    real().xgroup_create("trimmed", "group", "0")
    real().xreadgroup("group", "ada", {"trimmed": ">"})
    real().xdel("trimmed", "1-1")
    real().config_set("repl-diskless-sync", "no")
    done = subprocess.run([ASTERISM, "keys", "import", f"redis://127.0.0.1:{REAL_PORT}", "--json", "--data", cluster.data],
                          env={**os.environ, "REDISCLI_AUTH": PASSWORD}, capture_output=True, timeout=120)
    assert done.returncode == 1 and json.loads(done.stdout) == {
        "imported": 1, "existing": 0, "expired": 0, "dropped_pending": 1, "left_out": 1,
        "reasons": ["the key too large of database 0: one of its members is larger than 14 MiB"]}
    assert own(cluster).keys() == [b"trimmed"] and own(cluster).fcall("one", 0) == 1


@pytest.mark.parametrize("tool", ["export", "redis-cli"])
def test_redis_loads_what_is_exported(cluster, tmp_path, tool):
    own(cluster).flushall()
    own(cluster).function_flush()
    fill_with_every_encoding(own(cluster))
    own(cluster).function_load("#!lua name=shop\nredis.register_function('one', function() return 1 end)")
    own(cluster).xadd("large entries", {"a": os.urandom(70_000), "b": "x" * 200})
    own(cluster, 7).mset({f"key {number}": number for number in range(3000)})
    own(cluster, 7).setrange("longer than a reply", 20 << 20, "end")
    if tool == "export":
        assert json.loads(keys(cluster, "export", tmp_path / "dump.rdb", "--json")) == {"exported": 3019, "rdb_version": 10}
    else:
        redis_cli(cluster, 2, "--rdb", tmp_path / "dump.rdb", check=True)
    with real_redis(tmp_path, "--requirepass", PASSWORD, "--sanitize-dump-payload", "yes"):
        wait_until(lambda: not real().info("persistence")["loading"], 20, "the file to be loaded")
        assert real(7).getdel("longer than a reply") == bytes(20 << 20) + b"end" and own(cluster, 7).delete("longer than a reply")
        assert content(real()) == content(own(cluster)) and real().fcall("one", 0) == 1
        assert real(7).dbsize() == 3000 and real(7).get("key 2999") == b"2999"


def test_an_export_has_the_oldest_version_and_moves_keys_into_the_slots(cluster, tmp_path):
    own(cluster).flushall()
    own(cluster).function_flush()
    slots = RedisCluster(cluster.nodes[0]["address"], cluster.nodes[0]["redis_cluster"])
    slots.flushall()
    own(cluster).mset({f"key {number}": number for number in range(500)})
    assert "500 keys exported" in keys(cluster, "export", tmp_path / "plain.rdb")
    assert (tmp_path / "plain.rdb").read_bytes().startswith(b"REDIS0006")
    assert "exists" in keys(cluster, "export", tmp_path / "plain.rdb", code=1)
    keys(cluster, "import", tmp_path / "plain.rdb", "--cluster")
    assert "500 keys exported" in keys(cluster, "export", tmp_path / "dump.rdb", "--cluster")
    with real_redis(tmp_path, "--requirepass", PASSWORD):
        wait_until(lambda: not real().info("persistence")["loading"], 20, "the file to be loaded")
        assert content(real()) == content(own(cluster))
    slots.flushall()


def test_payloads_of_dump_pass_both_ways(cluster, source):
    fill_with_every_encoding(real())
    real().config_set("sanitize-dump-payload", "yes")
    for name in real().keys():
        expiry = max(0, real().execute_command("PEXPIRETIME", name))
        assert own(cluster).restore(name, expiry, real().dump(name), absttl=True)
        assert real(1).restore(name, expiry, own(cluster).dump(name), absttl=True)
    assert content(own(cluster)) == content(real()) == content(real(1))


def test_a_bad_source_imports_nothing(cluster, source):
    real().set("greeting", "hello")
    real().save()
    source.write_bytes(source.read_bytes().replace(b"hello", b"jello"))
    assert "checksum is wrong. Nothing was imported" in keys(cluster, "import", source, code=1)
    assert "missing.rdb" in keys(cluster, "import", source.with_name("missing.rdb"), code=1)
    assert "wants a password" in keys(cluster, "import", f"redis://127.0.0.1:{REAL_PORT}", code=1)
    refused = keys(cluster, "import", f"redis://ada:guess@127.0.0.1:{REAL_PORT}", code=1)
    assert "refuses the login" in refused and "guess" not in refused
    assert "with --db" in keys(cluster, "import", SOURCE_URL + "/1", code=1)
    real().execute_command("ACL", "SETUSER", "default", "-sync")
    assert "import a backup as an RDB file" in keys(cluster, "import", SOURCE_URL, code=1)
    assert own(cluster).dbsize() == 0


def test_a_piped_scan_has_one_line_for_each_key_and_no_control_character(cluster):
    own(cluster, 9).set("piped\x1b[2J\r\nä", 1)
    assert keys(cluster, "scan", "piped*", "--db", 9) == "piped\\x1b[2J\\r\\nä\n"
    own(cluster, 9).flushdb()


def test_a_role_has_only_its_rights(tmp_path):
    password = tmp_path / "password"
    password.write_text("a long enough password\n")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, admin_password_file=password) as locked:
        subprocess.run([ASTERISM, "cql", "--data", locked.data, "--user", "admin", "--password-file", password, "-e",
                        "CREATE ROLE ada WITH LOGIN = true AND PASSWORD = 'a long enough password'"], check=True, timeout=60)
        assert keys(locked, "SET", "secret", 1) == "OK\n"
        node = locked.nodes[0]
        as_ada = "--server", f"{node['address']}:{node['http']}", "--user", "ada", "--password-file", password
        assert "NOPERM" in keys(locked, *as_ada, "GET", "secret", code=1)
        assert "NOPERM" in keys(locked, *as_ada, "--cluster", "SET", "secret", 2, code=1)
        assert json.loads(keys(locked, "status", *as_ada, "--json"))["databases"] == []
        assert "only a superuser" in keys(locked, "import", *as_ada, "zookeeper://127.0.0.1:1", code=1)
        for action in "follow", "changes":
            refused = requests.post(f"http://{node['address']}:{node['http']}/keys/{action}", json={},
                                    auth=("ada", "a long enough password"), timeout=60)
            assert "NOPERM" in refused.json()["error"]


def test_status_shows_replicas_that_do_not_answer_and_lost_majorities(cluster):
    own(cluster, 9).set("expiring", 1, ex=3600)
    assert "database 9: 1 key, 1 with an expiry" in keys(cluster, "status")

    def standalone():
        return json.loads(keys(cluster, "status", "--json"))["groups"][0]

    wait_until(lambda: [replica.get("behind") for replica in standalone()["replicas"]] == [0, 0], 20, "the replicas")
    first, second = (int(replica["node"][1:]) - 1 for replica in standalone()["replicas"])
    cluster.kill(first)
    wait_until(lambda: f"n{first + 1} (no answer)" in keys(cluster, "status"), 20, "the killed replica")
    cluster.kill(second)
    wait_until(lambda: "error" in standalone(), 20, "the lost majority")
