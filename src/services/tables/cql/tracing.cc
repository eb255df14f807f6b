#include "services/tables/cql/tracing.h"

namespace asterism::cql {

namespace {

void trace_levels(Trace& trace, wire::Consistency level, std::optional<wire::Consistency> serial) {
  trace.set_parameter("consistency_level", wire::to_string(level));
  trace.set_parameter("serial_consistency_level", wire::to_string(serial.value_or(wire::Consistency::serial)));
}

void trace_parameters(Trace& trace, const wire::QueryParameters& parameters) {
  trace_levels(trace, parameters.consistency, parameters.serial_consistency);
  if (parameters.page_size) trace.set_parameter("page_size", std::to_string(*parameters.page_size));
}

std::string replica_hosts(const Shard& shard, const ClusterState& cluster) {
  std::vector<std::string_view> hosts;
  for (const NodeId replica : shard.replicas)
    if (const NodeInfo* node = cluster.node(replica)) hosts.push_back(node->host);
  return fmt::format("{}", fmt::join(hosts, ", "));
}

}  // namespace

const char* traced_request_name(const wire::RequestMessage& request) {
  if (std::holds_alternative<wire::Execute>(request)) return "Execute CQL3 prepared query";
  if (std::holds_alternative<wire::Batch>(request)) return "Execute batch of CQL3 queries";
  if (std::holds_alternative<wire::Prepare>(request)) return "Preparing CQL3 query";
  return "Execute CQL3 query";
}

void trace_options(Trace& trace, const wire::RequestMessage& request) {
  if (const auto* query = std::get_if<wire::Query>(&request)) trace_parameters(trace, query->parameters);
  if (const auto* execute = std::get_if<wire::Execute>(&request)) trace_parameters(trace, execute->parameters);
  if (const auto* batch = std::get_if<wire::Batch>(&request))
    trace_levels(trace, batch->consistency, batch->serial_consistency);
}

void trace_statement(Trace& trace, std::string_view text, std::string_view activity) {
  trace.set_parameter("query", text);
  trace.add(activity);
}

void trace_read(Trace& trace, const tables::Table& table, const tables::ReadCommand& command) {
  const char* kind = command.single ? "single-partition query" : "range scan";
  trace.add(fmt::format("Executing {} on {}.{}", kind, table.keyspace, table.name));
}

void trace_page(Trace& trace, const tables::ReadPage& page) {
  size_t rows = 0;
  for (const tables::LivePartition& partition : page.partitions) rows += partition.rows.size();
  trace.add(fmt::format("Read {} live rows and {} tombstone cells", rows, page.tombstones));
}

void trace_mutations(Trace& trace, std::span<const tables::TableMutation> mutations, const ClusterState& cluster) {
  for (const auto& [table, mutation] : mutations) {
    const auto view = tables::MutationView::split(mutation.encoded());
    const Shard* shard = view ? cluster.find(table->keyspace, view->token) : nullptr;
    if (shard == nullptr) continue;  // the write will fail, and report why
    trace.add(fmt::format("Writing a mutation of {}.{} to the replicas {}", table->keyspace, table->name,
                          replica_hosts(*shard, cluster)));
  }
}

void trace_answer(Trace& trace, const wire::ResponseMessage& answer) {
  if (const auto* error = std::get_if<wire::ErrorResponse>(&answer))
    trace.add(fmt::format("Answering with the error {:#06x}", static_cast<uint32_t>(error->code)));
  else
    trace.add("Answering that the request has succeeded");
}

void trace_rows(Trace& trace, uint64_t row_count, Bytes& envelope) {
  trace.add(fmt::format("Answering with {} rows", row_count));
  constexpr size_t flags_offset = 1;
  constexpr size_t length_offset = 5;
  ASSERT(envelope.size() >= wire::envelope_header_size && (envelope[flags_offset] & wire::flag::tracing) == 0);
  envelope[flags_offset] |= wire::flag::tracing;
  envelope.insert(wire::envelope_header_size, Bytes(trace.id().begin(), trace.id().end()));
  store_big_endian(envelope.data() + length_offset,
                   static_cast<uint32_t>(envelope.size() - wire::envelope_header_size));
}

}  // namespace asterism::cql
