#include "engine/base/civil_date.h"

#include <chrono>

namespace asterism {

/// The calendar repeats after one cycle, so std::chrono only needs to compute within the first.
constexpr int64_t calendar_cycle_years = 400, calendar_cycle_days = 146'097;

static std::chrono::year_month month_in_first_cycle(int64_t year, int64_t month) {
  const std::chrono::year in_cycle(static_cast<int>(floor_modulo(year, calendar_cycle_years)));
  return in_cycle / std::chrono::January + std::chrono::months(month - 1);
}

bool CivilDate::exists() const { return month >= 1 && month <= 12 && day >= 1 && day <= days_in_month(year, month); }

int64_t days_since_1970(CivilDate date) {
  const std::chrono::sys_days first(month_in_first_cycle(date.year, date.month) / 1);
  const int64_t cycles = floor_divide(date.year, calendar_cycle_years);
  return cycles * calendar_cycle_days + first.time_since_epoch().count() + date.day - 1;
}

CivilDate civil_date(int64_t days_from_1970) {
  const std::chrono::days in_cycle(floor_modulo(days_from_1970, calendar_cycle_days));
  const std::chrono::year_month_day date{std::chrono::sys_days(in_cycle)};
  const int64_t cycles = floor_divide(days_from_1970, calendar_cycle_days);
  return {.year = cycles * calendar_cycle_years + static_cast<int>(date.year()),
          .month = static_cast<unsigned>(date.month()),
          .day = static_cast<unsigned>(date.day())};
}

int64_t days_in_month(int64_t year, int64_t month) {
  return static_cast<unsigned>((month_in_first_cycle(year, month) / std::chrono::last).day());
}

}  // namespace asterism
