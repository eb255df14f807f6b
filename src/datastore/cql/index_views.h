// How far this node has built its indexes and views: system."IndexInfo", system_views.indexes, system.built_views.
#pragma once

#include "datastore/cql/virtual_table.h"
#include "datastore/replica.h"

namespace asterism::cql {

/// Call after add_system_views(). Schema and indexes must outlive every read of the tables.
void add_index_views(VirtualTables& tables, const datastore::Schema& schema, const datastore::StoredIndexes& indexes);
/// Likewise.
void add_built_views(VirtualTables& tables, const datastore::Schema& schema, const datastore::Replica& replica);

}  // namespace asterism::cql
