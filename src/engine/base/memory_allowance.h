// How much of their configured sizes a core's caches and buffers may use now. See docs/internals/scheduling.md#memory.
#pragma once

#include <cstdint>

namespace asterism {

inline constexpr uint32_t whole_memory_allowance = 16, least_memory_allowance = 2;

/// In sixteenths. The node lowers it while its resident memory is near its budget (node/memory_governor.h).
inline constinit thread_local uint32_t memory_allowance = whole_memory_allowance;

/// The present size of a cache or buffer. It may decide what is evicted, flushed or delayed, and never what is refused
/// or what a state machine does.
inline uint64_t allowed_bytes(uint64_t configured_bytes) {
  return configured_bytes - configured_bytes / whole_memory_allowance * (whole_memory_allowance - memory_allowance);
}

}  // namespace asterism
