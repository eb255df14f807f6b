// Splits text at a separator.
#pragma once

#include <ranges>
#include <string>
#include <vector>

namespace asterism {

/// Unlike list_items(), it keeps empty parts and their blanks. An empty text has no part.
template <class Part = std::string>
std::vector<Part> split_text(std::string_view text, std::string_view separator) {
  std::vector<Part> parts;
  for (const auto part : std::views::split(text, separator)) parts.emplace_back(part.begin(), part.end());
  return parts;
}

}  // namespace asterism
