// What the server and the executor record of a traced request, and how its answer gets the trace's id.
#pragma once

#include "cluster/cluster_state.h"
#include "datastore/cql/message.h"
#include "datastore/table_service.h"
#include "datastore/trace.h"

namespace asterism::cql {

using datastore::Trace;

/// As in system_traces.sessions.request.
const char* traced_request_name(const wire::RequestMessage& request);

/// Records consistency levels and page size, but neither the statement nor its values.
void trace_options(Trace& trace, const wire::RequestMessage& request);
/// The text must hold no password.
void trace_statement(Trace& trace, std::string_view text, std::string_view activity);

void trace_read(Trace& trace, const datastore::Table& table, const datastore::ReadCommand& command);
void trace_page(Trace& trace, const datastore::ReadPage& page);
void trace_mutations(Trace& trace, std::span<const datastore::TableMutation> mutations, const ClusterState& cluster);
/// Of an error only the code is recorded: its text may quote a password.
void trace_answer(Trace& trace, const wire::ResponseMessage& answer);

/// `envelope` is one whole response that is not compressed and has no tracing id.
void add_tracing_id(const datastore::TraceId& id, Bytes& envelope);

}  // namespace asterism::cql
