// Groups of slots that split while clients use them.
#include "services/keys/redis/test_nodes.h"

namespace asterism::keys::service_test {

TEST(SlotSplits, TheRangesOfAllGroupsAgreeWithThePlacesOfTheirSlots) {
  constexpr group_set::Splits splits{.roots = root_groups, .first_root = 1, .added_base = 1};
  for (const uint32_t count : {16, 17, 31, 48, 100, 256}) {
    uint32_t covered = 0;
    for (uint32_t index = 0; index < count; ++index) {
      const SlotRange range = SlotRange::of(splits.number_of(index), splits.depth_of(index, count));
      for (uint32_t slot = range.first; slot < range.end; ++slot, ++covered)
        ASSERT_EQ(splits.owner_of(place_of_slot(slot), count), index);
    }
    EXPECT_EQ(covered, resp::slots);
  }
}

TEST(SlotSplits, KeysScriptsAndExpiriesMoveAndEachKeyCountsOnce) {
  Nodes nodes;
  TestClient& client = nodes.open_stale(0, sharded_port);
  const std::string script = client("script load \"return redis.call('incr', KEYS[1])\"");
  ASSERT_EQ(client("config set maxmemory 64mb"), "OK");
  for (const std::string& tag : {staying_tag(), moving_tag()})
    client.pipeline({"set " + tag + "n 1", "set " + tag + "brief 1 ex 20", "setrange " + tag + "long 1500000 x"});
  nodes.split();

  EXPECT_THAT(client("cluster slots"), StartsWith("[[0 511 "));
  EXPECT_THAT(client("cluster slots"), HasSubstr("[512 1023 "));
  EXPECT_EQ(client("config get maxmemory"), "[maxmemory 67108864]");
  for (const std::string& tag : {staying_tag(), moving_tag()})
    EXPECT_EQ(client.pipeline({"evalsha " + script + " 1 " + tag + "n", "getrange " + tag + "long -1 -1"}), "2, x");
  EXPECT_EQ(nodes.count_sharded_keys(), 6);
  nodes.simulation.run_for(20s);
  EXPECT_EQ(nodes.count_sharded_keys(), 4);
  EXPECT_EQ(client("flushall"), "OK");
  EXPECT_EQ(nodes.count_sharded_keys(), 0);
}

TEST(SlotSplits, ASplitWaitsUntilAllItsNodesHaveRoomAndSaysSo) {
  Nodes nodes;
  TestClient& client = nodes.open(0, proxied_port);
  for (int i = 0; i < 8; ++i) ASSERT_EQ(client(fmt::format("set {}{} {}", moving_tag(), i, Bytes(1 << 20, 'x'))), "OK");
  nodes.simulation.run_for(10s);
  sim::FileStore& files = nodes.simulation.machine(2).disk().store();
  // The reserve takes 512 MiB of a disk that has been large.
  files.set_capacity(files.used_bytes() + ((512 + 24) << 20));
  nodes.simulation.run_for(10s);
  const auto problems = [&] { return finish(nodes.node(1).machine, nodes.node(1).service->problems()).value(); };
  ASSERT_TRUE(problems().empty());

  nodes.split();
  EXPECT_THAT(nodes.open(0, sharded_port)("cluster slots"), HasSubstr("[0 1023 "));
  ASSERT_EQ(problems().size(), 1);
  EXPECT_THAT(problems()[0].what, StartsWith("the split of group 1 waits: it needs 17 MiB on the disk of n3, which"));
  EXPECT_EQ(client("incr " + moving_tag()), "1");

  files.set_capacity(UINT64_MAX);
  nodes.simulation.run_for(10s);
  EXPECT_THAT(nodes.open(0, sharded_port)("cluster slots"), HasSubstr("[512 1023 "));
  EXPECT_TRUE(problems().empty());
}

TEST(SlotSplits, ABlockedClientAndAWatchFollowTheirKeys) {
  Nodes nodes;
  const std::string list = moving_tag() + "list", kept = moving_tag() + "kept", changed = moving_tag() + "changed";
  TestClient &writer = nodes.open_stale(0, sharded_port), &waiter = nodes.open_stale(1, sharded_port);
  TestClient &lucky = nodes.open_stale(2, sharded_port), &unlucky = nodes.open_stale(2, sharded_port);
  writer.pipeline({"set " + kept + " 1", "set " + changed + " 1"});
  waiter.block("blpop " + list + " 0");
  ASSERT_EQ(lucky("watch " + kept), "OK");
  ASSERT_EQ(unlucky("watch " + changed), "OK");
  nodes.split();

  writer.pipeline({"rpush " + list + " job", "incr " + changed});
  EXPECT_EQ(waiter.next(), "[" + list + " job]");
  EXPECT_EQ(lucky.pipeline({"multi", "incr " + kept, "exec"}), "OK, QUEUED, [2]");
  EXPECT_EQ(unlucky.pipeline({"multi", "incr " + changed, "exec"}), "OK, QUEUED, nil");
}

TEST(SlotSplits, APipelineOverBothHalvesLosesAndRepeatsNothing) {
  Nodes nodes;
  TestClient& client = nodes.open_stale(0, sharded_port);
  const std::vector<std::string> both{"incr " + moving_tag(), "incr " + staying_tag()};
  ASSERT_EQ(client.pipeline(both), "1, 1");
  nodes.begin_split();
  for (int round = 2; round < 500; ++round) ASSERT_EQ(client.pipeline(both), fmt::format("{0}, {0}", round));
  EXPECT_THAT(client("cluster slots"), HasSubstr("[512 1023 "));
}

TEST(SlotSplits, TheShardedPortHidesASplit) {
  Nodes nodes;
  TestClient& client = nodes.open(0, proxied_port);
  const std::string moving = moving_tag(), staying = staying_tag();
  const std::vector<std::string> all{"incr " + moving, "incr " + staying, "mget " + staying + " " + moving, "keys *"};
  nodes.begin_split();
  for (int round = 1; round < 200; ++round) {
    const std::string replies = client.pipeline(all);
    ASSERT_THAT(replies, StartsWith(fmt::format("{0}, {0}, [{0} {0}], ", round)));
    ASSERT_EQ(std::ranges::count(replies, '{'), 2);
  }
  EXPECT_THAT(nodes.open(0, sharded_port)("cluster slots"), HasSubstr("[512 1023 "));
}

}  // namespace asterism::keys::service_test
