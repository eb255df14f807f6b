// Tables whose rows are made in memory when they are read: system.*, system_schema.* and the like.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/tables/replica/table_service.h"

namespace asterism::cql {

struct QueryOptions;

/// The values of one row in the order of Table::columns; collections as one serialized value each.
using VirtualRow = std::vector<std::optional<Bytes>>;

/// SELECT treats it as any table: filters, functions, limits and paging work. Everything that writes is refused.
class VirtualTable {
 public:
  explicit VirtualTable(tables::TablePtr table) : table_(std::move(table)) {}
  virtual ~VirtualTable() = default;
  const tables::TablePtr& table() const { return table_; }
  /// One page, which read_virtual() makes of rows. The arguments must outlive the task.
  virtual Task<tables::Served<tables::ReadPage>> read(const tables::ReadCommand& command,
                                                      const QueryOptions& options) const = 0;

 protected:
  const tables::TablePtr table_;
};

/// The virtual tables of a node, by keyspace and name.
class VirtualTables {
 public:
  using Tables = std::map<std::string, std::unique_ptr<VirtualTable>, std::less<>>;

  /// Replaces a table of the same name.
  void add(std::unique_ptr<VirtualTable> table);
  /// Null where there is none.
  const VirtualTable* find(std::string_view keyspace, std::string_view name) const;
  bool has_keyspace(std::string_view keyspace) const { return keyspaces_.contains(keyspace); }
  const std::map<std::string, Tables, std::less<>>& keyspaces() const { return keyspaces_; }

 private:
  std::map<std::string, Tables, std::less<>> keyspaces_;
};

/// A column is its name and type, behind "p " for the partition key and "c " for clustering columns. Key columns come
/// in key order; the types must parse (ASSERT). The id is made from the names, so it is the same on every node.
tables::TablePtr declare_table(std::string keyspace, std::string name, const std::vector<std::string>& columns);

}  // namespace asterism::cql
