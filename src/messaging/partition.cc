#include "messaging/partition.h"

#include <algorithm>

#include "messaging/defects.h"
#include "messaging/kafka/record_scan.h"
#include "runtime/timeout.h"

namespace asterism::messaging {

using kafka::RecordBatch;

namespace {

constexpr uint8_t snapshot_version = 1;
/// Batches of records begin with their offset, which is never so large.
constexpr char command_mark = '\xff';
constexpr Duration overload_pause = 2ms;
constexpr Duration catch_up_limit = 1s;
/// How long records are unpacked before others have the core.
constexpr Duration longest_turn = 1ms;

raft::EntryShape measure(BytesView payload) {
  if (payload.starts_with(command_mark)) return {};
  const auto batch = kafka::read_batch_header(payload);
  if (!batch) return {};
  return {static_cast<uint32_t>(batch->last_offset_delta) + 1, batch->max_timestamp};
}

std::unexpected<LogError> refuse(LogError error) { return std::unexpected(error); }

/// Lets the next call go on, however this one ends.
struct Turn {
  uint64_t& serving;
  WaitQueue& turn;
  ~Turn() {
    ++serving;
    turn.wake_all();
  }
};

}  // namespace

Partition::Partition(ShardId group, raft::Host& host, Executor& executor, const Clock& clock, RecentBatches& recent,
                     LogFiles& files, SegmentedLog::Options options)
    : group_(group),
      host_(host),
      executor_(executor),
      clock_(clock),
      recent_of_all_(recent),
      defects_(options.defects),
      log_(files, executor, std::move(options), measure),
      tasks_(executor) {}

Partition::~Partition() { recent_of_all_.forget(this); }

// Writing.

Task<Answer<void>> Partition::become_ready(Instant deadline) {
  if (!leads()) co_return refuse(LogError::not_leader);
  const raft::Term term = host_.raft(group_).term();
  if (ready_in_ == term) co_return Answer<void>();
  Status applied = co_await with_deadline(deadline, host_.read_barrier(group_));
  if (!leads() || host_.raft(group_).term() != term) co_return refuse(LogError::not_leader);
  if (!applied) co_return refuse(LogError::timed_out);
  if (ready_in_ == term) co_return Answer<void>();  // another call was here, and batches may be under way since
  ready_in_ = term;
  next_offset_ = log_.next_record();
  under_way_.clear();
  if (defects_.has(defect::forget_producers)) producers_.clear();
  co_return Answer<void>();
}

Task<Answer<std::unique_ptr<Partition::Appending>>> Partition::append(BytesView records, TopicSettings settings,
                                                                      Instant deadline) {
  const uint64_t ticket = next_ticket_++;
  while (serving_ != ticket) co_await turn_.wait();
  const Turn turn{serving_, turn_};
  const auto header = kafka::read_batch_header(records);
  if (!header)
    co_return refuse(header.error().code == ErrorCode::unsupported ? LogError::unsupported_batch_format
                                                                   : LogError::corrupt_batch);
  if (header->bytes > settings.max_message_bytes) co_return refuse(LogError::batch_too_large);
  if (header->bytes != records.size() || !kafka::batch_is_whole(*header, records))
    co_return refuse(LogError::corrupt_batch);
  if (header->control || header->transactional) co_return refuse(LogError::invalid_record);
  if (const auto good = co_await check_records(*header, records); !good) co_return refuse(good.error());
  co_return co_await append_in_turn(records, *header, settings.log_append_time, deadline);
}

/// Consumers would never get past records that they cannot read.
Task<Answer<void>> Partition::check_records(const RecordBatch& header, BytesView batch) {
  if (defects_.has(defect::store_unchecked_batches)) co_return Answer<void>();
  if (header.records != int64_t{header.last_offset_delta} + 1) co_return refuse(LogError::invalid_record);
  kafka::RecordScan scan(header, batch);
  const Status read = co_await walk(scan);
  if (read) co_return Answer<void>();
  // Java's producers divide what is too large, and send it again.
  co_return refuse(read.error().code == ErrorCode::too_large ? LogError::batch_too_large : LogError::invalid_record);
}

/// To the end, or to what it looks for.
Task<Status> Partition::walk(kafka::RecordScan& scan) {
  Instant begun = executor_.now();
  while (!scan.found()) {
    CO_TRY(const bool more, scan.step());
    if (!more) break;
    if (executor_.now() < begun + longest_turn) continue;
    co_await long_turn();
    begun = executor_.now();
  }
  co_return Status();
}

Task<Answer<std::unique_ptr<Partition::Appending>>> Partition::append_in_turn(BytesView records,
                                                                              const RecordBatch& header, bool stamp,
                                                                              Instant deadline) {
  auto appending = std::make_unique<Appending>();
  bool still_leads = false;  // as a majority of the replicas said
  while (true) {
    if (auto ready = co_await become_ready(deadline); !ready) co_return refuse(ready.error());
    const Producers& known = under_way_.knows(header.producer_id) ? under_way_ : producers_;
    const Producers::Check check = known.check(header);
    const bool refused =
        check.verdict == Producers::Verdict::out_of_order || check.verdict == Producers::Verdict::old_epoch;
    // A leader that was replaced and has not heard of it lacks what the next one took.
    if (refused && !std::exchange(still_leads, true)) {
      if (!co_await with_deadline(deadline, host_.read_barrier(group_))) co_return refuse(LogError::not_leader);
      continue;
    }
    if (check.verdict == Producers::Verdict::out_of_order) co_return refuse(LogError::sequence_out_of_order);
    if (check.verdict == Producers::Verdict::old_epoch) co_return refuse(LogError::stale_producer_epoch);
    if (check.verdict == Producers::Verdict::repeated) {
      appending->offset = check.offset;
      appending->repeated = true;
      co_return appending;
    }
    Bytes batch(records);
    if (stamp) kafka::stamp_batch(batch, clock_.wall_now().us / 1000);
    kafka::place_batch(batch.data(), static_cast<int64_t>(next_offset_), static_cast<int32_t>(ready_in_.value));
    OneShot<raft::Host::Committed>& outcome = appending->outcome;
    const Status proposed = host_.propose(group_, raft::make_payload(std::move(batch)), outcome.sender());
    if (proposed) break;
    if (proposed.error().code == ErrorCode::not_leader) co_return refuse(LogError::not_leader);
    if (proposed.error().code == ErrorCode::too_large) co_return refuse(LogError::batch_too_large);
    // Too much waits for the disks: the client is slowed down by waiting too.
    if (executor_.now() + overload_pause >= deadline) co_return refuse(LogError::timed_out);
    appending = std::make_unique<Appending>();
    co_await sleep_for(overload_pause);
  }
  appending->offset = next_offset_;
  if (header.producer_id != kafka::no_producer) {
    if (!under_way_.knows(header.producer_id)) under_way_.copy(header.producer_id, producers_);
    under_way_.add(header, next_offset_);
  }
  next_offset_ += static_cast<uint64_t>(header.last_offset_delta) + 1;
  co_return appending;
}

Task<Answer<void>> Partition::finish(Appending& appending, Instant deadline) {
  if (appending.repeated) {
    // The first one may be under way still.
    const raft::Term term = ready_in_;
    while (end() <= appending.offset) {
      if (!leads() || ready_in_ != term) co_return refuse(LogError::not_leader);
      if (executor_.now() >= deadline) co_return refuse(LogError::timed_out);
      co_await sleep_for(overload_pause);
    }
    co_return Answer<void>();
  }
  if (defects_.has(defect::acknowledge_uncommitted)) co_return Answer<void>();
  auto committed = co_await with_deadline(
      deadline, [](OneShot<raft::Host::Committed>& outcome) -> Task<Result<raft::Host::Committed>> {
        co_return co_await outcome.receive();
      }(appending.outcome));
  if (committed) co_return Answer<void>();
  co_return refuse(committed.error().code == ErrorCode::timeout ? LogError::timed_out : LogError::not_leader);
}

Task<Answer<void>> Partition::cut(uint64_t offset, Instant deadline) {
  if (auto ready = co_await become_ready(deadline); !ready) co_return refuse(ready.error());
  if (offset > end()) co_return refuse(LogError::offset_out_of_range);
  if (offset <= start_) co_return Answer<void>();
  Bytes command(1, command_mark);
  ByteWriter(command).varint(offset);
  auto done = co_await with_deadline(deadline, host_.propose(group_, std::move(command)));
  if (!done) co_return refuse(LogError::timed_out);
  co_return Answer<void>();
}

Task<void> Partition::tidy(TopicSettings settings, Instant deadline) {
  log_.limit_segments(settings.segment_bytes, settings.segment_ms);
  // What no snapshot covered when it was cut may go by now.
  if (start_ > log_.first_record()) co_await cut_files();
  if (!leads() || (settings.retention_ms < 0 && settings.retention_bytes < 0)) co_return;
  SegmentedLog::Retention retention;
  if (settings.retention_ms >= 0) retention.oldest_ms = clock_.wall_now().us / 1000 - settings.retention_ms;
  if (settings.retention_bytes >= 0) retention.max_bytes = static_cast<uint64_t>(settings.retention_bytes);
  if (const auto end = co_await log_.end_of_expired(retention); end && *end > start_)
    (void)co_await cut(*end, deadline);
}

// The state machine.

Result<Bytes> Partition::apply(const raft::Entry& entry) {
  const uint64_t first = log_.applied_end();
  log_.applied(entry.index);
  if (entry.bytes().starts_with(command_mark)) {
    ByteReader in(entry.bytes().substr(1));
    start_ = std::max(start_, in.varint());
    tasks_.spawn(cut_files());
    return Bytes{};
  }
  const auto batch = kafka::read_batch_header(entry.bytes());
  if (!batch) return fail(batch.error());
  producers_.add(*batch, first);
  under_way_.forget(*batch);
  remember(entry, first, end());
  wake_watchers();
  return Bytes{};
}

void Partition::wake_watchers() const {
  for (Watcher* watcher : watchers_) watcher->written();
}

void Partition::remember(const raft::Entry& entry, uint64_t first, uint64_t end) {
  recent_.push_back({first, end, entry.payload});
  recent_of_all_.add(this, entry.bytes().size(), [this] { recent_.pop_front(); });
}

Task<void> Partition::cut_files() { (void)co_await log_.cut_before(start_); }

Bytes Partition::snapshot() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(snapshot_version);
  out.varint(start_);
  producers_.encode(out);
  log_.encode_state(out);
  return bytes;
}

Bytes Partition::start_snapshot() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(snapshot_version);
  out.varint(start_);
  Producers().encode(out);
  log_.encode_start(out);
  return bytes;
}

Status Partition::restore(BytesView snapshot) {
  ByteReader in(snapshot);
  if (in.u8() != snapshot_version) return fail(ErrorCode::corrupt, "a partition's snapshot is of another version");
  start_ = in.varint();
  TRY_STATUS(producers_.decode(in));
  recent_of_all_.forget(this);
  recent_.clear();
  return log_.decode_state(in);
}

// Reading.

Task<Answer<void>> Partition::fetch(uint64_t offset, uint64_t max_bytes, Fetched& into) {
  // A new leader may have to apply first what consumers got from the one before.
  if (offset > end() && !co_await with_timeout(catch_up_limit, host_.read_barrier(group_)))
    co_return refuse(LogError::not_leader);
  if (offset < start_ || offset > end()) co_return refuse(LogError::offset_out_of_range);
  const auto add = [&](BytesView batch) {
    into.batches.push_back(batch);
    into.bytes += batch.size();
  };
  if (offset < end() && (recent_.empty() || offset < recent_.front().first)) {
    auto stored = co_await log_.read(offset, max_bytes);
    if (!stored) co_return refuse(offset < start_ ? LogError::offset_out_of_range : LogError::storage_failed);
    for (const auto& batch : stored->batches) add(batch.payload);
    into.stored.push_back(std::move(*stored));
    co_return Answer<void>();
  }
  auto from = std::ranges::upper_bound(recent_, offset, {}, &Recent::end);
  for (uint64_t bytes = 0; from != recent_.end(); ++from) {
    bytes += from->batch->size();
    if (bytes > max_bytes && !into.held.empty()) break;
    into.held.push_back(from->batch);
    add(*from->batch);
  }
  co_return Answer<void>();
}

Task<Answer<Partition::Found>> Partition::find_time(int64_t timestamp_ms) {
  Fetched fetched;
  auto stored = co_await log_.find_time(timestamp_ms);
  if (!stored) co_return refuse(LogError::storage_failed);
  // The latest batches may not be in the files yet.
  auto recent = std::ranges::find_if(
      recent_, [&](const Recent& batch) { return measure(*batch.batch).timestamp_ms >= timestamp_ms; });
  if (*stored || recent != recent_.end()) {
    const uint64_t offset = *stored ? (*stored)->first_record : recent->first;
    auto got = co_await fetch(std::max(offset, start_), 1, fetched);
    if (!got) co_return refuse(got.error());
  }
  for (BytesView batch : fetched.batches) {
    const auto header = kafka::read_batch_header(batch);
    if (!header) co_return refuse(LogError::storage_failed);
    const auto start = static_cast<int64_t>(start_);
    kafka::RecordScan scan(*header, batch);
    scan.look_for(timestamp_ms, start);
    co_await long_turn();  // a request may ask for many times
    const Status read = co_await walk(scan);
    auto place = scan.found();
    if (!read && !place) place = {std::max(header->base_offset, start), header->max_timestamp};
    if (place) co_return Found{place->offset, place->timestamp, epoch_of(static_cast<uint64_t>(place->offset))};
  }
  co_return Found{};
}

int32_t Partition::epoch_of(uint64_t offset) const {
  int32_t epoch = -1;
  for (const raft::KeptLog::TermRun& run : log_.terms())
    if (run.first_record <= offset) epoch = static_cast<int32_t>(run.term.value);
  return epoch;
}

Partition::Found Partition::end_of_epoch(int32_t epoch) const {
  Found found;
  const auto& terms = log_.terms();
  for (size_t i = 0; i < terms.size() && terms[i].term.value <= static_cast<uint64_t>(std::max(epoch, 0)); ++i) {
    found.leader_epoch = static_cast<int32_t>(terms[i].term.value);
    found.offset = static_cast<int64_t>(i + 1 < terms.size() ? std::min(terms[i + 1].first_record, end()) : end());
  }
  return found;
}

}  // namespace asterism::messaging
