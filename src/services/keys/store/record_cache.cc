#include "services/keys/store/record_cache.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/hash.h"

namespace asterism::keys {

static constexpr unsigned tag_shift = 52;

/// The table takes an eighth, which is a slot for every 56 bytes of the ring.
RecordCache::RecordCache(size_t bytes)
    : buckets_(bytes / 8 / (bucket_slots * sizeof(Slot))), ring_bytes_(bytes - bytes / 8) {
  ASSERT(bytes >= 64 << 10);
}

std::span<RecordCache::Slot> RecordCache::bucket_of(uint64_t hash) const {
  return {slots_.get() + hash % buckets_ * bucket_slots, bucket_slots};
}

RecordCache::Slot* RecordCache::slot_of(uint64_t hash, uint32_t owner, BytesView key) const {
  for (Slot& slot : bucket_of(hash)) {
    const bool is_overwritten = slot.position == 0 || slot.position + ring_bytes_ < end_;
    if (slot.tag != hash >> tag_shift || is_overwritten) continue;
    const char* record = record_at(slot);
    Header header;
    std::memcpy(&header, record, sizeof header);
    if (header.owner == owner && BytesView(record + sizeof header, header.key_bytes) == key) return &slot;
  }
  return nullptr;
}

std::optional<std::optional<BytesView>> RecordCache::find(uint32_t owner, BytesView key) const {
  const Slot* slot = slots_ == nullptr ? nullptr : slot_of(xxh3(key, owner), owner, key);
  if (slot == nullptr) return std::nullopt;
  const char* record = record_at(*slot);
  Header header;
  std::memcpy(&header, record, sizeof header);
  if (!header.exists) return std::optional<BytesView>();
  return BytesView(record + sizeof header + header.key_bytes, header.value_bytes);
}

/// In the place of the bucket's oldest.
RecordCache::Slot& RecordCache::add_slot(uint64_t hash, size_t record_bytes) {
  const size_t before_wrap = ring_bytes_ - end_ % ring_bytes_;
  if (record_bytes > before_wrap) end_ += before_wrap;
  Slot& slot =
      *std::ranges::min_element(bucket_of(hash), {}, [](const Slot& each) -> uint64_t { return each.position; });
  slot = {.tag = hash >> tag_shift, .position = end_};
  end_ += record_bytes;
  return slot;
}

void RecordCache::keep(uint32_t owner, BytesView key, std::optional<BytesView> value) {
  if (slots_ == nullptr) {
    slots_ = std::make_unique<Slot[]>(buckets_ * bucket_slots);
    ring_ = std::make_unique_for_overwrite<char[]>(ring_bytes_);
  }
  const uint64_t hash = xxh3(key, owner);
  const BytesView bytes = value.value_or(BytesView());
  const size_t size = key.size() + bytes.size();
  Slot* slot = slot_of(hash, owner, key);
  Header header;
  if (slot != nullptr) std::memcpy(&header, record_at(*slot), sizeof header);
  if (slot == nullptr || size > header.room) {
    if (slot != nullptr) *slot = {};
    if (size > record_bytes_max) return;
    // A record that has grown is likely to grow again.
    header.room = static_cast<uint16_t>(slot == nullptr ? size : size + size / 8);
    slot = &add_slot(hash, sizeof header + header.room);
  }
  header = {.owner = owner,
            .key_bytes = static_cast<uint16_t>(key.size()),
            .value_bytes = static_cast<uint16_t>(bytes.size()),
            .room = header.room,
            .exists = value.has_value()};
  char* record = record_at(*slot);
  std::memcpy(record, &header, sizeof header);
  std::ranges::copy(bytes, std::ranges::copy(key, record + sizeof header).out);
}

Result<std::optional<Bytes>> CachedMap::get(BytesView key) const {
  if (const auto kept = cache_.find(owner_, key)) return std::optional<Bytes>(*kept);
  Result<std::optional<Bytes>> value = map_.get(key);
  if (value) cache_.keep(owner_, key, *value);
  return value;
}

Status CachedMap::apply(std::span<const Change> changes) {
  TRY_STATUS(map_.apply(changes));
  for (const Change& change : changes) cache_.keep(owner_, change.key, change.value);
  return {};
}

Status CachedMap::write(BytesView key, std::optional<Bytes> value) {
  cache_.keep(owner_, key, value);
  Status written = map_.write(key, std::move(value));
  if (!written) forget();
  return written;
}

}  // namespace asterism::keys
