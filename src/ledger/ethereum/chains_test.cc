#include "ledger/ethereum/chains.h"

#include <gtest/gtest.h>

namespace asterism::ledger {
namespace chains_test {

TEST(Chains, OneGroupIsMadeAtFirstUse) {
  ClusterState cluster;
  std::vector<NodeInfo> members(4);
  for (uint32_t i = 0; i < members.size(); ++i) members[i].id = NodeId{i + 1};
  ASSERT_TRUE(cluster.apply(1, ClusterState::bootstrap_command(members, 1)));
  Chains chains(cluster);
  EXPECT_FALSE(chains.apply(2, Chains::create())) << "nodes of an earlier version would not know what it means";
  for (FeatureLevel level = cluster.level() + 1; level <= newest_feature_level; ++level)
    ASSERT_TRUE(cluster.apply(level + 1, ClusterState::raise_level_command(level)));

  ASSERT_TRUE(chains.apply(10, Chains::create()));
  const ShardId group = chains.development();
  ASSERT_TRUE(chains.apply(11, Chains::create()));
  EXPECT_EQ(chains.development(), group);
  ASSERT_EQ(cluster.groups().all().size(), 1u);
  EXPECT_EQ(cluster.groups().find(group)->replicas.size(), 3u);
  EXPECT_EQ(chains.apply(12, "?").error().code, ErrorCode::unsupported);

  Chains restored(cluster);
  ASSERT_TRUE(restored.restore(chains.snapshot()));
  EXPECT_EQ(restored.development(), group);
  ASSERT_TRUE(restored.restore("")) << "a snapshot from before there were chains";
  EXPECT_FALSE(restored.development());
  EXPECT_FALSE(restored.restore("x"));
}

}  // namespace chains_test
}  // namespace asterism::ledger
