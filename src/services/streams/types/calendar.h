// The proleptic Gregorian calendar, and the ranges of dates and timestamps. Both count from 2000-01-01.
#pragma once

#include <array>

#include "engine/base/civil_date.h"
#include "services/streams/types/interval.h"

namespace asterism::streams {

/// 'infinity' and '-infinity' are the extremes of the integers that PostgreSQL stores them in.
inline constexpr int64_t date_infinity = INT32_MAX, date_minus_infinity = INT32_MIN;
inline constexpr int64_t timestamp_infinity = INT64_MAX, timestamp_minus_infinity = INT64_MIN;
/// 4714-11-24 BC, the first day of both types, which is Julian day 0.
inline constexpr int64_t first_date = -2'451'545;
/// 1970-01-01.
inline constexpr int64_t unix_epoch_date = -10'957;
inline constexpr int64_t unix_epoch_timestamp = unix_epoch_date * microseconds_per_day;

constexpr bool is_infinite_date(int64_t date) { return date == date_infinity || date == date_minus_infinity; }
constexpr bool is_infinite_timestamp(int64_t time) {
  return time == timestamp_infinity || time == timestamp_minus_infinity;
}
/// Finite, and not after 5874897-12-31.
constexpr bool is_valid_date(int64_t date) { return date >= first_date && date < 2'145'031'949; }
/// Finite, and not after 294276-12-31.
constexpr bool is_valid_timestamp(Int128 time) {
  return time >= Int128{first_date} * microseconds_per_day && time < Int128{106'751'983} * microseconds_per_day;
}
/// Of the type time, which includes 24:00.
constexpr bool is_valid_time(int64_t time) { return time >= 0 && time <= microseconds_per_day; }
/// Errors: datetime_field_overflow.
SqlResult<int64_t> checked_timestamp(Int128 time);

/// For years below 2^40.
inline int64_t date_of(CivilDate civil) { return days_since_1970(civil) + unix_epoch_date; }
inline CivilDate civil_of(int64_t date) { return civil_date(date - unix_epoch_date); }

/// Of a finite timestamp.
constexpr int64_t date_of_timestamp(int64_t time) { return floor_divide(time, microseconds_per_day); }
constexpr int64_t time_of_day(int64_t time) { return floor_modulo(time, microseconds_per_day); }

/// Monday is 1 and Sunday is 7.
constexpr int64_t iso_weekday(int64_t date) { return floor_modulo(date + 5, 7) + 1; }
/// From 1.
int64_t day_of_year(int64_t date);

struct IsoWeek {
  int64_t year, week;
};
IsoWeek iso_week_of(int64_t date);

inline constexpr std::array<std::string_view, 12> month_names{"January",   "February", "March",    "April",
                                                              "May",       "June",     "July",     "August",
                                                              "September", "October",  "November", "December"};
inline constexpr std::array<std::string_view, 7> weekday_names{"Monday", "Tuesday",  "Wednesday", "Thursday",
                                                               "Friday", "Saturday", "Sunday"};

/// What intervals are written in and times are truncated to, in ascending order; then what only extract() knows.
enum class TimeUnit : uint8_t {
  microsecond,
  millisecond,
  second,
  minute,
  hour,
  day,
  week,
  month,
  quarter,
  year,
  decade,
  century,
  millennium,
  epoch,
  dow,
  isodow,
  doy,
  isoyear,
  julian,
  timezone,
};

/// By any of PostgreSQL's spellings, in either case.
std::optional<TimeUnit> time_unit_named(std::string_view name);

/// The length of a unit up to millennium. Exactly one of its fields is not 0.
struct UnitLength {
  int64_t months = 0, days = 0, microseconds = 0;
};
UnitLength length_of(TimeUnit unit);

}  // namespace asterism::streams
