// What a service does with a request that RequestLimits::take() has refused: it delays the request, or rejects it.
#pragma once

#include "engine/runtime/task.h"
#include "front/access/request_limits.h"

namespace asterism {

/// How often a delayed request asks again.
inline constexpr Duration request_limit_poll = 10ms;

/// Ends when `limits` has admitted one request of the role. The arguments must outlive it.
inline Task<void> wait_for_request_limit(RequestLimits& limits, const std::string& role, Executor& executor) {
  do {
    co_await sleep_for(request_limit_poll);
  } while (!limits.take(role, executor.now()));
}

/// The message that rejects a request.
inline std::string over_limit_message(std::string_view role) {
  return fmt::format("role {} has made more than its requests_per_second", role);
}

}  // namespace asterism
