#include "engine/cluster/clock_watch.h"

#include <gtest/gtest.h>

namespace asterism {
namespace clock_watch_test {

std::optional<int64_t> agreed_s(std::vector<int64_t> clocks_s, size_t majority) {
  std::vector<WallTime> clocks;
  for (const int64_t seconds : clocks_s) clocks.push_back({seconds * 1'000'000});
  return majority_time(clocks, majority, 30s).transform([](WallTime time) { return time.us / 1'000'000; });
}

TEST(MajorityTime, IsThatOfTheClosestMajority) {
  EXPECT_EQ(agreed_s({7}, 1), 7);
  EXPECT_EQ(agreed_s({100, 9000, 101}, 2), 100);
  EXPECT_EQ(agreed_s({100, -9000, 101}, 2), 100);
  EXPECT_EQ(agreed_s({75, 100, 101}, 2), 100);
  EXPECT_EQ(agreed_s({9000, 9000, 100, 110, 130}, 3), 110);
}

TEST(MajorityTime, IsUnknownIfTooFewAnswerOrAgree) {
  EXPECT_EQ(agreed_s({100}, 2), std::nullopt);
  EXPECT_EQ(agreed_s({100, 131}, 2), std::nullopt);
  EXPECT_EQ(agreed_s({100, 100, 9000, 9000}, 3), std::nullopt);
}

}  // namespace clock_watch_test
}  // namespace asterism
