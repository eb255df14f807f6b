// Runs blocks that another client built, each under the revision that held for it. Pure.
#pragma once

#include "services/ledgers/ethereum/chain_reader.h"
#include "services/ledgers/evm/execute_block.h"

namespace asterism::ledgers {

/// A block without difficulty after London is of Paris.
Activation rules_of(const BlockHeader& header, const ForkSchedule& schedule);
/// The reader must outlive the result.
BlockRules block_rules(const Activation& rules, const ChainReader& chain);
/// Errors: invalid_argument where the price of blobs would not fit its number.
Status check_excess_blob_gas(const BlockHeader& header, const Activation& rules);

/// Runs the block after the chain's head on `state`, and compares the result with its header. Seals, difficulty and
/// fees are not checked. Errors: invalid_argument; `state` is then worth nothing.
Result<MinedBlock> run_imported(const Block& block, const ForkSchedule& schedule, const ChainReader& chain,
                                TrieState& state, Workspaces& workspaces);

}  // namespace asterism::ledgers
