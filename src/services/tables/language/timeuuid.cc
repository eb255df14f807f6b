#include "services/tables/language/timeuuid.h"

namespace asterism::tables {

Bytes make_timeuuid(uint64_t ticks, uint64_t low) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u32_be(static_cast<uint32_t>(ticks));
  out.u16_be(static_cast<uint16_t>(ticks >> 32));
  out.u16_be(static_cast<uint16_t>(((ticks >> 48) & 0x0fff) | 0x1000));
  out.u64_be(low);
  return bytes;
}

uint64_t timeuuid_ticks(int64_t us) { return static_cast<uint64_t>(us) * 10 + static_cast<uint64_t>(uuid_epoch_ticks); }

Bytes random_timeuuid(uint64_t ticks, Random& random) {
  // The variant's two bits, 14 random bits of clock sequence and a random node id with the multicast bit.
  return make_timeuuid(ticks, (random.next() & 0x3fffffffffffffff) | 0x8000010000000000);
}

}  // namespace asterism::tables
