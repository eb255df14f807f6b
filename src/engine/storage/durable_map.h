// An ordered map in a folder of its own, for callers with no consensus group to keep their changes.
#pragma once

#include <memory>

#include "engine/ports/disk.h"
#include "engine/runtime/task_group.h"
#include "engine/storage/frozen_map.h"

namespace asterism {

class WriteAheadLog;

/// A store with a log before it: what was applied is on disk within 10 ms, or when durable() completes; a crash leaves
/// a beginning of the changes, each whole. Used by one core.
class DurableMap final : public OrderedMap {
 public:
  struct Options {
    std::string directory;
    /// Names the log for good where this opening creates it. Draw it from Random.
    uint64_t new_log_id = 1;
    uint64_t memory_bytes = 8 << 20;    // of changes that wait for a flush, and again of what was read
    bool background_compaction = true;  // see KeyValueStore
  };

  /// The disk and the executor outlive it. Errors: corrupt, io, no_space.
  static Task<Result<std::unique_ptr<DurableMap>>> open(Disk& disk, Executor& executor, Options options);
  ~DurableMap() override;

  Result<std::optional<Bytes>> get(BytesView key) const override { return store_->get(key); }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override;
  /// Errors: overloaded where the caller did not wait for room(), and what broke the log or the store.
  Status apply(std::span<const Change> changes) override;

  /// As it is now.
  std::unique_ptr<FrozenMap> freeze() const { return std::make_unique<FrozenMap>(*store_, Bytes(), Bytes()); }

  /// Completes when everything that was applied before survives a loss of power.
  Task<Status> durable();
  /// Waits until the disk has caught up, before a burst of changes of up to `burst_bytes`.
  Task<Status> room();
  static constexpr uint64_t burst_bytes = 256 << 20;

 private:
  explicit DurableMap(Executor& executor);
  Status replay(const Record& record);
  Status put(BytesView changes, Position position);
  Task<void> flush();

  std::unique_ptr<KeyValueStore> store_;
  std::unique_ptr<WriteAheadLog> log_;
  Position latest_;
  bool flushing_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism
