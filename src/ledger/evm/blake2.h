// The precompiled contract for the compression function of BLAKE2b (EIP-152, RFC 7693).
#pragma once

#include "ledger/evm/revision.h"
#include "ledger/types.h"

namespace asterism::ledger {

int64_t blake2_gas(BytesView input, Revision revision);
bool blake2_compress(BytesView input, Revision revision, Bytes& output);

}  // namespace asterism::ledger
