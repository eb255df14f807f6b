#include <algorithm>

#include "engine/runtime/slices.h"
#include "services/tables/cql/connection.h"
#include "services/tables/cql/describe.h"
#include "services/tables/cql/plan/plan_write.h"
#include "services/tables/cql/roles.h"
#include "services/tables/language/parser.h"
#include "services/tables/protocol/answer.h"

namespace asterism::cql {

using wire::CqlErrorCode;

namespace {

wire::ErrorResponse syntax_error(const Error& error) { return {CqlErrorCode::syntax_error, error.message, {}}; }

Duration limit_of(const Plan& plan, const CqlServerOptions& options) {
  if (plan.is_select()) return options.read_timeout;
  return std::holds_alternative<std::shared_ptr<const SchemaPlan>>(plan.body) ? options.schema_timeout
                                                                              : options.write_timeout;
}

/// The timeout of a large request begins when it is planned.
Instant timed_from(const Ran& ran, const Executor& executor) { return ran.is_large ? executor.now() : ran.begun; }

StatementKind kind_of(const Plan& plan) {
  if (plan.is_select()) return StatementKind::read;
  if (plan.is_write()) return StatementKind::write;
  if (plan.is_batch()) return StatementKind::batch;
  return std::holds_alternative<UsePlan>(plan.body) ? StatementKind::other : StatementKind::schema;
}

wire::ErrorResponse unprepared(BytesView id) {
  return {CqlErrorCode::unprepared,
          fmt::format("Prepared query with ID {} not found (either the query was not prepared on this host (maybe the "
                      "host has been restarted?) or you have prepared too many queries and it has been evicted from "
                      "the internal cache)",
                      to_hex(id)),
          wire::UnpreparedDetail{Bytes(id)}};
}

/// Whether clients must prepare the statement again. gocql decodes rows by the columns that PREPARE gave, even if the
/// answer describes others.
[[gnu::cold]] bool columns_differ(const Plan& before, const Plan& now) {
  if (before.bind_markers != now.bind_markers || before.result.columns != now.result.columns) return true;
  if (!now.is_write()) return false;
  const Table& old_table = *std::get<WritePlanPtr>(before.body)->table;
  const Table& new_table = *std::get<WritePlanPtr>(now.body)->table;
  return !std::ranges::equal(old_table.columns, new_table.columns, {}, &Column::id, &Column::id);
}

}  // namespace

Answer<QueryOptions> Connection::options_for(const Plan& plan, wire::QueryParameters& parameters, int16_t stream,
                                             const Ran& ran) {
  Answer<QueryOptions> made;  // filled where the caller wants it
  QueryOptions& options = *made;
  options.consistency = parameters.consistency;
  options.serial_consistency = parameters.serial_consistency;
  if (parameters.names.empty()) {
    options.values = std::move(parameters.values);
  } else {
    auto bound = bind_by_name(plan, parameters.values, parameters.names);
    if (!bound) {
      made = std::unexpected(std::move(bound.error()));
      return made;
    }
    options.values = std::move(*bound);
  }
  options.page_size = parameters.page_size.value_or(0);
  options.paging_state = parameters.paging_state;
  options.timestamp_us = parameters.timestamp_us;
  options.now_in_seconds = parameters.now_in_seconds;
  options.deadline = timed_from(ran, server_.executor_) + limit_of(plan, server_.options_);
  options.read_limit = server_.options_.read_timeout;
  options.recipient = this;
  options.is_large = ran.is_large;
  options.version = version();
  options.stream = stream;
  options.principal = principal();
  options.trace = ran.trace.get();
  return made;
}

// Inlined, the frames of run_query() and run_batch() would make that of every request too large for FrameMemory.
[[gnu::noinline]] Task<void> Connection::run_query(wire::Query& query, int16_t stream, Ran& ran) {
  const std::string keyspace(query.parameters.keyspace.value_or(keyspace_));
  Result<Statement> statement;
  co_await in_slices_if(ran.is_large, [&] { statement = parse(query.text); });
  if (!statement) co_return reply(syntax_error(statement.error()), stream, ran);
  // Statements about roles may hold passwords, and so may those that cannot be parsed.
  if (ran.trace && !std::holds_alternative<RoleStatement>(statement->body))
    trace_statement(*ran.trace, query.text, "Parsed the statement");
  if (auto* description = std::get_if<Describe>(&statement->body)) {
    co_await long_turn();
    const DescribeContext context{server_.statements_.catalog(), server_.cluster_, server_.options_.cluster_name,
                                  std::string(keyspace)};
    co_return deliver(describe(*description, context, version(), stream), stream, ran);
  }
  if (auto* roles = std::get_if<RoleStatement>(&statement->body))
    co_return co_await run_role_statement(*roles, keyspace, stream, ran);
  Answer<PlanPtr> plan;
  co_await in_slices_if(ran.is_large, [&] { plan = make_plan(*statement, keyspace, server_.statements_.catalog()); });
  if (!plan) co_return reply(std::move(plan.error()), stream, ran);
  ran.kind = kind_of(**plan);
  auto options = options_for(**plan, query.parameters, stream, ran);
  if (!options) co_return reply(std::move(options.error()), stream, ran);
  Outcome outcome = co_await server_.statements_.execute(**plan, *options);
  if (ran.kind == StatementKind::schema) audit_change(**plan, outcome);
  deliver(std::move(outcome), stream, ran);
}

void Connection::audit_change(const Plan& plan, const Outcome& outcome) const {
  audit_schema_change(server_.access_.authenticator.audit(), principal(), pipeline_.stream().remote_address(), plan,
                      outcome);
}

Task<void> Connection::run_role_statement(const RoleStatement& statement, std::string_view keyspace, int16_t stream,
                                          Ran& ran) {
  ran.kind = StatementKind::schema;
  RoleRequest request;
  request.principal = principal();
  request.from = pipeline_.stream().remote_address();
  request.keyspace = keyspace;
  request.deadline = server_.executor_.now() + server_.options_.schema_timeout;
  request.version = version();
  request.stream = stream;
  deliver(co_await server_.roles_.execute(statement, std::move(request)), stream, ran);
}

[[gnu::noinline]] Task<void> Connection::run_prepare(const wire::Prepare& request, int16_t stream, Ran& ran) {
  std::string keyspace(request.keyspace.value_or(keyspace_));
  Result<Statement> statement;
  co_await in_slices_if(ran.is_large, [&] { statement = parse(request.text); });
  if (!statement) co_return reply(syntax_error(statement.error()), stream, ran);
  if (std::holds_alternative<Describe>(statement->body))
    co_return reply(invalid("DESCRIBE statements cannot be prepared").error(), stream, ran);
  // What is prepared can be read in system.prepared_statements, and these may hold passwords.
  if (std::holds_alternative<RoleStatement>(statement->body))
    co_return reply(invalid("Statements about roles cannot be prepared").error(), stream, ran);
  if (ran.trace) trace_statement(*ran.trace, request.text, "Parsed the statement");
  if (is_fully_qualified(*statement)) keyspace.clear();
  Answer<PlanPtr> plan;
  co_await in_slices_if(ran.is_large, [&] { plan = make_plan(*statement, keyspace, server_.statements_.catalog()); });
  if (!plan) co_return reply(std::move(plan.error()), stream, ran);
  auto prepared = server_.prepared_.put(std::move(keyspace), std::string(request.text), std::move(*plan));
  reply(wire::Prepared{prepared->id, prepared->result_metadata_id, prepared->plan->bind_markers,
                       prepared->plan->partition_key_indexes, prepared->plan->result},
        stream, ran);
}

Answer<PreparedPtr> Connection::find_prepared(BytesView id) {
  auto prepared = server_.prepared_.find(id);
  if (!prepared) return std::unexpected(unprepared(id));
  if (prepared->plan->is_current(server_.schema_)) return prepared;
  auto plan = make_plan(prepared->text, prepared->keyspace, server_.statements_.catalog());
  if (!plan) return std::unexpected(std::move(plan.error()));
  if (columns_differ(*prepared->plan, **plan)) return std::unexpected(unprepared(id));
  return server_.prepared_.put(prepared->keyspace, prepared->text, std::move(*plan));
}

Task<void> Connection::run_execute(wire::Execute& request, int16_t stream, Ran& ran) {
  auto prepared = find_prepared(request.id);
  if (!prepared) co_return reply(std::move(prepared.error()), stream, ran);
  const PreparedStatement& statement = **prepared;
  ran.kind = kind_of(*statement.plan);
  ran.is_large |= statement.text.size() >= large_request_bytes;
  if (ran.trace) trace_statement(*ran.trace, statement.text, "Found the prepared statement");
  auto options = options_for(*statement.plan, request.parameters, stream, ran);
  if (!options) co_return reply(std::move(options.error()), stream, ran);
  if (statement.plan->is_select()) {
    if (version() < wire::Version::v5)
      options->skip_metadata = request.parameters.skip_metadata && !statement.columns_changed;
    else if (request.result_metadata_id != statement.result_metadata_id)
      options->new_metadata_id = statement.result_metadata_id;
    else
      options->skip_metadata = request.parameters.skip_metadata;
  }
  Outcome outcome = co_await server_.statements_.execute(*statement.plan, *options);
  if (ran.kind == StatementKind::schema) audit_change(*statement.plan, outcome);
  deliver(std::move(outcome), stream, ran);
}

/// It may give way.
Answer<std::vector<BatchEntry>> Connection::plan_batch(wire::Batch& batch) {
  const std::string keyspace(batch.keyspace.value_or(keyspace_));
  std::vector<BatchEntry> entries;
  entries.reserve(batch.statements.size());
  size_t user_type_bytes = 0;  // of the plans that are made for this batch
  for (auto& statement : batch.statements) {
    const auto* before = entries.empty() ? nullptr : &batch.statements[entries.size() - 1];
    PlanPtr plan;
    if (before && before->prepared && statement.prepared && before->text_or_id == statement.text_or_id) {
      plan = entries.back().plan;
    } else if (statement.prepared) {
      TRY(const PreparedPtr prepared, find_prepared(statement.text_or_id));
      plan = prepared->plan;
    } else {
      TRY(plan, make_plan(statement.text_or_id, keyspace, server_.statements_.catalog()));
      user_type_bytes += plan->user_type_bytes;
      if (user_type_bytes > user_type_bytes_max)
        return invalid("The user types of a batch's markers expand to more than {} bytes", user_type_bytes_max);
    }
    entries.push_back({std::move(plan), std::move(statement.values)});
    spend_work(1);
  }
  return entries;
}

[[gnu::noinline]] Task<void> Connection::run_batch(wire::Batch& batch, int16_t stream, Ran& ran) {
  ran.kind = StatementKind::batch;
  Answer<std::vector<BatchEntry>> entries;
  co_await in_slices_if(ran.is_large, [&] { entries = plan_batch(batch); });
  if (!entries) co_return reply(std::move(entries.error()), stream, ran);
  QueryOptions options;
  options.is_large = ran.is_large;
  options.consistency = batch.consistency;
  options.serial_consistency = batch.serial_consistency;
  options.timestamp_us = batch.timestamp_us;
  options.now_in_seconds = batch.now_in_seconds;
  options.deadline = timed_from(ran, server_.executor_) + server_.options_.write_timeout;
  options.version = version();
  options.stream = stream;
  options.principal = principal();
  options.trace = ran.trace.get();
  deliver(co_await server_.statements_.execute_batch(batch.type, std::move(*entries), std::move(options)), stream, ran);
}

void Connection::deliver(Outcome&& outcome, int16_t stream, Ran& ran) {
  ran.failed = std::holds_alternative<wire::ErrorResponse>(outcome.body);
  if (auto* rows = std::get_if<RowsResult>(&outcome.body)) return reply_rows(std::move(*rows), ran);
  if (std::holds_alternative<wire::VoidResult>(outcome.body) && outcome.warnings.empty() && !ran.trace)
    return send_done(stream);
  if (auto* keyspace = std::get_if<wire::SetKeyspace>(&outcome.body)) keyspace_ = keyspace->keyspace;
  std::visit(
      [&](auto& message) {
        if constexpr (!std::is_same_v<std::decay_t<decltype(message)>, RowsResult>)
          reply(std::move(message), stream, ran, std::move(outcome.warnings));
      },
      outcome.body);
}

[[gnu::noinline]] void Connection::reply(wire::ResponseMessage message, int16_t stream, const Ran& ran,
                                         std::vector<std::string> warnings) {
  wire::ResponseExtras extras;
  extras.warnings = std::move(warnings);
  if (ran.trace) {
    trace_answer(*ran.trace, message);
    extras.tracing_id = ran.trace->id();
  }
  send(std::move(message), stream, std::move(extras));
}

void Connection::reply_rows(RowsResult&& rows, const Ran& ran) {
  if (ran.trace) trace_rows(*ran.trace, rows.row_count, rows.envelope);
  send_envelope(std::move(rows.envelope));
}

}  // namespace asterism::cql
