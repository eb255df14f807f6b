// Rules for the definitions of tables with counters. Errors have Cassandra's texts.
#pragma once

#include "services/tables/schema/schema.h"

namespace asterism::tables {

/// Of a new table. Errors: invalid_argument.
Status check_counters(const Table& table);
/// Errors: invalid_argument.
Status check_counters(const Table& table, const AlterTableCommand& alter);

}  // namespace asterism::tables
