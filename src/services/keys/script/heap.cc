#include "services/keys/script/heap.h"

#include <algorithm>
#include <cstdlib>

#include "engine/base/assert.h"

namespace asterism::keys::script {

// The arena is not initialised, so only the pages that scripts have used are resident.
Heap::Heap() : memory_(std::make_unique_for_overwrite<char[]>(memory_bytes_max)) {}

void* Heap::resize(void* block, size_t old_size, size_t size) {
  ASSERT(size > 0);
  if (block == nullptr) return allocate(size);
  // The arena does not reuse a large block, so a smaller copy would only make the image larger.
  if (old_size > small_block_bytes_max && size <= old_size && is_in_arena(block)) return block;
  void* moved = allocate(size);
  if (moved == nullptr) return nullptr;
  std::memcpy(moved, block, std::min(old_size, size));
  release(block, old_size);
  return moved;
}

void* Heap::allocate(size_t size) {
  if (size > memory_bytes_max) return nullptr;
  const bool is_small = size <= small_block_bytes_max;
  if (!is_small && purpose_ == Purpose::run) return allocate_large(size);
  const size_t granules = granules_of(size);
  if (is_small && arena_.free_lists[granules] != 0) {
    char* block = memory_.get() + arena_.free_lists[granules];
    arena_.free_lists[granules] = load_little_endian<uint32_t>(block);
    return block;
  }
  if (used_bytes() + granules * granule_bytes > memory_bytes_max) return nullptr;
  char* block = memory_.get() + arena_.top;
  arena_.top += granules * granule_bytes;
  return block;
}

void* Heap::allocate_large(size_t size) {
  if (used_bytes() + size > memory_bytes_max) return nullptr;
  auto* link = static_cast<Link*>(std::malloc(sizeof(Link) + size));
  ASSERT(link != nullptr);
  *link = {.previous = &large_blocks_, .next = large_blocks_.next};
  link->previous->next = link;
  link->next->previous = link;
  large_bytes_ += size;
  return link + 1;
}

void Heap::release(void* block, size_t size) {
  if (!is_in_arena(block)) {
    Link* link = static_cast<Link*>(block) - 1;
    link->previous->next = link->next;
    link->next->previous = link->previous;
    large_bytes_ -= size;
    std::free(link);
    return;
  }
  // Large blocks have no free list, and a table in the place of a block of the library would be read-only.
  if (size > small_block_bytes_max || is_library(block)) return;
  uint32_t& first = arena_.free_lists[granules_of(size)];
  store_little_endian(static_cast<char*>(block), first);
  first = static_cast<uint32_t>(offset_of(block));
}

Heap::Image Heap::save() const {
  ASSERT(large_bytes_ == 0);
  return {.arena = arena_, .bytes = Bytes(memory_.get(), arena_.top)};
}

void Heap::restore(const Image& image, Purpose purpose) {
  free_large_blocks();
  std::memcpy(memory_.get(), image.bytes.data(), image.bytes.size());
  arena_ = image.arena;
  purpose_ = purpose;
}

void Heap::free_large_blocks() {
  for (Link* link = large_blocks_.next; link != &large_blocks_;) {
    Link* next = link->next;
    std::free(link);
    link = next;
  }
  large_blocks_ = {.previous = &large_blocks_, .next = &large_blocks_};
  large_bytes_ = 0;
}

void Heap::seal_library() {
  arena_.library_end = arena_.top;
  arena_.free_lists = {};
}

}  // namespace asterism::keys::script
