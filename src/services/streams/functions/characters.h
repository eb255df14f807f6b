// Characters of valid UTF-8, and their cases.
#pragma once

#include <string>
#include <string_view>

namespace asterism::streams {

/// Removes the first character of a text that is not empty, and returns its bytes.
std::string_view take_character(std::string_view& text);

/// Each character is mapped to one character, whatever its neighbours are.
std::string lower_case(std::string_view text);
std::string upper_case(std::string_view text);
/// Upper case for the first of each run of letters and digits, and lower case for the others.
std::string title_case(std::string_view text);

/// Like find() of a string, but in linear time.
size_t find_bytes(std::string_view text, std::string_view wanted, size_t from = 0);

}  // namespace asterism::streams
