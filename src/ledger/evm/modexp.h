// The precompiled contract for powers modulo a number of any length (EIP-198).
#pragma once

#include "ledger/evm/revision.h"
#include "ledger/types.h"

namespace asterism::ledger {

int64_t modexp_gas(BytesView input, Revision revision);
bool modexp(BytesView input, Revision revision, Bytes& output);

}  // namespace asterism::ledger
