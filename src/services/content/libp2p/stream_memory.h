// The memory that the streams of all connections share.
#pragma once

#include <algorithm>
#include <vector>

#include "engine/runtime/channel.h"
#include "services/content/libp2p/counters.h"

namespace asterism::content {

/// Adds one to a number while it lives.
class Counted {
 public:
  explicit Counted(size_t& number) : number_(&number) { ++number; }
  Counted(Counted&& other) noexcept : number_(std::exchange(other.number_, nullptr)) {}
  ~Counted() {
    if (number_ != nullptr) --*number_;
  }

 private:
  size_t* number_;
};

/// Bytes that are given out in the order of the requests, so that neither a large request nor a slow peer starves.
class MemoryPool {
 public:
  explicit MemoryPool(uint64_t bytes) : capacity_(bytes), bytes_(bytes) {}

  /// More than the capacity takes all of it.
  Task<Semaphore::Permit> acquire(uint64_t bytes) {
    const Counted waits(waiting_);
    const Semaphore::Permit turn = co_await turn_.acquire();
    co_return co_await bytes_.acquire(std::min(bytes, capacity_));
  }
  uint64_t capacity() const { return capacity_; }
  size_t waiting() const { return waiting_; }

 private:
  const uint64_t capacity_;
  Semaphore turn_{1}, bytes_;
  size_t waiting_ = 0;
};

class Muxer;

struct StreamMemory {
  explicit StreamMemory(uint64_t bytes) : arriving(bytes / 4), leaving(bytes / 4), unread_bytes_max(bytes / 2) {}

  /// For payloads, from their first byte until their owner has passed them on.
  MemoryPool arriving, leaving;
  /// Of the bytes that wait in streams. Beyond it, the fullest stream of the fullest connection is reset.
  const uint64_t unread_bytes_max;
  uint64_t unread_bytes = 0;
  size_t inbound_streams = 0;
  std::vector<Muxer*> muxers;
};

}  // namespace asterism::content
