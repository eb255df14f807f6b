// Changes in which several nodes come or leave.
#include <gtest/gtest.h>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/node_sets.h"
#include "engine/cluster/tokens.h"
#include "engine/cluster/voters.h"

namespace asterism {
namespace member_request_test {

NodeInfo info(uint32_t id, uint32_t machine = 0) {
  NodeInfo node;
  node.id = NodeId{id};
  node.name = fmt::format("n{}", id);
  node.place = {.datacenter = "dc1", .rack = "rack1", .machine = NodeId{machine}};
  return node;
}

/// Groups have three replicas, and so have shards at first.
struct Cluster {
  ClusterState state;
  uint64_t index = 0;
  size_t factor = 3;

  explicit Cluster(const std::vector<NodeInfo>& founders) {
    state.set_placement(placement());
    EXPECT_TRUE(apply(ClusterState::bootstrap_command(founders, 4)));
    EXPECT_TRUE(apply(ClusterState::raise_level_command(newest_feature_level)));
    state.create_shards("a");
    state.create_groups("topic/", 0, 24, 3, ++index);
  }

  ClusterState::Placement placement() {
    return [this](const std::string&, int64_t token, const Ring& ring) { return ring.place_simple(token, factor); };
  }

  void replicate(size_t copies, const std::vector<NodeId>& abandoned = {}) {
    factor = copies;
    state.replace_shards("a", abandoned);
  }

  /// What is applied to a copy from a snapshot has the same effect.
  Status apply(const Bytes& command) {
    ClusterState copy;
    copy.set_placement(placement());
    EXPECT_TRUE(copy.restore(state.snapshot()));
    const auto outcome = state.apply(++index, command);
    EXPECT_EQ(copy.apply(index, command).has_value(), outcome.has_value());
    EXPECT_EQ(copy.snapshot(), state.snapshot());
    EXPECT_EQ(copy.moving(), state.moving());
    for (const NodeId node : {NodeId{4}, NodeId{1}, NodeId{4}})
      for (const ShardId near : copy.shards_near(node)) EXPECT_EQ(std::ranges::count(state.shards_near(node), near), 1);
    return outcome ? Status() : Status(fail(outcome.error()));
  }

  Status change(MemberRequest request) {
    JoinerTokens tokens(state, request);
    for (auto& [node, replaces] : request.comes)
      if (!replaces) node.tokens = tokens.choose(node);
    return apply(ClusterState::change_members_command(request));
  }

  /// One phase of every move.
  void catch_up() {
    std::map<NodeId, std::vector<std::pair<ShardId, Epoch>>> shards;
    for (const auto& [id, shard] : state.shards())
      for (const NodeId mover : shard.movers()) shards[mover].emplace_back(id, shard.epoch);
    for (const auto& [node, told] : shards) EXPECT_TRUE(apply(ClusterState::caught_up_command(node, told)));
  }

  void move_groups() {
    std::vector<std::pair<ShardId, Epoch>> groups;
    for (const auto& [id, group] : state.groups().all()) groups.emplace_back(id, group.epoch);
    EXPECT_TRUE(apply(ClusterState::moved_command(groups)));
  }

  void finish() {
    catch_up();
    catch_up();
    move_groups();
    for (uint32_t node = 1; node < 20; ++node) EXPECT_TRUE(apply(ClusterState::ready_command(NodeId{node})));
    EXPECT_FALSE(state.change());
    for (const auto& [id, shard] : state.shards()) {
      EXPECT_TRUE(std::ranges::is_permutation(shard.replicas, state.ring().place_simple(shard.range.to, 3)));
      expect_three_machines(shard.replicas);
    }
    for (const auto& [id, group] : state.groups().all()) expect_three_machines(group.wanted());
  }

  void expect_three_machines(const std::vector<NodeId>& replicas) const {
    std::set<NodeId> machines;
    for (const NodeId node : replicas) machines.insert(machine_of(node, state.nodes().at(node).place));
    EXPECT_EQ(replicas.size(), 3u);
    EXPECT_EQ(machines.size(), 3u);
  }

  size_t groups_on(uint32_t node) const {
    return std::ranges::count_if(state.groups().all(),
                                 [&](const auto& entry) { return entry.second.holds(NodeId{node}); });
  }
};

const std::vector<NodeInfo> three{info(1), info(2), info(3)};
const std::vector<NodeInfo> three_of_two_cores{info(1), info(2), info(3), info(4, 1), info(5, 2), info(6, 3)};

TEST(MemberRequest, JoinsEnterAJoinInEveryPhase) {
  for (int phases = 0; phases <= 2; ++phases) {
    Cluster cluster(three);
    ASSERT_TRUE(cluster.change({.comes = {{info(4)}}}));
    ASSERT_TRUE(cluster.apply(ClusterState::ready_command(NodeId{4})));
    for (int i = 0; i < phases; ++i) cluster.catch_up();
    ASSERT_TRUE(cluster.change({.comes = {{info(5)}, {info(6)}}}));
    EXPECT_FALSE(cluster.state.change()->asks(NodeId{4}));
    EXPECT_TRUE(cluster.state.change()->asks(NodeId{6}));
    EXPECT_EQ(cluster.state.nodes().size(), 3u);
    cluster.finish();
    EXPECT_EQ(cluster.state.nodes().size(), 6u);
    for (uint32_t node = 4; node <= 6; ++node) EXPECT_GE(cluster.groups_on(node), 10u) << node;
  }
}

TEST(MemberRequest, AJoinEndsOnlyWhenEveryJoinerIsReady) {
  Cluster cluster(three);
  ASSERT_TRUE(cluster.change({.comes = {{info(4)}, {info(5)}}}));
  cluster.catch_up();
  cluster.catch_up();
  cluster.move_groups();
  ASSERT_TRUE(cluster.apply(ClusterState::ready_command(NodeId{5})));
  ASSERT_TRUE(cluster.state.change());
  ASSERT_TRUE(cluster.apply(ClusterState::ready_command(NodeId{4})));
  EXPECT_FALSE(cluster.state.change());
}

TEST(MemberRequest, ACancelledOrDeadJoinerTakesOnlyItsMachineWithIt) {
  for (const Bytes& end : {ClusterState::cancel_command(NodeId{5}), ClusterState::give_up_command(NodeId{5}, false)}) {
    for (int phases = 0; phases <= 2; ++phases) {
      Cluster cluster(three);
      ASSERT_TRUE(cluster.change({.comes = {{info(4)}, {info(5, 4)}, {info(6)}}}));
      for (int i = 0; i < phases; ++i) cluster.catch_up();
      ASSERT_TRUE(cluster.apply(end));
      cluster.finish();
      EXPECT_EQ(cluster.state.removed_nodes(), (std::set{NodeId{4}, NodeId{5}}));
      EXPECT_TRUE(cluster.state.nodes().contains(NodeId{6}));
    }
  }
}

TEST(MemberRequest, TheLastCancelledJoinerTurnsTheChangeBack) {
  Cluster cluster(three);
  ASSERT_TRUE(cluster.change({.comes = {{info(4)}, {info(5)}}}));
  ASSERT_TRUE(cluster.apply(ClusterState::cancel_command(NodeId{4})));
  ASSERT_TRUE(cluster.apply(ClusterState::cancel_command(NodeId{5})));
  EXPECT_EQ(cluster.change({.comes = {{info(6)}}}).error().code, ErrorCode::already_exists);
  cluster.finish();
  EXPECT_EQ(cluster.state.nodes().size(), 3u);
}

TEST(MemberRequest, ShardsMoveToTheReplicasThatTheirKeyspaceGets) {
  Cluster cluster(three);
  const Shard& shard = cluster.state.shards().begin()->second;
  cluster.replicate(1);
  EXPECT_EQ(shard.replicas.size(), 3u);
  cluster.catch_up();
  cluster.catch_up();
  const std::vector<NodeId> single = shard.replicas;
  ASSERT_EQ(single.size(), 1u);
  EXPECT_EQ(shard.former.size(), 2u);
  cluster.replicate(3);
  EXPECT_EQ(shard.replicas, single);
  EXPECT_EQ(cluster.state.moving_shards(), 12u);
  cluster.catch_up();
  cluster.replicate(1);
  EXPECT_EQ(shard.replicas, single);
  EXPECT_FALSE(cluster.state.is_changing()) << "it is taken back";
  cluster.replicate(3);
  ASSERT_TRUE(cluster.change({.comes = {{info(4)}}}));
  cluster.finish();
}

TEST(MemberRequest, AllThatStayOfFiveReplicasCatchUpAlsoWhenAChangeTakesTheMoveOver) {
  Cluster cluster({info(1), info(2), info(3), info(4), info(5)});
  cluster.replicate(5);
  cluster.catch_up();
  cluster.catch_up();
  const auto expect_all_to_catch_up = [&] {
    for (const auto& [id, shard] : cluster.state.shards()) {
      EXPECT_EQ(shard.replicas.size(), 5u);
      EXPECT_EQ(shard.movers().size(), 3u);
      EXPECT_TRUE(same_set(shard.movers(), shard.target));
    }
  };
  cluster.replicate(3);
  expect_all_to_catch_up();
  ASSERT_TRUE(cluster.change({.comes = {{info(6)}}}));
  expect_all_to_catch_up();
  cluster.finish();
}

TEST(MemberRequest, AnAbandonedReplicaIsDroppedAtOnceUnlessItIsTheLast) {
  Cluster cluster(three);
  const Shard& shard = cluster.state.shards().begin()->second;
  const std::vector<NodeId> before = shard.replicas;
  cluster.replicate(1);
  const Epoch epoch = shard.epoch;
  ASSERT_EQ(shard.target, std::vector{before[0]});
  cluster.replicate(1, {before[2]});
  EXPECT_EQ(shard.replicas, (std::vector{before[0], before[1]}));
  EXPECT_EQ(shard.movers(), std::vector{before[0]}) << "the other replica is still compared";
  EXPECT_GT(shard.epoch, epoch);
  cluster.catch_up();
  cluster.catch_up();
  EXPECT_EQ(shard.former, std::vector{before[1]}) << "the abandoned one keeps its rows";
  cluster.replicate(1, {before[0]});
  EXPECT_EQ(shard.replicas, std::vector{before[0]});
}

TEST(MemberRequest, MoreCoresTakeHalfOfTheirMachinesGroups) {
  Cluster cluster(three);
  ASSERT_TRUE(cluster.change({.comes = {{info(4, 1)}, {info(5, 2)}, {info(6, 3)}}}));
  cluster.finish();
  for (uint32_t node = 1; node <= 6; ++node) EXPECT_EQ(cluster.groups_on(node), 12u) << node;
  EXPECT_EQ(count_voters(cluster.state), 3u);
}

TEST(MemberRequest, AMachineIsReplacedByOneWithOtherCores) {
  Cluster fewer(three_of_two_cores), more(three_of_two_cores);
  ASSERT_TRUE(fewer.change({.comes = {{info(7), NodeId{2}}}, .leaves = {NodeId{5}}}));
  ASSERT_TRUE(more.change({.comes = {{info(7), NodeId{2}}, {info(8, 7), NodeId{5}}, {info(9, 7)}}}));
  for (Cluster* cluster : {&fewer, &more}) {
    EXPECT_TRUE(cluster->state.change()->is_dead(NodeId{5}));
    cluster->finish();
    EXPECT_EQ(cluster->state.removed_nodes(), (std::set{NodeId{2}, NodeId{5}}));
  }
}

TEST(MemberRequest, WhatIsRefusedChangesNothing) {
  Cluster cluster(three_of_two_cores);
  const Bytes before = cluster.state.snapshot();
  EXPECT_FALSE(cluster.change({}));
  EXPECT_FALSE(cluster.change({.leaves = {NodeId{1}}})) << "its second node would stay";
  EXPECT_FALSE(cluster.change({.leaves = {NodeId{1}, NodeId{4}}})) << "two machines cannot hold three replicas";
  EXPECT_FALSE(cluster.change({.comes = {{info(7)}, {info(8, 4)}}})) << "n4 is no first node";
  EXPECT_FALSE(cluster.change({.comes = {{info(7)}, {info(7)}}}));
  EXPECT_FALSE(cluster.change({.comes = {{info(7, 1), NodeId{4}}, {info(8, 1), NodeId{4}}}}));
  EXPECT_FALSE(cluster.state.check_assignment({NodeId{1}, NodeId{4}}));
  EXPECT_EQ(cluster.state.snapshot(), before);
}

}  // namespace member_request_test
}  // namespace asterism
