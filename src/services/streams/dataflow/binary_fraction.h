// Exact sums and products of finite floats.
#pragma once

#include <gmpxx.h>

#include "engine/base/bytes.h"

namespace asterism::streams {

/// An integer times a power of two.
class BinaryFraction {
 public:
  BinaryFraction() = default;
  explicit BinaryFraction(int64_t integer) : mantissa_(integer) {}
  explicit BinaryFraction(double finite);

  BinaryFraction operator*(const BinaryFraction& other) const;
  void add(const BinaryFraction& other, int64_t times);

  /// The Float that is nearest to this divided by a positive number, with ties to even; infinite if it is too large.
  /// Float is float or double.
  template <class Float>
  Float nearest(const BinaryFraction& divisor = BinaryFraction(int64_t{1})) const {
    using Limits = std::numeric_limits<Float>;
    return static_cast<Float>(rounded_quotient(divisor, Limits::digits, Limits::min_exponent - Limits::digits));
  }

  /// Only the bits between the highest and the lowest one are written, so equal numbers have equal bytes.
  void write(ByteWriter& out) const;
  /// Fails the reader for a number beyond any sum of squares of doubles. Zeros are read as 0.
  void read(ByteReader& in);

 private:
  /// `exponent_min` is that of the least number above 0.
  double rounded_quotient(const BinaryFraction& divisor, int digits, int exponent_min) const;

  mpz_class mantissa_;
  int64_t exponent_ = 0;
};

}  // namespace asterism::streams
