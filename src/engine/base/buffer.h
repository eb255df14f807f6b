// Bytes that are shared instead of copied on their way between sockets and files.
#pragma once

#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism {

/// From this size on a payload is worth a block and a system call of its own.
inline constexpr size_t large_payload_bytes = 32 << 10;
/// Of the free blocks that the process keeps, all together.
inline constexpr size_t pooled_bytes_max = 4 << 20;

/// `size` bytes of any content, to be overwritten. Large ones come from a pool of blocks whose pages are mapped
/// already, and return to it with the last Buffer that holds them. Any thread may call it.
Bytes pooled_bytes(size_t size);
/// The same, empty, with room for so many.
Bytes pooled_room(size_t size);

/// Bytes that no longer change, and a share in the block that holds them. Copies share it too, on any thread.
class Buffer {
 public:
  Buffer() = default;
  /// Takes the bytes over without a copy.
  Buffer(Bytes bytes);
  Buffer(const char* text) : Buffer(Bytes(text)) {}
  Buffer(const Buffer&) = default;
  Buffer& operator=(const Buffer&) = default;
  Buffer(Buffer&& other) noexcept : data_(std::move(other.data_)), size_(std::exchange(other.size_, 0)) {}
  Buffer& operator=(Buffer&& other) noexcept {
    data_ = std::move(other.data_);
    size_ = std::exchange(other.size_, 0);
    return *this;
  }

  const char* data() const { return data_.get(); }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  BytesView view() const { return {data_.get(), size_}; }
  operator BytesView() const { return view(); }

  /// Shares the block, which stays whole as long as any slice does. `part` is a view of these bytes.
  Buffer slice(BytesView part) const;
  Buffer slice(size_t offset, size_t size = SIZE_MAX) const { return slice(view().substr(offset, size)); }
  /// For a part that is kept for long: a slice if it is at least half of these bytes, else a copy.
  Buffer keep(BytesView part) const;
  /// For the receiver of a message, which may correct it before it passes it on.
  char* mutable_data() const { return data_.get(); }

 private:
  std::shared_ptr<char> data_;
  size_t size_ = 0;
};

/// One run of bytes, in pieces.
using Buffers = std::vector<Buffer>;

size_t size_of(std::span<const Buffer> pieces);
Bytes joined(std::span<const Buffer> pieces);
inline Buffers pieces_of(Buffer only) {
  Buffers pieces;
  pieces.push_back(std::move(only));
  return pieces;
}

/// Writes headers beside payloads instead of around copies of them.
class BufferWriter {
 public:
  /// A shorter payload is copied: a piece of its own would cost more.
  static constexpr size_t shared_bytes_min = 8 << 10;

  /// Where the next bytes are appended. The reference stays valid.
  Bytes& tail() { return tail_; }
  void add(const Buffer& payload);
  size_t size() const { return closed_bytes_ + tail_.size(); }
  /// Leaves it empty.
  Buffers take();

 private:
  Buffers closed_;
  size_t closed_bytes_ = 0;
  Bytes tail_;
};

}  // namespace asterism
