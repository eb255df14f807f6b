// extract, date_part, date_trunc and date_bin.
#include <cmath>

#include "services/streams/functions/registry.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/scan.h"
#include "services/streams/types/zone.h"

namespace asterism::streams {

namespace {

/// Units after `last` are not recognized.
SqlResult<TimeUnit> unit_for(std::string_view name, Type type, TimeUnit last) {
  if (const auto unit = time_unit_named(name); unit && *unit <= last) return *unit;
  return sql_error(sqlstate::invalid_parameter_value, "unit \"{}\" not recognized for type {}",
                   folded(excerpt_of(name)), name_of(type));
}

std::unexpected<SqlError> unsupported_unit(std::string_view name, Type type) {
  return sql_error(sqlstate::feature_not_supported, "unit \"{}\" not supported for type {}", folded(name),
                   name_of(type));
}

/// For the units up to hour. Seconds and smaller units include their fractions.
Numeric clock_field(TimeUnit unit, int64_t microseconds) {
  if (unit == TimeUnit::hour) return Numeric(microseconds / microseconds_per_hour);
  if (unit == TimeUnit::minute) return Numeric(microseconds / microseconds_per_minute % 60);
  const int scale = unit == TimeUnit::second ? 6 : unit == TimeUnit::millisecond ? 3 : 0;
  return Numeric::from_int128(microseconds % microseconds_per_minute, scale);
}

/// There is no year 0, and likewise no century 0: 1 BC is -1.
int64_t skipping_zero(int64_t number) { return number > 0 ? number : number - 1; }

int64_t calendar_field(TimeUnit unit, int64_t date) {
  const CivilDate civil = civil_of(date);
  switch (unit) {
    case TimeUnit::day:
      return civil.day;
    case TimeUnit::week:
      return iso_week_of(date).week;
    case TimeUnit::month:
      return civil.month;
    case TimeUnit::quarter:
      return (civil.month + 2) / 3;
    case TimeUnit::year:
      return skipping_zero(civil.year);
    case TimeUnit::decade:
      return floor_divide(civil.year, 10);
    case TimeUnit::century:
      return skipping_zero(floor_divide(civil.year + 99, 100));
    case TimeUnit::millennium:
      return skipping_zero(floor_divide(civil.year + 999, 1000));
    case TimeUnit::epoch:
      return (date - unix_epoch_date) * 86'400;
    case TimeUnit::dow:
      return iso_weekday(date) % 7;
    case TimeUnit::isodow:
      return iso_weekday(date);
    case TimeUnit::doy:
      return day_of_year(date);
    case TimeUnit::isoyear:
      return skipping_zero(iso_week_of(date).year);
    case TimeUnit::julian:
      return date - first_date;
    default:
      return 0;  // the clock at a date's midnight
  }
}

Numeric timestamp_field(TimeUnit unit, int64_t time) {
  if (unit <= TimeUnit::hour) return clock_field(unit, time_of_day(time));
  if (unit == TimeUnit::epoch) return Numeric::from_int128(Int128{time} - unix_epoch_timestamp, 6);
  Numeric whole(calendar_field(unit, date_of_timestamp(time)));
  if (unit != TimeUnit::julian) return whole;
  return whole + *divide(Numeric(time_of_day(time)), Numeric(microseconds_per_day));
}

/// `name` tells the three units of a zone's offset apart.
Numeric local_field(TimeUnit unit, std::string_view name, int64_t instant, const Zone* zone) {
  const int64_t offset = zone != nullptr && unit != TimeUnit::epoch ? zone->offset_at(instant) : 0;
  if (unit != TimeUnit::timezone) return timestamp_field(unit, instant + offset);
  if (equals_folded(name, "timezone_hour")) return Numeric(offset / microseconds_per_hour);
  if (equals_folded(name, "timezone_minute")) return Numeric(offset / microseconds_per_minute % 60);
  return Numeric(offset / microseconds_per_second);
}

std::optional<Numeric> interval_field(TimeUnit unit, const Interval& span) {
  if (unit <= TimeUnit::hour) return clock_field(unit, span.microseconds);
  if (unit == TimeUnit::day) return Numeric(span.days);
  if (unit == TimeUnit::month) return Numeric(span.months % 12);
  if (unit == TimeUnit::quarter) return Numeric(span.months % 12 / 3 + 1);
  if (unit >= TimeUnit::year && unit <= TimeUnit::millennium) return Numeric(span.months / length_of(unit).months);
  if (unit != TimeUnit::epoch) return std::nullopt;
  constexpr int64_t rest_of_year = 21 * microseconds_per_day / 4;  // 365.25 days less 12 months of 30
  return Numeric::from_int128(length_of(span) + Int128{span.months / 12} * rest_of_year, 6);
}

/// Fields that repeat are null, and those that grow with time are infinite.
SqlResult<Value> infinite_field(TimeUnit unit, bool is_negative, Type result) {
  const bool grows =
      (unit >= TimeUnit::year && unit <= TimeUnit::epoch) || unit == TimeUnit::isoyear || unit == TimeUnit::julian;
  if (!grows) return Value{};
  if (result == Type::numeric) return Numeric::parse("Infinity");
  return is_negative ? -HUGE_VAL : HUGE_VAL;
}

/// extract yields a numeric, and date_part a float.
SqlResult<Value> extract_field(const Function& self, Arguments in) {
  const Type type = self.parameters[1];
  TRY(const TimeUnit unit, unit_for(in.text(0), type, TimeUnit::timezone));
  const bool lacks_clock = type == Type::date && self.result == Type::numeric;
  if ((unit == TimeUnit::timezone && type != Type::timestamptz) || (unit <= TimeUnit::hour && lacks_clock))
    return unsupported_unit(in.text(0), type);
  std::optional<Numeric> field;
  if (type == Type::interval) {
    field = interval_field(unit, in.interval(1));
  } else if (type == Type::time) {
    if (unit <= TimeUnit::hour || unit == TimeUnit::epoch)
      field = interval_field(unit, {.microseconds = in.integer(1)});
  } else {
    const int64_t time = in.integer(1);
    if (type == Type::date ? is_infinite_date(time) : is_infinite_timestamp(time))
      return infinite_field(unit, time < 0, self.result);
    field = type == Type::date ? Numeric(calendar_field(unit, time))
                               : local_field(unit, in.text(0), time, zone_for(type, in));
  }
  if (!field) return unsupported_unit(in.text(0), type);
  if (self.result == Type::float8) return field->to_double();
  return *std::move(field);
}

/// For the units from day to millennium.
int64_t first_day_of(TimeUnit unit, int64_t date) {
  if (unit == TimeUnit::day) return date;
  if (unit == TimeUnit::week) return date - iso_weekday(date) + 1;
  const CivilDate civil = civil_of(date);
  const int64_t first_year = unit >= TimeUnit::century ? 1 : 0;  // centuries begin with the years 1, 101, ...
  int64_t months = (civil.year - first_year) * 12 + civil.month - 1;
  months -= floor_modulo(months, length_of(unit).months);
  return date_of({.year = floor_divide(months, 12) + first_year, .month = floor_modulo(months, 12) + 1});
}

/// A third argument names the zone. Units below a day keep the time's offset.
SqlResult<Value> truncate_timestamp(const Function& self, Arguments in) {
  const int64_t time = in.integer(1);
  if (is_infinite_timestamp(time)) return time;
  const std::optional<Zone> named = in.size() > 2 ? Zone::abbreviated_or_named(in.text(2)) : std::nullopt;
  if (in.size() > 2 && !named) return unknown_zone(in.text(2));
  TRY(const TimeUnit unit, unit_for(in.text(0), self.result, TimeUnit::millennium));
  const Zone* zone = named ? &*named : zone_for(self.result, in);
  const int64_t local = zone != nullptr ? zone->local_of(time) : time;
  if (unit <= TimeUnit::hour)
    return checked_timestamp(Int128{time} - floor_modulo(local, length_of(unit).microseconds));
  const Int128 midnight = Int128{first_day_of(unit, date_of_timestamp(local))} * microseconds_per_day;
  return zone != nullptr ? zone->instant_of(midnight) : checked_timestamp(midnight);
}

SqlResult<Value> truncate_interval(const Function&, Arguments in) {
  TRY(const TimeUnit unit, unit_for(in.text(0), Type::interval, TimeUnit::millennium));
  if (unit == TimeUnit::week) return unsupported_unit(in.text(0), Type::interval);
  const UnitLength length = length_of(unit);
  Interval span = in.interval(1);
  span.microseconds -= unit <= TimeUnit::hour ? span.microseconds % length.microseconds : span.microseconds;
  if (unit >= TimeUnit::month) {
    span.days = 0;
    span.months -= static_cast<int32_t>(span.months % length.months);
  }
  return span;
}

/// date_bin(stride, time, origin)
SqlResult<Value> bin_timestamp(const Function&, Arguments in) {
  const int64_t time = in.integer(1);
  const int64_t origin = in.integer(2);
  if (is_infinite_timestamp(time)) return time;
  if (is_infinite_timestamp(origin)) return sql_error(sqlstate::datetime_field_overflow, "origin out of range");
  if (in.interval(0).months != 0)
    return sql_error(sqlstate::feature_not_supported,
                     "timestamps cannot be binned into intervals containing months or years");
  const Int128 stride = length_of(in.interval(0));
  if (stride <= 0) return sql_error(sqlstate::datetime_field_overflow, "stride must be greater than zero");
  int64_t distance = 0;
  if (stride > INT64_MAX || __builtin_sub_overflow(time, origin, &distance)) return out_of_range(Type::interval);
  return checked_timestamp(Int128{time} - floor_modulo(distance, static_cast<int64_t>(stride)));
}

}  // namespace

void add_time_fields(Registry& registry) {
  using enum Type;
  for (const Type type : {date, time, timestamp, timestamptz, interval}) {
    registry.add("extract", {text, type}, numeric, extract_field);
    registry.add("date_part", {text, type}, float8, extract_field);
  }
  for (const Type type : {timestamp, timestamptz}) {
    registry.add("date_trunc", {text, type}, type, truncate_timestamp);
    registry.add("date_bin", {interval, type, type}, type, bin_timestamp);
  }
  registry.add("date_trunc", {text, timestamptz, text}, timestamptz, truncate_timestamp);
  registry.add("date_trunc", {text, interval}, interval, truncate_interval);
}

}  // namespace asterism::streams
