// What the parsers of the types share: classes of characters, and errors that quote the input.
#pragma once

#include "base/ascii.h"
#include "stream/types/error.h"
#include "stream/types/type.h"

namespace asterism::stream {

constexpr bool is_white_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
constexpr bool is_ascii_letter(char c) { return to_lower(c) >= 'a' && to_lower(c) <= 'z'; }
/// Whether the byte is not the first of its character in UTF-8.
constexpr bool is_continuation(char c) { return (c & 0xc0) == 0x80; }

/// -1 if it is no hexadecimal digit.
constexpr int hex_digit_value(char c) {
  if (is_digit(c)) return c - '0';
  return to_lower(c) >= 'a' && to_lower(c) <= 'f' ? to_lower(c) - 'a' + 10 : -1;
}

std::string_view without_white_space(std::string_view text);
/// Ignores the case of ASCII's letters.
bool equals_folded(std::string_view left, std::string_view right);

/// These two take UTF-8.
size_t count_characters(std::string_view text);
/// All of the text if it has fewer.
std::string_view first_characters(std::string_view text, size_t count);

/// Whether the bytes can be a value of type text. Errors: character_not_in_repertoire, program_limit_exceeded.
SqlStatus check_text(std::string_view bytes);
/// Errors: program_limit_exceeded, above value_bytes_max.
SqlStatus check_value_size(size_t bytes);

/// The beginning of any bytes as valid text, for a message.
std::string excerpt_of(std::string_view input);
std::unexpected<SqlError> invalid_input(Type type, std::string_view input);
/// "integer out of range".
std::unexpected<SqlError> out_of_range(Type type);
std::unexpected<SqlError> division_by_zero_error();

}  // namespace asterism::stream
