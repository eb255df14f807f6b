// Cassandra's unsigned vint: as many leading one bits as bytes follow, then the number, big-endian.
#pragma once

#include <algorithm>
#include <bit>

#include "engine/base/bytes.h"

namespace asterism::tables {

inline uint64_t read_vint(ByteReader& in) {
  uint8_t first = in.u8();
  int more = std::countl_one(first);
  uint64_t value = more >= 8 ? 0 : first & (0xffu >> more);
  for (int i = 0; i < more; ++i) value = value << 8 | in.u8();
  return value;
}

inline void write_vint(ByteWriter& out, uint64_t value) {
  int bits = std::max<int>(1, std::bit_width(value));
  int more = std::min(8, (bits - 1) / 7);
  uint64_t marker = more == 8 ? 0xff : 0xff & ~(0xffu >> more);
  out.u8(static_cast<uint8_t>(marker | (more == 8 ? 0 : value >> (8 * more))));
  for (int i = more - 1; i >= 0; --i) out.u8(static_cast<uint8_t>(value >> (8 * i)));
}

}  // namespace asterism::tables
