#include "engine/base/utf8.h"

#include <utf8proc.h>

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace asterism {

/// How much of it is well formed, from the front. Every text value passes here, so it does not call utf8proc for each
/// character.
static size_t well_formed(BytesView text) {
  const auto at = [&](size_t i) { return static_cast<uint8_t>(text[i]); };
  for (size_t i = 0; i < text.size();) {
    uint64_t eight;
    if (text.size() - i >= sizeof(eight)) {  // most text is ASCII
      std::memcpy(&eight, text.data() + i, sizeof(eight));
      if ((eight & 0x8080808080808080) == 0) {
        i += sizeof(eight);
        continue;
      }
    }
    const uint8_t first = at(i);
    if (first < 0x80) {
      ++i;
      continue;
    }
    const size_t more = first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
    if (first < 0xc2 || first > 0xf4 || text.size() - i <= more) return i;
    // The second byte excludes overlong forms, surrogates and what is too high.
    const uint8_t low = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    const uint8_t high = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
    if (at(i + 1) < low || at(i + 1) > high) return i;
    for (size_t k = 2; k <= more; ++k)
      if (!is_continuation(text[i + k])) return i;
    i += more + 1;
  }
  return text.size();
}

bool is_utf8(BytesView text) { return well_formed(text) == text.size(); }

Bytes to_utf8(BytesView text) {
  Bytes out;
  while (true) {
    const size_t good = well_formed(text);
    out.append(text.substr(0, good));
    if (good == text.size()) return out;
    out.append("\xef\xbf\xbd");
    text.remove_prefix(good + 1);
  }
}

BytesView cut_utf8(BytesView text, size_t bytes) {
  if (text.size() <= bytes) return text;
  // Text that is not UTF-8 loses no more than the rest of a character.
  for (int i = 0; i < 3 && bytes > 0 && is_continuation(text[bytes]); ++i) --bytes;
  return text.substr(0, bytes);
}

size_t count_characters(BytesView text) { return text.size() - std::ranges::count_if(text, is_continuation); }

BytesView first_characters(BytesView text, size_t count) {
  if (count >= text.size()) return text;
  for (size_t i = 0; i < text.size(); ++i) {
    if (is_continuation(text[i])) continue;
    if (count == 0) return text.substr(0, i);
    --count;
  }
  return text;
}

CodePoint take_code_point(BytesView& text) {
  CodePoint taken;
  const auto size = utf8proc_iterate(reinterpret_cast<const uint8_t*>(text.data()), std::ssize(text), &taken.value);
  taken.bytes = text.substr(0, size > 0 ? static_cast<size_t>(size) : 1);
  text.remove_prefix(taken.bytes.size());
  return taken;
}

void append_code_point(Bytes& text, uint32_t code_point) {
  uint8_t bytes[4];
  text.append(reinterpret_cast<const char*>(bytes), utf8proc_encode_char(static_cast<int32_t>(code_point), bytes));
}

Bytes from_latin1(BytesView text) {
  Bytes out;
  for (const uint8_t byte : text) append_code_point(out, byte);
  return out;
}

}  // namespace asterism
