// Seeded values of every type, for tests of properties.
#pragma once

#include <cmath>
#include <random>

#include "services/streams/types/array.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/formats.h"

namespace asterism::streams {

/// Short values are frequent, so that equal ones and common prefixes occur.
class RandomValues {
 public:
  explicit RandomValues(uint64_t seed) : random_(seed) {}

  /// Never unknown.
  Type type() {
    const auto scalar = static_cast<Type>(1 + below(type_count - 1));
    return below(4) == 0 ? array_of(scalar) : scalar;
  }
  Value value_or_null(Type type) { return below(10) == 0 ? Value{} : value(type); }

  Value value(Type type) {
    if (is_array(type)) return array(element_of(type));
    switch (type) {
      case Type::boolean:
        return below(2) == 0;
      case Type::float4:
        return double{static_cast<float>(real())};
      case Type::float8:
        return real();
      case Type::numeric:
        return numeric();
      case Type::text:
        return joined({"a", "b", "\x01", "\x02", "\"", "\\", "\n", "é", "😀"}, below(5));
      case Type::bytea:
      case Type::uuid:
        return joined({{"\0", 1}, "\x01", "\x02", "\xff"}, type == Type::uuid ? 16 : below(5));
      case Type::jsonb:
        return *parse_text(type, joined({"1.50", "true", "[]", R"("a\n")", R"({"b":[null,{}],"a":"]"})"}, 1));
      case Type::date:
        return below(20) == 0 ? date_infinity : std::max(integer(30), first_date);
      case Type::timestamp:
      case Type::timestamptz:
        return below(20) == 0 ? timestamp_minus_infinity : std::max(integer(62), first_date * microseconds_per_day);
      case Type::time:
        return static_cast<int64_t>(below(microseconds_per_day + 1));
      case Type::interval:
        return Interval{.microseconds = below(2) == 0 ? integer(2) * microseconds_per_day : integer(64),
                        .days = static_cast<int32_t>(below(2) == 0 ? integer(2) * 30 : integer(32)),
                        .months = static_cast<int32_t>(integer(below(2) == 0 ? 2 : 32))};
      default:
        return integer(8 * size_of(type));
    }
  }

 private:
  uint64_t below(uint64_t bound) { return random_() % bound; }
  int64_t integer(uint64_t bits_max) { return static_cast<int64_t>(random_()) >> (63 - below(bits_max)); }

  Value array(Type element) {
    Row elements(below(4));
    for (Value& each : elements) each = value_or_null(element);
    return make_array(std::move(elements));
  }

  double real() {
    constexpr double special[] = {0.0, -0.0, 1.5, HUGE_VAL, -HUGE_VAL, NAN, 5e-324};
    const auto any = std::bit_cast<double>(random_());
    return below(3) == 0 || std::isnan(any) ? special[below(std::size(special))] : any;
  }

  Numeric numeric() {
    if (below(30) == 0) return Numeric::nan();
    const std::string digits = joined({"0", "0", "1", "9"}, below(2) == 0 ? below(4) : below(40));
    const auto scale = static_cast<int>(below(10) == 0 ? below(400) : below(4));
    return Numeric::from_digits(below(2) == 0, digits, (below(10) == 0 ? 300 : 0) - scale, scale);
  }

  std::string joined(std::initializer_list<std::string_view> pieces, size_t count) {
    std::string text;
    for (size_t i = 0; i < count; ++i) text += pieces.begin()[below(pieces.size())];
    return text;
  }

  std::mt19937_64 random_;
};

/// Equal only for values that print alike, also for NaN and -0.
inline std::string shown_as(Type type, const Value& value) {
  std::string text = is_null(value) ? "null" : "=";
  if (!is_null(value)) append_text(type, value, text);
  return text;
}

}  // namespace asterism::streams
