// What the streams over blocks have in common.
//
// A stream's BlockSource outlives it. Calls do not overlap, and none follows a call that failed or was cancelled.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "engine/runtime/task.h"

namespace asterism::content {

/// Bytes that are pulled: a file, a CAR or a tar. A refusal is the error of the first call, so a server that pulls one
/// piece before it answers can still choose its status.
class PieceStream {
 public:
  /// A piece but the last has at least this size, and at most about a block more.
  static constexpr size_t piece_bytes_min = 64 << 10;

  virtual ~PieceStream() = default;
  /// Empty at the end.
  virtual Task<Result<Bytes>> next() = 0;
};

/// Tells a loop that may never wait when to let others run: `if (turns.is_due(bytes)) co_await long_turn();`
class TurnMeter {
 public:
  bool is_due(size_t bytes) {
    spent_ += step_cost + bytes;
    if (spent_ < turn_cost) return false;
    spent_ = 0;
    return true;
  }

 private:
  static constexpr size_t step_cost = 2 << 10, turn_cost = 1 << 20;  // in bytes that take as long

  size_t spent_ = 0;
};

}  // namespace asterism::content
