// How far this node has built its indexes: system."IndexInfo" and system_views.indexes.
#pragma once

#include "datastore/cql/virtual_table.h"
#include "datastore/index/stored_indexes.h"

namespace asterism::cql {

/// Call after add_system_views(). Schema and indexes must outlive every read of the tables.
void add_index_views(VirtualTables& tables, const datastore::Schema& schema, const datastore::StoredIndexes& indexes);

}  // namespace asterism::cql
