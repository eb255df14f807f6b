#include "services/keys/script/script.h"

#include <gmock/gmock.h>

#include <thread>

#include "services/keys/script/test_rig.h"

namespace asterism::keys::script {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

TEST(Script, IsNamedByItsSha1) { EXPECT_EQ(name_of("return 'loaded'"), "b534286061d4b9e4026607613b95c06c06015ae8"); }

TEST(Script, SeesKeysAndArguments) {
  ScriptRig rig{.keys = {"a", "b"}, .arguments = {BytesView("c\0d", 3)}};
  EXPECT_EQ(rig.show("KEYS[1], KEYS[2], #ARGV, #ARGV[1], 'job:' .. 10/2, _VERSION"), "a b 1 3 job:5 Lua 5.1");
}

TEST(Script, DeclaresFlagsInItsShebang) {
  EXPECT_FALSE(check("return 1")->no_writes);
  EXPECT_FALSE(check("#!lua flags=\nreturn 1")->no_writes);
  EXPECT_TRUE(check("#!lua flags=allow-oom,no-writes\nreturn 1")->no_writes);
  EXPECT_EQ(check("#!lua").error().message, "ERR Invalid script shebang");
  EXPECT_EQ(check("#!js\n").error().message, "ERR Unexpected engine in script shebang: #!js");
  EXPECT_EQ(check("#!lua a=b\n").error().message, "ERR Unknown lua shebang option: a=b");
  EXPECT_EQ(check("#!lua flags=no-writes,what\n").error().message, "ERR Unexpected flag in script shebang: what");
  EXPECT_THAT(ScriptRig().eval("#!lua\nerror('x')"), StartsWith("-ERR user_script:2: x script: "));
}

TEST(Script, ReportsSyntaxErrors) {
  const Bytes message = "ERR Error compiling script (new function): user_script:1: unexpected symbol near '+'";
  EXPECT_EQ(check("return +").error().message, message);
  EXPECT_EQ(ScriptRig().eval("return +"), "-" + message + "\r\n");
}

TEST(Script, NamesThePlaceOfARaisedError) {
  const auto expect_error = [](BytesView source, BytesView text, int line) {
    EXPECT_EQ(ScriptRig().eval(source),
              fmt::format("-{} script: {}, on @user_script:{}.\r\n", text, name_of(source), line));
  };
  expect_error("\nreturn a", "ERR user_script:2: Script attempted to access nonexistent global variable 'a'", 2);
  expect_error("return redis.call('raw', '-WRONGTYPE no\\r\\n')", "WRONGTYPE no", 1);
  expect_error("error({err = 'MY text'})", "MY text", 1);
  expect_error("error({})", "ERR unknown error", 1);
  expect_error("error()", "ERR nil", 1);
}

TEST(Script, EndsWithTheErrorOfACommandDespitePcall) {
  EXPECT_EQ(ScriptRig().eval("pcall(redis.pcall, 'abort') return 1"), "stopped: the command failed");
}

TEST(Script, EndsWithTheErrorOfItsSource) {
  uint64_t instructions = 1000;
  Bytes out;
  resp::Reply reply(out, resp::Protocol::resp2);
  const auto missing = []() -> Result<Bytes> { return fail(ErrorCode::not_found, "no script"); };
  const script::Run unknown{
      .name = "x", .source = missing, .keys = {}, .arguments = {}, .call = {}, .instructions = instructions};
  EXPECT_EQ(run(unknown, reply).error().code, ErrorCode::not_found);
}

TEST(Script, IsCompiledOnceUntilOthersFillTheCache) {
  ScriptRig rig;
  rig.eval("return 'cached'");
  rig.eval("return 'cached'");
  EXPECT_EQ(rig.source_reads, 1);
  for (int other = 0; other < 500; ++other) ASSERT_TRUE(check(fmt::format("return {}", other)));
  EXPECT_EQ(rig.eval("return 'cached'"), "$6\r\ncached\r\n");
  EXPECT_EQ(rig.source_reads, 2);
}

TEST(Script, CannotChangeTheLibrary) {
  for (const char* source : {"a = 1", "redis = 1", "_G = {}", "redis.call = 1", "cjson.encode = 1", "string.x = 1",
                             "rawset(_G, 'a', 1)", "setmetatable(_G, {})", "getmetatable(_G).__index = {}",
                             "getmetatable('').__index = {}", "table.insert(math, 1)"})
    EXPECT_THAT(ScriptRig().eval(source), HasSubstr("Attempt to modify a readonly table")) << source;
}

TEST(Script, ReachesNeitherTheSystemNorBytecode) {
  for (const char* name : {"os", "io", "debug", "require", "print", "dofile", "loadfile", "newproxy"})
    EXPECT_THAT(ScriptRig().show(name), HasSubstr("nonexistent global variable")) << name;
  EXPECT_THAT(ScriptRig().show("loadstring(string.dump(function() end))"), StartsWith("nil "));
  EXPECT_THAT(check("\x1bLuaQ").error().message, HasSubstr("unexpected symbol"));
}

TEST(Script, LeavesNothingForTheNextRun) {
  ScriptRig rig;
  const char* source = R"(
    local before = cjson.encode(1/3) .. math.random(1000000) .. tostring(redis.call('raw', '_\r\n')) .. #KEYS
    cjson.encode_number_precision(2) math.randomseed(7) redis.setresp(3) KEYS[1] = 'x' setfenv(0, {})
    return before)";
  const Bytes first = rig.eval(source);
  EXPECT_THAT(first, HasSubstr("0.33333333333333"));
  EXPECT_EQ(rig.eval(source), first);
}

TEST(Script, DrawsRandomNumbersFromTheSeed) {
  EXPECT_NE(ScriptRig{.seed = 1}.show("math.random()"), ScriptRig{.seed = 2}.show("math.random()"));
  EXPECT_EQ(ScriptRig{.seed = 1}.show("math.randomseed(10) or math.random()"), "0.87885112309775");
}

/// The reply and the instructions used.
Bytes observe(BytesView source) {
  ScriptRig rig{.budget = 20'000'000};
  const Bytes reply = rig.eval(source);
  return fmt::format("{} after {}", reply, rig.used);
}

class Replicas : public testing::TestWithParam<const char*> {};

// A new thread has an empty cache, and an arena at another address while this thread keeps its own.
TEST_P(Replicas, AgreeWhateverTheyHaveCachedAndRun) {
  const Bytes first = observe(GetParam());
  EXPECT_THAT(first, testing::Not(StartsWith("-")));
  EXPECT_EQ(observe(GetParam()), first);
  observe("local t = {} for i = 1, 9000 do t[{}] = 'other' .. i end return 1");
  EXPECT_EQ(observe(GetParam()), first);
  Bytes restarted;
  std::thread([&] { restarted = observe(GetParam()); }).join();
  EXPECT_EQ(restarted, first);
}

INSTANTIATE_TEST_SUITE_P(
    Script, Replicas,
    testing::Values(
        "return {tostring({}), tostring(pcall), tostring(function() end), tostring(coroutine.create(function() end))}",
        R"(local t, order = {}, {}
           for i = 1, 300 do t[{}] = i t[function() end] = -i t['k' .. i] = 0 t[i * 3] = 1 end
           for _, v in pairs(t) do order[#order + 1] = v end
           return {order, #t, cmsgpack.pack(t), {map = t}})",
        R"(local weak, counts = setmetatable({}, {__mode = 'v'}), {}
           for i = 1, 60000 do
             weak[i] = {}
             if i % 5000 == 0 then counts[#counts + 1] = #weak .. ' ' .. collectgarbage('count') .. ' ' .. gcinfo() end
           end
           return counts)",
        R"(local t, found = {}, {}
           for i = 1, 50 do
             t[('k'):rep(2000) .. i] = nil
             collectgarbage()
             found[i] = pcall(next, t, ('n'):rep(2000) .. i)
           end
           return found)",
        "local depth = 0 local function f() depth = depth + 1 f() end pcall(f) return depth",
        "local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 50000) .. i end",
        "local t = {} for i = 1, 1e9 do t[{}] = i end"));

}  // namespace
}  // namespace asterism::keys::script
