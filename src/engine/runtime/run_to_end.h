// run_to_end: for a change in several steps that must not stop halfway when its caller is cancelled.
#pragma once

#include <memory>
#include <optional>

#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"

namespace asterism {

/// Runs `task` in `owner` and yields its result. If the caller is cancelled, the task goes on and its result is
/// destroyed. So the task must end by a deadline and refer to nothing of the caller's; `owner` must outlive the caller.
template <class T>
Task<T> run_to_end(TaskGroup& owner, Task<T> task) {
  struct Outcome {
    std::optional<T> value;
    Event ready;
  };
  const auto run = [](Task<T> owned, std::shared_ptr<Outcome> into) -> Task<void> {
    into->value.emplace(co_await std::move(owned));
    into->ready.set();
  };
  const auto outcome = std::make_shared<Outcome>();
  owner.spawn(run(std::move(task), outcome));
  co_await outcome->ready.wait();
  co_return std::move(*outcome->value);
}

}  // namespace asterism
