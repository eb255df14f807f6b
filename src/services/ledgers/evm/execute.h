// The state transition: what one transaction does to the world state.
#pragma once

#include "services/ledgers/evm/machine.h"
#include "services/ledgers/evm/transaction.h"

namespace asterism::ledgers {

struct ExecutionOptions {
  Tracer* tracer = nullptr;
  /// For chains whose users act as accounts whose keys they lack: a contract may send, too (against EIP-3607).
  bool sender_may_have_code = false;
  /// For questions like eth_call: whatever nonce and fee the transaction has, it runs. Its gas limit is all that bounds
  /// its time and memory, so it should not be far above a block's.
  bool is_question = false;
};

struct Execution {
  Outcome outcome = Outcome::success;
  uint64_t gas_used = 0;
  uint64_t gas_before_refund = 0;
  Bytes output{};  // what was returned, or why it was reverted
  std::vector<LogEntry> logs{};
  std::optional<Address> created{};  // also where the creation failed
  uint256 gas_price{};               // what was paid for each unit of gas
  StateChanges changes{};
};

/// Runs a transaction of this sender. Errors: invalid_argument, with the words that clients of Ethereum look for; then
/// the transaction has no place in the block and nothing changes. `workspaces`: see Machine.
Result<Execution> execute(const Transaction& transaction, const Address& sender, const WorldState& world,
                          const BlockContext& block, Revision revision, Workspaces& workspaces,
                          const ExecutionOptions& options = {});

/// Whether execute() would run it. Errors: those of execute().
Status check_transaction(const Transaction& transaction, const Address& sender, const WorldState& world,
                         const BlockContext& block, Revision revision, const ExecutionOptions& options = {});

/// The least gas limit that the transaction may have. `floor`: what it pays at least (EIP-7623).
struct IntrinsicGas {
  uint64_t gas = 0;
  uint64_t floor = 0;
};
IntrinsicGas intrinsic_gas(const Transaction& transaction, Revision revision);

/// The bits that a log sets in a block's bloom filter of 2048 bits.
using Bloom = FixedBytes<256>;
Bloom bloom_of(const std::vector<LogEntry>& logs);

}  // namespace asterism::ledgers
