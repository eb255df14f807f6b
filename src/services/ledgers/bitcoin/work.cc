#include "services/ledgers/bitcoin/work.h"

#include <algorithm>

namespace asterism::bitcoin {

std::optional<uint256> parse_target(uint32_t bits) {
  const uint32_t bytes = bits >> 24, digits = bits & 0x7fffff;
  const bool is_negative = (bits & 0x800000) != 0;
  if (is_negative) return std::nullopt;
  const uint256 target = bytes <= 3 ? uint256(digits >> (8 * (3 - bytes))) : uint256(digits) << (8 * (bytes - 3));
  const bool is_whole = bytes <= 3 || (target >> (8 * (bytes - 3))) == uint256(digits);
  if (!target || !is_whole) return std::nullopt;
  return target;
}

uint256 work(uint32_t bits) {
  const auto target = parse_target(bits);
  if (!target) return {};
  // 2^256 / (target + 1), where 2^256 does not fit.
  return ~*target / (*target + 1) + 1;
}

bool has_work(const BlockHeader& header) {
  const auto target = parse_target(header.bits);
  Hash id = block_id(header);
  std::ranges::reverse(id.bytes);  // as a number, ids are little-endian
  return target && ledgers::to_uint256(id) <= *target;
}

}  // namespace asterism::bitcoin
