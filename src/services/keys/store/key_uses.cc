#include "services/keys/store/key_uses.h"

#include <algorithm>

#include "engine/base/hash.h"

namespace asterism::keys {

/// Redis's defaults.
constexpr uint64_t first_frequency = 5, frequency_max = 255, frequency_log_factor = 10, frequency_decay_ms = 60'000;

KeyUses::Use KeyUses::Slot::at(uint64_t now_ms) const {
  const uint64_t used_ms = time_ms, counted = frequency;
  const uint64_t decay = (now_ms - std::min(now_ms, used_ms)) / frequency_decay_ms;
  return {.time_ms = used_ms, .frequency = counted - std::min(counted, decay)};
}

std::span<KeyUses::Slot> KeyUses::bucket_of(uint64_t hash) const {
  return {&slots_[hash % buckets_ * bucket_slots], bucket_slots};
}

KeyUses::Slot* KeyUses::slot_of(uint64_t hash) const {
  if (slots_ == nullptr) return nullptr;
  for (Slot& slot : bucket_of(hash))
    if (slot.time_ms != 0 && slot.tag == hash >> (64 - tag_bits)) return &slot;
  return nullptr;
}

void KeyUses::note(uint32_t database, BytesView name, uint64_t now_ms, bool by_frequency) {
  if (slots_ == nullptr) slots_ = std::make_unique<Slot[]>(buckets_ * bucket_slots);
  const uint64_t hash = xxh3(name, database);
  uint64_t frequency = first_frequency;
  Slot* slot = slot_of(hash);
  if (slot != nullptr) {
    frequency = slot->at(now_ms).frequency;
    const uint64_t one_in = (frequency - std::min(frequency, first_frequency)) * frequency_log_factor + 1;
    frequency += frequency < frequency_max && xxh3(BytesView(), ++notes_) % one_in == 0;
  } else {
    const auto rank = [&](const Slot& each) { return each.at(now_ms).rank(by_frequency); };
    slot = &*std::ranges::min_element(bucket_of(hash), {}, rank);
  }
  slot->time_ms = now_ms & ((uint64_t{1} << time_bits) - 1);
  slot->tag = (hash >> (64 - tag_bits)) & ((1U << tag_bits) - 1);
  slot->frequency = frequency & frequency_max;
}

KeyUses::Use KeyUses::find(uint32_t database, BytesView name, uint64_t now_ms) const {
  const Slot* slot = slot_of(xxh3(name, database));
  return slot != nullptr ? slot->at(now_ms) : Use();
}

void KeyUses::forget(uint32_t database, BytesView name) {
  if (Slot* slot = slot_of(xxh3(name, database))) *slot = {};
}

}  // namespace asterism::keys
