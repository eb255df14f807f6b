// The casts and the arithmetic of the type time, and OVERLAPS.
#include <cmath>

#include "services/streams/functions/registry.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/zone.h"

namespace asterism::streams {

namespace {

SqlResult<Value> time_of_timestamp(const Function& self, Arguments in) {
  if (is_infinite_timestamp(in.integer(0))) return Value{};
  const Zone* zone = zone_for(self.parameters[0], in);
  return time_of_day(zone != nullptr ? zone->local_of(in.integer(0)) : in.integer(0));
}

SqlResult<Value> time_of_interval(const Function&, Arguments in) { return time_of_day(in.interval(0).microseconds); }
SqlResult<Value> time_as_interval(const Function&, Arguments in) { return Interval{.microseconds = in.integer(0)}; }
SqlResult<Value> time_difference(const Function&, Arguments in) {
  return Interval{.microseconds = in.integer(0) - in.integer(1)};
}

/// It wraps around at midnight.
SqlResult<Value> shift_time(const Function& self, Arguments in) {
  const size_t place = self.parameters[0] == Type::time ? 0 : 1;
  const int64_t shift = time_of_day(in.interval(1 - place).microseconds);
  return time_of_day(in.integer(place) + (self.name == "-" ? -shift : shift));
}

SqlResult<Value> date_at_time(const Function& self, Arguments in) {
  const size_t place = self.parameters[0] == Type::date ? 0 : 1;
  const int64_t date = in.integer(place);
  if (is_infinite_date(date)) return date < 0 ? timestamp_minus_infinity : timestamp_infinity;
  return checked_timestamp(Int128{date} * microseconds_per_day + in.integer(1 - place));
}

SqlResult<Value> make_time(const Function&, Arguments in) { return time_of_arguments(in, 0); }

/// The ends of a period, the earlier one first. Only its end can be null, unless both are.
std::pair<const Value*, const Value*> period_at(Arguments in, size_t first) {
  if (compare(in[first], in[first + 1]) > 0) return {&in[first + 1], &in[first]};
  return {&in[first], &in[first + 1]};
}

SqlResult<Value> periods_overlap(const Function&, Arguments in) {
  auto earlier = period_at(in, 0), later = period_at(in, 2);
  if (is_null(*earlier.first) || is_null(*later.first)) return Value{};
  const std::weak_ordering starts = compare(*earlier.first, *later.first);
  if (starts > 0) std::swap(earlier, later);
  if (is_null(*earlier.second)) return Value{};
  if (starts != 0 && compare(*later.first, *earlier.second) < 0) return true;
  return is_null(*later.second) ? Value{} : Value(starts == 0);
}

}  // namespace

SqlResult<int64_t> time_of_arguments(Arguments in, size_t first) {
  const int64_t hour = in.integer(first);
  const int64_t minute = in.integer(first + 1);
  const double seconds = in.real(first + 2);
  const double clock = static_cast<double>(hour * 60 + minute) * microseconds_per_minute + std::rint(seconds * 1e6);
  const bool are_fields_valid = hour >= 0 && minute >= 0 && minute < 60 && seconds >= 0 && seconds <= 60;
  if (are_fields_valid && clock <= microseconds_per_day) return static_cast<int64_t>(clock);
  return sql_error(sqlstate::datetime_field_overflow, "time field value out of range: {}:{:02}:{:02g}", hour, minute,
                   seconds);
}

void add_time_of_day(Registry& registry) {
  using enum Type;
  for (const Type type : {timestamp, timestamptz})
    registry.add_cast(type, time, CastContext::assignment, time_of_timestamp).may_fail = false;
  registry.add_cast(interval, time, CastContext::assignment, time_of_interval).may_fail = false;
  registry.add_cast(time, interval, CastContext::implicit, time_as_interval).may_fail = false;
  registry.add_total("-", {time, time}, interval, time_difference);
  registry.add_total("-", {time, interval}, time, shift_time);
  registry.add_total("+", {time, interval}, time, shift_time);
  registry.add_total("+", {interval, time}, time, shift_time);
  registry.add("+", {date, time}, timestamp, date_at_time);
  registry.add("+", {time, date}, timestamp, date_at_time);
  registry.add("make_time", {int4, int4, float8}, time, make_time);
}

void add_overlaps(Registry& registry) {
  using enum Type;
  for (const Type type : {timestamp, timestamptz, time})
    registry.add("overlaps", {type, type, type, type}, boolean, periods_overlap).is_strict = false;
}

}  // namespace asterism::streams
