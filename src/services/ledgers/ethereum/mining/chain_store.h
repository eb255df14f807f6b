// A mined chain on disk: blocks of all branches, and what the chain's JSON-RPC reads of the best one (chain_records.h).
#pragma once

#include "services/ledgers/chain.h"
#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/ethereum/filters.h"

namespace asterism::ledgers::mining {

inline constexpr uint64_t gas_limit = 30'000'000;  // of each block

/// What stays in memory of a block. The whole is there until it is stored.
struct TreeBlock {
  Hash hash{}, parent{};
  uint256 difficulty{}, base_fee{};
  uint64_t number = 0, time_s = 0, gas_used = 0;
  std::shared_ptr<const Block> whole{};

  void fields(auto& io) { io(hash, parent, difficulty, base_fee, number, time_s, gas_used); }
  bool operator==(const TreeBlock& other) const { return hash == other.hash && *whole == *other.whole; }
};
TreeBlock to_tree_block(Block block);

/// Each block is connected or disconnected as a whole, so the map always has the records of the block that it names.
/// Used by one thread.
///
/// An error of the map is remembered, since the rules of a chain have no word for it: nothing is stored any more then.
class ChainStore {
 public:
  /// The map outlives it.
  explicit ChainStore(OrderedMap& map) : map_(map), reader_(map) {}
  ChainStore(const ChainStore&) = delete;

  /// Makes the first block where nothing is stored. Once, before anything else. Errors: corrupt, io.
  Status open();
  const std::optional<Error>& failure() const { return failure_; }

  /// What is known of the best branch up to the block that was connected last, and the state after it.
  const ChainReader& reader() const { return reader_; }
  const TrieState& state() const { return state_; }
  /// Of any branch.
  Result<std::shared_ptr<const Block>> block(const Hash& hash) const;
  /// Of all branches, in the order in which they came; the chain's first block is not among them. Once.
  Result<std::vector<TreeBlock>> blocks();

  void put(const TreeBlock& block);
  /// Runs the block, whose parent was connected last. Errors: invalid_argument, then nothing has changed.
  Status connect(const Hash& hash);
  void disconnect();

  /// Stores changes together with the settings.
  void apply(const ChainSettings& settings, Changes changes);
  Workspaces& workspaces() { return workspaces_; }
  /// What contracts printed since this was last asked.
  std::vector<std::string> take_printed() { return std::exchange(printed_, {}); }

 private:
  void begin();
  void note(const Error& error) const {
    if (!failure_) failure_ = error;
  }
  void reopen_state();

  OrderedMap& map_;
  ChainReader reader_;
  TrieState state_;
  uint64_t state_opened_at_ = 0;  // loaded_bytes() of the reader
  Workspaces workspaces_;
  uint64_t blocks_ = 0;  // that were put
  std::vector<std::string> printed_;
  mutable std::optional<Error> failure_;
};

}  // namespace asterism::ledgers::mining
