// Checksums and hashes. Which one for what: xxh3 guards stored and sent records and makes digests of content that only
// our own nodes compare; crc32c is what formats of others prescribe; murmur3_token places partitions as Cassandra's
// Murmur3Partitioner does.
#pragma once

#include <cstdint>

#include "engine/base/buffer.h"

namespace asterism {

/// XXH3, 64 bits. As a checksum it finds any damage but a 2^-64 chance; it is no defence against forgery.
uint64_t xxh3(BytesView bytes, uint64_t seed = 0);
/// The same as of the pieces joined.
uint64_t xxh3(std::span<const Buffer> pieces, uint64_t seed = 0);

/// CRC-32C (Castagnoli; RFC 3720, appendix B.4). `before`: the checksum of the bytes in front of these.
uint32_t crc32c(BytesView bytes, uint32_t before = 0);

/// Mixes `value` into a running hash; used for traces and Merkle nodes.
uint64_t hash_combine(uint64_t hash, uint64_t value);

/// The first half of MurmurHash3 x64/128 with Cassandra's signed-byte tail, and INT64_MIN mapped to INT64_MAX
/// (org.apache.cassandra.dht.Murmur3Partitioner). Golden values in hash_test.cc.
int64_t murmur3_token(BytesView partition_key);

}  // namespace asterism
