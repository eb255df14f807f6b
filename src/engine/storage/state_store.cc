#include "engine/storage/state_store.h"

#include <bit>

#include "engine/base/work.h"
#include "engine/runtime/one_shot.h"

namespace asterism {

/// Tombstones wait for more of their kind. The pause grows with the time that their compaction takes.
constexpr Duration deleted_pause_least = 20s, deleted_pause_most = 40s;
constexpr int deleted_pause_per_compaction_time = 10;
/// A compaction of a large store takes minutes, and a change in parts does not wait so long.
constexpr Duration parts_patience = 3s;
constexpr uint64_t dead_blob_memtables_least = 8;
/// Below the first size, a flush would exceed a level. The second keeps the sum of all limits from overflowing.
constexpr uint64_t cache_bytes_least = 64 << 20, cache_limit_bytes_most = uint64_t{1} << 48;
/// Writers wait at most so long for each flush, so that a slow disk makes no request time out.
constexpr Duration compaction_patience = 2s, compaction_poll = 10ms;

static DeletedRanges::BytesBetween bytes_between_in(const KeyValueStore& store) {
  return [&store](BytesView from, BytesView to) { return store.file_bytes_between(from, to); };
}

Task<Result<std::unique_ptr<StateStore>>> StateStore::open(Disk& disk, Executor& executor,
                                                           KeyValueStore::Options options) {
  options.refuses = false;
  options.partitioned_filters = true;
  // Each read of a small record would also read a large value in its block, which the cache cannot hold.
  options.blob_bytes_min = blob_bytes_min;
  // The messages of a backlog have rising keys, so they pass deeper levels without being merged.
  options.first_level_bytes = 64 << 20;
  CO_TRY(auto store, co_await KeyValueStore::open(disk, std::move(options)));
  co_return std::unique_ptr<StateStore>(new StateStore(executor, std::move(store)));
}

void StateStore::apply(KeyValueStore::Batch& batch) {
  if (failure_) return;
  if (Status applied = store_->apply(batch); !applied) failure_ = applied.error();
  if (store_->should_flush()) start_flushing();
  if (deleted_.has_many() && !std::exchange(tends_deleted_, true)) tasks_.spawn(compact_deleted());
}

bool StateStore::begin_parts(bool waits) {
  SuspendableWork* const work = thread_work.suspendable;
  if (work == nullptr) return false;
  const auto is_busy = [this] { return has_parts_ || writers_ > 0; };
  if (!waits && is_busy()) return false;
  const Instant until = tasks_.executor().now() + parts_patience;
  bool is_wanted = true;
  ++awaiting_parts_;
  while (is_wanted && is_busy()) is_wanted = tasks_.executor().now() < until && work->wait();
  --awaiting_parts_;
  if (is_wanted)
    has_parts_ = true;
  else
    parts_ended_.wake_all();
  return is_wanted;
}

void StateStore::end_parts() {
  ASSERT(has_parts_);
  has_parts_ = false;
  parts_ended_.wake_all();
}

void StateStore::sync(Callback<void> done) {
  waiting_.push_back(std::move(done));
  start_flushing();
}

Task<Status> StateStore::synced() {
  co_return co_await async<void>([this](auto done) { sync(std::move(done)); });
}

Task<Status> StateStore::reclaim() {
  return reclaim({{.first = {}, .last = {}}}, KeyValueStore::LargeValues::rewritten);
}

Task<Status> StateStore::reclaim(std::vector<KeyValueStore::Range> ranges, KeyValueStore::LargeValues large_values) {
  CO_TRY_STATUS(co_await synced());
  ranges = DeletedRanges::joined(std::move(ranges), bytes_between_in(*store_));
  co_return co_await compact(std::move(ranges), large_values);
}

/// In a task of its own, because a compaction goes on when its caller is cancelled.
Task<Status> StateStore::compact(std::vector<KeyValueStore::Range> ranges, KeyValueStore::LargeValues large_values) {
  const auto run = [](StateStore& self, auto all, auto large, OneShot<void>::Sender outcome) -> Task<void> {
    Status done;
    for (auto range = all.begin(); done && range != all.end(); ++range) {
      while (self.has_parts_) co_await self.parts_ended_.wait();
      ++self.writers_;
      done = co_await self.store_->compact(std::move(*range), large);
      --self.writers_;
    }
    outcome.send(std::move(done));
  };
  OneShot<void> outcome;
  tasks_.spawn(run(*this, std::move(ranges), large_values, outcome.sender()));
  co_return co_await outcome.receive();
}

Task<void> StateStore::compact_deleted() {
  const Executor& executor = tasks_.executor();
  for (Duration pause = deleted_pause_least; deleted_.has_many();) {
    co_await sleep_for(pause);
    const Instant began = executor.now();
    if (!co_await synced()) break;
    // After an error the tombstones stay until other writes cause a compaction.
    (void)co_await compact(deleted_.take(bytes_between_in(*store_)), KeyValueStore::LargeValues::stay);
    const Duration took = executor.now() - began;
    pause = std::clamp(took * deleted_pause_per_compaction_time, deleted_pause_least, deleted_pause_most);
  }
  tends_deleted_ = false;
}

/// One value that stays keeps its whole blob file. The store is written again when that frees twice what it costs.
bool StateStore::has_many_dead_blobs() const {
  const uint64_t dead_bytes = store_->dead_blob_bytes();
  return dead_bytes >= dead_blob_memtables_least * store_->allowed_memtable_bytes() &&
         3 * dead_bytes >= 2 * store_->file_bytes();
}

Task<void> StateStore::rewrite_blobs() {
  // After an error the files stay, and a later flush tries again.
  (void)co_await reclaim();
  co_await sleep_for(deleted_pause_least);
  rewrites_blobs_ = false;
}

void StateStore::change_cache_limit(uint64_t before_bytes, uint64_t after_bytes) {
  cache_limits_bytes_ -= std::min(before_bytes, cache_limit_bytes_most);
  cache_limits_bytes_ += std::min(after_bytes, cache_limit_bytes_most);
}

uint64_t StateStore::cache_bytes() const {
  return cache_limits_bytes_ == 0 ? 0 : std::max(cache_limits_bytes_, cache_bytes_least);
}

Task<void> StateStore::fit_to_caches() {
  // Other groups may store far more than the caches, and would pay for small levels with many compactions.
  const uint64_t live_bytes =
      cache_bytes() == 0 ? 0 : std::max(cache_bytes(), std::bit_floor(store_->file_bytes() / 3));
  // After an error the next flush tries again.
  if (co_await store_->fit_to(live_bytes)) is_fitted_ = live_bytes != 0;
  const Instant until = tasks_.executor().now() + compaction_patience;
  while (store_->compaction_lags() && tasks_.executor().now() < until) {
    compaction_lags_ = true;
    co_await sleep_for(compaction_poll);
  }
  compaction_lags_ = false;
  is_fitting_ = false;
}

void StateStore::start_flushing() {
  if (std::exchange(flushing_, true)) return;
  tasks_.spawn(flush());
}

Task<void> StateStore::flush() {
  do {
    // Flushes and changes in parts take turns. Under load one flush would follow the other at once.
    if (awaiting_parts_ > 0 && writers_ == 0) co_await parts_ended_.wait();
    while (has_parts_) co_await parts_ended_.wait();
    std::vector<Callback<void>> waiting = std::exchange(waiting_, {});
    ++writers_;
    ++flushes_;
    Status flushed = failure_ ? Status(fail(*failure_)) : co_await store_->flush();
    if (flushed && store_->should_compact()) flushed = co_await store_->compact();
    --writers_;
    if (!flushed && !failure_) failure_ = flushed.error();
    if (flushed && has_many_dead_blobs() && !std::exchange(rewrites_blobs_, true)) tasks_.spawn(rewrite_blobs());
    const bool needs_fitting = cache_bytes() != 0 || is_fitted_;
    if (flushed && needs_fitting && !std::exchange(is_fitting_, true)) tasks_.spawn(fit_to_caches());
    for (auto& done : waiting) done(flushed);
  } while (!waiting_.empty() || (store_->should_flush() && !failure_));
  flushing_ = false;
}

}  // namespace asterism
