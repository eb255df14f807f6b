// A set of integers as a Bloom filter with one hash. Its size is a power of two, and the OR of its halves holds the
// same set. Keys that differ by less than the number of bits seldom share a bit.
#pragma once

#include <bit>

#include "services/streams/functions/function.h"

namespace asterism::streams {

inline constexpr size_t key_bits_bytes_max = 1 << 20;

/// Returns the key's bit in a filter of `bytes` bytes. All nodes must compute the same result.
inline uint64_t place_of_key_bit(int64_t key, size_t bytes) {
  const auto number = static_cast<uint64_t>(key);
  const uint64_t of_high_bits = (number >> 23) * 0x9E37'79B9'7F4A'7C15 >> 41;
  return (number + of_high_bits) & (8 * std::bit_floor(bytes) - 1);
}

inline bool has_key_bit(int64_t key, BytesView bits) {
  const uint64_t place = place_of_key_bit(key, bits.size());
  return !bits.empty() && (bits[place / 8] >> place % 8 & 1) != 0;
}

/// has_key_bit(bigint, bytea). Only the plans of running queries call it, and SQL cannot name it.
const Function& key_bit_function();

}  // namespace asterism::streams
