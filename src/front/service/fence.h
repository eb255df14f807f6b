// A fencing token: it keeps a writer that was replaced from writing after its successor.
#pragma once

#include <functional>
#include <string>

#include "engine/base/result.h"
#include "engine/runtime/task.h"

namespace asterism {

/// A write fails with wrong_epoch once the partition, or the files' namespace, has taken a write of the same writer
/// with a higher epoch.
struct Fence {
  std::string writer{};  // empty: the write is not fenced
  uint64_t epoch = 0;
  /// Succeeds only if no higher epoch had begun when it was called. What it refers to must outlive the write.
  std::function<Task<Status>()> confirm{};
};

inline std::unexpected<Error> fenced_off(std::string_view writer) {
  return fail(ErrorCode::wrong_epoch, "a later instance of {} has written since", writer);
}

}  // namespace asterism
