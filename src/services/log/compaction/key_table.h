// The last offset of each key among some records. Pure.
#pragma once

#include <vector>

#include "engine/base/bytes.h"

namespace asterism::log {

/// Knows a key by 96 bits of its hash.
class KeyTable {
 public:
  /// For the records from `from` on: at most `records` of them, and as many keys as fit into `bytes_max`.
  KeyTable(uint64_t from, uint64_t records, uint64_t bytes_max, uint64_t seed);

  /// Offsets must rise. False, and nothing is noted, if the table is full.
  bool add(BytesView key, uint64_t offset);
  /// Whether a later record of that key was added.
  bool is_replaced(BytesView key, uint64_t offset) const;
  size_t keys() const { return keys_; }

 private:
  struct Hash {
    uint64_t high = 0;
    uint32_t low = 0;
  };
  struct Slot {
    uint64_t high = 0;
    uint32_t low = 0;
    uint32_t end = 0;  // behind the key's last record, counted from `from_`; 0: the slot is free
  };
  Hash hash_of(BytesView key) const;
  size_t place_of(Hash hash) const;

  const uint64_t from_, seed_;
  std::vector<Slot> slots_;
  size_t keys_ = 0;
};

}  // namespace asterism::log
