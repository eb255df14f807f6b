// What clients see of replicas: failover, READONLY, WAIT, restarts, and copies from a snapshot.
#include "engine/runtime/sim/seeded_random.h"
#include "services/keys/redis/test_nodes.h"

namespace asterism::keys::service_test {

TEST(RedisReplicas, WritesInFlightTakeEffectOnceWhenThePrimaryDies) {
  for (const Duration delay : {0us, 300us, 1000us, 3000us}) {
    Nodes nodes;
    TestClient& client = nodes.open(nodes.follower());
    const uint32_t primary = nodes.primary();
    client.send(std::vector<std::string>(1500, "incr a"));
    nodes.simulation.run_for(delay);
    nodes.crash(primary);
    for (int count = 1; count <= 1500; ++count) ASSERT_EQ(client.next(), std::to_string(count));
  }
}

TEST(RedisReplicas, APrimaryThatIsCutOffServesNoStaleReadAndAcknowledgesNoWrite) {
  Nodes nodes;
  const uint32_t old_primary = nodes.primary();
  TestClient &reader = nodes.open(old_primary), &writer = nodes.open(old_primary),
             &other = nodes.open(nodes.follower());
  ASSERT_EQ(reader.pipeline({"set a old", "get a"}), "OK, old");
  nodes.cut_off(old_primary);
  ASSERT_EQ(other("set a new"), "OK");
  writer.send({"set b 1"});
  EXPECT_THAT(reader("get a"), StartsWith("-CLUSTERDOWN"));
  EXPECT_THAT(writer.next(), StartsWith("-TIMEOUT"));
  EXPECT_EQ(reader("ping"), "PONG");
  nodes.heal();
  EXPECT_EQ(reader("get a"), "new");
}

TEST(RedisReplicas, ReadonlyReadsTheOwnReplicaWhileItIsCutOff) {
  Nodes nodes;
  const uint32_t follower = nodes.follower();
  TestClient &stale = nodes.open_stale(follower), &writer = nodes.open(nodes.primary());
  ASSERT_EQ(stale.pipeline({"set a old", "set brief 1 px 3000"}), "OK, OK");
  ASSERT_TRUE(nodes.comes_to(stale, "mget a brief", "[old 1]"));
  nodes.cut_off(follower);
  ASSERT_EQ(writer("set a new"), "OK");
  nodes.simulation.run_for(4s);
  EXPECT_EQ(stale("mget a brief"), "[old nil]");
  EXPECT_THAT(stale("watch a"), StartsWith("-CLUSTERDOWN"));
  EXPECT_THAT(stale.pipeline({"readwrite", "get a"}), StartsWith("OK, -CLUSTERDOWN"));
}

TEST(RedisReplicas, AReplicaThatMayBeTooStalePassesReadsToThePrimary) {
  Nodes nodes({.staleness_max_ms = 2000});
  const uint32_t follower = nodes.follower();
  TestClient& stale = nodes.open_stale(follower);
  ASSERT_EQ(stale.pipeline({"set a 1", "wait 2 0", "get a"}), "OK, 2, 1");
  nodes.simulation.run_for(500ms);
  nodes.cut_off(follower);
  EXPECT_EQ(stale("get a"), "1");
  nodes.simulation.run_for(2s);
  EXPECT_THAT(stale("get a"), StartsWith("-CLUSTERDOWN"));
}

TEST(RedisReplicas, WaitCountsOnlyReplicasThatHaveTheClientsWrites) {
  Nodes nodes;
  TestClient& client = nodes.open(nodes.primary());
  EXPECT_EQ(client.pipeline({"set a 1", "wait 2 0", "wait 3 100"}), "OK, 2, 2");
  nodes.cut_off(nodes.follower());
  EXPECT_EQ(client.pipeline({"set a 2", "wait 2 1000"}), "OK, 1");
  client.block("wait 2 0");
  nodes.heal();
  EXPECT_EQ(client.next(), "2");
}

TEST(RedisReplicas, KeysScriptsAndExpiriesSurviveALossOfPowerOnAllNodes) {
  Nodes nodes({.snapshot_after_bytes = 2000});
  TestClient& before = nodes.open(0);
  const std::string script = before("script load \"return redis.call('llen', KEYS[1])\"");
  before.pipeline({"set brief 1 ex 20", "select 5", "zadd z 1 x", "select 0"});
  for (int i = 0; i < 50; ++i) before("rpush list " + std::string(200, 'x'));
  for (uint32_t i = 0; i < node_count; ++i) nodes.crash(i);
  nodes.start_all();
  TestClient& after = nodes.open(1);
  EXPECT_EQ(after.pipeline({"evalsha " + script + " 1 list", "dbsize"}), "50, 2");
  // DBSIZE opens no key, so only the group's timer can remove it.
  EXPECT_TRUE(nodes.comes_to(after, "dbsize", "1"));
  EXPECT_EQ(after.pipeline({"select 5", "zscore z x"}), "OK, 1");
}

TEST(RedisReplicas, AReplicaThatIsCopiedFromASnapshotForgetsItsCachedRecords) {
  Nodes nodes({.snapshot_after_bytes = 2000});
  const uint32_t behind = nodes.follower();
  TestClient &stale = nodes.open_stale(behind), &writer = nodes.open(nodes.primary());
  writer("mset changed old deleted old");
  ASSERT_TRUE(nodes.comes_to(stale, "mget changed deleted created", "[old old nil]"));
  nodes.cut_off(behind);
  writer.pipeline({"mset changed new created new", "del deleted"});
  for (int i = 0; i < 200; ++i) writer("set filler " + std::string(1000, 'x'));
  nodes.simulation.run_for(15s);
  for (int i = 0; i < 20; ++i) writer("set filler " + std::string(1000, 'y'));
  nodes.heal();
  ASSERT_TRUE(nodes.comes_to(stale, "getrange filler 0 0", "y"));
  EXPECT_EQ(stale("mget changed deleted created"), "[new nil new]");
  writer("append changed er");
  EXPECT_TRUE(nodes.comes_to(stale, "get changed", "newer"));
}

TEST(RedisReplicas, NodesWithATinyCacheAnswerAsAMapInMemoryDoesAcrossCrashes) {
  Nodes nodes({.memory_bytes = 1, .snapshot_after_bytes = 50'000});
  TestDatabases model;
  sim::SeededRandom random(7);
  const auto any_command = [&] {
    const uint64_t key = random.below(40), member = random.below(50);
    const std::string value(random.below(random.chance(0.1) ? 6000 : 300) + 1, static_cast<char>('a' + member % 26));
    const std::string commands[] = {fmt::format("set s{} {}", key, value),
                                    fmt::format("append s{} {}", key, member),
                                    fmt::format("get s{}", key),
                                    fmt::format("hset h{} {} {}", key % 4, member, value),
                                    fmt::format("hget h{} {}", key % 4, member),
                                    fmt::format("rpush l{} {}", key % 4, value),
                                    fmt::format("lpop l{}", key % 4),
                                    fmt::format("del s{} h{} l{}", key, key, member),
                                    fmt::format("rename s{} s{}", key, member)};
    return random.chance(0.003) ? "swapdb 0 1" : commands[random.below(std::size(commands))];
  };
  for (uint32_t round = 0; round < 6; ++round) {
    nodes.crash(round % 2 == 0 ? nodes.primary() : nodes.follower());
    TestClient& client = nodes.open(nodes.primary());
    for (int step = 0; step < 300; ++step) {
      const std::string line = any_command();
      ASSERT_EQ(client(line), model(line)) << line;
    }
    nodes.start_all();
  }
  Node& asked = nodes.node(0);
  // Until its pings have found out, it may hold a connection to the process that has crashed.
  asked.machine.simulation().run_for(2 * Liveness::ping_timeout);
  EXPECT_THAT(finish(asked.machine, asked.service->verify(asked.ports.executor.now() + 60s)), testing::IsEmpty());
}

}  // namespace asterism::keys::service_test
