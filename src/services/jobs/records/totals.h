// What built-in jobs know of each key, and a hash table that gathers it.
#pragma once

#include <span>
#include <vector>

#include "services/jobs/records/decimal.h"
#include "services/jobs/records/spec.h"

namespace asterism::jobs {

/// Of one key, in the value of a record between map and reduce: varints, of which zeros at the end may be missing.
struct Total {
  /// The sum, least or greatest of the values. In jobs without values, `nanos` is the number of records.
  Decimal number{};
  uint64_t values = 0;   // that were not empty
  bool earlier = false;  // it comes from the earlier runs of a schedule alone

  void add(const Total& other, Builtin job);
  void encode(Bytes& out) const;
  static Total decode(BytesView bytes);
};

/// `Value` is uint64_t or Total.
template <class Value>
class TotalsByKey {
 public:
  static constexpr size_t batch_keys = 16;

  /// A new key begins with an empty value. Valid until the next call.
  Value& operator[](BytesView key);
  /// Adds 1 to each of at most batch_keys keys. Their cache misses overlap.
  void count_each(std::span<const BytesView> keys)
    requires std::integral<Value>;
  size_t bytes() const { return arena_.size() * sizeof(Entry) + slots_.size() * sizeof(Slot); }
  /// Calls `take(key, value)` for each key, and forgets all.
  template <class Take>
  void drain(const Take& take) {
    for (size_t at = 0; at < arena_.size(); at += entries_for(arena_[at].key_bytes)) take(key_at(at), arena_[at].value);
    arena_.clear();
    slots_ = std::vector<Slot>(first_slots);
    count_ = 0;
  }

 private:
  static constexpr size_t first_slots = 16;
  /// The key's bytes fill the entries that follow it in the arena.
  struct Entry {
    Value value{};
    size_t key_bytes = 0;
  };
  struct Slot {
    uint32_t hash = 0, offset = 0;  // the hash of a key is never 0
  };
  static size_t entries_for(size_t key_bytes) { return 1 + (key_bytes + sizeof(Entry) - 1) / sizeof(Entry); }
  BytesView key_at(size_t at) const { return {reinterpret_cast<const char*>(&arena_[at] + 1), arena_[at].key_bytes}; }
  Value& find(BytesView key, uint32_t hash);
  void grow();

  std::vector<Entry> arena_;
  std::vector<Slot> slots_ = std::vector<Slot>(first_slots);
  size_t count_ = 0;
};

}  // namespace asterism::jobs
