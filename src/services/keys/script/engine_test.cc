#include "services/keys/script/engine.h"

#include <gmock/gmock.h>

#include "services/keys/script/test_rig.h"

namespace asterism::keys::script {
namespace {

/// Reads its options from MessagePack, stores them as JSON and adds a job, as the scripts of queues do.
constexpr BytesView add_job = R"(
  local options = cmsgpack.unpack(ARGV[1])
  local score = options.delay * 0x1000 + bit.band(options.id, 0xfff)
  local stored = redis.call('hset', KEYS[1] .. ':' .. options.id, 'options', cjson.encode(options.retry))
  return {stored, redis.call('zadd', KEYS[1], score, options.id)})";

ScriptRig rig_for_job() {
  return {.keys = {"q"},
          .arguments = {"\x83\xa2id\x07\xa5"
                        "delay\xcb\x42\x7a\x3b\x86\x0b\xb9\x10\x01\xa5retry\x81\xa1n\x03"}};
}

TEST(ScriptEngine, RunsAScriptOfAQueue) {
  const Bytes reply = rig_for_job().eval(add_job);
  EXPECT_THAT(reply, testing::HasSubstr("$3\r\nq:7\r\n$7\r\noptions\r\n$7\r\n{\"n\":3}\r\n"));
  EXPECT_THAT(reply, testing::ContainsRegex("\\$16\r\n[0-9]{16}\r\n"));
}

TEST(ScriptEngine, NeedsExactlyTheInstructionsThatItCharges) {
  ScriptRig rig = rig_for_job();
  const Bytes reply = rig.eval(add_job);
  const uint64_t needed = rig.used;
  // This stops the run at each of its charges, and the next run must not notice.
  for (rig.budget = 0; rig.budget < needed; ++rig.budget)
    ASSERT_EQ(rig.eval(add_job), "stopped: the script exceeded its limit of instructions") << rig.budget;
  EXPECT_EQ(rig.eval(add_job), reply);
}

TEST(ScriptEngine, DoesNotChargeARunForCompiling) {
  ScriptRig rig{.budget = 1000};
  EXPECT_EQ(rig.eval("return 2 --" + Bytes(100'000, 'x')), ":2\r\n");
  EXPECT_EQ(rig.source_reads, 1);
}

TEST(ScriptEngine, RefusesAScriptThatTakesTooLongToCompile) {
  Bytes source = "while true do ";
  for (int jump = 0; jump < 25'000; ++jump) source += "do break end ";
  const Result<Compiled> compiled = Engine().compile(source + "end");
  ASSERT_FALSE(compiled);
  EXPECT_EQ(compiled.error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(compiled.error().message,
            "ERR Error compiling script (new function): the script exceeded its limit of instructions");
}

TEST(ScriptEngine, CompilesTheSameLayoutAfterOtherScripts) {
  Engine used;
  ASSERT_TRUE(used.compile("return {1, 2, 'three'}"));
  ASSERT_FALSE(used.compile("return +"));
  const Heap::Image late = used.compile(add_job)->image;
  const Heap::Image first = Engine().compile(add_job)->image;
  EXPECT_EQ(late.arena.top, first.arena.top);
  EXPECT_EQ(late.arena.free_lists, first.arena.free_lists);
}

// Each run copies the image.
TEST(ScriptEngine, HasASmallImageForASmallScript) {
  EXPECT_LT(Engine().compile(add_job)->image.bytes.size(), 64 << 10);
}

TEST(ScriptEngine, IsFreedAfterAScriptThatUsedMuchMemory) {
  ScriptRig rig;
  rig.eval("return 'small'");
  EXPECT_EQ(ScriptRig().eval("local t for i = 1, 1e5 do t = {t} end return 1"), ":1\r\n");
  EXPECT_EQ(rig.eval("return 'small'"), "$5\r\nsmall\r\n");
  EXPECT_EQ(rig.source_reads, 2);
}

TEST(ScriptEngine, SharesItsInstructionsWithCommands) {
  uint64_t instructions = 1'000'000;
  int commands = 0;
  const auto costly_command = [&](std::span<const BytesView>, resp::Reply& reply) -> Status {
    ++commands;
    instructions -= std::min<uint64_t>(instructions, 400'000);
    reply.ok();
    return {};
  };
  const script::Run endless{
      .name = "n", .source = {}, .keys = {}, .arguments = {}, .call = costly_command, .instructions = instructions};
  Bytes out;
  resp::Reply reply(out, resp::Protocol::resp2);
  Engine engine;
  const Status outcome = engine.run(*engine.compile("while true do redis.call('keys') end"), endless, reply);
  EXPECT_EQ(outcome.error().code, ErrorCode::too_large);
  EXPECT_EQ(commands, 3);
}

}  // namespace
}  // namespace asterism::keys::script
