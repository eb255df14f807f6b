// PostgreSQL's type interval, and its arithmetic.
#pragma once

#include "services/streams/types/numeric.h"

namespace asterism::streams {

inline constexpr int64_t microseconds_per_second = 1'000'000;
inline constexpr int64_t microseconds_per_minute = 60 * microseconds_per_second;
inline constexpr int64_t microseconds_per_hour = 60 * microseconds_per_minute;
inline constexpr int64_t microseconds_per_day = 24 * microseconds_per_hour;
/// Where an interval is not added to a date.
inline constexpr int64_t days_per_month = 30;

struct Interval {
  int64_t microseconds = 0;
  int32_t days = 0, months = 0;
  bool operator==(const Interval&) const = default;
};

/// In microseconds. Intervals are compared by it.
constexpr Int128 length_of(const Interval& span) {
  return Int128{span.months * days_per_month + span.days} * microseconds_per_day + span.microseconds;
}

/// Errors of all these: datetime_field_overflow.
SqlResult<Interval> checked_interval(Int128 months, Int128 days, Int128 microseconds);
SqlResult<Interval> add(const Interval& left, const Interval& right);
SqlResult<Interval> subtract(const Interval& left, const Interval& right);
/// Fractions of months become days, and fractions of days become time.
SqlResult<Interval> multiply(const Interval& span, double factor);
/// Also division_by_zero.
SqlResult<Interval> divide(const Interval& span, double divisor);

}  // namespace asterism::streams
