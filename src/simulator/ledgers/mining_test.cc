#include "simulator/ledgers/mining.h"

#include <gtest/gtest.h>

namespace asterism::simulation {
namespace mining_test {

TEST(Mining, OvertakingIsAsLikelyAsBitcoinsPaperSays) {
  EXPECT_NEAR(overtaking_chance(0.1, 0), 1, 1e-7);
  EXPECT_NEAR(overtaking_chance(0.1, 1), 0.2045873, 1e-7);
  EXPECT_NEAR(overtaking_chance(0.1, 5), 0.0009137, 1e-7);
  EXPECT_NEAR(overtaking_chance(0.3, 10), 0.0416605, 1e-7);
  EXPECT_NEAR(overtaking_chance(0.3, 50), 0.0000006, 1e-7);
  EXPECT_EQ(overtaking_chance(0.5, 1'000), 1);
}

}  // namespace mining_test
}  // namespace asterism::simulation
