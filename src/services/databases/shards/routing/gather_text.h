// Rewrites a read of distributed tables as a read of their mirrors. Pure.
#pragma once

#include "services/databases/shards/routing/table_uses.h"

namespace asterism::databases::shards {

/// Returns the whole rewritten statement. `query`: the SELECT within it that has these uses. Errors: a refusal().
Result<std::string> gather_text(const Statement& statement, Node query, const TableUses& uses);
/// Returns the rewritten statement for a COPY of the table TO STDOUT.
std::string gather_text_of_copy(const Statement& statement, const Table& table);

}  // namespace asterism::databases::shards
