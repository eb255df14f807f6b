// The rules of mined chains for ledgers::Chain.
#pragma once

#include "services/ledgers/ethereum/mining/chain_store.h"

namespace asterism::ledgers::mining {

using BlockNode = ledgers::BlockNode<TreeBlock>;

/// A block may be this far ahead of the clock.
inline constexpr uint64_t ahead_s_max = 2 * 60 * 60;

/// What the block after `parent` says at this time, before anything is in it.
BlockHeader header_after(const TreeBlock& parent, uint64_t time_s);

/// Ethereum's since Paris, but for `difficulty`: it is that of the work, and not 0. Miners get tips but no block
/// reward.
class Rules {
 public:
  using Block = TreeBlock;
  struct Undo {};  // states stay

  /// The store outlives it.
  explicit Rules(ChainStore& store) : store_(store) {}

  Hash id(const Block& block) const { return block.hash; }
  Hash parent(const Block& block) const { return block.parent; }
  uint256 work(const Block& block) const { return block.difficulty; }
  Status check(const Block& block, const BlockNode& parent, uint64_t now_s) const;
  Block keep(const Hash& id, Block block);
  Result<Undo> connect(const Block& block, const BlockNode& parent);
  void disconnect(const Block& block, const Undo& undo);

 private:
  ChainStore& store_;
};

}  // namespace asterism::ledgers::mining
