// The store in which all consensus groups of a node keep state that may be larger than memory.
#pragma once

#include "engine/ports/disk.h"
#include "engine/runtime/task_group.h"
#include "engine/storage/key_value_store.h"

namespace asterism {

/// Flushes when it is time, or when a caller needs its changes durable; callers that ask at the
/// same time share a flush. Unflushed changes are replayed from the groups' logs. Used by one core.
class StateStore {
 public:
  /// Errors: those of KeyValueStore::open.
  static Task<Result<std::unique_ptr<StateStore>>> open(Disk& disk, Executor& executor, KeyValueStore::Options options);

  const KeyValueStore& map() const { return *store_; }
  /// After an error nothing is applied any more: see failure().
  void apply(KeyValueStore::Batch& batch);
  /// Calls back when everything that was applied before is durable.
  void sync(Callback<void> done);
  /// Frees the disk of all that was deleted before, by writing the rest again. Otherwise only further writes free it.
  /// Errors: io, no_space.
  Task<Status> reclaim();
  /// Flushes lag behind: callers that propose changes should wait.
  bool behind() const { return store_->should_flush() && flushing_; }
  const std::optional<Error>& failure() const { return failure_ ? failure_ : store_->damage(); }

 private:
  StateStore(Executor& executor, std::unique_ptr<KeyValueStore> store) : store_(std::move(store)), tasks_(executor) {}
  void start_flushing();
  Task<void> flush();

  std::unique_ptr<KeyValueStore> store_;
  std::vector<Callback<void>> waiting_;
  bool flushing_ = false;
  std::optional<Error> failure_;
  TaskGroup tasks_;
};

}  // namespace asterism
