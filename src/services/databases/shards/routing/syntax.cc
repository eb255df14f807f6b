#include "services/databases/shards/routing/syntax.h"

namespace asterism::databases::shards {

Result<std::vector<Statement>> parse_statements(std::string text) {
  if (text.size() > sql_bytes_max)
    return sql_error(state::over_limit,
                     fmt::format("a query has at most {} bytes in a database with shards", sql_bytes_max),
                     "Use COPY, or parameters.");
  auto parsed = postgres_sql::parse_text(std::move(text));
  if (parsed) return std::move(*parsed);
  const postgres_sql::SyntaxError& error = parsed.error();
  const Bytes position = error.character > 0 ? fmt::format("P{}{}", error.character, '\0') : "";
  return server_error(position + report_body("ERROR", error.state, error.message));
}

}  // namespace asterism::databases::shards
