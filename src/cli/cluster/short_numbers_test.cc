#include "cli/cluster/short_numbers.h"

#include <gtest/gtest.h>

namespace asterism::short_numbers_test {

TEST(ShortNumbers, RoundingUpTakesTheNextUnit) {
  EXPECT_EQ(short_amount(9.94), "9.9");
  EXPECT_EQ(short_amount(9.96), "10");
  EXPECT_EQ(short_amount(999.6), "1.0k");
  EXPECT_EQ(short_bytes(1000), "1.0K");
  EXPECT_EQ(short_milliseconds(9.996), "10");
}

TEST(ShortNumbers, FitIntoFourColumns) {
  for (double value = 0.001; value < 1e20; value *= 1.07)
    for (const auto text_of : {short_amount, short_bytes, short_milliseconds})
      EXPECT_LE(text_of(value).size(), 4U) << value;
}

}  // namespace asterism::short_numbers_test
