#include "datastore/cql/time_arithmetic.h"

#include "datastore/duration.h"

namespace asterism::cql {

namespace {

using datastore::DurationValue;

constexpr int64_t millisecond_ns = 1'000'000;

DurationValue load_duration(BytesView value) { return DurationValue::from_bytes(value).value_or(DurationValue()); }

/// The duration without its months.
int64_t fixed_ms(const DurationValue& duration) {
  return duration.days * day_ms + duration.nanoseconds / millisecond_ns;
}

/// Whether values of the type have all digits of the duration.
bool has_precision(TypeKind kind, const DurationValue& duration) {
  return kind == TypeKind::date ? duration.nanoseconds == 0 : duration.nanoseconds % millisecond_ns == 0;
}

/// time + count * duration
__int128 shifted_ms(int64_t time_ms, const DurationValue& duration, int64_t count) {
  const int64_t day = time_ms / day_ms - (time_ms % day_ms < 0 ? 1 : 0);
  const __int128 days_of_months = datastore::add_months(day, count * duration.months) - day;
  return time_ms + days_of_months * day_ms + __int128{count} * fixed_ms(duration);
}

Answer<Bytes> store_ms(TypeKind kind, __int128 ms) {
  const __int128 end = kind == TypeKind::date ? __int128{day_ms} << 31 : __int128{1} << 63;
  if (ms < -end || ms >= end) return function_failure(fmt::format("The {} is out of range", to_string(kind)));
  return kind == TypeKind::date ? date_of_ms(static_cast<int64_t>(ms)) : long_value(static_cast<int64_t>(ms));
}

}  // namespace

Answer<Bytes> add_duration(TypeKind kind, BytesView time, BytesView duration, int sign) {
  const DurationValue step = load_duration(duration);
  if (!has_precision(kind, step)) {
    const char* unit = kind == TypeKind::date ? "day" : "millisecond";
    return function_failure(fmt::format("The duration must have a {} precision. Was: {}", unit, step.to_text()));
  }
  return store_ms(kind, shifted_ms(load_ms(kind, time), step, sign));
}

}  // namespace asterism::cql
