#include "services/log/shares/led_share.h"

#include "engine/runtime/slices.h"
#include "services/log/defects.h"
#include "services/log/partitions/partitioned_log.h"
#include "services/log/records/record_reader.h"

namespace asterism::log {

namespace {

/// A leader that has nothing to deliver writes nothing, and so would never hear of a reset.
constexpr Duration share_check_pause = 30s;
constexpr uint64_t share_read_bytes = 256 << 10;
constexpr int fruitless_reads_max = 8;
constexpr size_t led_share_overhead_bytes = 200;

/// Markers, aborted batches and compacted ones have offsets without a record.
Task<Result<SharePartition::Batch>> shape_of(BytesView batch) {
  CO_TRY(const kafka::RecordBatch header, kafka::read_batch_header(batch));
  SharePartition::Batch shape{.first = static_cast<uint64_t>(header.base_offset),
                              .end = static_cast<uint64_t>(header.next_offset())};
  if (!header.control && header.records == header.next_offset() - header.base_offset) co_return shape;
  shape.records.emplace();
  if (header.control || header.records == 0) co_return shape;
  kafka::RecordReader reader(header, batch);
  for (Slicer slicer;; co_await slicer.after_item()) {
    CO_TRY(const std::optional<kafka::RecordView> record, reader.next());
    if (!record) co_return shape;
    shape.records->push_back(record->offset);
  }
}

Task<Answer<Partition::Fetched>> read_for_share(Partition& partition, uint64_t offset, bool committed) {
  if (committed) co_return co_await partition.fetch_committed(offset, share_read_bytes, Partition::AtOpen::stop);
  Partition::Fetched read;
  if (const auto got = co_await partition.fetch(offset, share_read_bytes, read); !got) co_return refuse(got.error());
  co_return read;
}

}  // namespace

LedShare::LedShare(ShareStore& store, MemoryShare& memory, std::string group, GroupPartition place, ShardId partition)
    : store_(store),
      defects_(store.log().context().defects),
      held_(&memory),
      group_(std::move(group)),
      place_(place),
      partition_(partition) {
  charge();
}

Instant LedShare::now() const { return store_.log().context().executor.now(); }

void LedShare::charge() {
  held_.set(sizeof *this + led_share_overhead_bytes + 2 * group_.size() + (state_ ? state_->bytes() : 0));
}

void LedShare::wake_fetchers() const {
  if (const auto partition = store_.log().partition(partition_)) partition->wake_watchers();
}

// What is stored.

void LedShare::adopt(std::optional<SharePartition> state) {
  state_ = std::move(state);
  ++tenure_;
  stored_changes_ = 0;
  charge();
}

bool LedShare::is_prepared(const Partition& partition) const {
  return state_ && partition.leads_in(term_) && now() < check_at_;
}

Task<Answer<void>> LedShare::prepare(Partition& partition, Instant deadline) {
  const Line::Turn turn(calls_);
  while (!turn.has_come()) co_await turn.wait();
  if (is_prepared(partition)) co_return Answer<void>();
  if (const auto ready = co_await partition.become_ready(deadline); !ready) co_return refuse(ready.error());
  // Members give up their records when the leader changes.
  if (std::exchange(term_, partition.ready_term()) != partition.ready_term()) adopt(std::nullopt);
  const Answer<GroupOffset> stored = co_await store_.exchange({.group = group_, .place = place_}, deadline);
  if (!stored) co_return refuse(stored.error());
  check_at_ = now() + share_check_pause;
  if (state_ && stored->revision == revision_) co_return Answer<void>();
  adopt(std::nullopt);
  revision_ = stored->revision;
  if (revision_ != 0) {
    const SharePartition state(static_cast<uint64_t>(stored->offset), stored->metadata);
    adopt(defects_.has(defect::forget_pending_records) ? SharePartition(state.next()) : state);
    co_return Answer<void>();
  }
  const Answer<uint64_t> start = co_await beginning(partition, deadline);
  if (!start) co_return refuse(start.error());
  const SharePartition first(*start);
  const Answer<void> written = co_await write(first, deadline);
  if (written) adopt(first);
  co_return written;
}

Task<Answer<uint64_t>> LedShare::beginning(Partition& partition, Instant deadline) const {
  const uint64_t end = partition.end();
  // Settings that have not reached this node yet would make the group skip records for good.
  if (!co_await store_.log().context().member.metadata.barrier(deadline)) co_return refuse(LogError::timed_out);
  const ShareSettings settings = ShareSettings::of(store_.log().topics().settings_of_group(group_));
  if (settings.reset == ShareSettings::Reset::earliest) co_return partition.start();
  if (settings.reset == ShareSettings::Reset::latest) co_return end;
  const int64_t since_ms = store_.log().context().clock.wall_now().us / 1000 - settings.reset_age_ms;
  const auto found = co_await partition.find_time(std::max<int64_t>(since_ms, 0), deadline);
  if (!found) co_return refuse(found.error());
  co_return found->offset < 0 ? end : static_cast<uint64_t>(found->offset);
}

/// Reads the state before it first waits.
Task<Answer<void>> LedShare::write(const SharePartition& state, Instant deadline) {
  const int64_t revision = new_revision(store_.log().context().random.next());
  ShareExchange request{.group = group_, .place = place_, .replaced = revision_, .revision = revision};
  request.start = static_cast<int64_t>(state.start());
  request.pending = state.encode();
  const Answer<GroupOffset> stored = co_await store_.exchange(std::move(request), deadline);
  if (!stored) co_return refuse(stored.error());
  if (stored->revision != revision) co_return refuse(LogError::not_leader);
  revision_ = revision;
  co_return Answer<void>();
}

Task<Answer<void>> LedShare::store(Ticket ticket, Instant deadline) {
  const auto is_stored = [&] { return ticket.tenure == tenure_ && ticket.changes <= stored_changes_; };
  if (is_stored()) co_return Answer<void>();
  const Line::Turn turn(calls_);
  while (!turn.has_come() && !is_stored()) co_await turn.wait();
  if (is_stored()) co_return Answer<void>();
  if (ticket.tenure != tenure_) co_return refuse(LogError::not_leader);
  const uint64_t changes = state_->changes();
  if (co_await write(*state_, deadline)) {
    stored_changes_ = changes;
    co_return Answer<void>();
  }
  adopt(std::nullopt);
  wake_fetchers();
  co_return refuse(LogError::not_leader);
}

// Records.

void LedShare::tidy(const Partition& partition, const ShareSettings& settings) {
  const std::vector<uint64_t> exhausted = state_->tidy(now(), partition.start(), settings.deliveries_max);
  store_.exhausted_records().add(exhausted.size(), store_.log().context().log, now(), [&] {
    const Topic* topic = store_.log().topics().find(place_.topic);
    return fmt::format("share group {:?} has given up offset {} of {}-{} after {} deliveries", group_,
                       exhausted.front(), topic != nullptr ? topic->name : "", place_.index, settings.deliveries_max);
  });
}

Task<Answer<void>> LedShare::acquire(Partition& partition, const ShareSettings& settings,
                                     SharePartition::Taking& taking, uint64_t max_bytes, Partition::Fetched& into) {
  const uint64_t tenure = tenure_;
  fetchers_.insert(taking.holder);
  const Line::Turn turn(reads_);
  while (!turn.has_come()) co_await turn.wait();
  taking.deliveries_max = settings.deliveries_max;
  for (int fruitless = 0; !taking.is_done && state_ && tenure_ == tenure;) {
    taking.until = now() + settings.lock;
    taking.pending_max = held_.share_is_at_limit() ? pending_least : settings.pending_max;
    tidy(partition, settings);
    const std::optional<uint64_t> offset = state_->wanted(taking.pending_max, taking.holder);
    if (!offset || *offset >= (settings.reads_committed ? partition.stable_end() : partition.end())) break;
    // Ranges are answered in order, and this record was released after later ones had been locked.
    if (!taking.acquired.empty() && *offset <= static_cast<uint64_t>(taking.acquired.back().last)) break;
    if (fruitless == fruitless_reads_max) {
      partition.wake_watchers();
      break;
    }
    const size_t before = into.batches.size();
    const Answer<Partition::Fetched> read = co_await read_for_share(partition, *offset, settings.reads_committed);
    Answer<void> offered;
    if (!read) offered = refuse(read.error());
    if (read && tenure_ == tenure) offered = co_await offer(*read, taking, max_bytes, into);
    // Retention has overtaken the read: the next one begins at the new start.
    const bool has_failed = !offered && offered.error() != LogError::offset_out_of_range;
    if (has_failed && taking.acquired.empty()) co_return offered;
    if (has_failed) break;
    fruitless += into.batches.size() == before;
  }
  charge();
  co_return Answer<void>();
}

Task<Answer<void>> LedShare::offer(const Partition::Fetched& read, SharePartition::Taking& taking, uint64_t max_bytes,
                                   Partition::Fetched& into) {
  const uint64_t tenure = tenure_;
  for (const Buffer& batch : read.batches) {
    const Result<SharePartition::Batch> shape = co_await shape_of(batch);
    if (!shape) co_return refuse(LogError::corrupt_batch);
    const bool fits = into.batches.empty() || into.bytes + batch.size() <= max_bytes;
    // After a compaction between two reads, batches may overlap.
    const bool follows = taking.acquired.empty() || shape->first > static_cast<uint64_t>(taking.acquired.back().last);
    if (!fits || !follows || tenure_ != tenure) taking.is_done = true;
    if (taking.is_done) break;
    if (state_->offer(*shape, taking)) into.add(batch);
  }
  co_return Answer<void>();
}

LogError LedShare::acknowledge(const Partition& partition, const ShareSettings& settings, SharePartition::Holder holder,
                               std::span<const AcknowledgedRange> ranges) {
  if (!state_) return LogError::record_not_held;
  tidy(partition, settings);
  const SharePartition::Handover handover{.fetchers = fetchers_, .until = now() + handover_time};
  const LogError error = state_->acknowledge(holder, ranges, now() + settings.lock, handover);
  tidy(partition, settings);
  charge();
  if (state_->wanted(settings.pending_max).value_or(UINT64_MAX) < partition.end()) partition.wake_watchers();
  return error;
}

void LedShare::release(SharePartition::Holder holder) {
  stop_fetching(holder);
  if (!is_held_by(holder)) return;
  state_->release(holder);
  wake_fetchers();
}

}  // namespace asterism::log
