// system_traces.sessions and system_traces.events. A role reads the traces of its own requests, and with SELECT on the
// table those of everybody.
#pragma once

#include "datastore/cql/virtual_table.h"
#include "datastore/trace_store.h"

namespace asterism::cql {

/// The arguments must outlive the tables. They are empty if `store` is null.
void add_trace_tables(VirtualTables& tables, datastore::TraceStore* store, const ClusterState& cluster);

}  // namespace asterism::cql
