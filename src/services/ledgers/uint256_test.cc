#include "services/ledgers/uint256.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism::ledgers {
namespace uint256_test {

/// Numbers of every length, with runs of ones and zeros, where carries and estimates go wrong.
uint256 any_number(std::mt19937_64& random) {
  uint256 value;
  for (uint64_t& limb : value.limbs) {
    const uint64_t kind = random() % 4;
    limb = kind == 0 ? 0 : kind == 1 ? ~uint64_t{0} : kind == 2 ? random() : uint64_t{1} << (random() % 64);
  }
  return value >> random() % 256;
}

TEST(Uint256, DivisionIsTheInverseOfMultiplication) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 200'000; ++i) {
    const uint256 a = any_number(random), b = any_number(random);
    const Division result = divide(a, b);
    if (!b) {
      EXPECT_EQ(result.quotient, 0);
      EXPECT_EQ(result.remainder, 0);
      continue;
    }
    ASSERT_LT(result.remainder, b);
    ASSERT_EQ(result.quotient * b + result.remainder, a);
    if (result.quotient) ASSERT_LE(bit_width(result.quotient) + bit_width(b), bit_width(a) + 1);
  }
}

TEST(Uint256, ModularProductsAgreeWithRepeatedAddition) {
  std::mt19937_64 random(2);
  for (int i = 0; i < 2'000; ++i) {
    const uint256 a = any_number(random), b = any_number(random), m = any_number(random);
    uint256 expected;
    for (int bit = 255; bit >= 0; --bit) {
      expected = add_modulo(expected, expected, m);
      if ((b >> bit).limbs[0] & 1) expected = add_modulo(expected, a, m);
    }
    ASSERT_EQ(multiply_modulo(a, b, m), expected) << to_string(a) << " " << to_string(b) << " " << to_string(m);
  }
}

TEST(Uint256, SignedDivisionRoundsTowardsZero) {
  const uint256 minus_seven = -uint256{7};
  EXPECT_EQ(divide_signed(minus_seven, 2).quotient, -uint256{3});
  EXPECT_EQ(divide_signed(minus_seven, 2).remainder, -uint256{1});
  EXPECT_EQ(divide_signed(7, -uint256{2}).remainder, 1);
  const uint256 lowest = uint256{1} << 255;
  EXPECT_EQ(divide_signed(lowest, -uint256{1}).quotient, lowest);
}

TEST(Uint256, ShiftsMoveWholeLimbsAndBits) {
  const uint256 value(0x0123456789abcdef, 0, 0, 0x8000000000000001);
  EXPECT_EQ(value << 256, 0);
  EXPECT_EQ(value << 0, value);
  EXPECT_EQ(value << 65, uint256(0, 1, 2, 0));
  EXPECT_EQ(value >> 192, 0x0123456789abcdef);
  EXPECT_EQ(value >> 4, uint256(0x00123456789abcde, 0xf000000000000000, 0, 0x0800000000000000));
}

TEST(Uint256, TextGoesBothWays) {
  EXPECT_EQ(to_string(uint256{0}), "0x0");
  EXPECT_EQ(to_string(uint256{0x1a2}), "0x1a2");
  EXPECT_EQ(parse_uint256("0x1A2"), 0x1a2);
  EXPECT_EQ(to_decimal(0), "0");
  EXPECT_EQ(to_decimal(~uint256{}), "115792089237316195423570985008687907853269984665640564039457584007913129639935");
  EXPECT_EQ(parse_uint256("115792089237316195423570985008687907853269984665640564039457584007913129639935"),
            ~uint256{});
  EXPECT_EQ(parse_uint256("115792089237316195423570985008687907853269984665640564039457584007913129639936"),
            std::nullopt);
  EXPECT_EQ(parse_uint256("0x"), std::nullopt);
  EXPECT_EQ(parse_uint256("12a"), std::nullopt);
}

TEST(Uint256, PowersWrapAround) {
  EXPECT_EQ(power(3, 5), 243);
  EXPECT_EQ(power(2, 256), 0);
  EXPECT_EQ(power(0, 0), 1);
  EXPECT_EQ(power(~uint256{}, 3), ~uint256{});
}

}  // namespace uint256_test
}  // namespace asterism::ledgers
