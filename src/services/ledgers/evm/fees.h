// What a block's place in the chain makes gas cost.
#pragma once

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/uint256.h"

namespace asterism::ledgers {

/// The base fee of the block after one with these values (EIP-1559).
uint256 next_base_fee(const uint256& base_fee, uint64_t gas_used, uint64_t gas_limit);

inline constexpr uint64_t gas_per_blob = uint64_t{1} << 17;

/// How many blobs a block may hold and how fast their price changes (EIP-4844, EIP-7691). Chains may have others
/// (EIP-7840).
struct BlobSchedule {
  uint64_t blobs_max = 0;
  uint64_t update_fraction = 1;
};
BlobSchedule blob_schedule(Revision revision);
uint256 blob_base_fee(uint64_t excess_blob_gas, uint64_t update_fraction);

}  // namespace asterism::ledgers
