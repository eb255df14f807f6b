#include <gmock/gmock.h>

#include "services/keys/script/test_rig.h"

namespace asterism::keys::script {
namespace {

class EndlessScript : public testing::TestWithParam<const char*> {};

// Each would run for minutes at least if its work were not charged.
TEST_P(EndlessScript, StopsAtTheLimitOfInstructions) {
  ScriptRig rig{.budget = 10'000'000};
  EXPECT_EQ(rig.eval(GetParam()), "stopped: the script exceeded its limit of instructions");
  EXPECT_EQ(rig.used, rig.budget);
  EXPECT_EQ(rig.eval("return 1"), ":1\r\n");
}

INSTANTIATE_TEST_SUITE_P(
    Script, EndlessScript,
    testing::Values(
        "while true do end", "while true do pcall(function() while true do end end) end",
        "local function spin() while true do end end while true do xpcall(spin, spin) end",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "while true do redis.call('ping') end", "return string.find(string.rep('a', 100), string.rep('a*', 30) .. 'b')",
        "return string.gsub(string.rep('(', 1e6), '%b()', '')",
        "local s = string.rep('a', 1e6) while true do s:find('b', 1, true) end",
        "local s = string.rep('a', 1e6) while true do local t = s .. 'b' end",
        "local s = string.rep('a', 1e6) local t = s .. 'b' while s < t do end",
        "local s = string.rep('1', 1e6) while true do local n = s + 1 end",
        "local s = string.rep('1', 1e6) while true do tonumber(s, 2) end",
        "local s = string.rep('a', 1e6) while true do s:upper() end",
        "local s = string.rep('a', 7000) while true do s:byte(1, -1) end",
        "local s = string.rep('a', 1e6) while true do redis.sha1hex(s) end",
        "while true do string.format('%99.99f', 1e308) end", "local x = 1.5 while true do local y = x ^ x end",
        "table.insert({}, -2e9, 1)", "local t = {} for i = 1, 1e5 do t[i] = -i end while true do table.sort(t) end",
        "local t = {} for i = 1, 1e5 do t[i] = '' end while true do table.concat(t) end",
        "local t = {} for i = 1, 2e5 do t[i] = 1 end for i = 1, 2e5 do t[i] = nil end while true do next(t) end",
        "local t = {} for i = 1, 2e5 do t[i] = 1 end for i = 1, 1e9 do t[-i] = 1 t[-i] = nil end",
        "local function f(...) return f(1, ...) end f()", "while true do collectgarbage() end",
        "local s = string.rep('a=1 ', 1e4) while true do loadstring(s) end",
        "loadstring('while a do ' .. string.rep('do break end ', 5e4) .. 'end')",
        "local t = {} for i = 1, 60 do t = {t, t} end return t",
        "local t = {} for i = 1, 60 do t = {t, t} end cjson.encode(t)",
        "local t = {} for i = 1, 9 do t[i] = t end cmsgpack.pack(t)",
        "cjson.encode_sparse_array(false, 0) cjson.encode({[2e9] = 1})"));

TEST(ScriptMemory, IsLimitedDespitePcall) {
  for (const char* source :
       {"pcall(string.rep, 'abc', 2e9)", "pcall(function() local s = 'x' while true do s = s .. s end end)",
        "pcall(function() local t while true do t = {t} end end)",
        "local s = string.rep('x', 1e7) return {s, s, s, s, s, s, s}",
        "local s = string.rep('x', 1e7) pcall(cmsgpack.pack, s, s, s, s, s, s, s)",
        "local s = string.rep('x', 1e7) redis.pcall(s, s, s, s, s, s, s)"})
    EXPECT_EQ(ScriptRig().eval(source), "stopped: the script exceeded its 64 MiB of memory") << source;
}

TEST(ScriptMemory, DoesNotCountCollectedGarbage) {
  EXPECT_EQ(ScriptRig().eval("for i = 1, 1.5e6 do local t = {i} end return 1"), ":1\r\n");
  EXPECT_EQ(ScriptRig().eval("local s = '' for i = 1, 5000 do s = s .. 'twenty bytes of text' end return #s"),
            ":100000\r\n");
}

TEST(ScriptRecursion, RaisesBeforeTheStackOfTheThreadEnds) {
  for (const char* source : {"local function f() string.gsub('a', 'a', f) end f()",
                             "local function f() coroutine.wrap(f)() end f()", "local function f() f() end f()"})
    EXPECT_THAT(ScriptRig().eval(source), testing::HasSubstr("stack overflow")) << source;
  ScriptRig rig;
  EXPECT_EQ(rig.show("string.find(('a'):rep(1e5), ('a?'):rep(1e5))"), "pattern too complex");
  EXPECT_EQ(rig.show("cmsgpack.unpack(('\\145'):rep(1e5))"), "Too many nested tables in input.");
  EXPECT_EQ(rig.show("cjson.decode_max_depth(1e9), cjson.decode(('['):rep(1e5))"),
            "Found too many nested data structures (1001) at character 1001");
}

TEST(ScriptTables, KeepObjectsAsKeysThroughCollections) {
  EXPECT_EQ(ScriptRig().eval(R"(
    local t, sum = {}, 0
    for i = 1, 1000 do t[{i}] = i end
    t[cjson.null] = 0
    collectgarbage()
    for key, value in pairs(t) do
      assert(t[key] == value and (key == cjson.null or key[1] == value))
      sum = sum + value
      t[key] = nil
    end
    return next(t) or sum)"),
            ":500500\r\n");
}

// Lua hashes a number by the sum of its two halves, modulo the number of nodes less one. These keys spread over 2^17
// nodes, and all share one of the 2^18 that the last key asks for.
TEST(ScriptTables, AreChargedForCollisionsBeforeTheyGrow) {
  const auto fill = [](int count) {
    return ScriptRig().eval(fmt::format(R"(
      local t, step = {{}}, 2^18 - 1
      for i = 0, {} - 1 do
        local high = 0x3ff00000 + math.floor(i / 8192)
        local low = (i % 8192 + 4096) * step - high
        t[struct.unpack('d', struct.pack('II', low, high))] = true
      end
      return 1)",
                                        count));
  };
  EXPECT_EQ(fill(1 << 17), ":1\r\n");
  EXPECT_EQ(fill((1 << 17) + 1), "stopped: the script exceeded its limit of instructions");
}

TEST(ScriptTables, HoldManyKeysWithALongPrefix) {
  EXPECT_EQ(ScriptRig().eval("local t, p = {}, ('p'):rep(100) for i = 1, 1e5 do t[p .. i .. p] = i end return 1"),
            ":1\r\n");
}

}  // namespace
}  // namespace asterism::keys::script
