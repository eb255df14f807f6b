// A chain on disk and the pool of transactions beside it, which move together: confirmed transactions leave the pool,
// and those that a reorganisation undoes return to it.
#pragma once

#include "engine/ports/clock.h"
#include "services/ledgers/bitcoin/chain_store.h"
#include "services/ledgers/bitcoin/pool.h"

namespace asterism::bitcoin {

/// Used by one core.
class Blockchain {
 public:
  using Tree = ledgers::Chain<StoredRules>;
  using Steps = Tree::Steps;

  static constexpr size_t pool_bytes_max = 16 << 20;  // virtual ones

  /// Goes on where an earlier process ended. The map and the clock outlive it. Errors: corrupt, io.
  static Result<std::unique_ptr<Blockchain>> open(OrderedMap& map, const Clock& clock, Defects defects = {});
  Blockchain(const Blockchain&) = delete;

  const Tree& tree() const { return tree_; }
  const BlockNode& tip() const { return tree_.tip(); }
  const ChainStore& store() const { return store_; }
  const Pool& pool() const { return pool_; }
  uint64_t now_s() const {
    return mock_time_s_ != 0 ? mock_time_s_ : static_cast<uint64_t>(clock_.wall_now().us) / 1'000'000;
  }
  /// Stops the chain's clock at that time; 0 lets it run again.
  void set_mock_time(uint32_t time_s) { mock_time_s_ = time_s; }

  /// Whether the block is in the chain, and not on another branch.
  bool has(const BlockNode& node) const { return tree_.at(node.height) == &node; }

  /// True where the block was taken, on whatever branch; false where it waits for its parent. Errors: already_exists;
  /// invalid_argument with the reason's name among Bitcoin's nodes; what the disk says.
  Result<bool> add(Block block);
  Status invalidate(const Hash& id);
  Status reconsider(const Hash& id);

  /// To the pool. Errors: those of Pool::check.
  Result<Hash> accept(Transaction transaction);
  Result<Pool::Candidate> check(Transaction transaction) const {
    return pool_.check(std::move(transaction), Pool::Origin::someone, tip(), now_s());
  }

  /// The next block, with the best transactions of the pool. Their fees and the subsidy go to `script`.
  Block assemble(Bytes script) const;
  /// With these transactions, whose fees are not claimed.
  Block assemble(Bytes script, std::vector<Transaction> transactions) const;
  uint32_t next_time_s() const;

  /// Hears of each change of the chain, after the pool has followed it.
  void on_steps(std::function<void(const Steps&)> follower) { followers_.push_back(std::move(follower)); }
  /// Hears of transactions that come to the pool and leave it.
  void on_pool(Pool::Observer observer) { pool_.observe(std::move(observer)); }

  /// Why nothing is stored any more.
  const std::optional<Error>& failure() const { return store_.failure(); }

 private:
  Blockchain(OrderedMap& map, const Clock& clock, Defects defects);
  Status restore();
  void restore_pool();
  void store_pool(const PoolEntry& entry, bool came);
  Status follow(const Steps& steps);
  Block make_block(Bytes script, std::vector<Transaction> transactions, int64_t fees) const;
  void take_back(std::vector<Transaction> transactions);

  OrderedMap& map_;
  const Clock& clock_;
  const Defects defects_;
  uint32_t mock_time_s_ = 0;
  ChainStore store_;
  Tree tree_;
  Pool pool_;
  std::vector<std::function<void(const Steps&)>> followers_;
};

}  // namespace asterism::bitcoin
