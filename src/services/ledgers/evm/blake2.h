// The precompiled contract for the compression function of BLAKE2b (EIP-152, RFC 7693).
#pragma once

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers {

int64_t blake2_gas(BytesView input, Revision revision);
bool blake2_compress(BytesView input, Revision revision, Bytes& output);

}  // namespace asterism::ledgers
