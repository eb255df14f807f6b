// The time by which a sandbox charges its processes.
#pragma once

#include <algorithm>

#include "engine/ports/clock.h"

namespace asterism::applications::lua {

/// The thread's processor time, which stands still while a busy machine runs something else. That clock is slow to
/// read, so the monotonic one fills in between two readings: a result may be up to `read_every` too high.
class WorkClock {
 public:
  static constexpr Duration read_every = 1ms;

  /// The clock must outlive it.
  explicit WorkClock(const Clock& clock) : clock_(clock), read_at_(clock.now()), read_(clock.thread_time()) {}

  /// It never goes back, so the errors of its differences do not add up.
  Duration now() {
    const Instant now = clock_.now();
    if (now - read_at_ >= read_every) {
      read_at_ = now;
      read_ = clock_.thread_time();
    }
    latest_ = std::max(latest_, read_ + (now - read_at_));
    return latest_;
  }

 private:
  const Clock& clock_;
  Instant read_at_;
  Duration read_;
  Duration latest_{};
};

}  // namespace asterism::applications::lua
