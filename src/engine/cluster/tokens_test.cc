#include "engine/cluster/tokens.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>

namespace asterism {
namespace tokens_test {

constexpr uint32_t per_node = 16;

/// Of the whole ring.
double share_of(TokenRange range) {
  return std::ldexp(static_cast<double>(static_cast<uint64_t>(range.to) - static_cast<uint64_t>(range.after)), -64);
}

/// Machines are in one rack, and their cores have consecutive ids.
struct Cluster {
  ClusterState state;
  uint64_t index = 0;
  uint32_t last_id = 0;

  explicit Cluster(const std::vector<uint32_t>& cores_of_founders) {
    std::vector<NodeInfo> founders;
    for (const uint32_t cores : cores_of_founders) std::ranges::move(new_nodes(cores), std::back_inserter(founders));
    apply(ClusterState::bootstrap_command(founders, per_node));
    apply(ClusterState::raise_level_command(newest_feature_level));
  }

  void apply(const Bytes& command) {
    const auto outcome = state.apply(++index, command);
    EXPECT_TRUE(outcome) << outcome.error().message;
  }

  std::vector<NodeInfo> new_nodes(uint32_t count, NodeId machine = {}) {
    std::vector<NodeInfo> nodes(count);
    for (NodeInfo& node : nodes) {
      node.id = NodeId{++last_id};
      node.name = fmt::format("n{}", node.id);
      node.place = {.datacenter = "dc1", .rack = "rack1", .machine = machine};
      if (!machine) machine = node.id;
    }
    return nodes;
  }

  void begin_join(std::vector<NodeInfo> nodes) {
    MemberRequest request;
    for (NodeInfo& node : nodes) request.comes.push_back({.node = std::move(node)});
    JoinerTokens tokens(state, request);
    for (MemberRequest::Joiner& joiner : request.comes) joiner.node.tokens = tokens.choose(joiner.node);
    apply(ClusterState::change_members_command(request));
  }

  /// Of what each node stores once all have joined.
  double most_off_the_mean(size_t factor = 3) const {
    const Ring ring = state.target_ring();
    std::map<NodeId, double> stored;
    for (const TokenRange& range : ring.ranges())
      for (const NodeId node : ring.place_simple(range.to, factor)) stored[node] += share_of(range);
    const double mean = static_cast<double>(factor) / static_cast<double>(ring.places().size());
    double most = 0;
    for (const auto& [node, place] : ring.places()) most = std::max(most, std::abs(stored[node] / mean - 1));
    return most;
  }

  /// The share of the ring whose three replicas are on the same core of their machines.
  double on_the_same_core() const {
    const Ring ring = state.target_ring();
    double share = 0;
    for (const TokenRange& range : ring.ranges()) {
      std::set<uint32_t> cores;
      for (const NodeId node : ring.place_simple(range.to, 3)) cores.insert(node.value - ring.machine_of(node).value);
      if (cores.size() == 1) share += share_of(range);
    }
    return share;
  }
};

TEST(Tokens, FoundersOwnTheSameShare) {
  for (const std::vector<uint32_t>& cores : {std::vector{1u, 1u, 1u}, {2u, 2u, 2u}, {8u}, {1u, 3u, 8u}})
    EXPECT_LT(Cluster(cores).most_off_the_mean(1), 1e-9);
}

TEST(Tokens, FoundersOfOneCoreHaveEvenTokens) {
  const Cluster cluster({1, 1, 1});
  const std::vector<int64_t>& second = cluster.state.nodes().at(NodeId{2}).tokens;
  EXPECT_EQ(second, even_tokens(3, per_node)[1]);
  EXPECT_EQ(second.front(), INT64_MIN + static_cast<int64_t>(UINT64_MAX / 48));
}

TEST(Tokens, FoundersShareShardsWithTheSameCoreOfOthers) {
  for (const uint32_t cores : {2u, 5u, 16u}) {
    const Cluster cluster({cores, cores, cores});
    EXPECT_GT(cluster.on_the_same_core(), 0.95) << cores;
    EXPECT_LT(cluster.most_off_the_mean(), 1e-9) << cores;
  }
}

TEST(Tokens, MachinesThatJoinDoSoToo) {
  for (const uint32_t cores : {2u, 7u}) {
    Cluster cluster({cores});
    cluster.begin_join(cluster.new_nodes(cores));
    for (int machines = 3; machines <= 10; ++machines) {
      cluster.begin_join(cluster.new_nodes(cores));
      EXPECT_GT(cluster.on_the_same_core(), 0.85) << machines << " of " << cores;
      EXPECT_LT(cluster.most_off_the_mean(), 0.1) << machines << " of " << cores;
      EXPECT_LT(cluster.most_off_the_mean(1), 0.2) << machines << " of " << cores;
    }
  }
}

TEST(Tokens, MachinesOfOtherSizesTakeAShareForEachCore) {
  Cluster cluster({4, 4, 4, 4, 4, 4});
  for (const uint32_t cores : {2u, 1u, 5u, 3u}) {
    cluster.begin_join(cluster.new_nodes(cores));
    EXPECT_LT(cluster.most_off_the_mean(), 0.2) << cores;
  }
}

TEST(Tokens, AnArcMayBeSmallerThanEveryRange) {
  Ring ring;
  ring.add(NodeId{1}, {}, {0});
  for (const TokenRange arc : {TokenRange{-1'000'000'000, 1'000'000'000}, {INT64_MAX - (1ll << 58), INT64_MIN}}) {
    const std::vector<int64_t> tokens = joining_tokens(ring, {}, per_node, {1}, {.arc = arc});
    EXPECT_EQ(std::set(tokens.begin(), tokens.end()).size(), per_node);
    for (const int64_t token : tokens) EXPECT_TRUE(arc.contains(token) && token != 0) << token;
  }
}

TEST(Tokens, MoreCoresShareTheirMachinesDataEvenly) {
  for (const uint32_t founded_with : {1u, 2u}) {
    Cluster cluster({founded_with, founded_with, founded_with});
    for (int round = 0; round < 3; ++round) {
      for (uint32_t machine = 0; machine < 3; ++machine)
        cluster.begin_join(cluster.new_nodes(1, NodeId{machine * founded_with + 1}));
      EXPECT_LT(cluster.most_off_the_mean(), 0.1) << founded_with << " and " << round;
    }
  }
}

TEST(Tokens, AClusterThatGrowsToHundredsStaysEven) {
  Cluster cluster({1, 1, 1});
  while (cluster.last_id < 200) cluster.begin_join(cluster.new_nodes(1));
  EXPECT_LT(cluster.most_off_the_mean(), 0.1);
}

TEST(Tokens, AJoinerDoesNotGetThoseOfOneWhoseJoinWasCancelled) {
  Cluster cluster({1, 1, 1});
  cluster.begin_join(cluster.new_nodes(1));
  cluster.begin_join(cluster.new_nodes(1));
  cluster.apply(ClusterState::cancel_command(NodeId{5}));
  cluster.begin_join(cluster.new_nodes(1));
  EXPECT_TRUE(cluster.state.change()->joins(NodeId{6}));
}

}  // namespace tokens_test
}  // namespace asterism
