// ASCII characters, whatever the locale is.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace asterism {

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
constexpr char to_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

/// With ASCII's letters in lower case.
inline std::string folded(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), to_lower);
  return lower;
}

}  // namespace asterism
