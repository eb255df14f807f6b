// Splits SQL's text into tokens, to bound it before it is parsed and to find what the parser's tree does not tell.
#pragma once

#include "services/streams/types/error.h"

namespace asterism::streams::sql {

/// Yields words, numbers, quoted strings and names, and single other characters. Comments are skipped. For each text
/// that PostgreSQL accepts, strings and comments end where they do there.
class Tokens {
 public:
  explicit Tokens(std::string_view text, size_t from = 0) : text_(text), at_(from) {}

  /// A view into the text; empty at its end.
  std::string_view next();

 private:
  char peek(size_t ahead = 0) const { return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0'; }
  void skip_blanks();
  void skip_block_comment();
  void skip_number();
  void skip_quoted(bool has_escapes);
  void skip_escape_string();
  void skip_dollar();

  std::string_view text_;
  size_t at_;
};

/// `keyword` is in lower case.
bool is_keyword(std::string_view token, std::string_view keyword);

/// Bounds the memory of a syntax tree, which takes some 200 bytes a token.
inline constexpr size_t tokens_max = 3'000'000;
/// Of tokens that may lie on one path of the tree: those of one item of a list, and of the items that it is part of.
inline constexpr size_t chained_tokens_max = 10'000;

/// Rejects the texts for which libpg_query would exhaust the stack or the memory: it prints its tree by unchecked
/// recursion. Errors: program_limit_exceeded, statement_too_complex, feature_not_supported.
SqlStatus check_tree_size(std::string_view text);

}  // namespace asterism::streams::sql
