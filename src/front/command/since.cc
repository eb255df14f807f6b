#include "front/command/since.h"

#include <charconv>
#include <utility>

#include "engine/base/calendar.h"

namespace asterism {

std::optional<int64_t> parse_since(std::string_view text, int64_t now_us) {
  int64_t count = 0;
  const char* end = text.data() + text.size();
  const auto [unit, error] = std::from_chars(text.data(), end, count);
  if (error == std::errc() && count >= 0 && count <= 1'000'000 && unit + 1 == end) {
    constexpr std::pair<char, int64_t> units[] = {{'s', 1}, {'m', 60}, {'h', 3600}, {'d', 86'400}};
    for (const auto& [name, seconds] : units)
      if (*unit == name) return now_us - count * seconds * 1'000'000;
  }
  const auto ms = parse_timestamp(text);
  if (!ms) return std::nullopt;
  return *ms * 1000;
}

}  // namespace asterism
