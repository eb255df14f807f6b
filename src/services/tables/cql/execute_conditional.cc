// Statements and batches with IF: their conditions, their one mutation, and the answer with [applied].
#include <deque>
#include <set>

#include "services/tables/coordinator/trace.h"
#include "services/tables/cql/execute.h"
#include "services/tables/cql/plan/row_values.h"
#include "services/tables/cql/write_builder.h"

namespace asterism::cql {

namespace {

/// Writes of one table, of which at least one is conditional. Plans, values and options must outlive it.
class ConditionalRun {
 public:
  ConditionalRun(const QueryOptions& options, bool is_batch, int64_t now_us, Random& random)
      : options_(options), is_batch_(is_batch) {
    functions_.now_us = now_us;
    functions_.random = &random;
    context_.now_s = options.now_s(now_us);
    context_.list_time_us = [this] { return newest_us_++; };
    context_.random = &random;
  }

  Answer<void> add(const BoundWrite& write);
  tables::ReadCommand read_command() const;
  /// As ConditionalWrite::decide.
  std::optional<tables::Decision> decide(std::span<tables::ReadPage> pages, int64_t timestamp_us);
  /// Of the last call of decide().
  Outcome take_outcome() { return std::move(outcome_); }

 private:
  using RowKey = std::optional<Bytes>;  // the clustering key; none: the static row
  struct RowConditions {
    std::optional<bool> must_exist;
    std::vector<BoundCondition> columns;
  };
  struct FoundRow {
    const tables::LivePartition* partition = nullptr;
    const tables::LivePartition::StoredRow* row = nullptr;  // null: the static row
  };
  using FoundRows = std::map<RowKey, FoundRow>;

  const Table& table() const { return *first_->table; }
  Answer<void> add_conditions(const WritePlan& plan, const Bindings& bindings, const RowKey& row);
  void show(const Column& column);
  bool is_fetched(const Column& column) const;
  Answer<bool> load(const FoundRow& found, RowValues& values) const;
  Answer<bool> conditions_hold(const FoundRows& found) const;
  Answer<std::optional<tables::Decision>> decide_for(const FoundRows& found, int64_t timestamp_us);
  Answer<std::vector<RowValues>> rows_to_show(const FoundRows& found) const;
  Answer<RowsResult> result(bool applied, std::span<const RowValues> rows) const;

  const QueryOptions& options_;
  const bool is_batch_;
  FunctionContext functions_;
  Arena arena_;
  WriteContext context_;
  int64_t newest_us_ = 0;
  const WritePlan* first_ = nullptr;
  PartitionKey key_;
  std::deque<WriteBuilder> builders_;
  std::map<RowKey, RowConditions> conditions_;
  std::vector<const Column*> shown_;  // the columns with conditions
  bool shows_all_ = false, writes_static_ = false, writes_rows_ = false;
  Outcome outcome_;
};

Answer<void> ConditionalRun::add(const BoundWrite& write) {
  const WritePlan& plan = *write.plan;
  const Bindings bindings{write.values, functions_, arena_};
  WriteBuilder& builder = builders_.emplace_back(plan, bindings, context_);
  TRY_STATUS(builder.prepare());
  const char* writes = plan.kind == WritePlan::Kind::delete_ ? "deletions" : "updates";
  if (builder.keys().size() != 1 && !is_batch_)
    return invalid("IN on the partition key is not supported with conditional {}", writes);
  if (builder.keys().size() != 1 || (first_ != nullptr && builder.keys().front() != key_))
    return invalid("Batch with conditions cannot span multiple partitions");
  if (plan.addresses_rows && builder.rows().size() != 1)
    return invalid("IN on the clustering key columns is not supported with conditional {}", writes);
  if (first_ == nullptr) {
    first_ = &plan;
    key_ = builder.keys().front();
  }
  writes_static_ |= plan.is_conditional() && builder.touches(true);
  writes_rows_ |= plan.where.restricts_clustering || plan.addresses_rows;
  return add_conditions(plan, bindings, plan.addresses_rows ? RowKey(builder.rows().front()) : std::nullopt);
}

Answer<void> ConditionalRun::add_conditions(const WritePlan& plan, const Bindings& bindings, const RowKey& row) {
  const auto mixed = [](bool must_exist) {
    return invalid("Cannot mix IF conditions and IF {}EXISTS for the same row", must_exist ? "" : "NOT ");
  };
  if (plan.must_exist) {
    RowConditions& of_row = conditions_[row];
    if (!of_row.columns.empty()) return mixed(*plan.must_exist);
    if (of_row.must_exist && of_row.must_exist != plan.must_exist)
      return invalid("Cannot mix IF EXISTS and IF NOT EXISTS conditions for the same row");
    of_row.must_exist = plan.must_exist;
    shows_all_ = true;
  }
  for (const ColumnCondition& condition : plan.conditions) {
    RowConditions& of_row = conditions_[condition.column->kind == ColumnKind::static_ ? RowKey() : row];
    if (of_row.must_exist) return mixed(*of_row.must_exist);
    TRY(BoundCondition bound, bind_condition(condition, bindings));
    of_row.columns.push_back(std::move(bound));
    show(*condition.column);
  }
  return {};
}

void ConditionalRun::show(const Column& column) {
  if (std::ranges::find(shown_, &column) == shown_.end()) shown_.push_back(&column);
}

tables::ReadCommand ConditionalRun::read_command() const {
  tables::ReadCommand command;
  command.table = table().number;
  command.token = key_.token;
  command.partition_key = key_.bytes;
  command.now_s = context_.now_s;
  command.dropped_columns = table().dropped_ids;
  std::set<Bytes> rows;
  for (const auto& [row, conditions] : conditions_)
    if (row) rows.insert(*row);
  for (const WriteBuilder& builder : builders_)
    for (const WriteBuilder::Read& read : builder.reads())
      if (read.clustering) rows.insert(*read.clustering);
  for (const Bytes& row : rows) command.slices.push_back({row, after_prefix(row)});
  command.whole_keys = !rows.empty();
  if (rows.empty()) {
    // The answer tells a partition whose static columns are null from one that does not exist.
    command.slices.emplace_back();
    command.row_limit = 1;
  }
  return command;
}

/// Cassandra reads only these columns, and answers with null for the others.
bool ConditionalRun::is_fetched(const Column& column) const {
  const bool is_written = column.kind == ColumnKind::static_ ? writes_static_ : writes_rows_;
  return column.is_key() || is_written || std::ranges::find(shown_, &column) != shown_.end();
}

/// Yields whether the row exists.
Answer<bool> ConditionalRun::load(const FoundRow& found, RowValues& values) const {
  values.clear();
  if (found.partition == nullptr) return false;
  values.set_partition(*found.partition, context_.now_s);
  if (found.row != nullptr) TRY_STATUS(answer(values.set_row(*found.partition, *found.row, context_.now_s)));
  bool has_value = false;
  for (const Column& column : table().columns) {
    if (!is_fetched(column)) values.set(column, std::nullopt);
    has_value |= !column.is_key() && values.value_of(column).has_value();
  }
  return found.row != nullptr || has_value;
}

Answer<bool> ConditionalRun::conditions_hold(const FoundRows& found) const {
  RowValues values(first_->where);
  for (const auto& [row, conditions] : conditions_) {
    const auto stored = found.find(row);
    TRY(const bool exists, load(stored == found.end() ? FoundRow() : stored->second, values));
    if (conditions.must_exist && conditions.must_exist != exists) return false;
    for (const BoundCondition& condition : conditions.columns) {
      const MaybeView value = values.value_of(*condition.planned->column);
      TRY_STATUS(functions_.charge(value ? value->size() : 0));
      TRY(const bool holds, condition.holds_for(value));
      if (!holds) return false;
    }
  }
  return true;
}

std::optional<tables::Decision> ConditionalRun::decide(std::span<tables::ReadPage> pages, int64_t timestamp_us) {
  FoundRows found;
  for (const tables::ReadPage& page : pages) {
    for (const tables::LivePartition& partition : page.partitions) {
      found[std::nullopt] = {.partition = &partition};
      for (const auto& row : partition.rows) found[Bytes(row.clustering)] = {.partition = &partition, .row = &row};
    }
  }
  auto decision = decide_for(found, timestamp_us);
  if (decision) return std::move(*decision);
  outcome_.body = std::move(decision.error());
  return std::nullopt;
}

Answer<std::optional<tables::Decision>> ConditionalRun::decide_for(const FoundRows& found, int64_t timestamp_us) {
  TRY(const bool applies, conditions_hold(found));
  if (options_.trace != nullptr)
    options_.trace->add(applies ? "CAS precondition is met" : "CAS precondition does not match current values");
  if (!applies) {
    TRY(const std::vector<RowValues> rows, rows_to_show(found));
    TRY(outcome_.body, result(false, rows));
    return std::nullopt;
  }
  newest_us_ = timestamp_us;
  MutationSet changes;
  for (WriteBuilder& builder : builders_) {
    builder.set_paxos_timestamp(timestamp_us);
    for (const WriteBuilder::Read& read : builder.reads()) {
      const auto stored = found.find(read.clustering);
      const FoundRow row = stored == found.end() ? FoundRow() : stored->second;
      TRY_STATUS(answer(builder.add_read(read, row.partition, row.row)));
    }
    TRY_STATUS(builder.apply(changes));
  }
  TRY(auto mutations, changes.take());
  TRY(outcome_.body, result(true, {}));
  if (mutations.empty()) return std::nullopt;  // all values were unset
  ASSERT(mutations.size() == 1);
  return tables::Decision{.mutation = std::move(mutations.front().mutation), .newest_us = newest_us_};
}

Answer<std::vector<RowValues>> ConditionalRun::rows_to_show(const FoundRows& found) const {
  const bool only_static = !conditions_.rbegin()->first;
  std::vector<RowValues> rows;
  RowValues values(first_->where);
  for (const auto& [key, row] : found) {
    const bool is_shown = key && (only_static ? rows.empty() : conditions_.contains(key));
    if (!is_shown) continue;
    TRY_STATUS(load(row, values));
    // Each row repeats the static columns.
    for (const Column& column : table().columns)
      TRY_STATUS(functions_.charge(values.value_of(column).value_or("").size()));
    rows.push_back(values.copy());
  }
  if (!rows.empty() || found.empty()) return rows;
  TRY(const bool has_static, load(found.at(std::nullopt), values));
  if (has_static) rows.push_back(values.copy());
  return rows;
}

Answer<RowsResult> ConditionalRun::result(bool applied, std::span<const RowValues> rows) const {
  std::vector<const Column*> columns;
  if (!rows.empty()) {
    for (const Column& column : table().columns)
      if (shows_all_ || (is_batch_ && column.is_key())) columns.push_back(&column);
    if (!shows_all_) columns.insert(columns.end(), shown_.begin(), shown_.end());
  }
  wire::ResultMetadata metadata;
  metadata.columns.push_back({table().keyspace, table().name, "[applied]", wire::wire_type_of(TypeKind::boolean)});
  for (const Column* column : columns)
    metadata.columns.push_back({table().keyspace, table().name, column->name, wire::wire_type_of(column->type)});

  RowsResult made;
  made.row_count = std::max<size_t>(rows.size(), 1);
  TRY(auto writer, answer(wire::RowsWriter::create(metadata, options_.version, options_.stream, made.envelope)));
  for (size_t i = 0; i < made.row_count; ++i) {
    writer.cell(Bytes(1, applied ? '\1' : '\0'));
    for (const Column* column : columns) {
      const MaybeView value = rows[i].value_of(*column);
      value ? writer.cell(*value) : writer.null_cell();
    }
  }
  TRY_STATUS(answer(writer.finish()));
  return made;
}

Answer<void> check_conditional_levels(const QueryOptions& options) {
  if (is_serial(options.consistency)) {
    return invalid(
        "{} is not supported as conditional update commit consistency. Use ANY if you mean \"make sure it is accepted "
        "but I don't care how many replicas commit it for non-SERIAL reads\"",
        to_string(options.consistency));
  }
  if (options.serial_consistency && !is_serial(*options.serial_consistency))
    return invalid("Invalid consistency for conditional update. Must be one of SERIAL or LOCAL_SERIAL");
  return {};
}

}  // namespace

Task<Outcome> StatementExecutor::write_conditionally(std::vector<BoundWrite> writes, bool is_batch,
                                                     const QueryOptions& options) {
  if (auto valid = check_conditional_levels(options); !valid) co_return Outcome{std::move(valid.error()), {}};
  ConditionalRun run(options, is_batch, next_timestamp_us(), random_);
  for (const BoundWrite& write : writes)
    if (auto added = run.add(write); !added) co_return Outcome{std::move(added.error()), {}};

  const tables::ConditionalWrite write{
      .table = writes.front().plan->table,
      .read = run.read_command(),
      .serial = options.serial_consistency.value_or(wire::Consistency::serial),
      .commit = options.consistency,
      .deadline = options.deadline,
      .decide = [&run](auto pages, int64_t timestamp_us) { return run.decide(pages, timestamp_us); }};
  if (options.trace != nullptr) options.trace->add("Beginning Paxos");
  const auto served = co_await tables_.write_if(write);
  if (served) co_return run.take_outcome();
  const auto type = served.error().of_commit ? wire::WriteType::simple : wire::WriteType::cas;
  co_return Outcome{to_error(served.error(), type), {}};
}

}  // namespace asterism::cql
