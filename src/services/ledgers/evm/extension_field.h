// The extensions of a prime field Fp that pairings need:
//
//   Fp2 = Fp[u] / (u^2 + 1)      Fp6 = Fp2[v] / (v^3 - xi)      Fp12 = Fp6[w] / (w^2 - v)
//
// where xi = Fp::Parameters::xi + u.
#pragma once

#include "services/ledgers/evm/prime_field.h"

namespace asterism::ledgers {

template <class Fp>
struct Fp2 {
  Fp re, im;

  constexpr bool operator==(const Fp2&) const = default;
  static constexpr Fp2 one() { return {Fp::one(), {}}; }
  constexpr bool is_zero() const { return re.is_zero() && im.is_zero(); }
  /// To the power p.
  Fp2 conjugate() const { return {re, -im}; }
  Fp2 inverse() const {
    const Fp norm = (re * re + im * im).inverse();
    return {re * norm, -im * norm};
  }

  friend Fp2 operator+(const Fp2& a, const Fp2& b) { return {a.re + b.re, a.im + b.im}; }
  friend Fp2 operator-(const Fp2& a, const Fp2& b) { return {a.re - b.re, a.im - b.im}; }
  friend Fp2 operator-(const Fp2& a) { return {-a.re, -a.im}; }
  friend Fp2 operator*(const Fp2& a, const Fp& b) { return {a.re * b, a.im * b}; }
  friend Fp2 operator*(const Fp2& a, const Fp2& b) {
    const Fp p0 = a.re * b.re, p1 = a.im * b.im;
    return {p0 - p1, (a.re + a.im) * (b.re + b.im) - p0 - p1};
  }
  friend Fp2 square(const Fp2& a) {
    const Fp product = a.re * a.im;
    return {(a.re + a.im) * (a.re - a.im), product + product};
  }
  friend Fp2 times_xi(const Fp2& a) {
    Fp2 multiple = a;
    if constexpr (Fp::Parameters::xi == 9) {
      const Fp2 twice = a + a, four = twice + twice;
      multiple = four + four + a;
    } else {
      static_assert(Fp::Parameters::xi == 1);
    }
    return {multiple.re - a.im, multiple.im + a.re};
  }
};

template <class Fp>
struct Fp6 {
  Fp2<Fp> c0, c1, c2;

  constexpr bool operator==(const Fp6&) const = default;
  Fp6 inverse() const {
    const Fp2<Fp> t0 = square(c0) - times_xi(c1 * c2), t1 = times_xi(square(c2)) - c0 * c1, t2 = square(c1) - c0 * c2;
    const Fp2<Fp> norm = (c0 * t0 + times_xi(c2 * t1 + c1 * t2)).inverse();
    return {t0 * norm, t1 * norm, t2 * norm};
  }

  friend Fp6 operator+(const Fp6& a, const Fp6& b) { return {a.c0 + b.c0, a.c1 + b.c1, a.c2 + b.c2}; }
  friend Fp6 operator-(const Fp6& a, const Fp6& b) { return {a.c0 - b.c0, a.c1 - b.c1, a.c2 - b.c2}; }
  friend Fp6 operator*(const Fp6& a, const Fp& b) { return {a.c0 * b, a.c1 * b, a.c2 * b}; }
  friend Fp6 operator*(const Fp6& a, const Fp6& b) {
    const Fp2<Fp> p0 = a.c0 * b.c0, p1 = a.c1 * b.c1, p2 = a.c2 * b.c2;
    return {p0 + times_xi((a.c1 + a.c2) * (b.c1 + b.c2) - p1 - p2),
            (a.c0 + a.c1) * (b.c0 + b.c1) - p0 - p1 + times_xi(p2), (a.c0 + a.c2) * (b.c0 + b.c2) - p0 - p2 + p1};
  }
  friend Fp6 times_v(const Fp6& a) { return {times_xi(a.c2), a.c0, a.c1}; }
  /// Times b0 + b1 v.
  friend Fp6 multiply_sparse(const Fp6& a, const Fp2<Fp>& b0, const Fp2<Fp>& b1) {
    const Fp2<Fp> p0 = a.c0 * b0, p1 = a.c1 * b1;
    return {p0 + times_xi(a.c2 * b1), (a.c0 + a.c1) * (b0 + b1) - p0 - p1, p1 + a.c2 * b0};
  }
};

/// xi^(i (p - 1) / 6): what the power p multiplies the coefficient of w^i by, beside conjugating it.
template <class Fp>
const Fp2<Fp>& frobenius_factor(size_t i) {
  static const std::array<Fp2<Fp>, 6> factors = [] {
    auto exponent = Fp::modulus;
    exponent[0] -= 1;
    std::array<Fp2<Fp>, 6> powers{Fp2<Fp>::one()};
    const Fp2<Fp> first =
        power(Fp2<Fp>{Fp::from(Fp::Parameters::xi), Fp::one()}, divide_small(exponent, 6), Fp2<Fp>::one());
    for (size_t j = 1; j < 6; ++j) powers[j] = powers[j - 1] * first;
    return powers;
  }();
  return factors[i];
}

template <class Fp>
struct Fp12 {
  Fp6<Fp> c0, c1;

  constexpr bool operator==(const Fp12&) const = default;
  static constexpr Fp12 one() { return {.c0 = {.c0 = Fp2<Fp>::one(), .c1 = {}, .c2 = {}}, .c1 = {}}; }
  /// To the power p^6. Of what has been raised to p^6 - 1, the inverse.
  Fp12 conjugate() const { return {c0, Fp6<Fp>{} - c1}; }
  Fp12 inverse() const {
    const Fp6<Fp> norm = (c0 * c0 - times_v(c1 * c1)).inverse();
    return {c0 * norm, Fp6<Fp>{} - c1 * norm};
  }
  /// To the power p.
  Fp12 frobenius() const {
    const auto map = [](const Fp2<Fp>& c, size_t i) { return c.conjugate() * frobenius_factor<Fp>(i); };
    return {{map(c0.c0, 0), map(c0.c1, 2), map(c0.c2, 4)}, {map(c1.c0, 1), map(c1.c1, 3), map(c1.c2, 5)}};
  }

  friend Fp12 operator*(const Fp12& a, const Fp12& b) {
    const Fp6<Fp> p0 = a.c0 * b.c0, p1 = a.c1 * b.c1;
    return {p0 + times_v(p1), (a.c0 + a.c1) * (b.c0 + b.c1) - p0 - p1};
  }
  friend Fp12 square(const Fp12& a) {
    const Fp6<Fp> product = a.c0 * a.c1;
    return {(a.c0 + a.c1) * (a.c0 + times_v(a.c1)) - product - times_v(product), product + product};
  }
};

/// The square of an element whose order divides p^4 - p^2 + 1, as after the easy part of a final exponentiation. (R.
/// Granger, M. Scott: Faster squaring in the cyclotomic subgroup of sixth degree extensions, section 3.2.)
template <class Fp>
Fp12<Fp> square_cyclotomic(const Fp12<Fp>& f) {
  using Element = Fp2<Fp>;
  const auto thrice_minus_twice = [](const Element& a, const Element& b) { return a + a + a - b - b; };
  const auto thrice_plus_twice = [](const Element& a, const Element& b) { return a + a + a + b + b; };
  // (a + b s)^2 where s^2 = xi.
  const auto square_pair = [](const Element& a, const Element& b) {
    const Element a2 = square(a), b2 = square(b);
    return std::pair(a2 + times_xi(b2), square(a + b) - a2 - b2);
  };
  const auto [a0, a1] = square_pair(f.c0.c0, f.c1.c1);
  const auto [b0, b1] = square_pair(f.c1.c0, f.c0.c2);
  const auto [c0, c1] = square_pair(f.c0.c1, f.c1.c2);
  return {{thrice_minus_twice(a0, f.c0.c0), thrice_minus_twice(b0, f.c0.c1), thrice_minus_twice(c0, f.c0.c2)},
          {thrice_plus_twice(times_xi(c1), f.c1.c0), thrice_plus_twice(a1, f.c1.c1), thrice_plus_twice(b1, f.c1.c2)}};
}

/// Such an element to a power that is not zero.
template <class Fp>
Fp12<Fp> power_cyclotomic(const Fp12<Fp>& f, uint64_t exponent) {
  Fp12<Fp> result = f;
  for (int i = 62 - std::countl_zero(exponent); i >= 0; --i) {
    result = square_cyclotomic(result);
    if ((exponent >> i & 1) != 0) result = result * f;
  }
  return result;
}

}  // namespace asterism::ledgers
