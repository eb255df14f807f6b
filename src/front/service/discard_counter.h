// Counts what a service discards for one reason, and says so in the log.
#pragma once

#include <optional>

#include "engine/base/log.h"
#include "engine/base/time.h"

namespace asterism {

/// Used by one core.
class DiscardCounter {
 public:
  /// The first discard is logged, and after that at most one in each such interval.
  static constexpr Duration line_every = 1min;

  /// `describe` returns what was discarded and why. It is called only if a line is written.
  void add(uint64_t count, const Log& log, Instant now, const auto& describe) {
    if (count == 0) return;
    total_ += count;
    if (logged_at_ && now - *logged_at_ < line_every) return;
    logged_at_ = now;
    log.info("{} ({} since this node started)", describe(), total_);
  }

  uint64_t total() const { return total_; }

 private:
  uint64_t total_ = 0;
  std::optional<Instant> logged_at_;
};

}  // namespace asterism
