#include "messaging/partition.h"

#include <algorithm>

#include "messaging/defects.h"
#include "raft/defects.h"
#include "runtime/timeout.h"

namespace asterism::messaging {

using kafka::RecordBatch;

namespace {

/// The second has a compacted prefix at its end.
constexpr uint8_t snapshot_version = 1, compacted_snapshot_version = 2;
/// The first byte of entries other than batches, which begin with an offset that is never so large. Then come an offset
/// as a varint, batches, or a CompactedPrefix and the Producers of that time.
constexpr char cut_mark = '\xff', chunk_mark = '\xfe', prefix_mark = '\xfd';
/// Of a batch for a compacted topic, unless its max.message.bytes is more. A compaction holds whole records in memory.
constexpr size_t compacted_records_bytes_max = 32 << 20;
constexpr Duration overload_pause = 2ms;
constexpr Duration catch_up_limit = 1s;
/// How long records are unpacked before others have the core.
constexpr Duration longest_turn = 1ms;
constexpr uint64_t search_bytes = 1 << 20;

bool is_command(BytesView payload) {
  return payload.starts_with(cut_mark) || payload.starts_with(chunk_mark) || payload.starts_with(prefix_mark);
}

raft::EntryShape measure(BytesView payload) {
  if (is_command(payload)) return {};
  const auto batch = kafka::read_batch_header(payload);
  if (!batch) return {};
  return {static_cast<uint32_t>(batch->last_offset_delta) + 1, batch->max_timestamp};
}

}  // namespace

/// A call's place in the line, which it leaves however it ends.
class Partition::Turn {
 public:
  explicit Turn(Partition& partition)
      : partition_(partition), place_(partition.turns_.insert(partition.turns_.end(), this)) {}
  Turn(const Turn&) = delete;
  ~Turn() {
    if (!has_come() && partition_.defects_.has(defect::keep_abandoned_turn)) {
      *place_ = nullptr;
      return;
    }
    partition_.turns_.erase(place_);
    partition_.next_turn_.wake_all();
  }
  bool has_come() const { return partition_.turns_.front() == this; }

 private:
  Partition& partition_;
  const std::list<Turn*>::iterator place_;
};

Partition::Partition(ShardId group, raft::Host& host, Executor& executor, const Clock& clock, RecentBatches& recent,
                     LogFiles& files, SegmentedLog::Options options)
    : group_(group),
      host_(host),
      executor_(executor),
      clock_(clock),
      recent_of_all_(recent),
      defects_(options.defects),
      log_(files, executor, std::move(options), measure) {}

Partition::~Partition() { recent_of_all_.forget(this); }

// Writing.

Task<Answer<void>> Partition::become_ready(Instant deadline) {
  if (!leads()) co_return refuse(LogError::not_leader);
  const raft::Term term = host_.raft(group_).term();
  if (ready_in_ == term || host_.stopped()) co_return Answer<void>();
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

Task<Answer<std::unique_ptr<Partition::Appending>>> Partition::append(Buffer records, TopicSettings settings,
                                                                      Instant deadline) {
  const Turn turn(*this);
  while (!turn.has_come()) co_await next_turn_.wait();
  const auto header = kafka::read_batch_header(records);
  if (!header)
    co_return refuse(header.error().code == ErrorCode::unsupported ? LogError::unsupported_batch_format
                                                                   : LogError::corrupt_batch);
  if (header->bytes > settings.max_message_bytes) co_return refuse(LogError::batch_too_large);
  if (header->bytes != records.size() || !kafka::batch_is_whole(*header, records))
    co_return refuse(LogError::corrupt_batch);
  if (header->control || header->transactional) co_return refuse(LogError::invalid_record);
  const auto latest_ms = co_await check_records(*header, records, settings);
  if (!latest_ms) co_return refuse(latest_ms.error());
  co_return co_await append_in_turn(std::move(records), *header, settings.log_append_time, *latest_ms, deadline);
}

Task<Answer<std::unique_ptr<Partition::Appending>>> Partition::append_saved(Buffer batch, RecordBatch header,
                                                                            Instant deadline) {
  const Turn turn(*this);
  while (!turn.has_come()) co_await next_turn_.wait();
  co_return co_await append_in_turn(std::move(batch), header, false, header.max_timestamp, deadline);
}

/// Consumers would never get past records that they cannot read. Returns the latest timestamp of the records, which
/// some producers leave out of the header.
Task<Answer<int64_t>> Partition::check_records(const RecordBatch& header, BytesView batch,
                                               const TopicSettings& settings) {
  if (defects_.has(defect::store_unchecked_batches)) co_return header.max_timestamp;
  if (header.records != int64_t{header.last_offset_delta} + 1) co_return refuse(LogError::invalid_record);
  const size_t compacted_bytes_max = std::max<size_t>(compacted_records_bytes_max, settings.max_message_bytes);
  kafka::RecordScan scan(header, batch,
                         std::min(settings.compacts ? compacted_bytes_max : SIZE_MAX, kafka::records_bytes_max));
  const Status read = co_await walk(scan);
  // Java's producers divide what is too large, and send it again.
  if (!read && read.error().code == ErrorCode::too_large) co_return refuse(LogError::batch_too_large);
  if (!read || !scan.latest()) co_return refuse(LogError::invalid_record);
  if (settings.compacts && scan.has_record_without_key()) co_return refuse(LogError::key_missing);
  if (!settings.allows_times(scan.earliest(), scan.latest()->timestamp, clock_.wall_now().us / 1000))
    co_return refuse(LogError::invalid_timestamp);
  co_return scan.latest()->timestamp;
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

Task<Answer<std::unique_ptr<Partition::Appending>>> Partition::append_in_turn(Buffer records, const RecordBatch& header,
                                                                              bool stamp, int64_t latest_ms,
                                                                              Instant deadline) {
  auto appending = std::make_unique<Appending>();
  bool still_leads = false;  // as a majority of the replicas said
  while (true) {
    if (auto ready = co_await become_ready(deadline); !ready) co_return refuse(ready.error());
    if (host_.stopped() && !defects_.has(defect::lead_while_stopped)) co_return refuse(LogError::storage_failed);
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
    if (stamp) appending->append_time_ms = clock_.wall_now().us / 1000;
    if (check.verdict == Producers::Verdict::repeated) {
      appending->offset = check.offset;
      appending->repeated = true;
      co_return appending;
    }
    if (log_.reserve().level() != DiskReserve::Level::untouched) co_return refuse(LogError::storage_failed);
    const std::span batch(records.mutable_data(), records.size());
    if (stamp) {
      kafka::stamp_batch(batch, appending->append_time_ms);
    } else if (latest_ms != header.max_timestamp) {
      kafka::set_max_timestamp(batch, latest_ms);
    }
    kafka::place_batch(batch.data(), static_cast<int64_t>(next_offset_), static_cast<int32_t>(ready_in_.value));
    OneShot<raft::Host::Committed>& outcome = appending->outcome;
    const Status proposed = host_.propose(group_, records, outcome.sender());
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

/// The first copy of the batch may still be under way.
Task<Answer<void>> Partition::finish_repeated(Appending& appending, Instant deadline) {
  const raft::Term term = ready_in_;
  while (end() <= appending.offset) {
    if (!leads() || ready_in_ != term) co_return refuse(LogError::not_leader);
    if (executor_.now() >= deadline) co_return refuse(LogError::timed_out);
    co_await sleep_for(overload_pause);
  }
  if (appending.append_time_ms < 0) co_return Answer<void>();
  Fetched stored;
  if (!co_await fetch(appending.offset, 1, stored) || stored.batches.empty()) co_return Answer<void>();  // deleted
  appending.append_time_ms = measure(stored.batches.front()).timestamp_ms;
  co_return Answer<void>();
}

Task<Answer<void>> Partition::finish(Appending& appending, Instant deadline) {
  if (appending.repeated) co_return co_await finish_repeated(appending, deadline);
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
  Bytes command(1, cut_mark);
  ByteWriter(command).varint(offset);
  auto done = co_await with_deadline(deadline, host_.propose(group_, std::move(command)));
  if (!done) co_return refuse(LogError::timed_out);
  co_return Answer<void>();
}

Task<Result<raft::LogIndex>> Partition::propose_in(raft::Term term, Bytes command, Instant deadline) {
  while (leads_in(term)) {
    const auto done = co_await with_deadline(deadline, host_.propose(group_, command));
    if (done) co_return done->index;
    if (done.error().code == ErrorCode::closed) break;
    if (done.error().code != ErrorCode::overloaded || executor_.now() >= deadline) co_return fail(done.error());
    co_await sleep_for(overload_pause);
  }
  co_return fail(ErrorCode::not_leader, "the partition has another leader");
}

Task<Result<raft::LogIndex>> Partition::store_chunk(BytesView batches, raft::Term term, Instant deadline) {
  if (log_.reserve().level() != DiskReserve::Level::untouched) co_return fail(ErrorCode::no_space, "the disk is full");
  co_return co_await propose_in(term, Bytes(1, chunk_mark).append(batches), deadline);
}

Task<Status> Partition::switch_prefix(const CompactedPrefix& prefix, raft::Term term, Instant deadline) {
  Bytes command(1, prefix_mark);
  ByteWriter out(command);
  prefix.encode(out);
  // A new replica does not get the batches that the prefix replaces, and has to know them if they are sent again.
  producers_.encode(out);
  CO_TRY(std::ignore, co_await propose_in(term, std::move(command), deadline));
  co_return Status();
}

/// Files that were deleted by hand leave a log that looks whole. Only a leader that has applied everything can tell.
Task<void> Partition::check_first_record(Instant deadline) {
  const auto first_missing = [this] -> std::optional<uint64_t> {
    if (!compacted_.empty() && log_.first_index() > compacted_.chunks.front().index) return start_;
    return log_.first_record() > dirty_start() ? std::optional(dirty_start()) : std::nullopt;
  };
  if (!first_missing() || host_.stopped() || !co_await become_ready(deadline)) co_return;
  if (const auto from = first_missing())
    log_.report_damage(
        {ErrorCode::corrupt, fmt::format("the records from {} to {} are missing", *from, log_.first_record() - 1)});
}

Task<void> Partition::tidy(TopicSettings settings, Instant deadline) {
  log_.limit_segments(settings.segment_bytes, settings.segment_ms);
  // A restart or an error may have kept the files from being cut.
  if (start_ > log_.first_record()) log_.cut_before(start_);
  if (compacted_.first_needed > log_.first_index()) log_.cut_before(compacted_.first_needed);
  co_await check_first_record(deadline);
  if (!leads() || !settings.deletes || (settings.retention_ms < 0 && settings.retention_bytes < 0)) co_return;
  if (log_.first_record() > dirty_start()) co_return;  // a prefix is not applied yet, or files are missing
  SegmentedLog::Retention retention;
  if (settings.retention_ms >= 0) retention.oldest_ms = clock_.wall_now().us / 1000 - settings.retention_ms;
  if (settings.retention_bytes >= 0) retention.max_bytes = static_cast<uint64_t>(settings.retention_bytes);
  if (const auto end = co_await end_of_expired(retention); end && *end > start_) (void)co_await cut(*end, deadline);
}

/// The oldest records are those of the prefix, wherever its chunks lie in the files.
Task<Result<uint64_t>> Partition::end_of_expired(SegmentedLog::Retention retention) {
  const uint64_t generation = compacted_.generation();
  const uint64_t in_prefix = compacted_.end_of_expired(retention.oldest_ms, retention.max_bytes);
  if (!compacted_.empty()) {
    if (compacted_.latest_ms() >= retention.oldest_ms) retention.oldest_ms = INT64_MIN;
    // The files have the chunks, and may have a second copy of them.
    retention.max_bytes += std::min(2 * compacted_.bytes(), UINT64_MAX - retention.max_bytes);
  }
  CO_TRY(const uint64_t in_files, co_await log_.end_of_expired(retention));
  if (compacted_.generation() != generation) co_return start_;
  // Files that have lost their first entries to a compaction have not expired for that.
  co_return in_files > std::max(compacted_.end(), log_.first_record()) ? in_files : in_prefix;
}

// The state machine.

Status Partition::apply_command(BytesView command) {
  ByteReader in(command.substr(1));
  if (command.starts_with(cut_mark)) {
    latest_cut_ = std::max(latest_cut_, in.varint());
    start_ = std::max(start_, latest_cut_);
    if (start_ >= compacted_.end()) compacted_ = {};
    log_.cut_before(latest_cut_);
  } else if (command.starts_with(prefix_mark)) {
    CompactedPrefix prefix = CompactedPrefix::decode(in);
    if (in.failed() || prefix.empty()) return fail(ErrorCode::corrupt, "a compacted prefix is malformed");
    Producers earlier;
    TRY_STATUS(earlier.decode(in));
    producers_.add_earlier(earlier);
    apply_prefix(std::move(prefix));
  }
  return {};
}

void Partition::apply_prefix(CompactedPrefix prefix) {
  // Files that are taken without a snapshot begin at their first record, unless they have all of a prefix.
  if (log_.adopts()) {
    if (prefix.first_needed < log_.first_index()) return;
    start_ = std::max(prefix.start, latest_cut_);
  }
  if (prefix.end() <= start_) return;  // its records were deleted while it was made
  compacted_ = std::move(prefix);
  log_.cut_before(compacted_.first_needed);
}

Result<Bytes> Partition::apply(const raft::Entry& entry) {
  const uint64_t first = log_.applied_end();
  log_.applied(entry.index);
  if (log_.adopts() && compacted_.empty()) start_ = std::max(start_, log_.first_record());
  if (is_command(entry.bytes())) {
    TRY_STATUS(apply_command(entry.bytes()));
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

Bytes Partition::snapshot() const {
  Bytes bytes;
  ByteWriter out(bytes);
  const bool has_prefix = !compacted_.empty() && !defects_.has(defect::snapshot_without_prefix);
  out.u8(has_prefix ? compacted_snapshot_version : snapshot_version);
  out.varint(start_);
  producers_.encode(out);
  log_.encode_state(out);
  if (has_prefix) compacted_.encode(out);
  return bytes;
}

/// It needs no prefix: the entry that has made the present one is among those that follow.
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
  const uint8_t version = in.u8();
  if (version != snapshot_version && version != compacted_snapshot_version)
    return fail(ErrorCode::corrupt, "a partition's snapshot is of another version");
  start_ = in.varint();
  TRY_STATUS(producers_.decode(in));
  recent_of_all_.forget(this);
  recent_.clear();
  TRY_STATUS(log_.decode_state(in));
  compacted_ = version == compacted_snapshot_version ? CompactedPrefix::decode(in) : CompactedPrefix();
  return in.failed() ? fail(ErrorCode::corrupt, "a partition's compacted prefix is malformed") : Status();
}

// Reading.

Task<Answer<void>> Partition::fetch(uint64_t offset, uint64_t max_bytes, Fetched& into) {
  // A new leader may have to apply first what consumers got from the one before.
  if (offset > end() && !co_await with_timeout(catch_up_limit, host_.read_barrier(group_)))
    co_return refuse(LogError::not_leader);
  if (offset < start_ || offset > end()) co_return refuse(LogError::offset_out_of_range);
  if (offset < compacted_.end() || (offset < end() && (recent_.empty() || offset < recent_.front().first))) {
    const uint64_t generation = compacted_.generation();
    const Status stored = co_await fetch_stored(offset, max_bytes, into);
    if (stored) co_return Answer<void>();
    // A compaction has moved the record during the read.
    if (compacted_.generation() != generation) co_return co_await fetch(offset, max_bytes, into);
    if (stored.error().code == ErrorCode::not_found) co_await check_first_record(executor_.now() + catch_up_limit);
    co_return refuse(offset < start_ ? LogError::offset_out_of_range : LogError::storage_failed);
  }
  auto from = std::ranges::upper_bound(recent_, offset, {}, &Recent::end);
  for (uint64_t bytes = 0; from != recent_.end(); ++from) {
    bytes += from->batch.size();
    if (bytes > max_bytes && !into.batches.empty()) break;
    into.add(from->batch);
  }
  co_return Answer<void>();
}

Task<Status> Partition::fetch_stored(uint64_t offset, uint64_t max_bytes, Fetched& into) {
  if (offset < compacted_.end()) co_return co_await fetch_compacted(offset, max_bytes, into);
  CO_TRY(const auto stored, co_await log_.read(offset, max_bytes));
  for (const auto& batch : stored) into.add(batch.payload);
  co_return Status();
}

/// From one chunk.
Task<Status> Partition::fetch_compacted(uint64_t offset, uint64_t max_bytes, Fetched& into) {
  const raft::LogIndex index = compacted_.chunk_of(offset).index;
  CO_TRY(const Buffer chunk, co_await log_.read_entry(index));
  if (!chunk.view().starts_with(chunk_mark)) co_return fail(ErrorCode::corrupt, "entry {} is no chunk", index);
  uint64_t bytes = 0;
  for (BytesView rest = chunk.view().substr(1); !rest.empty();) {
    CO_TRY(const RecordBatch header, kafka::read_batch_header(rest));
    const BytesView batch = rest.substr(0, header.bytes);
    rest.remove_prefix(batch.size());
    if (static_cast<uint64_t>(header.next_offset()) <= offset) continue;
    if (bytes > 0 && bytes + batch.size() > max_bytes) break;
    bytes += batch.size();
    into.add(chunk.keep(batch));
  }
  co_return Status();
}

/// Reads on from an offset to the first record whose timestamp is at least `enough_ms`. Where there is none, returns
/// the latest of those whose timestamp is at least `least_ms`.
Task<Answer<Partition::Found>> Partition::search(uint64_t from, int64_t least_ms, int64_t enough_ms, Instant deadline) {
  Found best;
  // The first batch is the right one, unless the index of the files pointed to deleted records.
  for (uint64_t bytes = 1; std::max(from, start_) < end(); bytes = search_bytes) {
    if (bytes > 1 && executor_.now() >= deadline) co_return refuse(LogError::timed_out);
    co_await long_turn();  // a request may ask for many times
    Fetched fetched;
    from = std::max(from, start_);
    if (const auto got = co_await fetch(from, bytes, fetched); !got) co_return refuse(got.error());
    if (fetched.batches.empty()) break;
    for (BytesView batch : fetched.batches) {
      const auto header = kafka::read_batch_header(batch);
      if (!header) co_return refuse(LogError::storage_failed);
      const auto first = static_cast<int64_t>(std::exchange(from, static_cast<uint64_t>(header->next_offset())));
      if (header->max_timestamp < least_ms) continue;
      kafka::RecordScan scan(*header, batch);
      scan.look_for(enough_ms, first);
      const Status read = co_await walk(scan);
      auto place = scan.found() ? scan.found() : scan.latest();
      if (!read && !scan.found()) place = {first, header->max_timestamp};
      if (!place || place->timestamp < least_ms) continue;
      best = {place->offset, place->timestamp, epoch_of(static_cast<uint64_t>(place->offset))};
      if (best.timestamp >= enough_ms) co_return best;
      least_ms = best.timestamp + 1;
    }
  }
  co_return best;
}

Task<Answer<Partition::Found>> Partition::find_time(int64_t timestamp_ms, Instant deadline) {
  const auto stored = co_await log_.find_time(timestamp_ms);
  if (!stored) co_return refuse(LogError::storage_failed);
  if (const uint64_t from = compacted_.find_time(timestamp_ms, start_); from < compacted_.end())
    co_return co_await search(from, timestamp_ms, timestamp_ms, deadline);
  // The latest batches may not be in the files yet.
  const auto recent = std::ranges::find_if(
      recent_, [&](const Recent& batch) { return measure(batch.batch).timestamp_ms >= timestamp_ms; });
  if (!*stored && recent == recent_.end()) co_return Found{};
  co_return co_await search(*stored ? (*stored)->first_record : recent->first, timestamp_ms, timestamp_ms, deadline);
}

Task<Answer<Partition::Found>> Partition::find_latest_time(Instant deadline) {
  // Bisects with the files' index of times: no batch is later than `most`.
  int64_t latest = std::max<int64_t>(compacted_.latest_ms(), 0), most = INT64_MAX;
  for (const Recent& batch : recent_) latest = std::max(latest, measure(batch.batch).timestamp_ms);
  for (bool first = true; latest < most; first = false) {
    const int64_t tried = latest + 1 + (first ? 0 : (most - latest - 1) / 2);
    const auto stored = co_await log_.find_time(tried);
    if (!stored) co_return refuse(LogError::storage_failed);
    if (*stored)
      latest = (*stored)->timestamp_ms;
    else
      most = tried - 1;
  }
  const auto found = co_await find_time(latest, deadline);
  if (!found || found->offset >= 0) co_return found;
  co_return co_await search(start_, 0, INT64_MAX, deadline);  // that record is deleted
}

Task<Answer<std::vector<kafka::RecordScan::Sample>>> Partition::sample(uint64_t offset, size_t count) {
  std::vector<kafka::RecordScan::Sample> samples;
  while (samples.size() < count && offset < end()) {
    Fetched fetched;
    if (const auto got = co_await fetch(offset, search_bytes, fetched); !got) co_return refuse(got.error());
    if (fetched.batches.empty()) break;
    for (BytesView batch : fetched.batches) {
      const auto header = kafka::read_batch_header(batch);
      if (!header) co_return refuse(LogError::storage_failed);
      kafka::RecordScan scan(*header, batch);
      scan.sample(static_cast<int64_t>(offset), static_cast<int64_t>(count - samples.size()));
      if (!co_await walk(scan)) co_return refuse(LogError::corrupt_batch);
      samples.insert(samples.end(), scan.samples().begin(), scan.samples().end());
      if (samples.size() == count) break;
      offset = static_cast<uint64_t>(header->next_offset());
    }
  }
  co_return samples;
}

Task<bool> Partition::open_files() { co_return (co_await log_.read(UINT64_MAX, 0)).has_value(); }

int32_t Partition::epoch_of(uint64_t offset) const {
  int32_t epoch = -1;
  for (const raft::KeptLog::TermRun& run : log_.terms())
    if (run.first_record <= offset) epoch = static_cast<int32_t>(run.term.value);
  return epoch;
}

Partition::Found Partition::end_of_epoch(int32_t epoch) const {
  const auto& terms = log_.terms();
  const auto asked = static_cast<uint64_t>(epoch);
  if (epoch < 0 || terms.empty() || asked > terms.back().term.value) return {};
  const auto next = std::ranges::find_if(terms, [&](const auto& run) { return run.term.value > asked; });
  const uint64_t ended = next == terms.end() ? end() : std::min(next->first_record, end());
  if (next == terms.begin()) return {static_cast<int64_t>(std::max(ended, start_)), -1, epoch};
  return {static_cast<int64_t>(ended), -1, static_cast<int32_t>(std::prev(next)->term.value)};
}

}  // namespace asterism::messaging
