// The precompiled contract that verifies ECDSA signatures over the curve P-256 (EIP-7951).
#pragma once

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers {

/// Appends a word that is 1 where the signature is valid, and nothing where it is not.
bool p256_verify(BytesView input, Revision revision, Bytes& output);

}  // namespace asterism::ledgers
