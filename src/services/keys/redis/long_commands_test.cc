// Commands that take long give way, and nobody sees half of one.
#include "services/keys/redis/test_nodes.h"

namespace asterism::keys::service_test {
namespace {

/// Counts up the keys 1 to `count`, behind a prefix.
std::string count_up(int count, std::string_view prefix = "k") {
  return fmt::format("eval \"for i=1,{} do redis.call('incr',KEYS[1]..i) end return 7\" 1 {}", count, prefix);
}

const group::StoredMap& map_of(Node& node) { return *node.host.stored_map(node.group()); }

TEST(LongCommands, HoldNeitherTheLoopNorAnotherGroup) {
  Nodes nodes;
  TestClient& other = nodes.open_stale(0, sharded_port);
  EXPECT_EQ(other("set small 1"), "OK");
  const uint32_t primary = nodes.primary();
  const group::Term term = nodes.node(primary).host.term(nodes.node(primary).group());
  TestClient& slow = nodes.open(primary);
  const Instant began = nodes.simulation.now();
  slow.send({"eval \"while true do end\" 0"});
  for (int i = 0; i < 10; ++i) {
    const Instant asked = nodes.simulation.now();
    EXPECT_EQ(other("eval \"return redis.call('incr',KEYS[1])\" 1 small"), std::to_string(i + 2));
    EXPECT_LT(nodes.simulation.now() - asked, 50ms);
    nodes.simulation.run_for(50ms);
  }
  EXPECT_NE(slow.next().find("limit of instructions"), std::string::npos);
  EXPECT_GT(nodes.simulation.now() - began, 1s) << "its work takes virtual time";
  EXPECT_EQ(nodes.node(primary).host.term(nodes.node(primary).group()), term);
  for (uint32_t i = 0; i < node_count; ++i) EXPECT_LT(nodes.simulation.machine(i).longest_turn(), 10ms);
}

TEST(LongCommands, AReadWaitsForTheWholeCommand) {
  Nodes nodes;
  const uint32_t follower = nodes.follower();
  TestClient& stale = nodes.open_stale(follower);
  nodes.open(nodes.primary()).send({count_up(20'000)});
  ASSERT_TRUE(nodes.simulation.run_until([&] { return map_of(nodes.node(follower)).changed_bytes() > 10'000; }, 10s));
  EXPECT_EQ(stale.pipeline({"dbsize", "get k1", "get k20000"}), "20000, 1, 1");
}

TEST(LongCommands, APipelineOfLongReadsLetsWritesIn) {
  Nodes nodes;
  const uint32_t primary = nodes.primary();
  nodes.open_stale(primary).send(std::vector<std::string>(100, "eval_ro \"for i=1,2000000 do end\" 0"));
  nodes.simulation.run_for(100ms);
  const Instant asked = nodes.simulation.now();
  EXPECT_EQ(nodes.open(primary)("set a 1"), "OK");
  EXPECT_LT(nodes.simulation.now() - asked, 300ms);
}

TEST(LongCommands, AFlushNeverHoldsHalfOfOne) {
  Nodes nodes;
  const uint32_t follower = nodes.follower();
  TestClient& writer = nodes.open(nodes.primary());
  writer.send({count_up(20'000)});
  Node& node = nodes.node(follower);
  ASSERT_TRUE(nodes.simulation.run_until([&] { return map_of(node).is_partly_written(); }, 10s));
  bool is_flushed = false;
  node.state().sync([&](const Status&) { is_flushed = true; });
  ASSERT_TRUE(nodes.simulation.run_until([&] { return is_flushed; }, 10s));
  EXPECT_FALSE(map_of(node).is_partly_written());
  nodes.crash(follower);
  EXPECT_EQ(writer.next(), "7");
  nodes.start_all();
  EXPECT_EQ(writer("set last 1"), "OK");
  TestClient& stale = nodes.open_stale(follower);
  ASSERT_TRUE(nodes.comes_to(stale, "get last", "1"));
  EXPECT_EQ(stale("eval_ro \"local n=0 for i=1,20000 do n=n+redis.call('get','k'..i) end return n\" 0"), "20000");
}

TEST(LongCommands, TakeEffectOnceIfAllNodesCrashWithinOne) {
  for (const Duration moment : {20ms, 60ms, 150ms}) {
    Nodes nodes;
    nodes.open(nodes.primary()).send({count_up(20'000)});
    nodes.simulation.run_for(moment);
    for (uint32_t i = 0; i < node_count; ++i) nodes.crash(i);
    nodes.start_all();
    EXPECT_EQ(nodes.open(0).pipeline({"dbsize", "get k1", "get k20000"}), "20000, 1, 1");
  }
}

TEST(LongCommands, ACostlyOneIsAnsweredBeforeTheNextRuns) {
  Nodes nodes;
  const std::string spin = "eval \"for i=1,10000000 do end return 1\" 0";
  TestClient& client = nodes.open(nodes.primary());
  client.send({spin, spin});
  EXPECT_EQ(client.next(), "1");
  const Instant first_answered = nodes.simulation.now();
  EXPECT_EQ(client.next(), "1");
  EXPECT_GT(nodes.simulation.now() - first_answered, 100ms);
}

TEST(LongCommands, ExpiringKeysCostsWorkInProportion) {
  const auto work_of_expiring = [](int count) {
    Nodes nodes;
    TestClient& client = nodes.open(0);
    EXPECT_EQ(client(fmt::format("eval \"for i=1,{} do redis.call('set',i,1,'ex',5) end return 1\" 0", count)), "1");
    nodes.simulation.run_for(3s);
    const uint64_t before = thread_work.counted;
    nodes.simulation.run_for(10s);
    EXPECT_EQ(client("dbsize"), "0");
    return thread_work.counted - before;
  };
  EXPECT_LT(work_of_expiring(40'000), 12 * work_of_expiring(4'000));
}

TEST(LongCommands, TombstonesAreCompactedWithinAMinute) {
  Nodes nodes;
  TestClient& client = nodes.open(nodes.primary());
  const auto work_of_scan = [&] {
    const uint64_t before = thread_work.counted;
    EXPECT_EQ(client("keys *"), "[first]");
    return thread_work.counted - before;
  };
  EXPECT_EQ(client("set first 1"), "OK");
  const uint64_t before = work_of_scan();
  EXPECT_EQ(client(count_up(20'000)), "7");
  EXPECT_EQ(client("eval \"for i=1,20000 do redis.call('del','k'..i) end return 1\" 0"), "1");
  EXPECT_GT(work_of_scan(), 10 * before);
  nodes.simulation.run_for(60s);
  EXPECT_LE(work_of_scan(), 2 * before);
}

}  // namespace
}  // namespace asterism::keys::service_test
