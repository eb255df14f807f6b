// Bitcoin's rules for a chain of blocks, as its network for tests (regtest) has them: work costs next to nothing and
// its target never changes. Messages of errors are the names that Bitcoin's nodes give to reasons, such as
// bad-cb-amount.
#pragma once

#include "engine/base/defects.h"
#include "services/ledgers/bitcoin/interpreter.h"
#include "services/ledgers/bitcoin/unspent_outputs.h"
#include "services/ledgers/bitcoin/work.h"
#include "services/ledgers/chain.h"

namespace asterism::bitcoin {

inline constexpr uint32_t regtest_bits = 0x207fffff;
inline constexpr uint64_t coinbase_maturity = 100;  // blocks from a coinbase to the one that may spend it
inline constexpr uint64_t regtest_halving_blocks = 150;
inline constexpr uint32_t block_ahead_s_max = 2 * 60 * 60;

using BlockNode = ledgers::BlockNode<Block>;

/// The first block, whose output is unspendable.
Block regtest_genesis();
/// What a block creates beside the fees of its transactions.
int64_t regtest_subsidy(uint64_t height);

/// The median of the times of the last eleven blocks. Later blocks are younger, and lock times are compared with it.
uint32_t median_time_past(const BlockNode& node);
/// Whether the transaction's lock time allows it in the block after `parent`.
bool is_final(const Transaction& transaction, const BlockNode& parent);
/// Whether its relative lock times (BIP 68) allow it there. `spent`: an output for each of its inputs.
bool is_old_enough(const Transaction& transaction, std::span<const UnspentOutput> spent, const BlockNode& parent);
/// Whether the transaction, which is no coinbase, may spend these outputs in the block after `parent`, and the fee that
/// it leaves then. Its scripts are not run.
Result<int64_t> check_inputs(const Transaction& transaction, std::span<const UnspentOutput> spent,
                             const BlockNode& parent);
Status check_scripts(const Transaction& transaction, std::span<const UnspentOutput> spent, ScriptFlags flags);

/// The block after `parent`, with its work done. `script` gets the subsidy and the fees.
Block mine_regtest(const BlockNode& parent, std::vector<Transaction> transactions, int64_t fees, Bytes script,
                   uint32_t time_s);

/// For ledgers::Chain.
class RegtestRules {
 public:
  using Block = bitcoin::Block;
  using Undo = std::vector<UnspentOutput>;  // what the block's inputs spent, in their order

  /// The outputs outlive this, and begin empty.
  explicit RegtestRules(UnspentOutputs& outputs, Defects defects = {}) : outputs_(outputs), defects_(defects) {}

  Hash id(const Block& block) const { return block_id(block.header); }
  Hash parent(const Block& block) const { return block.header.previous; }
  uint256 work(const Block& block) const { return bitcoin::work(block.header.bits); }
  Status check(const Block& block, const BlockNode& parent, uint64_t now_s) const;
  Result<Undo> connect(const Block& block, const BlockNode& parent);
  void disconnect(const Block& block, const Undo& undo) { disconnect(block.transactions, undo); }

 private:
  Result<int64_t> connect(const Transaction& transaction, const BlockNode& parent, Undo& undo);
  void disconnect(std::span<const Transaction> transactions, const Undo& undo);

  UnspentOutputs& outputs_;
  const Defects defects_;
};

}  // namespace asterism::bitcoin
