#include "engine/base/bytes.h"

#include "engine/base/ascii.h"

namespace asterism {

Bytes after_prefix(BytesView prefix) {
  Bytes end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!end.empty()) ++end.back();
  return end;
}

size_t store_varint(char* to, uint64_t value) {
  // Up to eight bytes without a loop, as ByteReader::long_varint reads them.
  if (value < uint64_t{1} << 56) {
    const size_t size = (static_cast<size_t>(std::bit_width(value | 1)) + 6) / 7;
    value = (value & 0x00fffffff0000000) << 4 | (value & 0x000000000fffffff);
    value = (value & 0x0fffc0000fffc000) << 2 | (value & 0x00003fff00003fff);
    value = (value & 0x3f803f803f803f80) << 1 | (value & 0x007f007f007f007f);
    // All but the last say that there is more.
    store_little_endian(to, value | (0x8080808080808080 & ((uint64_t{1} << (8 * size - 8)) - 1)));
    return size;
  }
  size_t size = 0;
  for (; value >= 0x80; value >>= 7) to[size++] = static_cast<char>(value | 0x80);
  to[size++] = static_cast<char>(value);
  return size;
}

uint64_t ByteReader::long_varint() {
  // Up to eight bytes, such as timestamps take, without a loop: the groups of seven bits move together in pairs.
  if (in_.size() >= sizeof(uint64_t)) {
    auto groups = load_little_endian<uint64_t>(in_.data());
    const uint64_t ends = ~groups & 0x8080808080808080;
    if (ends != 0) {
      groups &= ends ^ (ends - 1);  // up to the first end
      groups = (groups & 0x7f007f007f007f00) >> 1 | (groups & 0x007f007f007f007f);
      groups = (groups & 0x3fff00003fff0000) >> 2 | (groups & 0x00003fff00003fff);
      groups = (groups & 0x0fffffff00000000) >> 4 | (groups & 0x000000000fffffff);
      // Timestamps take eight: where the processor guesses that, it reads on before it has counted.
      if (ends == uint64_t{1} << 63) [[likely]]
        in_.remove_prefix(8);
      else
        in_.remove_prefix(static_cast<size_t>(std::countr_zero(ends)) / 8 + 1);
      return groups;
    }
  }
  uint64_t value = 0;
  for (size_t i = 0; i < in_.size() && i < 10; ++i) {
    const auto byte = static_cast<uint8_t>(in_[i]);
    if (i == 9 && byte > 1) break;
    value |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
    if (byte >= 0x80) continue;
    in_.remove_prefix(i + 1);
    return value;
  }
  fail();
  return 0;
}

std::string to_hex(BytesView bytes) {
  static constexpr char digits[] = "0123456789abcdef";
  std::string text;
  text.reserve(bytes.size() * 2);
  for (char byte : bytes) {
    text.push_back(digits[static_cast<uint8_t>(byte) >> 4]);
    text.push_back(digits[static_cast<uint8_t>(byte) & 15]);
  }
  return text;
}

bool from_hex(std::string_view text, Bytes& out) {
  if (text.size() % 2 != 0) return false;
  out.clear();
  out.reserve(text.size() / 2);
  for (size_t i = 0; i < text.size(); i += 2) {
    int high = hex_digit_value(text[i]), low = hex_digit_value(text[i + 1]);
    if (high < 0 || low < 0) return false;
    out.push_back(static_cast<char>(high * 16 + low));
  }
  return true;
}

}  // namespace asterism
