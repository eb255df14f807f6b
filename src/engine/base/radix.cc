#include "engine/base/radix.h"

#include <algorithm>

namespace asterism {

Bytes change_radix(BytesView digits, size_t from, size_t to) {
  const size_t zeros = std::min(digits.find_first_not_of('\0'), digits.size());
  constexpr size_t digits_at_once = 6;
  Bytes reversed;
  for (size_t at = zeros; at < digits.size(); at += digits_at_once) {
    uint64_t carry = 0, scale = 1;
    for (const char digit : digits.substr(at, digits_at_once)) {
      carry = carry * from + static_cast<uint8_t>(digit);
      scale *= from;
    }
    for (char& place : reversed) {
      carry += static_cast<uint8_t>(place) * scale;
      place = static_cast<char>(carry % to);
      carry /= to;
    }
    for (; carry > 0; carry /= to) reversed.push_back(static_cast<char>(carry % to));
  }
  reversed.append(zeros, '\0');
  return {reversed.rbegin(), reversed.rend()};
}

Bytes regroup_bits(BytesView groups, unsigned from, unsigned to, bool pads) {
  Bytes out;
  uint32_t held = 0;
  unsigned count = 0;
  for (const char group : groups) {
    held = held << from | static_cast<uint8_t>(group);
    for (count += from; count >= to; count -= to)
      out.push_back(static_cast<char>(held >> (count - to) & ((1U << to) - 1)));
  }
  if (pads && count > 0) out.push_back(static_cast<char>(held << (to - count) & ((1U << to) - 1)));
  return out;
}

std::string spell_digits(Bytes digits, std::string_view alphabet) {
  for (char& digit : digits) digit = alphabet[static_cast<uint8_t>(digit)];
  return digits;
}

std::optional<Bytes> read_digits(std::string_view text, std::string_view alphabet) {
  Bytes digits;
  for (const char letter : text) {
    const size_t digit = alphabet.find(letter);
    if (digit == std::string_view::npos) return std::nullopt;
    digits.push_back(static_cast<char>(digit));
  }
  return digits;
}

}  // namespace asterism
