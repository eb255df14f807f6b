#include "services/streams/types/interval.h"

#include <cmath>

#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

double to_six_places(double value) { return std::rint(value * 1e6) / 1e6; }

SqlResult<Interval> interval_of_fractions(double months, double days, double microseconds) {
  constexpr double seconds_per_day = 86'400;
  // NaN fails these comparisons, too.
  const bool is_convertible = std::abs(months) < 0x1p32 && std::abs(days) < 0x1p32 && std::abs(microseconds) < 0x1p64;
  if (!is_convertible) return out_of_range(Type::interval);
  const double spilled_days = to_six_places((months - std::trunc(months)) * days_per_month);
  const double day_fraction = days - std::trunc(days) + spilled_days - std::trunc(spilled_days);
  const double spilled_seconds = to_six_places(day_fraction * seconds_per_day);
  const double carried_days = std::trunc(spilled_seconds / seconds_per_day);
  const double whole_days = std::trunc(days) + std::trunc(spilled_days) + carried_days;
  const double time = std::rint(microseconds + (spilled_seconds - carried_days * seconds_per_day) * 1e6);
  if (time < -0x1p63 || time >= 0x1p63) return out_of_range(Type::interval);
  return checked_interval(static_cast<int64_t>(months), static_cast<int64_t>(whole_days), static_cast<int64_t>(time));
}

}  // namespace

SqlResult<Interval> checked_interval(Int128 months, Int128 days, Int128 microseconds) {
  const Interval span{.microseconds = static_cast<int64_t>(microseconds),
                      .days = static_cast<int32_t>(days),
                      .months = static_cast<int32_t>(months)};
  if (span.months != months || span.days != days || span.microseconds != microseconds)
    return out_of_range(Type::interval);
  return span;
}

SqlResult<Interval> add(const Interval& left, const Interval& right) {
  return checked_interval(Int128{left.months} + right.months, Int128{left.days} + right.days,
                          Int128{left.microseconds} + right.microseconds);
}

SqlResult<Interval> subtract(const Interval& left, const Interval& right) {
  return checked_interval(Int128{left.months} - right.months, Int128{left.days} - right.days,
                          Int128{left.microseconds} - right.microseconds);
}

SqlResult<Interval> multiply(const Interval& span, double factor) {
  return interval_of_fractions(span.months * factor, span.days * factor,
                               static_cast<double>(span.microseconds) * factor);
}

SqlResult<Interval> divide(const Interval& span, double divisor) {
  if (divisor == 0) return division_by_zero_error();
  return interval_of_fractions(span.months / divisor, span.days / divisor,
                               static_cast<double>(span.microseconds) / divisor);
}

}  // namespace asterism::streams
