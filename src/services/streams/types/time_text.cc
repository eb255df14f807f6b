#include "services/streams/types/time_text.h"

#include <cmath>
#include <span>

#include "services/streams/types/calendar.h"
#include "services/streams/types/number_text.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

constexpr int64_t offset_hours_max = 15;

/// The place, from 1, of the name that the word spells out or abbreviates; 0 if there is none.
int64_t place_among(std::span<const std::string_view> names, std::string_view word) {
  if (word.size() < 3) return 0;
  for (size_t i = 0; i < names.size(); ++i)
    if (equals_folded(names[i].substr(0, word.size()), word)) return static_cast<int64_t>(i) + 1;
  return 0;
}

bool is_zone_letter(char c) { return is_ascii_letter(c) || c == '/' || c == '_'; }
bool is_space_or_comma(char c) { return is_white_space(c) || c == ','; }

bool names_utc(std::string_view word) {
  constexpr std::array<std::string_view, 6> names{"z", "utc", "gmt", "zulu", "etc/utc", "etc/gmt"};
  return std::ranges::any_of(names, [&](std::string_view name) { return equals_folded(word, name); });
}

std::unexpected<SqlError> unsupported_zone(std::string_view name) {
  auto failure = sql_error(sqlstate::feature_not_supported, "time zone \"{}\" is not supported", excerpt_of(name));
  failure.error().hint = "Use UTC or a numeric offset.";
  return failure;
}

struct Offset {
  bool is_negative = false;
  int64_t hours = 0, minutes = 0, seconds = 0;

  bool is_valid() const { return hours <= offset_hours_max && minutes < 60 && seconds < 60; }
  int64_t microseconds() const {
    return (is_negative ? -1 : 1) * ((hours * 60 + minutes) * 60 + seconds) * microseconds_per_second;
  }
};

/// Takes "+02", "-0230" or "+02:30:15".
std::optional<Offset> take_offset(Scanner& in) {
  Offset offset{.is_negative = in.take_sign()};
  const std::string_view digits = in.take_digits();
  if (digits.empty()) return std::nullopt;
  offset.hours = capped_value_of(digits);
  if (in.take(':')) {
    offset.minutes = capped_value_of(in.take_digits());
    if (in.take(':')) offset.seconds = capped_value_of(in.take_digits());
  } else if (digits.size() > 2) {
    offset.minutes = offset.hours % 100;
    offset.hours /= 100;
  }
  return offset;
}

struct WrittenTime {
  int64_t date = 0;
  int64_t microseconds = 0;         // since midnight
  std::optional<int64_t> offset{};  // microseconds east of Greenwich
  std::optional<Zone> zone{};       // a named one
};

/// Reads a date, then optionally a time of day, a zone and an era.
class TimeParser {
 public:
  TimeParser(Type type, std::string_view text, bool takes_names)
      : type_(type), text_(text), takes_names_(takes_names), in_(without_white_space(text)) {}

  SqlResult<WrittenTime> parse() {
    skip_weekday();
    if (!(type_ == Type::time ? skip_to_clock() : take_date()) || !take_clock()) return invalid_input(type_, text_);
    for (in_.skip_white_space(); !in_.at_end(); in_.skip_white_space()) TRY_STATUS(take_suffix());
    if (offset_ && !offset_->is_valid())
      return sql_error(sqlstate::invalid_time_zone_displacement_value, "time zone displacement out of range: \"{}\"",
                       excerpt_of(text_));
    if (has_short_year_ && !is_bc_) civil_.year += civil_.year < 70 ? 2000 : 1900;
    if (civil_.year == 0) return field_overflow();
    if (is_bc_) civil_.year = 1 - civil_.year;
    if (hour_ > 24 || minute_ > 59 || second_ > 60) return field_overflow();
    const int64_t clock = ((hour_ * 60 + minute_) * 60 + second_) * microseconds_per_second + microsecond_;
    if (!civil_.exists() || clock > microseconds_per_day) return field_overflow();
    return WrittenTime{.date = date_of(civil_),
                       .microseconds = clock,
                       .offset = offset_.transform(&Offset::microseconds),
                       .zone = std::move(zone_)};
  }

 private:
  struct DateField {
    int64_t value = 0;
    size_t digits = 0;  // 0 for the name of a month
  };

  void skip_weekday() {
    Scanner ahead = in_;
    if (place_among(weekday_names, ahead.take_letters()) == 0) return;
    ahead.take_while(is_space_or_comma);
    in_ = ahead;
  }

  std::optional<DateField> take_date_field() {
    if (const std::string_view digits = in_.take_digits(); !digits.empty())
      return DateField{.value = capped_value_of(digits), .digits = digits.size()};
    const int64_t month = place_among(month_names, in_.take_letters());
    if (month == 0) return std::nullopt;
    return DateField{.value = month};
  }

  std::optional<DateField> take_later_date_field() {
    if (!in_.take('-') && !in_.take('/') && !in_.take('.')) in_.take_while(is_space_or_comma);
    return take_date_field();
  }

  bool take_date() {
    const auto first = take_date_field();
    if (!first) return false;
    if (first->digits == 8 && in_.peek() != '-') {
      civil_ = {.year = first->value / 10'000, .month = first->value / 100 % 100, .day = first->value % 100};
      return true;
    }
    const auto second = take_later_date_field();
    const auto third = take_later_date_field();
    if (!second || !third) return false;
    if (first->digits > 2) return set_date(*first, *second, *third);
    if (second->digits == 0) return set_date(*third, *second, *first);
    return set_date(*third, *first, *second);
  }

  bool set_date(DateField year, DateField month, DateField day) {
    civil_ = {.year = year.value, .month = month.value, .day = day.value};
    has_short_year_ = year.digits <= 2;
    return year.digits > 0 && day.digits > 0;
  }

  /// Takes a date, if one is there. False unless a time of day follows.
  bool skip_to_clock() {
    Scanner ahead = in_;
    const size_t digits = ahead.take_digits().size();
    const bool has_date = digits == 8 || (digits > 0 ? ahead.peek() == '-' || ahead.peek() == '/' : in_.peek() != 'T');
    if (has_date && digits != 6 && !take_date()) return false;
    in_.take_while(is_space_or_comma);
    return is_digit(in_.peek(in_.peek() == 'T' ? 1 : 0));
  }

  /// True also where there is no time of day.
  bool take_clock() {
    const bool is_announced = in_.take('T') || in_.take('t');
    in_.take_while(is_space_or_comma);
    const std::string_view digits = in_.take_digits();
    if (digits.empty()) return !is_announced;
    if (in_.take(':')) {
      hour_ = capped_value_of(digits);
      if (!is_digit(in_.peek())) return false;
      minute_ = capped_value_of(in_.take_digits());
      if (!in_.take(':')) return true;
      second_ = capped_value_of(in_.take_digits());
    } else if (digits.size() == 4 || digits.size() == 6) {
      hour_ = capped_value_of(digits.substr(0, 2));
      minute_ = capped_value_of(digits.substr(2, 2));
      second_ = capped_value_of(digits.substr(4));
    } else {
      return false;
    }
    if (in_.take('.')) microsecond_ = static_cast<int64_t>(std::rint(fraction_of(in_.take_digits()) * 1e6));
    return true;
  }

  SqlStatus take_suffix() {
    if (in_.peek() == '+' || in_.peek() == '-') return set_offset(take_offset(in_));
    const Scanner at_word = in_;
    const std::string_view word = in_.take_while(is_zone_letter);
    if (names_utc(word)) {
      if (in_.peek() != '+' && in_.peek() != '-') return set_offset(Offset{});
      auto westward = take_offset(in_);  // "UTC+2" is a zone of POSIX
      if (westward) westward->is_negative = !westward->is_negative;
      return set_offset(westward);
    }
    if (equals_folded(word, "bc") || equals_folded(word, "ad")) {
      is_bc_ = equals_folded(word, "bc");
      return {};
    }
    if (equals_folded(word, "am") || equals_folded(word, "pm")) {
      if (hour_ > 12) return field_overflow();
      hour_ = hour_ % 12 + (equals_folded(word, "pm") ? 12 : 0);
      return {};
    }
    if (takes_names_) return take_zone_name(at_word);
    const bool is_abbreviation = word.size() >= 3 && word.size() <= 4 && to_lower(word.back()) == 't';
    if (is_abbreviation || word.contains('/')) return unsupported_zone(word);
    return invalid_input(type_, text_);
  }

  SqlStatus take_zone_name(Scanner at_word) {
    in_ = at_word;
    const std::string_view name = in_.take_while([](char c) { return !is_white_space(c); });
    if (offset_ || zone_ || !is_ascii_letter(name[0])) return invalid_input(type_, text_);
    zone_ = Zone::abbreviated_or_named(name);
    if (zone_) return {};
    return name.contains('/') ? unknown_zone(name) : invalid_input(type_, text_);
  }

  SqlStatus set_offset(std::optional<Offset> offset) {
    if (!offset || offset_ || zone_) return invalid_input(type_, text_);
    offset_ = offset;
    return {};
  }

  std::unexpected<SqlError> field_overflow() const {
    return sql_error(sqlstate::datetime_field_overflow, "date/time field value out of range: \"{}\"",
                     excerpt_of(text_));
  }

  Type type_;
  std::string_view text_;
  bool takes_names_;
  Scanner in_;
  CivilDate civil_;
  bool has_short_year_ = false, is_bc_ = false;
  int64_t hour_ = 0, minute_ = 0, second_ = 0, microsecond_ = 0;
  std::optional<Offset> offset_;
  std::optional<Zone> zone_;
};

/// For a text without digits.
SqlResult<int64_t> parse_time_word(Type type, std::string_view text) {
  const std::string word = folded(without_white_space(text));
  const bool is_date = type == Type::date;
  if (word == "epoch") return is_date ? unix_epoch_date : unix_epoch_timestamp;
  if (word == "infinity") return is_date ? date_infinity : timestamp_infinity;
  if (word == "-infinity") return is_date ? date_minus_infinity : timestamp_minus_infinity;
  if (word == "now" || word == "today" || word == "tomorrow" || word == "yesterday")
    return sql_error(sqlstate::feature_not_supported, "date/time value \"{}\" is not supported", word);
  return invalid_input(type, text);
}

void append_civil(const CivilDate& civil, std::string& out) {
  append_integer(civil.year_of_era(), out, 4);
  out += '-';
  append_integer(civil.month, out, 2);
  out += '-';
  append_integer(civil.day, out, 2);
}

}  // namespace

SqlResult<int64_t> parse_date(std::string_view text, const Zone* zone) {
  if (std::ranges::none_of(text, is_digit)) return parse_time_word(Type::date, text);
  TRY(const WrittenTime written, TimeParser(Type::date, text, zone != nullptr).parse());
  if (!is_valid_date(written.date))
    return sql_error(sqlstate::datetime_field_overflow, "date out of range: \"{}\"", excerpt_of(text));
  return written.date;
}

SqlResult<int64_t> parse_timestamp(Type type, std::string_view text, const Zone* zone) {
  if (std::ranges::none_of(text, is_digit)) return parse_time_word(type, text);
  TRY(const WrittenTime written, TimeParser(type, text, zone != nullptr).parse());
  Int128 time = Int128{written.date} * microseconds_per_day + written.microseconds;
  if (written.zone) zone = &*written.zone;
  if (type == Type::timestamptz) time -= written.offset.value_or(0);
  const bool is_local = type == Type::timestamptz && !written.offset && zone != nullptr;
  if (const SqlResult<int64_t> instant = is_local ? zone->instant_of(time) : checked_timestamp(time)) return *instant;
  return sql_error(sqlstate::datetime_field_overflow, "timestamp out of range: \"{}\"", excerpt_of(text));
}

SqlResult<int64_t> parse_time(std::string_view text) {
  TRY(const WrittenTime written, TimeParser(Type::time, text, true).parse());
  return written.microseconds;
}

SqlResult<int64_t> parse_zone(std::string_view text) {
  Scanner in(text);
  const std::string_view word = in.take_while(is_zone_letter);
  if (!word.empty() && !names_utc(word)) return unsupported_zone(text);
  if (!word.empty() && in.at_end()) return 0;
  const auto westward = take_offset(in);
  if (!westward || !westward->is_valid() || !in.at_end()) return unknown_zone(text);
  return -westward->microseconds();
}

void append_date(int64_t date, std::string& out) {
  if (is_infinite_date(date)) {
    out += date < 0 ? "-infinity" : "infinity";
    return;
  }
  const CivilDate civil = civil_of(date);
  append_civil(civil, out);
  if (civil.year <= 0) out += " BC";
}

void append_timestamp(Type type, int64_t time, TimeStyle style, const Zone* zone, std::string& out) {
  if (is_infinite_timestamp(time)) {
    out += time < 0 ? "-infinity" : "infinity";
    return;
  }
  const int64_t offset = type == Type::timestamptz && zone != nullptr ? zone->offset_at(time) : 0;
  time += offset;
  const CivilDate civil = civil_of(date_of_timestamp(time));
  append_civil(civil, out);
  out += style == TimeStyle::json ? 'T' : ' ';
  append_clock(time_of_day(time), out);
  if (type == Type::timestamptz) append_offset(offset, style == TimeStyle::json, out);
  if (civil.year <= 0) out += " BC";
}

void append_clock(uint64_t microseconds, std::string& out) {
  const auto seconds = static_cast<int64_t>(microseconds / microseconds_per_second);
  const auto fraction = static_cast<int64_t>(microseconds % microseconds_per_second);
  append_integer(seconds / 3600, out, 2);
  out += ':';
  append_integer(seconds / 60 % 60, out, 2);
  out += ':';
  append_integer(seconds % 60, out, 2);
  if (fraction == 0) return;
  out += '.';
  append_integer(fraction, out, 6);
  out.resize(out.find_last_not_of('0') + 1);
}

}  // namespace asterism::streams
