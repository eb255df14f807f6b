// Numbers in texts.
#pragma once

#include <charconv>
#include <concepts>
#include <optional>
#include <string_view>

namespace asterism {

/// The number that the whole text spells, in the syntax of std::from_chars: without blanks or a plus sign. None for any
/// other text, and for a number that does not fit the type.
template <std::integral Number>
std::optional<Number> parse_as(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number, base);
  return error == std::errc() && end == text.end() ? std::optional(number) : std::nullopt;
}

/// Likewise. It also takes an exponent, "inf" and "nan".
template <std::floating_point Number>
std::optional<Number> parse_as(std::string_view text) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc() && end == text.end() ? std::optional(number) : std::nullopt;
}

}  // namespace asterism
