// The user-defined types that a restore must create.
#pragma once

#include "datastore/schema.h"

namespace asterism {

/// Those of `wanted` and of the types in `tables` that `existing` lacks, in the order in which to create them. All are
/// of one keyspace. An existing type may have more fields at its end than the saved one, except in a partition key.
/// Errors: invalid_argument where an existing type differs otherwise; too_large.
Result<std::vector<datastore::TypeDefinition>> missing_types(datastore::UserTypes wanted,
                                                             const std::vector<datastore::TablePtr>& tables,
                                                             datastore::UserTypes existing);

}  // namespace asterism
