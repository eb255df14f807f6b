// A mined chain and the pool of transactions beside it, which move together: confirmed transactions leave the pool, and
// those that a reorganisation undoes return to it.
#pragma once

#include "engine/base/defects.h"
#include "engine/ports/clock.h"
#include "services/ledgers/ethereum/command.h"
#include "services/ledgers/ethereum/mining/pool.h"
#include "services/ledgers/ethereum/mining/rules.h"

namespace asterism::ledgers::mining {

/// Used by one core.
class Blockchain {
 public:
  using Tree = Chain<Rules>;
  using Steps = Tree::Steps;

  /// After a block with transactions as many others are mined, for clients that wait for confirmations.
  static constexpr uint64_t confirmations = 12;

  /// Goes on where an earlier process ended. `coinbase` gets the tips unless a client chose another. The map and the
  /// clock outlive it. Errors: corrupt, io.
  static Result<std::unique_ptr<Blockchain>> open(OrderedMap& map, const Clock& clock, const Address& coinbase,
                                                  Defects defects = {});
  Blockchain(const Blockchain&) = delete;

  const Tree& tree() const { return *tree_; }
  const BlockNode& tip() const { return tree_->tip(); }
  const Pool& pool() const { return pool_; }
  const ChainReader& reader() const { return store_.reader(); }
  Result<std::shared_ptr<const Block>> block(const Hash& hash) const { return store_.block(hash); }
  /// Why nothing is stored any more.
  const std::optional<Error>& failure() const { return store_.failure(); }
  uint64_t now_s() const { return static_cast<uint64_t>(clock_.wall_now().us) / 1'000'000; }
  /// Whether the block is in the chain, and not on another branch.
  bool has(const BlockNode& node) const { return tree_->at(node.height) == &node; }

  /// True where the block was taken, on whatever branch; false where it waits for its parent. Errors: already_exists;
  /// invalid_argument, the block is invalid; unavailable, it may be taken later; what the disk says.
  Result<bool> add(Block block);
  /// To the pool. Errors: invalid_argument with words for the client.
  Result<Hash> accept(const Transaction& transaction) { return take(transaction, Origin::someone); }
  /// What a client says to the chain beside mining. Errors: invalid_argument with words for the client.
  Result<Bytes> apply(const command::Submit& send);
  Result<Bytes> apply(const command::Configure& change);
  Result<Bytes> apply(const command::AddFilter& add);
  Result<Bytes> apply(const command::AdvanceFilter& advance);
  Result<Bytes> apply(const command::RemoveFilter& remove);

  /// The next block, which lacks its work.
  struct Candidate {
    Block block{};
    bool is_wanted = false;  // transactions wait for it, or a client waits for confirmations
  };
  /// Errors: unavailable, the chain is too far ahead of the clock.
  Result<Candidate> assemble();

  /// Hears of each change of the chain, after the pool has followed it.
  void on_steps(std::function<void(const Steps&)> follower) { step_followers_.push_back(std::move(follower)); }
  /// Hears of each transaction that comes to the pool.
  void on_transaction(std::function<void(const Pool::Entry&)> follower) {
    transaction_followers_.push_back(std::move(follower));
  }
  /// What contracts printed since this was last asked.
  std::vector<std::string> take_printed() { return store_.take_printed(); }

 private:
  Blockchain(OrderedMap& map, const Clock& clock, Defects defects) : clock_(clock), defects_(defects), store_(map) {}
  Status restore(const Address& coinbase);
  void follow(const Steps& steps);
  /// A transaction of an undone block may spend funds that another one brings back.
  enum class Origin : uint8_t { someone, undone_block };
  Result<Hash> take(const Transaction& transaction, Origin origin);
  Status check(Transaction transaction, const Address& sender, uint64_t nonce) const;
  void forget_outdated();
  void forget(const Pool::Entry& entry);
  bool has_recent_transactions() const;

  const Clock& clock_;
  const Defects defects_;
  ChainStore store_;
  std::unique_ptr<Tree> tree_;
  Pool pool_;
  std::vector<std::function<void(const Steps&)>> step_followers_;
  std::vector<std::function<void(const Pool::Entry&)>> transaction_followers_;
};

}  // namespace asterism::ledgers::mining
