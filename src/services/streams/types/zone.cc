#include "services/streams/types/zone.h"

#include <algorithm>
#include <cmath>

#include "engine/base/zone_files.h"
#include "services/streams/types/number_text.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

constexpr int64_t unix_epoch_seconds = unix_epoch_timestamp / microseconds_per_second;
/// PostgreSQL's.
constexpr int64_t zone_hours_max = 167;

struct ZoneAbbreviation {
  std::string_view name;
  int64_t minutes;
};

/// The usual ones of PostgreSQL's default set.
constexpr ZoneAbbreviation zone_abbreviations[] = {
    {"ACDT", 630}, {"ACST", 570}, {"ADT", -180}, {"AEDT", 660}, {"AEST", 600}, {"AKDT", -480}, {"AKST", -540},
    {"AST", -240}, {"AWST", 480}, {"BRT", -180}, {"BST", 60},   {"CDT", -300}, {"CEST", 120},  {"CET", 60},
    {"CST", -360}, {"EAT", 180},  {"EDT", -240}, {"EEST", 180}, {"EET", 120},  {"EST", -300},  {"HKT", 480},
    {"HST", -600}, {"IST", 120},  {"JST", 540},  {"KST", 540},  {"MDT", -360}, {"MEST", 120},  {"MESZ", 120},
    {"MET", 60},   {"MEZ", 60},   {"MST", -420}, {"NDT", -150}, {"NST", -210}, {"NZDT", 780},  {"NZST", 720},
    {"PDT", -420}, {"PKT", 300},  {"PST", -480}, {"SAST", 120}, {"WAT", 60},   {"WET", 0},     {"Z", 0}};

const ZoneFile* zone_file_named(std::string_view name) {
  for (const ZoneFile& file : zone_files())
    if (equals_folded(file.name, name)) return &file;
  return nullptr;
}

/// Takes all of "-2", "+02:30" or "2:30:15", and returns its seconds.
std::optional<int64_t> take_posix_offset(Scanner& in) {
  const bool is_negative = in.take_sign();
  int64_t seconds = 0;
  for (const int64_t unit : {3600, 60, 1}) {
    const std::string_view digits = in.take_digits();
    if (digits.empty() || capped_value_of(digits) > (unit == 3600 ? zone_hours_max : 59)) return std::nullopt;
    seconds += capped_value_of(digits) * unit;
    if (in.at_end()) return is_negative ? -seconds : seconds;
    if (!in.take(':')) break;
  }
  return std::nullopt;
}

cctz::time_point<cctz::seconds> point_of(int64_t instant) {
  return cctz::time_point<cctz::seconds>(
      cctz::seconds(floor_divide(instant, microseconds_per_second) - unix_epoch_seconds));
}

}  // namespace

std::optional<Zone> Zone::named(std::string_view name) {
  if (name == "UTC") return Zone();
  // A plan asks for the same zone for row after row.
  thread_local const ZoneFile* last_file = nullptr;
  thread_local cctz::time_zone last_rules;
  Zone zone;
  const ZoneFile* file =
      last_file != nullptr && equals_folded(last_file->name, name) ? last_file : zone_file_named(name);
  if (file != nullptr) {
    if (file != last_file && !cctz::load_time_zone(std::string(file->name), &zone.rules_.emplace()))
      return std::nullopt;
    if (file != std::exchange(last_file, file)) last_rules = *zone.rules_;
    zone.rules_ = last_rules;
    return zone;
  }
  Scanner in(name);
  const bool is_quoted = in.take('<');
  zone.abbreviation_ = in_capitals(is_quoted ? in.take_bytes(in.rest().find('>')) : in.take_letters());
  const std::optional<int64_t> westward = !is_quoted || in.take('>') ? take_posix_offset(in) : std::nullopt;
  if (!westward) return std::nullopt;
  zone.offset_ = -*westward * microseconds_per_second;
  return zone;
}

std::optional<Zone> Zone::abbreviated_or_named(std::string_view name) {
  for (const ZoneAbbreviation& known : zone_abbreviations) {
    if (!equals_folded(known.name, name)) continue;
    Zone zone;
    zone.offset_ = known.minutes * microseconds_per_minute;
    zone.abbreviation_ = known.name;
    return zone;
  }
  return named(name);
}

int64_t Zone::offset_at(int64_t instant) const {
  return rules_ ? rules_->lookup(point_of(instant)).offset * microseconds_per_second : offset_;
}

std::string Zone::abbreviation_at(int64_t instant) const {
  return rules_ ? rules_->lookup(point_of(instant)).abbr : abbreviation_;
}

SqlResult<int64_t> Zone::instant_of(Int128 local) const {
  if (!rules_) return checked_timestamp(local - offset_);
  if (local != static_cast<int64_t>(local)) return out_of_range(Type::timestamp);
  const int64_t seconds = point_of(static_cast<int64_t>(local)).time_since_epoch().count();
  const cctz::time_zone::civil_lookup readings = rules_->lookup(cctz::civil_second() + seconds);
  const int64_t later = std::max(readings.pre, readings.post).time_since_epoch().count();
  return checked_timestamp(local + Int128{later - seconds} * microseconds_per_second);
}

std::optional<std::string> zone_setting_of(std::string_view text) {
  if (const SqlResult<double> hours = parse_float(Type::float8, text); hours && std::abs(*hours) <= zone_hours_max) {
    const int64_t offset = static_cast<int64_t>(*hours * 3600) * microseconds_per_second;
    std::string east;
    append_offset(offset, false, east);
    return fmt::format("<{}>{}{}", east, offset < 0 ? '+' : '-', east.substr(1));
  }
  if (const ZoneFile* file = zone_file_named(text)) return std::string(file->name);
  return Zone::named(text) ? std::optional(in_capitals(text)) : std::nullopt;
}

std::unexpected<SqlError> unknown_zone(std::string_view name) {
  return sql_error(sqlstate::invalid_parameter_value, "time zone \"{}\" not recognized", excerpt_of(name));
}

void append_offset(int64_t offset, bool shows_minutes, std::string& out) {
  const int64_t seconds = std::abs(offset) / microseconds_per_second;
  out += offset < 0 ? '-' : '+';
  append_integer(seconds / 3600, out, 2);
  if (seconds % 3600 == 0 && !shows_minutes) return;
  out += ':';
  append_integer(seconds / 60 % 60, out, 2);
  if (seconds % 60 == 0) return;
  out += ':';
  append_integer(seconds % 60, out, 2);
}

}  // namespace asterism::streams
