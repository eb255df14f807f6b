#include "engine/runtime/in_parallel.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/runtime/task_group.h"

namespace asterism {

Task<void> in_parallel(size_t count, size_t at_once, std::function<Task<void>(size_t)> each) {
  ASSERT(at_once > 0);
  size_t next = 0;
  const auto take_numbers = [&]() -> Task<void> {
    while (next < count) co_await each(next++);
  };
  TaskGroup others(co_await current_executor());
  for (size_t i = 1; i < std::min(count, at_once); ++i) others.spawn(take_numbers());
  co_await take_numbers();
  co_await others.join();
}

}  // namespace asterism
