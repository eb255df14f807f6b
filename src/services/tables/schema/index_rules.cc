#include "services/tables/schema/index_rules.h"

#include "engine/base/ascii.h"

namespace asterism::tables {

namespace {

template <class... Args>
Status bad_index(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

Status check_indexed_column(const Table& table, const Column& column) {
  const DataType& type = column.type;
  if (table.has_counters()) return bad_index("Secondary indexes on counter tables aren't supported");
  if (type.kind() == TypeKind::duration) return bad_index("Secondary indexes are not supported on duration columns");
  if (type.mentions(TypeKind::duration)) {
    const char* with_fields = type.is_user_type() ? "UDTs" : "tuples";
    return bad_index("Secondary indexes are not supported on {} containing durations",
                     type.has_fields() ? with_fields : "collections");
  }
  if (column.kind == ColumnKind::partition_key && table.partition_key_size() == 1)
    return bad_index("Cannot create secondary index on the only partition key column {}", column.name);
  if (type.is_user_type() && !type.frozen())
    return bad_index("Cannot create index on non-frozen UDT column {}", column.name);
  return {};
}

Status check_index_target(const Column& column, IndexTarget target) {
  const DataType& type = column.type;
  const bool frozen_collection = type.is_collection() && type.frozen();
  if (frozen_collection && target != IndexTarget::full) {
    return bad_index(
        "Cannot create {0}() index on frozen column {1}. Frozen collections are immutable and must be fully indexed "
        "by using the 'full({1})' modifier",
        to_string(target), column.name);
  }
  if (!frozen_collection && target == IndexTarget::full)
    return bad_index("full() indexes can only be created on frozen collections");
  if (type.is_collection() == (target == IndexTarget::simple)) {
    return bad_index("Cannot create {}() index on {}. Non-collection columns only support simple indexes",
                     to_string(target), column.name);
  }
  if (type.kind() != TypeKind::map && (target == IndexTarget::keys || target == IndexTarget::entries))
    return bad_index("Cannot create index on {} of column {} with non-map type", to_string(target), column.name);
  return {};
}

Status check_vector_index(const DataType& type, const Index& index) {
  if (type.element().kind() != TypeKind::float_)
    return bad_index("SAI ANN indexes are only allowed on vector columns with float elements");
  for (const auto& [option, value] : index.options) {
    if (std::ranges::count(Index::vector_options, option) == 0)
      return bad_index("CQL type {} cannot be analyzed.", type.to_string());
    const std::string name = folded(value);
    if (option == "similarity_function" && name != "cosine" && name != "euclidean" && name != "dot_product")
      return bad_index("Similarity function {} was not recognized. Valid values are: EUCLIDEAN, DOT_PRODUCT, COSINE",
                       value);
  }
  return {};
}

Status check_index_options(const Column& column, const Index& index) {
  if (!index.is_sai())
    return index.options.empty() ? Status() : bad_index("Cannot specify options for a non-CUSTOM index");
  if (!is_sai_class(index.class_name)) return bad_index("Unknown class of index {}", index.name);
  if (column.type.is_vector()) return check_vector_index(column.type, index);
  const DataType& type = indexed_type(column.type, index.target);
  const bool is_text = type.kind() == TypeKind::text || type.kind() == TypeKind::ascii;
  for (const auto& [option, value] : index.options) {
    if (std::ranges::count(Index::text_options, option) == 0) return bad_index("Unknown index option '{}'", option);
    if (column.is_key()) return bad_index("Analysis options are not supported on primary key columns");
    if (!is_text || index.target == IndexTarget::entries)
      return bad_index("CQL type {} cannot be analyzed.", type.to_string());
    const std::string flag = folded(value);
    if (flag != "true" && flag != "false") return bad_index("Illegal value for boolean option '{}': {}", option, value);
  }
  return {};
}

Status check_not_indexed(const Table& table, const std::string& column, std::string_view refusal) {
  std::vector<std::string_view> names;
  for (const Index& index : table.indexes)
    if (index.column == column) names.push_back(index.name);
  if (names.empty()) return {};
  return bad_index("{} column {} because it has dependent secondary indexes ({})", refusal, column,
                   fmt::join(names, ", "));
}

}  // namespace

bool is_sai_class(std::string_view name) {
  const std::string lower = folded(name);
  return lower == "sai" || lower == "storageattachedindex" ||
         name == "org.apache.cassandra.index.sai.StorageAttachedIndex";
}

bool is_vector_index(const Table& table, const Index& index) {
  return index.is_sai() && table.find(index.column)->type.is_vector();
}

TablePtr table_of_index(const Keyspace& keyspace, std::string_view name) {
  for (const auto& [table_name, table] : keyspace.tables)
    if (std::ranges::count(table->indexes, name, &Index::name) > 0) return table;
  return nullptr;
}

std::string free_index_name(const Keyspace& keyspace, const std::string& wanted) {
  std::string name = wanted;
  for (int number = 1; table_of_index(keyspace, name); ++number) name = fmt::format("{}_{}", wanted, number);
  return name;
}

Status add_index(Table& table, Index index) {
  const Column* column = table.find(index.column);
  if (column == nullptr) return bad_index("Column '{}' doesn't exist", index.column);
  if (index.name.empty() || index.name.size() > max_index_name_bytes || !std::ranges::all_of(index.name, fits_name))
    return bad_index("Index name must have 1 to {} letters, digits and underscores", max_index_name_bytes);
  TRY_STATUS(check_indexed_column(table, *column));
  TRY_STATUS(check_index_target(*column, index.target));
  TRY_STATUS(check_index_options(*column, index));
  for (const Index& other : table.indexes) {
    if (other.name == index.name) return fail(ErrorCode::already_exists, "Index '{}' already exists", index.name);
    if (other.column != index.column || other.target != index.target || other.is_sai() != index.is_sai()) continue;
    if (other.options != index.options)
      return bad_index("Cannot create more than one storage-attached index on the same column: {}", index.column);
    return fail(ErrorCode::already_exists, "Index {} is a duplicate of existing index {}", index.name, other.name);
  }
  if (table.indexes.size() >= max_indexes_of_table)
    return bad_index("Table {} cannot have more than {} indexes", table.name, max_indexes_of_table);
  const auto place = std::ranges::upper_bound(table.indexes, index.name, {}, &Index::name);
  table.indexes.insert(place, std::move(index));
  return {};
}

Status check_indexes(Table table) {
  for (Index& index : std::exchange(table.indexes, {}))
    if (const Status added = add_index(table, std::move(index)); !added) return bad_index("{}", added.error().message);
  return {};
}

Status check_indexed_columns_stay(const Table& table, const AlterTableCommand& alter) {
  for (const std::string& column : alter.drop) TRY_STATUS(check_not_indexed(table, column, "Cannot drop"));
  for (const auto& [column, new_name] : alter.rename) TRY_STATUS(check_not_indexed(table, column, "Can't rename"));
  return {};
}

}  // namespace asterism::tables
