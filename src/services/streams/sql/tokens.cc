#include "services/streams/sql/tokens.h"

#include <vector>

#include "engine/base/ascii.h"

namespace asterism::streams::sql {

namespace {

bool starts_word(char c) { return (to_lower(c) >= 'a' && to_lower(c) <= 'z') || c == '_' || (c & 0x80) != 0; }

/// The text between a pair of brackets, as far as it has been read.
class Bracket {
 public:
  /// An upper bound of the depth of its tree.
  size_t depth() const { return set_operations_ + std::max(deepest_item_, item_tokens_ + deepest_inner_); }

  void add(std::string_view token) {
    if (token == "," || token == ";") {
      deepest_item_ = std::max(deepest_item_, item_tokens_ + deepest_inner_);
      item_tokens_ = 0;
      deepest_inner_ = 0;
      has_comma_ = true;
    } else {
      ++item_tokens_;
    }
    // Only chains of set operations continue across commas.
    if (is_keyword(token, "union") || is_keyword(token, "intersect") || is_keyword(token, "except")) ++set_operations_;
    has_update_ = has_update_ || is_keyword(token, "update");
    is_in_assignments_ = is_in_assignments_ || (has_update_ && is_keyword(token, "set"));
  }

  void add_inner(const Bracket& inner) { deepest_inner_ = std::max(deepest_inner_, inner.depth()); }
  bool has_comma() const { return has_comma_; }
  bool is_in_assignments() const { return is_in_assignments_; }

  bool starts_assignment = false;

 private:
  size_t set_operations_ = 0, deepest_item_ = 0, item_tokens_ = 0, deepest_inner_ = 0;
  bool has_comma_ = false, has_update_ = false, is_in_assignments_ = false;
};

}  // namespace

bool is_keyword(std::string_view token, std::string_view keyword) {
  return std::ranges::equal(token, keyword, {}, to_lower);
}

std::string_view Tokens::next() {
  skip_blanks();
  if (at_ >= text_.size()) return {};
  const size_t start = at_;
  const char first = peek();
  if (first == '\'' || first == '"') {
    skip_quoted(false);
  } else if (to_lower(first) == 'e' && peek(1) == '\'') {
    skip_escape_string();
  } else if (first == '$') {
    skip_dollar();
  } else if (is_digit(first)) {
    skip_number();
  } else if (starts_word(first)) {
    while (starts_word(peek()) || is_digit(peek()) || peek() == '$') ++at_;
  } else {
    ++at_;
  }
  return text_.substr(start, at_ - start);
}

void Tokens::skip_blanks() {
  while (true) {
    if (std::string_view(" \t\n\r\f").contains(peek()))
      ++at_;
    else if (peek() == '-' && peek(1) == '-')
      at_ = std::min(text_.find_first_of("\n\r", at_), text_.size());
    else if (peek() == '/' && peek(1) == '*')
      skip_block_comment();
    else
      return;
  }
}

void Tokens::skip_block_comment() {
  size_t open = 0;
  do {
    if (peek() == '/' && peek(1) == '*') {
      ++open;
      ++at_;
    } else if (peek() == '*' && peek(1) == '/') {
      --open;
      ++at_;
    }
    ++at_;
  } while (open > 0 && at_ < text_.size());
}

void Tokens::skip_number() {
  while (is_digit(peek()) || peek() == '.') ++at_;
  if (to_lower(peek()) == 'e' && is_digit(peek(1))) ++at_;
  while (is_digit(peek())) ++at_;
}

void Tokens::skip_quoted(bool has_escapes) {
  const char quote = text_[at_++];
  while (at_ < text_.size()) {
    if (peek() == quote && peek(1) != quote) break;
    const bool is_pair = peek() == quote || (has_escapes && peek() == '\\');
    at_ += is_pair ? 2 : 1;
  }
  at_ = std::min(at_ + 1, text_.size());
}

void Tokens::skip_escape_string() {
  ++at_;
  size_t end = 0;
  // A string on the next line continues this one, with escapes.
  do {
    skip_quoted(true);
    end = at_;
    skip_blanks();
  } while (peek() == '\'');
  at_ = end;
}

void Tokens::skip_dollar() {
  size_t size = 1;
  while (starts_word(peek(size)) || (size > 1 && is_digit(peek(size)))) ++size;
  if (peek(size) != '$') {  // a parameter
    ++at_;
    while (is_digit(peek())) ++at_;
    return;
  }
  const std::string_view tag = text_.substr(at_, size + 1);
  const size_t closing = text_.find(tag, at_ + tag.size());
  at_ = closing == std::string_view::npos ? text_.size() : closing + tag.size();
}

SqlStatus check_tree_size(std::string_view text) {
  std::vector<Bracket> open(1);
  Tokens tokens(text);
  std::string_view previous;
  size_t count = 0;
  bool follows_column_list = false;
  for (std::string_view token = tokens.next(); !token.empty(); previous = std::exchange(token, tokens.next())) {
    if (++count > tokens_max)
      return sql_error(sqlstate::program_limit_exceeded, "query has more than {} tokens", tokens_max);
    // The tree repeats the right side for each column, so nested assignments grow exponentially.
    if (std::exchange(follows_column_list, false) && token == "=")
      return sql_error(sqlstate::feature_not_supported, "SET with a list of columns is not supported");

    open.back().add(token);
    if (token == "(" || token == "[") {
      const bool starts_assignment =
          open.back().is_in_assignments() && (previous == "," || is_keyword(previous, "set"));
      open.emplace_back().starts_assignment = starts_assignment;
    } else if ((token == ")" || token == "]") && open.size() > 1) {
      const Bracket inner = open.back();
      open.pop_back();
      open.back().add_inner(inner);
      follows_column_list = inner.starts_assignment && inner.has_comma();
    } else if (token == ";" && open.size() == 1) {
      open.back() = {};
    }
    if (open.size() + open.back().depth() > chained_tokens_max)
      return sql_error(sqlstate::statement_too_complex, "statement is too complex: more than {} tokens are chained",
                       chained_tokens_max);
  }
  return {};
}

}  // namespace asterism::streams::sql
