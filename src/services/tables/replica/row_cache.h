// What the store holds under keys that were read or written of late, merged: most reads of single rows then touch
// neither skip lists nor blocks.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism::tables {

/// Maps keys to values and forgets what was not used for long when it passes its bound. An empty value is the knowledge
/// that there is none. Its owner keeps it equal to the store. Used by one core.
///
/// Entries lie one behind the other in blocks, and the oldest block goes as a whole, which leaves no holes in the
/// process's memory; what was used since it came there moves to the newest, up to half of a block (a clock's second
/// chance).
class RowCache {
 public:
  /// `max_bytes` bounds the memory that it takes. With 0 it keeps nothing. `uses` counts uses; caches that share a
  /// counter can tell whose oldest entries are older.
  RowCache(uint64_t max_bytes, uint64_t& uses);
  RowCache(const RowCache&) = delete;

  /// The caller's hash, always the same for the same bytes: a prefetch knows the hash before the bytes.
  struct Key {
    BytesView bytes;
    uint32_t hash;
  };

  /// None: not known. The view holds until the next put, erase or clear. Counts as a use.
  std::optional<BytesView> find(Key key);
  /// Neither may point into the cache. Entries larger than an eighth of the bound are not kept.
  void put(Key key, BytesView value);
  void erase(Key key);
  void clear();
  /// How many uses there were when the block that goes next was begun; UINT64_MAX where there is none.
  uint64_t oldest_use() const { return blocks_.empty() ? UINT64_MAX : blocks_.front().begun; }
  void forget_oldest();

  // Both said before a find or put of a key with this hash, the second some time after the first: what that will touch
  // comes from memory while the caller does something else.

  void prefetch_place(uint32_t hash) const { __builtin_prefetch(&places_[hash & (places_.size() - 1)]); }
  void prefetch_entry(uint32_t hash) const;

  size_t size() const { return size_; }
  uint64_t bytes() const { return block_bytes_ + (places_.size() - first_places) * sizeof(Place); }
  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }

 private:
  static constexpr size_t first_places = 64;
  struct Entry;
  struct Block {
    std::unique_ptr<char[]> memory;
    uint64_t size = 0, filled = 0;
    uint64_t begun = 0;
  };
  /// Of a hash table with linear probing. It holds the hashes, so that a lookup touches no entry but the one it wants.
  struct Place {
    static constexpr uint32_t free = UINT32_MAX;
    uint32_t hash = 0;
    uint32_t entry = free;  // block_bits of its block's number, then where it begins there
  };

  Entry& entry_at(Place place) const;
  /// Where the key is, or the free place where it belongs.
  size_t place_of(Key key) const;
  Place make(Key key, BytesView value);
  bool has_room(uint64_t bytes) const {
    return !blocks_.empty() && blocks_.back().size - blocks_.back().filled >= bytes;
  }
  uint64_t block_for(uint64_t bytes) const;
  void remove(size_t at);
  void grow();

  const uint64_t max_bytes_;
  uint64_t& uses_;
  std::deque<Block> blocks_;  // oldest first; the last one is being filled
  uint32_t first_block_ = 0;  // its number; the others follow
  uint64_t block_bytes_ = 0;
  size_t size_ = 0;
  uint64_t hits_ = 0, misses_ = 0;
  std::vector<Place> places_;
};

}  // namespace asterism::tables
