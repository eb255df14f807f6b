// Work on many items, a bounded number of them at a time.
#pragma once

#include <functional>

#include "engine/runtime/task.h"

namespace asterism {

/// Calls `each` with the numbers below `count` in order, with at most `at_once` calls in flight. Cancelling the task
/// cancels the calls.
Task<void> in_parallel(size_t count, size_t at_once, std::function<Task<void>(size_t)> each);

/// Like in_parallel(), for calls that return an `expected<void, …>`. After the first error it starts no more calls,
/// waits for those in flight, and returns that error.
template <class Outcome>
Task<Outcome> in_parallel_until_error(size_t count, size_t at_once, std::function<Task<Outcome>(size_t)> each) {
  Outcome outcome;
  co_await in_parallel(count, at_once, [&](size_t number) -> Task<void> {
    if (!outcome) co_return;
    Outcome done = co_await each(number);
    if (outcome) outcome = std::move(done);
  });
  co_return outcome;
}

}  // namespace asterism
