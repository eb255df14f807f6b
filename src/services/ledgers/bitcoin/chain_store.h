// The chain on disk: blocks of all branches, unspent outputs, and where transactions are, in an ordered map.
#pragma once

#include <functional>
#include <memory>

#include "engine/storage/ordered_map.h"
#include "services/ledgers/bitcoin/regtest.h"

namespace asterism::bitcoin {

/// Each block is connected or disconnected as a whole, together with the tip, so the map always has the unspent outputs
/// of the block that it names. Used by one thread.
///
/// An error of the map is remembered, since the rules of a chain have no word for it: nothing is stored any more then,
/// and what the chain says means nothing.
class ChainStore final : public UnspentOutputs {
 public:
  /// The map outlives it.
  explicit ChainStore(OrderedMap& map) : map_(map) {}

  std::optional<UnspentOutput> find(const OutPoint& out_point) const override;
  void add(const OutPoint& out_point, UnspentOutput output) override;
  void remove(const OutPoint& out_point) override;
  /// Outputs in the order of their transactions' ids, until `visit` says false.
  Status each_output(const std::function<bool(const OutPoint&, const UnspentOutput&)>& visit) const;

  /// Of any branch.
  Result<std::shared_ptr<const Block>> block(const Hash& id) const;
  /// The block of the chain that has the transaction; nothing where there is none.
  std::optional<Hash> block_of(const Hash& transaction) const;
  /// In the order in which they came; parents are before their children. Once, before anything is stored.
  Result<std::vector<BlockHeader>> headers();
  /// The first block's where nothing was stored yet.
  Result<Hash> tip() const;

  /// Whether the block is marked invalid.
  bool is_marked(const Hash& id) const;
  void mark(const Hash& id, bool is_invalid);

  // For StoredRules.
  void put(const Hash& id, std::shared_ptr<const Block> block);
  Result<std::vector<UnspentOutput>> undo(const Hash& id) const;
  /// Stores what was added and removed since the last call.
  void connected(const Hash& id, const Block& block, const std::vector<UnspentOutput>& undo);
  void disconnected(const Block& block);
  void forget_changes() { changes_.clear(); }

  const std::optional<Error>& failure() const { return failure_; }

 private:
  std::unexpected<Error> damaged(std::string_view what) const;
  std::optional<Bytes> get(const Bytes& key) const;
  void apply(std::vector<OrderedMap::Change> changes);
  void apply_with_outputs(std::vector<OrderedMap::Change> changes);

  OrderedMap& map_;
  std::map<OutPoint, std::optional<UnspentOutput>> changes_;  // none: it was spent
  uint64_t blocks_ = 0;                                       // that were stored
  mutable std::pair<Hash, std::shared_ptr<const Block>> latest_;
  mutable std::optional<Error> failure_;
};

/// The rules of regtest for a chain that holds headers in memory and everything else in a store.
class StoredRules {
 public:
  using Block = bitcoin::Block;
  struct Undo {};

  /// The store outlives it.
  explicit StoredRules(ChainStore& store, Defects defects = {}) : store_(store), rules_(store, defects) {}

  Hash id(const Block& block) const { return rules_.id(block); }
  Hash parent(const Block& block) const { return rules_.parent(block); }
  uint256 work(const Block& block) const { return rules_.work(block); }
  Status check(const Block& block, const BlockNode& parent, uint64_t now_s) const {
    return rules_.check(block, parent, now_s);
  }
  Block keep(const Hash& id, Block block);
  Result<Undo> connect(const Block& header, const BlockNode& parent);
  void disconnect(const Block& header, const Undo&);

 private:
  ChainStore& store_;
  RegtestRules rules_;
};

}  // namespace asterism::bitcoin
