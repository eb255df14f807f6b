#include "services/ledgers/bitcoin/work.h"

#include <gtest/gtest.h>

namespace asterism::bitcoin {
namespace work_test {

TEST(BitcoinWork, BitsAreAShortFloatingPointNumber) {
  EXPECT_EQ(parse_target(0x1d00ffff), uint256(0xffff) << 208);
  EXPECT_EQ(parse_target(0x01120000), uint256(0x12));
  EXPECT_EQ(parse_target(0x2100ffff), uint256(0xffff) << 240);
  EXPECT_EQ(parse_target(0x2200ffff), std::nullopt);  // too large
  EXPECT_EQ(parse_target(0x04923456), std::nullopt);  // negative
  EXPECT_EQ(parse_target(0x01003456), std::nullopt);  // zero
  EXPECT_EQ(parse_target(0xff123456), std::nullopt);
}

TEST(BitcoinWork, IsHowManyIdsOneTriesOnAverage) {
  EXPECT_EQ(work(0x1d00ffff), uint256(0x100010001));  // of the main chain's first block
  EXPECT_EQ(work(0x207fffff), uint256(2));
  EXPECT_EQ(work(0), uint256());
}

}  // namespace work_test
}  // namespace asterism::bitcoin
