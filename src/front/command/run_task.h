// Commands that ask over the network: their tasks on the loop of this process.
#pragma once

#include <optional>

#include "engine/runtime/real/core.h"
#include "engine/runtime/task_group.h"

namespace asterism {

/// Runs the loop until the task is done. Nothing where `*interrupted` becomes true before: the task is then destroyed.
template <class T>
std::optional<T> run_task(RealCore& core, Task<T> task, const bool* interrupted = nullptr) {
  std::optional<T> out;
  TaskGroup tasks(core.executor());
  const auto keep = [](Task<T> from, std::optional<T>& to) -> Task<void> { to.emplace(co_await std::move(from)); };
  tasks.spawn(keep(std::move(task), out));
  core.run_until([&] { return tasks.size() == 0 || (interrupted != nullptr && *interrupted); }, 24h * 365);
  return out;
}

}  // namespace asterism
