// Splits PostgreSQL's SQL into tokens, and quotes names and literals. Pure.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/ascii.h"

namespace asterism::postgres_sql {

/// Yields words, numbers, parameters, quoted strings and names, and single other characters. Comments are skipped. It
/// takes any text. In each text that PostgreSQL accepts with standard_conforming_strings, strings and comments end
/// where they do there.
class Tokens {
 public:
  explicit Tokens(std::string_view text, size_t from = 0) : text_(text), at_(std::min(from, text.size())) {}

  /// A view into the text; empty at its end.
  std::string_view next();
  std::string_view peek() const { return Tokens(*this).next(); }
  /// Advances past the keywords, which are in lower case, if all of them come next.
  bool skip(std::initializer_list<std::string_view> keywords);

  // The offsets of the token that next() has yielded last.
  size_t begin() const { return begin_; }
  size_t end() const { return at_; }

 private:
  char ahead(size_t bytes = 0) const { return at_ + bytes < text_.size() ? text_[at_ + bytes] : '\0'; }
  void skip_blanks();
  void skip_block_comment();
  void skip_number();
  void skip_quoted(bool has_escapes);
  void skip_escape_string();
  void skip_dollar();

  std::string_view text_;
  size_t begin_ = 0, at_;
};

/// `keyword` is in lower case.
inline bool is_keyword(std::string_view token, std::string_view keyword) {
  return std::ranges::equal(token, keyword, {}, to_lower);
}
bool is_any_keyword(std::string_view token, std::initializer_list<std::string_view> keywords);

/// The name that a token stands for: a word in lower case, or the text within double quotes. None for other tokens.
std::optional<std::string> name_in_token(std::string_view token);
/// With ' a literal, with " a name.
std::string in_quotes(std::string_view text, char quote);

}  // namespace asterism::postgres_sql
