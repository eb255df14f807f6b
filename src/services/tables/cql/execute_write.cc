#include "engine/runtime/slices.h"
#include "services/tables/cql/execute.h"
#include "services/tables/cql/tracing.h"
#include "services/tables/cql/warnings.h"
#include "services/tables/cql/write_builder.h"
#include "services/tables/replica/tally.h"

namespace asterism::cql {

using tables::Consistency;

/// One statement or batch: its writes with their values, until the mutations are stored.
class WriteRun {
 public:
  WriteRun(StatementExecutor& executor, const QueryOptions& options) : executor_(executor), options_(options) {
    functions_.now_us = executor.next_timestamp_us();
    timestamp_us_ = options.timestamp_us.value_or(functions_.now_us);
    functions_.random = &executor.random_;
    if (options.is_large) began_ = executor.clock_.now();
  }

  Bindings bindings(std::span<const wire::Value> values) { return {values, functions_, arena_}; }
  void set_timestamp(int64_t timestamp_us) { timestamp_us_ = timestamp_us; }

  /// Adds what a statement changes that need not read first. `values` and the plan must outlive the run.
  Answer<void> add_at_once(const WritePlan& plan, std::span<const wire::Value> values) {
    const Bindings bound = bindings(values);
    const WriteContext context = write_context();
    WriteBuilder builder(plan, bound, context);
    TRY_STATUS(builder.prepare());
    return builder.apply(mutations_);
  }
  /// The same in slices, also of one that reads first.
  Task<Answer<void>> read_and_add(const WritePlan& plan, std::span<const wire::Value> values) {
    const Bindings bound = bindings(values);
    const WriteContext context = write_context();
    WriteBuilder builder(plan, bound, context);
    Answer<void> prepared;
    co_await in_slices([&] { prepared = builder.prepare(); });
    CO_TRY_STATUS(std::move(prepared));
    for (const WriteBuilder::Read& read : builder.reads()) {
      tables::ReadCommand command;
      command.table = plan.table->number;
      command.token = read.key.token;
      command.partition_key = read.key.bytes;
      command.now_s = context.now_s;
      command.whole_keys = true;
      if (read.clustering) {
        command.slices.push_back({*read.clustering, after_prefix(*read.clustering)});
      }
      auto page = co_await executor_.tables_.read(plan.table, command, read_consistency(), options_.deadline);
      if (!page) co_return std::unexpected(to_error(page.error(), std::nullopt));
      pages_.push_front(std::move(*page));
      const auto& partitions = pages_.front().partitions;
      const tables::LivePartition* partition = partitions.empty() ? nullptr : &partitions.front();
      const bool has_row = partition != nullptr && !partition->rows.empty();
      const auto* row = has_row ? &partition->rows.front() : nullptr;
      Status added;
      co_await in_slices_if(has_row && row->row.size() >= tables::large_row_bytes,
                            [&] { added = builder.add_read(read, partition, row); });
      CO_TRY_STATUS(answer(std::move(added)));
    }
    Answer<void> applied;
    co_await in_slices([&] { applied = builder.apply(mutations_); });
    co_return applied;
  }
  /// Adds the first of the writes, up to one that reads first, and removes them from the span.
  Answer<void> add_leading(std::span<const BoundWrite>& writes) {
    for (; !writes.empty() && !writes.front().plan->reads(); writes = writes.subspan(1))
      TRY_STATUS(add_at_once(*writes.front().plan, writes.front().values));
    return {};
  }

  Answer<std::vector<tables::TableMutation>> take() { return mutations_.take(); }
  /// Stores the changes. The run need not outlive the task.
  Task<Outcome> store() { return executor_.store(mutations_.take(), false, options_, deadline()); }
  /// The same for a batch, whose answer may carry warnings. The run must outlive the task.
  Task<Outcome> store_batch(bool logged) {
    Answer<std::vector<tables::TableMutation>> mutations;
    co_await in_slices_if(options_.is_large, [&] { mutations = mutations_.take(); });
    std::vector<std::string> warnings;
    if (mutations) warnings = batch_warnings(*mutations, logged);
    Outcome outcome = co_await executor_.store(std::move(mutations), logged, options_, deadline());
    outcome.warnings = std::move(warnings);
    co_return outcome;
  }

 private:
  /// The time in which a large request has given way to others is not taken from its replicas.
  Instant deadline() const {
    if (!options_.is_large || options_.deadline == Instant::never()) return options_.deadline;
    return options_.deadline + (executor_.clock_.now() - began_);
  }
  WriteContext write_context() const {
    return {timestamp_us_, options_.now_s(functions_.now_us), [this] { return executor_.next_timestamp_us(); },
            &executor_.random_};
  }
  Consistency read_consistency() const {
    return options_.consistency == Consistency::any ? Consistency::one : options_.consistency;
  }

  StatementExecutor& executor_;
  const QueryOptions& options_;
  Instant began_;  // of a large request
  int64_t timestamp_us_ = 0;
  FunctionContext functions_;
  Arena arena_;
  std::forward_list<tables::ReadPage> pages_;
  MutationSet mutations_;
};

static std::optional<wire::ErrorResponse> check_write_level(wire::Consistency consistency) {
  if (!is_serial(consistency)) return std::nullopt;
  return invalid("You must use conditional updates for serializable writes").error();
}

Task<Outcome> StatementExecutor::store(Answer<std::vector<tables::TableMutation>> mutations, bool logged,
                                       const QueryOptions& options, Instant deadline) {
  if (!mutations) co_return Outcome{std::move(mutations.error()), {}};
  const Consistency consistency = options.consistency;
  if (mutations->empty()) co_return Outcome{wire::VoidResult(), {}};
  co_await next_stage();
  if (options.trace != nullptr) trace_mutations(*options.trace, *mutations, catalog_.schema.cluster());
  if (mutations->size() == 1) {
    auto& only = mutations->front();
    auto written = co_await tables_.write(std::move(only.table), std::move(only.mutation), consistency, deadline);
    if (!written) co_return Outcome{to_error(written.error(), wire::WriteType::simple), {}};
    co_return Outcome{wire::VoidResult(), {}};
  }
  auto written = co_await tables_.write_batch(std::move(*mutations), logged, consistency, deadline);
  if (!written) {
    const auto type = logged ? wire::WriteType::batch : wire::WriteType::unlogged_batch;
    co_return Outcome{to_error(written.error(), type), {}};
  }
  co_return Outcome{wire::VoidResult(), {}};
}

// No coroutine where it need not read first, as most: what it builds from is gone while it waits.
Task<Outcome> StatementExecutor::write(const Plan& plan, const QueryOptions& options) {
  const WritePlan& statement = *std::get<std::shared_ptr<const WritePlan>>(plan.body);
  if (statement.is_conditional()) return write_conditionally({{&statement, options.values}}, false, options);
  if (auto error = check_write_level(options.consistency)) return finished(Outcome{std::move(*error), {}});
  if (statement.of_counters) return write_counters({{&statement, options.values}}, options);
  if (statement.reads() || options.is_large) return read_and_write(statement, options);
  WriteRun run(*this, options);
  if (auto added = run.add_at_once(statement, options.values); !added)
    return finished(Outcome{std::move(added.error()), {}});
  return run.store();
}

Task<Outcome> StatementExecutor::read_and_write(const WritePlan& statement, const QueryOptions& options) {
  WriteRun run(*this, options);
  auto added = co_await run.read_and_add(statement, options.values);
  if (!added) co_return Outcome{std::move(added.error()), {}};
  co_return co_await run.store();
}

/// Increments first and deletions then, so a deletion wins as it does in other batches. Clients' clocks have no say.
Task<Outcome> StatementExecutor::write_counters(std::vector<BoundWrite> writes, const QueryOptions& options) {
  if (options.consistency == Consistency::any) {
    const std::string& table = writes.front().plan->table->name;
    co_return Outcome{invalid("Consistency level ANY is not yet supported for counter table {}", table).error(), {}};
  }
  const auto mutations_of = [&](WritePlan::Kind kind) -> Answer<std::vector<tables::TableMutation>> {
    WriteRun run(*this, options);
    run.set_timestamp(next_timestamp_us());
    for (const BoundWrite& write : writes)
      if (write.plan->kind == kind) TRY_STATUS(run.add_at_once(*write.plan, write.values));
    return run.take();
  };
  auto deletions = mutations_of(WritePlan::Kind::delete_);
  if (!deletions) co_return Outcome{std::move(deletions.error()), {}};
  auto increments = mutations_of(WritePlan::Kind::update);
  if (!increments) co_return Outcome{std::move(increments.error()), {}};
  const bool adds = !increments->empty();

  if (options.trace != nullptr) trace_mutations(*options.trace, *increments, catalog_.schema.cluster());
  auto served = co_await tables_.increment(std::move(*increments), options.consistency, options.deadline);
  if (served && !deletions->empty()) {
    deletions = mutations_of(WritePlan::Kind::delete_);  // with a timestamp after those of the sums
    if (!deletions) co_return Outcome{std::move(deletions.error()), {}};
    served = co_await tables_.write_batch(std::move(*deletions), false, options.consistency, options.deadline);
    if (!served && adds) something_done(served.error());
  }
  if (!served) co_return Outcome{to_error(served.error(), wire::WriteType::counter), {}};
  co_return Outcome{wire::VoidResult(), {}};
}

Task<Outcome> StatementExecutor::batch(const Plan& plan, const QueryOptions& options) {
  const BatchPlan& batch = *std::get<std::shared_ptr<const BatchPlan>>(plan.body);
  std::vector<BoundWrite> writes;
  writes.reserve(batch.writes.size());
  for (const WritePlanPtr& write : batch.writes) writes.push_back({.plan = write.get(), .values = options.values});
  return write_batch(batch, std::move(writes), options);
}

Task<Outcome> StatementExecutor::write_batch(const BatchPlan& batch, std::vector<BoundWrite> writes,
                                             const QueryOptions& options) {
  if (batch.is_conditional()) co_return co_await write_conditionally(std::move(writes), true, options);
  if (auto error = check_write_level(options.consistency)) co_return Outcome{std::move(*error), {}};
  if (!writes.empty() && writes.front().plan->of_counters)
    co_return co_await write_counters(std::move(writes), options);
  WriteRun run(*this, options);
  if (batch.timestamp) {
    auto value = batch.timestamp->evaluate(run.bindings(options.values));
    if (!value) co_return Outcome{std::move(value.error()), {}};
    if (value->kind == wire::Value::Kind::null) {
      co_return Outcome{invalid("Invalid null value of timestamp").error(), {}};
    }
    if (value->kind == wire::Value::Kind::value && value->bytes.size() == 8) {
      run.set_timestamp(load_big_endian<int64_t>(value->bytes.data()));
    }
  }
  for (std::span<const BoundWrite> rest = writes; !rest.empty();) {
    Answer<void> added;
    if (const auto& [write, values] = rest.front(); write->reads()) {
      added = co_await run.read_and_add(*write, values);
      rest = rest.subspan(1);
    } else {
      co_await in_slices_if(options.is_large, [&] { added = run.add_leading(rest); });
    }
    if (!added) co_return Outcome{std::move(added.error()), {}};
  }
  co_return co_await run.store_batch(batch.kind == Batch::Kind::logged);
}

Task<Outcome> StatementExecutor::execute_batch(wire::BatchType type, std::vector<BatchEntry> entries,
                                               QueryOptions options) {
  BatchPlan batch;
  if (type == wire::BatchType::unlogged) batch.kind = Batch::Kind::unlogged;
  if (type == wire::BatchType::counter) batch.kind = Batch::Kind::counter;
  std::vector<BoundWrite> writes;
  for (const BatchEntry& entry : entries) {
    if (auto error = refusal(*entry.plan, options.principal)) co_return Outcome{std::move(*error), {}};
    if (!entry.plan->is_write()) {
      co_return Outcome{
          invalid("Invalid statement in batch: only UPDATE, INSERT and DELETE statements are allowed.").error(), {}};
    }
    if (entry.values.size() != entry.plan->bind_markers.size()) {
      co_return Outcome{invalid("Invalid amount of bind variables").error(), {}};
    }
    batch.writes.push_back(std::get<WritePlanPtr>(entry.plan->body));
    writes.push_back({.plan = batch.writes.back().get(), .values = entry.values});
  }
  if (auto valid = check_batch(batch); !valid) co_return Outcome{std::move(valid.error()), {}};
  co_return co_await write_batch(batch, std::move(writes), options);
}

}  // namespace asterism::cql
