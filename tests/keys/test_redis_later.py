"""What later versions of Redis have brought: fields of hashes that expire, JSON documents, and their place in RDB files."""

import json
import random
import subprocess

import pytest
import redis

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, wait_until
from keys import REAL_PORT, connect, connect_to_slots, primary, real_redis

pytestmark = pytest.mark.long(seconds=20)

FAR_MS = 4_000_000_000_000


@pytest.fixture
def client(cluster):
    own = connect(cluster, 1, decode_responses=True)
    own.flushall()
    return own


def keys(cluster, verb, *words):
    return subprocess.run([ASTERISM, "keys", verb, "--data", cluster.data, *words], capture_output=True, text=True, timeout=120,
                          check=True).stdout


def messages(subscriber, count):
    return [subscriber.get_message(timeout=30) for _ in range(count)]


def test_fields_expire_without_a_reader_and_tell_of_it(cluster, client):
    client.config_set("notify-keyspace-events", "Kghd")
    with connect(cluster, 2, decode_responses=True).pubsub() as subscriber:
        subscriber.subscribe("__keyspace@0__:session")
        messages(subscriber, 1)
        client.execute_command("HSETEX session EX 100 FIELDS 2 token a user ada")
        assert client.execute_command("HPEXPIRE session 50 FIELDS 2 token none") == [1, -2]
        assert [each["data"] for each in messages(subscriber, 4)] == ["hset", "hexpire", "hexpire", "hexpired"]
        assert client.execute_command("HGETEX session PX 50 FIELDS 2 token user") == [None, "ada"]
        assert [each["data"] for each in messages(subscriber, 3)] == ["hexpire", "hexpired", "del"]
        assert client.dbsize() == 0
        client.json().set("session", "$", [1])
        client.json().arrappend("session", "$", 2)
        client.execute_command("JSON.FORGET session")
        assert [each["data"] for each in messages(subscriber, 3)] == ["json.set", "json.arrappend", "json.del"]
    client.config_set("notify-keyspace-events", "")


def test_an_expired_field_invalidates_its_hash(cluster, client):
    with connect(cluster, 1, decode_responses=True).pubsub() as subscriber:
        subscriber.execute_command("CLIENT", "ID")
        target = subscriber.parse_response()
        subscriber.subscribe("__redis__:invalidate")
        messages(subscriber, 1)
        with connect(cluster, 1, single_connection_client=True) as tracker:
            tracker.execute_command("CLIENT TRACKING ON BCAST REDIRECT", target)
            client.hset("cached", mapping={"stays": 1, "goes": 2})
            assert messages(subscriber, 1)[0]["data"] == ["cached"]
            client.execute_command("HPEXPIRE cached 500 FIELDS 1 goes")
            assert [each["data"] for each in messages(subscriber, 2)] == [["cached"]] * 2
            assert client.hkeys("cached") == ["stays"]


def test_the_json_commands_of_redis_py(client):
    documents, chance = client.json(), random.Random(1)
    shop = {"name": "Tea & more ☕", "open": True, "items": [{"price": 3, "tags": ["green"]}, {"price": 4.0, "tags": []}],
            "vector": [chance.uniform(-1, 1) * 10**chance.randint(-30, 30) for _ in range(3000)]}
    assert documents.set("shop", "$", shop) and documents.set("shop", "$", 1, nx=True) is None
    assert json.dumps(documents.get("shop")) == json.dumps(shop)
    assert documents.type("shop", "$..price") == ["integer", "number"]
    assert documents.numincrby("shop", "$.items[?(@.price < 4)].price", 2) == [5]
    assert documents.arrappend("shop", "$..tags", "new", "hot") == [3, 2]
    assert documents.arrinsert("shop", "items[0].tags", 0, "first") == 4
    assert documents.arrindex("shop", "$..tags", "hot", 0, 0) == [3, 1]
    assert documents.arrpop("shop", "items[1].tags") == "hot"
    assert documents.arrtrim("shop", "$.vector", 0, 1) == [2] == documents.arrlen("shop", "$.vector")
    assert documents.strappend("shop", "!", "name") == documents.strlen("shop", "name") == 15
    assert documents.toggle("shop", "open") is False
    assert documents.clear("shop", "$.items") == documents.delete("shop", "$.vector") == 1
    assert documents.objkeys("shop") == ["name", "open", "items"] and documents.objlen("shop") == 3
    assert documents.mget(["shop", "none"], "$.items") == [[[]], None]
    assert documents.resp("shop", "items") == ["["] and documents.debug("MEMORY", "shop", "open") == 5
    assert list(client.scan_iter(_type="ReJSON-RL")) == ["shop"]


def test_an_export_and_an_import_keep_expiries_and_documents(cluster, client, tmp_path):
    document = {"text": "long " * 200_000, "number": 0.1}
    client.json().set("document", "$", document)
    assert "Redis 8.0 and later load, with the JSON module" in keys(cluster, "export", tmp_path / "json.rdb")
    assert (tmp_path / "json.rdb").read_bytes().startswith(b"REDIS0008")
    subprocess.run(["redis-check-rdb", tmp_path / "json.rdb"], check=True, capture_output=True, timeout=60)
    client.delete("document")

    expiries = [FAR_MS + field if field % 3 else -1 for field in range(2000)]
    client.hset("hash", mapping={field: "v" * 1000 for field in range(2000)})
    with client.pipeline() as pipeline:
        for field, expiry in enumerate(expiries):
            if expiry > 0:
                pipeline.execute_command("HPEXPIREAT hash", expiry, "FIELDS", 1, field)
        pipeline.execute_command("HSETEX brief PX 3000 FIELDS 1 a 1").execute()
    assert "2 keys exported" in (told := keys(cluster, "export", tmp_path / "fields.rdb")) and "Redis 7.4" in told
    wait_until(lambda: not client.exists("brief"), 20, "the expiry")

    keys(cluster, "import", tmp_path / "json.rdb", "--cluster")
    assert keys(cluster, "import", tmp_path / "fields.rdb", "--cluster") == "1 key imported\n1 had expired\n"
    slots = connect_to_slots(cluster)
    assert slots.execute_command("HPEXPIRETIME", "hash", "FIELDS", 2000, *range(2000)) == expiries
    assert slots.json().get("document") == document


def test_scans_of_integers_and_positions_of_groups_are_those_of_redis(cluster, client, tmp_path):
    chance = random.Random(1)
    lines = [f"sadd integers {' '.join(map(str, chance.sample(range(-1000, 1000), 500)))}", "sscan integers 0 count 5",
             "xgroup create s g 0 mkstream"]
    for number in range(1, 400):
        near = max(0, number - chance.randint(-2, 6))
        lines += [f"xadd s {number}-0 a b",
                  chance.choice([f"xgroup setid s g {near} entriesread {chance.randint(-2, number + 3)}", f"xdel s {near}",
                                 f"xgroup setid s g {chance.choice([near, '$', '-', '+'])}", "xtrim s maxlen 3",
                                 "xreadgroup group g c count 1 noack streams s >"]),
                  "xinfo groups s"]

    def replies(server):
        server.response_callbacks.clear()
        pipeline = server.pipeline(transaction=False)
        for line in lines:
            pipeline.execute_command(*line.split())
        return list(zip(lines, map(str, pipeline.execute(raise_on_error=False))))

    with real_redis(tmp_path):
        both = zip(replies(redis.Redis("127.0.0.1", REAL_PORT)), replies(connect(cluster)))
    differences = [(theirs, ours) for theirs, ours in both if theirs != ours]
    assert not differences, "\n".join(map(str, differences[:12]))


def test_the_code_of_functions_needs_a_grant(tmp_path):
    password = tmp_path / "password"
    password.write_text("a long enough password\n")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, admin_password_file=password) as locked:
        subprocess.run([ASTERISM, "cql", "--data", locked.data, "--user", "admin", "--password-file", password, "-e",
                        "CREATE ROLE ada WITH LOGIN = true AND PASSWORD = 'a long enough password'"], check=True, timeout=60)
        for port in "redis", "redis_cluster":
            admin, ada = (connect(locked, 0, port, username=name, password="a long enough password") for name in ("admin", "ada"))
            admin.function_load("#!lua name=secret\nredis.register_function('f', function() end)")
            for subcommand in "LIST", "DUMP":
                assert "secret" in str(admin.execute_command("FUNCTION", subcommand))
                with pytest.raises(redis.exceptions.NoPermissionError):
                    ada.execute_command("FUNCTION", subcommand)


def test_a_new_primary_removes_the_fields(cluster, client):
    client.execute_command("HSETEX lease PX 1500 FIELDS 1 owner ada")
    cluster.kill(old := primary(cluster))
    survivor = connect(cluster, (old + 1) % 3)
    wait_until(lambda: survivor.dbsize() == 0, 30, "the removal")
    cluster.start(old)
