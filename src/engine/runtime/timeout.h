// with_deadline: the result of a task, or `timeout` and a destroyed task.
#pragma once

#include <algorithm>

#include "engine/base/result.h"
#include "engine/runtime/task.h"

namespace asterism {

namespace detail {

struct NeverGoesOn {
  bool operator()() const { return false; }
};

/// Runs a child beside a timer; whichever comes first resumes the parent.
template <class T, class GoesOn = NeverGoesOn>
class DeadlineAwaiter : Resumption {
 public:
  DeadlineAwaiter(Task<Result<T>> child, Instant deadline) : child_(std::move(child)), deadline_(deadline) {}
  DeadlineAwaiter(Task<Result<T>> child, Duration limit, Instant deadline = Instant::never(), GoesOn goes_on = {})
      : child_(std::move(child)), deadline_(deadline), limit_(limit), goes_on_(std::move(goes_on)) {}
  bool await_ready() const noexcept { return false; }
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> self) {
    suspend(self);
    const Instant first = next_look();
    child_.start(executor(), *this);
    if (child_.done()) {
      forget();
      return false;
    }
    timer_.emplace(executor());
    arm(first);
    return true;
  }
  Result<T> await_resume() {
    timer_.reset();
    if (child_.done()) return child_.take();
    // Its frame goes now, not when the awaiting expression ends.
    auto dropped = std::move(child_);
    return fail(ErrorCode::timeout, "the deadline passed");
  }

 private:
  Instant next_look() { return limit_ ? std::min(deadline_, executor().now() + *limit_) : deadline_; }
  void arm(Instant at) {
    timer_->arm(at, [this] { goes_on_() && executor().now() < deadline_ ? arm(next_look()) : resume_later(); });
  }

  Task<Result<T>> child_;
  Instant deadline_{0};
  std::optional<Duration> limit_;
  std::optional<Timer> timer_;
  [[no_unique_address]] GoesOn goes_on_;
};

}  // namespace detail

/// Makes a task that cannot fail fit the functions below.
template <class T>
Task<Result<T>> as_result(Task<T> task) {
  if constexpr (std::is_void_v<T>) {
    co_await std::move(task);
    co_return Status();
  } else {
    co_return co_await std::move(task);
  }
}

/// Awaits `task` until `deadline`; then destroys it and yields `timeout`. `Result<T> r = co_await with_deadline(…)`.
template <class T>
detail::DeadlineAwaiter<T> with_deadline(Instant deadline, Task<Result<T>> task) {
  return detail::DeadlineAwaiter<T>(std::move(task), deadline);
}

/// The same, counted from when it is awaited.
template <class T>
detail::DeadlineAwaiter<T> with_timeout(Duration limit, Task<Result<T>> task) {
  return detail::DeadlineAwaiter<T>(std::move(task), limit);
}

/// The same, but the limit is counted again as often as `goes_on()` says so at its end, up to the deadline.
template <class T, class GoesOn>
detail::DeadlineAwaiter<T, GoesOn> with_timeout_unless(Duration limit, GoesOn goes_on, Instant deadline,
                                                       Task<Result<T>> task) {
  return detail::DeadlineAwaiter<T, GoesOn>(std::move(task), limit, deadline, std::move(goes_on));
}

}  // namespace asterism
