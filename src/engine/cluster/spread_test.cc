#include "engine/cluster/spread.h"

#include <gtest/gtest.h>

namespace asterism {
namespace spread_test {

constexpr NodeId a1{1}, a1_too{2}, a2{3}, b1{4}, b2{5}, c1{6}, stranger{7};
const NodePlaces places{{a1, {"a", "1"}}, {a1_too, {"a", "1"}}, {a2, {"a", "2"}},
                        {b1, {"b", "1"}}, {b2, {"b", "2"}},     {c1, {"c", "1"}}};
const std::vector<NodeId> everyone{a1, a1_too, a2, b1, b2, c1};

uint64_t by_id(NodeId node) { return node.value; }

TEST(Spread, DatacentersComeBeforeRacksAndRacksBeforeTheRank) {
  std::vector<NodeId> copies;
  while (const NodeId next = least_crowded(everyone, copies, places, by_id)) copies.push_back(next);
  EXPECT_EQ(copies, (std::vector{a1, b1, c1, a2, b2, a1_too}));
}

TEST(Spread, ACopyMovesOnlyWhereLessIsLostWithIt) {
  const std::vector copies{a1, a2, b1};
  const auto move = better_spread(everyone, copies, places, by_id);
  ASSERT_TRUE(move);
  EXPECT_EQ(std::pair(move->from, move->to), std::pair(a2, c1));
  EXPECT_FALSE(better_spread(std::vector{a1_too, b2}, copies, places, by_id));
  EXPECT_FALSE(better_spread(everyone, std::vector{a1, b1, c1}, places, by_id));
  EXPECT_TRUE(keeps_spread({.from = a2, .to = b2}, copies, places));
  EXPECT_FALSE(keeps_spread({.from = a2, .to = a1_too}, copies, places));
  EXPECT_FALSE(keeps_spread({.from = b1, .to = a1_too}, copies, places));
}

TEST(Spread, TheNearestComeFirstAndEqualOnesKeepTheirOrder) {
  std::vector nodes{c1, stranger, a2, b1, a1, a1_too};
  sort_nearest_first(nodes, a1, places);
  EXPECT_EQ(nodes, (std::vector{a1, a1_too, a2, c1, stranger, b1}));
}

}  // namespace spread_test
}  // namespace asterism
