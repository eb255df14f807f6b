#include "services/keys/commands/replay.h"

#include <gtest/gtest.h>

#include "services/keys/commands/test_databases.h"

namespace asterism::keys {
namespace {

class RedisReplay : public testing::Test {
 protected:
  std::string replies_at(FeatureLevel level, std::initializer_list<BytesView> lines) {
    Outcome outcome;
    run_calls({.map = run_.map, .head = run_.head, .mode = Stage::Mode::trial, .level = level}, run_.calls_of(lines),
              outcome);
    return TestDatabases::text_of(outcome);
  }

  TestDatabases run_;
};

TEST_F(RedisReplay, LaterCommandsAreUnknown) {
  EXPECT_EQ(replies_at(17, {"pfadd a b", "eval 'return redis.pcall(\"pfadd\", \"a\")' 0"}),
            "-ERR a replica does not know this command, -ERR Unknown Redis command called from script");
  EXPECT_EQ(replay::find_command("hexpire", 17), nullptr);
  EXPECT_NE(replay::find_command("hexpire", 18), nullptr);
}

TEST_F(RedisReplay, MaxmemoryStopsAScriptThatHasWritten) {
  run_("rpush jobs a b");
  Keyspace keys(run_.map, run_.head, run_.now_ms);
  ASSERT_TRUE(keys.configure({.bytes_max = 1}) && run_.commit(keys));
  const BytesView script = R"(eval 'return redis.call("rpush", "active", redis.call("lpop", "jobs"))' 0)";
  EXPECT_EQ(replies_at(19, {script}), "1");
  EXPECT_EQ(replies_at(18, {script}), "-OOM command not allowed when used memory > 'maxmemory'.");
}

}  // namespace
}  // namespace asterism::keys
