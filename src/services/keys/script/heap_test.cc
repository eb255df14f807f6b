#include "services/keys/script/heap.h"

#include <gtest/gtest.h>

#include <vector>

namespace asterism::keys::script {
namespace {

char* allocate_block(Heap& heap, size_t size) { return static_cast<char*>(heap.resize(nullptr, 0, size)); }

void begin_run(Heap& heap) { heap.restore(heap.save(), Heap::Purpose::run); }

TEST(ScriptHeap, ReusesAFreedBlockForItsSizeOnly) {
  Heap heap;
  char* block = allocate_block(heap, 40);
  heap.release(block, 40);
  EXPECT_NE(allocate_block(heap, 64), block);
  EXPECT_EQ(allocate_block(heap, 48), block);
}

TEST(ScriptHeap, KeepsTheBytesOfAResizedBlock) {
  Heap heap;
  begin_run(heap);
  void* block = allocate_block(heap, 4);
  std::memcpy(block, "text", 4);
  size_t old_size = 4;
  for (const size_t size : {100, 5000, 90000, 2000, 4}) {
    block = heap.resize(block, old_size, size);
    old_size = size;
    EXPECT_EQ(BytesView(static_cast<char*>(block), 4), "text") << size;
  }
}

TEST(ScriptHeap, RestoresBytesAndFreeBlocks) {
  Heap heap;
  char* large = allocate_block(heap, 5000);
  char* freed = allocate_block(heap, 16);
  large[4999] = 'a';
  heap.release(freed, 16);
  const Heap::Image image = heap.save();
  const size_t used = heap.used_bytes();

  for (int run = 0; run < 2; ++run) {
    heap.restore(image, Heap::Purpose::run);
    EXPECT_EQ(heap.used_bytes(), used);
    EXPECT_EQ(std::exchange(large[4999], 'b'), 'a');
    EXPECT_EQ(allocate_block(heap, 16), freed);
    EXPECT_NE(allocate_block(heap, 1 << 20), nullptr);
  }
}

TEST(ScriptHeap, GivesTheSameOffsetsAtAnotherAddress) {
  const auto offsets_in = [](Heap& heap) {
    begin_run(heap);
    std::vector<size_t> offsets;
    for (size_t size = 1; size < 3000; size += 37) {
      char* block = allocate_block(heap, size);
      if (size <= small_block_bytes_max) offsets.push_back(heap.offset_of(block));
      if (size % 3 == 0) heap.release(block, size);
    }
    return offsets;
  };
  Heap one;
  Heap other;
  EXPECT_EQ(offsets_in(one), offsets_in(other));
}

TEST(ScriptHeap, CountsSmallAndLargeBlocksAgainstOneLimit) {
  Heap heap;
  begin_run(heap);
  const size_t size = memory_bytes_max - heap.used_bytes() - 16;
  char* large = allocate_block(heap, size);
  ASSERT_NE(large, nullptr);
  EXPECT_NE(allocate_block(heap, 16), nullptr);
  EXPECT_EQ(allocate_block(heap, 1), nullptr);
  EXPECT_EQ(allocate_block(heap, 2000), nullptr);
  heap.release(large, size);
  EXPECT_NE(allocate_block(heap, 2000), nullptr);
  EXPECT_EQ(allocate_block(heap, SIZE_MAX), nullptr);
}

TEST(ScriptHeap, PutsNoNewBlockAmongTheLibrary) {
  Heap heap;
  char* freed_before = allocate_block(heap, 64);
  char* freed_after = allocate_block(heap, 64);
  heap.release(freed_before, 64);
  heap.seal_library();
  EXPECT_TRUE(heap.is_library(freed_after));
  heap.release(freed_after, 64);
  EXPECT_FALSE(heap.is_library(allocate_block(heap, 64)));
}

}  // namespace
}  // namespace asterism::keys::script
