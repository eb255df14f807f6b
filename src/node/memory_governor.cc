#include "node/memory_governor.h"

#include <algorithm>
#include <utility>

#include "engine/base/bulk_data.h"

namespace asterism {

uint32_t next_memory_allowance(uint32_t allowance, uint64_t resident_bytes, uint64_t budget_bytes) {
  // The program's own pages would otherwise keep the caches of a small budget empty.
  constexpr uint64_t program_bytes = 24 << 20;
  const uint64_t high_bytes = budget_bytes / 4 * 3 + program_bytes;
  const uint64_t low_bytes = high_bytes - budget_bytes / 8;
  if (resident_bytes > high_bytes) return std::max(allowance * 3 / 4, least_memory_allowance);
  if (resident_bytes < low_bytes) return std::min(allowance + 1, whole_memory_allowance);
  return allowance;
}

void MemoryGovernor::follow_bulk_data() {
  constexpr uint32_t bulk_looks = 10;
  if (std::exchange(has_passed_bulk_data, false)) bulk_looks_left_ = bulk_looks;
  if (bulk_looks_left_ == 0 || keep_freed_memory == nullptr) return;
  --bulk_looks_left_;
  keep_freed_memory(bulk_looks_left_ > 0 && memory_allowance == whole_memory_allowance);
}

void MemoryGovernor::adjust() {
  constexpr Duration work_least = 5ms;
  if (environment_ == nullptr) return;
  follow_bulk_data();
  const Duration processor_time = environment_->processor_time();
  // An idle node allocates nothing, and measuring would be much of its work.
  if (processor_time - processor_time_ < work_least) return;
  processor_time_ = processor_time;
  if (const std::optional<uint64_t> resident = environment_->resident_bytes())
    memory_allowance = next_memory_allowance(memory_allowance, *resident, budget_bytes_);
}

}  // namespace asterism
