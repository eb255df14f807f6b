// Precompiled contracts: what runs in the place of code at the lowest addresses.
#pragma once

#include "ledger/evm/revision.h"
#include "ledger/types.h"

namespace asterism::ledger {

struct Precompile {
  /// What a call costs.
  int64_t (*gas)(BytesView input, Revision revision);
  /// Appends the answer. False: the input is malformed, and the call fails with all its gas.
  bool (*run)(BytesView input, Revision revision, Bytes& output);
};

/// Null where no precompiled contract is.
const Precompile* find_precompile(const Address& address, Revision revision);

}  // namespace asterism::ledger
