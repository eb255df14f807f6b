// What the methods about wallets share.
#pragma once

#include "services/ledgers/bitcoin/rpc/call.h"

namespace asterism::bitcoin::rpc {

/// Confirmations of what is in the chain's block at this height; 0 of what waits in the pool.
uint64_t depth_of(const Blockchain& chain, uint64_t height);

/// Has the call's wallet, if there is one, read what is new in the chain. Errors: what the disk says.
Task<Status> follow_chain(const Call& call);

/// Adds inputs and change as the options of fundrawtransaction say. `adds_inputs` is their default.
Outcome<Wallet::Payment> fund(const Call& call, Transaction transaction, const Json* options, bool adds_inputs);
/// `fee` and `changepos`.
boost::json::object funding_json(const Wallet::Payment& payment);

}  // namespace asterism::bitcoin::rpc
