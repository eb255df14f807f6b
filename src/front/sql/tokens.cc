#include "front/sql/tokens.h"

namespace asterism::postgres_sql {

namespace {

bool starts_word(char c) { return (to_lower(c) >= 'a' && to_lower(c) <= 'z') || c == '_' || (c & 0x80) != 0; }

bool is_sql_blank(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f'; }

}  // namespace

std::string_view Tokens::next() {
  skip_blanks();
  begin_ = at_;
  if (at_ == text_.size()) return {};
  const char first = ahead();
  if (first == '\'' || first == '"') {
    skip_quoted(false);
  } else if (to_lower(first) == 'e' && ahead(1) == '\'') {
    skip_escape_string();
  } else if (first == '$') {
    skip_dollar();
  } else if (is_digit(first)) {
    skip_number();
  } else if (starts_word(first)) {
    while (starts_word(ahead()) || is_digit(ahead()) || ahead() == '$') ++at_;
  } else {
    ++at_;
  }
  return text_.substr(begin_, at_ - begin_);
}

bool Tokens::skip(std::initializer_list<std::string_view> keywords) {
  Tokens behind = *this;
  for (const std::string_view keyword : keywords)
    if (!is_keyword(behind.next(), keyword)) return false;
  *this = behind;
  return true;
}

void Tokens::skip_blanks() {
  // A NUL ends the text of a message, and so a comment.
  constexpr std::string_view line_ends("\n\r\0", 3);
  while (true) {
    if (is_sql_blank(ahead()))
      ++at_;
    else if (ahead() == '-' && ahead(1) == '-')
      at_ = std::min(text_.find_first_of(line_ends, at_), text_.size());
    else if (ahead() == '/' && ahead(1) == '*')
      skip_block_comment();
    else
      return;
  }
}

void Tokens::skip_block_comment() {
  size_t open = 0;
  do {
    if (ahead() == '/' && ahead(1) == '*') {
      ++open;
      ++at_;
    } else if (ahead() == '*' && ahead(1) == '/') {
      --open;
      ++at_;
    }
    ++at_;
  } while (open > 0 && at_ < text_.size());
}

void Tokens::skip_number() {
  while (is_digit(ahead()) || ahead() == '.') ++at_;
  if (to_lower(ahead()) == 'e' && is_digit(ahead(1))) ++at_;
  while (is_digit(ahead())) ++at_;
}

void Tokens::skip_quoted(bool has_escapes) {
  const char quote = text_[at_++];
  while (at_ < text_.size()) {
    if (ahead() == quote && ahead(1) != quote) break;
    const bool is_pair = ahead() == quote || (has_escapes && ahead() == '\\');
    at_ += is_pair ? 2 : 1;
  }
  at_ = std::min(at_ + 1, text_.size());
}

void Tokens::skip_escape_string() {
  ++at_;
  size_t end = 0;
  // A string on a later line continues this one, with escapes.
  do {
    skip_quoted(true);
    end = at_;
    skip_blanks();
  } while (ahead() == '\'' && text_.substr(end, at_ - end).find_first_of("\n\r") != std::string_view::npos);
  at_ = end;
}

void Tokens::skip_dollar() {
  size_t size = 1;
  while (starts_word(ahead(size)) || (size > 1 && is_digit(ahead(size)))) ++size;
  if (ahead(size) != '$') {  // a parameter
    ++at_;
    while (is_digit(ahead())) ++at_;
    return;
  }
  const std::string_view tag = text_.substr(at_, size + 1);
  const size_t closing = text_.find(tag, at_ + tag.size());
  at_ = closing == std::string_view::npos ? text_.size() : closing + tag.size();
}

bool is_any_keyword(std::string_view token, std::initializer_list<std::string_view> keywords) {
  return std::ranges::any_of(keywords, [&](std::string_view keyword) { return is_keyword(token, keyword); });
}

std::optional<std::string> name_in_token(std::string_view token) {
  if (!token.empty() && starts_word(token[0]) && !token.contains('\'')) return folded(token);
  if (!token.starts_with('"') || std::ranges::count(token, '"') % 2 != 0) return std::nullopt;
  std::string name;
  for (size_t at = 1; at + 1 < token.size(); at += token[at] == '"' ? 2u : 1u) name += token[at];
  return name;
}

std::string in_quotes(std::string_view text, char quote) {
  std::string result(1, quote);
  for (const char each : text) result.append(each == quote ? 2 : 1, each);
  return result + quote;
}

}  // namespace asterism::postgres_sql
