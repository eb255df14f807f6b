// The Compute port as coroutines use it.
#pragma once

#include <atomic>
#include <memory>

#include "engine/ports/compute.h"
#include "engine/runtime/one_shot.h"

namespace asterism {

/// Yields the Result that `work` returns, or `overloaded`. The work must capture by value: when the awaiting task is
/// cancelled, work that has started runs to its end and its result is dropped; other work is skipped.
template <class Work>
Task<std::invoke_result_t<Work&>> run_computation(Compute& compute, Duration cost, Work work) {
  struct Shared {
    std::optional<std::invoke_result_t<Work&>> result;
    std::atomic<bool> awaited{true};
  };
  struct Interest {
    ~Interest() { shared->awaited = false; }
    std::shared_ptr<Shared> shared;
  } const interest{std::make_shared<Shared>()};

  auto job = [shared = interest.shared, owned = std::move(work)]() mutable {
    if (shared->awaited) shared->result.emplace(owned());
  };
  OneShot<void> ended;
  compute.run(cost, std::move(job), ended.callback());
  CO_TRY_STATUS(co_await ended.receive());
  co_return std::move(*interest.shared->result);
}

}  // namespace asterism
