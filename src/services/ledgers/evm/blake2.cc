#include "services/ledgers/evm/blake2.h"

#include <bit>
#include <utility>

#include "engine/base/work.h"

namespace asterism::ledgers {
namespace {

constexpr size_t blake2_input_bytes = 213;

constexpr std::array<uint64_t, 8> initial = {0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b,
                                             0xa54ff53a5f1d36f1, 0x510e527fade682d1, 0x9b05688c2b3e6c1f,
                                             0x1f83d9abfb41bd6b, 0x5be0cd19137e2179};

constexpr uint8_t sigma[10][16] = {
    {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, {14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3},
    {11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4}, {7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8},
    {9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13}, {2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9},
    {12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11}, {13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10},
    {6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5}, {10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0}};

[[gnu::always_inline]] inline void mix(uint64_t& a, uint64_t& b, uint64_t& c, uint64_t& d, uint64_t x, uint64_t y) {
  a += b + x;
  d = std::rotr(d ^ a, 32);
  c += d;
  b = std::rotr(b ^ c, 24);
  a += b + y;
  d = std::rotr(d ^ a, 16);
  c += d;
  b = std::rotr(b ^ c, 63);
}

using Words = std::array<uint64_t, 16>;

/// With the order of words fixed when it is compiled: the caller chooses the number of rounds.
template <size_t number>
void round(Words& v, const Words& m) {
  constexpr auto& s = sigma[number];
  mix(v[0], v[4], v[8], v[12], m[s[0]], m[s[1]]);
  mix(v[1], v[5], v[9], v[13], m[s[2]], m[s[3]]);
  mix(v[2], v[6], v[10], v[14], m[s[4]], m[s[5]]);
  mix(v[3], v[7], v[11], v[15], m[s[6]], m[s[7]]);
  mix(v[0], v[5], v[10], v[15], m[s[8]], m[s[9]]);
  mix(v[1], v[6], v[11], v[12], m[s[10]], m[s[11]]);
  mix(v[2], v[7], v[8], v[13], m[s[12]], m[s[13]]);
  mix(v[3], v[4], v[9], v[14], m[s[14]], m[s[15]]);
}

template <size_t... numbers>
void run_rounds(Words& v, const Words& m, uint32_t count, std::index_sequence<numbers...>) {
  for (; count >= sizeof...(numbers); count -= sizeof...(numbers)) {
    (round<numbers>(v, m), ...);
    spend_work(1);
  }
  ((numbers < count ? round<numbers>(v, m) : void()), ...);
}

}  // namespace

int64_t blake2_gas(BytesView input, Revision) {
  return input.size() == blake2_input_bytes ? load_big_endian<uint32_t>(input.data()) : 0;
}

bool blake2_compress(BytesView input, Revision, Bytes& output) {
  if (input.size() != blake2_input_bytes || static_cast<uint8_t>(input.back()) > 1) return false;
  ByteReader reader(input);
  const uint32_t rounds = reader.u32_be();
  std::array<uint64_t, 8> h;
  Words m, v;
  for (uint64_t& word : h) word = reader.u64_le();
  for (uint64_t& word : m) word = reader.u64_le();
  for (int i = 0; i < 8; ++i) {
    v[i] = h[i];
    v[8 + i] = initial[i];
  }
  v[12] ^= reader.u64_le();
  v[13] ^= reader.u64_le();
  if (reader.u8() == 1) v[14] = ~v[14];
  run_rounds(v, m, rounds, std::make_index_sequence<10>{});
  ByteWriter writer(output);
  for (int i = 0; i < 8; ++i) writer.u64_le(h[i] ^ v[i] ^ v[8 + i]);
  return true;
}

}  // namespace asterism::ledgers
