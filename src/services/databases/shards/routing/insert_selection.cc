#include "services/databases/shards/routing/insert_selection.h"

#include <fmt/ranges.h>

#include "engine/base/contains.h"

namespace asterism::databases::shards {

std::optional<InsertSelection> InsertSelection::of(const Statement& statement, std::string_view text,
                                                   const Table& table, bool gathers) {
  const Node insert = statement.root;
  const std::string_view overriding = insert["override"].text();
  if (insert.kind() != "InsertStmt" || insert["withClause"] || insert["returningList"] ||
      overriding == "OVERRIDING_USER_VALUE")
    return std::nullopt;
  InsertSelection selection;
  selection.table_ = &table;
  selection.gathers_ = gathers;
  selection.overrides_ = overriding == "OVERRIDING_SYSTEM_VALUE";
  for (const Node& column : insert["cols"].items()) {
    if (column["indirection"]) return std::nullopt;
    selection.columns_.emplace_back(column["name"].text());
  }
  Tokens tokens(text, statement.place_of(insert["relation"]));
  for (tokens.next(); tokens.peek() == "." || is_keyword(tokens.peek(), "as"); tokens.next()) tokens.next();
  selection.target_ = text.substr(0, tokens.end());
  if (insert["cols"])
    while (!tokens.peek().empty() && tokens.next() != ")") continue;
  if (selection.overrides_)
    while (!tokens.peek().empty() && !is_keyword(tokens.next(), "value")) continue;
  const size_t begin = tokens.end();
  size_t end = begin;
  for (int depth = 0; !tokens.peek().empty(); end = tokens.end()) {
    const std::string_view token = tokens.next();
    depth += (token == "(") - (token == ")");
    if (depth == 0 && insert["onConflictClause"] && is_keyword(token, "on") && is_keyword(tokens.peek(), "conflict"))
      break;
  }
  selection.query_ = text.substr(begin, end - begin);
  selection.tail_ = text.substr(end);
  return selection;
}

std::vector<std::string> InsertSelection::selected_columns(size_t width) const {
  if (!columns_.empty()) return columns_;
  return {table_->columns.begin(),
          table_->columns.begin() + static_cast<ptrdiff_t>(std::min(width, table_->columns.size()))};
}

Result<Piece> InsertSelection::cursor(size_t width, size_t given) const {
  const std::vector<std::string> columns = selected_columns(width);
  if (columns.size() != width || width == 0)
    return sql_error(state::syntax, "INSERT has another number of expressions than of target columns");
  const bool draws_key = !contains(columns, table_->key);
  if (draws_key && gathers_)
    return refusal("INSERT … SELECT across shards without the distribution key", "Select the key too.");
  std::vector<std::string> names, values, literals;
  std::string key;
  for (size_t i = 0; i < width + draws_key; ++i) {
    const std::string& column = i < width ? columns[i] : table_->key;
    const size_t place = std::ranges::find(table_->columns, column) - table_->columns.begin();
    if (place >= table_->column_types.size())
      return sql_error("42703", fmt::format("column \"{}\" of relation \"{}\" does not exist", column, table_->name));
    const std::string name = fmt::format("c{}", i);
    if (i < width) names.push_back(name);
    values.push_back(
        fmt::format("({})::{} AS {}", i < width ? name : table_->key_default, table_->column_types[place], name));
    literals.push_back(fmt::format("pg_shards.literal({})", name));
    if (column == table_->key) key = name;
  }
  // The count makes the query end before the first row is inserted, which it must not see.
  const std::string text = fmt::format(
      "DECLARE \"asterism rows\" NO SCROLL CURSOR FOR WITH typed AS MATERIALIZED (SELECT {} FROM ({}) selected ({})) "
      "SELECT {}::pg_catalog.text, pg_catalog.array_to_string(ARRAY[{}], ', ') FROM typed WHERE (SELECT "
      "pg_catalog.count(*) FROM typed) > 0",
      fmt::join(values, ", "), query_, fmt::join(names, ", "), key, fmt::join(literals, ", "));
  return with_own_parameters(0, text, given);
}

std::vector<Piece> InsertSelection::divide(const std::vector<std::vector<std::optional<std::string>>>& rows,
                                           size_t width, size_t given, const ShardMap& map) const {
  std::vector<std::string> columns = selected_columns(width);
  const bool draws_key = !contains(columns, table_->key);
  if (draws_key) columns.push_back(table_->key);
  for (std::string& column : columns) column = in_quotes(column, '"');
  const bool overrides = overrides_ || (draws_key && table_->is_key_always_generated);
  std::map<size_t, std::string> values;
  for (const auto& row : rows) {
    if (row.size() != 2) continue;
    std::string& text = values[map.shard_of(row[0] ? hash_of_text(table_->key_kind, *row[0]) : 0)];
    text += fmt::format("{}({})", text.empty() ? "" : ", ", row[1].value_or(""));
  }
  std::vector<Piece> pieces;
  for (const auto& [shard, text] : values)
    pieces.push_back(with_own_parameters(shard,
                                         fmt::format("{} ({}) {}VALUES {}{}", target_, fmt::join(columns, ", "),
                                                     overrides ? "OVERRIDING SYSTEM VALUE " : "", text, tail_),
                                         given));
  return pieces;
}

}  // namespace asterism::databases::shards
