#include "services/streams/types/interval_text.h"

#include <cmath>

#include "services/streams/types/calendar.h"
#include "services/streams/types/number_text.h"
#include "services/streams/types/scan.h"
#include "services/streams/types/time_text.h"

namespace asterism::streams {

namespace {

/// A number as it was written. Both parts have its sign.
struct Quantity {
  Int128 whole = 0;
  double fraction = 0;
  bool is_negative = false;
};

std::optional<Quantity> take_quantity(Scanner& in) {
  constexpr Int128 beyond_any_field = Int128{1} << 64;
  Quantity quantity{.is_negative = in.take_sign()};
  in.skip_white_space();
  const std::string_view whole = in.take_digits();
  const std::string_view fraction = in.take('.') ? in.take_digits() : "";
  if (whole.empty() && fraction.empty()) return std::nullopt;
  for (const char digit : whole) quantity.whole = std::min(quantity.whole * 10 + (digit - '0'), beyond_any_field);
  quantity.fraction = fraction_of(fraction);
  if (quantity.is_negative) {
    quantity.whole = -quantity.whole;
    quantity.fraction = -quantity.fraction;
  }
  return quantity;
}

bool is_interval_filler(char c) { return is_white_space(c) || c == ',' || c == '@'; }

/// Sums the fields of an interval. Its functions return false where the syntax is wrong.
class IntervalParser {
 public:
  explicit IntervalParser(std::string_view text) : text_(text), in_(without_white_space(text)) {}

  SqlResult<Interval> parse() {
    const bool is_well_formed = in_.take('P') ? take_iso_fields() : take_fields();
    if (!is_well_formed || seen_units_ == 0) return invalid_input(Type::interval, text_);
    const int sign = is_ago_ ? -1 : 1;
    auto span = checked_interval(sign * months_, sign * days_, sign * microseconds_);
    if (!span || has_overflow_)
      return sql_error(sqlstate::interval_field_overflow, "interval field value out of range: \"{}\"",
                       excerpt_of(text_));
    return span;
  }

 private:
  bool take_iso_fields() {
    bool is_in_time = false;
    while (!in_.at_end()) {
      is_in_time |= in_.take('T');
      const auto quantity = take_quantity(in_);
      const std::string_view letter = in_.take_bytes(1);
      const std::string_view allowed = is_in_time ? "HMS" : "YMWD";
      if (!quantity || letter.empty() || !allowed.contains(letter)) return false;
      if (!add(*quantity, letter == "M" && !is_in_time ? TimeUnit::month : *time_unit_named(letter))) return false;
    }
    return true;
  }

  bool take_fields() {
    for (in_.take_while(is_interval_filler); !in_.at_end(); in_.take_while(is_interval_filler)) {
      if (is_ascii_letter(in_.peek())) {
        is_ago_ = true;
        return equals_folded(in_.rest(), "ago");
      }
      const auto quantity = take_quantity(in_);
      if (!quantity || !take_field(*quantity)) return false;
    }
    return true;
  }

  /// Takes what follows the first number of a field.
  bool take_field(const Quantity& first) {
    if (in_.take(':')) return first.fraction == 0 && take_clock(first);
    if (in_.take('-')) return first.fraction == 0 && take_months(first);
    in_.skip_white_space();
    if (in_.at_end() || equals_folded(in_.rest(), "ago")) return add(first, TimeUnit::second);
    if (!is_ascii_letter(in_.peek())) return is_before_clock() && add(first, TimeUnit::day);
    const auto unit = time_unit_named(in_.take_letters());
    return unit && *unit <= TimeUnit::millennium && *unit != TimeUnit::quarter && add(first, *unit);
  }

  bool is_before_clock() const {
    Scanner ahead = in_;
    return take_quantity(ahead) && ahead.take(':');
  }

  /// Takes a later number of "1:2:3" or "1-2", which has the sign of the first.
  std::optional<Quantity> take_part(const Quantity& first, int most) {
    if (!is_digit(in_.peek())) return std::nullopt;
    const Quantity part = *take_quantity(in_);
    has_overflow_ |= part.whole > most;
    if (!first.is_negative) return part;
    return Quantity{.whole = -part.whole, .fraction = -part.fraction, .is_negative = true};
  }

  bool take_clock(const Quantity& first) {
    const auto middle = take_part(first, 59);
    if (!middle) return false;
    // "1:2.5" is minutes and seconds.
    if (middle->fraction != 0) return add(first, TimeUnit::minute) && add(*middle, TimeUnit::second);
    const auto last = in_.take(':') ? take_part(first, 60) : Quantity{};
    return last && add(first, TimeUnit::hour) && add(*middle, TimeUnit::minute) && add(*last, TimeUnit::second);
  }

  bool take_months(const Quantity& years) {
    const auto months = take_part(years, 11);
    return months && months->fraction == 0 && add(years, TimeUnit::year) && add(*months, TimeUnit::month);
  }

  /// False if the unit has occurred before.
  bool add(const Quantity& quantity, TimeUnit unit) {
    const uint32_t bit = 1U << static_cast<unsigned>(unit);
    if ((seen_units_ & bit) != 0) return false;
    seen_units_ |= bit;
    const UnitLength length = length_of(unit);
    months_ += quantity.whole * length.months;
    days_ += quantity.whole * length.days;
    microseconds_ += quantity.whole * length.microseconds;
    if (unit > TimeUnit::month)
      months_ += static_cast<int64_t>(std::rint(quantity.fraction * static_cast<double>(length.months)));
    else if (unit >= TimeUnit::day)
      add_days(quantity.fraction * static_cast<double>(length.days + length.months * days_per_month));
    else
      add_microseconds(quantity.fraction * static_cast<double>(length.microseconds));
    return true;
  }

  void add_days(double days) {
    days_ += static_cast<int64_t>(days);
    add_microseconds((days - std::trunc(days)) * microseconds_per_day);
  }

  void add_microseconds(double microseconds) {
    const double whole = std::trunc(microseconds);
    microseconds_ += static_cast<int64_t>(whole + std::rint(microseconds - whole));
  }

  std::string_view text_;
  Scanner in_;
  Int128 months_ = 0, days_ = 0, microseconds_ = 0;
  uint32_t seen_units_ = 0;  // a bit for each TimeUnit
  bool is_ago_ = false, has_overflow_ = false;
};

}  // namespace

SqlResult<Interval> parse_interval(std::string_view text) { return IntervalParser(text).parse(); }

void append_interval(const Interval& span, std::string& out) {
  const size_t start = out.size();
  bool follows_negative = false;
  const auto begin_field = [&](int64_t value) {
    if (out.size() > start) out += ' ';
    if (follows_negative && value > 0) out += '+';
    follows_negative = value < 0;
  };
  const auto append_field = [&](int64_t value, std::string_view unit) {
    if (value == 0) return;
    begin_field(value);
    append_integer(value, out);
    out += unit;
    if (value != 1) out += 's';
  };
  append_field(span.months / 12, " year");
  append_field(span.months % 12, " mon");
  append_field(span.days, " day");
  if (span.microseconds == 0 && out.size() > start) return;
  begin_field(span.microseconds);
  if (span.microseconds < 0) out += '-';
  const auto bits = static_cast<uint64_t>(span.microseconds);
  append_clock(span.microseconds < 0 ? 0 - bits : bits, out);
}

}  // namespace asterism::streams
