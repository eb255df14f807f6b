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

/// | alternative | types |
/// |---|---|
/// | int64_t | the integers; date (days) and the timestamps (microseconds, UTC), from 2000-01-01 |
/// | double | float4 (rounded to it) and float8 |
/// | std::string | text and unknown (UTF-8 without NUL), jsonb (its text as PostgreSQL prints it), bytea, uuid (16
/// bytes) |
using Value = std::variant<Null, bool, int64_t, double, std::string, Numeric, Interval>;
static_assert(sizeof(Value) <= 40);
using Row = std::vector<Value>;

inline bool is_null(const Value& value) { return std::holds_alternative<Null>(value); }

/// Of one value's text.
inline constexpr size_t value_bytes_max = 16 << 20;

/// SQL's order of two values of one type, with null last: 1.0 equals 1.00, and NaN is greatest. Texts go by bytes.
std::weak_ordering compare(const Value& left, const Value& right);
/// An estimate of what the row takes in memory.
size_t memory_of(const Row& row);

}  // namespace asterism::streams
