#include "services/tables/cli/restore_types.h"

#include "front/command/printable.h"
#include "services/tables/schema/keyspace_types.h"

namespace asterism {

using tables::DataType;
using tables::TypeDefinition;
using tables::UserTypes;

namespace {

std::string describe_fields(const DataType& type) {
  std::vector<std::string> fields;
  for (const tables::FieldDefinition& field : definition_of(type).fields)
    fields.push_back(field.name + " " + field.type);
  return printable(fmt::format("({})", fmt::join(fields, ", ")));
}

std::unexpected<Error> conflicting_type(const DataType& existing, const DataType& saved) {
  return fail(
      ErrorCode::invalid_argument,
      "type {} is {} in the cluster, and was saved as {}: restore to another cluster, or ALTER or DROP the type first",
      printable(saved.names().keyspace + "." + saved.names().name), describe_fields(existing), describe_fields(saved));
}

}  // namespace

Result<std::vector<TypeDefinition>> missing_types(UserTypes wanted, const std::vector<tables::TablePtr>& tables,
                                                  UserTypes existing) {
  UserTypes in_partition_keys;
  for (const tables::TablePtr& table : tables) {
    for (const tables::Column& column : table->columns) {
      collect_user_types(column.type, wanted);
      if (column.kind == tables::ColumnKind::partition_key) collect_user_types(column.type, in_partition_keys);
    }
  }
  std::vector<TypeDefinition> missing;
  for (const DataType& saved : in_dependency_order(wanted)) {
    const auto found = existing.find(saved.names().name);
    if (found == existing.end()) {
      missing.push_back(definition_of(saved));
      TRY_STATUS(add_user_type(missing.back(), existing));
      continue;
    }
    const auto& [name, type] = *found;
    const bool fits = in_partition_keys.contains(name) ? type == saved : extends(type, saved);
    if (!fits) return conflicting_type(type, saved);
  }
  // Added fields may break a table's rules or limits.
  for (const tables::TablePtr& table : tables) TRY_STATUS(with_user_types(*table, existing));
  return missing;
}

}  // namespace asterism
