// How a request whose size a client decides gives way. See docs/internals/scheduling.md.
#pragma once

#include "engine/runtime/fiber.h"

namespace asterism {

/// For a coroutine's loop: `co_await slicer.after_item()` gives way each millisecond, by the count or by the clock. A
/// short loop never waits, and reads no clock.
class Slicer : Resumption {
 public:
  /// An item that takes less than some microseconds.
  Slicer& after_item() { return after(item_work); }
  /// An item of so many units (engine/base/work.h).
  Slicer& after(uint64_t units) {
    work_ += units;
    return *this;
  }
  /// An item that may take any time.
  Slicer& after_call() { return after(checked_every_work); }

  bool await_ready() const noexcept { return false; }
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> self) {
    if (!is_over(*self.promise().executor)) return false;
    work_ = checked_work_ = 0;
    first_checked_at_.reset();
    suspend(self);
    resume_long();
    return true;
  }
  void await_resume() const noexcept {}

 private:
  static constexpr uint64_t item_work = 4, checked_every_work = 1000;

  bool is_over(const Executor& executor) {
    if (work_ >= executor.slice_work()) return true;
    if (work_ - checked_work_ < checked_every_work) return false;
    checked_work_ = work_;
    const Instant now = executor.now();
    if (!first_checked_at_) first_checked_at_ = now;
    return now - *first_checked_at_ >= Executor::slice_time;
  }

  uint64_t work_ = 0, checked_work_ = 0;  // in this slice
  std::optional<Instant> first_checked_at_;
};

/// Runs the function on a Fiber: anything on the core may run where it calls spend_work(). If the task is cancelled,
/// the function runs to its end at once.
inline Task<void> in_slices(std::move_only_function<void()> function) {
  Fiber fiber(co_await current_executor(), std::move(function));
  if (!fiber.resume()) co_await fiber.finish();
}

/// What in_slices_if() returns, to be awaited at once.
class [[nodiscard]] MaybeInSlices {
 public:
  MaybeInSlices() = default;
  explicit MaybeInSlices(Task<void> task) : task_(std::move(task)) {}

  bool await_ready() const noexcept { return !task_; }
  template <class Promise>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> self) {
    return std::move(*task_).operator co_await().await_suspend(self);
  }
  void await_resume() const noexcept {}

 private:
  std::optional<Task<void>> task_;
};

/// As in_slices() for a large request. For a small one it calls the function, which costs no frame and no fiber.
template <class Function>
MaybeInSlices in_slices_if(bool is_large, Function function) {
  if (is_large) [[unlikely]]
    return MaybeInSlices(in_slices(std::move(function)));
  function();
  return {};
}

}  // namespace asterism
