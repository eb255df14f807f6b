#include "services/tables/cql/execute.h"

#include <algorithm>

#include "engine/cluster/metadata_log.h"
#include "services/tables/cql/plan/plan_schema.h"
#include "services/tables/cql/plan/plan_write.h"
#include "services/tables/cql/system_tables.h"
#include "services/tables/cql/tracing.h"
#include "services/tables/cql/warnings.h"

namespace asterism::cql {

namespace {

constexpr uint16_t unknown_reason = 0x0000;  // of a replica's failure; replicas tell no other

Outcome refused(wire::ErrorResponse error) { return {std::move(error), {}}; }

}  // namespace

wire::Response RowsResult::decoded() const {
  const wire::EnvelopeHeader header{.version = wire::Version::v4,
                                    .direction = wire::Direction::response,
                                    .flags = static_cast<uint8_t>(envelope[1]),
                                    .stream = 0,
                                    .opcode = wire::Opcode::result};
  auto response = wire::decode_response(header, BytesView(envelope).substr(wire::envelope_header_size));
  ASSERT(response && std::holds_alternative<wire::Rows>(response->message));
  return std::move(*response);
}

Outcome rows_outcome(const wire::ResultMetadata& metadata, std::span<const std::vector<Bytes>> rows,
                     wire::Version version, int16_t stream) {
  RowsResult result{.envelope = {}, .row_count = rows.size()};
  auto writer = wire::RowsWriter::create(metadata, version, stream, result.envelope);
  if (!writer) return {to_error(writer.error()), {}};
  for (const auto& cells : rows)
    for (const Bytes& cell : cells) writer->cell(cell);
  if (auto status = writer->finish(); !status) return {to_error(status.error()), {}};
  return {std::move(result), {}};
}

StatementExecutor::StatementExecutor(Catalog catalog, tables::TableService& tables, SchemaChanges& changes,
                                     const Clock& clock, Random& random)
    : catalog_(catalog), tables_(tables), changes_(changes), clock_(clock), random_(random) {}

int64_t StatementExecutor::next_timestamp_us() {
  // A greater lead over the agreed time comes from a wrong clock, and would be passed on to every later write.
  constexpr int64_t kept_lead_us = 60'000'000;
  const int64_t now_us = clock_.wall_now().us;
  if (was_clock_doubted_ && last_timestamp_us_ > now_us + kept_lead_us) last_timestamp_us_ = 0;
  was_clock_doubted_ = !clock_.is_trusted();
  last_timestamp_us_ = std::max(now_us, last_timestamp_us_ + 1);
  return last_timestamp_us_;
}

wire::ErrorResponse unauthorized(std::string text) { return {wire::CqlErrorCode::unauthorized, std::move(text), {}}; }

wire::ErrorResponse no_permission(const Principal& principal, const Need& need) {
  return unauthorized(fmt::format("User {} has no {} permission on {} or any of its parents", principal.role(),
                                  permission_name(need.permission), resource_name(need.resource)));
}

std::optional<wire::ErrorResponse> StatementExecutor::refusal(const Plan& plan, const Principal* principal) const {
  if (principal == nullptr) {
    if (!principals_required_) return std::nullopt;
    return unauthorized("You have not logged in");
  }
  const Rights& rights = principal->rights();
  if (!rights.login) return unauthorized(fmt::format("User {} may not log in any more", principal->role()));
  for (const Need& need : plan.needs)
    if (!rights.allow(need.permission, need.resource)) return no_permission(*principal, need);
  return std::nullopt;
}

// No coroutine itself: it would have a frame of 3 KB to wait in for what it calls.
Task<Outcome> StatementExecutor::execute(const Plan& plan, const QueryOptions& options) {
  if (auto error = refusal(plan, options.principal)) return finished(refused(std::move(*error)));
  if (options.values.size() != plan.bind_markers.size())
    return finished(refused(invalid("Invalid amount of bind variables").error()));
  if (plan.is_select()) return select(plan, options);
  if (plan.is_write()) return write(plan, options);
  if (plan.is_batch()) return batch(plan, options);
  if (const auto* use = std::get_if<UsePlan>(&plan.body))
    return finished(Outcome{wire::SetKeyspace{use->keyspace}, {}});
  if (std::holds_alternative<EmptyPlan>(plan.body)) return finished(Outcome{wire::VoidResult(), {}});
  return change_schema(plan, options);
}

/// Those of a small keyspace are then in use when ALTER KEYSPACE returns. False: not all are filled.
static Task<bool> wait_for_new_replicas(const ClusterState& cluster, std::string keyspace, const Clock& clock,
                                        Instant deadline) {
  constexpr Duration limit = 1s, look_every = 20ms;  // Java's driver waits 2 s for an answer
  const Instant until = std::min(deadline - limit, clock.now() + limit);
  const auto are_filled = [&] {
    // While members change, the replication cannot, so moves are not those of this statement.
    return cluster.change() || std::ranges::none_of(cluster.shards_of(keyspace), &Shard::moving);
  };
  while (!are_filled() && clock.now() < until) co_await sleep_for(look_every);
  co_return are_filled();
}

Task<Outcome> StatementExecutor::change_schema(const Plan& plan, const QueryOptions& options) {
  const auto& schema_plan = *std::get<std::shared_ptr<const SchemaPlan>>(plan.body);
  const uint64_t checked_version = catalog_.schema.version_index();
  std::vector<NodeId> down;
  for (const auto& [id, node] : catalog_.schema.cluster().nodes())
    if (changes_.is_down(id)) down.push_back(id);
  auto step = make_schema_step(schema_plan, catalog_, random_, next_timestamp_us(), std::move(down));
  if (!step) co_return refused(std::move(step.error()));
  if (!step->command.empty()) {
    const Bytes then = access_command(schema_plan, options.principal);
    const char* section = tables::Schema::section_name;
    Bytes record = then.empty()
                       ? MetadataState::encode_record(section, step->command)
                       : MetadataState::encode_records(section, step->command, AccessState::section_name, then);
    if (options.trace != nullptr) options.trace->add("Proposing the change to the metadata log");
    auto applied = co_await changes_.propose(std::move(record), options.deadline);
    if (!applied) {
      const ErrorCode code = applied.error().code;
      // Another change was first. The newer schema decides what is left to do, or which error it is.
      const bool conflict = code == ErrorCode::already_exists || code == ErrorCode::not_found;
      if (conflict && catalog_.schema.version_index() != checked_version && clock_.now() < options.deadline)
        co_return co_await change_schema(plan, options);
      const bool fine = (code == ErrorCode::already_exists && step->exists_is_fine) ||
                        (code == ErrorCode::not_found && step->missing_is_fine);
      if (fine) co_return Outcome{wire::VoidResult(), {}};
      const bool creates = std::holds_alternative<CreateKeyspace>(schema_plan.statement) ||
                           std::holds_alternative<CreateTable>(schema_plan.statement);
      if (code == ErrorCode::already_exists && creates) co_return refused(already_exists(plan.keyspace, plan.table));
      co_return refused(to_error(applied.error()));
    }
  }
  if (!step->change) co_return Outcome{wire::VoidResult(), {}};
  Outcome outcome{std::move(*step->change), {}};
  const tables::Keyspace* keyspace = catalog_.schema.keyspace(plan.keyspace);
  if (plan.table.empty() && keyspace != nullptr)
    outcome.warnings = replication_warnings(*keyspace, catalog_.schema.cluster());
  if (keyspace == nullptr || !std::holds_alternative<AlterKeyspace>(schema_plan.statement)) co_return outcome;
  if (!co_await wait_for_new_replicas(catalog_.schema.cluster(), plan.keyspace, clock_, options.deadline))
    outcome.warnings.emplace_back("Replicas are still being filled: asterism status shows the progress");
  co_return outcome;
}

Answer<std::vector<wire::Value>> bind_by_name(const Plan& plan, const std::vector<wire::Value>& values,
                                              const std::vector<BytesView>& names) {
  std::vector<wire::Value> bound;
  for (const wire::ColumnSpec& marker : plan.bind_markers) {
    const auto found = std::ranges::find(names, BytesView(marker.name));
    const auto index = static_cast<size_t>(found - names.begin());
    if (found == names.end() || index >= values.size()) return invalid("Invalid amount of bind variables");
    bound.push_back(values[index]);
  }
  return bound;
}

wire::ErrorResponse to_error(const tables::RequestFailure& failure, std::optional<wire::WriteType> write) {
  using Kind = tables::RequestFailure::Kind;
  using wire::CqlErrorCode;
  wire::ErrorResponse error;
  error.message = failure.message;
  const auto consistency = failure.consistency;
  const auto received = static_cast<int32_t>(failure.received);
  const auto required = static_cast<int32_t>(failure.required);
  const auto failures = static_cast<int32_t>(failure.failed.size());
  if (write && failure.of_batch_log) write = wire::WriteType::batch_log;
  std::vector<wire::FailureReason> reasons;
  for (const std::string& host : failure.failed) {
    Bytes address = inet_bytes(host);
    if (address.empty()) address = Bytes(4, '\0');  // a name, which the protocol has no place for
    reasons.push_back({std::move(address), unknown_reason});
  }
  auto say = [&](std::string text) {
    if (error.message.empty()) error.message = std::move(text);
  };
  switch (failure.kind) {
    case Kind::unavailable:
      error.code = CqlErrorCode::unavailable;
      error.detail = wire::UnavailableDetail{consistency, required, received};
      say(fmt::format("Cannot achieve consistency level {}", wire::to_string(consistency)));
      break;
    case Kind::timeout:
      say(fmt::format("Operation timed out - received only {} responses.", received));
      if (write) {
        error.code = CqlErrorCode::write_timeout;
        error.detail = wire::WriteTimeoutDetail{consistency, received, required, *write, 0};
      } else {
        error.code = CqlErrorCode::read_timeout;
        error.detail = wire::ReadTimeoutDetail{consistency, received, required, failure.data_present};
      }
      break;
    case Kind::failure:
      say(fmt::format("Operation failed - received {} responses and {} failures", received, failures));
      if (write) {
        error.code = CqlErrorCode::write_failure;
        error.detail = wire::WriteFailureDetail{consistency, received, required, failures, std::move(reasons), *write};
      } else {
        error.code = CqlErrorCode::read_failure;
        error.detail = wire::ReadFailureDetail{consistency, received,           required,
                                               failures,    std::move(reasons), failure.data_present};
      }
      break;
    case Kind::overloaded:
      error.code = CqlErrorCode::overloaded;
      say("Too many requests are under way");
      break;
    case Kind::invalid:
      error.code = CqlErrorCode::invalid;
      say("The table does not exist any more");
      break;
  }
  return error;
}

}  // namespace asterism::cql
