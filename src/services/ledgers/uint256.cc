#include "services/ledgers/uint256.h"

#include <algorithm>

#include "engine/base/assert.h"

namespace asterism::ledgers {
namespace {

constexpr int product_limbs = 8;

/// Divides two limbs by one whose highest bit is set, with that one's reciprocal. (N. Möller, T. Granlund: Improved
/// division by invariant integers, algorithm 4.) The quotient must fit in one limb.
struct Divisor {
  explicit Divisor(uint64_t limb) : value(limb), reciprocal(((uint128{~limb} << 64) | ~uint64_t{0}) / limb) {}

  uint64_t divide(uint64_t high, uint64_t low, uint64_t& remainder) const {
    const uint128 estimate = uint128{reciprocal} * high + ((uint128{high} << 64) | low);
    uint64_t quotient = static_cast<uint64_t>(estimate >> 64) + 1;
    remainder = low - quotient * value;
    if (remainder > static_cast<uint64_t>(estimate)) {
      --quotient;
      remainder += value;
    }
    if (remainder >= value) [[unlikely]] {
      ++quotient;
      remainder -= value;
    }
    return quotient;
  }

  uint64_t value;
  uint64_t reciprocal;
};

int size_of(const uint64_t* limbs, int size) {
  while (size > 0 && limbs[size - 1] == 0) --size;
  return size;
}

/// to = from << bits, for bits < 64; returns what is shifted out.
uint64_t shift_left(uint64_t* to, const uint64_t* from, int size, int bits) {
  uint64_t carry = 0;
  for (int i = 0; i < size; ++i) {
    const uint64_t limb = from[i];
    to[i] = (limb << bits) | carry;
    carry = bits == 0 ? 0 : limb >> (64 - bits);
  }
  return carry;
}

/// One digit of the quotient (D. Knuth: The Art of Computer Programming, 4.3.1, algorithm D, steps D3 to D6): takes
/// its multiple of the divisor from the size + 1 limbs at `part`.
uint64_t next_digit(uint64_t* part, const uint64_t* divisor, int size, const Divisor& first) {
  uint64_t digit = ~uint64_t{0}, rest = 0;
  bool estimated = true;
  if (part[size] < first.value) {
    digit = first.divide(part[size], part[size - 1], rest);
  } else {
    rest = part[size - 1] + first.value;
    estimated = rest >= first.value;  // else the rest is above any limb and the estimate right
  }
  while (estimated && uint128{digit} * divisor[size - 2] > ((uint128{rest} << 64) | part[size - 2])) {
    --digit;
    rest += first.value;
    estimated = rest >= first.value;
  }
  uint64_t carry = 0, borrow = 0;
  for (int i = 0; i < size; ++i) {
    const uint128 product = uint128{digit} * divisor[i] + carry;
    carry = static_cast<uint64_t>(product >> 64);
    part[i] = subtract_borrow(part[i], static_cast<uint64_t>(product), borrow);
  }
  part[size] = subtract_borrow(part[size], carry, borrow);
  if (borrow != 0) [[unlikely]] {
    --digit;
    carry = 0;
    for (int i = 0; i < size; ++i) part[i] = add_carry(part[i], divisor[i], carry);
    part[size] += carry;
  }
  return digit;
}

/// Divides `size` limbs by a divisor that is not zero. The quotient, where it is asked for, has room for `size` limbs.
uint256 divide_limbs(const uint64_t* dividend, int size, const uint256& divisor, uint64_t* quotient) {
  const int divisor_size = size_of(divisor.limbs.data(), 4);
  size = size_of(dividend, size);
  uint256 remainder;
  if (size < divisor_size) {
    std::copy_n(dividend, size, remainder.limbs.begin());
    return remainder;
  }
  const int shift = std::countl_zero(divisor.limbs[divisor_size - 1]);
  std::array<uint64_t, 4> shifted{};
  shift_left(shifted.data(), divisor.limbs.data(), divisor_size, shift);
  const Divisor first(shifted[divisor_size - 1]);
  std::array<uint64_t, product_limbs + 1> rest;
  rest[size] = shift_left(rest.data(), dividend, size, shift);
  if (divisor_size == 1) {
    uint64_t remaining = rest[size];
    for (int i = size - 1; i >= 0; --i) {
      const uint64_t digit = first.divide(remaining, rest[i], remaining);
      if (quotient != nullptr) quotient[i] = digit;
    }
    return remaining >> shift;
  }
  for (int i = size - divisor_size; i >= 0; --i) {
    const uint64_t digit = next_digit(rest.data() + i, shifted.data(), divisor_size, first);
    if (quotient != nullptr) quotient[i] = digit;
  }
  std::copy_n(rest.begin(), divisor_size, remainder.limbs.begin());
  return remainder >> static_cast<uint64_t>(shift);
}

}  // namespace

Division divide(const uint256& dividend, const uint256& divisor) {
  if (!divisor) return {};
  if (dividend.fits_64_bits() && divisor.fits_64_bits()) {
    return {dividend.limbs[0] / divisor.limbs[0], dividend.limbs[0] % divisor.limbs[0]};
  }
  Division result;
  result.remainder = divide_limbs(dividend.limbs.data(), 4, divisor, result.quotient.limbs.data());
  return result;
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
  return divide_limbs(limbs.data(), 5, m, nullptr);
}

uint256 multiply_modulo(const uint256& a, const uint256& b, const uint256& m) {
  if (!m) return {};
  std::array<uint64_t, product_limbs> product{};
  for (int i = 0; i < 4; ++i) {
    uint64_t carry = 0;
    for (int j = 0; j < 4; ++j) {
      const uint128 sum = uint128{a.limbs[i]} * b.limbs[j] + product[i + j] + carry;
      product[i + j] = static_cast<uint64_t>(sum);
      carry = static_cast<uint64_t>(sum >> 64);
    }
    product[i + 4] = carry;
  }
  return divide_limbs(product.data(), product_limbs, m, nullptr);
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
