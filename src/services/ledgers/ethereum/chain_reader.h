// Reads what is stored of the developers' chain.
#pragma once

#include "engine/storage/ordered_map.h"
#include "services/ledgers/ethereum/forked_state.h"
#include "services/ledgers/evm/trie_state.h"

namespace asterism::ledgers {

/// Where the map fails or lacks something, this finds nothing from then on and says why: the caller checks failure()
/// once, in the end. Used by one thread.
class ChainReader final : public HashStore {
 public:
  /// The map must outlive it.
  explicit ChainReader(const OrderedMap& map) : map_(map) { reload(); }
  ChainReader(const ChainReader&) = delete;

  const std::optional<Error>& failure() const { return failure_; }
  /// Nothing is stored yet.
  bool empty() const { return empty_; }
  const ChainSettings& settings() const { return settings_; }
  uint64_t head() const { return settings_.position.head; }
  /// The first block whose state is here: that at the fork, or 0.
  uint64_t first() const { return settings_.fork ? settings_.fork->block : 0; }
  /// Data of the other chain that reads needed and lacked. If there is any, their results are invalid.
  const Unknown& unknown() const { return forked_.unknown(); }
  /// The settings have changed.
  void reload();
  /// The map is another one.
  void reopen() {
    failure_.reset();
    forked_.forget_unknown();
    reload();
  }

  /// Nothing beyond the head, nor before first(). That at the fork has only what the next one depends on.
  std::optional<MinedBlock> block(uint64_t number) const;
  /// For contracts.
  Hash block_hash(uint64_t number) const;
  /// Another one each time the chain begins anew.
  Hash instance() const;
  std::optional<uint64_t> number_of(const Hash& block) const;
  std::optional<TransactionPlace> find_transaction(const Hash& hash) const;
  /// After the block, and after what was changed by hand before the next one.
  Hash state_root(uint64_t number) const;
  /// The reader must outlive it.
  TrieState state(uint64_t number) const { return state(state_root(number)); }
  TrieState state(const Hash& root) const {
    return settings_.fork ? TrieState(*this, root, forked_) : TrieState(*this, root);
  }

  std::optional<WaitingTransaction> find_waiting(const Hash& hash) const;
  /// In the order in which they came, with their numbers.
  std::vector<std::pair<uint64_t, WaitingTransaction>> waiting() const;
  /// The nonce of the account's next transaction, if all that wait get their blocks.
  uint64_t next_nonce(const Address& account, uint64_t nonce) const;

  template <class T>
  std::optional<T> read(BytesView key) const {
    const std::optional<Bytes> bytes = get(key);
    if (!bytes) return std::nullopt;
    Result<T> record = decode_record<T>(*bytes);
    if (record) return std::move(*record);
    note(record.error());
    return std::nullopt;
  }
  /// Records of one kind with numbers in [from, to). `visit(number, bytes)` says whether to go on.
  void scan(char kind, uint64_t from, uint64_t to, const std::function<bool(uint64_t, BytesView)>& visit) const;

  /// The address or key of a slot with this hash (TrieState::each), where the chain has stored it.
  std::optional<Bytes> name_of(const Hash& hash) const;
  /// Nodes and codes. After a failure one that belongs to no key.
  Bytes load(const Hash& hash) const override;
  /// Bytes that load() has read.
  uint64_t loaded_bytes() const { return loaded_bytes_; }

 private:
  std::optional<Bytes> get(BytesView key) const;
  void note(const Error& error) const {
    if (!failure_) failure_ = error;
  }

  const OrderedMap& map_;
  bool empty_ = true;
  ChainSettings settings_;
  ForkedState forked_{*this};
  mutable std::optional<Error> failure_;
  mutable uint64_t loaded_bytes_ = 0;
};

}  // namespace asterism::ledgers
