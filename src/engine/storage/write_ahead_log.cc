#include "engine/storage/write_ahead_log.h"

#include <algorithm>

#include "engine/runtime/io.h"

namespace asterism {

// Of zeros ahead of the records. Larger batches cost so much more than their sync that they get none.
constexpr uint64_t reserve_max = 1u << 20, reserving_batch_max = 32u << 10;
// A batch of so many records never waits for more; a smaller one at most so long.
constexpr uint32_t batch_records_wanted = 16;
constexpr Duration batch_wait_max = std::chrono::microseconds(200);

WriteAheadLog::WriteAheadLog(Disk& disk, Executor& executor, Options options)
    : disk_(disk), executor_(executor), options_(std::move(options)), tasks_(executor) {}

WriteAheadLog::~WriteAheadLog() = default;

void WriteAheadLog::start_tasks() {
  tasks_.spawn(write_batches());
  tasks_.spawn(give_up_released());
  tasks_.spawn(mark_end());
}

std::string WriteAheadLog::path_of(Position base) const {
  return fmt::format("{}/{:016x}.wal", options_.directory, base.value);
}

uint64_t WriteAheadLog::segment_bytes() const {
  const uint64_t limit = segment_limit_bytes_ ? segment_limit_bytes_() : 0;
  return limit == 0 ? options_.segment_bytes : std::min(limit, options_.segment_bytes);
}

void WriteAheadLog::on_new_segment(std::function<void()> listener) {
  segment_listeners_.push_back(std::move(listener));
}

bool WriteAheadLog::worth_keeping(uint64_t bytes, size_t other_files) const {
  return other_files < files_most && bytes >= segment_bytes() / 2;
}

Status WriteAheadLog::refusal() const {
  if (failure_) return fail(*failure_);
  if (closing_) return fail(ErrorCode::closed, "the write-ahead log is closed");
  return {};
}

Result<Position> WriteAheadLog::append(ShardId owner, uint8_t kind, std::span<const BytesView> payload,
                                       Durability durability) {
  ASSERT(kind != mark_kind);
  TRY_STATUS(refusal());
  uint64_t payload_size = 0;
  for (BytesView piece : payload) payload_size += piece.size();
  if (payload_size > options_.max_record_bytes)
    return fail(ErrorCode::too_large, "a record of {} bytes; the limit is {}", payload_size, options_.max_record_bytes);
  const uint64_t size = record_bytes(payload_size);
  if (pending_bytes_ > 0 && pending_bytes_ + size > options_.max_pending_bytes)
    return fail(ErrorCode::overloaded, "{} bytes wait for the write-ahead log", pending_bytes_);

  Batch& batch = batch_for(size);
  const Position position = next_;
  encode_record(batch.bytes, log_id_, position, owner, kind, payload);
  next_.value += size;
  batch.end = next_;
  if (durability == Durability::synced) batch.synced = true;
  pending_bytes_ += size;
  segments_.back().holders[owner] = position;
  ++counters_.records;
  ++batch.records;
  work_.wake_one();
  return position;
}

/// Also where the segment is full by then: what waits would else be written in as many batches as segments, each with
/// the syncs that a new segment takes.
bool WriteAheadLog::joins_last_batch(uint64_t bytes) const {
  if (pending_.size() <= (writing_ ? 1u : 0u)) return false;
  return pending_.back().bytes.size() + bytes <= options_.max_batch_bytes;
}

WriteAheadLog::Batch& WriteAheadLog::batch_for(uint64_t bytes) {
  if (joins_last_batch(bytes)) return pending_.back();
  const Segment& last = segments_.back();
  const bool has_records = next_.value > last.base.value + segment_header_bytes;
  const bool full = next_.value + mark_bytes + bytes > last.base.value + segment_bytes();
  return open_batch(has_records && full);
}

WriteAheadLog::Batch& WriteAheadLog::open_batch(bool in_new_segment) {
  Batch& batch = pending_.emplace_back();
  if (in_new_segment) {
    const Segment& before = segments_.back();
    // Where the segment before ends is known once its last batch is durable.
    batch.new_segment = SegmentHeader{log_id_, before.sequence + 1, next_, before.base, {}};
    segments_.push_back({.base = next_, .end = {}, .sequence = before.sequence + 1, .holders = {}});
    next_.value += segment_header_bytes;
  }
  batch.base = next_;
  batch.bytes = pooled_room(latest_batch_bytes_);
  batch.bytes.resize(mark_bytes);
  next_.value += mark_bytes;
  batch.end = next_;
  return batch;
}

Task<void> WriteAheadLog::write_batches() {
  while (true) {
    if (!late_.empty()) {
      call_late();
    } else if (failure_) {
      fail_pending();
      idle_.wake_all();
      room_.wake_all();
      if (late_.empty()) co_await work_.wait();
    } else if (!pending_.empty() && should_wait_for_more_records()) {  // NOLINT(bugprone-branch-clone): order counts
      co_await work_.wait();
    } else if (!pending_.empty()) {
      co_await write_first_batch();
    } else if (stored_ > durable_ && (sync_wanted_ || closing_)) {
      co_await sync_stored();
    } else if (closing_ && marked_end_ != next_) {
      open_batch(false).synced = true;
    } else if (closing_ && !closed_) {
      closed_ = true;
      idle_.wake_all();
    } else {
      co_await work_.wait();
    }
  }
}

/// A caller often writes again once acknowledged, and a sync costs as much for one record as for many. So a
/// batch waits until it has as many records as the last one, for at most twice as long as that one took. A lone,
/// sequential writer never waits.
bool WriteAheadLog::should_wait_for_more_records() {
  const Batch& next = pending_.front();
  const bool can_grow = next.synced && pending_.size() == 1 && !closing_;
  if (!can_grow || next.records >= std::min(latest_records_, batch_records_wanted)) return false;
  if (executor_.now() >= batch_deadline_) return false;
  if (!batch_timer_.armed()) batch_timer_.arm(batch_deadline_, [this] { work_.wake_one(); });
  return true;
}

Task<void> WriteAheadLog::write_first_batch() {
  batch_timer_.cancel();
  const Instant begun = executor_.now();
  if (std::exchange(sync_wanted_, false)) pending_.front().synced = true;
  writing_ = true;
  busy_since_ = begun;
  Status status = co_await write_batch(pending_.front());
  writing_ = false;
  busy_since_.reset();
  if (!status) {
    failure_ = std::move(status).error();
    co_return;
  }
  Batch batch = std::move(pending_.front());
  pending_.pop_front();
  stored_ = batch.end;
  latest_records_ = batch.records;
  const Instant now = executor_.now();
  batch_deadline_ = now + std::min<Duration>(2 * (now - begun), batch_wait_max);
  pending_bytes_ -= batch.end.value - batch.base.value - mark_bytes;
  room_.wake_all();
  if (batch.synced) sync_times_.record(now - begun);
  if (batch.synced) now_durable(stored_);
  if (batch.synced && batch.end.value == batch.base.value + mark_bytes) marked_end_ = batch.end;
  unmarked_.wake_one();
  for (auto& waiting : batch.waiting) waiting.second({});
}

/// Everything before `end` is durable; no caller in unsynced_ waits for more.
void WriteAheadLog::now_durable(Position end) {
  durable_ = end;
  sync_wanted_ = false;
  for (auto& done : std::exchange(unsynced_, {})) done({});
}

/// Where no batch follows that could be synced instead.
Task<void> WriteAheadLog::sync_stored() {
  sync_wanted_ = false;
  busy_since_ = executor_.now();
  Status status = co_await sync(*file_);
  busy_since_.reset();
  if (!status) {
    failure_ = std::move(status).error();
    co_return;
  }
  ++counters_.syncs;
  now_durable(stored_);
}

void WriteAheadLog::probe() {
  if (busy_since_ || !pending_.empty() || !refusal()) return;
  open_batch(false).synced = true;
  work_.wake_one();
}

/// Syncs what relaxed records left, and ends a log to which nothing is added with a batch of its mark alone: without
/// it, damage to the last records would look like a torn tail.
Task<void> WriteAheadLog::mark_end() {
  while (true) {
    while (marked_end_ == next_ || failure_) co_await unmarked_.wait();
    const Position seen = next_;
    co_await sleep_for(options_.sync_after);
    const bool idle = next_ == seen && pending_.empty();
    if (stored_ > durable_)
      sync_wanted_ = true;
    else if (idle && marked_end_ != next_)
      open_batch(false).synced = true;
    else
      continue;
    work_.wake_one();
  }
}

Task<Status> WriteAheadLog::write_batch(Batch& batch) {
  if (batch.new_segment) CO_TRY_STATUS(co_await create_segment(*batch.new_segment));
  encode_mark(batch.bytes.data(), log_id_, batch.base, durable_);
  const uint64_t batch_bytes = batch.bytes.size();
  counters_.bytes += batch_bytes;
  const uint64_t bytes_before = std::exchange(latest_batch_bytes_, batch_bytes);
  ++counters_.batches;
  if (!batch.synced) co_return co_await asterism::append(*file_, std::move(batch.bytes));
  auto written = append_synced(*file_, std::move(batch.bytes));
  // A small batch among large ones would have their bytes written twice.
  reserve_ahead(std::max(batch_bytes, bytes_before));
  CO_TRY_STATUS(co_await written);
  ++counters_.syncs;
  co_return Status();
}

/// Nothing is written to a segment before its header and its name are durable, and all of the segment before it.
Task<Status> WriteAheadLog::create_segment(SegmentHeader header) {
  if (stored_ > durable_) {
    CO_TRY_STATUS(co_await sync(*file_));
    ++counters_.syncs;
    durable_ = stored_;
  }
  if (segments_.size() > 1) {
    auto created = std::ranges::find(segments_, header.base, &Segment::base);
    ASSERT(created != segments_.begin() && created != segments_.end());
    Segment& before = *std::prev(created);
    if (before.end == Position{}) before.end = durable_;
    header.previous_end = before.end;
  }
  const std::string path = path_of(header.base);
  Spare spare{path, 0};
  const bool reuses = !spares_.empty();
  if (reuses) {
    spare = std::move(spares_.back());
    spares_.pop_back();
  }
  CO_TRY(auto file, co_await asterism::open(disk_, spare.path, reuses ? OpenMode::reuse : OpenMode::create));
  counters_.bytes += segment_header_bytes;
  CO_TRY_STATUS(co_await append_synced(*file, header.encode()));
  if (reuses) CO_TRY_STATUS(co_await rename(disk_, spare.path, path));
  CO_TRY_STATUS(co_await sync_directory(disk_, options_.directory));
  counters_.syncs += 2;
  file_ = std::move(file);
  reserved_ = spare.bytes;
  created_ = header.base;
  stored_ = durable_ = {header.base.value + segment_header_bytes};
  released_.wake_all();
  for (const auto& listener : segment_listeners_) listener();
  co_return Status();
}

/// Started behind the sync, so that no writer waits for it. A sync of bytes that lie in what was reserved has no new
/// file size to make durable.
void WriteAheadLog::reserve_ahead(uint64_t batch_bytes) {
  const uint64_t full = segment_bytes();
  const uint64_t step = std::min(reserve_max, full / 8), end = file_->size();
  if (batch_bytes > reserving_batch_max || end >= full) return;
  if (reserved_ >= std::min(end + step / 2, full)) return;
  reserved_ = std::min(end + step, full);
  file_->reserve(reserved_ - end);
}

Task<Status> WriteAheadLog::close() {
  closing_ = true;
  room_.wake_all();
  work_.wake_one();
  while (!closed_ && !failure_) co_await idle_.wait();
  if (failure_) co_return fail(*failure_);
  co_return Status();
}

void WriteAheadLog::fail_pending() {
  for (auto& done : std::exchange(unsynced_, {})) late_.emplace_back(std::move(done), fail(*failure_));
  for (Batch& batch : pending_)
    for (auto& waiting : batch.waiting) late_.emplace_back(std::move(waiting.second), fail(*failure_));
  pending_.clear();
  pending_bytes_ = 0;
}

void WriteAheadLog::call_late() {
  for (auto& [done, status] : std::exchange(late_, {})) done(std::move(status));
}

void WriteAheadLog::when_stored(Position position, Callback<void> done) {
  ASSERT(position < next_);
  if (position < stored_ || failure_) return call_later(std::move(done), position < stored_);
  batch_of(position).waiting.emplace_back(position, std::move(done));
}

void WriteAheadLog::when_durable(Position position, Callback<void> done) {
  ASSERT(position < next_);
  if (position < durable_ || failure_) return call_later(std::move(done), position < durable_);
  Batch* batch = position < stored_ ? nullptr : &batch_of(position);
  const bool begun = batch == nullptr || (writing_ && batch == &pending_.front());
  if (!begun) batch->synced = true;
  if (batch != nullptr && batch->synced) {
    batch->waiting.emplace_back(position, std::move(done));
    return;
  }
  unsynced_.push_back(std::move(done));
  sync_wanted_ = true;
  work_.wake_one();
}

void WriteAheadLog::call_later(Callback<void> done, bool reached) {
  late_.emplace_back(std::move(done), reached ? Status() : fail(*failure_));
  work_.wake_one();
}

WriteAheadLog::Batch& WriteAheadLog::batch_of(Position position) {
  auto behind = std::ranges::upper_bound(pending_, position, {}, &Batch::base);
  ASSERT(behind != pending_.begin());
  return *std::prev(behind);
}

Task<Status> WriteAheadLog::durable(Position position) {
  if (position < durable_) co_return Status();
  co_return co_await async<void>([&](auto done) { when_durable(position, std::move(done)); });
}

Task<Status> WriteAheadLog::room(uint64_t payload_bytes) {
  while (true) {
    CO_TRY_STATUS(refusal());
    if (pending_bytes_ == 0 || pending_bytes_ + record_bytes(payload_bytes) <= options_.max_pending_bytes)
      co_return Status();
    co_await room_.wait();
  }
}

Task<Result<Position>> WriteAheadLog::append_durably(ShardId owner, uint8_t kind, BytesView payload) {
  CO_TRY_STATUS(co_await room(payload.size()));
  CO_TRY(const Position position, append(owner, kind, payload));
  CO_TRY_STATUS(co_await durable(position));
  co_return position;
}

void WriteAheadLog::release(ShardId owner, Position before) {
  for (Segment& segment : segments_) {
    if (segment.base >= before) break;
    auto held = segment.holders.find(owner);
    if (held != segment.holders.end() && held->second < before) segment.holders.erase(held);
  }
  if (segments_.size() > 1 && segments_.front().holders.empty()) released_.wake_one();
}

WriteAheadLog::Oldest WriteAheadLog::oldest_live() const {
  const Segment& segment = segments_.front();
  Oldest oldest{segment.base, end_of(0), {}};
  for (const auto& [owner, position] : segment.holders) oldest.holders.push_back(owner);
  std::ranges::sort(oldest.holders);
  return oldest;
}

Position WriteAheadLog::end_of(size_t index) const {
  if (segments_[index].end != Position{}) return segments_[index].end;
  return index + 1 < segments_.size() ? segments_[index + 1].base : next_;
}

uint64_t WriteAheadLog::stored_bytes() const {
  uint64_t bytes = 0;
  for (size_t i = 0; i < segments_.size(); ++i) bytes += end_of(i).value - segments_[i].base.value;
  return bytes;
}

Task<void> WriteAheadLog::give_up_released() {
  while (true) {
    const bool free =
        segments_.size() > 1 && segments_.front().holders.empty() && segments_[1].base <= created_ && !failure_;
    // Segments that cannot be given up now are retried at the next release.
    if (!free || !co_await give_up_oldest()) co_await released_.wait();
  }
}

/// One at a time, each made durable before the next, so that no crash leaves a gap between segments. And before the
/// file is overwritten, or a crash could leave it its old name.
Task<Status> WriteAheadLog::give_up_oldest() {
  const Position base = segments_.front().base;
  const uint64_t bytes = end_of(0).value - base.value;
  const bool keeps = worth_keeping(bytes, segments_.size() - 1 + spares_.size());
  Spare spare{fmt::format("{}/{}-{:016x}", options_.directory, spare_prefix, base.value), bytes};
  kept_from_ = segments_[1].base;
  auto gone = keeps ? co_await rename(disk_, path_of(base), spare.path) : co_await remove(disk_, path_of(base));
  if (!gone && gone.error().code != ErrorCode::not_found) co_return gone;
  CO_TRY_STATUS(co_await sync_directory(disk_, options_.directory));
  if (gone && keeps) spares_.push_back(std::move(spare));
  segments_.pop_front();
  if (read_base_ == base) read_file_ = nullptr;
  if (has_short_segments()) CO_TRY_STATUS(co_await remove_long_spares());
  co_return Status();
}

/// By the sizes of the files, which may exceed those of the segments that they held last.
Task<Status> WriteAheadLog::remove_long_spares() {
  CO_TRY(const auto files, co_await list(disk_, options_.directory));
  for (const DirectoryEntry& file : files) {
    if (file.size <= 2 * segment_bytes()) continue;
    const std::string path = options_.directory + "/" + file.name;
    const bool is_spare = std::erase_if(spares_, [&](const Spare& spare) { return spare.path == path; }) > 0;
    if (is_spare) CO_TRY_STATUS(co_await remove(disk_, path));
  }
  co_return Status();
}

}  // namespace asterism
