// Keeps the parsing and planning of a long statement off the core.
#pragma once

#include "engine/runtime/compute.h"
#include "services/databases/shards/routing/sql_errors.h"

namespace asterism::databases::shards {

/// `work` must capture by value, and return a Result. Fails with SQL errors.
template <class Work>
Task<std::invoke_result_t<Work&>> work_on_text(Compute& compute, size_t text_bytes, Work work) {
  constexpr size_t core_bytes_max = 16 << 10, bytes_per_us = 10;
  constexpr std::string_view insufficient_resources = "53000";
  if (text_bytes <= core_bytes_max) co_return work();
  auto done = co_await run_computation(compute, static_cast<int64_t>(text_bytes / bytes_per_us) * 1us, std::move(work));
  if (!done && !is_sql_error(done.error())) co_return sql_error(insufficient_resources, done.error().message);
  co_return done;
}

}  // namespace asterism::databases::shards
