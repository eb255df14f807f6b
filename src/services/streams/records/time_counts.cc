#include "services/streams/records/time_counts.h"

#include "services/streams/types/calendar.h"

namespace asterism::streams {

namespace {

/// Of 0001-01-01 and 10000-01-01.
constexpr int64_t first_plausible_ms = -62'135'596'800'000, plausible_end_ms = 253'402'300'800'000;

Numeric microseconds_of(TimeCount count) {
  if (count == TimeCount::days) return Numeric(microseconds_per_day);
  if (count == TimeCount::seconds) return Numeric(microseconds_per_second);
  if (count == TimeCount::nanoseconds) return Numeric::from_int128(1, 3);
  return Numeric(count == TimeCount::microseconds ? 1 : 1000);
}

SqlStatus check_milliseconds(const Numeric& number) {
  if (number.scale() > 0 && number.trimmed().scale() > 0)
    return sql_error(sqlstate::invalid_text_representation,
                     "{:.40} is no whole number of milliseconds; give the table time_unit = 'seconds'",
                     number.to_string());
  const int64_t ms = number.to_int64().value_or(INT64_MAX);
  if (ms >= first_plausible_ms && ms < plausible_end_ms) return {};
  return sql_error(
      sqlstate::datetime_field_overflow,
      "{:.40} milliseconds are outside the years 1 to 9999; give the table a time_unit, such as 'microseconds'",
      number.to_string());
}

}  // namespace

SqlResult<Value> time_of_count(Type type, TimeCount count, const Numeric& number) {
  if (!is_stated(count)) TRY_STATUS(check_milliseconds(number));
  const std::optional<int64_t> us = (number * microseconds_of(count)).rounded(0, Rounding::floor).to_int64();
  if (!us) return sql_error(sqlstate::datetime_field_overflow, "timestamp out of range");
  TRY(const int64_t time, checked_timestamp(Int128{*us} + unix_epoch_timestamp));
  return type == Type::date ? date_of_timestamp(time) : time;
}

Numeric count_of_time(Type type, TimeCount count, int64_t time) {
  constexpr int fraction_digits = 12;  // a microsecond of a day needs them
  const Int128 us = Int128{time} * (type == Type::date ? microseconds_per_day : 1) - unix_epoch_timestamp;
  return Numeric::from_int128(us).quotient(microseconds_of(count), fraction_digits, Rounding::ceiling).trimmed();
}

}  // namespace asterism::streams
