#include "services/streams/sql/syntax.h"

#include <set>

#include "engine/base/ascii.h"

namespace asterism::streams {

namespace sql {

namespace {

/// How SQL spells the fields that the binder does not know.
std::string_view clause_named(std::string_view field) {
  static constexpr std::pair<std::string_view, std::string_view> clauses[] = {
      {"accessMethod", "USING"},
      {"agg_order", "ORDER BY in an aggregate"},
      {"agg_within_group", "WITHIN GROUP"},
      {"catalogname", "a reference to a database"},
      {"chain", "AND CHAIN"},
      {"coldeflist", "a column definition list"},
      {"fromClause", "FROM in this statement"},
      {"func_variadic", "VARIADIC"},
      {"indirection", "assignment to a part of a column"},
      {"inhRelations", "inheritance"},
      {"intoClause", "SELECT INTO"},
      {"ismove", "MOVE"},
      {"lateral", "LATERAL"},
      {"lockingClause", "FOR UPDATE or FOR SHARE"},
      {"ordinality", "WITH ORDINALITY"},
      {"partspec", "PARTITION BY"},
      {"recursive", "WITH RECURSIVE"},
      {"replace", "CREATE OR REPLACE"},
      {"skipData", "WITH NO DATA"},
      {"useOp", "ORDER BY with USING"},
      {"usingClause", "USING in this statement"},
      {"whereClause", "WHERE in this place"},
  };
  for (const auto& [name, clause] : clauses)
    if (name == field) return clause;
  return field;
}

SqlError sql_error_of(const postgres_sql::SyntaxError& error, std::string_view text) {
  SqlError result(error.state, error.message);
  const std::string quoted = folded(error.message);
  if (quoted.ends_with(R"("source")") || quoted.ends_with(R"("stream")"))
    result.hint = "A source is a table: CREATE TABLE name (...) WITH (topic = 'name').";
  if (quoted.ends_with(R"("subscribe")") || quoted.ends_with(R"("changes")"))
    result.hint = "SELECT * FROM changes(name) follows a materialized view.";
  // The parser counts characters.
  for (int characters = 0; characters < error.character && result.position <= text.size(); ++result.position)
    if (result.position == text.size() || (text[result.position] & 0xC0) != 0x80) ++characters;
  return result;
}

/// PostgreSQL's grammar lacks CREATE OR REPLACE MATERIALIZED VIEW. Blanks these two words, and yields their places.
std::set<size_t> take_or_replace(std::string& text) {
  std::set<size_t> places;
  Tokens tokens(text);
  std::array<std::string_view, 3> before;
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next()) {
    if (is_keyword(token, "materialized") && is_keyword(before[2], "replace") && is_keyword(before[1], "or") &&
        is_keyword(before[0], "create")) {
      for (const std::string_view word : {before[1], before[2]})
        std::fill_n(text.begin() + (word.data() - text.data()), word.size(), ' ');
      places.insert(static_cast<size_t>(token.data() - text.data()));
    }
    before = {before[1], before[2], token};
  }
  return places;
}

}  // namespace

SqlStatus expect_only(const Node& node, std::initializer_list<std::string_view> known) {
  const std::string_view other = node.other_field(known);
  if (other.empty()) return {};
  return unsupported(node, clause_named(other));
}

std::unexpected<SqlError> error_at(const Node& node, std::unexpected<SqlError> error, std::string_view hint) {
  error.error().position = node.position();
  error.error().hint = hint;
  return error;
}

std::unexpected<SqlError> unsupported(const Node& node, std::string_view what, std::string_view hint) {
  return error_at(node, sql_error(sqlstate::feature_not_supported, "{} is not supported", what), hint);
}

SqlResult<std::string> option_text(const Node& option) {
  const Node value = option["arg"];
  if (!value) return "true";
  if (value.kind() == "String" || value.kind() == "Float") return std::string(value.text());
  if (value.kind() == "Integer") return std::to_string(option.integer_constant());
  if (value.kind() == "Boolean") return value["boolval"] ? "true" : "false";
  // The grammar takes a bare word for the name of a type.
  const std::vector<Node> names = value["names"].items();
  if (names.size() == 1 && !value["typmods"] && !value["arrayBounds"]) return std::string(names[0].text());
  return error_at(option,
                  sql_error(sqlstate::syntax_error, "invalid value for option \"{}\"", option["defname"].text()),
                  "Put the value in single quotes.");
}

}  // namespace sql

SqlResult<std::vector<std::shared_ptr<const Syntax>>> parse_sql(std::string_view text) {
  if (text.size() > sql_bytes_max)
    return sql_error(sqlstate::program_limit_exceeded, "query is longer than {} bytes", sql_bytes_max);
  auto parsed = postgres_sql::parse_text(std::string(text));
  std::set<size_t> replacing;
  if (!parsed) {
    std::string blanked(text);
    replacing = sql::take_or_replace(blanked);
    if (!replacing.empty()) parsed = postgres_sql::parse_text(std::move(blanked));
  }
  if (!parsed) return std::unexpected(sql::sql_error_of(parsed.error(), text));

  std::vector<std::shared_ptr<const Syntax>> statements;
  for (const postgres_sql::ParsedStatement& each : *parsed) {
    const size_t end = each.offset + each.text.size();
    statements.push_back(std::make_shared<Syntax>(
        Syntax{.root = each.root,
               .text = std::string_view(each.text.data() - each.offset, end),
               .storage = each.storage,
               .or_replace = replacing.lower_bound(each.offset) != replacing.lower_bound(end)}));
  }
  return statements;
}

}  // namespace asterism::streams
