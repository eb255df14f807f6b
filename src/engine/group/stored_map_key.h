// Where the entries of a StoredMap lie in the store.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/id.h"

namespace asterism::group {

/// Kinds of keys: the index up to which entries took effect, the map's own entries, and what lies behind them.
inline constexpr char position_kind = 'i', entry_kind = 'm', end_kind = 'n';

/// The group as u32, the generation as u32, the kind, and the map's key; integers are big-endian.
inline Bytes stored_key(ShardId group, uint32_t generation, char kind, BytesView key = {}) {
  Bytes bytes;
  bytes.reserve(2 * sizeof(uint32_t) + 1 + key.size());
  ByteWriter out(bytes);
  out.u32_be(static_cast<uint32_t>(group.value));
  out.u32_be(generation);
  out.u8(static_cast<uint8_t>(kind));
  out.raw(key);
  return bytes;
}

}  // namespace asterism::group
