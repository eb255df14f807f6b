// Work on many items, a bounded number of them at a time.
#pragma once

#include <functional>

#include "engine/runtime/task.h"

namespace asterism {

/// Calls `each` with the numbers below `count` in their order, and has at most `at_once` calls under way. Cancelling it
/// cancels them.
Task<void> in_parallel(size_t count, size_t at_once, std::function<Task<void>(size_t)> each);

/// The same for calls that yield an `expected<void, …>`. None begins after the first error, which is the outcome once
/// the others have ended.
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
