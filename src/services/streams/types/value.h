// Values and rows. A value does not know its type: its column or expression does.
#pragma once

#include <compare>
#include <variant>

#include "engine/base/bytes.h"
#include "services/streams/types/error.h"
#include "services/streams/types/interval.h"
#include "services/streams/types/numeric.h"
#include "services/streams/types/type.h"

namespace asterism::streams {

using Null = std::monostate;

class Array;

/// | alternative | types |
/// |---|---|
/// | int64_t | the integers; date (days) and the timestamps (microseconds, UTC), from 2000-01-01; time (microseconds) |
/// | double | float4 (rounded to it) and float8 |
/// | std::string | text and unknown (UTF-8 without NUL), jsonb (its text as PostgreSQL prints it), bytea, uuid (16
/// bytes) |
using Value = std::variant<Null, bool, int64_t, double, std::string, Numeric, Interval, Array>;
using Row = std::vector<Value>;

/// The value of every array type (array.h). No element is an array. Copies share their elements.
class Array {
 public:
  static Array of(Row elements);

  const Row& elements() const { return *elements_; }
  size_t heap_bytes() const { return heap_bytes_; }
  bool operator==(const Array& other) const;

 private:
  Array() = default;

  std::shared_ptr<const Row> elements_;
  size_t heap_bytes_ = 0;
};
static_assert(sizeof(Value) <= 40);

inline bool is_null(const Value& value) { return std::holds_alternative<Null>(value); }

/// Of one value's text.
inline constexpr size_t value_bytes_max = 16 << 20;

/// SQL's order of two values of one type, with null last: 1.0 equals 1.00, and NaN is greatest. Texts go by bytes.
std::weak_ordering compare(const Value& left, const Value& right);
/// The bytes of a text or of an array's elements, and 0 for other values.
inline size_t payload_bytes_of(const Value& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return text->size();
  const auto* array = std::get_if<Array>(&value);
  return array != nullptr ? array->heap_bytes() : 0;
}
/// An estimate of what the row takes in memory.
size_t memory_of(const Row& row);

}  // namespace asterism::streams
