// How a partition is read: by offset, by time and by epoch.
#include <algorithm>

#include "engine/runtime/timeout.h"
#include "services/log/defects.h"
#include "services/log/partitions/partition.h"
#include "services/log/partitions/partition_entries.h"

namespace asterism::log {

using kafka::RecordBatch;
using namespace partition_entry;

constexpr Duration catch_up_limit = 1s, barrier_every = 1s;
constexpr uint64_t search_bytes = 1 << 20;
constexpr size_t sample_reads_max = 1000;

Task<Answer<void>> Partition::fetch(uint64_t offset, uint64_t max_bytes, Fetched& into) {
  // A follower that asks for barriers is kept up to date. The answer is not needed.
  if (executor_.now() >= next_barrier_ && !leads()) {
    next_barrier_ = executor_.now() + barrier_every;
    (void)co_await with_timeout(1us, groups_.read_barrier(group_));
  }
  // A new leader may have to apply first what consumers got from the one before.
  if (offset > end() && !co_await with_timeout(catch_up_limit, groups_.read_barrier(group_)))
    co_return refuse(LogError::not_leader);
  if (offset < start_ || offset > end()) co_return refuse(LogError::offset_out_of_range);
  if (offset < compacted_.end() || (offset < end() && (recent_.empty() || offset < recent_.front().first))) {
    const uint64_t generation = generation_;
    const Status stored = co_await fetch_stored(offset, max_bytes, into);
    if (stored) co_return Answer<void>();
    // A compaction has moved the record during the read.
    if (generation_ != generation) co_return co_await fetch(offset, max_bytes, into);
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

uint64_t Partition::stable_end() const {
  const auto& open = producers_.open_transactions();
  return open.empty() ? end() : std::max(open.begin()->first, start_);
}

Task<Answer<std::vector<kafka::AbortedTransaction>>> Partition::fetch_isolated(uint64_t offset, uint64_t max_bytes,
                                                                               AtOpen at_open, Fetched& into) {
  using Hidden = std::vector<kafka::AbortedTransaction>;
  const bool is_planted = defects_.has(defect::read_past_stable_offset) && at_open == AtOpen::stop;
  const bool stops = at_open == AtOpen::stop && !is_planted;
  if (stops && offset >= stable_end() && offset <= end()) co_return Hidden();
  const size_t before = into.batches.size();
  while (true) {
    const uint64_t generation = generation_;
    if (const auto got = co_await fetch(offset, max_bytes, into); !got) co_return refuse(got.error());
    uint64_t to = offset;
    for (; into.batches.size() > before; into.drop_last()) {
      const auto last = kafka::read_batch_header(into.batches.back());
      if (!last) continue;
      to = static_cast<uint64_t>(last->next_offset());
      if (!stops || static_cast<uint64_t>(last->base_offset) < stable_end()) break;
    }
    if (into.batches.size() == before) co_return Hidden();
    Result<Hidden> hidden = co_await find_hidden(offset, to, at_open);
    // A compaction or a cut during the read has taken transactions out of the index.
    const bool is_current = generation_ == generation && offset >= start_;
    if (is_current && hidden) co_return std::move(*hidden);
    while (into.batches.size() > before) into.drop_last();
    if (is_current) co_return refuse(LogError::storage_failed);
  }
}

/// The aborted transactions that overlap the offsets, as they are when it is called.
Task<Result<std::vector<kafka::AbortedTransaction>>> Partition::find_hidden(uint64_t from, uint64_t to,
                                                                            AtOpen at_open) {
  std::vector<kafka::AbortedTransaction> hidden;
  if (at_open == AtOpen::skip)
    for (const auto& [first, producer] : producers_.open_transactions())
      if (first < to) hidden.push_back({.producer_id = producer, .first_offset = static_cast<int64_t>(first)});
  for (const AbortedIndex::Page& page : aborted_.find(from, to, hidden)) {
    CO_TRY(const Buffer entry, co_await log_.read_entry(page.index));
    if (!entry.view().starts_with(aborted_mark))
      co_return fail(ErrorCode::corrupt, "entry {} is no page of aborted transactions", page.index);
    CO_TRY_STATUS(AbortedIndex::find_in(page, entry.view().substr(1), from, to, hidden));
  }
  co_return hidden;
}

Task<Answer<Partition::Fetched>> Partition::fetch_committed(uint64_t offset, uint64_t max_bytes, AtOpen at_open) {
  Fetched all, visible;
  auto hidden = co_await fetch_isolated(offset, max_bytes, at_open, all);
  if (!hidden) co_return refuse(hidden.error());
  kafka::CommittedBatches committed(std::move(*hidden));
  for (const Buffer& batch : all.batches) {
    const auto header = kafka::read_batch_header(batch);
    if (!header) co_return refuse(LogError::storage_failed);
    if (committed.includes(*header))
      visible.add(batch);
    else
      visible.add(header->control ? kafka::neutral_marker(*header) : kafka::blank_batch(*header));
  }
  co_return visible;
}

Task<Status> Partition::fetch_stored(uint64_t offset, uint64_t max_bytes, Fetched& into) {
  if (offset < compacted_.end()) co_return co_await fetch_compacted(offset, max_bytes, into);
  CO_TRY(const auto stored, co_await log_.read(offset, max_bytes));
  for (const auto& batch : stored) into.add(batch.payload);
  co_return Status();
}

/// From one chunk.
Task<Status> Partition::fetch_compacted(uint64_t offset, uint64_t max_bytes, Fetched& into) {
  const group::LogIndex index = compacted_.chunk_of(offset).index;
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
  size_t reads = 0;
  while (samples.size() < count && offset < end()) {
    const auto fetched = co_await fetch_committed(offset, search_bytes, AtOpen::skip);
    if (!fetched) co_return refuse(fetched.error());
    if (fetched->batches.empty()) break;
    if (++reads > sample_reads_max) break;  // nearly everything here was aborted
    for (BytesView batch : fetched->batches) {
      const auto header = kafka::read_batch_header(batch);
      if (!header) co_return refuse(LogError::storage_failed);
      kafka::RecordScan scan(*header, batch);
      scan.sample(static_cast<int64_t>(offset), static_cast<int64_t>(count - samples.size()));
      if (!header->control && !co_await walk(scan)) co_return refuse(LogError::corrupt_batch);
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
  for (const group::KeptLog::TermRun& run : log_.terms())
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

}  // namespace asterism::log
