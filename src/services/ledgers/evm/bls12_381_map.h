// From field elements to points of BLS12-381 (RFC 9380, sections 6.6.3 and 8.8).
#pragma once

#include "services/ledgers/evm/bls12_381_group.h"

namespace asterism::ledgers::bls12_381 {

G1 map_to_curve(const Fp& element);
G2 map_to_curve(const Fp2& element);

}  // namespace asterism::ledgers::bls12_381
