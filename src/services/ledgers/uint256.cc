#include "services/ledgers/uint256.h"

#include <gmp.h>

#include <algorithm>

#include "engine/base/assert.h"

namespace asterism::ledgers {
namespace {

constexpr int product_limbs = 8;

/// The number of limbs without the leading zeros.
int size_of(const uint64_t* limbs, int size) {
  while (size > 0 && limbs[size - 1] == 0) --size;
  return size;
}

/// Divides up to product_limbs limbs by a divisor that is not zero. The quotient is cut to 256 bits.
Division divide_limbs(const uint64_t* dividend, int size, const uint256& divisor) {
  const int divisor_size = size_of(divisor.limbs.data(), 4);
  size = size_of(dividend, size);
  Division result;
  if (size < divisor_size) {
    std::copy_n(dividend, size, result.remainder.limbs.begin());
    return result;
  }
  std::array<uint64_t, product_limbs> quotient{};
  mpn_tdiv_qr(quotient.data(), result.remainder.limbs.data(), 0, dividend, size, divisor.limbs.data(), divisor_size);
  std::copy_n(quotient.begin(), 4, result.quotient.limbs.begin());
  return result;
}

}  // namespace

Division divide(const uint256& dividend, const uint256& divisor) {
  if (!divisor) return {};
  if (dividend.fits_64_bits() && divisor.fits_64_bits()) {
    return {dividend.limbs[0] / divisor.limbs[0], dividend.limbs[0] % divisor.limbs[0]};
  }
  return divide_limbs(dividend.limbs.data(), 4, divisor);
}

Division divide_signed(const uint256& dividend, const uint256& divisor) {
  const bool negative = dividend.is_negative();
  Division result = divide(negative ? -dividend : dividend, divisor.is_negative() ? -divisor : divisor);
  if (negative != divisor.is_negative()) result.quotient = -result.quotient;
  if (negative) result.remainder = -result.remainder;
  return result;
}

uint256 add_modulo(const uint256& a, const uint256& b, const uint256& m) {
  if (!m) return {};
  uint64_t carry = 0;
  const uint256 sum = add(a, b, carry);
  if (carry == 0) return divide(sum, m).remainder;
  const std::array<uint64_t, 5> limbs{sum.limbs[0], sum.limbs[1], sum.limbs[2], sum.limbs[3], carry};
  return divide_limbs(limbs.data(), 5, m).remainder;
}

uint256 multiply_modulo(const uint256& a, const uint256& b, const uint256& m) {
  if (!m) return {};
  std::array<uint64_t, product_limbs> product;
  mpn_mul_n(product.data(), a.limbs.data(), b.limbs.data(), 4);
  return divide_limbs(product.data(), product_limbs, m).remainder;
}

uint256 power(uint256 base, const uint256& exponent) {
  uint256 result = 1;
  for (int i = bit_width(exponent) - 1; i >= 0; --i) {
    result = result * result;
    if ((exponent.limbs[i / 64] >> (i % 64) & 1) != 0) result = result * base;
  }
  return result;
}

uint256 to_uint256(BytesView bytes) {
  ASSERT(bytes.size() <= 32);
  char padded[32] = {};
  std::copy(bytes.begin(), bytes.end(), padded + 32 - bytes.size());
  return load_uint256(padded);
}

Bytes to_short_bytes(const uint256& value) {
  char bytes[32];
  store_uint256(bytes, value);
  const int size = (bit_width(value) + 7) / 8;
  return {bytes + 32 - size, static_cast<size_t>(size)};
}

std::string to_string(const uint256& value) {
  const std::string digits = to_hex(to_short_bytes(value));
  if (digits.empty()) return "0x0";
  return "0x" + digits.substr(digits[0] == '0' ? 1 : 0);
}

std::string to_decimal(const uint256& value) {
  std::string digits;
  uint256 rest = value;
  do {
    const Division division = divide(rest, 10);
    digits.push_back(static_cast<char>('0' + division.remainder.limbs[0]));
    rest = division.quotient;
  } while (rest);
  std::ranges::reverse(digits);
  return digits;
}

std::optional<uint256> parse_uint256(std::string_view text) {
  const bool hexadecimal = text.starts_with("0x") || text.starts_with("0X");
  if (hexadecimal) text.remove_prefix(2);
  const uint256 base = hexadecimal ? 16 : 10;
  const uint256 limit = ~uint256{} / base;
  if (text.empty()) return std::nullopt;
  uint256 value;
  for (const char c : text) {
    const char lower = static_cast<char>(c | 0x20);
    uint64_t digit = 16;
    if (c >= '0' && c <= '9') digit = static_cast<uint8_t>(c - '0');
    if (hexadecimal && lower >= 'a' && lower <= 'f') digit = static_cast<uint8_t>(lower - 'a' + 10);
    if (digit == 16 || value > limit) return std::nullopt;
    value = value * base + digit;
    if (value < digit) return std::nullopt;
  }
  return value;
}

}  // namespace asterism::ledgers
