// Numbers as people and programs write them, and exact sums of them.
#pragma once

#include <compare>
#include <optional>

#include "engine/base/bytes.h"

namespace asterism::jobs {

/// The parts of "-12.50e+3". Spaces may surround it.
struct Numeral {
  static constexpr int exponent_max = 400;
  static std::optional<Numeral> parse(BytesView text);
  /// Without an exponent: "-12500".
  Bytes plain() const;

  bool negative = false;
  BytesView whole, fraction;
  int exponent = 0;
};

/// A number with 36 digits after its point. Sums are exact up to 10^29.
struct Decimal {
  static constexpr size_t whole_digits_max = 20, fraction_digits = 36;
  /// None if the text is no Numeral, or has more than whole_digits_max. Digits beyond fraction_digits are dropped.
  static std::optional<Decimal> parse(BytesView text);

  Decimal& operator+=(const Decimal& other);
  auto operator<=>(const Decimal&) const = default;
  /// Without zeros at the end of its fraction.
  Bytes text() const;
  /// This number divided by `count`, to the 17 digits of a double.
  Bytes mean_text(uint64_t count) const;

  __int128 nanos = 0;           // in units of 10^-9, rounded down
  unsigned __int128 finer = 0;  // what is left, in units of 10^-36
};

}  // namespace asterism::jobs
