#include "engine/cluster/ring.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "engine/cluster/tokens.h"
#include "engine/runtime/sim/seeded_random.h"

namespace asterism {
namespace ring_test {

Ring three_nodes() {
  Ring ring;
  auto tokens = even_tokens(3, 16);
  for (uint32_t i = 0; i < 3; ++i) ring.add(NodeId{i + 1}, {"dc1", "rack" + std::to_string(i)}, tokens[i]);
  return ring;
}

/// Up to three datacenters with up to four racks. A machine has up to so many nodes.
Ring random_ring(Random& random, uint64_t cores_most) {
  Ring ring;
  uint32_t id = 0;
  const uint64_t datacenters = random.between(1, 3), racks = random.between(1, 4);
  for (uint64_t machines = random.between(1, 12); machines > 0; --machines) {
    NodePlace place{fmt::format("dc{}", random.below(datacenters)), fmt::format("rack{}", random.below(racks))};
    const NodeId first{id + 1};
    for (uint64_t cores = random.between(1, cores_most); cores > 0; --cores) {
      ring.add(NodeId{++id}, place, {static_cast<int64_t>(random.next()), static_cast<int64_t>(random.next())});
      place.machine = first;
    }
  }
  return ring;
}

/// NetworkTopologyStrategy as Cassandra describes it, walking the whole ring. Stored logs depend on the order too.
std::vector<NodeId> walk_by_rack(const Ring& ring, int64_t token, const std::map<std::string, size_t>& count) {
  std::map<std::string, std::set<std::string>> racks_left;
  for (const auto& [node, place] : ring.places()) racks_left[place.datacenter].insert(place.rack);
  std::vector<std::pair<int64_t, NodeId>> tokens(ring.tokens().begin(), ring.tokens().end());
  std::ranges::rotate(tokens, std::ranges::lower_bound(tokens, std::pair(token, NodeId())));
  std::map<std::string, size_t> missing = count;
  std::map<std::string, std::vector<NodeId>> skipped;
  std::set<NodeId> seen;
  std::vector<NodeId> chosen;
  for (const auto& [each, node] : tokens) {
    const NodePlace& place = ring.places().at(node);
    if (!seen.insert(ring.machine_of(node)).second) continue;
    std::vector<NodeId>& waiting = skipped[place.datacenter];
    std::set<std::string>& left = racks_left[place.datacenter];
    std::vector<NodeId> taken;
    (left.empty() || left.erase(place.rack) > 0 ? taken : waiting).push_back(node);
    if (left.empty()) std::ranges::copy(std::exchange(waiting, {}), std::back_inserter(taken));
    taken.resize(std::min(taken.size(), missing[place.datacenter]));
    missing[place.datacenter] -= taken.size();
    std::ranges::copy(taken, std::back_inserter(chosen));
  }
  return chosen;
}

TEST(Ring, NoStrategyPutsTwoReplicasOnOneMachine) {
  sim::SeededRandom random(1);
  for (int round = 0; round < 2000; ++round) {
    Ring ring = random_ring(random, round % 2 == 0 ? 1 : 4);
    if (ring.places().size() > 1 && random.chance(0.3)) ring.remove(ring.places().rbegin()->first);
    const auto token = static_cast<int64_t>(random.next());
    const size_t factor = random.between(1, 5);
    const std::map<std::string, size_t> count{{"dc0", factor}, {"dc1", random.below(4)}, {"nowhere", 2}};
    ASSERT_EQ(ring.place_by_rack(token, count), walk_by_rack(ring, token, count)) << round;
    std::set<NodeId> machines;
    for (const NodeId node : ring.place_simple(token, factor))
      ASSERT_TRUE(machines.insert(ring.machine_of(node)).second);
    ASSERT_EQ(machines.size(), std::min(factor, ring.machines()));
  }
}

TEST(Ring, RangesCoverEveryTokenOnce) {
  Ring ring = three_nodes();
  for (int64_t token : {INT64_MIN + 1, int64_t{-1}, int64_t{0}, int64_t{12345}, INT64_MAX}) {
    int holders = 0;
    for (auto range : ring.ranges()) holders += range.contains(token);
    EXPECT_EQ(holders, 1) << token;
  }
}

TEST(Ring, SimplePlacementWalksToDistinctNodes) {
  Ring ring = three_nodes();
  const auto first = ring.tokens().begin()->first;
  EXPECT_EQ(ring.place_simple(first, 2), (std::vector{NodeId{1}, NodeId{2}}));
  EXPECT_EQ(ring.place_simple(first + 1, 3), (std::vector{NodeId{2}, NodeId{3}, NodeId{1}}));
  EXPECT_EQ(ring.place_simple(0, 5).size(), 3u);
}

TEST(Ring, RackAwarePlacementUsesEveryRackBeforeRepeatingOne) {
  Ring ring;
  auto tokens = even_tokens(6, 8);
  for (uint32_t i = 0; i < 6; ++i) ring.add(NodeId{i + 1}, {"dc1", i < 4 ? "a" : i == 4 ? "b" : "c"}, tokens[i]);
  for (auto range : ring.ranges()) {
    std::set<std::string> racks;
    auto replicas = ring.place_by_rack(range.to, {{"dc1", 3}});
    ASSERT_EQ(replicas.size(), 3u);
    for (NodeId node : replicas) racks.insert(node.value <= 4 ? "a" : node.value == 5 ? "b" : "c");
    EXPECT_EQ(racks.size(), 3u);
    EXPECT_EQ(ring.place_by_rack(range.to, {{"dc1", 5}}).size(), 5u);
  }
  EXPECT_TRUE(ring.place_by_rack(0, {{"elsewhere", 3}}).empty());
}

}  // namespace ring_test
}  // namespace asterism
