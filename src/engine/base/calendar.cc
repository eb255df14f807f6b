#include "engine/base/calendar.h"

#include <arpa/inet.h>
#include <cctz/time_zone.h>
#include <fmt/format.h>

#include <array>

#include "engine/base/ascii.h"
#include "engine/base/civil_date.h"
#include "engine/base/zones.h"

namespace asterism {

namespace {

constexpr int64_t max_year = 6'000'000;  // a date of 32 bits ends in year 5,881,580

/// Reads digits off the front; false if there are fewer than `least`, more than `most`.
bool take_digits(std::string_view& text, size_t least, size_t most, int64_t& out) {
  size_t size = 0;
  out = 0;
  while (size < text.size() && is_digit(text[size])) {
    if (size == most) return false;
    out = out * 10 + (text[size] - '0');
    ++size;
  }
  text.remove_prefix(size);
  return size >= least;
}

bool take(std::string_view& text, char c) {
  if (text.empty() || text[0] != c) return false;
  text.remove_prefix(1);
  return true;
}

bool take_date(std::string_view& text, int64_t& days) {
  bool negative = take(text, '-');
  CivilDate date;
  if (!take_digits(text, 1, 7, date.year) || !take(text, '-') || !take_digits(text, 1, 2, date.month) ||
      !take(text, '-') || !take_digits(text, 1, 2, date.day)) {
    return false;
  }
  if (date.year > max_year) return false;
  if (negative) date.year = -date.year;
  if (!date.exists()) return false;
  days = days_since_1970(date);
  return true;
}

/// .fffffffff to nanoseconds; no point is no fraction.
bool take_fraction(std::string_view& text, int64_t& nanoseconds) {
  nanoseconds = 0;
  if (!take(text, '.')) return true;
  size_t before = text.size();
  if (!take_digits(text, 1, 9, nanoseconds)) return false;
  for (size_t digits = before - text.size(); digits < 9; ++digits) nanoseconds *= 10;
  return true;
}

/// hh:mm[:ss[.fff]]
bool take_clock(std::string_view& text, bool need_seconds, int64_t& nanoseconds) {
  int64_t hours = 0;
  int64_t minutes = 0;
  int64_t seconds = 0;
  int64_t fraction = 0;
  if (!take_digits(text, 1, 2, hours) || !take(text, ':') || !take_digits(text, 1, 2, minutes)) return false;
  if (take(text, ':')) {
    if (!take_digits(text, 1, 2, seconds) || !take_fraction(text, fraction)) return false;
  } else if (need_seconds) {
    return false;
  }
  if (hours > 23 || minutes > 59 || seconds > 59) return false;
  nanoseconds = ((hours * 60 + minutes) * 60 + seconds) * 1'000'000'000 + fraction;
  return true;
}

/// The zone at the end, in milliseconds east of UTC when its clocks show `local_ms`.
bool take_zone(std::string_view& text, int64_t local_ms, int64_t& offset_ms) {
  offset_ms = 0;
  const bool apart = take(text, ' ');
  if (text.empty()) return true;
  if (text == "Z" || text == "z" || text == "UTC" || text == "GMT") {
    text = {};
    return true;
  }
  if (const auto offset = apart ? zone_offset_ms(text, local_ms) : std::nullopt) {
    offset_ms = *offset;
    text = {};
    return true;
  }
  for (std::string_view prefix : {"UTC", "GMT", "UT"}) {
    if (!apart || !text.starts_with(prefix)) continue;
    text.remove_prefix(prefix.size());
    break;
  }
  if (text.empty()) return apart;
  bool west = text[0] == '-';
  if (!take(text, '-') && !take(text, '+')) return false;
  if (text.size() < 2 || !is_digit(text[0]) || !is_digit(text[1])) return false;
  int64_t hours = (text[0] - '0') * 10 + (text[1] - '0');
  text.remove_prefix(2);
  int64_t minutes = 0;
  bool colon = take(text, ':');
  if ((colon || !text.empty()) && !take_digits(text, 2, 2, minutes)) return false;
  if (hours > 18 || minutes > 59) return false;
  offset_ms = (hours * 60 + minutes) * 60'000 * (west ? -1 : 1);
  return true;
}

/// Unlike inet_pton, it accepts leading zeros, as Cassandra does.
std::optional<Bytes> parse_inet4(std::string_view text) {
  Bytes bytes;
  for (int i = 0; i < 4; ++i) {
    int64_t part = 0;
    if ((i > 0 && !take(text, '.')) || !take_digits(text, 1, 3, part) || part > 255) return std::nullopt;
    bytes.push_back(static_cast<char>(part));
  }
  if (!text.empty()) return std::nullopt;
  return bytes;
}

}  // namespace

std::optional<int64_t> parse_date(std::string_view text) {
  int64_t days = 0;
  if (!take_date(text, days) || !text.empty()) return std::nullopt;
  return days;
}

int64_t add_months(int64_t days, int64_t months) {
  const CivilDate date = civil_date(days);
  const int64_t since_year_zero = date.year * 12 + date.month - 1 + months;
  const int64_t year = floor_divide(since_year_zero, 12);
  const int64_t month = since_year_zero - year * 12 + 1;
  return days_since_1970({.year = year, .month = month, .day = std::min(date.day, days_in_month(year, month))});
}

std::string print_date(int64_t days) {
  const auto [year, month, day] = civil_date(days);
  return fmt::format("{}{:04}-{:02}-{:02}", year < 0 ? "-" : "", year < 0 ? -year : year, month, day);
}

std::optional<int64_t> parse_time(std::string_view text) {
  int64_t nanoseconds = 0;
  if (!take_clock(text, true, nanoseconds) || !text.empty()) return std::nullopt;
  return nanoseconds;
}

std::string print_time(int64_t nanoseconds) {
  int64_t seconds = nanoseconds / 1'000'000'000;
  return fmt::format("{:02}:{:02}:{:02}.{:09}", seconds / 3600, seconds / 60 % 60, seconds % 60,
                     nanoseconds % 1'000'000'000);
}

std::optional<int64_t> parse_timestamp(std::string_view text) {
  int64_t days = 0;
  int64_t nanoseconds = 0;
  int64_t offset_ms = 0;
  if (!take_date(text, days)) return std::nullopt;
  const bool clock = text.size() > 1 && (text[0] == 'T' || text[0] == 't' || (text[0] == ' ' && is_digit(text[1])));
  if (clock) {
    text.remove_prefix(1);
    if (text.starts_with("24:00")) {  // the end of the day (ISO 8601)
      text.remove_prefix(5);
      if (text.starts_with(":00")) text.remove_prefix(3);
      ++days;
    } else if (!take_clock(text, false, nanoseconds)) {
      return std::nullopt;
    }
  }
  const int64_t local_ms = days * day_ms + nanoseconds / 1'000'000;
  if (!take_zone(text, local_ms, offset_ms) || !text.empty()) return std::nullopt;
  return local_ms - offset_ms;
}

std::string print_timestamp(int64_t milliseconds) {
  int64_t days = floor_divide(milliseconds, day_ms);
  int64_t rest = floor_modulo(milliseconds, day_ms);
  return fmt::format("{}T{:02}:{:02}:{:02}.{:03}Z", print_date(days), rest / 3'600'000, rest / 60'000 % 60,
                     rest / 1000 % 60, rest % 1000);
}

std::string format_utc(const std::string& pattern, WallTime time) {
  return cctz::format(pattern, cctz::time_point<std::chrono::microseconds>(std::chrono::microseconds(time.us)),
                      cctz::utc_time_zone());
}

std::optional<WallTime> parse_utc(const std::string& pattern, std::string_view text) {
  cctz::time_point<std::chrono::microseconds> time;
  if (text.contains('\0') || !cctz::parse(pattern, std::string(text), cctz::utc_time_zone(), &time))
    return std::nullopt;
  return WallTime{time.time_since_epoch().count()};
}

std::optional<Bytes> parse_inet(std::string_view text) {
  if (text.find(':') == std::string_view::npos) return parse_inet4(text);
  Bytes bytes(sizeof(in6_addr), '\0');
  if (text.contains('\0') || inet_pton(AF_INET6, std::string(text).c_str(), bytes.data()) != 1) return std::nullopt;
  constexpr std::string_view mapped("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  if (bytes.starts_with(mapped)) return bytes.substr(12);
  return bytes;
}

std::string print_inet(BytesView address) {
  auto byte = [&](size_t i) { return static_cast<unsigned>(static_cast<uint8_t>(address[i])); };
  if (address.size() == 4) return fmt::format("{}.{}.{}.{}", byte(0), byte(1), byte(2), byte(3));
  std::array<unsigned, 8> groups = {};
  for (size_t i = 0; i < 8; ++i) groups[i] = byte(2 * i) << 8 | byte(2 * i + 1);
  // The longest run of at least two zero groups, the first of equals, becomes "::".
  size_t best = 8;
  size_t best_size = 1;
  for (size_t i = 0; i < 8; ++i) {
    size_t size = 0;
    while (i + size < 8 && groups[i + size] == 0) ++size;
    if (size > best_size) {
      best = i;
      best_size = size;
    }
  }
  std::string text;
  for (size_t i = 0; i < 8; ++i) {
    if (i == best) {
      text += "::";
      i += best_size - 1;
      continue;
    }
    if (!text.empty() && text.back() != ':') text += ':';
    text += fmt::format("{:x}", groups[i]);
  }
  return text;
}

}  // namespace asterism
