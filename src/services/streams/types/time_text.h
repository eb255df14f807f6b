// The text formats of dates and timestamps. `zone` is as formats.h says.
#pragma once

#include "services/streams/types/type.h"
#include "services/streams/types/zone.h"

namespace asterism::streams {

/// They take ISO 8601, month/day/year, and dates with the month's name. Errors: PostgreSQL's; feature_not_supported for
/// a named zone without `zone`, and for words that read the clock, such as 'now'.
SqlResult<int64_t> parse_date(std::string_view text, const Zone* zone);
SqlResult<int64_t> parse_timestamp(Type type, std::string_view text, const Zone* zone);
/// A date before the time of day, and a zone behind it, are ignored.
SqlResult<int64_t> parse_time(std::string_view text);

/// UTC or a numeric zone of AT TIME ZONE, in microseconds east of Greenwich. As in POSIX and PostgreSQL, '+02' lies to
/// the west.
SqlResult<int64_t> parse_zone(std::string_view text);

enum class TimeStyle : uint8_t {
  sql,   // 2001-02-03 04:05:06+00
  json,  // 2001-02-03T04:05:06+00:00
};

void append_date(int64_t date, std::string& out);
void append_timestamp(Type type, int64_t time, TimeStyle style, const Zone* zone, std::string& out);
/// "04:05:06.7"; the hours may be more than 24.
void append_clock(uint64_t microseconds, std::string& out);

}  // namespace asterism::streams
