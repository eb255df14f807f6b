// Port: time.
#pragma once

#include "engine/base/time.h"

namespace asterism {

/// Reads the clocks of one node. The calls cannot fail and may be made from any core. Waiting is the Executor's
/// business (engine/runtime/executor.h).
class Clock {
 public:
  virtual ~Clock() = default;
  /// Monotonic; does not count the time for which the machine was suspended.
  virtual Instant now() const = 0;
  /// May be skewed against other nodes and may step in either direction.
  virtual WallTime wall_now() const = 0;
  /// False while wall_now() could not be compared with a majority's clocks. Nothing may be deleted for its age then.
  virtual bool is_trusted() const { return true; }
  /// How long the calling thread has run on a processor. Unlike the other two, this is a system call. A simulated
  /// thread never waits for a processor.
  virtual Duration thread_time() const { return now() - Instant(); }
};

}  // namespace asterism
