// ASCII characters, whatever the locale is.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace asterism {

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
constexpr char to_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }
constexpr char to_upper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }
constexpr bool is_ascii_letter(char c) { return to_lower(c) >= 'a' && to_lower(c) <= 'z'; }
constexpr bool is_alphanumeric(char c) { return is_ascii_letter(c) || is_digit(c); }

/// -1 if it is no hexadecimal digit.
constexpr int hex_digit_value(char c) {
  if (is_digit(c)) return c - '0';
  return to_lower(c) >= 'a' && to_lower(c) <= 'f' ? to_lower(c) - 'a' + 10 : -1;
}

/// With ASCII's letters in lower case.
inline std::string folded(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), to_lower);
  return lower;
}

/// With ASCII's letters in upper case.
inline std::string in_capitals(std::string_view text) {
  std::string upper(text);
  std::ranges::transform(upper, upper.begin(), to_upper);
  return upper;
}

/// Ignores the case of ASCII's letters.
inline bool equals_folded(std::string_view left, std::string_view right) {
  return std::ranges::equal(left, right, {}, to_lower, to_lower);
}

inline constexpr std::string_view ascii_blanks = " \t\r\n";

/// Returns the text without the characters of `unwanted` at either end.
constexpr std::string_view trim(std::string_view text, std::string_view unwanted = ascii_blanks) {
  text.remove_prefix(std::min(text.find_first_not_of(unwanted), text.size()));
  return text.substr(0, text.find_last_not_of(unwanted) + 1);
}

/// Removes the text up to and including the first `separator`, and returns what preceded the separator. Without a
/// separator it takes all of the text.
constexpr std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

constexpr std::string_view take_until(std::string_view& text, std::string_view separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(taken.size() + separator.size(), text.size()));
  return taken;
}

/// Splits the text at each of the `separators`, trims the items, and leaves out the empty ones.
inline std::vector<std::string_view> list_items(std::string_view text, std::string_view separators = ",",
                                                std::string_view unwanted = ascii_blanks) {
  std::vector<std::string_view> items;
  while (!text.empty()) {
    const size_t size = std::min(text.find_first_of(separators), text.size());
    if (const std::string_view item = trim(text.substr(0, size), unwanted); !item.empty()) items.push_back(item);
    text.remove_prefix(std::min(size + 1, text.size()));
  }
  return items;
}

}  // namespace asterism
