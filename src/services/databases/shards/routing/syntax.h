// The syntax trees of a client's statements. Pure.
#pragma once

#include "front/sql/syntax_tree.h"
#include "front/sql/tokens.h"
#include "services/databases/shards/routing/sql_errors.h"

namespace asterism::databases::shards {

/// The size limit for the text of a Query or a Parse.
inline constexpr size_t sql_bytes_max = 4 << 20;

using postgres_sql::is_keyword;
using postgres_sql::Node;
using postgres_sql::Tokens;
using Statement = postgres_sql::ParsedStatement;

/// Returns at least one statement, which may be empty. Fails with SQL errors.
Result<std::vector<Statement>> parse_statements(std::string text);

}  // namespace asterism::databases::shards
