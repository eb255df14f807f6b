// When and how often the keys of a group were used, for eviction. Reads pass no log, so this is no replicated state:
// every replica knows the writes, and the leader also the reads. Pure.
#pragma once

#include <memory>
#include <span>

#include "engine/base/bytes.h"

namespace asterism::keys {

/// A table of hashes with 8 bytes for a key. When it is full it forgets the keys that would be evicted first.
class KeyUses {
 public:
  struct Use {
    uint64_t time_ms = 0;  // 0: not known
    /// As Redis counts it: it rises with the logarithm of the uses, and falls by one in each idle minute.
    uint64_t frequency = 0;

    /// The lowest is evicted first.
    uint64_t rank(bool by_frequency) const { return (by_frequency ? frequency << time_bits : 0) | time_ms; }
  };

  /// The memory is taken at the first note().
  explicit KeyUses(size_t bytes) : buckets_(std::max<size_t>(1, bytes / sizeof(Slot) / bucket_slots)) {}

  void note(uint32_t database, BytesView name, uint64_t now_ms, bool by_frequency);
  Use find(uint32_t database, BytesView name, uint64_t now_ms) const;
  void forget(uint32_t database, BytesView name);

 private:
  static constexpr unsigned time_bits = 42, tag_bits = 14;
  static constexpr size_t bucket_slots = 8;
  struct Slot {
    uint64_t time_ms : time_bits = 0, tag : tag_bits = 0, frequency : 8 = 0;

    Use at(uint64_t now_ms) const;
  };

  std::span<Slot> bucket_of(uint64_t hash) const;
  Slot* slot_of(uint64_t hash) const;

  const size_t buckets_;
  std::unique_ptr<Slot[]> slots_;
  uint64_t notes_ = 0;
};

}  // namespace asterism::keys
