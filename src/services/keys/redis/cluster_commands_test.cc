// The port of Redis Cluster: redirects, slots, and the commands that cover several shards.
#include "services/keys/redis/test_nodes.h"

namespace asterism::keys::service_test {

/// Nodes with all shards, and a connection to each node.
struct ShardedNodes : Nodes {
  ShardedNodes() {
    for (uint32_t i = 0; i < node_count; ++i) at.push_back(&open(i, sharded_port));
    EXPECT_TRUE(comes_to(*at[0], "cluster countkeysinslot 0", "0"));
    EXPECT_THAT((*at[0])("cluster info"), HasSubstr("cluster_state:ok"));
    simulation.run_for(3s);
  }

  /// The node that CLUSTER SLOTS of node `asked` names for the key.
  uint32_t master_of(BytesView key, uint32_t asked = 0) {
    at[asked]->send({"cluster slots"});
    const int64_t slot = resp::slot_of(key);
    for (const resp::Value& range : at[asked]->take().elements) {
      if (slot < range.elements[0].number || slot > range.elements[1].number) continue;
      for (uint32_t i = 0; i < node_count; ++i)
        if (simulation.machine(i).host() == range.elements[2].elements[0].text) return i;
    }
    ADD_FAILURE() << "no node has slot " << slot;
    return 0;
  }
  TestClient& client_for(BytesView key) { return *at[master_of(key)]; }

  std::vector<TestClient*> at;
};

TEST(RedisShards, OtherNodesRedirectToTheMasterThatClusterSlotsNames) {
  ShardedNodes nodes;
  for (const std::string key : {"a", "b", "c", "{a}x", "foo"}) {
    const uint32_t master = nodes.master_of(key);
    const std::string moved =
        fmt::format("-MOVED {} {}:{}", resp::slot_of(key), nodes.simulation.machine(master).host(), sharded_port);
    for (uint32_t i = 0; i < node_count; ++i) {
      EXPECT_EQ(nodes.master_of(key, i), master);
      EXPECT_EQ((*nodes.at[i])("incr " + key), i == master ? "1" : moved);
    }
    EXPECT_TRUE(nodes.comes_to(nodes.open_stale((master + 1) % node_count, sharded_port), "get " + key, "1"));
  }
  EXPECT_EQ(nodes.open(0).pipeline({"dbsize", "cluster slots"}), "0, -ERR This instance has cluster support disabled");
}

TEST(RedisShards, KeysOfACommandOrTransactionShareASlot) {
  ShardedNodes nodes;
  TestClient& client = nodes.client_for("a");
  const std::string crossed = "-CROSSSLOT Keys in request don't hash to the same slot";
  EXPECT_EQ(client.pipeline({"mset a 1 {a}b 2", "mget a b", "mget a {a}b"}), "OK, " + crossed + ", [1 2]");
  EXPECT_EQ(client.pipeline({"watch a", "watch b", "multi", "get b", "discard"}),
            "OK, " + crossed + ", OK, " + crossed + ", OK");
  EXPECT_THAT(client.pipeline({"multi", "incr a", "flushall", "exec"}), HasSubstr("EXECABORT"));
  EXPECT_EQ(client.pipeline({"multi", "incr a", "incr {a}b", "exec"}), "OK, QUEUED, QUEUED, [2 3]");
  EXPECT_THAT(client("select 1"), HasSubstr("cluster mode"));
  TestClient& elsewhere = *nodes.at[(nodes.master_of("a") + 1) % node_count];
  EXPECT_THAT(elsewhere.pipeline({"multi", "incr a", "exec"}), HasSubstr("-MOVED"));
  EXPECT_EQ(client("get a"), "2");
}

TEST(RedisShards, APipelineOverAllShardsPutsEachKeyWhereOneNodesScanFindsIt) {
  ShardedNodes nodes;
  std::vector<std::string> names, lines;
  for (int i = 0; i < 200; ++i) lines.push_back(fmt::format("set {} 1", names.emplace_back(std::to_string(i))));
  for (TestClient* client : nodes.at) client->pipeline(lines);
  std::vector<std::string> found;
  for (TestClient* client : nodes.at) {
    const size_t before = found.size();
    std::string cursor = "0";
    do {
      client->send({"scan " + cursor + " count 5"});
      const resp::Value page = client->take();
      cursor = page.elements.at(0).text;
      for (const resp::Value& name : page.elements.at(1).elements) found.push_back(name.text);
    } while (cursor != "0");
    EXPECT_EQ((*client)("dbsize"), std::to_string(found.size() - before));
  }
  EXPECT_THAT(found, testing::UnorderedElementsAreArray(names));
  EXPECT_EQ((*nodes.at[1])("flushall"), "OK");
  for (TestClient* client : nodes.at) EXPECT_EQ((*client)("keys *"), "[]");
}

TEST(RedisShards, AScriptIsLoadedIntoAllShardsAndFlushedFromAll) {
  ShardedNodes nodes;
  const std::string script = (*nodes.at[0])("script load \"return KEYS[1]\"");
  for (const char* key : {"a", "b", "c"})
    EXPECT_EQ(nodes.client_for(key)(fmt::format("evalsha {} 1 {}", script, key)), key);
  EXPECT_EQ((*nodes.at[1])("script flush"), "OK");
  for (const char* key : {"a", "b", "c"})
    EXPECT_THAT(nodes.client_for(key)(fmt::format("evalsha {} 1 {}", script, key)), StartsWith("-NOSCRIPT"));
}

TEST(RedisCluster, TheTargetOfGeoradiusSharesItsSlot) {
  Nodes nodes;
  TestClient& client = nodes.open(0, sharded_port);
  EXPECT_THAT(client("georadius a 0 0 1 km storedist b"), StartsWith("-CROSSSLOT"));
  EXPECT_EQ(client("command getkeys georadiusbymember a store 1 km store b"), "[a b]");
}

TEST(RedisShards, TheSlotsOfADeadNodeGoToAnotherWithTheirKeys) {
  ShardedNodes nodes;
  const uint32_t dead = nodes.master_of("a"), asked = (dead + 1) % node_count;
  ASSERT_EQ((*nodes.at[dead])("incr a"), "1");
  nodes.crash(dead);
  nodes.simulation.run_for(10s);
  const uint32_t master = nodes.master_of("a", asked);
  ASSERT_NE(master, dead);
  EXPECT_EQ((*nodes.at[master])("incr a"), "2");
  EXPECT_THAT((*nodes.at[asked])("cluster nodes"), HasSubstr("master,fail - 0 0 1 disconnected\n"));
}

}  // namespace asterism::keys::service_test
