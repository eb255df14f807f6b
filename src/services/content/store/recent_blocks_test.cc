#include "services/content/store/recent_blocks.h"

#include <gtest/gtest.h>

namespace asterism::content::recent_blocks_test {

TEST(RecentBlocksTest, KeepsTwoGenerationsAndNoLargeBlock) {
  const auto hash_of = [](char letter) { return Multihash{.digest = Bytes(1, letter)}; };
  RecentBlocks recent;
  for (char letter = 'a'; letter <= 'i'; ++letter)
    recent.keep(hash_of(letter), Bytes(RecentBlocks::block_bytes_max, letter));
  recent.keep(hash_of('j'), Bytes(RecentBlocks::block_bytes_max + 1, 'j'));
  std::string kept;
  for (char letter = 'a'; letter <= 'j'; ++letter)
    if (const Bytes* bytes = recent.find(hash_of(letter))) kept += bytes->front();
  EXPECT_EQ(kept, "efghi");
}

}  // namespace asterism::content::recent_blocks_test
