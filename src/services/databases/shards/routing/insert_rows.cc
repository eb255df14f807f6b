#include "services/databases/shards/routing/insert_rows.h"

namespace asterism::databases::shards {

namespace {

int bracket_step(std::string_view token) { return (token == "(" || token == "[") - (token == ")" || token == "]"); }

std::string_view key_type_name(KeyKind kind) {
  if (kind == KeyKind::integer) return "pg_catalog.int8";
  return kind == KeyKind::text ? "pg_catalog.text" : "pg_catalog.uuid";
}

}  // namespace

Piece with_own_parameters(size_t shard, std::string_view text, size_t given) {
  Piece piece{.shard = shard};
  std::map<size_t, size_t> numbers;
  size_t copied = 0;
  Tokens tokens(text);
  for (std::string_view token = tokens.next(); given > 0 && !token.empty(); token = tokens.next()) {
    const size_t number = token.starts_with('$') ? parse_unsigned(token.substr(1)).value_or(0) : 0;
    if (number == 0 || number > given) continue;
    const auto [entry, is_new] = numbers.emplace(number, numbers.size() + 1);
    if (is_new) piece.parameters.push_back(number - 1);
    piece.text += fmt::format("{}${}", text.substr(copied, tokens.begin() - copied), entry->second);
    copied = tokens.end();
  }
  piece.text += text.substr(copied);
  return piece;
}

std::optional<InsertRows> InsertRows::of(const Statement& statement, Node insert, const Table& table) {
  const Node source = insert["selectStmt"];
  const std::vector<Node> keys = inserted_keys(insert, table);
  const bool has_clauses =
      source["withClause"] || source["sortClause"] || source["limitCount"] || source["limitOffset"];
  if (insert["withClause"] || (source && (!source["valuesLists"] || keys.empty() || has_clauses))) return std::nullopt;

  Tokens tokens(statement.text, statement.place_of(insert["relation"]));
  size_t columns_end = 0, values_at = 0;
  for (int depth = 0; values_at == 0;) {
    const std::string_view token = tokens.next();
    if (token.empty()) return std::nullopt;
    depth += bracket_step(token);
    if (depth == 0 && token == ")") columns_end = tokens.begin();
    const bool begins_values =
        source ? is_keyword(token, "values") && tokens.peek() == "(" : is_keyword(token, "default");
    if (depth == 0 && begins_values) values_at = tokens.begin();
  }
  InsertRows rows;
  rows.table_ = &table;
  rows.returns_rows_ = static_cast<bool>(insert["returningList"]);
  if (!source) tokens.next();
  size_t end = tokens.end();
  const size_t key_place = inserted_key_place(insert, table);
  if (!source) rows.rows_.push_back({.before_key = {}, .key = {}, .behind_key = {}, .has_default = true});
  if (source && (!rows.read_rows(statement.text, key_place, end) || rows.rows_.size() != keys.size()))
    return std::nullopt;
  for (size_t i = 0; i < keys.size(); ++i) {
    rows.rows_[i].has_default = !keys[i];
    rows.rows_[i].term = KeyTerm::of(keys[i], table.key_kind);
  }
  rows.tail_ = statement.text.substr(end);
  const size_t width = source ? source["valuesLists"].items()[0].items().size() : 0;
  rows.adds_key_ = key_place >= width;
  rows.write_head(statement.text, columns_end, values_at, width, insert);
  return rows;
}

/// `end`: behind VALUES, and afterwards behind the last row.
bool InsertRows::read_rows(std::string_view text, size_t key_place, size_t& end) {
  Tokens tokens(text, end);
  do {
    if (tokens.next() != "(") return false;
    std::vector<size_t> bounds{tokens.begin()};  // the parentheses, and the commas between them
    for (int depth = 1; depth > 0;) {
      const std::string_view token = tokens.next();
      if (token.empty()) return false;
      depth += bracket_step(token);
      if (depth == 0 || (depth == 1 && token == ",")) bounds.push_back(tokens.begin());
    }
    const bool has_key = key_place + 1 < bounds.size();
    const size_t key_begin = has_key ? bounds[key_place] + 1 : bounds.back();
    const size_t key_end = has_key ? bounds[key_place + 1] : bounds.back();
    rows_.push_back({.before_key = text.substr(bounds[0] + 1, key_begin - bounds[0] - 1),
                     .key = text.substr(key_begin, key_end - key_begin),
                     .behind_key = text.substr(key_end, bounds.back() - key_end)});
    end = tokens.end();
  } while (tokens.next() == ",");
  return true;
}

void InsertRows::write_head(std::string_view text, size_t columns_end, size_t values_at, size_t width, Node insert) {
  head_ = text.substr(0, values_at);
  const bool overrides = insert["override"].text() == "OVERRIDING_SYSTEM_VALUE";
  if (adds_key_ && insert["cols"]) head_.insert(columns_end, ", " + in_quotes(table_->key, '"'));
  if (adds_key_ && !insert["cols"] && !overrides) {
    head_ += '(';
    for (size_t i = 0; i < width && i < table_->columns.size(); ++i) head_ += in_quotes(table_->columns[i], '"') + ", ";
    head_ += in_quotes(table_->key, '"') + ") ";
  }
  const bool has_only_defaults = std::ranges::all_of(rows_, &Row::has_default);
  if (table_->is_key_always_generated && has_only_defaults && !overrides) head_ += "OVERRIDING SYSTEM VALUE ";
  head_ += "VALUES ";
}

std::optional<Piece> InsertRows::key_query(const Arguments& arguments) const {
  std::string text;
  for (const Row& row : rows_) {
    if (row.term && row.term->hash_with(arguments)) continue;
    text += fmt::format("{}(({})::{})", text.empty() ? "VALUES " : ", ",
                        row.has_default ? table_->key_default : row.key, key_type_name(table_->key_kind));
  }
  if (text.empty()) return std::nullopt;
  return with_own_parameters(0, text, arguments.parameters.size());
}

Result<std::vector<Piece>> InsertRows::divide(const Arguments& arguments,
                                              std::span<const std::optional<std::string>> keys,
                                              const ShardMap& map) const {
  std::vector<Piece> pieces;
  size_t used_keys = 0;
  for (const Row& row : rows_) {
    std::optional<KeyHash> hash = row.term ? row.term->hash_with(arguments) : std::nullopt;
    std::string key(row.key);
    if (!hash) {
      if (used_keys == keys.size()) return refusal("a set as the key of a row", "Give each row one key.");
      const std::optional<std::string>& value = keys[used_keys++];
      hash = value ? hash_of_text(table_->key_kind, *value) : 0;
      key = value ? in_quotes(*value, '\'') : "NULL";
    }
    const size_t shard = map.shard_of(hash);
    const auto candidates = returns_rows_ && !pieces.empty() ? pieces.end() - 1 : pieces.begin();
    auto piece = std::ranges::find(candidates, pieces.end(), shard, &Piece::shard);
    if (piece == pieces.end()) piece = pieces.insert(piece, {.shard = shard});
    piece->text += fmt::format("{}({}{}{}{})", piece->text.empty() ? "" : ", ", row.before_key,
                               adds_key_ && !row.before_key.empty() ? ", " : "", key, row.behind_key);
  }
  // Each piece repeats what is around the rows.
  if (pieces.size() * (head_.size() + tail_.size()) > 16 * sql_bytes_max)
    return sql_error(state::over_limit, "the INSERT has too many rows for its RETURNING", "Insert fewer rows at once.");
  for (Piece& piece : pieces)
    piece = with_own_parameters(piece.shard, head_ + piece.text + std::string(tail_), arguments.parameters.size());
  return pieces;
}

}  // namespace asterism::databases::shards
