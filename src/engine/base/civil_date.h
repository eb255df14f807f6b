// The proleptic Gregorian calendar, also beyond the years -32767 to 32767 that std::chrono has.
#pragma once

#include <cstdint>

namespace asterism {

/// For a positive divisor; the quotient rounds down, and the remainder is never negative.
constexpr int64_t floor_divide(int64_t value, int64_t divisor) { return value / divisor - (value % divisor < 0); }
constexpr int64_t floor_modulo(int64_t value, int64_t divisor) {
  return value % divisor + (value % divisor < 0 ? divisor : 0);
}

struct CivilDate {
  int64_t year = 2000;  // 0 is 1 BC
  int64_t month = 1, day = 1;

  /// As it is written before "AD" or "BC".
  int64_t year_of_era() const { return year > 0 ? year : 1 - year; }
  /// Whether the month and the day exist.
  bool exists() const;
};

/// For years below 2^40. A month or a day that does not exist carries over into the next ones.
int64_t days_since_1970(CivilDate date);
CivilDate civil_date(int64_t days_from_1970);
int64_t days_in_month(int64_t year, int64_t month);

}  // namespace asterism
