// What the parsers of the types share: classes of characters, and errors that quote the input.
#pragma once

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "services/streams/types/error.h"
#include "services/streams/types/type.h"

namespace asterism::streams {

constexpr bool is_white_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

std::string_view without_white_space(std::string_view text);

/// Reads a text from the front. Each take_ function removes what it returns, which may be nothing.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : rest_(text) {}

  std::string_view rest() const { return rest_; }
  bool at_end() const { return rest_.empty(); }
  /// NUL beyond the end.
  char peek(size_t ahead = 0) const { return ahead < rest_.size() ? rest_[ahead] : '\0'; }

  bool take(char wanted) {
    if (!rest_.starts_with(wanted)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  /// Takes a plus or a minus, and says whether it was a minus.
  bool take_sign() { return !take('+') && take('-'); }
  std::string_view take_bytes(size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::string_view take_while(bool (*belongs)(char)) {
    size_t count = 0;
    while (count < rest_.size() && belongs(rest_[count])) ++count;
    return take_bytes(count);
  }
  std::string_view take_digits() { return take_while(is_digit); }
  std::string_view take_letters() { return take_while(is_ascii_letter); }
  void skip_white_space() { take_while(is_white_space); }

 private:
  std::string_view rest_;
};

/// The value of decimal digits, or INT32_MAX if it is more.
constexpr int64_t capped_value_of(std::string_view digits) {
  int64_t value = 0;
  for (const char digit : digits) value = std::min<int64_t>(value * 10 + (digit - '0'), INT32_MAX);
  return value;
}

/// The value of the digits after a decimal point.
double fraction_of(std::string_view digits);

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

}  // namespace asterism::streams
