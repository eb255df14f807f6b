#include "services/tables/replica/row_cache.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>

namespace asterism::tables {

constexpr uint64_t most_block_bytes = 64 << 10;
/// How a Place says where an entry is.
constexpr uint32_t grain = 8, start_bits = 13, block_bits = 32 - start_bits;
static_assert(most_block_bytes / grain == 1 << start_bits);
constexpr size_t most_blocks = (1 << block_bits) - 2;  // one comes while the oldest goes

/// The bytes of key and value follow it; `capacity` of them are there for the value.
struct alignas(grain) RowCache::Entry {
  uint32_t hash;
  uint32_t key_bytes : 30;
  uint32_t used : 1;  // since it came to its block
  uint32_t gone : 1;
  uint32_t value_bytes, capacity;

  char* data() { return reinterpret_cast<char*>(this + 1); }
  BytesView key() { return {data(), key_bytes}; }
  BytesView value() { return {data() + key_bytes, value_bytes}; }
  uint64_t bytes() const { return bytes_for(uint64_t{key_bytes} + capacity); }
  static uint64_t bytes_for(uint64_t data_bytes) { return (sizeof(Entry) + data_bytes + grain - 1) / grain * grain; }
};

RowCache::RowCache(uint64_t max_bytes, uint64_t& uses) : max_bytes_(max_bytes), uses_(uses), places_(first_places) {}

RowCache::Entry& RowCache::entry_at(Place place) const {
  const uint32_t block = ((place.entry >> start_bits) - first_block_) & ((1 << block_bits) - 1);
  const uint32_t start = place.entry & ((1 << start_bits) - 1);
  return *std::launder(reinterpret_cast<Entry*>(blocks_[block].memory.get() + size_t{start} * grain));
}

size_t RowCache::place_of(Key key) const {
  const size_t mask = places_.size() - 1;
  size_t at = key.hash & mask;
  for (; places_[at].entry != Place::free; at = (at + 1) & mask)
    if (places_[at].hash == key.hash && entry_at(places_[at]).key() == key.bytes) break;
  return at;
}

std::optional<BytesView> RowCache::find(Key key) {
  const Place place = places_[place_of(key)];
  if (place.entry == Place::free) {
    ++misses_;
    return std::nullopt;
  }
  ++hits_;
  ++uses_;
  Entry& entry = entry_at(place);
  entry.used = 1;
  return entry.value();
}

void RowCache::prefetch_entry(uint32_t hash) const {
  constexpr size_t line_bytes = 64, usual_lines = 3;
  const size_t mask = places_.size() - 1;
  size_t at = hash & mask;
  while (places_[at].entry != Place::free && places_[at].hash != hash) at = (at + 1) & mask;
  if (places_[at].entry == Place::free) return;
  const char* entry = reinterpret_cast<const char*>(&entry_at(places_[at]));
  for (size_t line = 0; line < usual_lines; ++line) __builtin_prefetch(entry + line * line_bytes);
}

/// How large a new block is whose first entry takes so much.
uint64_t RowCache::block_for(uint64_t bytes) const {
  return std::max(bytes, std::min(most_block_bytes, max_bytes_ / 16));
}

/// In the newest block, or a new one where that has no room. Not in the table yet.
RowCache::Place RowCache::make(Key key, BytesView value) {
  const uint64_t bytes = Entry::bytes_for(key.bytes.size() + value.size());
  if (!has_room(bytes)) {
    const uint64_t size = block_for(bytes);
    blocks_.push_back({std::make_unique_for_overwrite<char[]>(size), size, 0, uses_});
    block_bytes_ += size;
  }
  Block& block = blocks_.back();
  const uint64_t start = std::exchange(block.filled, block.filled + bytes);
  auto* entry = new (block.memory.get() + start) Entry{};
  entry->hash = key.hash;
  entry->key_bytes = static_cast<uint32_t>(key.bytes.size()) & 0x3fff'ffff;
  entry->value_bytes = entry->capacity = static_cast<uint32_t>(value.size());
  std::memcpy(entry->data(), key.bytes.data(), key.bytes.size());
  std::memcpy(entry->data() + key.bytes.size(), value.data(), value.size());
  const uint32_t number = first_block_ + static_cast<uint32_t>(blocks_.size() - 1);
  return {key.hash, number << start_bits | static_cast<uint32_t>(start / grain)};
}

void RowCache::put(Key key, BytesView value) {
  const size_t known_at = place_of(key);
  ++uses_;
  if (places_[known_at].entry != Place::free) {
    Entry& known = entry_at(places_[known_at]);
    // Overwritten rows mostly keep their size.
    if (value.size() <= known.capacity && known.capacity - value.size() <= 64) {
      std::memcpy(known.data() + known.key_bytes, value.data(), value.size());
      known.value_bytes = static_cast<uint32_t>(value.size());
      known.used = 1;
      return;
    }
    remove(known_at);
  }
  const uint64_t bytes = Entry::bytes_for(key.bytes.size() + value.size());
  if (bytes > max_bytes_ / 8) return;
  if ((size_ + 1) * 5 > places_.size() * 4) grow();
  while (!blocks_.empty() &&
         (this->bytes() + (has_room(bytes) ? 0 : block_for(bytes)) > max_bytes_ || blocks_.size() >= most_blocks))
    forget_oldest();
  const Place made = make(key, value);
  places_[place_of(key)] = made;
  ++size_;
}

void RowCache::erase(Key key) {
  const size_t at = place_of(key);
  if (places_[at].entry != Place::free) remove(at);
}

/// What follows moves up, unless that would take it before the place where its hash belongs.
void RowCache::remove(size_t at) {
  entry_at(places_[at]).gone = 1;
  --size_;
  const size_t mask = places_.size() - 1;
  for (size_t next = (at + 1) & mask; places_[next].entry != Place::free; next = (next + 1) & mask) {
    if (((next - places_[next].hash) & mask) < ((next - at) & mask)) continue;
    places_[at] = places_[next];
    at = next;
  }
  places_[at] = {};
}

void RowCache::forget_oldest() {
  uint64_t moved = 0;
  const uint64_t filled = blocks_.front().filled, most_moved = blocks_.front().size / 2;
  for (uint64_t at = 0; at < filled;) {
    // A new block may come meanwhile, but this one stays until it is empty.
    auto& entry = *std::launder(reinterpret_cast<Entry*>(blocks_.front().memory.get() + at));
    at += entry.bytes();
    if (entry.gone) continue;
    const size_t place = place_of({entry.key(), entry.hash});
    if (entry.used && blocks_.size() > 1 && moved + entry.bytes() <= most_moved) {
      moved += entry.bytes();
      places_[place] = make({entry.key(), entry.hash}, entry.value());
    } else {
      remove(place);
    }
  }
  block_bytes_ -= blocks_.front().size;
  blocks_.pop_front();
  ++first_block_;
}

void RowCache::clear() {
  blocks_.clear();
  places_.assign(first_places, {});
  places_.shrink_to_fit();
  block_bytes_ = 0;
  size_ = 0;
}

void RowCache::grow() {
  std::vector<Place> places(places_.size() * 2);
  const size_t mask = places.size() - 1;
  for (const Place& place : places_) {
    if (place.entry == Place::free) continue;
    size_t at = place.hash & mask;
    while (places[at].entry != Place::free) at = (at + 1) & mask;
    places[at] = place;
  }
  places_ = std::move(places);
}

}  // namespace asterism::tables
