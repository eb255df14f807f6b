// A world state as the tries that the root in a block's header commits to.
//
// A copy is a snapshot: it costs nothing and shares what stays the same. The state is in memory, or over a store: then
// it reads from there what it is asked for and keeps that until it is opened anew. It may also lie over another state,
// of which it has only the changes.
#pragma once

#include <functional>
#include <unordered_map>

#include "services/ledgers/evm/trie.h"
#include "services/ledgers/evm/world_state.h"

namespace asterism::ledgers {

class TrieState final : public ChainState {
 public:
  /// Empty, in memory.
  TrieState() = default;
  /// As it was when it had this root and was written. The store must outlive it and its copies.
  TrieState(const HashStore& store, const Hash& root) : store_(&store), accounts_(&store, root) {}
  /// The same over a state that never changes, outlives it and has its codes in the store: unchanged values are read
  /// from there. Roots and proofs are those of the changes.
  TrieState(const HashStore& store, const Hash& root, const WorldState& beneath) : TrieState(store, root) {
    beneath_ = &beneath;
  }

  std::optional<Account> account(const Address& address) const override;
  uint256 storage(const Address& address, const uint256& key) const override;
  std::shared_ptr<const Code> code(const Hash& hash) const override;

  void apply(const StateChanges& changes) override;
  Hash root() const override { return accounts_.root(); }

  /// What eth_getProof answers: nodes that prove an account, and a value that it stores.
  Hash storage_root(const Address& address) const;
  std::vector<Bytes> prove(const Address& address) const;
  std::vector<Bytes> prove(const Address& address, const uint256& key) const;

  /// Calls account(hash of the address, account) for each, and after it slot(hash of the key, value) for each that it
  /// stores, until one says no. Over another state: only what was changed, with zeros for what is gone.
  void each(const std::function<bool(const Hash&, const Account&)>& account,
            const std::function<bool(const Hash&, const uint256&)>& slot) const;

  using Write = std::function<void(const Hash& hash, BytesView bytes)>;
  /// Hands over what a store needs to have this state too, beside what was written before. With `names` also the new
  /// addresses and keys of slots, by which the hashes that each() gives can be understood.
  void write(const Write& write, bool names = true);

 private:
  struct StoredValue {
    uint256 value;
    Bytes encode() const;
    static StoredValue decode(BytesView bytes, const HashStore* store);
  };
  struct StoredAccount {
    Account account;
    Trie<StoredValue> storage;
    Bytes encode() const;
    static StoredAccount decode(BytesView bytes, const HashStore* store);
    void write(const Write& write) const { storage.write(write); }
  };
  struct HashOfHash {
    size_t operator()(const Hash& hash) const noexcept { return to_uint256(hash).limbs[0]; }
  };
  using Codes = std::unordered_map<Hash, std::shared_ptr<const Code>, HashOfHash>;

  bool has_storage_beneath(const Address& address) const;

  const HashStore* store_ = nullptr;
  const WorldState* beneath_ = nullptr;
  Trie<StoredAccount> accounts_;
  std::shared_ptr<Codes> codes_ = std::make_shared<Codes>();  // of all copies; what one of them had stays
  std::vector<Hash> new_codes_;                               // not written yet, as these:
  std::vector<Bytes> new_names_;
};

}  // namespace asterism::ledgers
