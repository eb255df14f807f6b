#include "services/tables/language/user_types.h"

#include <algorithm>

namespace asterism::tables {

namespace {

Status check_type_or_field_name(std::string_view name) {
  if (!name.empty() && name.size() <= max_type_name_bytes) return {};
  return fail(ErrorCode::invalid_argument, "The name of a type or field must have 1 to {} bytes", max_type_name_bytes);
}

Result<DataType> make_field_type(const FieldDefinition& field, const UserTypes& known) {
  TRY(const DataType type, DataType::parse(field.type, &known));
  if (type.kind() == TypeKind::counter) return fail(ErrorCode::invalid_argument, "A user type cannot contain counters");
  if (type.is_user_type() && !type.frozen())
    return fail(ErrorCode::invalid_argument, "A user type cannot contain non-frozen UDTs");
  // Snapshots hold this spelling. It nests deeper where frozen<> was implied, and must be readable too.
  return DataType::parse(type.to_string(), &known);
}

}  // namespace

TypeDefinition definition_of(const DataType& user_type) {
  const UserTypeNames& names = user_type.names();
  TypeDefinition definition{.keyspace = names.keyspace, .name = names.name, .fields = {}};
  for (size_t i = 0; i < names.fields.size(); ++i)
    definition.fields.push_back({.name = names.fields[i], .type = user_type.arguments()[i].to_string()});
  return definition;
}

Result<DataType> make_user_type(const TypeDefinition& definition, const UserTypes& known) {
  TRY_STATUS(check_type_or_field_name(definition.name));
  if (definition.fields.empty() || definition.fields.size() > max_type_fields)
    return fail(ErrorCode::invalid_argument, "A user type must have 1 to {} fields", max_type_fields);
  UserTypeNames names{.keyspace = definition.keyspace, .name = definition.name, .fields = {}};
  std::vector<DataType> fields;
  std::set<std::string_view> seen;
  for (const FieldDefinition& field : definition.fields) {
    TRY_STATUS(check_type_or_field_name(field.name));
    if (!seen.insert(field.name).second)
      return fail(ErrorCode::invalid_argument, "Duplicate field name '{}' in type '{}'", field.name, definition.name);
    TRY(DataType type, make_field_type(field, known));
    names.fields.push_back(field.name);
    fields.push_back(std::move(type));
  }
  DataType made = DataType::user(std::move(names), std::move(fields));
  TRY_STATUS(check_expansion(made));
  return made;
}

Status add_user_type(const TypeDefinition& definition, UserTypes& types) {
  if (types.contains(definition.name))
    return fail(ErrorCode::already_exists, "A user type with name '{}' already exists", definition.name);
  if (types.size() >= max_keyspace_types)
    return fail(ErrorCode::too_large, "A keyspace may not have more than {} user types", max_keyspace_types);
  TRY(DataType type, make_user_type(definition, types));
  types.emplace(definition.name, std::move(type));
  return {};
}

Result<UserTypes> make_user_types(std::vector<TypeDefinition> definitions) {
  UserTypes types;
  // Each round resolves at least one more level of nesting.
  for (int round = 1; !definitions.empty(); ++round) {
    std::vector<TypeDefinition> unresolved;
    for (TypeDefinition& definition : definitions) {
      const Status added = add_user_type(definition, types);
      if (added) continue;
      if (round == max_type_depth) return fail(added.error());
      unresolved.push_back(std::move(definition));
    }
    definitions = std::move(unresolved);
  }
  return types;
}

std::vector<DataType> in_dependency_order(const UserTypes& types) {
  std::map<std::pair<int, std::string_view>, DataType> by_depth;
  for (const auto& [name, type] : types) by_depth[{type.depth(), name}] = type;
  std::vector<DataType> ordered;
  for (const auto& [key, type] : by_depth) ordered.push_back(type);
  return ordered;
}

bool refers_to(const DataType& type, const TypeNames& names) {
  if (type.is_user_type()) return names.contains(type.names().name);
  return std::ranges::any_of(type.arguments(), [&](const DataType& part) { return refers_to(part, names); });
}

TypeNames dependent_types(const UserTypes& types, const std::string& name) {
  TypeNames found{name};
  const auto depends = [&](const DataType& field) { return refers_to(field, found); };
  for (const DataType& type : in_dependency_order(types))
    if (std::ranges::any_of(type.arguments(), depends)) found.insert(type.names().name);
  return found;
}

void collect_user_types(const DataType& type, UserTypes& found) {
  const auto parts = type.arguments();
  if (type.is_user_type()) {
    if (found.contains(type.names().name)) return;
    found.emplace(type.names().name, DataType::user(type.names(), {parts.begin(), parts.end()}));
  }
  for (const DataType& part : parts) collect_user_types(part, found);
}

bool extends(const DataType& later, const DataType& earlier) {
  if (later.kind() != earlier.kind() || later.frozen() != earlier.frozen()) return false;
  if (later.dimension() != earlier.dimension()) return false;
  if (!later.is_user_type()) return std::ranges::equal(later.arguments(), earlier.arguments(), extends);
  const size_t count = earlier.arguments().size();
  if (later.names().name != earlier.names().name || later.arguments().size() < count) return false;
  return std::ranges::equal(std::span(later.names().fields).first(count), earlier.names().fields) &&
         std::ranges::equal(later.arguments().first(count), earlier.arguments(), extends);
}

DataType without_user_types(const DataType& type) {
  if (!type.mentions(TypeKind::udt)) return type;
  std::vector<DataType> parts;
  for (const DataType& part : type.arguments()) parts.push_back(without_user_types(part));
  if (type.has_fields()) return DataType::tuple(std::move(parts));
  if (type.is_vector()) return *DataType::vector(parts[0], type.dimension());  // no larger than `type`
  if (type.kind() == TypeKind::map) return DataType::map(parts[0], parts[1], type.frozen());
  if (type.kind() == TypeKind::set) return DataType::set(parts[0], type.frozen());
  return DataType::list(parts[0], type.frozen());
}

}  // namespace asterism::tables
