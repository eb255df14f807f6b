#include "services/tables/cql/select_run.h"

#include <algorithm>

#include "engine/runtime/slices.h"
#include "services/tables/cql/plan/selection_value.h"
#include "services/tables/cql/plan/where_index.h"
#include "services/tables/cql/tracing.h"
#include "services/tables/cql/warnings.h"

namespace asterism::cql {

using tables::Consistency;
using tables::LivePartition;
using tables::ReadCommand;
using tables::ReadPage;
using tables::Served;

namespace {

/// Rows asked for at a time where the page does not bound them.
constexpr uint32_t internal_page_rows = 5000;
constexpr uint32_t least_search_rows = 16;
/// What may wait for the next stage: answers that many requests hold meanwhile must not fill the memory.
constexpr size_t small_page_bytes = 4096;
/// Its rows are evaluated in slices.
constexpr size_t large_page_bytes = 64 << 10;
/// Then others get the core: each may be short, of many keys.
constexpr uint32_t reads_in_turn = 16;
/// Other requests also get the core after a page whose expressions did this much work.
constexpr size_t work_bytes_in_turn = 4 << 20;

std::unexpected<wire::ErrorResponse> bad_paging_state() {
  return std::unexpected(
      wire::ErrorResponse{wire::CqlErrorCode::protocol_error, "Invalid value for the paging state", {}});
}

Answer<uint32_t> evaluate_limit(const Expression& expression, const Bindings& bindings, const char* name) {
  TRY(wire::Value value, expression.evaluate(bindings));
  if (value.kind == wire::Value::Kind::unset) return UINT32_MAX;
  if (value.kind == wire::Value::Kind::null) return invalid("Invalid null value of {}", name);
  if (value.bytes.size() != 4) return invalid("Invalid {} value", name);
  const auto limit = load_big_endian<int32_t>(value.bytes.data());
  if (limit <= 0) return invalid("{} must be strictly positive", name);
  return static_cast<uint32_t>(limit);
}

}  // namespace

SelectRun::SelectRun(StatementExecutor& executor, const Plan& plan, const QueryOptions& options)
    : executor_(executor),
      whole_(plan),
      plan_(*std::get<std::shared_ptr<const SelectPlan>>(plan.body)),
      options_(options),
      bindings_{options.values, functions_, arena_},
      row_(plan_.where) {
  functions_.now_us = executor.clock_.wall_now().us;
  functions_.random = &executor.random_;
  now_s_ = options.now_s(functions_.now_us);
}

Task<Outcome> StatementExecutor::select(const Plan& plan, const QueryOptions& options) {
  SelectRun run(*this, plan, options);
  Answer<void> prepared;
  co_await in_slices_if(options.is_large, [&] { prepared = run.prepare(); });
  if (!prepared) co_return Outcome{std::move(prepared.error()), {}};
  if (auto done = co_await run.read_all(); !done) co_return Outcome{std::move(done.error()), {}};
  co_return run.finish();
}

// --------------------------------------------------------------------------------------------------------- preparing

Answer<void> SelectRun::prepare() {
  consistency_ = static_cast<Consistency>(options_.consistency);
  if (consistency_ == Consistency::any) return invalid("ANY ConsistencyLevel is only supported for writes");
  // Paxos is for single partitions of tables.
  if (is_serial(consistency_) && (plan_.where.partitions != WherePlan::Partitions::keys || !plan_.table->base.empty()))
    consistency_ = quorum_of(consistency_);
  if (plan_.needs_stamps) row_.keep_stamps();
  TRY_STATUS(prepare_limits());
  TRY(filters_, bind_filters(plan_.where, bindings_));
  if (plan_.where.uses_index) lookups_ = index_lookups(*plan_.table, filters_);
  TRY_STATUS(prepare_reads());
  sorts_ = !plan_.order_by.empty() && commands_.size() > 1;
  if (sorts_ && options_.page_size > 0) {
    return invalid(
        "Cannot page queries with both ORDER BY and a IN restriction on the partition key; you must either "
        "remove the ORDER BY or the IN and sort client side, or disable paging for this query");
  }
  if (options_.paging_state) TRY_STATUS(resume_page());
  if (plan_.nearest) {
    if (options_.paging_state) return bad_paging_state();  // ANN gives one page
    TRY(nearest_, NearestRows::create(plan_, bindings_, remaining_));
    sorts_ = true;
  }

  if (options_.new_metadata_id) {
    wire::ResultMetadata changed = whole_.result;
    changed.new_metadata_id = options_.new_metadata_id;
    TRY(const wire::RowsWriter writer,
        answer(wire::RowsWriter::create(changed, options_.version, options_.stream, out_)));
    writer_.emplace(writer);
  } else if (options_.skip_metadata) {
    const auto skipped = wire::EncodedMetadata::skipped(whole_.encoded_result.width);
    writer_.emplace(skipped, options_.version, options_.stream, out_);
  } else if (options_.version >= whole_.encoded_result.since) {
    writer_.emplace(whole_.encoded_result, options_.version, options_.stream, out_);
  } else {
    TRY(const wire::RowsWriter writer,
        answer(wire::RowsWriter::create(whole_.result, options_.version, options_.stream, out_)));
    writer_.emplace(writer);
  }
  return {};
}

Answer<void> SelectRun::prepare_limits() {
  if (plan_.limit) {
    TRY(remaining_, evaluate_limit(*plan_.limit, bindings_, "LIMIT"));
  }
  if (plan_.per_partition_limit) {
    TRY(per_partition_limit_, evaluate_limit(*plan_.per_partition_limit, bindings_, "PER PARTITION LIMIT"));
  }
  if (plan_.distinct) per_partition_limit_ = 1;
  return {};
}

Answer<void> SelectRun::prepare_reads() {
  const WherePlan& where = plan_.where;
  ReadCommand& command = commands_.emplace_back();
  command.table = plan_.table->number;
  command.now_s = now_s_;
  command.trace = options_.trace;
  command.dropped_columns = plan_.table->dropped_ids;
  command.reversed = plan_.reversed;
  // The store counts rows before filters and groups do.
  if (filters_.empty() && !plan_.aggregated()) command.per_partition_limit = per_partition_limit_;
  if (where.partitions == WherePlan::Partitions::keys) {
    command.whole_keys = where.names_whole_keys();
    if (command.whole_keys) {
      ClusteringKeys rows;
      TRY_STATUS(clustering_keys(where, bindings_, rows));
      for (const Bytes& row : rows) command.slices.push_back({row, after_prefix(row)});
    } else {
      TRY(command.slices, clustering_slices(where, bindings_));
    }
    PartitionKeys keys;
    if (!command.slices.empty()) TRY_STATUS(partition_keys(where, bindings_, keys));
    if (keys.empty()) {
      commands_.clear();
      return {};
    }
    if (keys.size() > 1) commands_.resize(keys.size(), ReadCommand(command));
    for (size_t i = 0; i < commands_.size(); ++i) {
      commands_[i].token = keys[i].token;
      commands_[i].partition_key = std::move(keys[i].bytes);
    }
    return {};
  }
  TRY(TokenRange range, token_range(where, bindings_));
  if (range.empty) {
    commands_.clear();
    return {};
  }
  command.single = false;
  command.from = tables::token_key(command.table, range.from);
  command.to =
      range.to == INT64_MAX ? tables::table_prefix(command.table + 1) : tables::token_key(command.table, range.to + 1);
  return {};
}

Answer<void> SelectRun::resume_page() {
  auto state = PagingState::decode(*options_.paging_state);
  if (!state) return bad_paging_state();
  const bool is_own = state->fingerprint == fingerprint();
  if (!is_own && state->scan != scan()) return bad_paging_state();
  TRY(stage_, is_own ? Answer<size_t>(state->stage) : stage_at(*state));
  if (stage_ > commands_.size()) return bad_paging_state();
  next_ = std::move(state->next);
  if (stage_ < commands_.size() && !commands_[stage_].single && !next_.empty()) {
    next_.insert(0, tables::table_prefix(plan_.table->number));
    const ReadCommand& range = commands_[stage_];
    next_ = std::max(next_, range.from);
    if (next_ >= range.to) stage_ = commands_.size();
  }
  partition_ = std::move(state->partition);
  partition_rows_ = state->partition_rows;
  partition_seen_ = state->partition_seen;
  remaining_ = std::min(remaining_, state->remaining);
  return {};
}

/// As in Cassandra, the paging state of another query is a place in the table. One of single partitions must lie in a
/// partition that this query reads.
Answer<size_t> SelectRun::stage_at(const PagingState& state) const {
  if (commands_.empty()) return 0;
  if (!commands_.front().single) return state.stage;
  if (!state.partition) return bad_paging_state();
  const auto read = std::ranges::find(commands_, state.partition->bytes, &ReadCommand::partition_key);
  if (read == commands_.end()) return bad_paging_state();
  return static_cast<size_t>(read - commands_.begin()) + (state.next.empty() ? 1 : 0);
}

/// Queries with the same value go through the same table in the same order, and count rows alike.
uint64_t SelectRun::scan() const {
  Bytes text = plan_.table->id;
  const bool names_keys = plan_.where.partitions == WherePlan::Partitions::keys;
  for (const bool flag : {names_keys, plan_.reversed, plan_.distinct, plan_.aggregated()}) text += flag ? '1' : '0';
  return xxh3(text);
}

uint32_t SelectRun::fingerprint() const {
  Bytes text;
  ByteWriter out(text);
  out.u64_be(plan_.fingerprint);
  for (const wire::Value& value : options_.values) {
    out.u8(static_cast<uint8_t>(value.kind));
    out.sized(value.bytes);
  }
  return static_cast<uint32_t>(xxh3(text));
}

Bytes SelectRun::paging_state() const {
  PagingState state;
  state.fingerprint = fingerprint();
  state.scan = scan();
  state.stage = static_cast<uint32_t>(stage_);
  state.next = next_;
  if (stage_ < commands_.size() && !commands_[stage_].single && !next_.empty()) state.next.erase(0, 4);
  state.partition = partition_;
  state.partition_rows = partition_rows_;
  state.partition_seen = partition_seen_;
  state.remaining = remaining_;
  return state.encode();
}

// ----------------------------------------------------------------------------------------------------------- reading

/// Most rows that an index finds pass the filters. If they do not, each search asks for twice as many as the last.
uint32_t SelectRun::rows_to_search() const {
  uint32_t wanted = remaining_;
  if (options_.page_size > 0) wanted = std::min(wanted, static_cast<uint32_t>(options_.page_size) - emitted_);
  const uint32_t least = least_search_rows << std::min(reads_, 16U);
  return std::min(std::max(wanted, least), internal_page_rows);
}

const ReadCommand& SelectRun::next_command() {
  ReadCommand& command = commands_[stage_];
  if (!next_.empty()) command = resume(std::move(command), next_);
  uint32_t rows = internal_page_rows;
  if (gives_every_row()) {
    rows = std::min(rows, remaining_);
    if (options_.page_size > 0) rows = std::min(rows, static_cast<uint32_t>(options_.page_size) - emitted_);
  } else if (!lookups_.empty() && !plan_.aggregated() && !nearest_) {
    rows = rows_to_search();
  }
  command.row_limit = rows;
  return command;
}

// No coroutine for the first read: most statements have no other.
Task<Served<ReadPage>> SelectRun::read(const ReadCommand& command) {
  if (options_.recipient != nullptr && options_.recipient->gone()) {
    tables::RequestFailure gone;
    gone.message = "the client is gone";
    return finished(Served<ReadPage>(std::unexpected(std::move(gone))));
  }
  if (options_.trace != nullptr) trace_read(*options_.trace, *plan_.table, command);
  if (plan_.virtual_table != nullptr) return plan_.virtual_table->read(command, options_);
  if (reads_++ > 0 || waited_ || !lookups_.empty()) return read_on(command);
  return executor_.tables_.read(plan_.table, command, consistency_, options_.deadline);
}

Task<Served<ReadPage>> SelectRun::read_on(const ReadCommand& command) {
  const Instant deadline = std::max(options_.deadline, executor_.clock_.now() + options_.read_limit);
  if (reads_ % reads_in_turn == 0 || functions_.work_bytes > work_bytes_in_turn) co_await long_turn();
  if (!lookups_.empty())
    co_return co_await executor_.tables_.search(plan_.table, command, lookups_, consistency_, deadline);
  co_return co_await executor_.tables_.read(plan_.table, command, consistency_, deadline);
}

Task<Answer<void>> SelectRun::read_all() {
  while (stage_ < commands_.size() && remaining_ > 0) {
    const ReadCommand& command = next_command();
    const bool single = command.single;
    const bool nothing_left = single && command.slices.empty();
    Flow flow = Flow::next_partition;
    bool complete = true;
    if (!nothing_left) {
      const bool first = reads_ == 0;
      if (first) {
        if (single) executor_.tables_.prefetch(command);
        co_await next_stage();
        while (options_.recipient != nullptr && options_.recipient->full()) {
          waited_ = true;
          co_await options_.recipient->taken();
        }
      }
      if (plan_.virtual_table != nullptr) co_await yield_now();  // it builds all its rows for each page
      auto page = co_await read(command);
      if (first && page && page->storage.size() <= small_page_bytes) co_await next_stage();
      if (!page) co_return std::unexpected(to_error(page.error(), std::nullopt));
      Answer<Flow> consumed;
      const bool is_large = options_.is_large || page->storage.size() >= large_page_bytes;
      co_await in_slices_if(is_large, [&] { consumed = consume(*page); });
      if (!consumed) co_return std::unexpected(std::move(consumed.error()));
      flow = *consumed;
      if (flow == Flow::stop) break;
      complete = page->complete || (single && flow == Flow::next_partition);
      next_ = std::move(page->next);
      if (!single && flow == Flow::next_partition) leave_partition();
    }
    if (complete) {
      ++stage_;
      next_.clear();
    }
    // As in Cassandra, a full page of a scan is never the last one.
    if (page_full() && !plan_.aggregated() && (stage_ < commands_.size() || !single) && remaining_ > 0) {
      more_ = true;
      break;
    }
  }
  if (plan_.aggregated() && !more_) CO_TRY_STATUS(close_last_group());
  if (sorts_) CO_TRY_STATUS(emit_sorted());
  co_return Answer<void>();
}

/// Nothing more is wanted of the partition: a page that ended inside it is not continued there.
void SelectRun::leave_partition() {
  const Bytes prefix = tables::partition_prefix(plan_.table->number, partition_->token, partition_->bytes);
  if (next_.starts_with(prefix)) next_ = after_prefix(prefix);
}

Answer<SelectRun::Flow> SelectRun::consume(const ReadPage& page) {
  Flow flow = Flow::go_on;
  functions_.work_bytes = 0;
  tombstones_ += page.tombstones;
  if (options_.trace != nullptr) trace_page(*options_.trace, page);
  if (gives_every_row()) writer_->reserve(page.storage.size());  // about what is written of it
  for (const LivePartition& partition : page.partitions) {
    live_rows_ += partition.rows.size();
    bool continues = false;
    if (!page.complete && &partition == &page.partitions.back()) {
      continues = commands_[stage_].single ||
                  page.next.starts_with(tables::partition_prefix(plan_.table->number, partition.token, partition.key));
    }
    TRY(flow, consume_partition(partition, continues));
    if (flow == Flow::stop) return flow;
  }
  return flow;
}

Answer<SelectRun::Flow> SelectRun::consume_partition(const LivePartition& partition, bool continues) {
  if (!partition_ || partition_->token != partition.token || partition_->bytes != partition.key) {
    partition_ = PartitionKey{partition.token, Bytes(partition.key)};
    partition_rows_ = 0;
    partition_seen_ = false;
  }
  row_.clear();
  row_.set_partition(partition, now_s_);
  TRY(const size_t written, write_plainly(partition));
  for (const auto& live : std::span(partition.rows).subspan(written)) {
    TRY_STATUS(answer(row_.set_row(partition, live, now_s_)));
    TRY(Flow flow, offer(partition, &live.clustering));
    if (flow == Flow::stop) return flow;
    partition_seen_ = true;
    if (flow == Flow::next_partition) return flow;
  }
  // Static content without rows is a row of its own, unless particular rows were asked for.
  const bool alone = !partition_seen_ && !continues && partition.static_row.is_live(now_s_, plan_.table->dropped_ids);
  if (!alone || plan_.where.restricts_clustering) return Flow::go_on;
  row_.clear_row();
  return offer(partition, nullptr);
}

Answer<size_t> SelectRun::write_plainly(const LivePartition& partition) {
  if (plan_.places.empty() || !gives_every_row() || partition_rows_ >= per_partition_limit_ || page_full()) return 0;
  uint32_t room = std::min(remaining_, per_partition_limit_ - partition_rows_);
  if (options_.page_size > 0) room = std::min(room, static_cast<uint32_t>(options_.page_size) - emitted_);
  const size_t count = std::min<size_t>(partition.rows.size(), room - 1);
  if (count == 0) return 0;
  for (const auto& live : std::span(partition.rows).first(count)) {
    TRY_STATUS(answer(row_.set_row(partition, live, now_s_)));
    write_columns(row_);
  }
  emitted_ += static_cast<uint32_t>(count);
  partition_rows_ += static_cast<uint32_t>(count);
  remaining_ -= static_cast<uint32_t>(count);
  partition_seen_ = true;
  return count;
}

void SelectRun::stop_before(const LivePartition& partition, const BytesView* clustering) {
  more_ = true;
  next_.clear();
  if (!commands_[stage_].single) {
    next_ = tables::partition_prefix(plan_.table->number, partition.token, partition.key);
    if (clustering != nullptr) next_.push_back(static_cast<char>(tables::Place::row));
  }
  if (clustering == nullptr) return;
  next_ += *clustering;
  if (commands_[stage_].reversed) next_.push_back('\0');
}

Answer<SelectRun::Flow> SelectRun::offer(const LivePartition& partition, const BytesView* clustering) {
  for (const BoundFilter& filter : filters_) {
    if (!matches(filter, row_)) return Flow::go_on;
  }
  if (plan_.aggregated()) return offer_to_group(partition, clustering);
  if (partition_rows_ >= per_partition_limit_) return Flow::next_partition;
  if (sorts_) {
    ++partition_rows_;
    TRY_STATUS(collect(row_, {}));
    return Flow::go_on;
  }
  if (page_full()) {
    stop_before(partition, clustering);
    return Flow::stop;
  }
  ++partition_rows_;
  TRY_STATUS(emit(row_, {}));
  if (--remaining_ == 0) return Flow::stop;
  return partition_rows_ >= per_partition_limit_ ? Flow::next_partition : Flow::go_on;
}

// ------------------------------------------------------------------------------------------------------------ groups

Answer<SelectRun::Flow> SelectRun::offer_to_group(const LivePartition& partition, const BytesView* clustering) {
  if (plan_.distinct && partition_seen_) return Flow::next_partition;
  Bytes key;
  ByteWriter out(key);
  for (const Column* column : plan_.group_by) {
    MaybeView value = row_.value_of(*column);
    MaybeBytes computed;
    if (plan_.group_by_call && column == plan_.group_by.back()) {
      TRY(computed, evaluate(*plan_.group_by_call, row_, {}, bindings_));
      value = computed;
    }
    out.u8(value ? 1 : 0);
    out.sized(value.value_or(BytesView()));
  }
  if (group_ && key != group_key_) {
    TRY_STATUS(close_group());
    if (remaining_ == 0) return Flow::stop;
  }
  if (!group_) {
    if (partition_rows_ >= per_partition_limit_) return Flow::next_partition;
    if (page_full()) {
      stop_before(partition, clustering);
      return Flow::stop;
    }
    ++partition_rows_;
    group_key_ = std::move(key);
    group_ = row_.copy();
    open_group();
  }
  for (size_t i = 0; i < plan_.aggregates.size(); ++i) {
    const AggregateCall& call = plan_.aggregates[i];
    if (call.argument.empty()) {
      aggregates_[i]->add(std::nullopt);
      continue;
    }
    TRY(MaybeBytes value, evaluate(call.argument[0], row_, {}, bindings_));
    aggregates_[i]->add(value ? MaybeView(*value) : std::nullopt);
  }
  return Flow::go_on;
}

void SelectRun::open_group() {
  if (!group_) group_.emplace(plan_.where);
  aggregates_.clear();
  for (const AggregateCall& call : plan_.aggregates) {
    aggregates_.push_back(call.argument.empty() ? make_count_all() : make_aggregate(call.name, call.argument[0].type));
  }
}

Answer<void> SelectRun::close_group() {
  std::vector<MaybeBytes> results;
  for (const auto& aggregate : aggregates_) {
    TRY(MaybeBytes result, aggregate->result());
    results.push_back(std::move(result));
  }
  TRY_STATUS(sorts_ ? collect(*group_, results) : emit(*group_, results));
  group_.reset();
  if (!sorts_) --remaining_;
  return {};
}

Answer<void> SelectRun::close_last_group() {
  // Without GROUP BY there is one group, even of no rows.
  if (plan_.group_by.empty() && !group_ && !options_.paging_state) open_group();
  if (!group_) return {};
  TRY_STATUS(close_group());
  // As in Cassandra, a full page of a scan is never the last one.
  more_ = !plan_.group_by.empty() && page_full() && remaining_ > 0 && !commands_.front().single;
  return {};
}

// ------------------------------------------------------------------------------------------------------------ output

void SelectRun::write_columns(const RowValues& row) {
  for (const uint32_t place : plan_.places) {
    const MaybeView value = row.value_at(place);
    value ? writer_->cell(*value) : writer_->null_cell();
  }
}

Answer<MaybeBytes> SelectRun::result_cell(const Selection& selection, const RowValues& row,
                                          const std::vector<MaybeBytes>& aggregates) {
  TRY(MaybeBytes value, evaluate(selection, row, aggregates, bindings_));
  if (value && selection.kind != Selection::Kind::column) computed_bytes_ += value->size();
  if (computed_bytes_ <= wire::default_body_size_max) return value;
  return invalid("The result is above the limit of {} bytes", wire::default_body_size_max);
}

Answer<void> SelectRun::emit(const RowValues& row, const std::vector<MaybeBytes>& aggregates) {
  ++emitted_;
  if (!plan_.places.empty()) {
    write_columns(row);
    return {};
  }
  for (const Selection& selection : plan_.selections) {
    TRY(MaybeBytes value, result_cell(selection, row, aggregates));
    value ? writer_->cell(*value) : writer_->null_cell();
  }
  return {};
}

Answer<void> SelectRun::collect(const RowValues& row, const std::vector<MaybeBytes>& aggregates) {
  if (nearest_) return nearest_->offer(row);
  Bytes order;
  for (const auto& [column, descending] : plan_.order_by) {
    // Static content without rows has no clustering values and comes first in the table's own order.
    const MaybeView value = row.value_of(*column);
    order.push_back(value.has_value() != plan_.reversed ? 1 : 0);
    if (value) encode_ordered(column->type, *value, descending, order);
  }
  std::vector<MaybeBytes> cells;
  for (const Selection& selection : plan_.selections) {
    TRY(MaybeBytes value, result_cell(selection, row, aggregates));
    cells.push_back(std::move(value));
  }
  collected_.emplace_back(std::move(order), std::move(cells));
  return {};
}

Answer<void> SelectRun::emit_sorted() {
  if (nearest_) {
    for (const auto& [score, row] : nearest_->rows()) TRY_STATUS(emit(row, {}));
    return {};
  }
  std::vector<size_t> order(collected_.size());
  for (size_t i = 0; i < order.size(); ++i) order[i] = i;
  std::ranges::sort(order, [&](size_t a, size_t b) {
    const int compared = collected_[a].first.compare(collected_[b].first);
    return compared != 0 ? compared < 0 : a < b;
  });
  for (size_t i = 0; i < order.size() && i < remaining_; ++i) {
    for (const MaybeBytes& value : collected_[order[i]].second) value ? writer_->cell(*value) : writer_->null_cell();
    ++emitted_;
  }
  return {};
}

std::vector<std::string> SelectRun::warnings() const {
  if (options_.version < wire::Version::v4 || !plan_.aggregated() || plan_.virtual_table) return {};
  const auto on_partition_key = [](const Restriction& each) { return each.column().kind == ColumnKind::partition_key; };
  const bool is_restricted = plan_.where.partitions != WherePlan::Partitions::all ||
                             std::ranges::any_of(plan_.where.filters, on_partition_key);
  if (!is_restricted) return {"Aggregation query used without partition key"};
  if (plan_.where.partition_in) {
    return {"Aggregation query used on multiple partition keys (IN restriction)"};
  }
  return {};
}

Outcome SelectRun::finish() {
  wire::ResponseExtras extras;
  extras.warnings = warnings();
  if (tombstones_ > tombstone_warn_threshold)
    extras.warnings.push_back(tombstone_warning(*plan_.table, live_rows_, tombstones_));
  Bytes state;
  if (more_) state = paging_state();
  RowsResult result;
  result.row_count = emitted_;
  result.more = more_;
  const Status finished = writer_->finish(more_ ? std::optional<BytesView>(state) : std::nullopt, extras);
  if (!finished) return {to_error(finished.error()), {}};
  result.envelope = std::move(out_);
  return {std::move(result), {}};
}

}  // namespace asterism::cql
