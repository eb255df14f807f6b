// Numbers in columns of dates and timestamps, which count from 1970-01-01 in UTC.
#pragma once

#include "services/streams/types/value.h"

namespace asterism::streams {

/// The numbers are stored.
enum class TimeCount : uint8_t {
  unstated = 1,  // whole milliseconds of the years 1 to 9999: other numbers were meant in another unit
  days = 2,
  seconds = 3,
  milliseconds = 4,
  microseconds = 5,
  nanoseconds = 6,
};

constexpr bool is_stated(TimeCount count) { return count > TimeCount::unstated; }
constexpr bool is_time(Type type) { return is_timestamp(type) || type == Type::date; }

/// A date takes only a stated count. Errors: invalid_text_representation, datetime_field_overflow.
SqlResult<Value> time_of_count(Type type, TimeCount count, const Numeric& number);
/// The inverse, with a fraction where it needs one. The time is finite.
Numeric count_of_time(Type type, TimeCount count, int64_t time);

}  // namespace asterism::streams
