#include "services/ledgers/evm/keccak.h"

#include <bit>

namespace asterism::ledgers {
namespace {

constexpr size_t rate_bytes = 136, rounds = 24;

constexpr std::array<uint64_t, rounds> round_constants = {
    0x0000000000000001, 0x0000000000008082, 0x800000000000808a, 0x8000000080008000, 0x000000000000808b,
    0x0000000080000001, 0x8000000080008081, 0x8000000000008009, 0x000000000000008a, 0x0000000000000088,
    0x0000000080008009, 0x000000008000000a, 0x000000008000808b, 0x800000000000008b, 0x8000000000008089,
    0x8000000000008003, 0x8000000000008002, 0x8000000000000080, 0x000000000000800a, 0x800000008000000a,
    0x8000000080008081, 0x8000000000008080, 0x0000000080000001, 0x8000000080008008};

/// By how much the step rho turns lane x + 5y, and where the step pi puts it.
constexpr std::array<int, 25> turns = {0,  1,  62, 28, 27, 36, 44, 6,  55, 20, 3,  10, 43,
                                       25, 39, 41, 45, 15, 21, 8,  18, 2,  61, 56, 14};

using Lanes = std::array<uint64_t, 25>;

/// One row of the steps rho, pi and chi: the lanes that pi brings into row `y` of `to`.
template <int y>
[[gnu::always_inline]] inline void row(const Lanes& from, const std::array<uint64_t, 5>& d, Lanes& to) {
  // pi moves lane (x, y) to (y, 2x + 3y), so lane x of row y comes from ((x + 3y) mod 5, x).
  const auto lane = [&]<int x>() {
    constexpr int source_x = (x + 3 * y) % 5, source = source_x + 5 * x;
    return std::rotl(from[source] ^ d[source_x], turns[source]);
  };
  const uint64_t b0 = lane.template operator()<0>(), b1 = lane.template operator()<1>(),
                 b2 = lane.template operator()<2>(), b3 = lane.template operator()<3>(),
                 b4 = lane.template operator()<4>();
  to[5 * y] = b0 ^ (~b1 & b2);
  to[5 * y + 1] = b1 ^ (~b2 & b3);
  to[5 * y + 2] = b2 ^ (~b3 & b4);
  to[5 * y + 3] = b3 ^ (~b4 & b0);
  to[5 * y + 4] = b4 ^ (~b0 & b1);
}

[[gnu::always_inline]] inline void round(const Lanes& from, Lanes& to, uint64_t constant) {
  std::array<uint64_t, 5> c, d;
  for (int x = 0; x < 5; ++x) c[x] = from[x] ^ from[x + 5] ^ from[x + 10] ^ from[x + 15] ^ from[x + 20];
  for (int x = 0; x < 5; ++x) d[x] = c[(x + 4) % 5] ^ std::rotl(c[(x + 1) % 5], 1);
  row<0>(from, d, to);
  row<1>(from, d, to);
  row<2>(from, d, to);
  row<3>(from, d, to);
  row<4>(from, d, to);
  to[0] ^= constant;
}

void permute(Lanes& lanes) {
  Lanes other;
  for (size_t i = 0; i < rounds; i += 2) {
    round(lanes, other, round_constants[i]);
    round(other, lanes, round_constants[i + 1]);
  }
}

void absorb(Lanes& lanes, const char* block) {
  for (size_t i = 0; i < rate_bytes / 8; ++i) lanes[i] ^= load_little_endian<uint64_t>(block + 8 * i);
  permute(lanes);
}

}  // namespace

Hash keccak256(BytesView bytes) {
  Lanes lanes{};
  for (; bytes.size() >= rate_bytes; bytes.remove_prefix(rate_bytes)) absorb(lanes, bytes.data());
  char last[rate_bytes] = {};
  bytes.copy(last, bytes.size());
  last[bytes.size()] = 0x01;
  last[rate_bytes - 1] = static_cast<char>(last[rate_bytes - 1] | 0x80);
  absorb(lanes, last);
  Hash hash;
  for (int i = 0; i < 4; ++i) store_little_endian(reinterpret_cast<char*>(hash.bytes.data()) + 8 * i, lanes[i]);
  return hash;
}

}  // namespace asterism::ledgers
