#include "services/streams/types/numeric.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism::streams {
namespace {

Numeric number_of(std::string_view text) { return Numeric::parse(text).value(); }

/// Of 1 to 45 digits, so that the 64-bit, 128-bit and GMP paths meet.
Numeric random_numeric(std::mt19937_64& random) {
  std::string digits(1 + random() % 45, '0');
  for (char& digit : digits) digit = static_cast<char>('0' + random() % 10);
  const auto scale = static_cast<int>(random() % 25);
  return Numeric::from_digits(random() % 2 == 0, digits, -scale, scale);
}

TEST(Numeric, EqualityMeansPrintingAlike) {
  EXPECT_EQ(Numeric(), number_of("-0"));
  EXPECT_NE(number_of("1.0"), number_of("1.00"));
  EXPECT_TRUE(compare(number_of("1.0"), number_of("1.00")) == 0);
  EXPECT_EQ(Numeric::nan(), Numeric::nan());
  EXPECT_NE(Numeric::nan(), Numeric());
  EXPECT_TRUE(compare(Numeric::nan(), number_of("1e999")) > 0);
}

TEST(Numeric, CrossesTheLimitsOfItsSmallForm) {
  EXPECT_EQ((-Numeric(INT64_MIN)).to_string(), "9223372036854775808");
  EXPECT_EQ((Numeric(INT64_MAX) + Numeric(1) - Numeric(1)).heap_bytes(), 0U);
  EXPECT_EQ(Numeric::from_int128(-(Int128{1} << 100) - 1, 2).to_string(), "-12676506002282294014967032053.77");
  EXPECT_EQ(number_of("9223372036854775807.4").to_int64(), INT64_MAX);
  EXPECT_EQ(number_of("9223372036854775807.5").to_int64(), std::nullopt);
}

TEST(Numeric, DivisionHasTheScaleOfPostgreSql) {
  const struct {
    std::string_view dividend, divisor, quotient;
  } cases[] = {
      {"1", "3", "0.33333333333333333333"},   {"10", "4", "2.5000000000000000"},
      {"-2", "3", "-0.66666666666666666667"}, {"100000", "3", "33333.333333333333"},
      {"0", "7", "0.00000000000000000000"},   {"1e20", "3", "33333333333333333333"},
  };
  for (const auto& each : cases)
    EXPECT_EQ(divide(number_of(each.dividend), number_of(each.divisor))->to_string(), each.quotient);
  EXPECT_EQ(divide(Numeric(1), Numeric()).error().state, sqlstate::division_by_zero);
  EXPECT_EQ(square_root(Numeric(2))->to_string(), "1.414213562373095");
}

TEST(Numeric, DigitsAreLimited) {
  const Numeric largest = number_of(std::string(numeric_digits_max, '9'));
  EXPECT_TRUE(largest.checked());
  EXPECT_EQ((largest + Numeric(1)).checked().error().state, sqlstate::numeric_value_out_of_range);
  for (const std::string_view text : {"1e1000", "1e-1001", "1e99999999999999999999"})
    EXPECT_FALSE(Numeric::parse(text));
  EXPECT_EQ((number_of("1e-600") * number_of("1e-600")).checked()->scale(), numeric_digits_max);
}

TEST(Numeric, ArithmeticIsExact) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 3000; ++i) {
    const Numeric left = random_numeric(random);
    const Numeric right = random_numeric(random);
    SCOPED_TRACE(left.to_string() + " and " + right.to_string());
    ASSERT_EQ(number_of(left.to_string()), left);
    ASSERT_TRUE(compare(left + right - right, left) == 0);
    ASSERT_EQ(compare(left, right) < 0, (left - right).sign() < 0);
    ASSERT_EQ((left * left).root(left.scale()), left.abs());
    ASSERT_TRUE(compare(left.rounded(2, Rounding::floor), left) <= 0);
    ASSERT_TRUE(compare(left.rounded(-2, Rounding::ceiling), left) >= 0);
    if (right.sign() != 0) ASSERT_EQ((left * right).quotient(right, left.scale()), left);
  }
}

}  // namespace
}  // namespace asterism::streams
