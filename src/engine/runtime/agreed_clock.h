// The clock of a core's code: the machine's, but with the cluster's wall time while the machine's is wrong.
#pragma once

#include <atomic>
#include <optional>

#include "engine/ports/clock.h"

namespace asterism {

/// The agreed time advances with the monotonic clock, so a jump of the machine's wall clock never shows.
/// engine/cluster/clock_watch.h sets it. Until then, and outside of nodes, this is the machine's clock.
class AgreedClock final : public Clock {
 public:
  /// The machine's clock must outlive it.
  explicit AgreedClock(const Clock& machine) : machine_(machine) {}

  Instant now() const override { return machine_.now(); }
  WallTime wall_now() const override;
  bool is_trusted() const override { return !is_doubted_; }
  Duration thread_time() const override { return machine_.thread_time(); }

  const Clock& machine() const { return machine_; }
  std::optional<WallTime> agreed() const;
  /// Whether the machine's wall clock differs from the agreed time by more than the tolerance.
  bool is_off() const;
  /// The time that doubt() was given, continued by the monotonic clock.
  WallTime earliest() const;

  void agree(WallTime time, Duration tolerance);
  /// No majority has agreed on a time. Until one does, wall_now() goes on from `earliest`.
  void doubt(WallTime earliest);
  /// The machine's clock is trusted again.
  void reset();

 private:
  static constexpr int64_t no_offset = INT64_MIN;

  int64_t monotonic_us() const { return machine_.now().ns / 1000; }
  bool differ(WallTime one, WallTime other) const { return std::abs(one.us - other.us) > tolerance_us_; }

  const Clock& machine_;
  // Offsets are wall time minus monotonic time. Other threads read the clock too.
  std::atomic<int64_t> agreed_offset_us_ = no_offset, tolerance_us_ = 0, earliest_offset_us_ = 0;
  std::atomic<bool> is_doubted_ = false;
};

}  // namespace asterism
