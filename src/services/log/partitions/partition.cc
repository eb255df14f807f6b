#include "services/log/partitions/partition.h"

#include <algorithm>

#include "engine/group/defects.h"
#include "engine/runtime/compute.h"
#include "engine/runtime/timeout.h"
#include "services/log/defects.h"
#include "services/log/partitions/partition_entries.h"

namespace asterism::log {

using kafka::RecordBatch;
using namespace partition_entry;

namespace {

/// The second ends with a compacted prefix. The third ends with transactions, and then a prefix if there is one.
constexpr uint8_t snapshot_version = 1, compacted_snapshot_version = 2, transactional_snapshot_version = 3;
/// Of a batch for a compacted topic, unless its max.message.bytes is more. A compaction holds whole records in memory.
constexpr size_t compacted_records_bytes_max = 32 << 20;
constexpr uint64_t compacted_segment_bytes_least = 4 << 20, segments_of_prefix = 16;
/// Of a batch's records, unpacked: the most that is compressed again on the core, and on another thread.
constexpr size_t recompressed_on_core_bytes_max = 32 << 10, recompressed_bytes_max = 32 << 20;
constexpr Duration overload_pause = 2ms, replicas_pause = 1ms;
/// How long a new leader answers a gap before a producer's first batch in its term with not_leader.
constexpr Duration handover_time = 10s;
/// How long records are unpacked before others have the core.
constexpr Duration longest_turn = 1ms;

}  // namespace

Partition::Partition(ShardId group, group::LocalGroups& groups, Executor& executor, const Clock& clock,
                     Compute& compute, RecentBatches& recent, LogFiles& files, SegmentedLog::Options options)
    : group_(group),
      groups_(groups),
      executor_(executor),
      clock_(clock),
      compute_(compute),
      recent_of_all_(recent),
      defects_(options.defects),
      log_(files, executor, std::move(options), measure),
      line_(defects_.has(defect::keep_abandoned_turn)) {}

Partition::~Partition() { recent_of_all_.forget(this); }

// Writing.

Task<Answer<void>> Partition::become_ready(Instant deadline) {
  if (!leads()) co_return refuse(LogError::not_leader);
  const group::Term term = groups_.term(group_);
  if (ready_in_ == term || groups_.stopped()) co_return Answer<void>();
  Status applied = co_await with_deadline(deadline, groups_.read_barrier(group_));
  if (!leads() || groups_.term(group_) != term) co_return refuse(LogError::not_leader);
  if (!applied) co_return refuse(LogError::timed_out);
  if (ready_in_ == term) co_return Answer<void>();  // another call was here, and batches may be under way since
  ready_in_ = term;
  ready_since_ = executor_.now();
  first_offset_of_term_ = next_offset_ = log_.next_record();
  under_way_.clear();
  if (defects_.has(defect::forget_producers)) producers_.clear();
  co_return Answer<void>();
}

Task<Answer<std::unique_ptr<Partition::Appending>>> Partition::append(Buffer records, TopicSettings settings,
                                                                      Instant deadline, Admission admission) {
  const Line::Turn turn(line_);
  while (!turn.has_come()) co_await turn.wait();
  auto header = kafka::read_batch_header(records);
  if (!header)
    co_return refuse(header.error().code == ErrorCode::unsupported ? LogError::unsupported_batch_format
                                                                   : LogError::corrupt_batch);
  if (header->bytes > settings.max_message_bytes) co_return refuse(LogError::batch_too_large);
  if (header->bytes != records.size() || !kafka::batch_is_whole(*header, records))
    co_return refuse(LogError::corrupt_batch);
  if (header->control || (header->transactional && header->producer_id < 0)) co_return refuse(LogError::invalid_record);
  const auto latest_ms = co_await check_records(*header, records, settings);
  if (!latest_ms) co_return refuse(latest_ms.error());
  if (settings.compression && *settings.compression != header->compression) {
    Result<Bytes> converted = co_await recompress(records, *settings.compression, settings.levels);
    if (!converted && converted.error().code == ErrorCode::overloaded) co_return refuse(LogError::timed_out);
    // A batch that is too large for the topic's codec stays in its producer's, in which it fits.
    if (converted && converted->size() <= settings.max_message_bytes) {
      records = std::move(*converted);
      header = kafka::read_batch_header(records);
    }
  }
  co_return co_await append_in_turn({.records = std::move(records),
                                     .header = *header,
                                     .latest_ms = *latest_ms,
                                     .stamp = settings.log_append_time,
                                     .admission = admission},
                                    deadline);
}

/// Errors: too_large, overloaded.
Task<Result<Bytes>> Partition::recompress(Buffer batch, kafka::Compression codec, kafka::CompressionLevels levels) {
  if (auto small = kafka::recompress_batch(batch, codec, levels, recompressed_on_core_bytes_max)) co_return small;
  co_return co_await run_computation(compute_, 1ms, [copy = Bytes(BytesView(batch)), codec, levels] {
    return kafka::recompress_batch(copy, codec, levels, recompressed_bytes_max);
  });
}

Task<Answer<std::unique_ptr<Partition::Appending>>> Partition::append_saved(Buffer batch, RecordBatch header,
                                                                            Instant deadline) {
  const Line::Turn turn(line_);
  while (!turn.has_come()) co_await turn.wait();
  co_return co_await append_in_turn({.records = std::move(batch), .header = header}, deadline);
}

bool Partition::needs_admission(const RecordBatch& batch) const {
  return batch.transactional &&
         !known_of(batch.producer_id).has_open_transaction(batch.producer_id, batch.producer_epoch);
}

Task<Answer<void>> Partition::end_transaction(kafka::Marker marker, Instant deadline) {
  Bytes batch = kafka::write_marker(marker, clock_.wall_now().us / 1000);
  const RecordBatch header = *kafka::read_batch_header(batch);
  Answer<std::unique_ptr<Appending>> appending;
  {
    const Line::Turn turn(line_);
    while (!turn.has_come()) co_await turn.wait();
    appending = co_await append_in_turn(
        {.records = std::move(batch), .header = header, .admission = {.number = marker.number}}, deadline);
  }
  if (!appending) co_return refuse(appending.error());
  const Answer<void> done = co_await finish(**appending, deadline);
  if (done && !marker.commits && aborted_.fills_page()) co_await store_aborted(deadline);
  co_return done;
}

/// After an error the next abort tries again. Replicas ignore a page that another one has overtaken.
Task<void> Partition::store_aborted(Instant deadline) {
  Bytes command(1, aborted_mark);
  ByteWriter out(command);
  const auto& open = producers_.open_transactions();
  aborted_.encode_page(open.empty() ? end() : open.begin()->first, out);
  (void)co_await propose_in(ready_in_, std::move(command), deadline);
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

static LogError error_of(Producers::Verdict verdict) {
  switch (verdict) {
    case Producers::Verdict::next:
    case Producers::Verdict::repeated:
      return LogError::none;
    case Producers::Verdict::out_of_order:
      return LogError::sequence_out_of_order;
    case Producers::Verdict::old_epoch:
      return LogError::stale_producer_epoch;
    case Producers::Verdict::not_admitted:
      return LogError::not_admitted;
    case Producers::Verdict::outside_transaction:
      break;
  }
  return LogError::invalid_transaction_state;
}

LogError Partition::check_room(const RecordBatch& header) const {
  if (header.control) return LogError::none;  // consumers wait for it, so it may take from the disk's reserve
  if (log_.reserve().level() != DiskReserve::Level::untouched) return LogError::storage_failed;
  const bool is_full = producers_.open_transactions().size() >= Producers::open_transactions_max;
  return is_full && needs_admission(header) ? LogError::transaction_limited : LogError::none;
}

Task<Answer<std::unique_ptr<Partition::Appending>>> Partition::append_in_turn(Incoming incoming, Instant deadline) {
  const RecordBatch& header = incoming.header;
  auto appending = std::make_unique<Appending>();
  bool still_leads = false;  // as a majority of the replicas said
  while (true) {
    if (auto ready = co_await become_ready(deadline); !ready) co_return refuse(ready.error());
    if (groups_.stopped() && !defects_.has(defect::lead_while_stopped)) co_return refuse(LogError::storage_failed);
    const uint64_t term = incoming.admission.term;
    if (term != 0 && term != ready_in_.value) co_return refuse(LogError::not_leader);
    const Producers::Check check = known_of(header.producer_id).check(header, incoming.admission);
    const LogError refusal = error_of(check.verdict);
    // The missing batch may have gone to the former leader. An error of sequence can end librdkafka before 2.3 then.
    if (refusal == LogError::sequence_out_of_order && executor_.now() < ready_since_ + handover_time &&
        !known_of(header.producer_id).has_written_from(header.producer_id, first_offset_of_term_))
      co_return refuse(LogError::not_leader);
    // A leader that was replaced and has not heard of it lacks what the next one took.
    if (refusal != LogError::none && !std::exchange(still_leads, true)) {
      if (!co_await with_deadline(deadline, groups_.read_barrier(group_))) co_return refuse(LogError::not_leader);
      continue;
    }
    if (refusal != LogError::none) co_return refuse(refusal);
    if (incoming.stamp) appending->append_time_ms = clock_.wall_now().us / 1000;
    if (check.verdict == Producers::Verdict::repeated) {
      appending->offset = check.offset;
      appending->repeated = true;
      co_return appending;
    }
    if (const LogError error = check_room(header); error != LogError::none) co_return refuse(error);
    const std::span batch(incoming.records.mutable_data(), incoming.records.size());
    if (incoming.stamp) {
      kafka::stamp_batch(batch, appending->append_time_ms);
    } else if (incoming.latest_ms != header.max_timestamp) {
      kafka::set_max_timestamp(batch, incoming.latest_ms);
    }
    kafka::place_batch(batch.data(), static_cast<int64_t>(next_offset_), static_cast<int32_t>(ready_in_.value));
    OneShot<group::Committed>& outcome = appending->outcome;
    const Status proposed = groups_.propose(group_, incoming.records, outcome.sender());
    if (proposed) break;
    if (proposed.error().code == ErrorCode::not_leader) co_return refuse(LogError::not_leader);
    if (proposed.error().code == ErrorCode::too_large) co_return refuse(LogError::batch_too_large);
    // Too much waits for the disks: the client is slowed down by waiting too.
    if (executor_.now() + overload_pause >= deadline) co_return refuse(LogError::timed_out);
    appending = std::make_unique<Appending>();
    co_await sleep_for(overload_pause);
  }
  appending->offset = next_offset_;
  note_under_way(incoming);
  co_return appending;
}

void Partition::note_under_way(const Incoming& incoming) {
  const RecordBatch& header = incoming.header;
  const uint64_t offset = next_offset_;
  next_offset_ += static_cast<uint64_t>(header.last_offset_delta) + 1;
  if (header.producer_id == kafka::no_producer) return;
  if (!under_way_.knows(header.producer_id)) under_way_.copy(header.producer_id, producers_);
  if (header.control)
    under_way_.add(*kafka::read_marker(incoming.records), offset);
  else
    under_way_.add(header, offset);
}

/// The first copy of the batch may still be under way.
Task<Answer<void>> Partition::finish_repeated(Appending& appending, Instant deadline) {
  const group::Term term = ready_in_;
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
  auto committed =
      co_await with_deadline(deadline, [](OneShot<group::Committed>& outcome) -> Task<Result<group::Committed>> {
        co_return co_await outcome.receive();
      }(appending.outcome));
  if (committed) co_return Answer<void>();
  co_return refuse(committed.error().code == ErrorCode::timeout ? LogError::timed_out : LogError::not_leader);
}

Task<Answer<void>> Partition::await_replicas(uint32_t count, Instant deadline) {
  const group::Term term = ready_in_;
  if (!leads_in(term)) co_return refuse(LogError::not_leader);
  const group::LogIndex wanted = groups_.stored_by(group_, 1);
  while (groups_.stored_by(group_, count) < wanted) {
    if (executor_.now() >= deadline) co_return refuse(LogError::timed_out);
    groups_.send_held_back(group_);
    co_await sleep_for(replicas_pause);
    if (!leads_in(term)) co_return refuse(LogError::not_leader);
  }
  co_return Answer<void>();
}

Task<Answer<void>> Partition::cut(uint64_t offset, Instant deadline) {
  if (auto ready = co_await become_ready(deadline); !ready) co_return refuse(ready.error());
  if (offset > end()) co_return refuse(LogError::offset_out_of_range);
  if (offset <= start_) co_return Answer<void>();
  Bytes command(1, cut_mark);
  ByteWriter(command).varint(offset);
  auto done = co_await with_deadline(deadline, groups_.propose(group_, std::move(command)));
  if (!done) co_return refuse(LogError::timed_out);
  co_return Answer<void>();
}

Task<Result<group::LogIndex>> Partition::propose_in(group::Term term, Bytes command, Instant deadline) {
  while (leads_in(term)) {
    const auto done = co_await with_deadline(deadline, groups_.propose(group_, command));
    if (done) co_return done->index;
    if (done.error().code == ErrorCode::closed) break;
    if (done.error().code != ErrorCode::overloaded || executor_.now() >= deadline) co_return fail(done.error());
    co_await sleep_for(overload_pause);
  }
  co_return fail(ErrorCode::not_leader, "the partition has another leader");
}

Task<Result<group::LogIndex>> Partition::store_chunk(BytesView batches, group::Term term, Instant deadline) {
  if (log_.reserve().level() != DiskReserve::Level::untouched) co_return fail(ErrorCode::no_space, "the disk is full");
  co_return co_await propose_in(term, Bytes(1, chunk_mark).append(batches), deadline);
}

Task<Status> Partition::switch_prefix(const CompactedPrefix& prefix, group::Term term, Instant deadline) {
  Bytes command(1, prefix_mark);
  ByteWriter out(command);
  prefix.encode(out);
  // A new replica does not get the batches that the prefix replaces, and has to know them if they are sent again.
  producers_.encode(out);
  if (producers_.has_transactions()) producers_.encode_transactions(out);
  CO_TRY(std::ignore, co_await propose_in(term, std::move(command), deadline));
  co_return Status();
}

/// Files that were deleted by hand leave a log that looks whole. Only a leader that has applied everything can tell.
Task<void> Partition::check_first_record(Instant deadline) {
  const auto first_missing = [this] -> std::optional<uint64_t> {
    if (log_.first_index() > compacted_.first_index(start_)) return start_;
    return log_.first_record() > dirty_start() ? std::optional(dirty_start()) : std::nullopt;
  };
  if (!first_missing() || groups_.stopped() || !co_await become_ready(deadline)) co_return;
  if (const auto from = first_missing())
    log_.report_damage(
        {ErrorCode::corrupt, fmt::format("the records from {} to {} are missing", *from, log_.first_record() - 1)});
}

/// Files are deleted whole, so those of a compacted topic must be small beside its live records.
uint64_t Partition::segment_bytes(const TopicSettings& settings) const {
  if (!settings.compacts) return settings.segment_bytes;
  return std::min<uint64_t>(settings.segment_bytes,
                            std::max(compacted_segment_bytes_least, compacted_.bytes() / segments_of_prefix));
}

void Partition::limit_segments(const TopicSettings& settings) {
  segment_settings_ = settings;
  log_.limit_segments(static_cast<uint32_t>(segment_bytes(settings)), settings.segment_ms);
}

Task<uint64_t> Partition::tidy(TopicSettings settings, Instant deadline) {
  limit_segments(settings);
  // A restart or an error may have kept the files from being cut.
  if (compacted_.empty() && start_ > log_.first_record()) log_.cut_before(start_);
  if (compacted_.first_needed > log_.first_index()) log_.cut_before(compacted_.first_needed);
  co_await check_first_record(deadline);
  if (!leads() || !settings.deletes || (settings.retention_ms < 0 && settings.retention_bytes < 0)) co_return 0;
  if (log_.first_record() > dirty_start()) co_return 0;  // a prefix is not applied yet, or files are missing
  SegmentedLog::Retention retention;
  if (settings.retention_ms >= 0 && clock_.is_trusted())
    retention.oldest_ms = clock_.wall_now().us / 1000 - settings.retention_ms;
  if (settings.retention_bytes >= 0) retention.max_bytes = static_cast<uint64_t>(settings.retention_bytes);
  const Result<uint64_t> end = co_await end_of_expired(retention);
  if (!end || *end <= start_) co_return 0;
  const uint64_t expired = *end - start_;
  const Answer<void> done = co_await cut(*end, deadline);
  co_return done ? expired : 0;
}

/// The oldest records are those of the prefix, wherever its chunks lie in the files.
Task<Result<uint64_t>> Partition::end_of_expired(SegmentedLog::Retention retention) {
  const uint64_t generation = generation_;
  const uint64_t in_prefix = compacted_.end_of_expired(retention.oldest_ms, retention.max_bytes);
  if (!compacted_.empty()) {
    if (compacted_.latest_ms() >= retention.oldest_ms) retention.oldest_ms = INT64_MIN;
    // The files have the chunks, and may have a second copy of them.
    retention.max_bytes += std::min(2 * compacted_.bytes(), UINT64_MAX - retention.max_bytes);
  }
  CO_TRY(const uint64_t in_files, co_await log_.end_of_expired(retention));
  if (generation_ != generation) co_return start_;
  // Files that have lost their first entries to a compaction have not expired for that.
  co_return in_files > std::max(compacted_.end(), log_.first_record()) ? in_files : in_prefix;
}

// The state machine.

Status Partition::apply_command(group::LogIndex index, BytesView command) {
  ByteReader in(command.substr(1));
  if (command.starts_with(cut_mark)) {
    latest_cut_ = std::max(latest_cut_, in.varint());
    start_ = std::max(start_, latest_cut_);
    if (start_ >= compacted_.end()) set_prefix({});
    // A prefix says itself which entries it needs.
    if (compacted_.empty()) log_.cut_before(latest_cut_);
  } else if (command.starts_with(prefix_mark)) {
    CompactedPrefix prefix = CompactedPrefix::decode(in);
    if (in.failed() || prefix.empty()) return fail(ErrorCode::corrupt, "a compacted prefix is malformed");
    Producers earlier;
    TRY_STATUS(earlier.decode(in));
    if (!in.at_end()) TRY_STATUS(earlier.decode_transactions(in));
    producers_.add_earlier(earlier);
    apply_prefix(std::move(prefix));
  } else if (command.starts_with(aborted_mark)) {
    TRY_STATUS(aborted_.add_page(index, in.rest()));
  }
  aborted_.forget_before(dirty_start());
  return {};
}

Status Partition::apply_marker(BytesView batch, uint64_t offset) {
  TRY(const kafka::Marker marker, kafka::read_marker(batch));
  const std::optional<uint64_t> first = producers_.add(marker, offset);
  if (first && !marker.commits) aborted_.add(marker.producer, *first, offset);
  return {};
}

void Partition::set_prefix(CompactedPrefix prefix) {
  compacted_ = std::move(prefix);
  generation_ = compacted_.generation();
}

void Partition::apply_prefix(CompactedPrefix prefix) {
  // Files that are taken without a snapshot begin at their first record, unless they have all of a prefix.
  if (log_.adopts()) {
    if (prefix.first_needed < log_.first_index()) return;
    start_ = std::max(prefix.start, latest_cut_);
  }
  if (prefix.end() <= start_) return;  // its records were deleted while it was made
  set_prefix(std::move(prefix));
  log_.cut_before(compacted_.first_needed);
  if (segment_settings_.compacts) limit_segments(segment_settings_);
}

Result<Bytes> Partition::apply(const group::Entry& entry) {
  const uint64_t first = log_.applied_end();
  log_.applied(entry.index);
  if (log_.adopts() && compacted_.empty()) start_ = std::max(start_, log_.first_record());
  if (is_command(entry.bytes())) {
    TRY_STATUS(apply_command(entry.index, entry.bytes()));
    return Bytes{};
  }
  const auto batch = kafka::read_batch_header(entry.bytes());
  if (!batch) return fail(batch.error());
  if (batch->control)
    TRY_STATUS(apply_marker(entry.bytes(), first));
  else
    producers_.add(*batch, first);
  under_way_.forget(batch->producer_id, first);
  remember(entry, first, end());
  wake_watchers();
  return Bytes{};
}

void Partition::wake_watchers() const {
  for (Watcher* watcher : watchers_) watcher->written();
}

void Partition::remember(const group::Entry& entry, uint64_t first, uint64_t end) {
  recent_.push_back({first, end, entry.payload});
  recent_of_all_.add(this, entry.bytes().size(), [this] { recent_.pop_front(); });
}

Bytes Partition::snapshot() const {
  Bytes bytes;
  ByteWriter out(bytes);
  const bool has_prefix = !compacted_.empty() && !defects_.has(defect::snapshot_without_prefix);
  const bool has_transactions =
      (producers_.has_transactions() || !aborted_.empty()) && !defects_.has(defect::snapshot_without_transactions);
  // The version says which of the optional parts follow.
  const uint8_t plain_version = has_prefix ? compacted_snapshot_version : snapshot_version;
  out.u8(has_transactions ? transactional_snapshot_version : plain_version);
  out.varint(start_);
  producers_.encode(out);
  log_.encode_state(out);
  if (has_transactions) {
    producers_.encode_transactions(out);
    aborted_.encode(out);
  }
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
  if (version < snapshot_version || version > transactional_snapshot_version)
    return fail(ErrorCode::corrupt, "a partition's snapshot is of another version");
  start_ = in.varint();
  TRY_STATUS(producers_.decode(in));
  recent_of_all_.forget(this);
  recent_.clear();
  TRY_STATUS(log_.decode_state(in));
  aborted_ = {};
  if (version == transactional_snapshot_version) {
    TRY_STATUS(producers_.decode_transactions(in));
    TRY_STATUS(aborted_.decode(in));
  }
  const bool has_prefix = version == compacted_snapshot_version || (version != snapshot_version && !in.at_end());
  set_prefix(has_prefix ? CompactedPrefix::decode(in) : CompactedPrefix());
  return in.failed() ? fail(ErrorCode::corrupt, "a partition's compacted prefix is malformed") : Status();
}

}  // namespace asterism::log
