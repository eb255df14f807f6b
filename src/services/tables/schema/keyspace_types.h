// The rules between the user-defined types of a keyspace and its tables. Checked when a command is applied.
#pragma once

#include "services/tables/schema/schema.h"

namespace asterism::tables {

/// Largest sum of DataType::expanded_bytes() over a table's columns with user-defined types.
inline constexpr size_t max_table_type_bytes = 1 << 20;

/// Checks only columns with user-defined types. Errors: invalid_argument, too_large.
Status check_user_type_columns(const Table& table);
/// The table with its user-defined types replaced by those of the same names. Errors: invalid_argument, too_large.
Result<Table> with_user_types(Table table, const UserTypes& types);

/// The keyspace after ALTER TYPE, with new versions of all types and tables that contain the type.
/// Errors: not_found, already_exists, invalid_argument, too_large.
Result<Keyspace> with_altered_type(Keyspace keyspace, const AlterTypeCommand& alter);
/// Errors: not_found; invalid_argument while a type or table uses it.
Status drop_user_type(Keyspace& keyspace, const std::string& name);

}  // namespace asterism::tables
