// Expands ROLLUP, CUBE and GROUPING SETS.
#pragma once

#include "services/streams/sql/pipeline.h"

namespace asterism::streams::sql {

/// Binds one grouping key, and returns its index among all keys.
using BindKey = std::function<SqlResult<uint32_t>(const Node&)>;

/// Returns a SelectStmt's grouping sets: one empty set if it has no GROUP BY. Errors also: statement_too_complex.
SqlResult<std::vector<GroupingSet>> bind_grouping_sets(const Node& select, const BindKey& bind_key);

}  // namespace asterism::streams::sql
