#include "services/log/compaction/pass.h"

#include <algorithm>

#include "services/log/defects.h"

namespace asterism::log {

constexpr uint64_t pass_read_bytes = 1 << 20;
constexpr uint64_t chunk_bytes_max = 512 << 10, chunks_of_segment = 4;
constexpr uint64_t packed_batch_bytes_max = 64 << 10;
/// A step takes so many dirty bytes at least, or one file of them.
constexpr uint64_t step_bytes_least = 8 << 20;
constexpr Duration pass_turn = 1ms, chunk_limit = 30s;

CompactionPass::CompactionPass(Partition& partition, Executor& executor, Options options)
    : partition_(partition),
      log_(*partition.kept_log()),
      executor_(executor),
      options_(std::move(options)),
      term_(partition.ready_term()),
      generation_(partition.compacted().generation()),
      dirty_start_(partition.dirty_start()),
      expired_tombstones_end_(
          partition.compacted().end_of_expired_tombstones(options_.now_ms, options_.settings.tombstone_retention_ms)),
      chunk_bytes_(std::min(chunk_bytes_max, options_.settings.segment_bytes / chunks_of_segment)),
      turn_began_(executor.now()),
      storing_(executor) {
  made_.start = partition.start();
  for (const CompactedPrefix::Tombstones& each : partition.compacted().tombstones)
    if (each.end > expired_tombstones_end_) made_.tombstones.push_back(each);
}

Task<Result<std::optional<CompactedPrefix>>> CompactionPass::step() {
  if (made_.empty())
    CO_TRY_STATUS(co_await plan());
  else
    generation_ = made_.generation();
  if (step_ends_.empty()) co_return std::nullopt;
  CO_TRY_STATUS(co_await copy(step_ends_.back()));
  step_ends_.pop_back();
  if (std::exchange(has_new_tombstones_, false))
    made_.note_tombstones(options_.now_ms, options_.settings.tombstone_retention_ms);
  CO_TRY(made_.first_needed, co_await find_first_needed());
  CO_TRY_STATUS(check_unchanged());
  co_return made_;
}

/// Leaves no steps if no compaction is due.
Task<Status> CompactionPass::plan() {
  // The files still have what the last compaction has replaced, which would count as dirty.
  if (log_.first_index() < partition_.compacted().first_needed) co_return Status();
  const bool has_expired_tombstones = expired_tombstones_end_ > made_.start;
  CO_TRY(const uint64_t limit, co_await find_due_end());
  if (limit == dirty_start_ && !has_expired_tombstones) co_return Status();
  CO_TRY(const uint64_t end, co_await note_keys(limit));
  if (end == dirty_start_ && !has_expired_tombstones) co_return Status();

  const uint64_t offsets = end - dirty_start_;
  const uint64_t step_bytes = std::min<uint64_t>(step_bytes_least, options_.settings.segment_bytes);
  const uint64_t steps =
      std::clamp<uint64_t>(std::min(read_bytes_ / step_bytes, offsets), 1, CompactedPrefix::steps_max);
  for (uint64_t later = 0; later < steps; ++later) step_ends_.push_back(end - later * (offsets / steps));
  packer_.emplace(made_.start, std::min(packed_batch_bytes_max, chunk_bytes_));
  co_return Status();
}

/// Behind the records that the settings want compacted now.
Task<Result<uint64_t>> CompactionPass::find_due_end() {
  const TopicSettings& settings = options_.settings;
  // A record of an open transaction must neither replace another nor be taken for committed.
  uint64_t old_end =
      options_.defects.has(defect::compact_past_stable_offset) ? partition_.end() : partition_.stable_end();
  if (old_end > dirty_start_ && settings.min_compaction_lag_ms > 0) {
    CO_TRY(const auto young, co_await log_.find_time(options_.now_ms - settings.min_compaction_lag_ms + 1));
    if (young) old_end = std::min(old_end, young->first_record);
  }
  if (old_end <= dirty_start_) co_return dirty_start_;

  if (settings.max_compaction_lag_ms < options_.now_ms) {
    CO_TRY(const auto oldest, co_await log_.read(dirty_start_, 1));
    if (!oldest.empty() && oldest.front().timestamp_ms < options_.now_ms - settings.max_compaction_lag_ms)
      co_return old_end;
  }
  // As in Kafka, the segment that is being written stays as it is.
  CO_TRY(const group::KeptLog::SegmentStart last, co_await log_.segment_start(old_end));
  const CompactedPrefix& prefix = partition_.compacted();
  if (last.record <= dirty_start_) co_return dirty_start_;
  const uint64_t written_bytes = last.bytes_before - std::min(last.bytes_before, prefix.bytes_before(last.index));
  const uint64_t written_offsets = last.record - dirty_start_;
  // At most as many again, which bounds how often the compacted records are copied.
  const uint64_t offsets = written_offsets + std::min(options_.expected_offsets, written_offsets);
  const double record_bytes = static_cast<double>(written_bytes) / static_cast<double>(written_offsets);
  const double dirty = record_bytes * static_cast<double>(offsets);
  const bool is_due = dirty >= settings.dirty_ratio * (dirty + static_cast<double>(prefix.bytes()));
  co_return is_due ? last.record : dirty_start_;
}

/// Returns the offset behind the records whose keys it has noted.
Task<Result<uint64_t>> CompactionPass::note_keys(uint64_t limit) {
  const int64_t lag_ms = options_.settings.min_compaction_lag_ms;
  keys_.emplace(dirty_start_, limit - dirty_start_, options_.key_table_bytes, options_.seed);
  uint64_t records = 0, without_key = 0;
  const auto note = [&](const kafka::RecordBatch& header, const kafka::RecordView& record) {
    if (lag_ms > 0 && header.max_timestamp > options_.now_ms - lag_ms) return false;
    ++records;
    if (!record.key) ++without_key;
    return !record.key || keys_->add(*record.key, record.offset);
  };
  CO_TRY(const uint64_t end, co_await walk(dirty_start_, limit, note));

  // A copy that fills the disk would stop the producers, and free nothing.
  const uint64_t record_bytes = read_bytes_ / std::max<uint64_t>(records, 1);
  const uint64_t needed = partition_.compacted().bytes() + record_bytes * (keys_->keys() + without_key);
  if (needed > log_.reserve().spare_bytes())
    co_return fail(ErrorCode::no_space, "the disk has no room for a copy of up to {} bytes", needed);
  co_return end;
}

Task<Status> CompactionPass::copy(uint64_t end) {
  const auto pack = [this](const kafka::RecordBatch& header, const kafka::RecordView& record) {
    if (stays(record)) packer_->add(header, record);
    return true;
  };
  CO_TRY(std::ignore, co_await walk(std::max(made_.start, made_.end()), end, pack));
  // A consumer that waits for its position to reach the partition's end needs the last marker.
  if (last_marker_end_ == end)
    packer_->finish_with(last_marker_, end);
  else
    packer_->finish(end);
  CO_TRY_STATUS(co_await store_chunk());
  co_await storing_.join();
  co_return stored_;
}

bool CompactionPass::stays(const kafka::RecordView& record) {
  if (!record.key) return true;  // it was written before the topic became a compacted one
  if (keys_->is_replaced(*record.key, record.offset)) return false;
  if (record.has_value) return true;
  if (options_.defects.has(defect::drop_tombstones_at_once)) return false;
  // A consumer's position reaches the partition's end only through a record.
  if (record.offset < expired_tombstones_end_) return record.offset + 1 == partition_.end();
  // One that stayed for that reason is in no list any more, and begins its retention again.
  has_new_tombstones_ |= made_.tombstones.empty() || record.offset >= made_.tombstones.back().end;
  return true;
}

/// Returns the offset at which it has ended.
Task<Result<uint64_t>> CompactionPass::walk(uint64_t from, uint64_t to, Visit visit) {
  has_stopped_ = false;
  while (from < to && !has_stopped_) {
    const auto read = co_await partition_.fetch_committed(from, pass_read_bytes, Partition::AtOpen::skip);
    CO_TRY_STATUS(check_unchanged());
    if (!read || read->batches.empty()) co_return fail(ErrorCode::unavailable, "offset {} cannot be read", from);
    for (const BytesView batch : read->batches) {
      if (from == to || has_stopped_) break;
      CO_TRY(from, co_await walk_batch(batch, from, to, visit));
    }
  }
  co_return from;
}

Task<Result<uint64_t>> CompactionPass::walk_batch(BytesView batch, uint64_t from, uint64_t to, const Visit& visit) {
  CO_TRY(const kafka::RecordBatch header, kafka::read_batch_header(batch));
  read_bytes_ += batch.size();
  const auto batch_end = static_cast<uint64_t>(header.next_offset());
  if (batch_end <= from) co_return fail(ErrorCode::corrupt, "the batch with offset {} ends at {}", from, batch_end);
  if (header.control) {
    last_marker_ = batch;
    co_return last_marker_end_ = batch_end;
  }
  kafka::RecordReader reader(header, batch);
  while (true) {
    CO_TRY(const std::optional<kafka::RecordView> record, reader.next());
    if (!record || record->offset >= std::min(to, batch_end)) co_return std::min(to, batch_end);
    if (record->offset < from) continue;
    has_stopped_ = !visit(header, *record);
    if (has_stopped_) co_return record->offset;
    from = record->offset + 1;
    if (packer_ && packer_->bytes() >= chunk_bytes_) CO_TRY_STATUS(co_await store_chunk());
    if (executor_.now() < turn_began_ + pass_turn) continue;
    co_await long_turn();
    turn_began_ = executor_.now();
  }
}

Task<Status> CompactionPass::store_chunk() {
  co_await storing_.join();
  CO_TRY_STATUS(stored_);
  CO_TRY_STATUS(check_unchanged());
  storing_.spawn(append_chunk(packer_->take()));
  co_await yield_now();
  co_return Status();
}

Task<void> CompactionPass::append_chunk(kafka::BatchPacker::Packed packed) {
  const auto index = co_await partition_.store_chunk(packed.batches, term_, executor_.now() + chunk_limit);
  if (!index) {
    stored_ = fail(index.error());
    co_return;
  }
  made_.chunks.push_back(
      {.index = *index, .end = packed.end, .latest_ms = packed.latest_ms, .bytes = packed.batches.size()});
}

/// The first chunk, or the first batch that stays dirty if that is earlier.
Task<Result<group::LogIndex>> CompactionPass::find_first_needed() {
  const group::LogIndex first_chunk = made_.chunks.front().index;
  if (options_.defects.has(defect::cut_dirty_records)) co_return first_chunk;
  CO_TRY(const auto dirty, co_await log_.read(made_.end(), 1));
  if (!dirty.empty()) co_return std::min(first_chunk, dirty.front().index);
  co_return first_chunk;
}

Status CompactionPass::check_unchanged() const {
  if (partition_.leads_in(term_) && partition_.compacted().generation() == generation_) return {};
  return fail(ErrorCode::not_leader, "the partition has another leader, or its compacted records were deleted");
}

}  // namespace asterism::log
