#include "engine/runtime/sim/growing_history.h"

#include <gtest/gtest.h>

namespace asterism::sim {
namespace growing_history_test {

GrowingOperation add(int64_t value, int64_t start, int64_t end = Instant::never().ns) {
  return {.key = "k", .added = value, .start = {start}, .end = {end}};
}
GrowingOperation sees(std::vector<int64_t> values, int64_t start, int64_t end) {
  return {.key = "k", .read = std::move(values), .start = {start}, .end = {end}};
}

TEST(GrowingHistory, ConcurrentAndUnansweredAdditionsComeInAnyOrder) {
  EXPECT_FALSE(find_list_violation({add(1, 0, 5), add(2, 1, 4), sees({}, 2, 3), sees({2}, 2, 3), sees({2, 1}, 6, 7)}));
  EXPECT_FALSE(find_list_violation({add(1, 0), add(2, 1, 2), sees({2}, 3, 4), sees({2, 1}, 5, 6)}));
}

TEST(GrowingHistory, NothingIsLostInventedOrDoubled) {
  EXPECT_TRUE(find_counter_violation({add(1, 0, 1), sees({}, 2, 3)}));
  EXPECT_TRUE(find_counter_violation({add(1, 0), sees({1}, 1, 2), sees({}, 3, 4)}));
  EXPECT_TRUE(find_counter_violation({sees({1}, 0, 1)}));
  EXPECT_TRUE(find_counter_violation({add(1, 2, 3), sees({1}, 0, 1)}));
  EXPECT_TRUE(find_counter_violation({add(1, 0), add(4, 0), sees(increments_in(6), 1, 2)}));
  EXPECT_FALSE(find_counter_violation({add(1, 0), add(4, 0), sees(increments_in(5), 1, 2)}));
}

TEST(GrowingHistory, OnlyListsHaveAnOrder) {
  const std::vector<std::vector<GrowingOperation>> histories = {
      {add(1, 0), add(2, 0), sees({1}, 1, 2), sees({2}, 1, 2)},
      {add(1, 0, 1), add(2, 2, 3), sees({2, 1}, 4, 5)},
      {add(1, 1, 2), add(2, 3, 4), sees({2}, 0, 5)}};
  for (const auto& history : histories) {
    EXPECT_FALSE(find_counter_violation(history));
    EXPECT_TRUE(find_list_violation(history));
  }
}

}  // namespace growing_history_test
}  // namespace asterism::sim
