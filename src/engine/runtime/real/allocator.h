// Makes mimalloc return freed memory to the system. Only the program uses it. See docs/internals/building.md#allocator.
#pragma once

namespace asterism {

void tune_allocator();

}  // namespace asterism
