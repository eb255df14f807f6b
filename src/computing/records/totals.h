// Exact sums, and a hash table that adds them up by key.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace asterism::computing {

/// In two's complement. Counts are in units of 1, decimals in units of 10^-9.
using Total = unsigned __int128;

/// A number with up to 18 digits before its point and 9 after it.
std::optional<Total> parse_decimal(BytesView text);
void append_decimal(Bytes& out, Total total);
void append_total(Bytes& out, Total total);
Total read_total(BytesView bytes);

class TotalsByKey {
 public:
  static constexpr size_t batch_keys = 16;

  void add(BytesView key, Total amount);
  /// Adds 1 to each of at most batch_keys keys. Their cache misses overlap.
  void count_each(std::span<const BytesView> keys);
  size_t bytes() const { return arena_.size() + slots_.size() * sizeof(Slot); }
  /// Calls `take(key, total)` for each key, and forgets all.
  template <class Take>
  void drain(const Take& take) {
    for (size_t at = 0; at < arena_.size(); at += header_bytes + key_at(at).size()) take(key_at(at), total_at(at));
    arena_.clear();
    slots_ = std::vector<Slot>(first_slots);
    count_ = 0;
  }

 private:
  /// In the arena each key follows its total and its size.
  static constexpr size_t header_bytes = sizeof(Total) + sizeof(uint32_t), first_slots = 16;
  struct Slot {
    uint32_t hash = 0, offset = 0;  // the hash of a key is never 0
  };
  BytesView key_at(size_t at) const {
    return {&arena_[at + header_bytes], load_little_endian<uint32_t>(&arena_[at + sizeof(Total)])};
  }
  Total total_at(size_t at) const {
    Total total;
    std::memcpy(&total, &arena_[at], sizeof total);
    return total;
  }
  void add(BytesView key, uint32_t hash, Total amount);
  void grow();

  Bytes arena_;
  std::vector<Slot> slots_ = std::vector<Slot>(first_slots);
  size_t count_ = 0;
};

}  // namespace asterism::computing
