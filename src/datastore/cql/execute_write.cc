#include "datastore/cql/execute.h"
#include "datastore/cql/warnings.h"
#include "datastore/cql/write_builder.h"

namespace asterism::cql {

using datastore::Consistency;

/// One statement or batch: its writes with their values, until the mutations are stored.
class WriteRun {
 public:
  WriteRun(StatementExecutor& executor, const QueryOptions& options) : executor_(executor), options_(options) {
    functions_.now_us = executor.next_timestamp_us();
    timestamp_us_ = options.timestamp_us.value_or(functions_.now_us);
    functions_.random = &executor.random_;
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
  /// The same of one that reads first.
  Task<Answer<void>> read_and_add(const WritePlan& plan, std::span<const wire::Value> values) {
    const Bindings bound = bindings(values);
    const WriteContext context = write_context();
    WriteBuilder builder(plan, bound, context);
    CO_TRY_STATUS(builder.prepare());
    for (const WriteBuilder::Read& read : builder.reads()) {
      datastore::ReadCommand command;
      command.table = plan.table->number;
      command.token = read.key.token;
      command.partition_key = read.key.bytes;
      command.now_s = context.now_s;
      command.whole_keys = true;
      if (read.clustering) {
        command.slices.push_back({*read.clustering, datastore::after_prefix(*read.clustering)});
      }
      auto page = co_await executor_.tables_.read(plan.table, command, read_consistency(), options_.deadline);
      if (!page) co_return std::unexpected(to_error(page.error(), std::nullopt));
      pages_.push_front(std::move(*page));
      const auto& partitions = pages_.front().partitions;
      CO_TRY_STATUS(answer(builder.add_read(read, partitions.empty() ? nullptr : &partitions[0])));
    }
    co_return builder.apply(mutations_);
  }

  /// Stores the changes. The run need not outlive the task.
  Task<Outcome> store() { return executor_.store(mutations_.take(), false, options_); }
  /// The same for a batch, whose answer may carry warnings. The run must outlive the task.
  Task<Outcome> store_batch(bool logged) {
    auto mutations = mutations_.take();
    std::vector<std::string> warnings;
    if (mutations) warnings = batch_warnings(*mutations, logged);
    Outcome outcome = co_await executor_.store(std::move(mutations), logged, options_);
    outcome.warnings = std::move(warnings);
    co_return outcome;
  }

 private:
  WriteContext write_context() const {
    return {timestamp_us_, options_.now_s(functions_.now_us), [this] { return executor_.next_timestamp_us(); },
            &executor_.random_};
  }
  Consistency read_consistency() const {
    return options_.consistency == Consistency::any ? Consistency::one : options_.consistency;
  }

  StatementExecutor& executor_;
  const QueryOptions& options_;
  int64_t timestamp_us_ = 0;
  FunctionContext functions_;
  Arena arena_;
  std::forward_list<datastore::ReadPage> pages_;
  MutationSet mutations_;
};

static std::optional<wire::ErrorResponse> check_write_level(wire::Consistency consistency) {
  if (consistency != wire::Consistency::serial && consistency != wire::Consistency::local_serial) return std::nullopt;
  return invalid("You must use conditional updates for serializable writes").error();
}

Task<Outcome> StatementExecutor::store(Answer<std::vector<datastore::TableMutation>> mutations, bool logged,
                                       const QueryOptions& options) {
  if (!mutations) co_return Outcome{std::move(mutations.error()), {}};
  const Consistency consistency = options.consistency;
  if (mutations->empty()) co_return Outcome{wire::VoidResult(), {}};
  co_await next_stage();
  if (mutations->size() == 1) {
    auto& only = mutations->front();
    auto written =
        co_await tables_.write(std::move(only.table), std::move(only.mutation), consistency, options.deadline);
    if (!written) co_return Outcome{to_error(written.error(), wire::WriteType::simple), {}};
    co_return Outcome{wire::VoidResult(), {}};
  }
  auto written = co_await tables_.write_batch(std::move(*mutations), logged, consistency, options.deadline);
  if (!written) {
    const auto type = logged ? wire::WriteType::batch : wire::WriteType::unlogged_batch;
    co_return Outcome{to_error(written.error(), type), {}};
  }
  co_return Outcome{wire::VoidResult(), {}};
}

// No coroutine where it need not read first, as most: what it builds from is gone while it waits.
Task<Outcome> StatementExecutor::write(const Plan& plan, const QueryOptions& options) {
  if (auto error = check_write_level(options.consistency)) return finished(Outcome{std::move(*error), {}});
  const WritePlan& statement = *std::get<std::shared_ptr<const WritePlan>>(plan.body);
  if (statement.reads()) return read_and_write(statement, options);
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

Task<Outcome> StatementExecutor::batch(const Plan& plan, const QueryOptions& options) {
  if (auto error = check_write_level(options.consistency)) co_return Outcome{std::move(*error), {}};
  const BatchPlan& batch = *std::get<std::shared_ptr<const BatchPlan>>(plan.body);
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
  for (const auto& write : batch.writes) {
    auto added =
        write->reads() ? co_await run.read_and_add(*write, options.values) : run.add_at_once(*write, options.values);
    if (!added) co_return Outcome{std::move(added.error()), {}};
  }
  co_return co_await run.store_batch(batch.kind == Batch::Kind::logged);
}

Task<Outcome> StatementExecutor::execute_batch(wire::BatchType type, std::vector<BatchEntry> entries,
                                               QueryOptions options) {
  if (auto error = check_write_level(options.consistency)) co_return Outcome{std::move(*error), {}};
  if (type == wire::BatchType::counter) co_return Outcome{invalid("Counters are not supported yet").error(), {}};
  for (const BatchEntry& entry : entries) {
    if (auto error = refusal(*entry.plan, options.principal)) co_return Outcome{std::move(*error), {}};
    if (!entry.plan->is_write()) {
      co_return Outcome{
          invalid("Invalid statement in batch: only UPDATE, INSERT and DELETE statements are allowed.").error(), {}};
    }
    if (entry.values.size() != entry.plan->bind_markers.size()) {
      co_return Outcome{invalid("Invalid amount of bind variables").error(), {}};
    }
  }
  WriteRun run(*this, options);
  for (const BatchEntry& entry : entries) {
    const WritePlan& write = *std::get<std::shared_ptr<const WritePlan>>(entry.plan->body);
    auto added = write.reads() ? co_await run.read_and_add(write, entry.values) : run.add_at_once(write, entry.values);
    if (!added) co_return Outcome{std::move(added.error()), {}};
  }
  co_return co_await run.store_batch(type == wire::BatchType::logged);
}

}  // namespace asterism::cql
