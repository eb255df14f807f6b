// User-defined types: from definitions to types, and how types depend on one another. Errors have Cassandra's texts.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "services/tables/language/type.h"

namespace asterism::tables {

inline constexpr size_t max_type_fields = 512;
inline constexpr size_t max_type_name_bytes = 128;  // of a type or a field
inline constexpr size_t max_keyspace_types = 1024;

struct FieldDefinition {
  std::string name;
  std::string type;  // CQL
};

/// A type as it is stored: it refers to other types by name.
struct TypeDefinition {
  std::string keyspace, name;
  std::vector<FieldDefinition> fields;
};

using TypeNames = std::set<std::string>;

TypeDefinition definition_of(const DataType& user_type);
/// Checks the rules and limits of a single type. Errors: invalid_argument, too_large.
Result<DataType> make_user_type(const TypeDefinition& definition, const UserTypes& known);
/// Errors: already_exists, and those of make_user_type().
Status add_user_type(const TypeDefinition& definition, UserTypes& types);
/// The types of one keyspace, from definitions in any order. Errors: those of add_user_type().
Result<UserTypes> make_user_types(std::vector<TypeDefinition> definitions);

/// By depth and name, so each type comes after those that it contains.
std::vector<DataType> in_dependency_order(const UserTypes& types);
/// Whether the CQL text of `type` has one of the names. Does not look into user-defined types.
bool refers_to(const DataType& type, const TypeNames& names);
/// `name` and the names of all types that contain it, however deep.
TypeNames dependent_types(const UserTypes& types, const std::string& name);
/// Adds the user-defined types within `type`, however deep.
void collect_user_types(const DataType& type, UserTypes& found);

/// Whether `later` is `earlier`, except for fields that were added to user-defined types.
bool extends(const DataType& later, const DataType& earlier);
/// With tuples in the place of user-defined types. Dropped columns are recorded so, and do not prevent DROP TYPE.
DataType without_user_types(const DataType& type);

}  // namespace asterism::tables
