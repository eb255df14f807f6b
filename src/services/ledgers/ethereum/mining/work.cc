#include "services/ledgers/ethereum/mining/work.h"

#include <algorithm>

namespace asterism::ledgers::mining {
namespace {

// As the main network had it: rises and falls are even where half of the blocks come soon, so that the mean is soon_s
// by the logarithm of 2.
constexpr uint64_t soon_s = 3;
constexpr uint64_t steps_down_max = 8;  // of a 32nd each

}  // namespace

uint256 next_difficulty(const uint256& difficulty, uint64_t parent_time_s, uint64_t time_s) {
  const uint256 step = difficulty / 32;
  const uint64_t late = (time_s - parent_time_s) / soon_s;
  if (late == 0) return difficulty + step;
  return std::max<uint256>(difficulty - step * std::min(late - 1, steps_down_max), least_difficulty);
}

bool has_work(const Hash& block, const uint256& difficulty) {
  return difficulty && to_uint256(block) <= ~uint256{} / difficulty;
}

bool search(BlockHeader& header, size_t attempts) {
  // Two encodings differ where the nonce lies, and there alone.
  BlockHeader other = header;
  for (uint8_t& byte : other.nonce.bytes) byte = static_cast<uint8_t>(~byte);
  Bytes encoded = encode_header(header);
  const Bytes different = encode_header(other);
  const auto place = static_cast<size_t>(std::ranges::mismatch(encoded, different).in1 - encoded.begin());
  const auto nonce = load_big_endian<uint64_t>(encoded.data() + place);
  for (size_t i = 0; i <= attempts; ++i) {
    Bytes digits;
    ByteWriter(digits).u64_be(nonce + i);
    header.nonce = from_bytes<FixedBytes<8>>(digits);
    encoded.replace(place, digits.size(), digits);
    if (i < attempts && has_work(keccak256(encoded), header.difficulty)) return true;
  }
  return false;
}

}  // namespace asterism::ledgers::mining
