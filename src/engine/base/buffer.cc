#include "engine/base/buffer.h"

#include <algorithm>
#include <atomic>

#include "engine/base/assert.h"

namespace asterism {

namespace {

/// Capacities of the pool's blocks are multiples of the step, which also tells them from other strings.
constexpr size_t block_step_bytes = 16 << 10, block_bytes_max = pooled_bytes_max / 2;

/// A thread that finds another one in it does without the pool instead of waiting.
class BlockPool {
 public:
  /// Empty, with at most a quarter more room than was asked for.
  Bytes take(size_t capacity) {
    const auto fits = [&](const Bytes& block) {
      return block.capacity() >= capacity && block.capacity() <= capacity + capacity / 4;
    };
    Bytes block;
    if (!busy_.test_and_set(std::memory_order_acquire)) {
      if (const auto found = std::find_if(free_.rbegin(), free_.rend(), fits); found != free_.rend()) {
        block.swap(*found);
        free_.erase(std::prev(found.base()));
        bytes_ -= block.capacity();
      }
      busy_.clear(std::memory_order_release);
    }
    block.reserve(capacity);
    return block;
  }

  void put(Bytes block) {
    if (busy_.test_and_set(std::memory_order_acquire)) return;
    block.clear();
    bytes_ += block.capacity();
    free_.push_back(std::move(block));
    while (bytes_ > pooled_bytes_max) {
      bytes_ -= Bytes(std::move(free_.front())).capacity();
      free_.erase(free_.begin());
    }
    busy_.clear(std::memory_order_release);
  }

 private:
  std::atomic_flag busy_;
  std::vector<Bytes> free_;  // the oldest first
  size_t bytes_ = 0;
};

/// Never destroyed: buffers in static objects may outlive any other.
BlockPool& block_pool() {
  static auto* const pool = new BlockPool;
  return *pool;
}

struct SharedBlock {
  explicit SharedBlock(Bytes&& taken) : bytes(std::move(taken)) {}
  ~SharedBlock() {
    if (bytes.capacity() % block_step_bytes == 0 && bytes.capacity() <= block_bytes_max)
      block_pool().put(std::move(bytes));
  }
  Bytes bytes;
};

}  // namespace

Bytes pooled_room(size_t size) {
  if (size >= large_payload_bytes && size <= block_bytes_max)
    return block_pool().take((size + block_step_bytes - 1) / block_step_bytes * block_step_bytes);
  Bytes bytes;
  bytes.reserve(size);
  return bytes;
}

Bytes pooled_bytes(size_t size) {
  Bytes bytes = pooled_room(size);
  bytes.resize_and_overwrite(size, [size](char*, size_t) { return size; });
  return bytes;
}

Buffer::Buffer(Bytes bytes) : size_(bytes.size()) {
  if (bytes.empty()) return;
  auto block = std::make_shared<SharedBlock>(std::move(bytes));
  char* const begin = block->bytes.data();
  data_ = std::shared_ptr<char>(std::move(block), begin);
}

Buffer Buffer::slice(BytesView part) const {
  Buffer sliced;
  if (part.empty()) return sliced;
  ASSERT(part.data() >= data() && part.data() + part.size() <= data() + size_);
  sliced.data_ = std::shared_ptr<char>(data_, data_.get() + (part.data() - data()));
  sliced.size_ = part.size();
  return sliced;
}

Buffer Buffer::keep(BytesView part) const { return 2 * part.size() >= size_ ? slice(part) : Buffer(Bytes(part)); }

size_t size_of(std::span<const Buffer> pieces) {
  size_t size = 0;
  for (const Buffer& piece : pieces) size += piece.size();
  return size;
}

Bytes joined(std::span<const Buffer> pieces) {
  Bytes all = pooled_room(size_of(pieces));
  for (const Buffer& piece : pieces) all += piece.view();
  return all;
}

void BufferWriter::add(const Buffer& payload) {
  if (payload.size() < shared_bytes_min) {
    tail_ += payload.view();
    return;
  }
  closed_bytes_ += tail_.size() + payload.size();
  if (!tail_.empty()) closed_.emplace_back(std::exchange(tail_, {}));
  closed_.push_back(payload);
}

Buffers BufferWriter::take() {
  if (!tail_.empty()) closed_.emplace_back(std::exchange(tail_, {}));
  closed_bytes_ = 0;
  return std::exchange(closed_, {});
}

}  // namespace asterism
