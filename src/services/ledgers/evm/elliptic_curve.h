// Points of the curves y^2 = x^3 + b over any field, and the steps of pairings.
#pragma once

#include <algorithm>
#include <type_traits>
#include <vector>

#include "engine/base/work.h"
#include "services/ledgers/evm/extension_field.h"

namespace asterism::ledgers {

template <class Field>
struct AffinePoint {
  Field x, y;  // both zero: the point at infinity

  bool operator==(const AffinePoint&) const = default;
  bool is_infinity() const { return x.is_zero() && y.is_zero(); }
  bool is_on_curve(const Field& b) const { return is_infinity() || square(y) == square(x) * x + b; }
  AffinePoint operator-() const { return {x, -y}; }
};

/// In Jacobian coordinates: (x / z^2, y / z^3). Where z is zero it is the point at infinity.
template <class Field>
struct Point {
  Field x, y, z;

  Point() = default;
  Point(const Field& x_, const Field& y_, const Field& z_) : x(x_), y(y_), z(z_) {}
  Point(const AffinePoint<Field>& point) : x(point.x), y(point.y), z(point.is_infinity() ? Field{} : Field::one()) {}

  bool is_infinity() const { return z.is_zero(); }
  AffinePoint<Field> affine() const {
    if (is_infinity()) return {};
    const Field inverse = z.inverse(), inverse_square = square(inverse);
    return {x * inverse_square, y * inverse_square * inverse};
  }
};

// Formulas dbl-2009-l and add-2007-bl of the Explicit-Formulas Database.
template <class Field>
Point<Field> twice(const Point<Field>& p) {
  if (p.is_infinity()) return p;
  const Field a = square(p.x), b = square(p.y), c = square(b);
  const Field half = square(p.x + b) - a - c, d = half + half, e = a + a + a;
  const Field x = square(e) - d - d, c2 = c + c, c4 = c2 + c2, yz = p.y * p.z;
  return {x, e * (d - x) - c4 - c4, yz + yz};
}

template <class Field>
Point<Field> operator+(const Point<Field>& p, const Point<Field>& q) {
  if (p.is_infinity()) return q;
  if (q.is_infinity()) return p;
  const Field pz2 = square(p.z), qz2 = square(q.z);
  const Field u1 = p.x * qz2, u2 = q.x * pz2, s1 = p.y * q.z * qz2, s2 = q.y * p.z * pz2;
  if (u1 == u2) return s1 == s2 ? twice(p) : Point<Field>{};
  const Field h = u2 - u1, i = square(h + h), j = h * i, half_r = s2 - s1, r = half_r + half_r, v = u1 * i;
  const Field x = square(r) - j - v - v, s1j = s1 * j;
  return {x, r * (v - x) - s1j - s1j, (square(p.z + q.z) - pz2 - qz2) * h};
}

/// Bit by bit: for scalars of few bits that are set.
template <class Field>
Point<Field> operator*(const Point<Field>& point, const Limbs<1>& scalar) {
  spend_work(1000);
  Point<Field> result;
  for (size_t i = 64; i-- > 0;) {
    result = twice(result);
    if (bit_of(scalar, i)) result = result + point;
  }
  return result;
}

/// By four bits at a time.
template <class Field>
Point<Field> operator*(const Point<Field>& point, const Limbs<4>& scalar) {
  spend_work(4000);
  std::array<Point<Field>, 16> multiples;
  for (size_t i = 1; i < multiples.size(); ++i) multiples[i] = multiples[i - 1] + point;
  Point<Field> result;
  for (size_t i = 256; i > 0; i -= 4) {
    for (int j = 0; j < 4; ++j) result = twice(result);
    result = result + multiples[scalar[(i - 4) / 64] >> ((i - 4) % 64) & 15];
  }
  return result;
}

/// The sum of all points, each times its scalar: N. Pippenger's method, which sorts the points of each digit into
/// buckets.
template <class Field>
Point<Field> sum_of_products(const std::vector<Point<Field>>& points, const std::vector<Limbs<4>>& scalars) {
  const size_t digit_bits = points.size() < 4 ? 2 : points.size() < 32 ? 4 : 6;
  const size_t digits = (256 + digit_bits - 1) / digit_bits;
  Point<Field> total;
  for (size_t digit = digits; digit-- > 0;) {
    spend_work(20 * points.size());
    std::vector<Point<Field>> buckets((size_t{1} << digit_bits) - 1);
    for (size_t i = 0; i < points.size(); ++i) {
      size_t value = 0;
      for (size_t bit = std::min<size_t>(256, (digit + 1) * digit_bits); bit-- > digit * digit_bits;) {
        value = 2 * value + bit_of(scalars[i], bit);
      }
      if (value != 0) buckets[value - 1] = buckets[value - 1] + points[i];
    }
    for (size_t i = 0; i < digit_bits; ++i) total = twice(total);
    Point<Field> running;
    for (size_t i = buckets.size(); i-- > 0;) {
      running = running + buckets[i];
      total = total + running;
    }
  }
  return total;
}

/// One of the pairings that are multiplied with one another.
template <class Fp>
struct Pair {
  AffinePoint<Fp> p;
  AffinePoint<Fp2<Fp>> q;
  AffinePoint<Fp2<Fp>> t = q;  // the multiple of q that has been reached
};

/// Adds `others` to the pairs' t, or doubles t where that is null, and multiplies f by the lines through the points
/// that were added, taken at p. `multiply_line(f, p, slope, constant)`, where constant = slope t.x - t.y, knows the
/// twist. All slopes share one inversion (P. Montgomery's trick).
template <class Fp, class MultiplyLine>
void add_lines(std::vector<Pair<Fp>>& pairs, std::type_identity_t<const std::vector<AffinePoint<Fp2<Fp>>>*> others,
               Fp12<Fp>& f, MultiplyLine multiply_line) {
  std::vector<Fp2<Fp>> products(pairs.size() + 1, Fp2<Fp>::one()), divisors(pairs.size());
  for (size_t i = 0; i < pairs.size(); ++i) {
    const auto& t = pairs[i].t;
    divisors[i] = others == nullptr ? t.y + t.y : (*others)[i].x - t.x;
    products[i + 1] = products[i] * divisors[i];
  }
  Fp2<Fp> inverse = products.back().inverse();
  for (size_t i = pairs.size(); i-- > 0;) {
    auto& t = pairs[i].t;
    const Fp2<Fp> x_square = square(t.x);
    const Fp2<Fp> dividend = others == nullptr ? x_square + x_square + x_square : (*others)[i].y - t.y;
    const Fp2<Fp> slope = dividend * inverse * products[i];
    inverse = inverse * divisors[i];
    multiply_line(f, pairs[i].p, slope, slope * t.x - t.y);
    const Fp2<Fp> x = square(slope) - t.x - (others == nullptr ? t.x : (*others)[i].x);
    t = {x, slope * (t.x - x) - t.y};
  }
}

/// The Miller loop over the bits of a number below its highest one.
template <class Fp, size_t n, class MultiplyLine>
Fp12<Fp> miller_loop(std::vector<Pair<Fp>>& pairs, const Limbs<n>& number, MultiplyLine multiply_line) {
  std::vector<AffinePoint<Fp2<Fp>>> points;
  for (const Pair<Fp>& pair : pairs) points.push_back(pair.q);
  Fp12<Fp> f = Fp12<Fp>::one();
  size_t bit = 64 * n;
  while (!bit_of(number, --bit)) {
  }
  while (bit-- > 0) {
    spend_work(100 * pairs.size());
    f = square(f);
    add_lines(pairs, nullptr, f, multiply_line);
    if (bit_of(number, bit)) add_lines(pairs, &points, f, multiply_line);
  }
  return f;
}

}  // namespace asterism::ledgers
