// The phases of a stretched cluster, where its groups and voters lie, and the judge of its sides.
#include <gtest/gtest.h>

#include <ranges>

#include "engine/cluster/node_sets.h"
#include "engine/cluster/quota.h"
#include "engine/cluster/stretch_judge.h"
#include "engine/cluster/test_commands.h"
#include "engine/cluster/voters.h"

namespace asterism {
namespace stretch_test {

using enum Stretch::Phase;

NodeInfo info(uint32_t id, char datacenter) {
  NodeInfo node;
  node.id = NodeId{id};
  node.name = fmt::format("n{}", id);
  node.place = {.datacenter = std::string(1, datacenter), .rack = "rack1", .is_witness = datacenter == 'w'};
  if (id > 20) node.tokens = {id};
  return node;
}

struct Sides {
  ClusterState state;
  uint64_t index = 0;

  /// A letter for each node: its datacenter, or w for the witness. There are groups with 3 copies, and with 1.
  explicit Sides(const std::string& datacenters, bool stretched = true) {
    state.set_placement([](const std::string&, int64_t, const Ring&) { return std::vector<NodeId>(); });
    std::vector<NodeInfo> founders;
    for (const char datacenter : datacenters) founders.push_back(info(uint32_t(founders.size() + 1), datacenter));
    EXPECT_TRUE(apply(ClusterState::bootstrap_command(founders, 2, stretched)));
    EXPECT_TRUE(apply(ClusterState::raise_level_command(newest_feature_level)));
    state.create_groups("topic/three", 0, 12, 3, ++index);
    state.create_groups("topic/one", 0, 6, 1, ++index);
  }

  Result<Bytes> apply(const Bytes& command) {
    Result<Bytes> outcome = state.apply(++index, command);
    ClusterState copy;
    EXPECT_TRUE(copy.restore(state.snapshot()));
    EXPECT_EQ(copy.stretch(), state.stretch());
    EXPECT_EQ(copy.snapshot(), state.snapshot());
    return outcome;
  }
  Result<Bytes> step(Stretch::Phase phase, const std::string& side = "", const std::vector<NodeId>& down = {}) {
    return apply(
        ClusterState::stretch_command({.phase = phase, .since = state.stretch().since, .side = side, .down = down}));
  }
  void end_moves() {
    std::vector<std::pair<ShardId, Epoch>> moved;
    for (const auto& [id, group] : state.groups().all()) moved.emplace_back(id, group.epoch);
    EXPECT_TRUE(apply(ClusterState::moved_command(moved)));
  }
  std::string places_of(const std::vector<NodeId>& nodes) const {
    std::string places;
    for (const NodeId node : nodes) places += state.node(node)->place.datacenter;
    std::ranges::sort(places);
    return places;
  }
  std::set<std::string> layouts(const std::string& scope = "topic/") const {
    std::set<std::string> found;
    for (const GroupInfo& group : state.groups().all() | std::views::values)
      if (group.scope.starts_with(scope)) found.insert(places_of(group.replicas));
    return found;
  }
  std::set<std::string> leaders(const std::string& scope = "topic/") const {
    std::set<std::string> found;
    for (const GroupInfo& group : state.groups().all() | std::views::values)
      if (group.scope.starts_with(scope)) found.insert(places_of({group.replicas.front()}));
    return found;
  }
  std::string voters() const {
    raft::Configuration now;
    for (const NodeInfo* node : state.all_nodes()) now.learners.push_back(node->id);
    return places_of(wanted_voters(now, state, [](NodeId) { return true; }));
  }
};

using Texts = std::set<std::string>;

TEST(Stretch, EveryGroupHasTwoReplicasOnEachSideAndTheWitnessOnlyVotes) {
  const Sides sides("ababaaw");
  EXPECT_EQ(sides.layouts(), Texts{"aabb"});
  EXPECT_EQ(sides.voters(), "aabbw");
  EXPECT_EQ(sides.state.nodes().size(), 6);
  EXPECT_EQ(sides.state.ring().machines(), 6);
  EXPECT_EQ(sides.state.next_node(), NodeId{8});
}

TEST(Stretch, ARunningClusterIsWholeOnlyWhenItsGroupsHaveMovedAndGoesBackToItsCopies) {
  Sides sides("ababab", false);
  ASSERT_TRUE(sides.step(filling));
  EXPECT_FALSE(sides.step(whole));
  EXPECT_FALSE(sides.step(out, "b")) << "a may lack writes";
  sides.end_moves();
  ASSERT_TRUE(sides.step(whole));
  EXPECT_EQ(sides.layouts(), Texts{"aabb"});
  ASSERT_TRUE(sides.step(off));
  sides.end_moves();
  EXPECT_TRUE(std::ranges::includes(Texts{"aab", "abb"}, sides.layouts("topic/three")));
  EXPECT_TRUE(std::ranges::includes(Texts{"a", "b"}, sides.layouts("topic/one")));
}

TEST(Stretch, NeedsTwoDatacentersOfTwoMachinesAndKeepsThem) {
  EXPECT_FALSE(Sides("aaaa", false).step(filling));
  EXPECT_FALSE(Sides("aaab", false).step(filling));
  EXPECT_FALSE(Sides("aabbcc", false).step(filling));
  Sides sides("aabbb");
  EXPECT_FALSE(sides.apply(add_node_command(info(21, 'c'))));
  EXPECT_FALSE(sides.apply(remove_node_command(NodeId{1})));
  EXPECT_TRUE(sides.apply(remove_node_command(NodeId{5})));
  sides.end_moves();
  EXPECT_EQ(sides.layouts(), Texts{"aabb"});
}

TEST(Stretch, ASideThatWasOutGetsItsOwnReplicasBackAndCannotTakeOverBefore) {
  Sides sides("abababw");
  const std::map<ShardId, GroupInfo> before = sides.state.groups().all();
  ASSERT_TRUE(sides.step(out, "b"));
  EXPECT_EQ(sides.layouts(), Texts{"aa"});
  EXPECT_EQ(sides.voters(), "aaaw");
  for (const auto& [id, group] : sides.state.groups().all()) EXPECT_EQ(sides.places_of(group.away), "bb");
  EXPECT_FALSE(sides.step(out, "a"));

  ASSERT_TRUE(sides.step(out, "b"));
  sides.end_moves();
  EXPECT_EQ(sides.layouts(), Texts{"aaa"});

  ASSERT_TRUE(sides.step(filling));
  EXPECT_FALSE(sides.step(out, "a"));
  EXPECT_EQ(sides.voters(), "aaaw");
  sides.end_moves();
  const NodePlaces& places = sides.state.ring().places();
  for (const auto& [id, group] : sides.state.groups().all())
    EXPECT_TRUE(same_set(nodes_in("b", group.replicas, places), nodes_in("b", before.at(id).replicas, places)));
  ASSERT_TRUE(sides.step(whole));
  EXPECT_EQ(sides.layouts(), Texts{"aabb"});
  EXPECT_TRUE(sides.step(out, "a"));
}

TEST(Stretch, AStepOfAnOutdatedViewIsRefused) {
  Sides sides("abab");
  const Bytes late = ClusterState::stretch_command({.phase = out, .since = sides.state.stretch().since, .side = "a"});
  ASSERT_TRUE(sides.step(out, "b") && sides.step(filling));
  sides.end_moves();
  ASSERT_TRUE(sides.step(whole));
  EXPECT_EQ(sides.apply(late).error().code, ErrorCode::already_exists);
}

TEST(Stretch, ASideReturnsWithoutItsDeadMachine) {
  Sides sides("ababab");
  ASSERT_TRUE(sides.step(out, "b") && sides.step(filling, "", {NodeId{2}}));
  for (const auto& [id, group] : sides.state.groups().all()) {
    EXPECT_EQ(sides.places_of(group.target), "aabb");
    EXPECT_FALSE(group.holds(NodeId{2}));
  }
}

TEST(Stretch, AWitnessStretchesTheClusterAndComesAndLeavesAtOnce) {
  Sides sides("abab", false);
  NodeInfo misplaced = info(5, 'w');
  misplaced.place.datacenter = "a";
  EXPECT_FALSE(sides.apply(add_node_command(misplaced)));
  ASSERT_TRUE(sides.apply(add_node_command(info(5, 'w'))));
  EXPECT_EQ(sides.state.stretch().phase, filling);
  EXPECT_FALSE(sides.state.change());
  EXPECT_FALSE(sides.apply(add_node_command(info(6, 'w'))));
  EXPECT_FALSE(sides.step(off));
  ASSERT_TRUE(sides.apply(add_node_command(info(6, 'w'), NodeId{5})));
  EXPECT_TRUE(sides.state.removed(NodeId{5}));
  ASSERT_TRUE(sides.apply(remove_node_command(NodeId{6})));
  EXPECT_EQ(sides.voters(), "aabb");
}

TEST(Stretch, ARescueOnTheSideThatIsOutFindsItsCopies) {
  Sides sides("ababw");
  ASSERT_TRUE(sides.step(out, "b"));
  ASSERT_TRUE(sides.state.expel(++sides.index, {NodeId{1}, NodeId{3}, NodeId{5}}));
  EXPECT_FALSE(sides.state.stretch().is_on());
  EXPECT_EQ(sides.state.witness(), nullptr);
  EXPECT_EQ(sides.layouts(), Texts{"aabb"});
}

TEST(Homes, TheNarrowestHomeLeadsAlsoAfterItWasOut) {
  Sides sides("ababab");
  ASSERT_TRUE(sides.apply(ClusterState::home_command("", {.datacenter = "b"})));
  ASSERT_TRUE(sides.apply(ClusterState::home_command("topic/one", {.datacenter = "a"})));
  EXPECT_EQ(sides.state.moving(), 0);
  ASSERT_TRUE(sides.step(out, "b"));
  EXPECT_EQ(sides.leaders(), Texts{"a"});
  ASSERT_TRUE(sides.step(filling));
  sides.end_moves();
  sides.state.create_groups("topic/three", 12, 4, 3, ++sides.index);
  EXPECT_EQ(sides.leaders("topic/three"), Texts{"b"});
  EXPECT_EQ(sides.leaders("topic/one"), Texts{"a"});
  EXPECT_FALSE(sides.apply(ClusterState::home_command("", {.datacenter = "c"})));
}

TEST(Homes, WhatIsKeptWhollyAtHomeStaysThereWhenThatSideIsOut) {
  Sides sides("ababab");
  ASSERT_TRUE(sides.apply(ClusterState::home_command("topic/three", {.datacenter = "b", .keeps_all = true})));
  sides.end_moves();
  ASSERT_TRUE(sides.step(out, "b"));
  EXPECT_EQ(sides.layouts("topic/three"), Texts{"bbb"});
  sides.state.drop_groups("topic/three");
  EXPECT_TRUE(sides.state.groups().homes().empty());
}

struct Judged : Sides {
  using Sides::Sides;
  StretchJudge judge{60s};
  Instant now;
  std::vector<NodeId> down;

  /// The first step that is due within the time.
  std::optional<StretchStep> wait(Duration time) {
    for (const Instant until = now + time; now <= until; now = now + 100ms)
      if (auto due = judge.look(state, [this](NodeId node) { return !contains(down, node); }, now)) return due;
    return std::nullopt;
  }
  Stretch::Phase take(Duration time) {
    if (const auto due = wait(time)) EXPECT_TRUE(apply(ClusterState::stretch_command(*due)));
    return state.stretch().phase;
  }
};

TEST(StretchJudge, ADeadMachineOnEachSideOrAShortCutChangesNothing) {
  Judged sides("ababw");
  sides.down = {NodeId{1}, NodeId{2}};
  EXPECT_FALSE(sides.wait(60s));
  for (int cuts = 0; cuts < 5; ++cuts) {
    sides.down = {NodeId{2}, NodeId{4}};
    EXPECT_FALSE(sides.wait(StretchJudge::out_after - 500ms));
    sides.down = {};
    EXPECT_FALSE(sides.wait(200ms));
  }
}

TEST(StretchJudge, ASideGoesOutAndIsWholeNoSoonerThanEveryPermissionHasRunOut) {
  Judged sides("abababw");
  sides.down = {NodeId{2}, NodeId{4}, NodeId{6}};
  EXPECT_EQ(sides.take(StretchJudge::out_after), out);
  EXPECT_EQ(sides.state.stretch().behind, "b");
  sides.end_moves();
  EXPECT_EQ(sides.take(60s), out);
  sides.end_moves();
  EXPECT_EQ(sides.layouts(), Texts{"aaa"});

  sides.down = {};
  EXPECT_EQ(sides.take(StretchJudge::back_after), filling);
  sides.end_moves();
  EXPECT_FALSE(sides.wait(StretchJudge::filling_lasts - 200ms));
  EXPECT_EQ(sides.take(1s), whole);
}

TEST(StretchJudge, TheSideThatIsAheadNeverGoesOut) {
  Judged sides("ababw");
  ASSERT_TRUE(sides.step(out, "b") && sides.step(filling));
  sides.down = {NodeId{1}, NodeId{3}};
  EXPECT_FALSE(sides.wait(60s));
}

}  // namespace stretch_test
}  // namespace asterism
