// UUIDs of version 1, which hold a time.
#pragma once

#include "engine/base/bytes.h"
#include "engine/ports/random.h"

namespace asterism::tables {

inline constexpr int64_t uuid_epoch_ticks = 0x01B21DD213814000;  // 1582-10-15 to 1970-01-01 in 100 ns

/// A version 1 UUID: 100 ns intervals since 1582-10-15 and the low eight bytes.
Bytes make_timeuuid(uint64_t ticks, uint64_t low);
/// Ticks of a time in microseconds since 1970.
uint64_t timeuuid_ticks(int64_t us);
Bytes random_timeuuid(uint64_t ticks, Random& random);

}  // namespace asterism::tables
