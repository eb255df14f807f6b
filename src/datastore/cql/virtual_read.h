// Reads of virtual tables, answered as TableService answers them.
#pragma once

#include "datastore/cql/virtual_table.h"
#include "datastore/table_service.h"

namespace asterism::cql {

/// `rows` may come in any order; key columns must not be null, and each primary key must appear once.
datastore::ReadPage read_virtual(const datastore::Table& table, const std::vector<VirtualRow>& rows,
                                 const datastore::ReadCommand& command);

}  // namespace asterism::cql
