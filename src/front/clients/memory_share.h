// Counts the bytes that many connections hold against one limit.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/base/memory_allowance.h"

namespace asterism {

/// Nobody waits for another holder, so a client that stalls stops nobody. While the share is used up, each holder works
/// with the least that it needs, such as one request at a time. Used by one core.
class MemoryShare {
 public:
  explicit MemoryShare(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  /// One holder's bytes, which count until it is destroyed. The share must outlive it.
  class Hold {
   public:
    /// Without a share it only counts.
    explicit Hold(MemoryShare* share) : share_(share) {}
    Hold(const Hold&) = delete;
    ~Hold() { set(0); }

    uint64_t bytes() const { return bytes_; }
    /// May pass the limit.
    void set(uint64_t bytes) {
      if (share_ != nullptr) share_->used_ = share_->used_ - bytes_ + bytes;
      bytes_ = bytes;
    }
    bool share_is_used_up() const { return share_ != nullptr && share_->available() == 0; }
    bool share_is_at_limit() const { return share_ != nullptr && share_->is_at_limit(); }

   private:
    MemoryShare* const share_;
    uint64_t bytes_ = 0;
  };

  uint64_t used() const { return used_; }
  /// For a service that refuses requests: the node's memory allowance does not count.
  bool is_at_limit() const { return used_ >= bytes_max_; }
  uint64_t available() const { return std::max(allowed_bytes(bytes_max_), used_) - used_; }

 private:
  const uint64_t bytes_max_;
  uint64_t used_ = 0;
};

}  // namespace asterism
