#include "services/jobs/records/totals.h"

#include <array>

#include "engine/base/hash.h"

namespace asterism::jobs {

void Total::add(const Total& other, Builtin job) {
  if (job != Builtin::min && job != Builtin::max)
    number += other.number;
  else if (other.values > 0 && (values == 0 || (job == Builtin::min ? other.number < number : other.number > number)))
    number = other.number;
  values += other.values;
  earlier = earlier && other.earlier;
}

void Total::encode(Bytes& out) const {
  ByteWriter writer(out);
  const auto write_wide = [&](unsigned __int128 wide) {
    writer.varint(static_cast<uint64_t>(wide));
    writer.varint(static_cast<uint64_t>(wide >> 64));
  };
  write_wide(static_cast<unsigned __int128>(number.nanos));
  const bool has_more = number.finer != 0 || earlier;
  if (values != 0 || has_more) writer.varint(values);
  if (has_more) write_wide(number.finer);
  if (earlier) writer.varint(1);
}

Total Total::decode(BytesView bytes) {
  ByteReader in(bytes);
  const auto read_wide = [&] {
    const uint64_t low = in.varint();
    return static_cast<unsigned __int128>(in.varint()) << 64 | low;
  };
  Total total;
  total.number.nanos = static_cast<__int128>(read_wide());
  if (!in.at_end()) total.values = in.varint();
  if (!in.at_end()) total.number.finer = read_wide();
  total.earlier = !in.at_end();
  return total;
}

static uint32_t slot_hash(BytesView key) { return static_cast<uint32_t>(xxh3(key)) | 1U << 31; }

template <class Value>
Value& TotalsByKey<Value>::operator[](BytesView key) {
  return find(key, slot_hash(key));
}

template <class Value>
void TotalsByKey<Value>::count_each(std::span<const BytesView> keys)
  requires std::integral<Value>
{
  std::array<uint32_t, batch_keys> hashes{};
  const size_t mask = slots_.size() - 1;
  for (size_t i = 0; i < keys.size(); ++i) {
    hashes[i] = slot_hash(keys[i]);
    __builtin_prefetch(&slots_[hashes[i] & mask]);
  }
  for (size_t i = 0; i < keys.size(); ++i) __builtin_prefetch(arena_.data() + slots_[hashes[i] & mask].offset);
  for (size_t i = 0; i < keys.size(); ++i) ++find(keys[i], hashes[i]);
}

template <class Value>
Value& TotalsByKey<Value>::find(BytesView key, uint32_t hash) {
  const size_t mask = slots_.size() - 1;
  size_t at = hash & mask;
  for (; slots_[at].hash != 0; at = (at + 1) & mask)
    if (slots_[at].hash == hash && key_at(slots_[at].offset) == key) return arena_[slots_[at].offset].value;
  const size_t offset = arena_.size();
  slots_[at] = {hash, static_cast<uint32_t>(offset)};
  arena_.resize(offset + entries_for(key.size()));
  arena_[offset].key_bytes = key.size();
  key.copy(reinterpret_cast<char*>(&arena_[offset] + 1), key.size());
  if (++count_ * 2 > slots_.size()) grow();
  return arena_[offset].value;
}

template <class Value>
void TotalsByKey<Value>::grow() {
  const std::vector<Slot> before = std::exchange(slots_, std::vector<Slot>(slots_.size() * 2));
  const size_t mask = slots_.size() - 1;
  for (const Slot slot : before) {
    if (slot.hash == 0) continue;
    size_t at = slot.hash & mask;
    while (slots_[at].hash != 0) at = (at + 1) & mask;
    slots_[at] = slot;
  }
}

template class TotalsByKey<uint64_t>;
template class TotalsByKey<Total>;

}  // namespace asterism::jobs
