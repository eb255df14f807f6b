// Sums and differences of dates, timestamps and intervals, their casts, and the functions that construct them.
#include <cmath>

#include "services/streams/functions/registry.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/scan.h"
#include "services/streams/types/time_text.h"

namespace asterism::streams {

namespace {

SqlResult<int64_t> midnight_of(int64_t date) {
  if (is_infinite_date(date)) return date < 0 ? timestamp_minus_infinity : timestamp_infinity;
  if (!is_valid_timestamp(Int128{date} * microseconds_per_day))
    return sql_error(sqlstate::datetime_field_overflow, "date out of range for timestamp");
  return date * microseconds_per_day;
}

/// A null zone is UTC.
int64_t local_in(const Zone* zone, int64_t instant) { return zone != nullptr ? zone->local_of(instant) : instant; }
SqlResult<int64_t> instant_in(const Zone* zone, int64_t local) {
  return zone != nullptr && !is_infinite_timestamp(local) ? zone->instant_of(local) : local;
}

SqlResult<Value> date_to_timestamp(const Function& self, Arguments in) {
  TRY(const int64_t midnight, midnight_of(in.integer(0)));
  return instant_in(zone_for(self.result, in), midnight);
}

SqlResult<Value> timestamp_to_instant(const Function&, Arguments in) { return instant_in(in.zone(), in.integer(0)); }

SqlResult<Value> instant_to_timestamp(const Function&, Arguments in) {
  if (is_infinite_timestamp(in.integer(0))) return in[0];
  return checked_timestamp(local_in(in.zone(), in.integer(0)));
}

SqlResult<Value> timestamp_to_date(const Function& self, Arguments in) {
  const int64_t time = local_in(zone_for(self.parameters[0], in), in.integer(0));
  if (is_infinite_timestamp(time)) return time < 0 ? date_minus_infinity : date_infinity;
  if (!is_valid_date(date_of_timestamp(time))) return out_of_range(Type::date);
  return date_of_timestamp(time);
}

/// date + integer, integer + date and date - integer.
SqlResult<Value> shift_date(const Function& self, Arguments in) {
  const size_t place = self.parameters[0] == Type::date ? 0 : 1;
  const int64_t date = in.integer(place);
  if (is_infinite_date(date)) return date;
  const int64_t shifted = self.name == "-" ? date - in.integer(1) : date + in.integer(1 - place);
  if (!is_valid_date(shifted)) return out_of_range(Type::date);
  return shifted;
}

SqlResult<Value> date_difference(const Function&, Arguments in) {
  if (is_infinite_date(in.integer(0)) || is_infinite_date(in.integer(1)))
    return sql_error(sqlstate::datetime_field_overflow, "cannot subtract infinite dates");
  return in.integer(0) - in.integer(1);
}

/// `sign` is 1 or -1.
SqlResult<int64_t> shifted_timestamp(int64_t time, const Interval& span, int64_t sign) {
  if (is_infinite_timestamp(time)) return time;
  int64_t date = date_of_timestamp(time);
  if (span.months != 0) {
    const CivilDate civil = civil_of(date);
    const int64_t months = civil.year * 12 + civil.month - 1 + sign * span.months;
    const int64_t year = floor_divide(months, 12);
    const int64_t month = floor_modulo(months, 12) + 1;
    date = date_of({.year = year, .month = month, .day = std::min(civil.day, days_in_month(year, month))});
  }
  const Int128 midnight = Int128{date + sign * span.days} * microseconds_per_day;
  return checked_timestamp(midnight + time_of_day(time) + Int128{sign} * span.microseconds);
}

/// Months and then days are added to what the zone's clocks show, and the rest to the instant. `zone` may be null.
SqlResult<int64_t> shifted_in(const Zone* zone, int64_t time, const Interval& span, int64_t sign) {
  if (zone == nullptr || is_infinite_timestamp(time)) return shifted_timestamp(time, span, sign);
  for (const Interval& part : {Interval{.months = span.months}, Interval{.days = span.days}}) {
    if (part == Interval()) continue;
    TRY(const int64_t local, shifted_timestamp(zone->local_of(time), part, sign));
    TRY(time, zone->instant_of(local));
  }
  return shifted_timestamp(time, {.microseconds = span.microseconds}, sign);
}

/// A date or timestamp plus or minus an interval, and an interval plus one of them.
SqlResult<Value> shift_timestamp(const Function& self, Arguments in) {
  const size_t place = self.parameters[0] == Type::interval ? 1 : 0;
  int64_t time = in.integer(place);
  if (self.parameters[place] == Type::date) {
    TRY(time, midnight_of(time));
  }
  return shifted_in(zone_for(self.result, in), time, in.interval(1 - place), self.name == "-" ? -1 : 1);
}

SqlResult<Value> timestamp_series(const Function& self, Arguments in) {
  const Int128 step = length_of(in.interval(2));
  if (step == 0) return sql_error(sqlstate::invalid_parameter_value, "step size cannot equal zero");
  ArrayBuilder series;
  // A time that overflows is beyond the last.
  for (SqlResult<int64_t> time = in.integer(0); time && (step > 0 ? *time <= in.integer(1) : *time >= in.integer(1));
       time = shifted_in(zone_for(self.result, in), *time, in.interval(2), 1))
    TRY_STATUS(series.add(*time));
  return series.finish();
}

SqlResult<Value> timestamp_difference(const Function&, Arguments in) {
  if (is_infinite_timestamp(in.integer(0)) || is_infinite_timestamp(in.integer(1)))
    return sql_error(sqlstate::datetime_field_overflow, "cannot subtract infinite timestamps");
  const Int128 length = Int128{in.integer(0)} - in.integer(1);
  return checked_interval(0, length / microseconds_per_day, length % microseconds_per_day);
}

/// Subtracts field by field. A borrowed month has the length of the earlier timestamp's month.
SqlResult<Value> timestamp_age(const Function& self, Arguments in) {
  const Zone* zone = zone_for(self.parameters[0], in);
  const int64_t earlier = local_in(zone, std::min(in.integer(0), in.integer(1)));
  const int64_t later = local_in(zone, std::max(in.integer(0), in.integer(1)));
  if (is_infinite_timestamp(earlier) || is_infinite_timestamp(later)) return out_of_range(Type::timestamp);
  const CivilDate from = civil_of(date_of_timestamp(earlier));
  const CivilDate to = civil_of(date_of_timestamp(later));
  int64_t months = (to.year - from.year) * 12 + to.month - from.month;
  int64_t days = to.day - from.day;
  int64_t time = time_of_day(later) - time_of_day(earlier);
  if (time < 0) {
    time += microseconds_per_day;
    --days;
  }
  if (days < 0) {
    days += days_in_month(from.year, from.month);
    --months;
  }
  const Int128 sign = in.integer(0) < in.integer(1) ? -1 : 1;
  return checked_interval(sign * months, sign * days, sign * time);
}

SqlResult<Value> interval_sum(const Function&, Arguments in) { return add(in.interval(0), in.interval(1)); }
SqlResult<Value> interval_difference(const Function&, Arguments in) { return subtract(in.interval(0), in.interval(1)); }
SqlResult<Value> interval_negation(const Function&, Arguments in) { return subtract({}, in.interval(0)); }
SqlResult<Value> interval_quotient(const Function&, Arguments in) { return divide(in.interval(0), in.real(1)); }
SqlResult<Value> interval_product(const Function& self, Arguments in) {
  const size_t place = self.parameters[0] == Type::interval ? 0 : 1;
  return multiply(in.interval(place), in.real(1 - place));
}

SqlResult<Value> justify_hours(const Function&, Arguments in) {
  const Interval& span = in.interval(0);
  const Int128 length = Int128{span.days} * microseconds_per_day + span.microseconds;
  return checked_interval(span.months, length / microseconds_per_day, length % microseconds_per_day);
}

SqlResult<Value> justify_days(const Function&, Arguments in) {
  const Interval& span = in.interval(0);
  const int64_t days = span.months * days_per_month + span.days;
  return checked_interval(days / days_per_month, days % days_per_month, span.microseconds);
}

SqlResult<Value> justify_interval(const Function&, Arguments in) {
  const Int128 length = length_of(in.interval(0));
  const Int128 days = length / microseconds_per_day;
  return checked_interval(days / days_per_month, days % days_per_month, length % microseconds_per_day);
}

SqlResult<int64_t> offset_of_zone(const Value& zone) {
  const auto* span = std::get_if<Interval>(&zone);
  if (span == nullptr) return parse_zone(std::get<std::string>(zone));
  if (span->months != 0 || span->days != 0)
    return sql_error(sqlstate::invalid_parameter_value, "interval time zone must not include months or days");
  return span->microseconds / microseconds_per_second * microseconds_per_second;
}

SqlResult<Value> at_time_zone(const Function& self, Arguments in) {
  const int64_t time = in.integer(1);
  if (is_infinite_timestamp(time)) return time;
  const auto* name = std::get_if<std::string>(&in[0]);
  if (name != nullptr && in.zone() != nullptr) {
    if (const std::optional<Zone> zone = Zone::abbreviated_or_named(*name))
      return self.result == Type::timestamp ? checked_timestamp(zone->local_of(time)) : zone->instant_of(time);
    if (!parse_zone(*name)) return unknown_zone(*name);
  }
  TRY(const Int128 east, offset_of_zone(in[0]));
  return checked_timestamp(self.result == Type::timestamp ? time + east : time - east);
}

SqlResult<Value> from_unix_seconds(const Function&, Arguments in) {
  const double seconds = in.real(0);
  if (std::isnan(seconds)) return sql_error(sqlstate::datetime_field_overflow, "timestamp cannot be NaN");
  if (std::isinf(seconds)) return seconds < 0 ? timestamp_minus_infinity : timestamp_infinity;
  const double time = std::rint((seconds + static_cast<double>(unix_epoch_date * 86'400)) * 1e6);
  if (std::abs(time) >= 0x1p63 || !is_valid_timestamp(static_cast<int64_t>(time)))
    return sql_error(sqlstate::datetime_field_overflow, "timestamp out of range: \"{:g}\"", seconds);
  return static_cast<int64_t>(time);
}

/// From the first three arguments. A negative year is BC.
SqlResult<int64_t> date_of_arguments(Arguments in) {
  const int64_t year = in.integer(0);
  const CivilDate civil{.year = year < 0 ? year + 1 : year, .month = in.integer(1), .day = in.integer(2)};
  const bool exists = year != 0 && civil.exists();
  if (exists && is_valid_date(date_of(civil))) return date_of(civil);
  return sql_error(sqlstate::datetime_field_overflow, "date {}out of range: {}-{:02}-{:02}",
                   exists ? "" : "field value ", civil.year, civil.month, civil.day);
}

SqlResult<Value> make_date(const Function&, Arguments in) { return date_of_arguments(in); }

SqlResult<Value> make_timestamp(const Function& self, Arguments in) {
  TRY(const int64_t date, date_of_arguments(in));
  TRY(const int64_t clock, time_of_arguments(in, 3));
  TRY(const int64_t local, checked_timestamp(Int128{date} * microseconds_per_day + clock));
  if (in.size() == 6) return instant_in(zone_for(self.result, in), local);
  // Unlike in AT TIME ZONE, a bare offset counts to the east.
  const std::string_view name = in.text(6);
  if (name.starts_with('+') || name.starts_with('-')) {
    TRY(const int64_t westward, parse_zone(name));
    return checked_timestamp(Int128{local} + westward);
  }
  const std::optional<Zone> zone = name.empty() || is_digit(name[0]) ? std::nullopt : Zone::abbreviated_or_named(name);
  if (!zone) return unknown_zone(name);
  return zone->instant_of(local);
}

/// make_interval(years, months, weeks, days, hours, mins, secs); arguments that are left out at the end are 0.
SqlResult<Value> make_interval(const Function&, Arguments in) {
  const auto field = [&](size_t index) -> Int128 { return index < in.size() ? in.integer(index) : 0; };
  const double microseconds = in.size() > 6 ? std::rint(in.real(6) * 1e6) : 0;
  if (std::isnan(microseconds) || std::abs(microseconds) >= 0x1p63) return out_of_range(Type::interval);
  const Int128 minutes = field(4) * 60 + field(5);
  return checked_interval(field(0) * 12 + field(1), field(2) * 7 + field(3),
                          minutes * microseconds_per_minute + static_cast<int64_t>(microseconds));
}

SqlResult<Value> is_finite_time(const Function& self, Arguments in) {
  return !(self.parameters[0] == Type::date ? is_infinite_date(in.integer(0)) : is_infinite_timestamp(in.integer(0)));
}

void add_interval_arithmetic(Registry& registry) {
  using enum Type;
  registry.add("+", {interval, interval}, interval, interval_sum);
  registry.add("-", {interval, interval}, interval, interval_difference);
  registry.add("-", {interval}, interval, interval_negation);
  registry.add("*", {interval, float8}, interval, interval_product);
  registry.add("*", {float8, interval}, interval, interval_product);
  registry.add("/", {interval, float8}, interval, interval_quotient);
  registry.add("justify_hours", {interval}, interval, justify_hours);
  registry.add("justify_days", {interval}, interval, justify_days);
  registry.add("justify_interval", {interval}, interval, justify_interval);
  std::vector<Type> fields{int4, int4, int4, int4, int4, int4, float8};
  for (; !fields.empty(); fields.pop_back()) registry.add("make_interval", fields, interval, make_interval);
  registry.add("make_interval", fields, interval, make_interval);
}

}  // namespace

void add_time_arithmetic(Registry& registry) {
  using enum Type;
  add_interval_arithmetic(registry);
  registry.add_cast(timestamp, timestamptz, CastContext::implicit, timestamp_to_instant).may_fail = false;
  registry.add_cast(timestamptz, timestamp, CastContext::assignment, instant_to_timestamp).may_fail = false;
  for (const Type type : {timestamp, timestamptz}) {
    registry.add_cast(date, type, CastContext::implicit, date_to_timestamp);
    registry.add_cast(type, date, CastContext::assignment, timestamp_to_date).may_fail = false;
    registry.add("-", {type, type}, interval, timestamp_difference);
    registry.add("generate_series", {type, type, interval}, array_of(type), timestamp_series);
    registry.add("age", {type, type}, interval, timestamp_age);
    for (const Type zone : {text, interval})
      registry.add("timezone", {zone, type}, type == timestamp ? timestamptz : timestamp, at_time_zone);
  }
  for (const Type type : {date, timestamp, timestamptz}) {
    const Type result = type == date ? timestamp : type;
    registry.add("+", {type, interval}, result, shift_timestamp);
    registry.add("+", {interval, type}, result, shift_timestamp);
    registry.add("-", {type, interval}, result, shift_timestamp);
    registry.add_total("isfinite", {type}, boolean, is_finite_time);
  }
  registry.add("+", {date, int4}, date, shift_date);
  registry.add("+", {int4, date}, date, shift_date);
  registry.add("-", {date, int4}, date, shift_date);
  registry.add("-", {date, date}, int4, date_difference);
  registry.add("to_timestamp", {float8}, timestamptz, from_unix_seconds);
  registry.add("make_date", {int4, int4, int4}, date, make_date);
  registry.add("make_timestamp", {int4, int4, int4, int4, int4, float8}, timestamp, make_timestamp);
  registry.add("make_timestamptz", {int4, int4, int4, int4, int4, float8}, timestamptz, make_timestamp);
  registry.add("make_timestamptz", {int4, int4, int4, int4, int4, float8, text}, timestamptz, make_timestamp);
}

}  // namespace asterism::streams
