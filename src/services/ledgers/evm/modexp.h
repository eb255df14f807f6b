// The precompiled contract for powers modulo a number of any length (EIP-198).
#pragma once

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers {

int64_t modexp_gas(BytesView input, Revision revision);
bool modexp(BytesView input, Revision revision, Bytes& output);

}  // namespace asterism::ledgers
