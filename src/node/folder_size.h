// The bytes of all files in a node's data folder, for `top`.
#pragma once

#include <optional>

#include "engine/ports/disk.h"
#include "engine/runtime/task_group.h"

namespace asterism {

/// Counts only when it is asked, and spends at most a hundredth of the time on it. The arguments must outlive it.
class FolderSize {
 public:
  FolderSize(Executor& executor, Disk& disk) : executor_(executor), disk_(disk), tasks_(executor) {}

  /// The latest count; none before the first has ended. Begins another if that one is old.
  std::optional<uint64_t> bytes();

 private:
  Task<void> count();

  Executor& executor_;
  Disk& disk_;
  std::optional<uint64_t> bytes_;
  Instant next_count_{0};
  TaskGroup tasks_;
};

}  // namespace asterism
