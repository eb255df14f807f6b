#include "services/streams/leader/sink_senders.h"

#include "engine/base/utf8.h"
#include "engine/runtime/compute.h"
#include "engine/runtime/timeout.h"
#include "front/service/neighbours.h"
#include "services/streams/defects.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/sink_formats.h"
#include "services/streams/flow/topic_sink.h"
#include "services/streams/leader/cql_sink.h"
#include "services/streams/leader/file_sink.h"
#include "services/streams/source/outside.h"

namespace asterism::streams {

namespace {

constexpr Duration sink_pause = 300ms, file_write_pause = 1s;
constexpr size_t sink_calls_at_once = 32, refused_record_bytes_shown = 4096, entry_overhead_bytes = 128;

Task<void> run_calls_in_turn(std::deque<Task<Status>>& calls, Status& outcome) {
  while (!calls.empty() && outcome) {
    Task<Status> call = std::move(calls.front());
    calls.pop_front();
    if (Status done = co_await std::move(call); !done) outcome = std::move(done);
  }
}

/// Several at a time, up to the first error.
Task<Status> run_calls(Executor& executor, std::deque<Task<Status>> calls) {
  Status outcome;
  TaskGroup callers(executor);
  while (callers.size() < std::min(calls.size(), sink_calls_at_once)) callers.spawn(run_calls_in_turn(calls, outcome));
  co_await callers.join();
  co_return outcome;
}

}  // namespace

void SinkSenders::start(const Schema& schema, const AllProgress& progress) {
  const auto is_dropped = [&](const auto& each) { return !schema.by_store.contains(each.first); };
  std::erase_if(outside_, is_dropped);
  std::erase_if(opened_for_, is_dropped);
  std::erase_if(warnings_, is_dropped);
  for (const auto& [store, each] : progress) {
    const auto view = schema.by_store.find(store);
    if (each.outbox_end() == 0 || view == schema.by_store.end() || sending_.contains(store)) continue;
    // A sink gets nothing of a view whose first fill has not ended.
    if (!each.is_filled()) continue;
    sending_[store];
    tasks_.spawn(send_all(schema.entries.at(view->second->relation->id)));
  }
}

std::string SinkSenders::problem(StoreId store) const { return sending_.contains(store) ? sending_.at(store) : ""; }

std::string SinkSenders::warning(const Entry& view) const {
  if (view.definition.has_sink() && view.definition.sink().shunned_nodes() < shunned_nodes(flows_))
    return "since the cluster's rescue, its sink may lack rows or have rows that the view has lost; to be sure, create "
           "the view again with an empty sink";
  const StoreId store = view.definition.store();
  return warnings_.contains(store) ? warnings_.at(store) : "";
}

Result<std::optional<SinkSenders::Next>> SinkSenders::next_of(StoreId store) const {
  const FlowMachine* replica = flows_.replica(flow_);
  // The entries of a dropped view are deleted in any order.
  const bool is_live = flows_.catalog.schema()->by_store.contains(store);
  if (replica == nullptr || !flows_.groups.is_leader(flow_) || !is_live) return std::nullopt;
  Next next;
  TRY(const bool has_sink, group_set::read_record(replica->state(), layout::sink(store), next.state));
  TRY(const bool has_entry,
      group_set::read_record(replica->state(), layout::outgoing(store, next.state.next_entry()), next.entry));
  if (!has_sink || !has_entry) return std::nullopt;
  proto::Progress progress;
  TRY_STATUS(group_set::read_record(replica->state(), layout::progress(store), progress));
  next.is_refused = progress.has_refused_entry() && progress.refused_entry() == next.state.next_entry();
  return next;
}

Task<void> SinkSenders::send_all(std::shared_ptr<const Entry> view) {
  const StoreId store = view->definition.store();
  while (true) {
    Result<std::optional<Next>> next = next_of(store);
    if (next && !*next) break;
    // The view may have been replaced by one with further columns.
    const Schema& schema = *flows_.catalog.schema();
    if (next) view = schema.entries.at(schema.by_store.at(store)->relation->id);
    if (std::exchange(opened_for_[store], view->relation->id) != view->relation->id) outside_.erase(store);
    Status sent;
    if (next)
      sent = co_await send(*view, std::move(**next));
    else
      sent = fail(next.error());
    sending_[store] = sent ? "" : fmt::format("the output is not written: {}", sent.error().message);
    if (!sent) co_await sleep_for(sink_pause);
  }
  sending_.erase(store);
  refusals_.erase(store);
}

Task<Status> SinkSenders::send(const Entry& view, Next next) {
  if (next.state.shunned_nodes() < shunned_nodes(flows_)) {
    next.state.set_shunned_nodes(shunned_nodes(flows_));
    next.state.clear_topic_id();
    outside_.erase(view.definition.store());
    co_return co_await commit_sink(flows_, view, next.state);
  }
  if (view.definition.sink().has_outside()) co_return co_await send_outside(view, std::move(next));
  if (!view.definition.sink().directory().empty()) co_return co_await send_to_files(view, std::move(next));
  if (!view.definition.sink().iceberg().empty()) co_return co_await send_to_iceberg(view, std::move(next));
  const StoreId store = view.definition.store();
  const bool awaits_step = refusals_.contains(store) && refusals_.at(store).entry == next.state.next_entry();
  if (awaits_step && !next.is_refused) {
    (void)co_await with_timeout(sink_pause, woken(flows_.changes[flow_]));
    co_return Status();
  }
  refusals_.erase(store);
  if (next.is_refused) {
    // The topic may have taken the record from an earlier leader, so the sequence is unknown: a new producer goes on.
    next.state.clear_topic_id();
  } else if (view.definition.sink().topic().empty()) {
    CO_TRY_STATUS(co_await send_to_table(view, next));
  } else if (const Status sent = co_await send_to_topic(view, next); !sent) {
    // Several records are at most a page, and wait until the topic takes such batches.
    if (sent.error().code != ErrorCode::too_large || next.entry.records_size() > 1) co_return sent;
    note_refusal(view, next);
    co_return Status();
  }
  pass_entry(next.entry, next.state);
  co_return co_await commit_sink(flows_, view, next.state);
}

void SinkSenders::note_refusal(const Entry& view, const Next& next) {
  const proto::Outgoing::Record& record = next.entry.records(0);
  const std::string reason =
      fmt::format("a row of {} bytes is not written to topic {}: it is larger than max.message.bytes",
                  record.key().size() + record.value().size(), view.definition.sink().topic());
  const std::string shown(cut_utf8(record.has_value() ? record.value() : record.key(), refused_record_bytes_shown));
  refusals_[view.definition.store()] = {.entry = next.state.next_entry(),
                                        .error = {std::string(sqlstate::program_limit_exceeded), reason, shown}};
  wake_();
}

/// Leaves the state for the entry after this one in `next`.
Task<Status> SinkSenders::send_to_topic(const Entry& view, Next& next) {
  TopicAccess& topics = *flows_.context.neighbours.topics;
  const std::string &name = view.definition.sink().topic(), &user = view.relation->owner;
  proto::SinkState& state = next.state;
  CO_TRY(TopicAccess::Description topic, co_await topics.describe(user, name, Permission::write));
  if (topic.id != state.topic_id()) {
    // This node may be the one that knows an earlier topic of this name.
    CO_TRY_STATUS(co_await flows_.catalog.sync());
    CO_TRY(topic, co_await topics.describe(user, name, Permission::write));
  }
  if (topic.id != state.topic_id()) CO_TRY_STATUS(co_await begin_producer(flows_, view, state));
  if (flows_.context.defects.has(defect::new_sink_producer) && !own_producer_) {
    CO_TRY(own_producer_, co_await topics.new_producer());
  }

  std::optional<FormattedEntry> formatted;
  if (has_sink_formats(view.definition.sink())) {
    auto convert = [copy = view, entry = next.entry] { return in_sink_formats(copy, entry); };
    CO_TRY(formatted, co_await run_computation(flows_.context.compute, 1ms, std::move(convert)));
    state.set_refused_records(state.refused_records() + formatted->refusals.size());
    if (!formatted->refusals.empty()) state.set_latest_refusal(formatted->refusals.back());
  }

  std::deque<Task<Status>> appends;
  for (TopicAccess::Numbered& batch : number_batches(topics, formatted ? formatted->entry : next.entry, state)) {
    batch.producer = own_producer_.value_or(batch.producer);
    appends.push_back(topics.append_once(user, name, std::move(batch)));
  }
  if (topic.partitions > state.sequences_size()) state.mutable_sequences()->Resize(topic.partitions, 0);
  co_return co_await run_calls(flows_.context.executor, std::move(appends));
}

/// Counts the rows that the table refuses in `next`.
Task<Status> SinkSenders::send_to_table(const Entry& view, Next& next) {
  TableAccess& tables = *flows_.context.neighbours.tables;
  std::vector<std::string> refusals;
  std::deque<Task<Status>> writes;
  for (const proto::Outgoing::Record& record : next.entry.records())
    writes.push_back(write_cql_row(tables, view.definition, record, next.entry.time_us(), refusals));
  CO_TRY_STATUS(co_await run_calls(flows_.context.executor, std::move(writes)));
  if (refusals.empty()) co_return Status();
  // If the fault is the table's, the entry waits until that is mended.
  CO_TRY_STATUS(co_await check_cql_table(tables, view.definition));
  next.state.set_refused_records(next.state.refused_records() + refusals.size());
  next.state.set_latest_refusal(refusals.back());
  co_return Status();
}

/// The next entry, and those behind it up to about so many bytes.
Result<std::vector<proto::Outgoing>> SinkSenders::entries_from(StoreId store, Next& next, size_t bytes_wanted) const {
  size_t bytes = next.entry.ByteSizeLong();
  std::vector<proto::Outgoing> entries{std::move(next.entry)};
  while (bytes < bytes_wanted) {
    proto::Outgoing entry;
    const Bytes key = layout::outgoing(store, next.state.next_entry() + entries.size());
    TRY(const bool exists, group_set::read_record(flows_.replica(flow_)->state(), key, entry));
    if (!exists) break;
    bytes += entry_overhead_bytes + entry.ByteSizeLong();
    entries.push_back(std::move(entry));
  }
  return entries;
}

Task<void> SinkSenders::find_warning(const Entry& view) {
  const StoreId store = view.definition.store();
  const Result<SinkFit> fit = co_await fit_outside_sink(flows_.context, view);
  const std::shared_ptr<const Schema> schema = flows_.catalog.schema();
  // The table or the view is gone, which the next write notices.
  if (!fit || !schema->by_store.contains(store)) co_return;
  const SqlStatus checked = co_await check_no_loop_now(flows_.context, *schema, view);
  const bool loops = !checked && checked.error().state == sqlstate::invalid_parameter_value;
  warnings_[store] = loops ? checked.error().message : fit->warning_for(view.definition.sink());
}

Task<Status> SinkSenders::send_outside(const Entry& view, Next next) {
  const StoreId store = view.definition.store();
  proto::SinkState& state = next.state;
  CO_TRY(std::vector<proto::Outgoing> entries, entries_from(store, next, page_bytes));
  const uint64_t first = state.sent_records();
  std::vector<FeedSink::Row> rows;
  for (proto::Outgoing& entry : entries) {
    pass_entry(entry, state);
    for (proto::Outgoing::Record& record : *entry.mutable_records()) {
      if (record.has_null_key()) {
        state.set_refused_records(state.refused_records() + 1);
        state.set_latest_refusal("a row whose key has a null");
        continue;
      }
      rows.push_back({.key = std::move(*record.mutable_key())});
      if (record.has_value()) rows.back().value = std::move(*record.mutable_value());
    }
  }
  // A sink is of no use after an error.
  std::unique_ptr<FeedSink> sink = std::move(outside_[store]);
  const bool is_first_write = sink == nullptr;
  if (is_first_write) {
    const uint64_t writer = own_writer_ != 0 ? own_writer_ : writer_in_use(view.definition.sink(), state);
    CO_TRY(sink, co_await open_outside_sink(flows_.context, view.definition, writer));
  }
  CO_TRY_STATUS(co_await sink->write(first, std::move(rows)));
  outside_[store] = std::move(sink);
  if (is_first_write) co_await find_warning(view);
  co_return co_await commit_sink(flows_, view, state);
}

Task<Status> SinkSenders::send_to_files(const Entry& view, Next next) {
  CO_TRY(const std::vector<proto::Outgoing> entries, entries_from(view.definition.store(), next, page_bytes));
  const ServiceContext& context = flows_.context;
  CO_TRY(const size_t bytes,
         co_await write_to_files(*context.neighbours.files, context.random, view.definition, entries, next.state));
  CO_TRY_STATUS(co_await commit_sink(flows_, view, next.state));
  // Each write adds to the file's list of pieces.
  if (bytes < page_bytes / 2 && entries.size() < page_bytes / entry_overhead_bytes / 2)
    co_await sleep_for(file_write_pause);
  co_return Status();
}

Task<Status> SinkSenders::send_to_iceberg(const Entry& view, Next next) {
  constexpr size_t commit_bytes_wanted = 8 << 20;
  CO_TRY(const std::vector<proto::Outgoing> entries, entries_from(view.definition.store(), next, commit_bytes_wanted));
  if (const SqlStatus written = co_await flows_.write_to_iceberg(view, entries, next.state); !written)
    co_return fail(ErrorCode::unavailable, "{}", written.error().message);
  size_t bytes = 0;
  for (const proto::Outgoing& entry : entries) {
    pass_entry(entry, next.state);
    bytes += entry_overhead_bytes + entry.ByteSizeLong();
  }
  CO_TRY_STATUS(co_await commit_sink(flows_, view, next.state));
  // Each commit adds a file and a snapshot.
  if (bytes < commit_bytes_wanted / 2) co_await sleep_for(file_write_pause);
  co_return Status();
}

}  // namespace asterism::streams
