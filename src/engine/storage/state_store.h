// The store in which all consensus groups of a node keep state that may be larger than memory.
#pragma once

#include "engine/ports/disk.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"
#include "engine/storage/deleted_ranges.h"

namespace asterism {

/// Flushes when it is time, or when a caller needs its changes durable; callers that ask at the
/// same time share a flush. Unflushed changes are replayed from the groups' logs. Used by one core.
class StateStore {
 public:
  /// A value of this size lies in a blob file, which no compaction writes again.
  static constexpr size_t blob_bytes_min = 32 << 10;

  /// Errors: those of KeyValueStore::open.
  static Task<Result<std::unique_ptr<StateStore>>> open(Disk& disk, Executor& executor, KeyValueStore::Options options);

  const KeyValueStore& map() const { return *store_; }
  /// After an error of a write or a flush nothing is applied any more: see failure().
  void apply(KeyValueStore::Batch& batch);
  bool refuses_changes() const { return failure_.has_value(); }
  /// Calls back when everything that was applied before is durable.
  void sync(Callback<void> done);
  /// A batch removes this key. Ranges with many such keys are compacted within a minute, so that scans need not pass
  /// them.
  void note_removal(BytesView key) { deleted_.note(key); }
  /// Frees the disk of all that was deleted before, by writing the rest of the store again. Errors: io, no_space.
  Task<Status> reclaim();
  /// The same for ranges that do not overlap. Where large values stay, a blob file goes only if all of its are deleted.
  Task<Status> reclaim(std::vector<KeyValueStore::Range> ranges, KeyValueStore::LargeValues large_values);
  /// Flushes lag behind: callers that propose changes should wait.
  bool behind() const { return store_->should_flush() && flushing_ && !has_parts_; }
  /// How many flushes have begun.
  uint64_t flushes() const { return flushes_; }

  /// Counts the memory of changes that groups hold until their checkpoints (engine/group/stored_map.h).
  void count_held(int64_t bytes) { held_bytes_ += bytes; }
  bool holds_too_much() const { return std::cmp_greater(held_bytes_, 2 * store_->allowed_memtable_bytes()); }

  /// Counts the limits of groups that are caches. The store keeps its files in proportion to their sum.
  void change_cache_limit(uint64_t before_bytes, uint64_t after_bytes);
  /// That sum, but at least the smallest size that the disk is fitted to. 0: no group is a cache.
  uint64_t cache_bytes() const;
  /// The files outgrow cache_bytes(): callers that propose many changes should wait.
  bool compaction_lags() const { return compaction_lags_; }

  /// Lets a fiber apply one change as several batches, and give way between them: no flush holds only some of those up
  /// to end_parts(). `waits`: for a flush that runs. False: the change must be one batch.
  bool begin_parts(bool waits);
  void end_parts();

  const std::optional<Error>& failure() const { return failure_ ? failure_ : store_->damage(); }

 private:
  StateStore(Executor& executor, std::unique_ptr<KeyValueStore> store) : store_(std::move(store)), tasks_(executor) {}
  void start_flushing();
  Task<void> flush();
  Task<Status> synced();
  Task<Status> compact(std::vector<KeyValueStore::Range> ranges, KeyValueStore::LargeValues large_values);
  Task<void> compact_deleted();
  bool has_many_dead_blobs() const;
  Task<void> rewrite_blobs();
  Task<void> fit_to_caches();

  std::unique_ptr<KeyValueStore> store_;
  std::vector<Callback<void>> waiting_;
  bool flushing_ = false, has_parts_ = false, tends_deleted_ = false, rewrites_blobs_ = false;
  int64_t held_bytes_ = 0;
  uint32_t awaiting_parts_ = 0;  // fibers in begin_parts()
  /// Flushes and compactions that run. Both write the memtable to a file, at a moment that is not known here.
  size_t writers_ = 0;
  uint64_t flushes_ = 0;
  WaitQueue parts_ended_;
  DeletedRanges deleted_;
  std::optional<Error> failure_;
  uint64_t cache_limits_bytes_ = 0;
  bool is_fitted_ = false, is_fitting_ = false, compaction_lags_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism
