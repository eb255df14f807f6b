"""Redis's commands and scripts, and their counted costs."""

import pathlib
import re
import shlex
import time

import redis

from cluster import ROOT
from keys import connect

PARAGRAPHS = [[shlex.split(command) for command in re.split(r"; |\n", paragraph.strip())]
              for paragraph in pathlib.Path(__file__).with_name("redis_commands.txt").read_text().split("\n\n")[1:]]

SCRIPTS = [
    "return {1, 2.9, -3.5, 'a', true, false, {2, {3}}, redis.status_reply('fine'), redis.error_reply('BAD thing'), nil, 4}",
    "redis.setresp(3) return {redis.call('hgetall', 'h'), redis.call('zscore', 'Z', 'd'), {double = 1.5}, {set = {a = 1}}}",
    "return {redis.pcall('incr', 'h'), redis.pcall('none'), redis.pcall('get'), redis.sha1hex('a'), redis.call('get', 'no')}",
    "local function f(n) return n < 2 and n or f(n - 1) + f(n - 2) end return {f(12), select('#', unpack({1, 2, 3}))}",
    "local t = {} for i = 1, 300 do t['k' .. i] = i t[i * 7.5] = i end local s = '' "
    "for k, v in pairs(t) do s = s .. v end return redis.sha1hex(s)",
    "local t = {} for i = 1, 99 do table.insert(t, 1, i * 37 % 101) end table.sort(t) table.remove(t, 5) "
    "return {table.concat(t, ','), table.maxn(t), #t}",
    "local s = ('ab(c)1 '):rep(40) local n = 0 for w in s:gmatch('%a+') do n = n + 1 end "
    "return {n, s:find('1 a', 9, true), s:match('(%b())([%d]+)'), s:gsub('(a)(b)', '%2%1', 3), s:upper():reverse():byte(1, 3)}",
    "return {string.format('%5.2f %d %q %x %g', 1 / 3, 42, 'a\\n', 255, 1e20), tostring(0.1), tonumber('ff', 16), "
    "tostring('a' < 'b'), '10' + 1, string.char(65, 66), tostring({}), tostring(type)}",
    "return {tostring(math.sin(1)), tostring(math.exp(2)), tostring(2 ^ 0.5), tostring(math.log(7)), math.fmod(1e18, 7), "
    "math.floor(2.5), math.max(1, 4)}",
    "math.randomseed(7) return {math.random(1000), math.random(5, 9), bit.band(12, 10), bit.tohex(bit.rol(1, 31))}",
    "return cjson.encode(cjson.decode('{\"a\": [1, 2.5, null, true], \"b\": {\"c\": \"\\\\u00e9\"}}'))",
    "local p = cmsgpack.pack({1, -200, 1.5, 'a', {b = 2}}) return {p, cmsgpack.unpack(p), "
    "struct.unpack('>hI4s', struct.pack('>hI4s', -2, 7, 'a'))}",
    "local c = coroutine.wrap(function(a) coroutine.yield(a + 1) end) "
    "return {c(1), select(2, pcall(error, 'a')), setmetatable({}, {__index = function(_, k) return k end}).x}",
    "local t = {} for i = 1, 2000 do t[i % 10] = {i} end collectgarbage() return {loadstring('return 7')(), #t}",
]
OTHER_SCRIPTS = [
    "return math.random(1000000)", "return collectgarbage('count')", "leak = 1", "return missing", "error({err = 'MY own'})",
    "redis.call('set', 'kept', 1) return redis.call('incr', 'h')", "local function f() return 1 + f() end return f()",
    "#!lua flags=no-writes\nreturn redis.call('set', 'a', 1)", "return redis.call('multi')", "return cjson.decode('{')",
]

# No reply tells a cost, but a limit does. A burner uses up most of one limit in little time, and then as much more as
# its arguments say. Unless it has exceeded that limit it goes on to exceed another one, so that nothing is changed.
PRELUDE = """
    local coarse, fine = tonumber(ARGV[1]), tonumber(ARGV[2])
    local function letters(n) return ('a'):rep(256):rep(n / 256) .. ('a'):rep(n % 256) end
    local function match(key, n) redis.call('sscan', key, 0, 'match', 'x*' .. letters(n)) end
    local function exceed_memory() if not ARGV[3] then redis.call('lcs', 'burn:text', 'burn:text') end end
    redis.call('select', 9)
"""
WORK = PRELUDE + "match('burn:long', 99850) match('burn:short', coarse * 256 + fine) exceed_memory()"
INSTRUCTIONS = PRELUDE + """
    local pattern = '\\0' .. letters(99999)
    for i = 1, 900 + coarse do string.match('', pattern) end
    string.match('', pattern:sub(1, 1 + fine / 2)) string.match('', pattern:sub(1, 1 + (fine + 1) / 2)) exceed_memory()"""
MEMORY = PRELUDE + """
    local keys = {}
    for i = 1, 10 do keys[i] = 'burn:short' end
    for i = 1, coarse do redis.call('sintercard', 10, unpack(keys)) end
    redis.call('set', 'burn:fine', letters(fine)) if not ARGV[3] then match('burn:long', 110000) end"""
# The script, the words of its limit's error, and bounds of its two arguments.
BURNERS = {"work": (WORK, "too much at once", 128, 256), "instructions": (INSTRUCTIONS, "instructions", 128, 1 << 17),
           "memory": (MEMORY, "MiB of memory", 2048, 1 << 17)}


class Client:
    """Each call is an entry of its own. An error is a reply."""

    def __init__(self, cluster, port="redis"):
        self.connection = connect(cluster, port=port).connection_pool.get_connection("")

    def __call__(self, *words):
        self.connection.send_command(*words)
        try:
            return self.connection.read_response()
        except redis.ResponseError as error:
            return error

    def transaction(self, commands):
        self("multi")
        for words in commands:
            assert self(*words) == b"QUEUED", words
        return self("exec")


def check_coverage():
    tables = "".join(path.read_text() for path in (ROOT / "src/services/keys/commands").glob("*.cc"))
    missing = set(re.findall(r'\{"(\w+)", -?\d+, ', tables)) - {words[0] for each in PARAGRAPHS for words in each}
    # redis_replies() has FLUSHALL, and CLUSTER never reaches the log.
    assert missing == {"flushall", "cluster"}, f"redis_commands.txt lacks {missing}"


def large_collections():
    """Of several pages each."""
    names = [f"member-{i * 37 % 400:03}-{'x' * 40}" for i in range(400)]
    pairs = [word for i, name in enumerate(names) for word in (i % 50, name)]
    return [[["rpush", "big:l", *names], ["linsert", "big:l", "after", names[200], "a"], ["ltrim", "big:l", 150, 300],
             ["sadd", "big:s", *names], ["srem", "big:s", *names[:300]], ["sscan", "big:s", 0, "count", 20]],
            [["zadd", "big:z", *pairs], ["zrank", "big:z", names[77]], ["zremrangebyscore", "big:z", 5, 40],
             ["hset", "big:h", *reversed(pairs)], ["copy", "big:h", "big:c"], ["del", "big:h", "big:l"]]]


def redis_replies(cluster):
    check_coverage()
    call, other = Client(cluster), Client(cluster)
    for paragraph in PARAGRAPHS + large_collections():
        for words in paragraph:
            call(*words)
    for script in SCRIPTS + OTHER_SCRIPTS:
        call("eval", script, 0)
    for changes in False, True:
        call("watch", "s", "none")
        other("set", "s" if changes else "unwatched", 1)
        call.transaction([["incr", "s"], ["lpush", "s", 1]])
    for blocking, waking in ("blpop jobs 5", "rpush jobs a b"), ("xread block 5000 streams W $", "xadd W * a 1"):
        other.connection.send_command(*blocking.split())
        time.sleep(0.2)
        call(*waking.split())
        other.connection.read_response()
    other("subscribe", "news")
    other("psubscribe", "n*")
    call("publish", "news", "heard")
    other.connection.disconnect()
    call("set", "brief", 1, "px", 50)
    call("pexpire", "big:z", 100)
    call.transaction([["set", "briefer", 1, "px", 1], ["pttl", "briefer"]])
    time.sleep(1.5)
    call("script", "flush")
    # Reads reach the log only in a transaction that writes. redis-py cannot parse RESP3, so those replies are not read.
    for protocol in 2, 3:
        call("flushall")
        raw = Client(cluster).connection
        raw.send_command("hello", protocol)
        for paragraph in PARAGRAPHS:
            raw.send_packed_command(raw.pack_commands([["multi"], ["incr", "writes"], *paragraph, ["exec"]]))
        raw.send_command("rpush", "done", 1)
        assert call("blpop", "done", 30)
    for key in "abc":
        Client(cluster, "redis_cluster")("eval", "redis.call('incr', KEYS[1]) return redis.call('get', 'other')", 1, key)


def highest(passes, end):
    """By bisection, so that the log has both the highest number that passes and the next one."""
    low, high = 0, end
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (middle, high) if passes(middle) else (low, middle)
    assert high < end and (low > 0 or passes(0)), "the limit lies beyond the burner's range"
    return low


def pin_cost(call, limit, commands):
    """Has the commands fail just above the limit, and take effect just below it."""
    script, error, coarse_end, fine_end = BURNERS[limit]
    name = call("script", "load", script)

    def passes(*arguments):
        reply = call.transaction([*commands, ["evalsha", name, 0, *arguments]])
        assert any(burner[1] in str(reply) for burner in BURNERS.values()), reply
        return error not in str(reply)

    coarse = highest(lambda number: passes(number, 0), coarse_end)
    fine = highest(lambda number: passes(coarse, number), fine_end)
    reply = call.transaction([*commands, ["evalsha", name, 0, coarse, fine, "commit"]])
    # The cost of a command that draws members at random varies.
    assert isinstance(reply, list) or any(words[0] == "spop" for words in commands), reply


def redis_costs(cluster):
    call = Client(cluster)
    call.transaction([["select", 9], ["sadd", "burn:long", "a" * 51199], ["sadd", "burn:short", "a" * 255],
                      ["set", "burn:text", "a" * 6000], ["select", 0]])
    for paragraph in PARAGRAPHS + large_collections():
        pin_cost(call, "work", paragraph)
    for script in SCRIPTS:
        pin_cost(call, "instructions", [["eval", script, 0]])
    pin_cost(call, "memory", [command.split() for command in (
        "sunion x w none", "zunionstore U 3 Z L none", "sort n get w_*", "lcs l1 l2", "lpos l b count 0", "copy big:c big:d")])
    call("setrange", "sparse", 15 << 20, "a")
    length = "return #redis.call('getrange', 'sparse', 0, ARGV[1])"
    highest(lambda number: isinstance(call("eval", length, 0, (14 << 20) - 32 + number), int), 64)


ALL = [redis_replies, redis_costs]
