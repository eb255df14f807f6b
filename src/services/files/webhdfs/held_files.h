// Contents that mounted folders have open, so that programs read them to the end after another client removed or
// replaced the file.
#pragma once

#include <map>

#include "engine/runtime/task_group.h"
#include "services/files/files.h"

namespace asterism::webhdfs {

/// Kept in this node's memory. Used by one core.
class HeldFiles {
 public:
  /// Unless the hold is renewed; and up to as long again.
  static constexpr Duration held_for = 60s;
  static constexpr size_t memory_bytes_max = 32 << 20;
  /// A user's name, and a number that the client chose.
  using Key = std::pair<std::string, uint64_t>;

  explicit HeldFiles(Executor& executor);

  /// Begins or renews a hold. Without a reader, or without room for it, an earlier one stays. False where none is held.
  bool hold(const Key& key, std::shared_ptr<FileReader> reader);
  void release(const Key& key);
  /// Null where none is held.
  std::shared_ptr<FileReader> find(const Key& key) const;

 private:
  struct Held {
    std::shared_ptr<FileReader> reader;
    Instant until;
  };
  Task<void> release_expired();

  Executor& executor_;
  std::map<Key, Held> held_;
  size_t memory_bytes_ = 0;
  TaskGroup tasks_;
};

}  // namespace asterism::webhdfs
