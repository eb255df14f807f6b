// Precompiled contracts: what runs in the place of code at the lowest addresses.
#pragma once

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers {

struct Precompile {
  /// What a call costs.
  int64_t (*gas)(BytesView input, Revision revision);
  /// Appends the answer. False: the input is malformed, and the call fails with all its gas.
  bool (*run)(BytesView input, Revision revision, Bytes& output);
};

/// Null where no precompiled contract is.
const Precompile* find_precompile(const Address& address, Revision revision);

}  // namespace asterism::ledgers
