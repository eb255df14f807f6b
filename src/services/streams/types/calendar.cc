#include "services/streams/types/calendar.h"

#include "engine/base/assert.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

struct UnitName {
  std::string_view name;
  TimeUnit unit;
};

/// Frequent names come first.
constexpr auto unit_names = [] {
  using enum TimeUnit;
  return std::to_array<UnitName>({
      // clang-format off
      {"second", second}, {"minute", minute}, {"hour", hour}, {"day", day}, {"week", week}, {"month", month},
      {"year", year}, {"epoch", epoch}, {"dow", dow}, {"isodow", isodow}, {"doy", doy}, {"isoyear", isoyear},
      {"quarter", quarter}, {"qtr", quarter}, {"julian", julian},
      {"microsecond", microsecond}, {"microseconds", microsecond}, {"us", microsecond}, {"usec", microsecond},
      {"usecs", microsecond}, {"usecond", microsecond}, {"useconds", microsecond},
      {"millisecond", millisecond}, {"milliseconds", millisecond}, {"ms", millisecond}, {"msec", millisecond},
      {"msecs", millisecond}, {"msecond", millisecond}, {"mseconds", millisecond},
      {"seconds", second}, {"s", second}, {"sec", second}, {"secs", second},
      {"minutes", minute}, {"m", minute}, {"min", minute}, {"mins", minute},
      {"hours", hour}, {"h", hour}, {"hr", hour}, {"hrs", hour},
      {"days", day}, {"d", day}, {"weeks", week}, {"w", week}, {"months", month}, {"mon", month}, {"mons", month},
      {"years", year}, {"y", year}, {"yr", year}, {"yrs", year},
      {"decade", decade}, {"decades", decade}, {"dec", decade}, {"decs", decade},
      {"century", century}, {"centuries", century}, {"c", century}, {"cent", century},
      {"millennium", millennium}, {"millennia", millennium}, {"millenniums", millennium}, {"mil", millennium},
      {"mils", millennium}, {"timezone", timezone}, {"timezone_hour", timezone}, {"timezone_minute", timezone},
      // clang-format on
  });
}();

}  // namespace

SqlResult<int64_t> checked_timestamp(Int128 time) {
  if (!is_valid_timestamp(time)) return out_of_range(Type::timestamp);
  return static_cast<int64_t>(time);
}

int64_t day_of_year(int64_t date) { return date - date_of({.year = civil_of(date).year}) + 1; }

IsoWeek iso_week_of(int64_t date) {
  const int64_t thursday = date - iso_weekday(date) + 4;  // a week belongs to the year of its Thursday
  return {.year = civil_of(thursday).year, .week = (day_of_year(thursday) + 6) / 7};
}

std::optional<TimeUnit> time_unit_named(std::string_view name) {
  for (const UnitName& known : unit_names)
    if (known.name.size() == name.size() && equals_folded(known.name, name)) return known.unit;
  return std::nullopt;
}

UnitLength length_of(TimeUnit unit) {
  static constexpr auto lengths = std::to_array<UnitLength>({
      {.microseconds = 1},
      {.microseconds = 1000},
      {.microseconds = microseconds_per_second},
      {.microseconds = microseconds_per_minute},
      {.microseconds = microseconds_per_hour},
      {.days = 1},
      {.days = 7},
      {.months = 1},
      {.months = 3},
      {.months = 12},
      {.months = 120},
      {.months = 1200},
      {.months = 12'000},
  });
  ASSERT(unit <= TimeUnit::millennium);
  return lengths[static_cast<size_t>(unit)];
}

}  // namespace asterism::streams
