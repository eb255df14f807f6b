// Counts the work of a statement's computation, and stops it at a limit or when nobody awaits its result.
#pragma once

#include <atomic>

#include "services/streams/types/error.h"

namespace asterism::streams {

/// A unit of work takes about a nanosecond. Work is counted, not timed, so that simulated runs repeat. These are the
/// units for a byte that a function reads or writes, for a value of an expression, and for a row in an operator.
inline constexpr uint64_t byte_work = 8, value_work = 16, row_work = 64;
/// For a byte of a plan, over which the optimizer passes several times.
inline constexpr uint64_t plan_byte_work = 4;
/// For a call that cannot be interrupted, and that can take milliseconds even for short arguments.
inline constexpr uint64_t long_call_work = 10'000'000;

/// Counts the work of the thread that created it, until it is destroyed. Meters do not nest, and a coroutine must not
/// suspend while it has one. The result of work whose meter has stopped is meaningless, even if it is not an error.
class WorkMeter {
 public:
  /// Another thread may set `is_abandoned`, which must outlive the meter.
  explicit WorkMeter(uint64_t units_max, const std::atomic<bool>* is_abandoned = nullptr)
      : units_max_(units_max), is_abandoned_(is_abandoned) {
    current_ = this;
  }
  WorkMeter(const WorkMeter&) = delete;
  ~WorkMeter() { current_ = nullptr; }

  uint64_t units() const { return units_; }
  bool has_stopped() const {
    return units_ > units_max_ || (is_abandoned_ != nullptr && is_abandoned_->load(std::memory_order_relaxed));
  }

 private:
  friend bool count_work(uint64_t units);
  static constinit inline thread_local WorkMeter* current_ = nullptr;

  const uint64_t units_max_;
  const std::atomic<bool>* const is_abandoned_;
  uint64_t units_ = 0;
};

/// Returns whether the work may go on. It always may on a thread without a meter, as in the step of a view.
inline bool count_work(uint64_t units) {
  WorkMeter* const meter = WorkMeter::current_;
  if (meter == nullptr) return true;
  meter->units_ += units;
  return !meter->has_stopped();
}

inline std::unexpected<SqlError> work_stopped() {
  return sql_error(sqlstate::query_canceled, "the computation was stopped");
}

/// As count_work(). Errors: query_canceled.
inline SqlStatus charge_work(uint64_t units) {
  if (count_work(units)) [[likely]]
    return {};
  return work_stopped();
}

}  // namespace asterism::streams
