#include "services/log/compaction/key_table.h"

#include <algorithm>

#include "engine/base/hash.h"

namespace asterism::log {

/// One slot in so many stays free, which keeps searches short.
constexpr size_t slots_per_free_one = 5;

KeyTable::KeyTable(uint64_t from, uint64_t records, uint64_t bytes_max, uint64_t seed)
    : from_(from), seed_(seed), slots_(slots_per_free_one + std::min(2 * records, bytes_max / sizeof(Slot))) {}

KeyTable::Hash KeyTable::hash_of(BytesView key) const {
  return {.high = xxh3(key, seed_), .low = static_cast<uint32_t>(xxh3(key, hash_combine(seed_, 1)))};
}

/// The key's slot, or the free one that it would get.
size_t KeyTable::place_of(Hash hash) const {
  size_t place = hash.high % slots_.size();
  while (slots_[place].end != 0 && (slots_[place].high != hash.high || slots_[place].low != hash.low))
    place = place + 1 == slots_.size() ? 0 : place + 1;
  return place;
}

bool KeyTable::add(BytesView key, uint64_t offset) {
  const uint64_t end = offset - from_ + 1;
  const Hash hash = hash_of(key);
  Slot& slot = slots_[place_of(hash)];
  const bool is_new = slot.end == 0;
  if (end > UINT32_MAX || (is_new && keys_ >= slots_.size() - slots_.size() / slots_per_free_one)) return false;
  if (is_new) ++keys_;
  slot = {.high = hash.high, .low = hash.low, .end = static_cast<uint32_t>(end)};
  return true;
}

bool KeyTable::is_replaced(BytesView key, uint64_t offset) const {
  const Slot& slot = slots_[place_of(hash_of(key))];
  return slot.end != 0 && from_ + slot.end > offset + 1;
}

}  // namespace asterism::log
