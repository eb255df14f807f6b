// While bulk data passes a node, the allocator keeps freed memory longer. See docs/internals/building.md#allocator.
#pragma once

namespace asterism {

/// A service sets this flag for each large piece of a stream. The node clears it (node/memory_governor.h).
inline constinit thread_local bool has_passed_bulk_data = false;

/// Tells the allocator whether to keep freed memory longer. Null unless the program's allocator can do that.
inline constinit void (*keep_freed_memory)(bool keeps) = nullptr;

}  // namespace asterism
