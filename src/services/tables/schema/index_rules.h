// The rules between indexes and their tables, with Cassandra's error texts. Checked when a command is applied.
#pragma once

#include "services/tables/schema/schema.h"

namespace asterism::tables {

inline constexpr size_t max_indexes_of_table = 32;
inline constexpr size_t max_index_name_bytes = 222;

/// Whether USING names the storage-attached index, in any of its spellings.
bool is_sai_class(std::string_view name);

/// A storage-attached index on a vector. It has no entries, and only names the similarity function of ANN.
bool is_vector_index(const Table& table, const Index& index);

/// Null if no table of the keyspace has an index of that name.
TablePtr table_of_index(const Keyspace& keyspace, std::string_view name);
/// `wanted`, or the first of wanted_1, wanted_2, … that no index of the keyspace has.
std::string free_index_name(const Keyspace& keyspace, const std::string& wanted);

/// Errors: invalid_argument; already_exists if the table has an index of that name, or an equal one.
Status add_index(Table& table, Index index);
/// Checks the indexes that a restored table brings along. Errors: invalid_argument.
Status check_indexes(Table table);
/// Errors: invalid_argument if the command drops or renames a column that has an index.
Status check_indexed_columns_stay(const Table& table, const AlterTableCommand& alter);

}  // namespace asterism::tables
