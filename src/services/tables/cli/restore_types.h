// The user-defined types that a restore must create.
#pragma once

#include "services/tables/schema/schema.h"

namespace asterism {

/// Those of `wanted` and of the types in `tables` that `existing` lacks, in the order in which to create them. All are
/// of one keyspace. An existing type may have more fields at its end than the saved one, except in a partition key.
/// Errors: invalid_argument where an existing type differs otherwise; too_large.
Result<std::vector<tables::TypeDefinition>> missing_types(tables::UserTypes wanted,
                                                          const std::vector<tables::TablePtr>& tables,
                                                          tables::UserTypes existing);

}  // namespace asterism
