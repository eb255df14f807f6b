// Counted work: how code that may run for long lets others have the event loop. See docs/internals/scheduling.md.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "engine/base/time.h"

namespace asterism {

/// What one unit of work takes, roughly.
inline constexpr Duration work_unit = std::chrono::nanoseconds(100);
/// The units for copying so many bytes into new memory.
constexpr uint64_t work_of_copy(uint64_t bytes) { return bytes / 128; }

/// Work that can be suspended: a Fiber (engine/runtime/fiber.h). The functions say whether it is still wanted.
class SuspendableWork {
 public:
  /// Gives way if its slice is over.
  virtual bool check_slice() = 0;
  /// Gives way for about a millisecond, also if nothing else is ready.
  virtual bool wait() = 0;
  /// Waits until no other work of the core holds much memory, and lets others wait from then on.
  virtual bool claim_memory() = 0;
  /// The units of work in one slice.
  virtual uint64_t slice_work() const = 0;

 protected:
  ~SuspendableWork() = default;
};

/// Names whom the event loop works for (engine/runtime/loop_meter.h). 0 is the node itself.
using LoopAccount = uint8_t;

struct ThreadWork {
  uint64_t counted = 0;
  uint64_t check_at = UINT64_MAX;
  SuspendableWork* suspendable = nullptr;  // null outside a fiber
  LoopAccount account = 0;
  std::string_view operation{};
};
extern constinit thread_local ThreadWork thread_work;

/// Counts work. On a fiber it may give way: anything else on the core may run before this returns. False if the fiber
/// was stopped: its result is not wanted, and the caller should end soon. Results must not depend on it otherwise.
inline bool spend_work(uint64_t units) {
  thread_work.counted += units;
  return thread_work.counted < thread_work.check_at || thread_work.suspendable->check_slice();
}

/// For work that holds more than some MiB: such fibers run one at a time. Returns as spend_work().
inline bool claim_much_memory() {
  return thread_work.suspendable == nullptr || thread_work.suspendable->claim_memory();
}
inline constexpr uint64_t much_memory_bytes = 8 << 20;

/// Says what runs now, for the report of a held loop. The text must outlive the present step of the executor.
inline void name_operation(std::string_view operation) { thread_work.operation = operation; }

/// A projection for sorting that counts each use.
template <class Projection>
auto counting(Projection projection) {
  return [projection](const auto& item) -> decltype(auto) {
    spend_work(1);
    return std::invoke(projection, item);
  };
}

}  // namespace asterism
