#include "services/streams/cli/sql_script.h"

#include <algorithm>

#include "front/sql/tokens.h"

namespace asterism {

namespace {

using postgres_sql::is_any_keyword;
using SqlTokens = postgres_sql::Tokens;

/// The offset behind the semicolon that ends the first statement, or its transaction block.
std::optional<size_t> end_of_piece(std::string_view text, size_t begin) {
  SqlTokens tokens(text, begin);
  bool is_in_block = false;
  while (true) {
    std::string_view token = tokens.next();
    const bool is_closing = is_any_keyword(token, {"commit", "end", "rollback", "abort"});
    is_in_block = is_in_block || is_any_keyword(token, {"begin", "start"});
    // ROLLBACK TO and AND CHAIN leave a transaction open.
    bool stays_open = false;
    for (std::string_view previous; token != ";"; token = tokens.next()) {
      if (token.empty()) return std::nullopt;
      if (is_closing && is_any_keyword(token, {"to", "chain"})) stays_open = !is_any_keyword(previous, {"no"});
      previous = token;
    }
    if (!is_in_block || (is_closing && !stays_open)) return tokens.end();
  }
}

std::string unquoted_name(std::string_view token) { return postgres_sql::name_in_token(token).value_or(folded(token)); }

/// Reads a name, which may have a schema, and returns it as the list of relations has it.
std::string take_catalog_name(SqlTokens& tokens) {
  std::string schema, name = unquoted_name(tokens.next());
  while (tokens.skip({"."})) schema = std::exchange(name, unquoted_name(tokens.next()));
  return schema.empty() || schema == "public" ? name : schema + "." + name;
}

bool has_only_semicolons(SqlTokens tokens) {
  std::string_view token = tokens.next();
  while (token == ";") token = tokens.next();
  return token.empty();
}

}  // namespace

void SqlScript::feed(std::string_view text) {
  text_.erase(0, taken_);
  taken_ = 0;
  text_ += text;
}

std::optional<SqlPiece> SqlScript::next(bool is_last) {
  SqlTokens tokens(text_, taken_);
  std::string_view first = tokens.next();
  while (first == ";") first = tokens.next();
  if (first.empty()) return std::nullopt;
  const size_t begin = tokens.begin();
  const size_t end = first == "\\" ? text_.find('\n', begin) : end_of_piece(text_, begin).value_or(std::string::npos);
  if (end == std::string::npos && !is_last) return std::nullopt;
  return take(begin, std::min(end, text_.size()));
}

bool SqlScript::is_idle() const {
  // An open comment hides the word that is appended.
  const std::string probe = text_.substr(taken_) + "\nx";
  return has_only_semicolons(SqlTokens(text_, taken_)) && !has_only_semicolons(SqlTokens(probe));
}

SqlPiece SqlScript::take(size_t begin, size_t end) {
  const std::string_view skipped = std::string_view(text_).substr(taken_, begin - taken_);
  line_ += static_cast<size_t>(std::ranges::count(skipped, '\n'));
  SqlPiece piece{.text = text_.substr(begin, end - begin), .line = line_};
  line_ += static_cast<size_t>(std::ranges::count(piece.text, '\n'));
  taken_ = end;
  return piece;
}

std::optional<SqlViewWait> view_wait_of(std::string_view statement) {
  SqlTokens tokens(statement);
  if (tokens.skip({"create", "materialized", "view"})) {
    tokens.skip({"if", "not", "exists"});
    return SqlViewWait{.name = take_catalog_name(tokens), .tag = "CREATE MATERIALIZED VIEW"};
  }
  if (!tokens.skip({"refresh", "materialized", "view"})) return std::nullopt;
  tokens.skip({"concurrently"});
  return SqlViewWait{.name = take_catalog_name(tokens), .tag = "REFRESH MATERIALIZED VIEW"};
}

bool is_sql_query(std::string_view text) {
  SqlTokens tokens(text);
  std::string_view token = tokens.next();
  if (!is_any_keyword(token, {"select", "with", "table", "values", "("})) return false;
  const bool may_write = is_any_keyword(token, {"with"});
  for (; !token.empty() && token != ";"; token = tokens.next())
    if (may_write && is_any_keyword(token, {"insert", "update", "delete"})) return false;
  return has_only_semicolons(tokens);
}

bool is_sql_setting(std::string_view statement) {
  return is_any_keyword(SqlTokens(statement).next(), {"set", "reset"});
}

std::optional<std::string> followed_query(std::string_view text) {
  if (is_sql_query(text)) return std::string(text);
  SqlTokens tokens(text);
  if (take_catalog_name(tokens).empty() || !has_only_semicolons(tokens)) return std::nullopt;
  return "SELECT * FROM " + std::string(text);
}

std::string catalog_name(std::string_view text) {
  SqlTokens tokens(text);
  return take_catalog_name(tokens);
}

}  // namespace asterism
