#include "engine/runtime/real/reserved_end.h"

#include <algorithm>
#include <cstring>

#include "engine/base/assert.h"
#include "engine/runtime/real/direct_writes.h"

namespace asterism {

constexpr uint64_t block_bytes = DirectWrites::block_bytes;

static uint64_t block_of(uint64_t offset) { return offset / block_bytes * block_bytes; }
static uint64_t blocks_for(uint64_t bytes) { return block_of(bytes + block_bytes - 1); }

void ReservedEnd::make_room(uint64_t bytes) {
  if (bytes <= capacity_) return;
  std::unique_ptr<char[], Free> larger(static_cast<char*>(std::aligned_alloc(block_bytes, bytes)));
  ASSERT(larger != nullptr);
  if (blocks_) std::memcpy(larger.get(), blocks_.get(), block_bytes);
  blocks_ = std::move(larger);
  capacity_ = bytes;
}

void ReservedEnd::follow(int descriptor, uint64_t end, const std::string& path) {
  if (impossible_ || blocks_for(end + 1) > reserved_) return;
  if (direct_.get() < 0) {
    auto opened = open_direct(descriptor, path);
    impossible_ = !opened;
    if (impossible_) return;
    direct_ = std::move(*opened);
  }
  const auto last_block = read_file_at(descriptor, block_of(end), end - block_of(end), path);
  if (!last_block || last_block->size() != end - block_of(end)) return;
  make_room(block_bytes);
  last_block->copy(blocks_.get(), last_block->size());
  // A page of the cache would have to be brought in line with each direct write.
  forget_cached(descriptor);
  end_ = end;
  ready_ = true;
}

bool ReservedEnd::takes(uint64_t offset, uint64_t bytes) const {
  return ready_ && offset == end_ && bytes <= most_bytes && blocks_for(offset + bytes) <= reserved_;
}

ReservedEnd::Blocks ReservedEnd::prepare(const Buffers& pieces) {
  uint64_t size = end_ - block_of(end_);
  make_room(blocks_for(size + size_of(pieces)));
  for (const Buffer& piece : pieces) {
    piece.view().copy(blocks_.get() + size, piece.size());
    size += piece.size();
  }
  std::memset(blocks_.get() + size, 0, blocks_for(size) - size);
  next_end_ = block_of(end_) + size;
  return {{blocks_.get(), blocks_for(size)}, block_of(end_)};
}

void ReservedEnd::advance() {
  const uint64_t last_block = block_of(next_end_) - block_of(end_);
  std::memmove(blocks_.get(), blocks_.get() + last_block, next_end_ - block_of(next_end_));
  end_ = next_end_;
}

}  // namespace asterism
