#include "engine/runtime/real/allocator.h"

#include <mimalloc.h>
#include <sys/mman.h>

#include <cstdint>
#include <cstdlib>
#include <new>

#include "engine/base/bulk_data.h"

namespace asterism {

static void set_decommit_delay(bool is_long) {
  // By default sleeping threads keep more free memory. Not at once: memory that is free between two batches of requests
  // would come back page by page, thousands of times a second.
  constexpr long usual_ms = 5, long_ms = 100;
  mi_option_set(mi_option_decommit_delay, is_long ? long_ms : usual_ms);
}

void tune_allocator() {
  set_decommit_delay(false);
  keep_freed_memory = set_decommit_delay;
  // With any delay, a free segment of 32 MiB stays resident until a later one's release comes upon it by chance.
  mi_option_set(mi_option_segment_decommit_delay, 0);
}

/// Large blocks begin at such a boundary, which is also one of pages on every processor.
static constexpr size_t allocator_slice_bytes = 64 << 10;
static constexpr size_t returned_block_bytes_min = 4 << 20;

/// mimalloc would keep the pages until the thread that has allocated the block uses the same segment again.
[[gnu::noinline]] static void free_with_pages(void* block) {
  const size_t bytes = mi_usable_size(block) / allocator_slice_bytes * allocator_slice_bytes;
  if (bytes >= returned_block_bytes_min) (void)::madvise(block, bytes, MADV_DONTNEED);
  mi_free(block);
}

static void free_block(void* block) {
  if (reinterpret_cast<uintptr_t>(block) % allocator_slice_bytes == 0) return free_with_pages(block);
  mi_free(block);
}

}  // namespace asterism

// These take the place of mimalloc's own, for the libraries too. It still serves malloc() and new.
// NOLINTBEGIN(misc-new-delete-overloads,readability-inconsistent-declaration-parameter-name)
extern "C" void free(void* block) noexcept { asterism::free_block(block); }
void operator delete(void* block) noexcept { asterism::free_block(block); }
void operator delete(void* block, size_t) noexcept { asterism::free_block(block); }
void operator delete[](void* block) noexcept { asterism::free_block(block); }
void operator delete[](void* block, size_t) noexcept { asterism::free_block(block); }
// NOLINTEND(misc-new-delete-overloads,readability-inconsistent-declaration-parameter-name)
