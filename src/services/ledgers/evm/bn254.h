// The precompiled contracts of the curve alt_bn128: addition, multiplication (EIP-196) and pairings (EIP-197).
#pragma once

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers::bn254 {

// Each returns false where a point is not on its curve or a coordinate not in the field.
bool add(BytesView input, Revision revision, Bytes& output);
bool multiply(BytesView input, Revision revision, Bytes& output);
/// Appends a word that says whether the product of the pairings is one.
bool check_pairings(BytesView input, Revision revision, Bytes& output);

inline constexpr size_t pair_bytes = 192;

}  // namespace asterism::ledgers::bn254
