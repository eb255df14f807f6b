#include "services/ledgers/ethereum/mining/work.h"

#include <gtest/gtest.h>

#include <cmath>
#include <random>

namespace asterism::ledgers::mining {
namespace work_test {

TEST(Work, FindsANonceThatDoes) {
  BlockHeader header{.difficulty = 100, .number = 7, .base_fee = 1, .withdrawals_root = Hash{}};
  EXPECT_FALSE(search(header, 0));
  size_t blocks = 0;
  for (uint64_t number = 0; number < 50; ++number) {
    header.number = number;
    while (!search(header, 10)) {
    }
    blocks += has_work(hash_of(header), header.difficulty);
  }
  EXPECT_EQ(blocks, 50);
  EXPECT_FALSE(has_work(hash_of(header), 0));
  EXPECT_FALSE(has_work(hash_of(header), ~uint256{}));
}

TEST(Work, GoesOnWhereItEnded) {
  BlockHeader header{.difficulty = ~uint256{} >> 1};
  EXPECT_FALSE(search(header, 300));
  EXPECT_EQ(load_big_endian<uint64_t>(header.nonce.view().data()), 300);
}

/// Whatever miners there are, blocks come at the same pace in the end.
TEST(Work, DifficultyFollowsTheMiners) {
  std::mt19937_64 random(1);
  uint256 difficulty = first_difficulty;
  for (const double hashes_per_s : {2'000.0, 60'000.0, 6'000.0}) {
    double now_s = 0, begun_s = 0;
    uint64_t latest_s = 0;
    constexpr int settling = 500, measured = 5'000;
    for (int i = 0; i < settling + measured; ++i) {
      if (i == settling) begun_s = now_s;
      std::exponential_distribution<double> wait(hashes_per_s / static_cast<double>(difficulty.saturated()));
      now_s += wait(random);
      const auto time_s = std::max(static_cast<uint64_t>(now_s), latest_s + 1);
      difficulty = next_difficulty(difficulty, latest_s, time_s);
      latest_s = time_s;
    }
    const double mean_s = (now_s - begun_s) / measured;
    EXPECT_NEAR(mean_s, block_interval_s, 1) << hashes_per_s;
  }
}

TEST(Work, DifficultyHasAnEnd) {
  uint256 difficulty = first_difficulty;
  for (int i = 0; i < 100; ++i) difficulty = next_difficulty(difficulty, 0, 1'000'000);
  EXPECT_EQ(difficulty, uint256{least_difficulty});
}

}  // namespace work_test
}  // namespace asterism::ledgers::mining
