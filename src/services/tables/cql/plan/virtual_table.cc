#include "services/tables/cql/plan/virtual_table.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/hash.h"

namespace asterism::cql {

void VirtualTables::add(std::unique_ptr<VirtualTable> table) {
  const std::string keyspace = table->table()->keyspace;
  const std::string name = table->table()->name;
  keyspaces_[keyspace][name] = std::move(table);
}

const VirtualTable* VirtualTables::find(std::string_view keyspace, std::string_view name) const {
  auto tables = keyspaces_.find(keyspace);
  if (tables == keyspaces_.end()) return nullptr;
  auto table = tables->second.find(name);
  return table == tables->second.end() ? nullptr : table->second.get();
}

tables::TablePtr declare_table(std::string keyspace, std::string name, const std::vector<std::string>& columns) {
  auto table = std::make_shared<tables::Table>();
  for (std::string_view text : columns) {
    tables::Column& column = table->columns.emplace_back();
    column.kind = tables::ColumnKind::regular;
    if (text.starts_with("p ")) column.kind = tables::ColumnKind::partition_key;
    if (text.starts_with("c ")) column.kind = tables::ColumnKind::clustering;
    if (column.is_key()) text.remove_prefix(2);
    column.position = static_cast<uint32_t>(table->columns.size());  // for the order of the key
    column.name = text.substr(0, text.find(' '));
    auto type = tables::DataType::parse(text.substr(column.name.size()));
    ASSERT(type.has_value());
    column.type = std::move(*type);
  }
  std::ranges::sort(table->columns, {}, [](const tables::Column& column) {
    return std::tuple(column.kind, column.is_key() ? column.position : 0, std::string_view(column.name));
  });
  for (std::map<tables::ColumnKind, uint32_t> counts; tables::Column & column : table->columns) {
    column.id = table->next_column++;
    column.position = counts[column.kind]++;
  }
  // A name-based UUID of version 3's shape.
  ByteWriter id(table->id);
  id.u64_be((xxh3(keyspace + "." + name) & ~uint64_t{0xf000}) | 0x3000);
  id.u64_be((xxh3(name, 1) & 0x3fffffffffffffff) | 0x8000000000000000);
  table->keyspace = std::move(keyspace);
  table->name = std::move(name);
  return table;
}

}  // namespace asterism::cql
