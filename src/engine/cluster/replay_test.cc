// Entries that releases below the floor have stored keep their outcomes.
#include "engine/cluster/replay.h"

#include <gtest/gtest.h>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/metadata.pb.h"
#include "engine/cluster/test_commands.h"

namespace asterism {
namespace cluster_replay_test {

NodeInfo info(uint32_t id) {
  NodeInfo node;
  node.id = NodeId{id};
  node.name = fmt::format("n{}", id);
  node.tokens = {id};
  return node;
}

/// Three founders without tokens, as those releases wrote them, and the scope "a".
struct OldCluster {
  ClusterState state;
  size_t factor = 3;

  explicit OldCluster(FeatureLevel level) {
    state.set_placement(
        [this](const std::string&, int64_t token, const Ring& ring) { return ring.place_simple(token, factor); });
    meta::ClusterCommand command;
    command.mutable_bootstrap()->set_tokens_per_node(4);
    for (uint32_t id = 1; id <= 3; ++id) {
      meta::Node& founder = *command.mutable_bootstrap()->add_nodes();
      founder.set_id(id);
      founder.set_name(info(id).name);
    }
    EXPECT_TRUE(state.apply(1, command.SerializeAsString()));
    EXPECT_TRUE(state.apply(2, ClusterState::raise_level_command(level)));
    state.create_shards("a");
  }

  Result<Bytes> add_one(uint32_t id) {
    meta::ClusterCommand command;
    meta::Node& node = *command.mutable_add_node()->mutable_node();
    node.set_id(id);
    node.set_name(info(id).name);
    node.add_tokens(id);
    return state.apply(3, command.SerializeAsString());
  }
};

TEST(ClusterReplay, ACommandThatWasRefusedAtItsLevelChangesNothing) {
  OldCluster cluster(1);
  const Bytes before = cluster.state.snapshot();
  for (const Bytes& command : {ClusterState::set_command("balancer", "off"),
                               ClusterState::move_tokens_command(NodeId{1}, {1}, {2}), add_node_command(info(4))})
    EXPECT_EQ(cluster.state.apply(3, command).error().code, ErrorCode::unsupported);
  EXPECT_EQ(cluster.state.snapshot(), before);
  ASSERT_TRUE(cluster.state.apply(4, ClusterState::raise_level_command(17)));
  EXPECT_TRUE(cluster.state.apply(5, ClusterState::set_command("balancer", "off")));
  EXPECT_EQ(cluster.state.apply(6, ClusterState::set_command("step_aside", "off")).error().message,
            "this needs feature level 18, and the cluster is at 17 until every node supports more");
}

TEST(ClusterReplay, JoinsDidNotShareAChangeBeforeMachines) {
  OldCluster before(15), since(16);
  ASSERT_TRUE(before.add_one(4) && since.add_one(4));
  EXPECT_EQ(before.add_one(5).error().code, ErrorCode::already_exists);
  EXPECT_TRUE(since.add_one(5));
}

TEST(ClusterReplay, TheRemovalsOfOneNodeAreChangesOfMembers) {
  for (const bool dead : {false, true}) {
    OldCluster old(floor_feature_level), today(floor_feature_level);
    meta::ClusterCommand command;
    dead ? command.set_remove_dead(2) : command.set_remove_node(2);
    for (OldCluster* cluster : {&old, &today}) cluster->state.drop_shards("a");
    ASSERT_TRUE(old.state.apply(3, command.SerializeAsString()));
    ASSERT_TRUE(today.state.apply(3, remove_node_command(NodeId{2}, dead)));
    EXPECT_EQ(old.state.snapshot(), today.state.snapshot());
  }
}

TEST(ClusterReplay, AReplicationHeldAtOnceBeforeShardsMovedToIt) {
  OldCluster cluster(16);
  for (const size_t factor : {1, 3}) {
    cluster.factor = factor;
    cluster.state.replace_shards("a");
    EXPECT_EQ(cluster.state.shards().begin()->second.replicas.size(), factor);
    EXPECT_FALSE(cluster.state.is_changing());
  }
}

}  // namespace cluster_replay_test
}  // namespace asterism
