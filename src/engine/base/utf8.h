// Text as the protocols mean it.
#pragma once

#include "engine/base/bytes.h"

namespace asterism {

/// Well-formed UTF-8 (RFC 3629): no overlong forms, no surrogates, nothing above U+10FFFF.
bool is_utf8(BytesView text);

/// The same text where it is UTF-8; else with U+FFFD in the place of each byte that belongs to no character.
Bytes to_utf8(BytesView text);

/// The most whole characters of `text`, which is UTF-8, that fit into `bytes`.
BytesView cut_utf8(BytesView text, size_t bytes);

/// Whether the byte is not the first of its character.
constexpr bool is_continuation(char byte) { return (byte & 0xc0) == 0x80; }
size_t count_characters(BytesView text);
/// Returns all of the text if it has fewer characters.
BytesView first_characters(BytesView text, size_t count);

struct CodePoint {
  int32_t value = -1;  // -1 for a byte that is not UTF-8
  BytesView bytes{};
};

/// Removes the first character from a text that is not empty, or one byte if no valid character begins there.
CodePoint take_code_point(BytesView& text);
/// A surrogate is encoded too, in three bytes that is_utf8() rejects.
void append_code_point(Bytes& text, uint32_t code_point);
/// Converts ISO 8859-1, in which each byte is one code point.
Bytes from_latin1(BytesView text);

// UTF-16 writes a code point above U+FFFF as a high surrogate and a low one.

constexpr bool is_high_surrogate(uint32_t unit) { return unit >= 0xd800 && unit < 0xdc00; }
constexpr bool is_low_surrogate(uint32_t unit) { return unit >= 0xdc00 && unit < 0xe000; }
constexpr uint32_t from_surrogates(uint32_t high, uint32_t low) {
  return 0x10000 + ((high & 0x3ff) << 10 | (low & 0x3ff));
}

}  // namespace asterism
