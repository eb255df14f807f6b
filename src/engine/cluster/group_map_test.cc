#include "engine/cluster/group_map.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

#include "engine/cluster/heavy_groups.h"

namespace asterism {
namespace group_map_test {

GroupMap::Members members(std::initializer_list<uint32_t> ids, uint32_t racks = 1) {
  GroupMap::Members nodes;
  for (uint32_t id : ids) nodes[NodeId{id}] = {"dc1", fmt::format("rack{}", id % racks)};
  return nodes;
}

void create(GroupMap& map, uint64_t groups, const GroupMap::Members& nodes, uint32_t copies = 3,
            const std::vector<NodeId>& down = {}) {
  std::vector<GroupInfo> made;
  for (uint64_t i = 1; i <= groups; ++i) {
    GroupInfo& group = made.emplace_back();
    group.id = ShardId{i};
    group.scope = "topic/a";
    group.copies = copies;
  }
  map.create(std::move(made), nodes, {}, down);
}

std::map<NodeId, size_t> count(const GroupMap& map, bool first = false) {
  std::map<NodeId, size_t> held;
  for (const auto& [id, group] : map.all())
    for (NodeId node : group.wanted()) {
      ++held[node];
      if (first) break;
    }
  return held;
}

/// Every leader says that its group has moved.
void move_all(GroupMap& map) {
  const auto groups = map.all();
  for (const auto& [id, group] : groups) map.moved(id, group.epoch);
  EXPECT_EQ(map.moving(), 0u);
}

const HeavyGroups two_heavy_groups("heavy/", 2);

TEST(GroupMap, ANewcomerTakesAHeavyGroupOnlyFromANodeWithTwoMore) {
  const auto moved_heavy = [](uint32_t heavy, MemberRules rules) {
    std::vector<GroupInfo> groups(8);
    for (uint32_t i = 0; i < groups.size(); ++i) {
      groups[i].id = ShardId{i + 1};
      groups[i].scope = "heavy/";
      groups[i].number = i < heavy ? i : 100 + i;
      groups[i].copies = 3;
    }
    GroupMap map;
    map.create(std::move(groups), members({1, 2, 3}));
    map.aim(members({1, 2, 3, 4}), {NodeId{4}}, rules);
    EXPECT_EQ(count(map).at(NodeId{4}), 6u);
    return std::ranges::count_if(map.all(), [](const auto& it) { return is_heavy(it.second) && it.second.moving(); });
  };
  EXPECT_EQ(moved_heavy(1, {}), 0);
  EXPECT_EQ(moved_heavy(2, {}), 1);
  EXPECT_EQ(moved_heavy(1, {.spares_heavy_groups = false}), 1);
}

TEST(GroupMap, RaisedCopiesAreAddedNowOrAsMachinesJoin) {
  GroupMap map;
  create(map, 4, members({1, 2}), 1);
  const auto before = map.all();
  map.raise_copies({"topic/b"}, 3, members({1, 2}));
  EXPECT_EQ(map.moving(), 0u);
  map.raise_copies({"topic/a"}, 3, members({1, 2}));
  move_all(map);
  for (const auto& [id, group] : map.all()) {
    EXPECT_EQ(group.replicas.size(), 2u);
    EXPECT_EQ(group.replicas.front(), before.at(id).replicas.front());
  }
  map.raise_copies({"topic/a"}, 1, members({1, 2}));
  map.aim(members({1, 2, 3}), {NodeId{3}});
  move_all(map);
  for (const auto& [id, group] : map.all()) EXPECT_EQ(group.replicas.size(), 3u);
}

TEST(GroupMap, SpreadsReplicasAndLeadersEvenly) {
  GroupMap map;
  create(map, 100, members({1, 2, 3, 4, 5}));
  for (const auto& [node, held] : count(map)) EXPECT_EQ(held, 60u) << node.value;
  for (const auto& [node, led] : count(map, true)) EXPECT_EQ(led, 20u) << node.value;
}

TEST(GroupMap, GivesNewGroupsAMajorityThatIsUp) {
  const std::vector down{NodeId{2}, NodeId{5}};
  for (uint32_t copies = 1; copies <= 5; ++copies) {
    GroupMap map;
    create(map, 60, members({1, 2, 3, 4, 5}), copies, down);
    for (const auto& [id, group] : map.all()) {
      EXPECT_EQ(std::set(group.replicas.begin(), group.replicas.end()).size(), copies);
      const uint32_t on_down = group.has_replica(down[0]) + group.has_replica(down[1]);
      EXPECT_LT(2 * on_down, copies);
    }
  }
}

TEST(GroupMap, KeepsAMinorityInARackThatIsDown) {
  GroupMap map;
  create(map, 60, members({1, 2, 3, 4, 5, 6}, 3), 3, {NodeId{3}, NodeId{6}});
  EXPECT_EQ(count(map).size(), 6u);
  for (const auto& [node, held] : count(map)) EXPECT_EQ(held, 30u) << node.value;
}

TEST(GroupMap, UsesDistinctRacksWhereThereAreEnough) {
  GroupMap map;
  const auto nodes = members({1, 2, 3, 4, 5, 6}, 3);
  create(map, 50, nodes);
  for (const auto& [id, group] : map.all()) {
    std::set<std::string> racks;
    for (NodeId node : group.replicas) racks.insert(nodes.at(node).rack);
    EXPECT_EQ(racks.size(), 3u);
  }
}

TEST(GroupMap, NewcomersGetTheirShareAndWhoLeavesKeepsNothing) {
  GroupMap map;
  create(map, 80, members({1, 2, 3}));
  map.aim(members({1, 2, 3, 4}), {NodeId{4}});
  EXPECT_EQ(map.moving(), 60u);
  move_all(map);
  for (const auto& [node, held] : count(map)) EXPECT_EQ(held, 60u) << node.value;
  map.aim(members({1, 3, 4}), {});
  move_all(map);
  for (const auto& [id, group] : map.all())
    EXPECT_EQ(std::set(group.replicas.begin(), group.replicas.end()).size(), 3u);
  EXPECT_FALSE(count(map).contains(NodeId{2}));
  // With fewer members than copies there are fewer replicas, until somebody comes.
  map.aim(members({1, 3}), {});
  move_all(map);
  EXPECT_EQ(map.all().begin()->second.replicas.size(), 2u);
  map.aim(members({1, 3, 5}), {NodeId{5}});
  move_all(map);
  EXPECT_EQ(map.all().begin()->second.replicas.size(), 3u);
}

TEST(GroupMap, ANewcomerTakesItsShareOfEachScope) {
  GroupMap map;
  for (uint64_t scope = 0; scope < 4; ++scope) {
    std::vector<GroupInfo> made(4);
    for (uint64_t i = 0; i < made.size(); ++i) {
      made[i].id = ShardId{4 * scope + i + 1};
      made[i].scope = fmt::format("topic/{}", scope);
    }
    map.create(std::move(made), members({1, 2, 3}));
  }
  map.aim(members({1, 2, 3, 4}), {NodeId{4}});
  std::map<std::string, size_t> moving;
  for (const auto& [id, group] : map.all()) moving[group.scope] += group.moving();
  for (const auto& [scope, groups] : moving) EXPECT_EQ(groups, 1u) << scope;
}

void expect_spread(const GroupMap& map, const GroupMap::Members& nodes) {
  std::set<std::string> all;
  for (const auto& [node, place] : nodes) all.insert(place.datacenter);
  for (const auto& [id, group] : map.all()) {
    std::set<std::string> used;
    for (NodeId node : group.replicas) used.insert(nodes.at(node).datacenter);
    ASSERT_EQ(used.size(), std::min<size_t>(all.size(), 3))
        << "group " << id.value << " of " << nodes.size() << " nodes";
  }
}

TEST(GroupMap, LeadersStayEvenWhileMembersComeAndGo) {
  for (uint64_t groups = 12; groups <= 100; ++groups) {
    GroupMap map;
    create(map, groups, members({1, 2, 3}));
    const auto change_to = [&](const GroupMap::Members& nodes, uint32_t newcomer) {
      map.aim(nodes, {NodeId{newcomer}});
      move_all(map);
      auto led = count(map, true);
      for (const auto& [node, place] : nodes)
        EXPECT_NEAR(led[node], groups / double(nodes.size()), 2) << groups << " groups, " << nodes.size() << " nodes";
    };
    change_to(members({1, 2, 3, 4}), 4);
    change_to(members({1, 2, 3, 4, 5}), 5);
    change_to(members({1, 3, 4, 5}), 0);
  }
}

TEST(GroupMap, GroupsStaySpreadOverDatacentersWhileMembersComeAndGo) {
  for (uint32_t seed = 0; seed < 50; ++seed) {
    std::mt19937 random(seed);
    GroupMap::Members nodes = members({1, 2, 3}, 3);
    GroupMap map;
    create(map, 30, nodes);
    for (uint32_t id = 4; id < 30; ++id) {
      const bool leaves = nodes.size() > 3 && random() % 3 == 0;
      if (leaves)
        nodes.erase(std::next(nodes.begin(), static_cast<ptrdiff_t>(random() % nodes.size())));
      else
        nodes[NodeId{id}] = {fmt::format("dc{}", random() % 4), fmt::format("rack{}", random() % 2)};
      map.aim(nodes, leaves ? std::vector<NodeId>() : std::vector{NodeId{id}});
      move_all(map);
      ASSERT_NO_FATAL_FAILURE(expect_spread(map, nodes)) << "seed " << seed;
    }
  }
}

TEST(GroupMap, GroupsThatWerePlacedByRacksAloneAreSpreadAfterwards) {
  GroupMap::Members nodes;
  for (uint32_t id = 1; id <= 6; ++id)
    nodes[NodeId{id}] = {fmt::format("dc{}", (id + 1) / 2), fmt::format("rack{}", id)};
  std::vector<GroupInfo> made(1);
  made[0].copies = 3;
  GroupMap map;
  map.create(std::move(made), nodes, {.spreads_groups = false});
  EXPECT_EQ(map.all().begin()->second.replicas, (std::vector{NodeId{1}, NodeId{2}, NodeId{3}}));
  map.spread(nodes);
  move_all(map);
  expect_spread(map, nodes);
  map.spread(nodes);
  EXPECT_EQ(map.moving(), 0u);
}

TEST(GroupMap, AMoveThatIsGivenUpGoesBack) {
  GroupMap map;
  create(map, 1, members({1, 2, 3}));
  const auto before = map.all().begin()->second;
  map.aim(members({1, 2, 4}), {NodeId{4}});
  const Epoch moving = map.find(before.id)->epoch;
  map.aim(members({1, 2, 3}), {});
  EXPECT_EQ(map.find(before.id)->wanted(), before.replicas);
  EXPECT_TRUE(map.find(before.id)->moving());
  map.moved(before.id, moving);  // too late
  EXPECT_TRUE(map.find(before.id)->moving());
  move_all(map);
  EXPECT_EQ(map.find(before.id)->replicas, before.replicas);
}

TEST(GroupMap, AReassignedGroupMovesAgainOnlyWhenOneOfItsNodesLeaves) {
  GroupMap map;
  create(map, 6, members({1, 2, 3}, 2));
  const std::vector chosen{NodeId{3}, NodeId{1}};  // in one rack
  for (uint64_t i = 1; i <= 6; ++i) map.reassign(ShardId{i}, chosen);
  move_all(map);
  map.spread(members({1, 2, 3}, 2));
  map.aim(members({1, 2, 3, 4}, 2), {NodeId{4}});
  EXPECT_EQ(map.moving(), 0u);
  EXPECT_EQ(map.find(ShardId{1})->replicas, chosen);
  map.aim(members({2, 3}, 2), {});
  EXPECT_EQ(map.find(ShardId{1})->target, (std::vector{NodeId{3}, NodeId{2}}));
}

TEST(GroupMap, ACancelledReassignmentMovesBack) {
  for (const bool by_change_of_members : {false, true}) {
    GroupMap map;
    create(map, 1, members({1, 2, 3}), 2);
    const GroupInfo& group = *map.find(ShardId{1});
    const std::vector<NodeId> before = group.replicas;
    map.reassign(group.id, {NodeId{3}});
    const Epoch cancelled = group.epoch;
    if (by_change_of_members)
      map.aim(members({1, 2, 3, 4}), {});
    else
      map.reassign(group.id, {});
    map.moved(group.id, cancelled);
    EXPECT_EQ(group.target, before);
    move_all(map);
    EXPECT_EQ(group.copies, 2u);
    EXPECT_FALSE(group.assigned);
  }
}

}  // namespace group_map_test
}  // namespace asterism
