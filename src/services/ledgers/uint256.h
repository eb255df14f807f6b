// Unsigned integers of 256 bits, the words of the Ethereum virtual machine. Arithmetic wraps around.
#pragma once

#include <array>
#include <bit>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/bytes.h"

namespace asterism::ledgers {

__extension__ typedef unsigned __int128 uint128;

struct uint256 {
  std::array<uint64_t, 4> limbs{};  // the least significant first

  constexpr uint256() = default;
  constexpr uint256(uint64_t value) : limbs{value, 0, 0, 0} {}  // numbers below 2^64 are numbers
  constexpr uint256(uint64_t l3, uint64_t l2, uint64_t l1, uint64_t l0) : limbs{l0, l1, l2, l3} {}

  constexpr bool fits_64_bits() const { return (limbs[1] | limbs[2] | limbs[3]) == 0; }
  constexpr bool is_negative() const { return (limbs[3] >> 63) != 0; }  // as two's complement
  constexpr explicit operator bool() const { return (limbs[0] | limbs[1] | limbs[2] | limbs[3]) != 0; }
  /// The value where it is below 2^64, else the largest 64-bit number.
  constexpr uint64_t saturated() const { return fits_64_bits() ? limbs[0] : ~uint64_t{0}; }

  friend constexpr bool operator==(const uint256& a, const uint256& b) {
    return ((a.limbs[0] ^ b.limbs[0]) | (a.limbs[1] ^ b.limbs[1]) | (a.limbs[2] ^ b.limbs[2]) |
            (a.limbs[3] ^ b.limbs[3])) == 0;
  }
  friend constexpr std::strong_ordering operator<=>(const uint256& a, const uint256& b) {
    for (int i = 3; i > 0; --i) {
      if (a.limbs[i] != b.limbs[i]) return a.limbs[i] <=> b.limbs[i];
    }
    return a.limbs[0] <=> b.limbs[0];
  }
};

/// a + b + carry; carry becomes what does not fit. And its inverse.
constexpr uint64_t add_carry(uint64_t a, uint64_t b, uint64_t& carry) {
  unsigned long long out = 0;
  const uint64_t sum = __builtin_addcll(a, b, carry, &out);
  carry = out;
  return sum;
}
constexpr uint64_t subtract_borrow(uint64_t a, uint64_t b, uint64_t& borrow) {
  unsigned long long out = 0;
  const uint64_t difference = __builtin_subcll(a, b, borrow, &out);
  borrow = out;
  return difference;
}

constexpr uint256 add(const uint256& a, const uint256& b, uint64_t& carry) {
  uint256 sum;
  for (int i = 0; i < 4; ++i) sum.limbs[i] = add_carry(a.limbs[i], b.limbs[i], carry);
  return sum;
}
constexpr uint256 subtract(const uint256& a, const uint256& b, uint64_t& borrow) {
  uint256 difference;
  for (int i = 0; i < 4; ++i) difference.limbs[i] = subtract_borrow(a.limbs[i], b.limbs[i], borrow);
  return difference;
}
constexpr uint256 operator+(const uint256& a, const uint256& b) {
  uint64_t carry = 0;
  return add(a, b, carry);
}
constexpr uint256 operator-(const uint256& a, const uint256& b) {
  uint64_t borrow = 0;
  return subtract(a, b, borrow);
}
constexpr uint256 operator-(const uint256& a) { return uint256{} - a; }
constexpr uint256& operator+=(uint256& a, const uint256& b) { return a = a + b; }
constexpr uint256& operator-=(uint256& a, const uint256& b) { return a = a - b; }
/// The comparison by which the machine's loops end.
constexpr bool less(const uint256& a, const uint256& b) {
  uint64_t borrow = 0;
  subtract(a, b, borrow);
  return borrow != 0;
}

constexpr uint256 operator&(const uint256& a, const uint256& b) {
  return {a.limbs[3] & b.limbs[3], a.limbs[2] & b.limbs[2], a.limbs[1] & b.limbs[1], a.limbs[0] & b.limbs[0]};
}
constexpr uint256 operator|(const uint256& a, const uint256& b) {
  return {a.limbs[3] | b.limbs[3], a.limbs[2] | b.limbs[2], a.limbs[1] | b.limbs[1], a.limbs[0] | b.limbs[0]};
}
constexpr uint256 operator^(const uint256& a, const uint256& b) {
  return {a.limbs[3] ^ b.limbs[3], a.limbs[2] ^ b.limbs[2], a.limbs[1] ^ b.limbs[1], a.limbs[0] ^ b.limbs[0]};
}
constexpr uint256 operator~(const uint256& a) { return {~a.limbs[3], ~a.limbs[2], ~a.limbs[1], ~a.limbs[0]}; }

/// Shifts by 256 bits and more give zero.
constexpr uint256 operator<<(const uint256& a, uint64_t bits) {
  if (bits >= 256) return {};
  const uint64_t limbs = bits / 64, rest = bits % 64;
  uint256 shifted;
  for (uint64_t i = 3; i + 1 > limbs; --i) {
    shifted.limbs[i] = a.limbs[i - limbs] << rest;
    if (rest != 0 && i > limbs) shifted.limbs[i] |= a.limbs[i - limbs - 1] >> (64 - rest);
  }
  return shifted;
}
constexpr uint256 operator>>(const uint256& a, uint64_t bits) {
  if (bits >= 256) return {};
  const uint64_t limbs = bits / 64, rest = bits % 64;
  uint256 shifted;
  for (uint64_t i = 0; i + limbs < 4; ++i) {
    shifted.limbs[i] = a.limbs[i + limbs] >> rest;
    if (rest != 0 && i + limbs < 3) shifted.limbs[i] |= a.limbs[i + limbs + 1] << (64 - rest);
  }
  return shifted;
}

constexpr uint256 operator*(const uint256& a, const uint256& b) {
  uint256 product;
  for (int i = 0; i < 4; ++i) {
    uint64_t carry = 0;
    for (int j = 0; i + j < 4; ++j) {
      const uint128 sum = uint128{a.limbs[i]} * b.limbs[j] + product.limbs[i + j] + carry;
      product.limbs[i + j] = static_cast<uint64_t>(sum);
      carry = static_cast<uint64_t>(sum >> 64);
    }
  }
  return product;
}

struct Division {
  uint256 quotient;
  uint256 remainder;
};
/// Both are zero where the divisor is, as the machine has it. `signed`: as two's complement, rounded towards zero, the
/// remainder with the sign of the dividend.
Division divide(const uint256& dividend, const uint256& divisor);
Division divide_signed(const uint256& dividend, const uint256& divisor);
inline uint256 operator/(const uint256& a, const uint256& b) { return divide(a, b).quotient; }
inline uint256 operator%(const uint256& a, const uint256& b) { return divide(a, b).remainder; }

/// (a + b) and (a * b) modulo m without wrapping around; zero where m is.
uint256 add_modulo(const uint256& a, const uint256& b, const uint256& m);
uint256 multiply_modulo(const uint256& a, const uint256& b, const uint256& m);
uint256 power(uint256 base, const uint256& exponent);

constexpr int count_leading_zeros(const uint256& a) {
  for (int i = 3; i >= 0; --i) {
    if (a.limbs[i] != 0) return (3 - i) * 64 + std::countl_zero(a.limbs[i]);
  }
  return 256;
}
constexpr int bit_width(const uint256& a) { return 256 - count_leading_zeros(a); }

// As 32 bytes, the most significant first.
inline uint256 load_uint256(const void* from) {
  const auto* bytes = static_cast<const char*>(from);
  return {load_big_endian<uint64_t>(bytes), load_big_endian<uint64_t>(bytes + 8), load_big_endian<uint64_t>(bytes + 16),
          load_big_endian<uint64_t>(bytes + 24)};
}
inline void store_uint256(void* to, const uint256& value) {
  auto* bytes = static_cast<char*>(to);
  for (int i = 0; i < 4; ++i) store_big_endian(bytes + 8 * i, value.limbs[3 - i]);
}
/// Of at most 32 bytes, the most significant first.
uint256 to_uint256(BytesView bytes);
/// Without leading zeros; zero is empty.
Bytes to_short_bytes(const uint256& value);

/// Hexadecimal with the prefix 0x and without leading zeros, as JSON-RPC writes quantities.
std::string to_string(const uint256& value);
std::string to_decimal(const uint256& value);
/// Reads hexadecimal with the prefix 0x, or decimal. Nothing where the text is neither, or too large.
std::optional<uint256> parse_uint256(std::string_view text);

/// For hash tables: no simple pattern of keys collides. Keys that were made to collide can be found, but each access to
/// a new one costs more gas than walking past the others costs time.
struct Uint256Hash {
  size_t operator()(const uint256& a) const noexcept {
    const uint128 low = uint128{a.limbs[0] ^ 0x9e3779b97f4a7c15} * (a.limbs[1] ^ 0xe7037ed1a0b428db);
    const uint128 high = uint128{a.limbs[2] ^ 0x8ebc6af09c88c6e3} * (a.limbs[3] ^ 0x589965cc75374cc3);
    const uint128 both = low ^ high;
    return static_cast<size_t>(both) ^ static_cast<size_t>(both >> 64);
  }
};

}  // namespace asterism::ledgers
