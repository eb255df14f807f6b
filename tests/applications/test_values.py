"""Values cross the command, JSON, saved state and a table unchanged, or with an error."""

import json
import math
import random
import struct

import pytest

from applications import app, call, deploy, post, refusal
from cluster import command

pytestmark = pytest.mark.long(seconds=20)

SOURCE = """local values = {query = db.query, echo = function(value) return value end, bytes = function() return "\\xff" end}
function values.init()
  db.query("CREATE KEYSPACE IF NOT EXISTS v WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
  db.query("CREATE TYPE IF NOT EXISTS v.point (x int, name text)")
  db.query([[CREATE TABLE IF NOT EXISTS v.items (id int PRIMARY KEY, integer bigint, float double, string text,
    boolean boolean, small float, words list<text>, ids set<uuid>, scores map<text, frozen<list<double>>>,
    pair tuple<int, text>, point frozen<point>, huge varint)]])
end
local function through_table(id, value)
  local column = math.type(value) or type(value)
  local is_json = column == "table" or column == "userdata"
  if is_json then column, value = "string", json.encode(value) end
  db.query(("INSERT INTO v.items (id, %s) VALUES (?, ?)"):format(column), id, value)
  value = db.query(("SELECT %s FROM v.items WHERE id = ?"):format(column), id)[1][column]
  if is_json then return json.decode(value) end
  return value
end
function values.cross(sent)
  state.put("values", json.decode(json.encode(sent)))
  local saved, back, me = state.get("values"), {}, process.self()
  for i, value in ipairs(saved) do
    process.spawn(function() process.send(me, {i, select(2, pcall(through_table, i, value))}) end)
  end
  for _ = 1, #saved do
    local message = process.receive()
    back[message[1]] = message[2] == nil and atom["nil"] or message[2]
  end
  return back
end
return values"""


@pytest.fixture(scope="module")
def values(cluster):
    deploy(cluster, "values", SOURCE, "--node", "n1")


def random_value(rng, depth):
    choice = rng.randrange(9 if depth else 7)
    if choice == 0:
        return rng.choice([True, False, None])
    if choice == 1:
        return rng.getrandbits(rng.choice([8, 53, 63, 64, 200])) * rng.choice([1, -1])
    if choice == 2:
        return "".join(rng.choices("a'\"\\\n\0é€𝄞 1", k=rng.randrange(6)))
    if choice < 5:
        return rng.choice([rng.random() * 100, rng.randrange(-9999, 9999) / 100, float(rng.randrange(100))])
    if choice < 7:
        number = struct.unpack("d", rng.randbytes(8))[0]
        return number if math.isfinite(number) else -0.0
    items = [random_value(rng, depth - 1) for _ in range(rng.randrange(4))]
    return items if choice == 7 else {f"k{i}": item for i, item in enumerate(items)}


def test_random_values_come_back_unchanged(cluster, values):
    for seed in range(6):
        rng = random.Random(seed)
        sent = [random_value(rng, 2) for _ in range(500)]
        answer = post(cluster, seed % 3, "call", name="values", function="cross", arguments=[sent]).json()
        # As text, so that 1 differs from 1.0 and from true, and 0.0 from -0.0.
        assert [json.dumps(each) for each in answer["result"]] == [json.dumps(each) for each in sent], f"seed {seed}"


def test_the_command_keeps_every_digit(cluster, values):
    text = '[94.52706955539223,19.99,3.0,1180591620717411303424,{"a":-0.0}]'
    assert json.dumps(app(cluster, "call", "values", "echo", text)[0]["result"], separators=(",", ":")) == text
    assert command("app", "call", "--data", cluster.data, "values", "echo", "[0.1,3.0,3]").stdout == "[1E-1,3E0,3]\n"
    assert "the call has returned, but JSON cannot hold a string that is not UTF-8" in refusal(cluster, "call", "values", "bytes")


@pytest.mark.parametrize("column, value, shown", [
    ("integer", 3.0, 3), ("float", 3, 3.0), ("small", 0.1, 0.1), ("huge", 2 ** 70, str(2 ** 70)), ("string", 7, "7"),
    ("words", ["it's", "b"], "['it''s', 'b']"), ("words", "['a']", "['a']"), ("pair", [1, None], "(1, null)"),
    ("ids", ["00000000-0000-0000-0000-000000000001"], "{00000000-0000-0000-0000-000000000001}"),
    ("scores", {"a": [1, 0.1]}, "{'a': [1.0, 0.1]}"), ("scores", [], None),
    ("string", {"a": [104, 0.1]}, '{"a":[104,0.1]}'), ("point", {"x": 1, "name": "p"}, "{x: 1, name: 'p'}")])
def test_a_value_is_bound_by_the_type_of_its_marker(cluster, values, column, value, shown):
    call(cluster, "values", "query", f"INSERT INTO v.items (id, {column}) VALUES (0, ?)", json.dumps(value))
    row = call(cluster, "values", "query", f"SELECT id, {column} FROM v.items WHERE id = 0")[0]
    assert repr(row.get(column)) == repr(shown)


@pytest.mark.parametrize("column, value, error", [
    ("integer", 3.5, "3.5"), ("integer", 1e19, "10000000000000000000"), ("float", 2 ** 53 + 1, "cannot hold"),
    ("small", 1e300, "too large"), ("integer", [104, 105], "a list is no value of the type bigint"),
    ("words", {"a": "b"}, "a map is no value"), ("words", [None], "null"), ("point", {"y": 1}, "no field 'y'")])
def test_a_value_that_its_column_would_change_is_refused(cluster, values, column, value, error):
    insert = f"INSERT INTO v.items (id, {column}) VALUES (0, ?)"
    assert error in refusal(cluster, "call", "values", "query", insert, json.dumps(value))
