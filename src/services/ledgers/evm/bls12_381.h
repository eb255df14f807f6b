// The curve BLS12-381 and what contracts compute on it (EIP-2537, and the blob proofs of EIP-4844).
#pragma once

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers::bls12_381 {

// The precompiled contracts. Each returns false where a point is not on its curve, or not in its group where that is
// asked for, and where the input has another size than it must have.
bool add_g1(BytesView input, Revision revision, Bytes& output);
bool add_g2(BytesView input, Revision revision, Bytes& output);
bool sum_products_g1(BytesView input, Revision revision, Bytes& output);
bool sum_products_g2(BytesView input, Revision revision, Bytes& output);
bool check_pairings(BytesView input, Revision revision, Bytes& output);
bool map_to_g1(BytesView input, Revision revision, Bytes& output);
bool map_to_g2(BytesView input, Revision revision, Bytes& output);
/// Checks that the polynomial that a blob is has a certain value at a certain place.
bool evaluate_point(BytesView input, Revision revision, Bytes& output);

int64_t sum_products_g1_gas(BytesView input, Revision revision);
int64_t sum_products_g2_gas(BytesView input, Revision revision);
int64_t pairings_gas(BytesView input, Revision revision);

}  // namespace asterism::ledgers::bls12_381
