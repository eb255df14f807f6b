// Who has to answer for a level of consistency, where there are several datacenters.
#include "services/tables/replica/routing.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace asterism::tables {
namespace routing_test {

/// Nodes 1 to 3 in east, 4 and 5 in west.
ClusterState two_datacenters() {
  std::vector<NodeInfo> nodes;
  for (uint32_t i = 1; i <= 5; ++i) {
    NodeInfo node;
    node.id = NodeId{i};
    node.place = {i <= 3 ? "east" : "west", "rack1"};
    nodes.push_back(node);
  }
  ClusterState cluster;
  EXPECT_TRUE(cluster.apply(1, ClusterState::bootstrap_command(nodes, 4)));
  return cluster;
}

using Quorums = std::vector<std::pair<std::vector<uint32_t>, uint32_t>>;

Quorums quorums_of(const Requirement& requirement) {
  Quorums found;
  for (const Quorum& quorum : requirement.quorums) {
    std::vector<uint32_t> nodes;
    for (NodeId node : quorum.nodes) nodes.push_back(node.value);
    found.emplace_back(std::move(nodes), quorum.required);
  }
  return found;
}

TEST(Routing, EachQuorumIsAMajorityOfEachDatacenter) {
  const ClusterState cluster = two_datacenters();
  const std::vector<NodeId> all{NodeId{4}, NodeId{1}, NodeId{2}, NodeId{5}, NodeId{3}};
  const auto each = require(Consistency::each_quorum, all, cluster, "east");
  ASSERT_TRUE(each);
  EXPECT_EQ(quorums_of(*each), (Quorums{{{1, 2, 3}, 2}, {{4, 5}, 2}}));
  EXPECT_EQ(each->all_counted().size(), 5u);
  EXPECT_FALSE(each->enough(NodeId{1}));
  const auto local = require(Consistency::local_quorum, all, cluster, "east");
  EXPECT_EQ(quorums_of(*local), (Quorums{{{1, 2, 3}, 2}}));
  EXPECT_EQ(local->others.size(), 2u);
  const auto any_where = require(Consistency::quorum, all, cluster, "east");
  EXPECT_EQ(quorums_of(*any_where), (Quorums{{{4, 1, 2, 5, 3}, 3}}));
}

TEST(Routing, AShardThatMovesNeedsEachQuorumOfBothSets) {
  const ClusterState cluster = two_datacenters();
  Shard shard;
  shard.replicas = {NodeId{1}, NodeId{4}};
  shard.target = {NodeId{2}, NodeId{4}};
  const auto writing = require(Consistency::each_quorum, shard, true, cluster, "east");
  ASSERT_TRUE(writing);
  EXPECT_EQ(quorums_of(*writing), (Quorums{{{1}, 1}, {{4}, 1}, {{2}, 1}, {{4}, 1}}));
  EXPECT_EQ(writing->present, 2u);
  EXPECT_EQ(writing->all_counted(), (std::vector<NodeId>{NodeId{4}, NodeId{1}, NodeId{2}}));
  const auto reading = require(Consistency::each_quorum, shard, false, cluster, "east");
  EXPECT_EQ(quorums_of(*reading), (Quorums{{{1}, 1}, {{4}, 1}}));
}

}  // namespace routing_test
}  // namespace asterism::tables
