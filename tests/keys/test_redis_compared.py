"""The same random commands get the same replies from Debian's Redis and from Asterism, and raise the same keyspace events."""

import os
import random

import pytest
import redis

from keys import REAL_PORT, connect, real_redis

SEED = int(os.environ.get("ASTERISM_SEED", 1))
LIBRARY = """#!lua name=shop
local function add(keys, args) return redis.call('incrby', keys[1], args[1]) end
redis.register_function('add', add)
redis.register_function{function_name = 'size', callback = function(keys) return redis.call('strlen', keys[1]) end,
                        flags = {'no-writes'}}"""

# A word in capitals is replaced: S, L, H, U, Z, X, P and G by a key of one type, K by any key; see `choose`.
TEMPLATES = """set S V | set S V ex T | set S V keepttl | set S V nx | setex S T V | setnx S V | getset S V | getdel S | get K
    getex S persist | getex S ex T | mset S V S V | append S V | incr S | decrby S N | setrange S C V | setbit S C 1 | strlen K
    bitop or S S S | del K K | unlink K | rename S S | renamenx L L | copy H H replace | expire K T | expire K -1 | persist K
    type K | exists K K | lpush L V V | rpush L V | rpushx L V | lpop L | rpop L 2 | lmove L L left right | rpoplpush L L
    lmpop 2 L L right count 2 | linsert L before V V | lset L N V | lrem L N V | ltrim L 1 N | lrange K 0 -1
    hset H V V | hsetnx H V V | hdel H V V | hincrby H V N | hgetall K | sadd U N N | srem U N N | smove U U N | sscan U 0
    sinterstore U U U | sunionstore U U U | zadd Z N V | zadd Z incr N V | zincrby Z N V | zrem Z V | zpopmin Z
    zmpop 2 Z Z max | zremrangebyscore Z N N | zunionstore Z 2 Z Z | zrangestore Z Z 0 1 | zrange K 0 -1 withscores
    xadd X I V V | xadd X maxlen 2 I V V | xtrim X maxlen 1 | xrange K - + | xgroup create X V 0 mkstream | xgroup destroy X V
    pfadd P R R R | pfadd P V | pfcount P P | pfmerge P P P | pfadd L V | pfcount S
    geoadd G E A V | geoadd G nx ch E A V E A V | geopos G V V | geohash G V | geodist G V V km
    geosearch G fromlonlat E A byradius D km asc withdist withhash | geosearch G frommember V bybox D D mi desc withcoord
    georadius G E A D km count 2 | geosearchstore G G fromlonlat E A byradius D km | georadiusbymember G V D km store G
    sort L alpha store L | fcall add 1 S N | fcall_ro size 1 K | fcall_ro add 1 S N | fcall missing 0"""


def commands(count):
    chance, ids = random.Random(SEED), iter(range(1, 10**9))
    choose = {"K": lambda: chance.choice("slhuzx") + chance.choice("12"), "V": lambda: chance.choice("abcdef"),
              "N": lambda: chance.randint(-3, 5), "C": lambda: chance.randint(0, 20), "T": lambda: chance.randint(1000, 2000),
              "R": chance.random, "I": lambda: f"{next(ids)}-0", "D": lambda: chance.choice((1, 500, 3000, 9000, 30000)),
              "E": lambda: round(chance.uniform(-180, 180), 4), "A": lambda: round(chance.uniform(-70, 70), 4),
              **{kind: lambda kind=kind: kind.lower() + chance.choice("12") for kind in "SLHUZXPG"}}
    templates = [each.split() for line in TEMPLATES.splitlines() for each in line.split("|")]
    return [[choose[word]() if word in choose else word for word in chance.choice(templates)] for _ in range(count)]


@pytest.fixture
def both(cluster, tmp_path):
    with real_redis(tmp_path):
        clients = redis.Redis("127.0.0.1", REAL_PORT), connect(cluster, 1)
        for client in clients:
            client.flushall()
            client.response_callbacks.clear()
        yield clients


def run(client, all_words):
    """Errors inside a function name its place differently, so they are cut there."""
    pipeline = client.pipeline(transaction=False)
    for words in all_words:
        pipeline.execute_command(*words)
    return [str(reply).split(" script: ")[0] if isinstance(reply, Exception) else reply
            for reply in pipeline.execute(raise_on_error=False)]


def replies_and_events(client, all_words):
    """For each command its reply, and its events."""
    client.config_set("notify-keyspace-events", "KEAn")
    client.function_load(LIBRARY, replace=True)
    with client.pubsub() as subscriber:
        subscriber.psubscribe("*")
        assert subscriber.get_message(timeout=30)["type"] == "psubscribe"
        replies = run(client, [each for words in all_words for each in (words, ["publish", "done", ""])])[::2]
        events = [[]]
        while len(events) <= len(all_words):
            message = subscriber.get_message(timeout=30)
            if message["channel"] == b"done":
                events.append([])
            else:
                events[-1].append((message["channel"], message["data"]))
    # Redis tells of the new key of a RENAME before the old one, and Asterism after it.
    return list(zip(replies, (sorted(each, key=lambda event: not event[0].endswith(b":new") and event[1] != b"new")
                              for each in events)))


def test_replies_and_events_of_random_commands(both):
    all_words = commands(6000)
    theirs, ours = (replies_and_events(client, all_words) for client in both)
    differences = [each for each in zip(all_words, theirs, ours) if each[1] != each[2]]
    assert not differences, "\n".join(map(str, differences[:12]))
    assert sum(bool(events) for _, events in ours) > 2000


@pytest.mark.parametrize("count", [0, 100, 1500, 30_000])
def test_a_hyperloglog_has_the_bytes_of_redis(both, count):
    elements = [f"visitor {number}" * (number % 4 + 1) for number in range(count)]
    theirs, ours = both
    assert theirs.pfadd("visits", *elements) == ours.pfadd("visits", *elements)
    ours.set("from redis", theirs.get("visits"))
    theirs.set("from here", ours.get("visits"))
    assert ours.pfcount("visits") == ours.pfcount("from redis") == theirs.pfcount("from here") == theirs.pfcount("visits")
    assert abs(ours.pfcount("visits") - count) <= count * 0.03


def test_a_search_finds_the_places_that_redis_finds(both):
    chance = random.Random(SEED)

    def place():
        return [chance.choice((0, 178, -178)) + chance.uniform(-2, 2), chance.choice((0, 60, -78)) + chance.uniform(-2, 2)]

    fill = [["geoadd", "places", *place(), number] for number in range(2000)]
    shapes = [["byradius", size, "km"] for size in (5, 50, 400)] + [["bybox", 300, 40, "km"], ["bybox", 20, 200, "mi"]]
    searches = [["geosearch", "places", "fromlonlat", *place(), *chance.choice(shapes), "asc", "withdist"] for _ in range(200)]
    theirs, ours = (run(client, fill + searches)[len(fill):] for client in both)
    assert ours == theirs and sum(map(len, ours)) > 5000
