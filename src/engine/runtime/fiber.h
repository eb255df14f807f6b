// Fiber: a function that runs on a stack of its own, and so can give way deep inside code that knows no coroutines.
#pragma once

#include "engine/base/work.h"
#include "engine/runtime/task.h"

namespace asterism {

/// The function gives way in spend_work() when its slice is over. It must not await anything. Used by one core.
class Fiber final : public SuspendableWork {
 public:
  /// Nothing runs yet. The executor must outlive it.
  Fiber(Executor& executor, std::move_only_function<void()> function)
      : executor_(executor), function_(std::move(function)) {}
  Fiber(const Fiber&) = delete;
  /// Calls stop(), so all that the function uses must still be there.
  ~Fiber() { stop(); }

  /// Runs one slice. Says whether the function has ended.
  bool resume();
  /// Waits until its next slice may run: for a long turn of the executor.
  Task<void> next_turn();
  /// Runs the remaining slices.
  Task<void> finish();
  /// Lets a function that has begun run to its end at once: spend_work() returns false from now on. One that has not
  /// begun never does. Not from inside the function.
  void stop();
  /// Whether stop() came before the function's end.
  bool was_stopped() const { return was_stopped_; }
  /// For how long it has given way.
  Duration suspended_time() const { return suspended_time_; }

 private:
  struct Switch;

  bool check_slice() override;
  bool wait() override;
  bool claim_memory() override;
  uint64_t slice_work() const override { return executor_.slice_work(); }
  void plan_check();
  void suspend();

  Executor& executor_;
  std::move_only_function<void()> function_;
  void* stack_top_ = nullptr;  // null before its first slice and after its end
  void* context_ = nullptr;    // of the side that does not run: the function's, or its caller's
  const void* caller_stack_ = nullptr;
  size_t caller_stack_bytes_ = 0;
  bool has_ended_ = false, was_stopped_ = false, waits_ = false;
  uint64_t slice_ends_at_ = 0;  // in counted work
  std::optional<Instant> first_checked_at_;
  Duration suspended_time_{0};
};

}  // namespace asterism
