// Makes the next block of the developers' chain.
#pragma once

#include <functional>
#include <tuple>

#include "services/ledgers/ethereum/chain_reader.h"
#include "services/ledgers/evm/execute_block.h"

namespace asterism::ledgers {

inline constexpr Revision development_revision = Revision::osaka;
/// The most that one transaction may use (EIP-7825).
inline constexpr uint64_t transaction_gas_max = uint64_t{1} << 24;

inline constexpr uint64_t first_base_fee = 1'000'000'000;

/// The block that a chain begins with.
MinedBlock first_block(const Hash& state_root, uint64_t gas_limit, uint64_t time_s,
                       const uint256& base_fee = first_base_fee);
/// The header of the still empty block after `parent`, as far as that follows from `parent`: its hash, number, gas and
/// base fee.
BlockHeader header_after(const BlockHeader& parent, const Hash& parent_hash);
/// The header of the still empty block after the head. The chain has begun.
BlockHeader next_header(const ChainReader& chain, uint64_t now_s);
/// What contracts see in a block with this header. The reader must outlive it.
BlockContext context_of(const BlockHeader& header, const ChainReader& chain);

/// Blocks take the lowest first: as in anvil, by the highest fee cap, then the highest tip, then by arrival.
using MiningRank = std::tuple<uint256, uint256, uint64_t>;
inline MiningRank mining_rank(const Transaction& transaction, uint64_t arrival) {
  return {~transaction.max_fee_per_gas, ~transaction.max_priority_fee_per_gas, arrival};
}

class BlockBuilder {
 public:
  /// The references must outlive it. The state is that of the parent, and becomes that of the block.
  BlockBuilder(BlockHeader header, const ChainReader& chain, TrieState& state, Workspaces& workspaces)
      : BlockBuilder(header, context_of(header, chain), chain, state, workspaces) {}
  /// For a block in which contracts see something else.
  BlockBuilder(BlockHeader header, BlockContext context, const ChainReader& chain, TrieState& state,
               Workspaces& workspaces);

  /// What came of it; the block has its logs. Errors: invalid_argument, the transaction has no place in this block;
  /// nothing has changed.
  Result<Execution> add(const Transaction& transaction, const Address& sender, ExecutionOptions options = {});
  /// Adds what waits for a block, as far as its turn has come, by mining_rank() or else by arrival. Calls `settled`
  /// with the number of each that need not wait any longer: it is in this block, or has no place in any.
  void add_waiting(const std::function<void(uint64_t number)>& settled, bool by_fees = true);
  uint64_t gas_left() const {
    return mined_.block.header.gas_limit - std::min(gas_used_, mined_.block.header.gas_limit);
  }
  size_t size() const { return mined_.outcomes.size(); }
  MinedBlock finish();
  /// The lines that contracts printed. They are looked for where a contract may print.
  std::vector<std::string>& printed() { return printed_; }

 private:
  const ChainReader& chain_;
  TrieState& state_;
  Workspaces& workspaces_;
  const bool prints_;
  const bool has_root_;  // that of a state over another one would be that of the changes alone
  MinedBlock mined_;
  const BlockContext context_;
  uint64_t gas_used_ = 0;
  std::vector<Receipt> receipts_;
  std::vector<std::string> printed_;
};

/// What is stored of the chain's latest block, beside its state and the settings.
std::vector<OrderedMap::Change> records_of(MinedBlock& mined, const std::vector<std::string>& printed);

/// Whether code, or what it makes, may print: it names the address for that.
bool may_print(BytesView code);

}  // namespace asterism::ledgers
