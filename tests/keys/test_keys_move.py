"""`keys import --follow` and `keys export` to a running server, with Debian's Redis on the other side."""

import contextlib
import functools
import json
import random
import signal
import subprocess
import threading

import pytest
import redis

from cluster import ASTERISM, wait_until
from keys import connect, connect_to_slots, primary
from test_keys_command import SOURCE_URL, content, fill_with_every_encoding, keys, own, real, source  # noqa: F401

LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function() return {1} end)"
DATABASES = 0, 3

pytestmark = [pytest.mark.long(seconds=60), pytest.mark.usefixtures("source")]


class Following:
    """A command with --follow and --json that runs beside the test."""

    def __init__(self, process):
        self.process = process
        self.lines = []
        self.reader = threading.Thread(target=lambda: [self.lines.append(json.loads(line)) for line in process.stdout])
        self.reader.start()

    def wait_for_lag_line(self):
        def has_come():
            assert self.process.poll() is None, self.process.stderr.read()
            return any("lag_ms" in line for line in self.lines[seen:])

        seen = len(self.lines)
        wait_until(has_come, 90, "a line with the lag")

    def end(self, code):
        """What it has printed on standard error."""
        self.process.wait(90)
        errors = self.process.stderr.read()
        assert self.process.returncode == code, errors
        self.reader.join()
        return errors

    def switch(self):
        """The number of writes that the source still took."""
        self.process.terminate()
        self.end(0)
        return self.lines[-1]["late_writes"]


@contextlib.contextmanager
def following(cluster, *words):
    with subprocess.Popen([ASTERISM, "keys", *words, "--follow", "--json", "--data", cluster.data], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        run = Following(process)
        try:
            run.wait_for_lag_line()
            yield run
        finally:
            process.kill()
            run.reader.join()


def test_large_values_move_in_and_out(cluster):
    value = random.Random(1).randbytes(15 << 20)
    real().rpush("jobs", "first", value, "last")
    with following(cluster, "import", SOURCE_URL) as run:
        real().hset("page", "body", value)
        assert run.switch() == 0
    assert "2 keys exported" in keys(cluster, "export", SOURCE_URL, "--flush")
    for side in own(cluster), real():
        assert side.lrange("jobs", 0, -1) == [b"first", value, b"last"] and side.hget("page", "body") == value


def some_writes(chance):
    """Most of them give another result if they are lost or repeated. Keys that meet in a command share a slot."""
    tag = f"{{{chance.randrange(12)}}}"
    word, number = f"word {chance.randrange(40)}", chance.randrange(1000)
    add_job, read_job = ["XADD", "jobs", "*", "job", word], ["XREADGROUP", "GROUP", "workers", word]
    return chance.choice([
        [["INCR", tag + "counter"], ["INCRBYFLOAT", tag + "real", 0.5], ["APPEND", tag + "text", number]],
        [["SET", word, chance.randbytes(20), "EX", 3600], ["SET", f"brief {number}", 1, "PX", 1 + number // 10]],
        [["SET", word, 1, "PX", 150], ["PERSIST", word], ["GETEX", tag + "counter", "EX", 3600 + number]],
        [["UNLINK", word], ["SETBIT", tag + "bits", number, 1], ["BITOP", "NOT", tag + "inverse", tag + "bits"]],
        [["RPUSH", tag + "list", word, number], ["LMOVE", tag + "list", tag + "done", "LEFT", "RIGHT"]],
        [["SADD", tag + "set", word, number], ["SPOP", tag + "set"], ["SUNIONSTORE", tag + "union", tag + "set"]],
        [["ZINCRBY", tag + "ranks", number / 8, word], ["GEOADD", tag + "places", number / 10, 45, word]],
        [["HINCRBY", tag + "hash", word, 1], ["HDEL", tag + "hash", "word 1"], ["PFADD", tag + "visitors", number]],
        [["XADD", tag + "events", "MAXLEN", "~", 20, "LIMIT", 200, "*", "number", number]],
        # Redis 7.0 tells its replicas a group's entries-read only for a read with NOACK.
        [add_job, [*read_job, "STREAMS", "jobs", ">"], add_job, [*read_job, "NOACK", "STREAMS", "jobs", ">"]],
        [["SET", tag + "old", number], ["RENAME", tag + "old", tag + "new"], ["COPY", tag + "new", tag + "copy", "REPLACE"]],
        [["EVAL", "redis.call('INCR', KEYS[1]) redis.call('LPUSH', KEYS[2], 'x')", 2, tag + "counter", tag + "done"]],
    ])


class Load:
    """Transactions and single commands on these clients, while it is entered."""

    def __init__(self, *clients):
        self.clients, self.rounds, self.error = clients, 0, None
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.write)
        for client in clients:
            if not client.exists("jobs"):
                client.xgroup_create("jobs", "workers", "0", mkstream=True)

    def write(self):
        chance = random.Random(1)
        try:
            while not self.stopped.wait(0.005):
                batch = chance.choice(self.clients).pipeline(transaction=chance.random() < 0.5)
                for _ in range(10):
                    for command in some_writes(chance):
                        batch.execute_command(*command)
                batch.execute()
                self.rounds += 1
        except redis.RedisError as error:
            self.error = error

    def go_on(self, rounds=100):
        goal = self.rounds + rounds
        wait_until(lambda: self.error or self.rounds >= goal, 60, "the load")
        assert not self.error

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()
        assert not self.error


def assert_both_sides_equal(cluster):
    for database in DATABASES:
        assert content(own(cluster, database)) == content(real(database))
    assert sorted(own(cluster).function_list(withcode=True)) == sorted(real().function_list(withcode=True))


def assert_shards_have(cluster, client):
    slots = connect_to_slots(cluster)
    assert keys(cluster, "--cluster", "DBSIZE") == f"{client.dbsize()}\n"
    found = {}
    for node in slots.get_primaries():
        found |= content(redis.Redis(node.host, node.port))
    assert found == content(client)


def restart(cluster, node, load):
    cluster.kill(node)
    load.go_on()
    cluster.start(node)


def test_a_redis_under_load_moves_in_and_back_while_nodes_die(cluster):
    fill_with_every_encoding(real())
    real().function_load(LIBRARY.format("early", 1))
    with contextlib.ExitStack() as commands:
        with Load(*map(real, DATABASES)) as load:
            moving_in = commands.enter_context(following(cluster, "import", SOURCE_URL))
            real().function_load(LIBRARY.format("late", 2))
            real().set("larger than a request", random.Random(1).randbytes(3_000_000))
            real().move("number", 3)
            # The command talks to the first node, and then to the next that answers.
            for node in 0, 1, primary(cluster):
                restart(cluster, node, load)
            assert real().client_kill_filter(_type="slave") == 1
            load.go_on()
        assert moving_in.switch() == 0
    assert_both_sides_equal(cluster)
    assert real().info("stats")["sync_full"] == 1 and real().info("stats")["sync_partial_ok"] == 1

    assert "--flush" in keys(cluster, "export", SOURCE_URL, "--follow", code=1)
    victim = primary(cluster)
    survivor = (victim + 1) % 3
    with contextlib.ExitStack() as commands:
        with Load(*(connect(cluster, survivor, db=database) for database in DATABASES)) as load:
            moving_out = commands.enter_context(following(cluster, "export", SOURCE_URL, "--flush"))
            restart(cluster, victim, load)
            own(cluster).function_delete("early")
            own(cluster).function_load(LIBRARY.format("late", 3), replace=True)
            own(cluster, 3).move("number", 0)
            own(cluster).delete("long list")
            load.go_on()
        assert moving_out.switch() == 0
    assert_both_sides_equal(cluster)
    assert real().info("commandstats")["cmdstat_flushall"]["calls"] == 1


def test_only_the_source_lets_a_key_expire(cluster):
    real().config_set("repl-diskless-sync", "no")
    with following(cluster, "import", SOURCE_URL, "--flush") as run:
        real().set("extended", 1, px=1500)
        wait_until(lambda: own(cluster).exists("extended"), 20, "the key")
        run.process.send_signal(signal.SIGSTOP)
        real().persist("extended")
        real().pipeline().rpush("late", "a").pexpire("late", 500).persist("late").set("gone", 1, px=1).execute()
        wait_until(lambda: own(cluster).pttl("extended") == 0 and not real().exists("gone"), 20, "the first expiry to pass")
        run.process.send_signal(signal.SIGCONT)
        real().set("outlasts", 1, px=4000)
        assert real().wait(1, 20_000) == 1 and own(cluster).exists("outlasts")
        assert run.switch() == 0
    wait_until(lambda: own(cluster).dbsize() == 2, 20, "expiry to resume")
    assert_both_sides_equal(cluster)


def test_the_switch_tells_of_writes_that_go_on(cluster):
    with Load(real()), following(cluster, "import", SOURCE_URL) as run:
        assert run.switch() > 0
    with Load(own(cluster)), following(cluster, "export", SOURCE_URL, "--flush") as run:
        assert run.switch() > 0


def test_flushes_and_swaps_are_followed_both_ways(cluster):
    for at, words in (real, ["import"]), (functools.partial(own, cluster), ["export", "--flush"]):
        at().set("before", 1)
        with following(cluster, *words, SOURCE_URL) as run:
            at().flushall()
            at().mset({"a": 1, "b": 2})
            at(3).set("c", 3)
            at().swapdb(0, 3)
            assert run.switch() == 0
        assert real().keys() == [b"c"]
        assert_both_sides_equal(cluster)


def test_the_way_back_is_refused_while_the_way_there_is_followed(cluster):
    real().mset({"a": 1, "b": 2})
    for there, back in ("import", "export"), ("export", "import"):
        with following(cluster, there, SOURCE_URL, "--flush") as run:
            # A command that is suspended, as by Ctrl-Z, may still go on.
            run.process.send_signal(signal.SIGSTOP)
            for words in ["--flush"], ["--flush", "--follow"]:
                assert f"End the {there} first" in keys(cluster, back, SOURCE_URL, *words, code=1)
            run.process.send_signal(signal.SIGCONT)
            assert run.switch() == 0
        assert own(cluster).dbsize() == real().dbsize() == 2


def test_a_move_ends_by_naming_the_keys_that_the_target_lacks(cluster):
    # The names exceed what the command keeps in memory.
    many = {f"{number:0400}": bytes(600) for number in range(6000)}
    own(cluster).mset(many)
    real().execute_command("CONFIG", "SET", "maxmemory", "6mb", "maxmemory-policy", "allkeys-lru")
    assert "the target lacks" in keys(cluster, "export", SOURCE_URL, code=1)
    with following(cluster, "export", SOURCE_URL, "--flush") as run:
        real().config_set("maxmemory", 0)
        run.process.terminate()
        assert "of database 0" in run.end(1)
    assert 0 < run.lines[-1]["missing"] == len(many) - real().dbsize()

    real().mset(many)
    with following(cluster, "import", SOURCE_URL, "--flush") as run:
        own(cluster).delete(min(many))
        run.process.terminate()
        assert "the target lacks 1 key." in run.end(1)
    own(cluster).execute_command("CONFIG", "SET", "maxmemory", "2mb", "maxmemory-policy", "allkeys-lru")
    try:
        assert "the target lacks" in keys(cluster, "import", SOURCE_URL, "--flush", code=1)
    finally:
        own(cluster).execute_command("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "noeviction")


def test_a_login_that_may_only_replicate_moves_without_the_comparison(cluster):
    real().execute_command("ACL", "SETUSER", "copier", "on", ">secret", "+psync", "+replconf", "+info")
    real().mset({"a": 1, "b": 2})
    with following(cluster, "import", SOURCE_URL.replace(":p%40ss%2Fword", "copier:secret")) as run:
        own(cluster).delete("a")
        run.process.terminate()
        assert "were not compared: NOPERM" in run.end(0)


def test_a_redis_is_followed_into_the_shards_and_back(cluster):
    fill_with_every_encoding(real())
    with contextlib.ExitStack() as commands:
        with Load(real()) as load:
            run = commands.enter_context(following(cluster, "import", SOURCE_URL, "--cluster", "--db", "0", "--flush"))
            real().mset({f"key {number}": number for number in range(50)})
            real().delete(*(f"key {number}" for number in range(20)))
            real().function_load(LIBRARY.format("sharded", 7))
            real(3).set("elsewhere", 1)
            restart(cluster, 0, load)
        assert run.switch() == 0
    assert_shards_have(cluster, real())
    with following(cluster, "export", SOURCE_URL, "--cluster", "--flush") as run:
        for number in range(10, 40):
            keys(cluster, "--cluster", *(["INCR", f"key {number}"] if number % 2 else ["DEL", f"key {number}"]))
        assert run.switch() == 0
    assert_shards_have(cluster, real())
    assert real().fcall("sharded", 0) == 7


def test_the_standalone_server_moves_into_the_shards(cluster):
    fill_with_every_encoding(own(cluster))
    own(cluster, 3).set("elsewhere", 1)
    assert "the key elsewhere of database 3" in keys(cluster, "export", "--into-cluster", "--flush", code=1)
    with contextlib.ExitStack() as commands:
        with Load(connect(cluster, 1)) as load:
            run = commands.enter_context(following(cluster, "export", "--into-cluster", "--db", "0", "--flush"))
            restart(cluster, 0, load)
        assert run.switch() == 0
    assert_shards_have(cluster, own(cluster))


@pytest.mark.parametrize("words, commands, message", [
    (["--cluster"], [["SET", "a", 1], ["RENAME", "a", "b"]], "RENAME a in database 0 is refused: its keys lie in different"),
    (["--cluster"], [["SELECT", 3], ["SET", "a", 1]], "with --db"),
    (["--db", "0"], [["SET", "a", 1], ["MOVE", "a", 3]], "a database that is not imported"),
    ([], [["SET", "x" * 70_000, 1]], "is refused: a key has at most 65536 bytes"),
])
def test_a_write_that_cannot_be_applied_ends_the_import(cluster, words, commands, message):
    with following(cluster, "import", SOURCE_URL, "--flush", *words) as run:
        client = real()
        for command in commands:
            client.execute_command(*command)
        assert message in run.end(1)


def test_a_transaction_is_applied_whole_or_not_at_all(cluster):
    with following(cluster, "import", SOURCE_URL) as run:
        own(cluster).set("taken", "by a client of the target")
        real().pipeline().set("first", 1).rpush("taken", 1).execute()
        assert "RPUSH taken 1 is refused: WRONGTYPE" in run.end(1)
    assert own(cluster).keys() == [b"taken"]


def test_writes_that_the_source_no_longer_has_end_the_import(cluster):
    real().config_set("repl-backlog-size", 16384)
    with following(cluster, "import", SOURCE_URL) as run:
        run.process.send_signal(signal.SIGSTOP)
        real().client_kill_filter(_type="slave")
        for number in range(200):
            real().set(number, bytes(10_000))
        run.process.send_signal(signal.SIGCONT)
        errors = run.end(1)
    assert "repl-backlog-size" in errors and "--flush" in errors


def test_what_cannot_be_used_is_named_before_any_change(cluster, tmp_path):
    own(cluster).set("mine", 1)
    real().mset({"usable": 1, "x" * 70_000: 1})
    real().save()
    assert "the target has 1 key: --flush" in keys(cluster, "import", SOURCE_URL, "--follow", code=1)
    for words in ["--follow"], ["--unusable", "refuse"]:
        refused = keys(cluster, "import", SOURCE_URL, "--flush", *words, code=1)
        assert "its name is longer" in refused and "so nothing was" in refused
    file = (tmp_path / "dump.rdb").read_bytes()
    assert "so nothing was" in keys(cluster, "import", "/dev/stdin", "--unusable", "refuse", stdin=file, code=1)
    assert own(cluster).keys() == [b"mine"]
    assert "could not be imported" in keys(cluster, "import", "/dev/stdin", "--flush", stdin=file, code=1)
    assert own(cluster).keys() == [b"usable"]


def test_one_copy_goes_into_a_running_redis_but_not_into_its_own_source(cluster):
    fill_with_every_encoding(own(cluster))
    own(cluster).function_load(LIBRARY.format("copied", 1))
    itself = f"redis://{cluster.nodes[1]['address']}:{cluster.nodes[1]['redis']}"
    assert "is the keyspace that is exported" in keys(cluster, "export", itself, "--flush", code=1)
    assert keys(cluster, "export", SOURCE_URL) == f"{own(cluster).dbsize()} keys exported\n"
    assert_both_sides_equal(cluster)


def test_migrate_of_a_redis_has_asterism_as_its_target(cluster):
    fill_with_every_encoding(real())
    # MIGRATE sends relative times, which arrive a little later.
    real().pipeline().persist("expiring").persist("long list").execute()
    before, node = content(real()), cluster.nodes[1]
    payload = real().dump("short hash")
    assert real().migrate(node["address"], node["redis"], real().keys(), 3, 30_000)
    assert content(own(cluster, 3)) == before and real().dbsize() == 0
    assert own(cluster).execute_command("RESTORE-ASKING", "asked", 0, payload) and own(cluster).hget("asked", "a") == b"1"
