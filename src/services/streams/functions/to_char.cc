// to_char of timestamps and intervals.
#include "engine/base/contains.h"
#include "services/streams/functions/characters.h"
#include "services/streams/functions/registry.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/number_text.h"
#include "services/streams/types/scan.h"
#include "services/streams/types/zone.h"

namespace asterism::streams {

namespace {

struct NumberPattern {
  std::string_view name;  // also matches in lower case
  int64_t value;
  size_t width;
};

/// The pattern's spelling decides the case of the word: MONTH, Month or month.
struct WordPattern {
  std::string_view name;
  std::string_view word;
  size_t width = 0;
};

/// Where one name begins another, the longer one comes first.
auto number_patterns(int64_t time) {
  const int64_t date = date_of_timestamp(time);
  const CivilDate civil = civil_of(date);
  const IsoWeek iso = iso_week_of(date);
  const int64_t year = civil.year_of_era();
  const int64_t seconds = time_of_day(time) / microseconds_per_second;
  const int64_t fraction = time_of_day(time) % microseconds_per_second;
  const int64_t hour_of_12 = (seconds / 3600 + 11) % 12 + 1;
  return std::to_array<NumberPattern>({
      {"HH24", seconds / 3600, 2},
      {"HH12", hour_of_12, 2},
      {"HH", hour_of_12, 2},
      {"MI", seconds / 60 % 60, 2},
      {"SSSSS", seconds, 0},
      {"SSSS", seconds, 0},
      {"SS", seconds % 60, 2},
      {"MS", fraction / 1000, 3},
      {"US", fraction, 6},
      {"FF1", fraction / 100'000, 1},
      {"FF2", fraction / 10'000, 2},
      {"FF3", fraction / 1000, 3},
      {"FF4", fraction / 100, 4},
      {"FF5", fraction / 10, 5},
      {"FF6", fraction, 6},
      {"YYYY", year, 4},
      {"YYY", year % 1000, 3},
      {"YY", year % 100, 2},
      {"Y", year % 10, 1},
      {"IYYY", CivilDate{.year = iso.year}.year_of_era(), 4},
      {"IW", iso.week, 2},
      {"ID", iso_weekday(date), 1},
      {"MM", civil.month, 2},
      {"DDD", day_of_year(date), 3},
      {"DD", civil.day, 2},
      {"D", iso_weekday(date) % 7 + 1, 1},
      {"WW", (day_of_year(date) + 6) / 7, 2},
      {"W", (civil.day + 6) / 7, 1},
      {"Q", (civil.month + 2) / 3, 1},
      {"J", date - first_date, 0},
      {"CC", (civil.year > 0 ? 1 : -1) * ((year + 99) / 100), 2},
  });
}

/// What the patterns of a time's zone print.
struct ZoneWords {
  std::string abbreviation{}, hours = "+00", minutes = "00", offset = "+00";
};

ZoneWords zone_words(const Zone& zone, int64_t instant) {
  ZoneWords words{.abbreviation = zone.abbreviation_at(instant), .offset = ""};
  append_offset(zone.offset_at(instant), true, words.offset);
  const size_t colon = words.offset.find(':');
  words.hours = words.offset.substr(0, colon);
  words.minutes = words.offset.substr(colon + 1, 2);
  words.offset = words.hours + (words.offset.substr(colon) == ":00" ? "" : ":" + words.minutes);
  return words;
}

auto word_patterns(int64_t time, const ZoneWords& zone) {
  constexpr size_t longest_name = 9;
  const int64_t date = date_of_timestamp(time);
  const CivilDate civil = civil_of(date);
  const std::string_view month = month_names[civil.month - 1];
  const std::string_view weekday = weekday_names[iso_weekday(date) - 1];
  const std::string_view half = time_of_day(time) < 12 * microseconds_per_hour ? "AM" : "PM";
  const std::string_view era = civil.year > 0 ? "AD" : "BC";
  return std::to_array<WordPattern>({
      {"Month", month, longest_name},
      {"Mon", month.substr(0, 3)},
      {"Day", weekday, longest_name},
      {"Dy", weekday.substr(0, 3)},
      {"AM", half},
      {"PM", half},
      {"AD", era},
      {"BC", era},
      {"TZH", zone.hours},
      {"TZM", zone.minutes},
      {"TZ", zone.abbreviation},
      {"OF", zone.offset},
  });
}

enum class Spelling : uint8_t { as_given, upper, lower };

/// Takes the name if the format goes on with it, and says how it was spelled.
std::optional<Spelling> take_pattern(Scanner& format, std::string_view name) {
  const std::string_view written = format.rest().substr(0, name.size());
  if (to_lower(format.peek()) != to_lower(name[0]) || !equals_folded(written, name)) return std::nullopt;
  std::optional<Spelling> spelling;
  if (written == name)
    spelling = Spelling::as_given;
  else if (written == folded(name))
    spelling = Spelling::lower;
  else if (written == upper_case(name))
    spelling = Spelling::upper;
  if (spelling) format.take_bytes(name.size());
  return spelling;
}

std::string_view ordinal_suffix(int64_t number) {
  constexpr std::array<std::string_view, 4> suffixes{"TH", "ST", "ND", "RD"};
  const int64_t last = std::abs(number) % 10;
  return suffixes[last > 3 || std::abs(number) / 10 % 10 == 1 ? 0 : last];
}

bool copy_word(Scanner& format, std::span<const WordPattern> patterns, bool is_padded, std::string& out) {
  for (const WordPattern& pattern : patterns) {
    const auto spelling = take_pattern(format, pattern.name);
    if (!spelling) continue;
    if (spelling == Spelling::as_given)
      out += pattern.word;
    else
      out += spelling == Spelling::lower ? lower_case(pattern.word) : upper_case(pattern.word);
    if (is_padded && pattern.width > 0) out.append(pattern.width - pattern.word.size(), ' ');
    return true;
  }
  return false;
}

bool copy_number(Scanner& format, std::span<const NumberPattern> patterns, bool is_padded, std::string& out) {
  for (const NumberPattern& pattern : patterns) {
    if (!take_pattern(format, pattern.name)) continue;
    append_integer(pattern.value, out, is_padded ? pattern.width : 0);
    if (const auto spelling = take_pattern(format, "TH"))
      out += spelling == Spelling::lower ? folded(ordinal_suffix(pattern.value)) : ordinal_suffix(pattern.value);
    return true;
  }
  return false;
}

/// Copies one byte, or a text in double quotes.
void copy_literal(Scanner& format, std::string& out) {
  if (!format.take('"')) {
    if (format.peek(1) == '"') format.take('\\');
    out += format.take_bytes(1);
    return;
  }
  while (!format.at_end() && !format.take('"')) {
    format.take('\\');
    out += format.take_bytes(1);
  }
}

/// Whether the format goes on with one of these patterns of PostgreSQL.
bool is_at_any(Scanner format, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [&](std::string_view name) { return take_pattern(format, name).has_value(); });
}

/// With `is_strict`, a pattern that only PostgreSQL has is an error. Otherwise it is read as other patterns and
/// letters.
SqlResult<Value> formatted_time(int64_t local, const ZoneWords& zone, std::string_view text, bool is_strict) {
  const auto numbers = number_patterns(local);
  const auto words = word_patterns(local, zone);
  std::string result;
  for (Scanner format(text); !format.at_end() && result.size() <= value_bytes_max;) {
    const bool is_padded = !take_pattern(format, "FM");
    const Scanner start = format;
    bool is_unknown =
        is_strict && is_at_any(start, {"A.D.", "A.M.", "B.C.", "P.M.", "FX", "IDDD", "RM", "TM", "Y,YYY"});
    if (copy_word(format, words, is_padded, result) || copy_number(format, numbers, is_padded, result)) {
      is_unknown = is_unknown || (is_strict && is_at_any(format, {"SP"}));
    } else {
      is_unknown = is_unknown || (is_strict && is_at_any(start, {"I"}));
      copy_literal(format, result);
    }
    if (is_unknown)
      return sql_error(sqlstate::feature_not_supported, "to_char does not support the pattern at \"{}\"",
                       excerpt_of(start.rest()));
  }
  return checked_text(std::move(result));
}

SqlResult<Value> format_timestamp(const Function& self, Arguments in) {
  const int64_t time = in.integer(0);
  if (is_infinite_timestamp(time) || in.text(1).empty()) return Value{};
  const bool is_strict = in.zone() != nullptr;
  if (self.parameters[0] == Type::timestamp) return formatted_time(time, {}, in.text(1), is_strict);
  const Zone zone = in.zone() != nullptr ? *in.zone() : Zone();
  return formatted_time(zone.local_of(time), zone_words(zone, time), in.text(1), is_strict);
}

SqlResult<Value> format_interval(const Function&, Arguments in) {
  const Interval& span = in.interval(0);
  if (in.text(1).empty()) return Value{};
  if (span.months < 0 || span.days < 0 || span.microseconds < 0)
    return sql_error(sqlstate::feature_not_supported, "to_char does not support negative intervals");
  const int64_t clock = time_of_day(span.microseconds);
  std::vector<NumberPattern> numbers{{"HH24", span.microseconds / microseconds_per_hour, 2},
                                     {"YYYY", span.months / 12, 4},
                                     {"MM", span.months % 12, 2},
                                     {"DD", span.days, 2}};
  for (const NumberPattern& pattern : number_patterns(clock))
    if (contains(std::array<std::string_view, 6>{"HH12", "HH", "MI", "SS", "MS", "US"}, pattern.name))
      numbers.push_back(pattern);
  const std::string_view half = clock < 12 * microseconds_per_hour ? "AM" : "PM";
  const std::array<WordPattern, 2> words{{{"AM", half}, {"PM", half}}};
  std::string result;
  for (Scanner format(in.text(1)); !format.at_end() && result.size() <= value_bytes_max;) {
    const bool is_padded = !take_pattern(format, "FM");
    const bool begins_longer = is_at_any(format, {"DDD", "SSSS"});
    if (!begins_longer &&
        (copy_word(format, words, is_padded, result) || copy_number(format, numbers, is_padded, result)))
      continue;
    if (is_ascii_letter(format.peek()))
      return sql_error(sqlstate::feature_not_supported, "to_char of an interval does not support the pattern at \"{}\"",
                       excerpt_of(format.rest()));
    copy_literal(format, result);
  }
  return checked_text(std::move(result));
}

}  // namespace

bool has_only_known_patterns(std::string_view format) { return formatted_time(0, {}, format, true).has_value(); }

void add_to_char(Registry& registry) {
  for (const Type type : {Type::timestamp, Type::timestamptz})
    registry.add("to_char", {type, Type::text}, Type::text, format_timestamp);
}

void add_interval_to_char(Registry& registry) {
  registry.add("to_char", {Type::interval, Type::text}, Type::text, format_interval);
}

}  // namespace asterism::streams
