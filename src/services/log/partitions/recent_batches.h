// Batches that were just written, in memory for consumers that follow: one bound for all partitions of a node.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>

#include "engine/base/memory_allowance.h"

namespace asterism::log {

/// Those written longest ago go first, whichever partition has them.
class RecentBatches {
 public:
  explicit RecentBatches(uint64_t bytes_most) : bytes_most_(bytes_most) {}

  /// `drop` gives up the owner's oldest one; not called after forget().
  void add(const void* owner, uint64_t bytes, std::function<void()> drop) {
    held_.push_back({owner, bytes, std::move(drop)});
    bytes_ += bytes;
    while (bytes_ > allowed_bytes(bytes_most_)) {
      Held oldest = std::move(held_.front());
      held_.pop_front();
      bytes_ -= oldest.bytes;
      oldest.drop();
    }
  }
  void forget(const void* owner) {
    std::erase_if(held_, [&](const Held& held) {
      if (held.owner != owner) return false;
      bytes_ -= held.bytes;
      return true;
    });
  }

 private:
  struct Held {
    const void* owner;
    uint64_t bytes;
    std::function<void()> drop;
  };
  const uint64_t bytes_most_;
  uint64_t bytes_ = 0;
  std::deque<Held> held_;
};

}  // namespace asterism::log
