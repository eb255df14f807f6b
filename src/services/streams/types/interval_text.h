// The text formats of intervals.
#pragma once

#include "services/streams/types/interval.h"

namespace asterism::streams {

/// Takes PostgreSQL's form ('1 day 2 hours ago'), SQL's ('1-2 3 04:05:06') and ISO 8601's with designators ('P1DT2H').
/// Errors: invalid_datetime_format, interval_field_overflow, datetime_field_overflow.
SqlResult<Interval> parse_interval(std::string_view text);

/// With IntervalStyle postgres.
void append_interval(const Interval& span, std::string& out);

}  // namespace asterism::streams
