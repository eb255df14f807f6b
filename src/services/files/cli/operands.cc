#include "services/files/cli/operands.h"

#include <chrono>
#include <optional>
#include <ranges>

#include "engine/base/calendar.h"
#include "engine/base/parse_as.h"

namespace asterism {

namespace {

/// One clause, such as "go-w" or "u+r-x". None where it is malformed.
std::optional<unsigned> apply_clause(std::string_view clause, unsigned mode, bool is_directory) {
  size_t at = clause.find_first_not_of("ugoa");
  if (at == clause.npos) return std::nullopt;
  unsigned whom = at == 0 ? 01777 : 0;
  for (const char who : clause.substr(0, at)) whom |= who == 'u' ? 0700 : who == 'g' ? 070 : who == 'o' ? 01007 : 01777;
  while (at < clause.size()) {
    const char operation = clause[at++];
    if (operation != '+' && operation != '-' && operation != '=') return std::nullopt;
    unsigned bits = 0;
    for (; at < clause.size() && std::string_view("rwxXt").contains(clause[at]); ++at) {
      const char right = clause[at];
      if (right == 'X' && !is_directory && (mode & 0111) == 0) continue;
      bits |= right == 'r' ? 0444 : right == 'w' ? 0222 : right == 't' ? 01000 : 0111;
    }
    if (operation == '=') mode &= ~whom;
    mode = operation == '-' ? mode & ~(bits & whom) : mode | (bits & whom);
  }
  return mode;
}

}  // namespace

Result<uint16_t> change_mode(std::string_view change, uint16_t mode, bool is_directory) {
  if (const auto octal = parse_as<unsigned>(change, 8); octal && *octal <= 07777) return static_cast<uint16_t>(*octal);
  std::optional<unsigned> changed = change.empty() ? std::nullopt : std::optional<unsigned>(mode);
  for (const auto clause : std::views::split(change, ','))
    if (changed) changed = apply_clause({clause.begin(), clause.end()}, *changed, is_directory);
  if (!changed) return fail(ErrorCode::invalid_argument, "'{}' are no permissions, such as 750 or u+x,go-w", change);
  return static_cast<uint16_t>(*changed);
}

Result<WallTime> parse_touch_time(std::string_view text) {
  const std::string pattern = "%E4Y%m%d:%H%M%S";
  const std::optional<WallTime> time = parse_utc(pattern, text);
  // cctz also accepts missing digits and a 60th second.
  if (time && format_utc(pattern, *time) == text) return *time;
  return fail(ErrorCode::invalid_argument, "'{}' is no time in UTC, such as 20261224:183000", text);
}

std::optional<FileUrl> parse_file_url(std::string_view text) {
  const size_t colon = text.find(":/");
  if (colon == text.npos || text.find('/') < colon) return std::nullopt;
  FileUrl url{.scheme = text.substr(0, colon), .authority = {}, .path = text.substr(colon + 1)};
  if (!url.path.starts_with("//")) return url;
  url.path.remove_prefix(2);
  url.authority = url.path.substr(0, url.path.find('/'));
  url.path.remove_prefix(url.authority.size());
  return url;
}

}  // namespace asterism
