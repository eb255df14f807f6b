#include "services/log/records/partitioner.h"

namespace asterism::kafka {

/// A. Appleby's MurmurHash2 with Kafka's seed.
static uint32_t murmur2(BytesView bytes) {
  constexpr uint32_t seed = 0x9747b28c, multiplier = 0x5bd1e995;
  uint32_t hash = seed ^ static_cast<uint32_t>(bytes.size());
  for (; bytes.size() >= 4; bytes.remove_prefix(4)) {
    uint32_t word = load_little_endian<uint32_t>(bytes.data()) * multiplier;
    word = (word ^ word >> 24) * multiplier;
    hash = hash * multiplier ^ word;
  }
  if (!bytes.empty()) {
    for (size_t i = bytes.size(); i-- > 0;) hash ^= uint32_t{static_cast<uint8_t>(bytes[i])} << 8 * i;
    hash *= multiplier;
  }
  hash = (hash ^ hash >> 13) * multiplier;
  return hash ^ hash >> 15;
}

size_t partition_of(BytesView key, size_t partitions) { return (murmur2(key) & 0x7fffffff) % partitions; }

}  // namespace asterism::kafka
