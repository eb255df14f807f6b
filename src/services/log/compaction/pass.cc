#include "services/log/compaction/pass.h"

#include <algorithm>

#include "services/log/defects.h"

namespace asterism::log {

constexpr uint64_t pass_read_bytes = 1 << 20;
constexpr uint64_t chunk_bytes_max = 512 << 10, chunks_of_segment = 4;
constexpr uint64_t packed_batch_bytes_max = 64 << 10;
/// A step takes so many dirty bytes at least, or one file of them.
constexpr uint64_t step_bytes_least = 8 << 20;
/// Into so many parts it divides the dirty records, and likewise the old chunks; the second on a nearly full disk.
constexpr uint64_t usual_parts = 8, parts_max = 256;
constexpr Duration pass_turn = 1ms, chunk_limit = 30s, cut_patience = 2s, cut_poll = 2ms;

CompactionPass::CompactionPass(Partition& partition, Executor& executor, Options options)
    : partition_(partition),
      log_(*partition.kept_log()),
      executor_(executor),
      options_(std::move(options)),
      term_(partition.ready_term()),
      old_generation_(partition.generation()),
      generation_(old_generation_),
      dirty_start_(partition.dirty_start()),
      keys_start_(std::max(partition.start(), partition.compacted().clean_end())),
      expired_tombstones_end_(
          partition.compacted().end_of_expired_tombstones(options_.now_ms, options_.settings.tombstone_retention_ms)),
      chunk_bytes_(std::min(chunk_bytes_max, options_.settings.segment_bytes / chunks_of_segment)),
      turn_began_(executor.now()),
      storing_(executor) {
  for (const CompactedPrefix::Tombstones& each : partition.compacted().tombstones)
    if (each.end > expired_tombstones_end_) kept_tombstones_.push_back(each);
  made_.start = partition.start();
}

Task<Result<std::optional<CompactedPrefix>>> CompactionPass::step() {
  const bool is_first = !is_due_;
  if (is_first)
    CO_TRY_STATUS(co_await plan());
  else
    generation_ = made_.generation();
  const std::vector<CompactedPrefix::Chunk> old = old_chunks();
  if (!is_due_ || (step_ends_.empty() && old.empty())) co_return std::nullopt;
  if (!is_first) CO_TRY_STATUS(co_await wait_for_room());

  const uint64_t from = std::max(made_.start, made_.end());
  CO_TRY(const group::LogIndex first_dirty, co_await index_of(from));
  uint64_t end = from;
  // The first step moves the prefix's end in any case. That tells a backup that later records replace earlier ones.
  if (!step_ends_.empty() && (is_first || old.empty() || old.front().index > first_dirty)) {
    end = step_ends_.back();
    step_ends_.pop_back();
  }
  CO_TRY(const group::LogIndex next_dirty, co_await index_of(end));
  const group::LogIndex before = step_ends_.empty() ? group::LogIndex{UINT64_MAX} : next_dirty;
  CO_TRY_STATUS(co_await copy_chosen(choose_chunks(before, end > from), end));
  note_progress();
  // Producers may have written meanwhile.
  CO_TRY(const group::LogIndex first_left, co_await index_of(end));
  made_.first_needed = made_.first_index(made_.start);
  if (!options_.defects.has(defect::cut_dirty_records)) made_.first_needed = std::min(made_.first_needed, first_left);
  CO_TRY_STATUS(check_unchanged());
  co_return made_;
}

/// A tombstone's retention begins, and ends, only when no old chunk is left that could have its key.
void CompactionPass::note_progress() {
  const bool has_old_chunks = made_.first_index(made_.start).value <= old_generation_;
  const uint64_t clean_end = has_old_chunks ? keys_start_ : keys_end_;
  made_.unclean_from = clean_end < made_.end() ? std::optional(clean_end) : std::nullopt;
  if (has_old_chunks) return;
  made_.tombstones = kept_tombstones_;
  if (std::exchange(has_new_tombstones_, false))
    made_.note_tombstones(options_.now_ms, options_.settings.tombstone_retention_ms);
  kept_tombstones_ = made_.tombstones;
}

Task<Status> CompactionPass::plan() {
  // The files still have what the last compaction has replaced, which would count as dirty.
  if (log_.first_index() < partition_.compacted().first_needed) co_return Status();
  const bool has_expired_tombstones = expired_tombstones_end_ > made_.start;
  CO_TRY(const uint64_t limit, co_await find_due_end());
  if (limit == keys_start_ && !has_expired_tombstones) co_return Status();
  CO_TRY(const uint64_t surviving_bytes, co_await note_keys(limit));
  if (keys_end_ == keys_start_ && !has_expired_tombstones) co_return Status();
  CO_TRY_STATUS(check_unchanged());
  made_.tombstones = partition_.compacted().tombstones;
  for (const CompactedPrefix::Chunk& chunk : partition_.compacted().chunks)
    if (chunk.end > made_.start) made_.chunks.push_back(chunk);
  CO_TRY_STATUS(co_await plan_steps(surviving_bytes));
  is_due_ = true;
  co_return Status();
}

Task<Status> CompactionPass::plan_steps(uint64_t surviving_bytes) {
  const uint64_t end = std::max(keys_end_, dirty_start_), offsets = end - dirty_start_;
  const uint64_t least_bytes = std::min<uint64_t>(step_bytes_least, options_.settings.segment_bytes);
  uint64_t parts = std::min(read_bytes_ / least_bytes, usual_parts);
  step_chunk_bytes_ = std::max(least_bytes, made_.bytes() / usual_parts);

  // A copy that fills the disk would stop the producers, and free nothing.
  const uint64_t copy_bytes = made_.bytes() + surviving_bytes, spare_bytes = log_.reserve().spare_bytes();
  if (copy_bytes > spare_bytes) {
    // Chunks behind a record that stays dirty are not freed, and files only whole.
    CO_TRY(const group::LogIndex first_left, co_await index_of(end));
    const uint64_t stuck_bytes =
        made_.bytes() - made_.bytes_before(first_left) + partition_.segment_bytes(options_.settings);
    // A step has a part of both kinds, and leaves as much to the producers.
    constexpr uint64_t parts_of_room = 4;
    const uint64_t needed = stuck_bytes + parts_of_room * std::max(chunk_bytes_, copy_bytes / parts_max);
    if (needed > spare_bytes)
      co_return fail(ErrorCode::no_space, "the disk has no room for a copy of up to {} bytes",
                     std::min(needed, copy_bytes));
    const uint64_t part_bytes = (spare_bytes - stuck_bytes) / parts_of_room;
    step_chunk_bytes_ = std::min(step_chunk_bytes_, part_bytes);
    step_room_bytes_ = 2 * part_bytes;
    parts = std::max(parts, 1 + surviving_bytes / part_bytes);
  }
  parts = std::min(std::max<uint64_t>(parts, 1), offsets);
  for (uint64_t left = parts; left > 0; --left) step_ends_.push_back(dirty_start_ + offsets * left / parts);
  co_return Status();
}

Task<Status> CompactionPass::wait_for_room() {
  const Instant until = executor_.now() + cut_patience;
  while (log_.first_index() < made_.first_needed && executor_.now() < until) co_await sleep_for(cut_poll);
  if (log_.reserve().spare_bytes() >= step_room_bytes_) co_return Status();
  co_return fail(ErrorCode::no_space, "the disk has no room for a step of up to {} bytes", step_room_bytes_);
}

/// Of the entry with a record that no prefix has replaced; one behind all if the record is not written yet.
Task<Result<group::LogIndex>> CompactionPass::index_of(uint64_t offset) {
  const auto found = co_await log_.read(offset, 1);
  CO_TRY_STATUS(check_unchanged());
  if (!found) co_return fail(found.error());
  co_return found->empty() ? group::LogIndex{UINT64_MAX} : found->front().index;
}

/// Those that this pass has still to copy, in the order of the files.
std::vector<CompactedPrefix::Chunk> CompactionPass::old_chunks() const {
  std::vector<CompactedPrefix::Chunk> old = made_.chunks;
  std::erase_if(old, [&](const CompactedPrefix::Chunk& chunk) { return chunk.index.value > old_generation_; });
  std::ranges::sort(old, {}, &CompactedPrefix::Chunk::index);
  return old;
}

/// For each chunk whether the step copies it: the earliest old ones, and small ones beside what is copied.
std::vector<bool> CompactionPass::choose_chunks(group::LogIndex before, bool copies_dirty) const {
  const bool takes_all = made_.bytes_before(group::LogIndex{old_generation_ + 1}) <= step_chunk_bytes_;
  group::LogIndex last;
  uint64_t bytes = 0;
  for (const CompactedPrefix::Chunk& chunk : old_chunks()) {
    if (!takes_all && (chunk.index > before || bytes >= step_chunk_bytes_)) break;
    last = chunk.index;
    bytes += chunk.bytes;
  }
  std::vector<bool> chosen;
  for (const CompactedPrefix::Chunk& chunk : made_.chunks) chosen.push_back(chunk.index <= last);
  // Each run of chunks ends with a small one, and their number would grow for ever.
  const std::vector<bool> due = chosen;
  for (size_t i = 0; i < due.size(); ++i) {
    const bool has_due_neighbour = (i > 0 && due[i - 1]) || (i + 1 < due.size() ? due[i + 1] : copies_dirty);
    if (has_due_neighbour && made_.chunks[i].bytes < chunk_bytes_ / 2) chosen[i] = true;
  }
  return chosen;
}

/// And the dirty records before `end`. Neighbours are packed together.
Task<Status> CompactionPass::copy_chosen(std::vector<bool> chosen, uint64_t end) {
  const std::vector<CompactedPrefix::Chunk> chunks = std::exchange(made_.chunks, {});
  uint64_t copied_end = made_.start, chunk_start = made_.start;
  for (size_t i = 0; i < chunks.size(); chunk_start = chunks[i++].end) {
    if (chosen[i]) continue;
    if (copied_end < chunk_start) CO_TRY_STATUS(co_await copy(copied_end, chunk_start));
    made_.chunks.push_back(chunks[i]);
    copied_end = chunks[i].end;
  }
  if (copied_end < end) CO_TRY_STATUS(co_await copy(copied_end, end));
  co_await storing_.join();
  co_return stored_;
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
  // Waiting for that share could take the room that the compaction needs.
  const bool is_pressed =
      log_.reserve().spare_bytes() < prefix.bytes() / 2 && written_bytes >= prefix.bytes() / usual_parts;
  const bool is_due = is_pressed || dirty >= settings.dirty_ratio * (dirty + static_cast<double>(prefix.bytes()));
  co_return is_due ? last.record : dirty_start_;
}

/// Sets keys_end_. Returns about how many bytes of those records stay.
Task<Result<uint64_t>> CompactionPass::note_keys(uint64_t limit) {
  const int64_t lag_ms = options_.settings.min_compaction_lag_ms;
  keys_.emplace(keys_start_, limit - keys_start_, options_.key_table_bytes, options_.seed);
  uint64_t records = 0, without_key = 0;
  const auto note = [&](const kafka::RecordBatch& header, const kafka::RecordView& record) {
    if (lag_ms > 0 && header.max_timestamp > options_.now_ms - lag_ms) return false;
    ++records;
    if (!record.key) ++without_key;
    return !record.key || keys_->add(*record.key, record.offset);
  };
  CO_TRY(keys_end_, co_await walk(keys_start_, limit, note));
  co_return read_bytes_ / std::max<uint64_t>(records, 1) * (keys_->keys() + without_key);
}

Task<Status> CompactionPass::copy(uint64_t from, uint64_t end) {
  packer_.emplace(from, std::min(packed_batch_bytes_max, chunk_bytes_));
  const auto pack = [this](const kafka::RecordBatch& header, const kafka::RecordView& record) {
    if (stays(record)) packer_->add(header, record);
    return true;
  };
  CO_TRY(std::ignore, co_await walk(from, end, pack));
  // A consumer that waits for its position to reach the partition's end needs the last marker.
  if (last_marker_end_ == end)
    packer_->finish_with(last_marker_, end);
  else
    packer_->finish(end);
  co_return co_await store_chunk();
}

bool CompactionPass::stays(const kafka::RecordView& record) {
  if (!record.key) return true;  // it was written before the topic became a compacted one
  if (keys_->is_replaced(*record.key, record.offset)) return false;
  if (record.has_value) return true;
  if (options_.defects.has(defect::drop_tombstones_at_once)) return false;
  // A consumer's position reaches the partition's end only through a record.
  if (record.offset < expired_tombstones_end_) return record.offset + 1 == partition_.end();
  // One that stayed for that reason is in no list any more, and begins its retention again.
  has_new_tombstones_ |= kept_tombstones_.empty() || record.offset >= kept_tombstones_.back().end;
  return true;
}

/// Returns the offset at which it has ended.
Task<Result<uint64_t>> CompactionPass::walk(uint64_t from, uint64_t to, Visit visit) {
  has_stopped_ = false;
  Buffers next_batches;  // empty if the read has failed
  const auto read_from = [&](uint64_t offset) -> Task<void> {
    auto read = co_await partition_.fetch_committed(offset, pass_read_bytes, Partition::AtOpen::skip);
    if (read) next_batches = std::move(read->batches);
  };
  TaskGroup reading(executor_);
  if (from < to) co_await read_from(from);
  while (from < to && !has_stopped_) {
    co_await reading.join();
    CO_TRY_STATUS(check_unchanged());
    const Buffers batches = std::exchange(next_batches, {});
    if (batches.empty()) co_return fail(ErrorCode::unavailable, "offset {} cannot be read", from);
    // The next batches are read while these are visited.
    CO_TRY(const kafka::RecordBatch last, kafka::read_batch_header(batches.back()));
    if (const auto next = static_cast<uint64_t>(last.next_offset()); next < to) reading.spawn(read_from(next));
    for (const BytesView batch : batches) {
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
  Semaphore::Permit permit = co_await chunks_in_flight_.acquire();
  CO_TRY_STATUS(stored_);
  CO_TRY_STATUS(check_unchanged());
  kafka::BatchPacker::Packed packed = packer_->take();
  made_.chunks.push_back(
      {.index = {}, .end = packed.end, .latest_ms = packed.latest_ms, .bytes = packed.batches.size()});
  storing_.spawn(append_chunk(std::move(packed.batches), made_.chunks.size() - 1, std::move(permit)));
  co_await yield_now();
  co_return Status();
}

/// Sets the log index of `made_.chunks[position]`.
Task<void> CompactionPass::append_chunk(Bytes batches, size_t position, Semaphore::Permit) {
  const auto index = co_await partition_.store_chunk(batches, term_, executor_.now() + chunk_limit);
  if (index)
    made_.chunks[position].index = *index;
  else
    stored_ = fail(index.error());
}

Status CompactionPass::check_unchanged() const {
  if (partition_.leads_in(term_) && partition_.generation() == generation_) return {};
  return fail(ErrorCode::not_leader, "the partition has another leader, or its compacted records were deleted");
}

}  // namespace asterism::log
