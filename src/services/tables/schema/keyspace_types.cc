#include "services/tables/schema/keyspace_types.h"

#include <algorithm>

namespace asterism::tables {

namespace {

Status check_user_type_column(const Column& column) {
  const DataType& type = column.type;
  if (column.is_key() && type.is_multi_cell())
    return fail(ErrorCode::invalid_argument, "Invalid non-frozen user-defined type {} for PRIMARY KEY column '{}'",
                type.to_string(), column.name);
  if (column.is_key() && type.mentions(TypeKind::duration))
    return fail(ErrorCode::invalid_argument, "duration type is not supported for PRIMARY KEY column '{}'", column.name);
  return {};
}

/// The names of the tables with a column of one of the types; with `kind`, only such columns count.
std::vector<std::string> tables_using(const Keyspace& keyspace, const TypeNames& types,
                                      std::optional<ColumnKind> kind = {}) {
  const auto uses = [&](const Column& column) {
    return (!kind || column.kind == *kind) && refers_to(column.type, types);
  };
  std::vector<std::string> names;
  for (const auto& [name, table] : keyspace.tables)
    if (std::ranges::any_of(table->columns, uses)) names.push_back(name);
  // Views have the types of their base tables, but other keys.
  for (const auto& [name, view] : keyspace.views)
    if (kind && std::ranges::any_of(view->columns, uses)) names.push_back(name);
  return names;
}

Result<DataType> existing_type(const Keyspace& keyspace, const std::string& name) {
  const auto found = keyspace.types.find(name);
  if (found == keyspace.types.end())
    return fail(ErrorCode::not_found, "Type '{}.{}' doesn't exist", keyspace.name, name);
  return found->second;
}

Status check_new_field(const Keyspace& keyspace, const DataType& type, const FieldDefinition& field,
                       const TypeNames& dependents) {
  if (type.find_field(field.name))
    return fail(ErrorCode::already_exists, "Cannot add field {0} to type {1}: a field with name {0} already exists",
                field.name, type.to_string());
  TRY(const DataType added, DataType::parse(field.type, &keyspace.types));
  const std::string refusal =
      fmt::format("Cannot add new field {} of type {} to user type {}", field.name, field.type, type.to_string());
  if (refers_to(added, dependents))
    return fail(ErrorCode::invalid_argument, "{} as it would create a circular reference", refusal);
  // A partition is found by the bytes of its key, which another field would change.
  const auto keyed = tables_using(keyspace, dependents, ColumnKind::partition_key);
  if (keyed.empty()) return {};
  return fail(ErrorCode::invalid_argument, "{} as the type is being used in partition key by the following tables: {}",
              refusal, fmt::join(keyed, ", "));
}

Result<TypeDefinition> altered_definition(const DataType& type, const AlterTypeCommand& alter) {
  TypeDefinition definition = definition_of(type);
  for (const auto& [from, to] : alter.rename) {
    const auto position = type.find_field(from);
    if (!position) return fail(ErrorCode::not_found, "Unknown field {} in user type {}", from, type.to_string());
    definition.fields[*position].name = to;
  }
  if (alter.add) definition.fields.push_back(*alter.add);
  return definition;
}

}  // namespace

Status check_user_type_columns(const Table& table) {
  size_t bytes = 0;
  for (const Column& column : table.columns) {
    if (!column.type.mentions(TypeKind::udt)) continue;
    TRY_STATUS(check_user_type_column(column));
    bytes += column.type.expanded_bytes();
  }
  if (bytes <= max_table_type_bytes) return {};
  return fail(ErrorCode::too_large, "The user types of table {} would expand to {} bytes, above the limit of {}",
              table.name, bytes, max_table_type_bytes);
}

Result<Table> with_user_types(Table table, const UserTypes& types) {
  for (Column& column : table.columns) {
    if (!column.type.mentions(TypeKind::udt)) continue;
    TRY(column.type, DataType::parse(column.type.to_string(), &types));
  }
  TRY_STATUS(check_user_type_columns(table));
  return table;
}

Result<Keyspace> with_altered_type(Keyspace keyspace, const AlterTypeCommand& alter) {
  TRY(const DataType old, existing_type(keyspace, alter.name));
  const TypeNames dependents = dependent_types(keyspace.types, alter.name);
  if (alter.add) TRY_STATUS(check_new_field(keyspace, old, *alter.add, dependents));
  TRY(const TypeDefinition altered, altered_definition(old, alter));
  for (const DataType& type : in_dependency_order(keyspace.types)) {
    const std::string& name = type.names().name;
    if (!dependents.contains(name)) continue;
    const TypeDefinition definition = name == alter.name ? altered : definition_of(type);
    TRY(keyspace.types[name], make_user_type(definition, keyspace.types));
  }
  for (const auto& [name, view] : keyspace.views) TRY_STATUS(with_user_types(*view, keyspace.types));
  for (const std::string& name : tables_using(keyspace, dependents)) {
    TRY(Table table, with_user_types(*keyspace.tables[name], keyspace.types));
    keyspace.tables[name] = std::make_shared<const Table>(std::move(table));
  }
  return keyspace;
}

Status drop_user_type(Keyspace& keyspace, const std::string& name) {
  TRY_STATUS(existing_type(keyspace, name));
  TypeNames types = dependent_types(keyspace.types, name);
  types.erase(name);
  if (!types.empty())
    return fail(ErrorCode::invalid_argument, "Cannot drop user type '{}.{}' as it is still used by user types {}",
                keyspace.name, name, fmt::join(types, ", "));
  const auto tables = tables_using(keyspace, {name});
  if (!tables.empty())
    return fail(ErrorCode::invalid_argument, "Cannot drop user type '{}.{}' as it is still used by tables {}",
                keyspace.name, name, fmt::join(tables, ", "));
  keyspace.types.erase(name);
  return {};
}

}  // namespace asterism::tables
