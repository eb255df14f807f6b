// PostgreSQL's type numeric, without its infinities: an integer mantissa, and the number of digits after the point.
#pragma once

#include <compare>
#include <memory>
#include <optional>

#include "services/streams/types/error.h"

namespace asterism::streams {

using Int128 = __int128;

/// Of an SQL value, before the point and also after it.
inline constexpr int numeric_digits_max = 1000;
/// Likewise of a number in a stored row, which may be an intermediate result such as a sum of squares.
inline constexpr int stored_numeric_digits_max = 5 * numeric_digits_max;

enum class Rounding : uint8_t { half_away_from_zero, toward_zero, floor, ceiling };

/// Mantissas that fit 64 bits need no allocation. Operations on NaN yield NaN. The operators are exact and apply no
/// limit: call checked() before the result becomes an SQL value.
class Numeric {
 public:
  Numeric() = default;
  explicit Numeric(int64_t integer) : small_(integer) {}
  /// mantissa / 10^scale; the scale is not negative.
  static Numeric from_int128(Int128 mantissa, int scale = 0);
  /// digits * 10^exponent, shown with `scale` digits after the point. Requires exponent + scale >= 0.
  static Numeric from_digits(bool is_negative, std::string_view digits, int exponent, int scale);
  static Numeric nan();
  /// Errors: invalid_text_representation, numeric_value_out_of_range, feature_not_supported (infinity).
  static SqlResult<Numeric> parse(std::string_view text);

  bool is_nan() const { return is_nan_; }
  int scale() const { return scale_; }
  /// -1, 0 or 1; 0 for NaN.
  int sign() const { return (small_ > 0) - (small_ < 0); }
  /// Of the mantissa, without sign or leading zeros: empty for 0.
  std::string digits() const;
  /// The n with 10^(n-1) <= |value| < 10^n; 0 for 0.
  int magnitude() const;
  /// The place and the value of the first digit in base 10,000, from which PostgreSQL derives the scales of results.
  int weight() const;
  int leading_group() const;
  size_t heap_bytes() const;

  /// The result has that scale. A negative one rounds before the point, and yields scale 0.
  Numeric rounded(int scale, Rounding rounding = Rounding::half_away_from_zero) const;
  /// Without zeros at the end of the fraction.
  Numeric trimmed() const;
  Numeric abs() const { return sign() < 0 ? -*this : *this; }
  /// Rounds a fraction that is longer than numeric_digits_max. Errors: numeric_value_out_of_range.
  SqlResult<Numeric> checked() const;

  /// The nearest; infinite or 0 outside the range of double.
  double to_double() const;
  /// Rounded; none for NaN and outside the range.
  std::optional<int64_t> to_int64() const;
  void append_to(std::string& out) const;
  std::string to_string() const;

  Numeric operator-() const;
  /// The scale is the greater of the two.
  Numeric operator+(const Numeric& other) const;
  Numeric operator-(const Numeric& other) const { return *this + -other; }
  /// The scale is the sum of the two.
  Numeric operator*(const Numeric& other) const;
  /// The scale that PostgreSQL gives a quotient: at least 16 significant digits.
  int division_scale(const Numeric& divisor) const;
  /// The divisor is not 0, and the scale is not negative.
  Numeric quotient(const Numeric& divisor, int scale, Rounding rounding = Rounding::half_away_from_zero) const;
  /// The square root of a number that is not negative, rounded to a scale that is not negative.
  Numeric root(int scale) const;

  /// Whether they print alike: 1.0 differs from 1.00.
  bool operator==(const Numeric& other) const;
  /// By value, with NaN greatest.
  friend std::weak_ordering compare(const Numeric& left, const Numeric& right);

 private:
  class Big;

  static Numeric from_big(Big&& mantissa, int scale);
  /// The mantissa times 10^shift.
  Big widened(int shift = 0) const;
  /// The same without allocation, if it is certain to stay below 2^126.
  std::optional<Int128> shifted(int shift) const;

  std::shared_ptr<const Big> big_;  // the mantissa, if and only if it does not fit 64 bits
  int64_t small_ = 0;               // the mantissa, or the sign of big_
  int32_t scale_ = 0;
  bool is_nan_ = false;
};

std::weak_ordering compare(const Numeric& left, const Numeric& right);

/// SQL's /, % and sqrt(), with PostgreSQL's scales and errors. The results are checked().
SqlResult<Numeric> divide(const Numeric& dividend, const Numeric& divisor);
SqlResult<Numeric> modulo(const Numeric& dividend, const Numeric& divisor);
SqlResult<Numeric> square_root(const Numeric& number);

std::unexpected<SqlError> numeric_overflow();

}  // namespace asterism::streams
