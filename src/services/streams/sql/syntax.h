// The syntax tree of a statement, and errors that point at its nodes.
#pragma once

#include "front/sql/syntax_tree.h"
#include "front/sql/tokens.h"
#include "services/streams/sql/bind.h"

namespace asterism::streams {

namespace sql {

using postgres_sql::is_keyword;
using postgres_sql::Node;
using postgres_sql::Tokens;

/// For what is left to the real PostgreSQL.
inline constexpr std::string_view attach_hint =
    "PostgreSQL on port 5432 has it, and reads these relations after `asterism db attach DATABASE`.";

std::unexpected<SqlError> error_at(const Node& node, std::unexpected<SqlError> error, std::string_view hint = {});
/// "`what` is not supported".
std::unexpected<SqlError> unsupported(const Node& node, std::string_view what, std::string_view hint = {});

/// Errors: feature_not_supported, if the node has a field that is neither among `known` nor its location.
SqlStatus expect_only(const Node& node, std::initializer_list<std::string_view> known);

/// Gives an error without a position that of the node.
template <class T>
SqlResult<T> located(const Node& node, SqlResult<T> result) {
  if (!result && result.error().position == 0) result.error().position = node.position();
  return result;
}

/// The value of an option (DefElem) as text; "true" if it has none.
SqlResult<std::string> option_text(const Node& option);

}  // namespace sql

class Syntax {
 public:
  sql::Node root;         // absent for an empty statement
  std::string_view text;  // from the start of what was parsed, as positions count, to the end of this statement
  std::shared_ptr<const void> storage;
  bool or_replace = false;  // it is CREATE OR REPLACE MATERIALIZED VIEW, and `text` has blanks for those two words
};

}  // namespace asterism::streams
