#include "services/streams/leader/runner.h"

#include "engine/runtime/compute.h"
#include "engine/runtime/timeout.h"
#include "services/streams/flow/step_lookups.h"
#include "services/streams/flow/step_revisions.h"
#include "services/streams/flow/step_time.h"

namespace asterism::streams {

namespace {

/// For room on the disk; and for leadership, which wakes a runner only once the metadata has it.
constexpr Duration recheck = 2s;
constexpr Duration step_retry = 50ms;
constexpr size_t step_writes_max = 256;
/// After a write, other steps stay short for so long.
constexpr Duration next_write_patience = 5s;

Duration cost_of(const StepOrder& order) {
  size_t records = order.writes.size() + (order.news.behind ? order.news.behind->page->records.size() : 0);
  for (const SourceNews::TopicPage& live : order.news.live) records += live.page->records.size();
  records += wave_rows_max / 16 * (order.news.summaries_behind.size() + order.news.live_summaries.size());
  for (const FeedWork& feed : order.news.feeds)
    records += feed.log ? feed.log->transactions.size() : feed.batch->pieces.size();
  return 100us + static_cast<int64_t>(records) * 5us;
}

bool has_summaries(const SourceNews& news) { return !news.summaries_behind.empty() || !news.live_summaries.empty(); }

void fit_to_revisions(StepOrder& order) {
  for (const Entry* view : views_of(*order.schema, order.flow))
    if (const auto found = order.progress.find(view->definition.store()); found != order.progress.end())
      fit_to_revision(*view, found->second);
}

void read_clock(const Clock& clock, StepOrder& order) {
  order.now = clock.wall_now();
  order.trusts_now = clock.is_trusted();
}

}  // namespace

FlowRunner::FlowRunner(Flows& flows, Cursors& cursors, uint32_t flow)
    : flows_(flows),
      cursors_(cursors),
      flow_(flow),
      retry_pauses_(step_retry, recheck),
      next_late_write_(flows.context.executor),
      next_due_(flows.context.executor),
      tasks_(flows.context.executor) {
  tasks_.spawn(run());
}

void FlowRunner::wake() {
  is_woken_ = true;
  woken_.wake_all();
}

bool FlowRunner::leads() const { return flows_.groups.is_leader(flow_) && flows_.replica(flow_) != nullptr; }

Task<void> FlowRunner::run() {
  while (true) {
    const bool must_check = tenure_ ? lacks_disk_ : flows_.replica(flow_) != nullptr;
    if (!is_woken_)
      (void)co_await with_deadline(must_check ? tasks_.executor().now() + recheck : Instant::never(), woken(woken_));
    is_woken_ = false;
    if (!leads()) {
      resign();
      continue;
    }
    if (!tenure_) tenure_.emplace(*this);
    const SqlStatus advanced = co_await advance();
    problem_ = advanced ? "" : advanced.error().message;
    if (advanced) {
      retry_pauses_.reset();
      continue;
    }
    co_await pause_after_error();
    is_woken_ = true;
  }
}

/// The pause grows while steps keep failing. Writes wait only for the shortest one.
Task<void> FlowRunner::pause_after_error() {
  const Instant until = tasks_.executor().now() + retry_pauses_.next();
  co_await sleep_for(step_retry);
  while (writes_.empty() && leads() && tasks_.executor().now() < until)
    (void)co_await with_deadline(until, woken(woken_));
}

void FlowRunner::resign() {
  if (tenure_) cursors_.end_feeds(flow_);
  tenure_.reset();
  for (WaitingWrite& waiting : writes_) waiting.outcome.send(fail(ErrorCode::not_leader, "the flow is led elsewhere"));
  writes_.clear();
  write_bytes_ = 0;
}

Task<SqlStatus> FlowRunner::advance() {
  const SqlStatus read = co_await take_step(false);
  if (writes_.empty()) co_return read;
  is_woken_ = true;  // the step may leave some of them, or not come about
  const SqlStatus written = co_await take_step(true);
  writes_in_step_ = 0;
  refuse_late_writes();
  co_return written ? read : written;
}

Writers FlowRunner::writers_of(const Schema& schema) {
  const auto is_table = [](const auto& each) { return each.second->is_table(); };
  if (flow_ != flow_of_tables || std::ranges::none_of(schema.by_store, is_table)) return {};
  *are_writers_active_ = !writes_.empty() || tasks_.executor().now() < writers_active_until_;
  return {.clock = &flows_.context.clock, .are_active = are_writers_active_};
}

bool FlowRunner::has_source_work(const StepOrder& order) const {
  const SourceNews& news = order.news;
  if (!news.live.empty() || news.behind || news.file || !news.failures.empty() || !news.refusals.empty()) return true;
  if (!news.feeds.empty() || has_summaries(news)) return true;
  for (const auto& [store, progress] : order.progress)
    if (order.schema->is_dropped(store)) return true;
  for (const Entry* view : views_of(*order.schema, flow_)) {
    const auto found = order.progress.find(view->definition.store());
    if (found == order.progress.end()) return true;
    const proto::Progress& progress = found->second;
    if (progress.has_resend_from()) return true;
    if (!progress.failure().empty()) continue;
    if (progress.is_holding() || progress.held_rows() > 0 || has_waiting_events(progress)) return true;
    if (!progress.is_filled() || has_time_work(order, *view, progress)) return true;
    for (int input = 0; input < progress.inputs_size(); ++input) {
      const auto topic = news.topics.find(view->relation->plan->inputs[static_cast<size_t>(input)].relation);
      if (topic != news.topics.end() &&
          std::cmp_less(progress.inputs(input).partitions_size(), topic->second.ends.size()))
        return true;
    }
  }
  return false;
}

/// The wall clock may jump meanwhile, so it looks again after some seconds.
void FlowRunner::wake_when_due(const StepOrder& order) {
  const std::optional<int64_t> wait_us = until_due_us(order);
  if (!wait_us) return;
  const Duration wait = std::clamp<int64_t>(*wait_us, due_grain_us, 10s / 1us) * 1us;
  next_due_.arm(tasks_.executor().now() + wait, [this] { wake(); });
}

/// A piece of a summary cannot be divided, as the waves of a step beside writers and after a limit must be.
bool FlowRunner::may_spread() const {
  return wave_rows_ == wave_rows_max && writes_.empty() && tasks_.executor().now() >= writers_active_until_;
}

void FlowRunner::note_wave_rows(size_t rows) {
  // The step has left its summaries out, and may have changed nothing.
  if (rows < wave_rows_) wake();
  wave_rows_ = rows;
}

Task<SqlStatus> FlowRunner::take_step(bool takes_writes) {
  if (!leads()) co_return SqlStatus();
  const proto::Head head = flows_.replica(flow_)->head();
  if (head.is_applying()) {
    proto::Command next_part;
    next_part.set_apply_part(true);
    co_return co_await flows_.propose(flow_, next_part);
  }
  // With an older catalog it would leave views behind, or fill dropped ones again.
  CO_TRY_STATUS(co_await flows_.catalog.reach(head.catalog_version()));
  const auto is_unchanged = [&] { return leads() && flows_.replica(flow_)->head().version() == head.version(); };
  if (!is_unchanged()) co_return SqlStatus();

  const ServiceContext& context = flows_.context;
  StepOrder order{.schema = flows_.catalog.schema(),
                  .flow = flow_,
                  .version = head.version(),
                  .defects = context.defects,
                  .wave_rows = wave_rows_};
  CO_TRY(order.progress, read_progress(flows_.replica(flow_)->state()));
  fit_to_revisions(order);
  order.lacks_disk = lacks_disk_ = flows_.room.is_lacking();
  if (takes_writes) {
    if (writes_.empty()) co_return SqlStatus();  // they were refused meanwhile
    writes_in_step_ = std::min(writes_.size(), step_writes_max);
    for (size_t i = 0; i < writes_in_step_; ++i) order.writes.push_back(writes_[i].write);
  } else {
    tenure_->sinks.start(*order.schema, order.progress);
    if (!lacks_disk_) order.news = co_await tenure_->sources.read(*order.schema, order.progress, may_spread());
    if (!is_unchanged()) co_return SqlStatus();
    order.news.refusals = tenure_->sinks.refusals();
    if (!lacks_disk_) order.news.feeds = tenure_->feeds.offer(*order.schema, order.progress, order.version);
    order.news.awaiting_pass = tenure_->feeds.awaiting_pass();
  }
  order.news.following = tenure_->feeds.following();
  read_clock(context.clock, order);
  wake_when_due(order);
  if (!takes_writes && !has_source_work(order)) co_return SqlStatus();
  if (!takes_writes) order.writers = writers_of(*order.schema);
  order.part_bytes = std::min<size_t>(step_part_bytes, context.member.record_bytes_max() / 8);
  proto::Command::Step step;
  step.set_base_version(order.version);
  step.set_catalog_version(order.schema->version);

  const std::shared_ptr<FlowSnapshot> snapshot = flows_.snapshot(flow_);
  const Duration cost = cost_of(order);
  auto compute = [snapshot, owned = std::move(order)]() mutable {
    return compute_step(std::move(owned), snapshot->map);
  };
  SqlResult<StepResult> result = co_await run_computation(context.compute, cost, std::move(compute));
  CO_TRY_STATUS(snapshot->frozen.status());
  // The writes behind it must not wait for a write that cannot be computed.
  if (!result && takes_writes) answer_writes({SqlStatus()}, fail(ErrorCode::closed, "{}", result.error().message));
  CO_TRY_STATUS(result);
  if (!takes_writes) note_wave_rows(result->wave_rows);
  if (!takes_writes && result->parts.empty()) {
    tenure_->feeds.advance(result->feed_places);
    co_return SqlStatus();
  }

  const Status committed = co_await commit(step, std::move(result->parts));
  answer_writes(std::move(result->outcomes), committed);
  CO_TRY_STATUS(committed);
  ++steps_;
  tenure_->feeds.note_step(step.base_version());
  tenure_->feeds.advance(result->feed_places);
  cursors_.publish(flow_, step.base_version(), result->published, result->unreadable);
  co_return SqlStatus();
}

Task<Status> FlowRunner::commit(proto::Command::Step step, std::vector<Bytes> parts) {
  proto::Command command;
  if (parts.size() == 1) step.set_changes(std::move(parts[0]));
  if (parts.size() > 1) step.set_attempt(flows_.context.random.next());
  for (; parts.size() > 1 && step.parts() < parts.size(); step.set_parts(step.parts() + 1)) {
    proto::Command::Stage& stage = *command.mutable_stage();
    stage.set_base_version(step.base_version());
    stage.set_attempt(step.attempt());
    stage.set_part(step.parts());
    stage.set_changes(std::move(parts[step.parts()]));
    CO_TRY_STATUS(co_await flows_.propose(flow_, command));
  }
  *command.mutable_step() = std::move(step);
  co_return co_await flows_.propose(flow_, command);
}

/// If the step may be committed yet, the nodes send their writes again, and a later step knows which have an outcome.
void FlowRunner::answer_writes(std::vector<SqlStatus> outcomes, const Status& committed) {
  for (SqlStatus& outcome : outcomes) {
    WaitingWrite& waiting = writes_.front();
    if (committed)
      waiting.outcome.send(Result<SqlStatus>(std::in_place, std::move(outcome)));
    else
      waiting.outcome.send(fail(ErrorCode::closed, "{}", committed.error().message));
    write_bytes_ -= waiting.write->ByteSizeLong();
    writes_.pop_front();
    --writes_in_step_;
  }
}

void FlowRunner::refuse_late_writes() {
  const Instant now = tasks_.executor().now();
  Instant next = Instant::never();
  for (auto waiting = writes_.begin() + static_cast<ptrdiff_t>(writes_in_step_); waiting != writes_.end();) {
    if (waiting->start_by > now) {
      next = std::min(next, waiting->start_by);
      ++waiting;
      continue;
    }
    waiting->outcome.send(Result<SqlStatus>(std::in_place, std::unexpected(write_timed_out())));
    write_bytes_ -= waiting->write->ByteSizeLong();
    waiting = writes_.erase(waiting);
  }
  if (next != Instant::never()) next_late_write_.arm(next, [this] { refuse_late_writes(); });
}

Task<Result<SqlStatus>> FlowRunner::write(std::shared_ptr<const proto::Write> write, Instant start_by) {
  const size_t bytes = write->ByteSizeLong();
  if (write_bytes_ + bytes > waiting_write_bytes_max) co_return fail(ErrorCode::overloaded, "too many writes wait");
  write_bytes_ += bytes;
  *are_writers_active_ = true;
  writers_active_until_ = tasks_.executor().now() + next_write_patience;
  OneShot<SqlStatus> outcome;
  writes_.push_back({.write = std::move(write), .start_by = start_by, .outcome = outcome.sender()});
  if (start_by != Instant::never()) refuse_late_writes();
  wake();
  co_return co_await outcome.receive();
}

std::string FlowRunner::problem(const Entry& view) const {
  if (!tenure_) return {};
  if (lacks_disk_) return "the disk of the flow's leader is nearly full";
  if (!problem_.empty()) return problem_;
  std::string of_sources = tenure_->sources.problem(view);
  if (of_sources.empty()) of_sources = tenure_->feeds.problem(view.definition.store());
  return of_sources.empty() ? tenure_->sinks.problem(view.definition.store()) : of_sources;
}

std::string FlowRunner::standstill(const Entry& view) const {
  const Schema& schema = *flows_.catalog.schema();
  // A view reads only those of lower ids.
  std::map<RelationId, const Entry*, std::greater<>> readers{{view.relation->id, &view}};
  for (const auto& [id, reader] : readers) {
    for (const Input& input : reader->relation->plan->inputs) {
      const Entry* read = schema.find(input.relation);
      if (read->relation->kind == Relation::Kind::materialized_view) readers.emplace(input.relation, read);
      if (!read->reads_outside()) continue;
      const StoreId store = reader->definition.store();
      if (lacks_disk_ || !problem_.empty()) return problem(*reader);
      if (!tenure_ || !tenure_->feeds.serves(store)) return "its flow's leader has not opened its sources yet";
      if (std::string found = tenure_->feeds.problem(store); !found.empty()) return found;
    }
  }
  return {};
}

std::string FlowRunner::warning(const Entry& view) const {
  if (!tenure_) return {};
  std::string of_sink = tenure_->sinks.warning(view);
  return of_sink.empty() ? tenure_->feeds.warning(view) : of_sink;
}

}  // namespace asterism::streams
