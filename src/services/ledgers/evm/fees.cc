#include "services/ledgers/evm/fees.h"

#include <algorithm>

namespace asterism::ledgers {

uint256 next_base_fee(const uint256& base_fee, uint64_t gas_used, uint64_t gas_limit) {
  constexpr uint64_t elasticity = 2, slowness = 8;
  const uint64_t target = gas_limit / elasticity;
  if (gas_used == target || target == 0) return base_fee;
  const uint64_t distance = gas_used > target ? gas_used - target : target - gas_used;
  const uint256 change = base_fee * distance / target / slowness;
  return gas_used > target ? base_fee + std::max(change, uint256{1}) : base_fee - change;
}

BlobSchedule blob_schedule(Revision revision) {
  if (revision >= Revision::prague) return {9, 5007716};
  if (revision >= Revision::cancun) return {6, 3338477};
  return {};
}

/// e to the power of the excess over the fraction, as EIP-4844 approximates it by the first terms of its series.
uint256 blob_base_fee(uint64_t excess_blob_gas, uint64_t update_fraction) {
  uint256 sum, term = update_fraction;
  for (uint64_t i = 1; term; ++i) {
    sum += term;
    term = term * excess_blob_gas / (uint256{update_fraction} * i);
  }
  return sum / update_fraction;
}

}  // namespace asterism::ledgers
