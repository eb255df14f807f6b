#include "computing/records/totals.h"

#include <fmt/format.h>

#include <array>

#include "base/ascii.h"
#include "base/hash.h"

namespace asterism::computing {

static constexpr size_t whole_digits_max = 18, fraction_digits = 9;
static constexpr uint64_t decimal_one = 1'000'000'000;

std::optional<Total> parse_decimal(BytesView text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with(' ')) text.remove_suffix(1);
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  const BytesView whole = text.substr(0, text.find('.'));
  const BytesView fraction = text.substr(std::min(whole.size() + 1, text.size()));
  if ((whole.empty() && fraction.empty()) || whole.size() > whole_digits_max || fraction.size() > fraction_digits ||
      !std::ranges::all_of(whole, is_digit) || !std::ranges::all_of(fraction, is_digit))
    return std::nullopt;
  uint64_t units = 0, parts = 0;
  for (const char digit : whole) units = units * 10 + (digit - '0');
  for (size_t i = 0; i < fraction_digits; ++i) parts = parts * 10 + (i < fraction.size() ? fraction[i] - '0' : 0);
  const Total total = Total{units} * decimal_one + parts;
  return negative ? -total : total;
}

void append_decimal(Bytes& out, Total total) {
  const bool negative = static_cast<__int128>(total) < 0;
  if (negative) total = -total;
  fmt::format_to(std::back_inserter(out), "{}{}.{:09}", negative ? "-" : "", total / decimal_one,
                 static_cast<uint64_t>(total % decimal_one));
  while (out.ends_with('0')) out.pop_back();
  if (out.ends_with('.')) out.pop_back();
}

void append_total(Bytes& out, Total total) {
  ByteWriter writer(out);
  writer.varint(static_cast<uint64_t>(total));
  writer.varint(static_cast<uint64_t>(total >> 64));
}

Total read_total(BytesView bytes) {
  ByteReader in(bytes);
  const uint64_t low = in.varint();
  return Total{in.varint()} << 64 | low;
}

static uint32_t slot_hash(BytesView key) { return static_cast<uint32_t>(xxh3(key)) | 1U << 31; }

void TotalsByKey::add(BytesView key, Total amount) { add(key, slot_hash(key), amount); }

void TotalsByKey::count_each(std::span<const BytesView> keys) {
  std::array<uint32_t, batch_keys> hashes{};
  const size_t mask = slots_.size() - 1;
  for (size_t i = 0; i < keys.size(); ++i) {
    hashes[i] = slot_hash(keys[i]);
    __builtin_prefetch(&slots_[hashes[i] & mask]);
  }
  for (size_t i = 0; i < keys.size(); ++i) __builtin_prefetch(arena_.data() + slots_[hashes[i] & mask].offset);
  for (size_t i = 0; i < keys.size(); ++i) add(keys[i], hashes[i], 1);
}

void TotalsByKey::add(BytesView key, uint32_t hash, Total amount) {
  const size_t mask = slots_.size() - 1;
  size_t at = hash & mask;
  for (; slots_[at].hash != 0; at = (at + 1) & mask) {
    const Slot slot = slots_[at];
    if (slot.hash != hash || key_at(slot.offset) != key) continue;
    amount += total_at(slot.offset);
    std::memcpy(&arena_[slot.offset], &amount, sizeof amount);
    return;
  }
  slots_[at] = {hash, static_cast<uint32_t>(arena_.size())};
  arena_.append(reinterpret_cast<const char*>(&amount), sizeof amount);
  ByteWriter(arena_).u32_le(static_cast<uint32_t>(key.size()));
  arena_ += key;
  if (++count_ * 2 > slots_.size()) grow();
}

void TotalsByKey::grow() {
  const std::vector<Slot> before = std::exchange(slots_, std::vector<Slot>(slots_.size() * 2));
  const size_t mask = slots_.size() - 1;
  for (const Slot slot : before) {
    if (slot.hash == 0) continue;
    size_t at = slot.hash & mask;
    while (slots_[at].hash != 0) at = (at + 1) & mask;
    slots_[at] = slot;
  }
}

}  // namespace asterism::computing
