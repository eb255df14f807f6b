// Expands ROLLUP, CUBE and GROUPING SETS.
#pragma once

#include "services/streams/sql/pipeline.h"

namespace asterism::streams::sql {

/// Binds one key, and returns its place among all keys.
using BindKey = std::function<SqlResult<uint32_t>(const Node&)>;

/// Of a SelectStmt. Without GROUP BY there is one set, which is empty. Errors also: statement_too_complex.
SqlResult<std::vector<GroupingSet>> bind_grouping_sets(const Node& select, const BindKey& bind_key);

}  // namespace asterism::streams::sql
