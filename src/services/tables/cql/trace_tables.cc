#include "services/tables/cql/trace_tables.h"

#include "services/tables/coordinator/trace.pb.h"
#include "services/tables/cql/execute.h"
#include "services/tables/cql/functions/function.h"
#include "services/tables/cql/system_rows.h"
#include "services/tables/cql/system_tables.h"
#include "services/tables/cql/virtual_read.h"

namespace asterism::cql {

namespace {

using tables::pb::TraceSession;

int32_t trace_microseconds(int64_t us) { return static_cast<int32_t>(std::min<int64_t>(us, INT32_MAX)); }

void set_trace_host(RowMaker& row, std::string_view column, const std::string& host) {
  if (Bytes address = inet_bytes(host); !address.empty()) row.raw(column, std::move(address));
}

class TraceTable final : public VirtualTable {
 public:
  TraceTable(tables::TablePtr table, tables::TraceStore* store, const ClusterState& cluster)
      : VirtualTable(std::move(table)), store_(store), cluster_(cluster) {}

  Task<tables::Served<tables::ReadPage>> read(const tables::ReadCommand& command,
                                              const QueryOptions& options) const override {
    const auto fetched = co_await fetch(command, options.deadline);
    if (!fetched) {
      tables::RequestFailure failure;
      failure.kind = tables::RequestFailure::Kind::unavailable;
      failure.required = 1;
      failure.message = "Traces cannot be fetched from their coordinator: " + fetched.error().message;
      co_return std::unexpected(std::move(failure));
    }
    const Principal* reader = options.principal;
    const bool sees_all =
        reader == nullptr || reader->may(Permission::read, table_resource(table_->keyspace, table_->name));
    std::vector<VirtualRow> rows;
    for (const TraceSession& session : fetched->sessions()) {
      if (!sees_all && session.role() != reader->role()) continue;
      if (table_->name == "sessions")
        rows.push_back(session_row(session));
      else
        add_event_rows(session, rows);
    }
    co_return read_virtual(*table_, rows, command);
  }

 private:
  Task<Result<tables::pb::TraceSessions>> fetch(const tables::ReadCommand& command, Instant deadline) const {
    tables::pb::TraceSessions sessions;
    if (store_ == nullptr) co_return sessions;
    Bytes encoded;
    if (command.single) {
      CO_TRY(encoded, co_await store_->fetch(command.partition_key, deadline));
    } else {
      const Semaphore::Permit permit = co_await scans_.acquire();
      co_await long_turn();
      CO_TRY(encoded, co_await store_->fetch_all(deadline));
    }
    if (!sessions.ParseFromString(encoded)) co_return fail(ErrorCode::corrupt, "malformed traces");
    co_return sessions;
  }

  /// Sets `column` and `column`_port, unless the node has left.
  void set_node(RowMaker& row, const std::string& column, NodeId id) const {
    const NodeInfo* node = cluster_.node(id);
    if (node == nullptr) return;
    set_trace_host(row, column, node->host);
    row.i32(column + "_port", node->rpc_port);
  }

  VirtualRow session_row(const TraceSession& session) const {
    std::map<std::string, std::string> parameters;
    for (const auto& parameter : session.parameters()) parameters[parameter.name()] = parameter.value();
    RowMaker row(*table_);
    row.raw("session_id", session.id())
        .text("command", "QUERY")
        .i32("duration", trace_microseconds(session.duration_us()))
        .text_map("parameters", parameters)
        .text("request", session.request())
        .i64("started_at", session.started_us() / 1000);
    set_trace_host(row, "client", session.client_host());
    set_node(row, "coordinator", NodeId{session.coordinator()});
    return row.take();
  }

  void add_event_rows(const TraceSession& session, std::vector<VirtualRow>& rows) const {
    ByteReader id(session.id());
    id.u64_be();
    const uint64_t id_second_half = id.u64_be();
    uint64_t ticks = 0;
    for (const auto& event : session.events()) {
      // Events of the same microsecond keep their order.
      ticks = std::max(ticks + 1, timeuuid_ticks(session.started_us() + event.elapsed_us()));
      RowMaker row(*table_);
      row.raw("session_id", session.id())
          .raw("event_id", make_timeuuid(ticks, id_second_half))
          .text("activity", event.activity())
          .i32("source_elapsed", trace_microseconds(event.elapsed_us()))
          .text("thread", "core");
      set_node(row, "source", NodeId{event.source()});
      rows.push_back(row.take());
    }
  }

  tables::TraceStore* store_;
  const ClusterState& cluster_;
  mutable Semaphore scans_{1};  // a scan holds the traces of all nodes in memory
};

}  // namespace

void add_trace_tables(VirtualTables& tables, tables::TraceStore* store, const ClusterState& cluster) {
  const auto sessions =
      declare_table("system_traces", "sessions",
                    {"p session_id uuid", "client inet", "command text", "coordinator inet", "coordinator_port int",
                     "duration int", "parameters map<text, text>", "request text", "started_at timestamp"});
  const auto events = declare_table("system_traces", "events",
                                    {"p session_id uuid", "c event_id timeuuid", "activity text", "source inet",
                                     "source_elapsed int", "source_port int", "thread text"});
  tables.add(std::make_unique<TraceTable>(sessions, store, cluster));
  tables.add(std::make_unique<TraceTable>(events, store, cluster));
}

}  // namespace asterism::cql
