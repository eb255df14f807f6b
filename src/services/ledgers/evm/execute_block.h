// What a block does to the state beside its transactions, and all of it together.
#pragma once

#include "services/ledgers/evm/block.h"
#include "services/ledgers/evm/fees.h"

namespace asterism::ledgers {

/// What the chain says about the block's place in it.
struct BlockRules {
  Revision revision = Revision::osaka;
  uint64_t chain_id = 1;
  BlobSchedule blobs = blob_schedule(Revision::osaka);
  std::function<Hash(uint64_t number)> block_hash{};  // of the last 256 blocks before this one
};

/// What contracts see of the block. Its header needs no roots yet.
BlockContext context_of(const BlockHeader& header, const BlockRules& rules);

/// Before the first transaction: the protocol tells its contracts about the parent (EIP-4788, EIP-2935).
void begin_block(const BlockHeader& header, const BlockContext& context, Revision revision, ChainState& state,
                 Workspaces& workspaces);

/// After the last one: withdrawals and rewards are paid. Returns what the consensus layer is asked to do (EIP-7685),
/// each request with its type in front. Errors: invalid_argument, the block is invalid whatever its header says.
Result<std::vector<Bytes>> end_block(const Block& block, const std::vector<Receipt>& receipts,
                                     const BlockContext& context, Revision revision, ChainState& state,
                                     Workspaces& workspaces);
/// What a header has of them.
Hash hash_of_requests(const std::vector<Bytes>& requests);

/// Runs a whole block and compares what comes out with what its header says of it. The header's other fields are the
/// chain's business. Errors: invalid_argument; then the state is worth nothing any more.
Result<std::vector<Receipt>> execute_block(const Block& block, const BlockRules& rules, ChainState& state,
                                           Workspaces& workspaces);

}  // namespace asterism::ledgers
