// Fills in what a client left out of a transaction that it does not sign.
#pragma once

#include "services/ledgers/ethereum/chain_reader.h"
#include "services/ledgers/ethereum/command.h"

namespace asterism::ledgers {

/// As it would be in the block with this header. The signature is missing.
Transaction fill(const TransactionRequest& request, uint64_t nonce, const BlockHeader& next, uint64_t chain_id);

inline constexpr uint64_t usual_tip = 1'000'000'000;

/// The same, with all of the request honoured. Missing gas is estimated if the transaction will run on exactly this
/// state, or if the sender cannot pay for the most that a transaction may have. Errors: invalid_argument.
Result<Transaction> complete(const TransactionRequest& request, uint64_t nonce, const BlockHeader& next,
                             const ChainReader& chain, const WorldState& state, bool runs_on_state);

/// For a call that is not mined: without fees it is free.
Transaction as_call(const TransactionRequest& request, uint64_t gas);

/// What the sender can pay for.
uint64_t affordable_gas(const Transaction& transaction, const Address& sender, const WorldState& state);

/// The least gas limit with which a transaction succeeds, and up to 1.5 % more. It has succeeded with `enough`.
/// Replicas compute this: another result needs a feature level.
uint64_t least_gas_for(const Execution& succeeded, uint64_t enough, const std::function<bool(uint64_t)>& suffices);

}  // namespace asterism::ledgers
