// Arithmetic modulo a prime of any number of limbs.
#pragma once

#include <gmp.h>

#include "services/ledgers/uint256.h"

namespace asterism::ledgers {

/// A number of n limbs, the least significant first.
template <size_t n>
using Limbs = std::array<uint64_t, n>;

template <size_t n>
constexpr bool bit_of(const Limbs<n>& number, size_t i) {
  return (number[i / 64] >> (i % 64) & 1) != 0;
}
template <size_t n>
constexpr bool less(const Limbs<n>& a, const Limbs<n>& b) {
  uint64_t borrow = 0;
  for (size_t i = 0; i < n; ++i) subtract_borrow(a[i], b[i], borrow);
  return borrow != 0;
}
template <size_t n>
constexpr Limbs<n> divide_small(Limbs<n> number, uint64_t divisor) {
  uint128 rest = 0;
  for (size_t i = n; i-- > 0;) {
    rest = rest << 64 | number[i];
    number[i] = static_cast<uint64_t>(rest / divisor);
    rest %= divisor;
  }
  return number;
}

/// `Prime` has `static constexpr Limbs<n> modulus`, whose highest bit is not set. Elements are in Montgomery's form
/// (times 2^64n) and always below the modulus.
template <class Prime>
class PrimeField {
 public:
  using Parameters = Prime;
  static constexpr Limbs modulus = Prime::modulus;
  static constexpr size_t n = modulus.size();
  using Number = Limbs<n>;

  constexpr PrimeField() = default;
  /// `value` must be below the modulus.
  static constexpr PrimeField from(const Number& value) {
    Number shifted = value;
    for (size_t i = 0; i < 64 * n; ++i) shifted = sum(shifted, shifted);
    return raw(shifted);
  }
  static constexpr PrimeField from(uint64_t value) { return from(Number{value}); }
  static constexpr PrimeField one() { return from(1); }
  constexpr Number value() const { return (*this * raw({1})).limbs_; }

  constexpr bool operator==(const PrimeField&) const = default;
  constexpr bool is_zero() const { return limbs_ == Number{}; }

  friend constexpr PrimeField operator+(const PrimeField& a, const PrimeField& b) {
    return raw(sum(a.limbs_, b.limbs_));
  }
  friend constexpr PrimeField operator-(const PrimeField& a, const PrimeField& b) {
    Number difference;
    uint64_t borrow = 0, carry = 0;
    for (size_t i = 0; i < n; ++i) difference[i] = subtract_borrow(a.limbs_[i], b.limbs_[i], borrow);
    const uint64_t mask = -borrow;
    for (size_t i = 0; i < n; ++i) difference[i] = add_carry(difference[i], modulus[i] & mask, carry);
    return raw(difference);
  }
  friend constexpr PrimeField operator-(const PrimeField& a) { return PrimeField{} - a; }
  friend constexpr PrimeField operator*(const PrimeField& a, const PrimeField& b) {
    Number product{};
    for (size_t i = 0; i < n; ++i) {
      uint64_t high = 0, carry = 0;
      const uint64_t lowest = multiply_add(a.limbs_[i], b.limbs_[0], product[0], high), multiple = lowest * factor;
      multiply_add(multiple, modulus[0], lowest, carry);
#pragma clang loop unroll(full)
      for (size_t j = 1; j < n; ++j) {
        const uint64_t limb = multiply_add(a.limbs_[i], b.limbs_[j], product[j], high);
        product[j - 1] = multiply_add(multiple, modulus[j], limb, carry);
      }
      product[n - 1] = high + carry;  // the modulus' free bit keeps this from going beyond
    }
    return raw(reduce(product));
  }
  friend constexpr PrimeField square(const PrimeField& a) { return a * a; }

  /// Of zero: zero.
  PrimeField inverse() const {
    static_assert(GMP_LIMB_BITS == 64 && GMP_NAIL_BITS == 0);
    if (is_zero()) return {};
    mpz_t prime, number, inverse;
    const Number plain = value();
    mpz_roinit_n(prime, modulus.data(), n);
    mpz_roinit_n(number, plain.data(), n);
    mpz_init2(inverse, 64 * n);
    mpz_invert(inverse, number, prime);
    Number result;
    for (size_t i = 0; i < n; ++i) result[i] = mpz_getlimbn(inverse, static_cast<mp_size_t>(i));
    mpz_clear(inverse);
    constexpr PrimeField radix_square = from(from(1).limbs_);
    return raw(result) * radix_square;
  }

 private:
  static constexpr PrimeField raw(const Number& limbs) {
    PrimeField element;
    element.limbs_ = limbs;
    return element;
  }
  /// a * b + addend + carry; returns the low half, and the high one becomes the carry.
  static constexpr uint64_t multiply_add(uint64_t a, uint64_t b, uint64_t addend, uint64_t& carry) {
    const uint128 product = uint128{a} * b + addend + carry;
    carry = static_cast<uint64_t>(product >> 64);
    return static_cast<uint64_t>(product);
  }
  static constexpr Number reduce(const Number& value) {
    Number reduced;
    uint64_t borrow = 0;
    for (size_t i = 0; i < n; ++i) reduced[i] = subtract_borrow(value[i], modulus[i], borrow);
    return borrow != 0 ? value : reduced;
  }
  static constexpr Number sum(const Number& a, const Number& b) {
    Number result;
    uint64_t carry = 0;
    for (size_t i = 0; i < n; ++i) result[i] = add_carry(a[i], b[i], carry);
    return reduce(result);
  }
  /// -1 / modulus, modulo 2^64.
  static constexpr uint64_t factor = [] {
    uint64_t inverse = 1;
    for (int i = 0; i < 6; ++i) inverse *= 2 - modulus[0] * inverse;
    return -inverse;
  }();

  Number limbs_{};
};

/// `Field` is any with square() and *.
template <class Field, size_t n>
Field power(const Field& base, const Limbs<n>& exponent, const Field& one) {
  Field result = one;
  for (size_t i = 64 * n; i-- > 0;) {
    result = square(result);
    if (bit_of(exponent, i)) result = result * base;
  }
  return result;
}

}  // namespace asterism::ledgers
