#include "engine/base/hash.h"

#define XXH_INLINE_ALL
#include <isa-l/crc.h>
#include <xxhash.h>

#include <limits>

#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#define ASTERISM_XXH_DISPATCH
/// Of the shared library, which chooses AVX2 or AVX-512 where the processor has it. Its header excludes inlining.
extern "C" uint64_t XXH3_64bits_withSeed_dispatch(const void* bytes, size_t size, uint64_t seed);  // NOLINT
#endif

namespace asterism {

uint64_t xxh3(BytesView bytes, uint64_t seed) {
#ifdef ASTERISM_XXH_DISPATCH
  if (bytes.size() >= large_payload_bytes) return XXH3_64bits_withSeed_dispatch(bytes.data(), bytes.size(), seed);
#endif
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

uint64_t xxh3(std::span<const Buffer> pieces, uint64_t seed) {
  if (pieces.size() == 1) return xxh3(pieces.front().view(), seed);
  XXH3_state_t state{};
  XXH3_64bits_reset_withSeed(&state, seed);
  for (const Buffer& piece : pieces) XXH3_64bits_update(&state, piece.data(), piece.size());
  return XXH3_64bits_digest(&state);
}

uint32_t crc32c(BytesView bytes, uint32_t before) {
  uint32_t state = ~before;
  while (!bytes.empty()) {
    const BytesView piece = bytes.substr(0, 1u << 30);  // the library counts in int, and does not write
    auto* begin = const_cast<unsigned char*>(reinterpret_cast<const unsigned char*>(piece.data()));
    state = crc32_iscsi(begin, static_cast<int>(piece.size()), state);
    bytes.remove_prefix(piece.size());
  }
  return ~state;
}

uint64_t hash_combine(uint64_t hash, uint64_t value) {
  hash ^= value + 0x9e3779b97f4a7c15ULL + (hash << 6) + (hash >> 2);
  hash ^= hash >> 32;
  return hash * 0xd6e8feb86659fd93ULL;
}

static uint64_t final_mix(uint64_t k) {
  k ^= k >> 33;
  k *= 0xff51afd7ed558ccdULL;
  k ^= k >> 33;
  k *= 0xc4ceb9fe1a85ec53ULL;
  return k ^ (k >> 33);
}

int64_t murmur3_token(BytesView key) {
  constexpr uint64_t c1 = 0x87c37b91114253d5ULL, c2 = 0x4cf5ad432745937fULL;
  uint64_t h1 = 0, h2 = 0;
  const size_t blocks = key.size() / 16;
  for (size_t i = 0; i < blocks; ++i) {
    uint64_t k1 = load_little_endian<uint64_t>(key.data() + i * 16);
    uint64_t k2 = load_little_endian<uint64_t>(key.data() + i * 16 + 8);
    h1 ^= std::rotl(k1 * c1, 31) * c2;
    h1 = (std::rotl(h1, 27) + h2) * 5 + 0x52dce729;
    h2 ^= std::rotl(k2 * c2, 33) * c1;
    h2 = (std::rotl(h2, 31) + h1) * 5 + 0x38495ab5;
  }
  // Cassandra sign-extends the bytes of the tail, unlike the reference implementation.
  auto tail = [&](size_t i) {
    return static_cast<uint64_t>(static_cast<int64_t>(static_cast<signed char>(key[blocks * 16 + i])));
  };
  uint64_t k1 = 0, k2 = 0;
  const size_t left = key.size() % 16;
  for (size_t i = left; i > 8; --i) k2 ^= tail(i - 1) << ((i - 9) * 8);
  if (left > 8) h2 ^= std::rotl(k2 * c2, 33) * c1;
  if (left >= 8) {
    // Each byte is inverted once for each negative byte before it.
    constexpr uint64_t ones = 0x0101010101010101;
    k1 = load_little_endian<uint64_t>(key.data() + blocks * 16);
    k1 ^= (((k1 >> 7 & ones) * (ones << 8)) & ones) * 0xff;
  } else {
    for (size_t i = left; i > 0; --i) k1 ^= tail(i - 1) << ((i - 1) * 8);
  }
  if (left > 0) h1 ^= std::rotl(k1 * c1, 31) * c2;

  h1 ^= key.size();
  h2 ^= key.size();
  h1 += h2;
  h2 += h1;
  h1 = final_mix(h1);
  h2 = final_mix(h2);
  h1 += h2;
  const auto token = static_cast<int64_t>(h1);
  return token == std::numeric_limits<int64_t>::min() ? std::numeric_limits<int64_t>::max() : token;
}

}  // namespace asterism
