// The memory of a Lua state, which can be saved and restored. The offset of each block and the point at which the limit
// is reached depend only on the restored image and the calls since then. Pure.
#pragma once

#include <array>
#include <memory>

#include "engine/base/bytes.h"

namespace asterism::keys::script {

inline constexpr size_t memory_bytes_max = 64 << 20;
inline constexpr size_t small_block_bytes_max = 1024;

/// Small blocks, among them all tables, functions and coroutines, lie in one arena. So do large blocks while an image
/// is built. During a run they come from malloc, so that freeing them leaves no holes.
class Heap {
  static constexpr size_t granule_bytes = 16;

  struct Arena {
    size_t top = granule_bytes;  // offset 0 means no block
    size_t library_end = 0;
    /// For each size in granules, the offset of a free block, which holds the offset of the next.
    std::array<uint32_t, small_block_bytes_max / granule_bytes + 1> free_lists{};
  };

 public:
  /// Holds addresses, so it fits only the heap that saved it.
  struct Image {
    Arena arena;
    Bytes bytes;
  };
  enum class Purpose { build_image, run };

  Heap();
  Heap(const Heap&) = delete;
  Heap& operator=(const Heap&) = delete;
  ~Heap() { free_large_blocks(); }

  /// As realloc, for a `size` above 0. Null at the limit.
  void* resize(void* block, size_t old_size, size_t size);
  void release(void* block, size_t size);

  Image save() const;
  void restore(const Image& image, Purpose purpose);
  /// After this the state is unusable until the next restore.
  void free_large_blocks();

  /// Declares all present blocks to be the library's. No later block takes the place of one of them.
  void seal_library();
  bool is_library(const void* object) const { return offset_of(object) < arena_.library_end; }
  /// Stands for the address of a small block wherever a script could observe it.
  size_t offset_of(const void* object) const {
    return reinterpret_cast<uintptr_t>(object) - reinterpret_cast<uintptr_t>(memory_.get());
  }
  size_t arena_bytes() const { return arena_.top; }
  size_t used_bytes() const { return arena_.top + large_bytes_; }

 private:
  /// Precedes a block from malloc.
  struct Link {
    Link* previous;
    Link* next;
  };

  static size_t granules_of(size_t size) { return (size + granule_bytes - 1) / granule_bytes; }
  bool is_in_arena(const void* block) const { return offset_of(block) < arena_.top; }
  void* allocate(size_t size);
  void* allocate_large(size_t size);

  std::unique_ptr<char[]> memory_;
  Arena arena_;
  Purpose purpose_ = Purpose::build_image;
  Link large_blocks_{&large_blocks_, &large_blocks_};
  size_t large_bytes_ = 0;
};

}  // namespace asterism::keys::script
