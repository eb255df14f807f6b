// For tests: destroys a task at each point where it can be cancelled.
//
//   for_each_cancel_point([](size_t point) {
//     Rig rig;
//     const bool cancelled = rig.run(cancel_at(point, rig.log.append("first")));
//     EXPECT_TRUE(rig.run(rig.log.append("second")));
//     return cancelled;
//   });
#pragma once

#include <gtest/gtest.h>

#include <functional>

#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"

namespace asterism {

namespace detail {

template <class T>
Task<void> without_result(Task<T> task) {
  (void)co_await std::move(task);
}

/// Resumes at most one coroutine of `executor`. Other work is queued before it, so that next_stage() suspends and
/// a coroutine that asks for a long_turn() does not get it in the same run.
inline void resume_one(Executor& executor) {
  struct Other final : Ready {
    void run() override {}
  } other, other_long;
  executor.post(other);
  const bool ran_long_work = executor.run(0) > 0;
  if (ran_long_work) return;
  other.unqueue();
  while (!other.queued() && !executor.idle()) {
    executor.post(other);
    executor.post_long(other_long);
    executor.run(1);
  }
}

}  // namespace detail

/// Runs `task` and destroys it at `point`. Each suspension has two points: 2n when the task has suspended for the n-th
/// time, and 2n + 1 when it has been woken but has not run yet. False if the task finished before the point.
/// The task runs on an executor of its own, so it must not leave current_executor() with an object that outlives it.
template <class T>
Task<bool> cancel_at(size_t point, Task<T> task) {
  Executor& outer = co_await current_executor();
  WaitQueue woken;
  Executor own(outer.clock());
  own.on_work([&] { woken.wake_all(); });
  TaskGroup group(own);
  group.spawn(detail::without_result(std::move(task)));
  for (size_t suspended = 0;; suspended += 2) {
    detail::resume_one(own);
    if (group.size() == 0) co_return false;
    if (point == suspended) co_return true;
    Timer alarm(outer);
    if (const auto due = own.next_deadline()) alarm.arm(*due, [&] { woken.wake_all(); });
    if (own.idle())
      co_await woken.wait();
    else
      co_await yield_now();
    if (point == suspended + 1) co_return true;
  }
}

/// Calls `attempt` with the points 0, 1, 2… until it returns false, which it takes from cancel_at(), or the test fails.
inline void for_each_cancel_point(const std::function<bool(size_t point)>& attempt) {
  for (size_t point = 0; !testing::Test::HasFailure(); ++point) {
    SCOPED_TRACE(testing::Message() << "cancelled at point " << point);
    if (attempt(point)) continue;
    EXPECT_GT(point, 0u) << "the task never suspended";
    return;
  }
}

}  // namespace asterism
