// geth's prestateTracer: what a transaction found where it looked, and what it left there.
#pragma once

#include <set>

#include "services/ledgers/ethereum/access_tracer.h"
#include "services/ledgers/ethereum/rpc_call.h"
#include "services/ledgers/evm/execute.h"

namespace asterism::ledgers {

/// Accounts that took part without being read: sender, recipient, producer of the block.
using Participants = std::set<Address>;

/// `before`: the state that the execution began with. `difference`: what changed, from what ("pre") to what ("post").
json::object prestate(const WorldState& before, const Participants& participants, const AccessTracer& tracer,
                      const Execution& execution, bool difference);

}  // namespace asterism::ledgers
