// Keeps a step that reads sources or fills views short while writes wait for it.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "engine/ports/clock.h"

namespace asterism::streams {

/// What the step of a flow with plain tables knows of their writers.
struct Writers {
  const Clock* clock = nullptr;  // null in other flows
  /// A write waits, or one is likely to come. The core may set it during the step.
  std::shared_ptr<const std::atomic<bool>> are_active{};

  bool wait() const { return clock != nullptr && are_active->load(std::memory_order_relaxed); }
};

/// Sizes the waves of one kind of work in one step. What a row costs is not known before it has passed, so the first
/// wave has one. Without a clock, all waves are full.
class WavePace {
 public:
  /// Both are processor time.
  static constexpr Duration wave_time = 1ms, time_beside_writers = 2ms;
  static constexpr size_t growth_max = 4;

  /// `writers` must outlive it.
  WavePace(const Writers& writers, size_t rows_max) : writers_(writers), rows_max_(rows_max), rows_(rows_max) {
    if (writers.clock == nullptr) return;
    rows_ = 1;
    began_ = latest_ = writers.clock->thread_time();
  }

  /// Of the next wave.
  size_t rows() const { return rows_; }
  void end_wave() {
    if (writers_.clock == nullptr) return;
    const Duration now = writers_.clock->thread_time();
    const Duration took = std::max<Duration>(now - std::exchange(latest_, now), wave_time / int64_t{growth_max});
    rows_ = std::clamp<size_t>(static_cast<int64_t>(rows_) * wave_time / took, 1, rows_max_);
  }
  bool has_time() const { return !writers_.wait() || latest_ - began_ < time_beside_writers; }

 private:
  const Writers& writers_;
  const size_t rows_max_;
  size_t rows_;
  Duration began_{0}, latest_{0};
};

}  // namespace asterism::streams
