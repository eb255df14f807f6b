// What the server and the executor record of a traced request, and how its answer gets the trace's id.
#pragma once

#include "engine/cluster/cluster_state.h"
#include "services/tables/coordinator/trace.h"
#include "services/tables/protocol/message.h"
#include "services/tables/replica/table_service.h"

namespace asterism::cql {

using tables::Trace;

/// As in system_traces.sessions.request.
const char* traced_request_name(const wire::RequestMessage& request);

/// Records consistency levels and page size, but neither the statement nor its values.
[[gnu::cold]] void trace_options(Trace& trace, const wire::RequestMessage& request);
/// The text must hold no password.
[[gnu::cold]] void trace_statement(Trace& trace, std::string_view text, std::string_view activity);

[[gnu::cold]] void trace_read(Trace& trace, const tables::Table& table, const tables::ReadCommand& command);
[[gnu::cold]] void trace_page(Trace& trace, const tables::ReadPage& page);
[[gnu::cold]] void trace_mutations(Trace& trace, std::span<const tables::TableMutation> mutations,
                                   const ClusterState& cluster);
/// Of an error only the code is recorded: its text may quote a password.
[[gnu::cold]] void trace_answer(Trace& trace, const wire::ResponseMessage& answer);
/// Also puts the trace's id into `envelope`, which is one whole response that is not compressed.
[[gnu::cold]] void trace_rows(Trace& trace, uint64_t row_count, Bytes& envelope);

}  // namespace asterism::cql
