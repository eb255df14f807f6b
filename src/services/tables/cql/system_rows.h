// Making rows of virtual tables: values by column name, encoded as the column's type wants.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/tables/cql/functions/values.h"
#include "services/tables/cql/virtual_read.h"

namespace asterism::cql {

/// Columns that are not set are null. A column that the table lacks is a broken invariant.
class RowMaker {
 public:
  explicit RowMaker(const tables::Table& table) : table_(table), row_(table.columns.size()) {}

  RowMaker& raw(std::string_view column, Bytes value);
  RowMaker& text(std::string_view column, std::string_view value) { return raw(column, Bytes(value)); }
  RowMaker& i32(std::string_view column, int32_t value) { return raw(column, int_value(value)); }
  RowMaker& i64(std::string_view column, int64_t value) { return raw(column, long_value(value)); }
  RowMaker& boolean(std::string_view column, bool value) { return raw(column, Bytes(1, value ? '\1' : '\0')); }
  RowMaker& text_set(std::string_view column, const std::set<std::string>& values);
  RowMaker& text_map(std::string_view column, const std::map<std::string, std::string>& values) {
    return raw(column, join_texts(values));
  }
  /// From what a WITH clause says; null where that is no value of the column's type.
  RowMaker& option(std::string_view column, std::string_view text);
  VirtualRow take() { return std::move(row_); }

 private:
  const tables::Table& table_;
  VirtualRow row_;
};

using MakeRows = std::function<std::vector<VirtualRow>(const tables::Table&)>;

/// A virtual table whose rows a function makes, once for each page. The columns are those of declare_table().
std::unique_ptr<VirtualTable> function_table(std::string keyspace, std::string name, std::vector<std::string> columns,
                                             MakeRows make_rows);

/// system_schema and system_virtual_schema. `tables` is described too and must outlive them.
void add_schema_tables(VirtualTables& tables, const tables::Schema& schema);

/// Keyspaces that Cassandra has as real tables of its own and therefore lists in system_schema.
bool is_system_keyspace(std::string_view keyspace);

}  // namespace asterism::cql
