// The rules between views and their base tables, with Cassandra's error texts. Checked when a command is applied.
#pragma once

#include "services/tables/schema/schema.h"

namespace asterism::tables {

inline constexpr size_t max_views_of_table = 16;

/// Errors: invalid_argument.
Status check_view(const Table& base, const View& view);
/// What table_of_view() needs. It is all that a stored view is checked for, so that the rules may become stricter.
bool names_only_columns_of(const Table& base, const View& view);
/// Renames columns in the table's views. Errors: invalid_argument if it has views and the command drops a column.
Status alter_views(Table& base, const AlterTableCommand& alter);
/// The table that a checked view is stored as. Its columns have the ids that they have in the base table.
Table table_of_view(const Table& base, const View& view);
/// `table` must be one of the base table's views.
const View& definition_of(const Table& base, const Table& table);

}  // namespace asterism::tables
