// A small wallet: keys, the outputs that they own, and payments.
#pragma once

#include <deque>
#include <memory>
#include <unordered_map>

#include "engine/ports/random.h"
#include "services/ledgers/bitcoin/blockchain.h"
#include "services/ledgers/bitcoin/descriptor.h"
#include "services/ledgers/bitcoin/signer.h"

namespace asterism::bitcoin {

inline constexpr int64_t wallet_fee_rate = 20'000;  // in satoshis per 1,000 virtual bytes, by default

enum class AddressType : uint8_t { legacy = 0, p2sh_segwit = 1, bech32 = 2, bech32m = 3 };
/// By the names of Bitcoin's nodes, such as bech32.
std::optional<AddressType> parse_address_type(std::string_view name);

/// Keys are for regtest, where coins are worth nothing: they are unencrypted on the node's disk, and they are no more
/// random than Random is.
///
/// The wallet learns of the chain when it is asked to follow it; its outputs are those as of then. Only keys, labels
/// and transactions that have left the chain or the pool are stored: the rest of the history is read from the chain
/// again. Used by one core.
class Wallet {
 public:
  /// Keys that its imported descriptors may have in all, at all their indexes.
  static constexpr size_t imported_keys_max = 20'000;
  /// Own keys after the last known one, in which a wallet that looks ahead finds payments.
  static constexpr uint32_t keys_ahead = 1'000;
  /// Own keys that a restored wallet does not give out, since it may have done so after the backup.
  static constexpr uint32_t keys_skipped = 100;

  /// A descriptor of the wallet. Each key that the wallet makes itself has one.
  struct Source {
    Descriptor descriptor{};
    std::string label{};
    bool is_change = false;
    bool is_active = false;                  // new addresses of its type come from it
    uint32_t first = 0, last = 0, next = 0;  // indexes of its range
    uint32_t time_s = 0;                     // as the importer said
  };
  struct Owned {
    const Source* source = nullptr;
    uint32_t index = 0;
    std::string label{};
    bool is_change = false;
    bool has_key = true;

    Expansion expansion() const { return source->descriptor.expand(index).value_or(Expansion{}); }
  };
  enum class Keys : uint8_t { own = 0, imported = 1, none = 2 };  // private ones
  struct Coin {
    OutPoint place;
    Output output;
    uint64_t height = 0;  // of its block; 0 where it waits in the pool
    bool is_coinbase = false;
    bool is_ours = false;  // the transaction that created it spent outputs of this wallet
    bool has_key = true;
  };
  struct Event {
    Transaction transaction;
    uint64_t height = 0;  // 0: no block of the chain has it
    /// Of the first block that spends one of its inputs, or one of an ancestor's, otherwise; 0: none does.
    uint64_t conflict_height = 0;
    uint64_t time_s = 0;
    int64_t spent = 0;   // of this wallet's outputs
    uint64_t order = 0;  // in which the wallet learned of them
  };

  /// Goes on with a wallet of that name where there is one in the map. What is passed outlives it.
  Wallet(std::string name, OrderedMap& map, const Blockchain& chain);

  const std::string& name() const { return name_; }
  /// Of a wallet that is new.
  void create(Random& random, Keys keys = Keys::own);
  bool takes_private_keys() const { return kind_ != Keys::none; }
  bool is_blank() const { return kind_ != Keys::own && imports_.empty(); }
  /// The output's script of a new key, of the active descriptor of that type if there is one. Errors: unavailable where
  /// there is no key; what the disk says.
  Result<Bytes> new_script(AddressType type, bool is_change, const std::string& label);
  /// Takes the place of an earlier import of the same descriptor. Errors: invalid_argument; what the disk says.
  Status import(Source source);
  /// Its own keys, then what was imported.
  std::vector<const Source*> sources() const;
  const Owned* owned(BytesView script) const;
  const KeyRing& keys() const { return keys_; }

  /// Also of a script that is not the wallet's. Errors: what the disk says.
  Status set_label(const Bytes& script, const std::string& label);
  /// The labels of the scripts that were given out for receiving, or were labelled. By script.
  std::map<Bytes, std::string> address_book() const;
  /// Its entry in address_book(), if there is one.
  std::optional<std::string> label_of(BytesView script) const;

  /// In satoshis per 1,000 virtual bytes, for payments that name no rate; 0: wallet_fee_rate. It is not stored.
  int64_t chosen_fee_rate = 0;

  /// The next follow() reads the chain again, from the wallet's birth on.
  void forget_history();
  /// From now on, also after a restart, follow() finds payments to own keys of which the wallet has no record.
  /// `skipped` keys are never given out. Errors: what the disk says.
  Status look_ahead(uint32_t skipped);
  /// Reads up to `blocks_max` blocks that it does not know; true when it knows all, and the pool.
  Result<bool> follow(size_t blocks_max);

  /// Stores a transaction that has left the chain or the pool, if it concerns the wallet: follow() cannot find it.
  Status remember(const Transaction& transaction, uint64_t time_s);

  /// Unspent, also by what is in the pool; coinbases that are too young among them.
  std::vector<Coin> coins() const;
  bool is_mature(const Coin& owned) const;
  enum class Conflicted : uint8_t { without, with };
  /// In the order of the chain, then of the pool. A conflicted transaction has the place of its conflict.
  std::vector<const Event*> history(Conflicted conflicted = Conflicted::without) const;
  /// Also one that has left the chain or the pool.
  const Event* find(const Hash& transaction) const;
  /// The wallet's other transactions that spend one of its inputs.
  std::set<Hash> conflicts_of(const Transaction& transaction) const;

  /// As it would be in the history; nothing where it does not concern the wallet.
  std::optional<Event> event_of(const Transaction& transaction) const;

  /// What the sender noted about a payment.
  struct Note {
    std::string comment{}, to{};
  };
  Status set_note(const Hash& transaction, const Note& note);
  Note note(const Hash& transaction) const;

  struct Funding {
    int64_t fee_rate = wallet_fee_rate;
    std::set<size_t> paying_outputs{};  // these share the fee; none: the wallet pays it
    bool adds_inputs = true;
    bool takes_unsafe = false;  // unconfirmed payments of others
    uint64_t depth_min = 0, depth_max = UINT64_MAX;
    uint32_t sequence = sequence_final - 2;  // of added inputs
    std::optional<Bytes> change_script{};
    std::optional<AddressType> change_type{};
    std::optional<size_t> change_position{};  // none: the last
  };
  struct Payment {
    Transaction transaction;
    int64_t fee = 0;
    std::optional<size_t> change_position{};
  };
  /// Adds inputs and change, and signs nothing. Inputs that are there must be the wallet's. Errors: not_found where the
  /// coins do not suffice; invalid_argument; those of new_script.
  Result<Payment> fund(Transaction transaction, const Funding& funding);
  /// Funded and signed, and not sent.
  Result<Payment> pay(std::vector<Output> outputs, const Funding& funding);
  /// The fee comes from the first output where `outputs_pay`.
  Result<Payment> pay(std::vector<Output> outputs, int64_t fee_rate, bool outputs_pay) {
    return pay(std::move(outputs),
               {.fee_rate = fee_rate, .paying_outputs = outputs_pay ? std::set<size_t>{0} : std::set<size_t>{}});
  }

 private:
  struct Stored {
    Output output;
    uint64_t height = 0, spent_at = 0;  // 0: not spent in a block
    bool is_coinbase = false, is_ours = false;
  };

  Bytes key(char kind, uint32_t number = 0) const;
  Status put(Bytes key, Bytes value);
  void load();
  Status store_seed();
  Status store_range(uint32_t number);
  Bytes add_key(uint32_t number, AddressType type, bool is_change, std::string label);
  bool watches_all_keys() const { return !looks_ahead_ || watched_keys_ >= next_key_ + keys_ahead; }
  void watch_next_key();
  Status adopt_keys(const Transaction& transaction);
  const BlockNode* birth_block() const;
  Status add_scripts(const Source& source);
  Result<Bytes> next_script(uint32_t number, const std::string& label);
  std::optional<uint32_t> active_import(std::optional<AddressType> type, bool is_change) const;
  void take_back(uint64_t height);
  Status take(const Transaction& transaction, uint64_t height, uint64_t time_s);
  Status read_pool();
  void add_event(const Hash& id, Event event);
  Status mark_conflicted(std::set<Hash> transactions, uint64_t height);
  Status store_departed(const Hash& id, const Event& event);
  void load_departed();
  Hash private_key(uint32_t number) const;
  std::vector<Coin> candidates(const Transaction& transaction, const Funding& funding) const;
  size_t input_size(const Output& spent) const;
  Result<Bytes> change_script(const Funding& funding);

  const std::string name_;
  OrderedMap& map_;
  const Blockchain& chain_;
  Hash seed_;
  uint64_t birth_ = 0;            // the chain's height when it was made; 0 if any block may concern it
  std::optional<Hash> birth_id_;  // of the block at that height; earlier versions stored none
  Keys kind_ = Keys::own;
  std::deque<Source> own_keys_;
  uint32_t next_key_ = 0;  // above the numbers of all own keys
  bool looks_ahead_ = false;
  uint32_t watched_keys_ = 0;                       // those with lower numbers are in `watched_`
  std::unordered_map<uint64_t, uint32_t> watched_;  // a key's number, by the hash of its script of each type
  std::map<uint32_t, Source> imports_;              // by their numbers on disk
  uint32_t next_import_ = 0;
  KeyRing keys_;
  std::map<Bytes, Owned, std::less<>> scripts_;
  std::map<Bytes, std::string, std::less<>> labelled_;  // by script: those with a label of their own on disk

  const BlockNode* at_ = nullptr;  // the last block that it knows
  uint64_t next_in_pool_ = 0;
  std::map<OutPoint, Stored> outputs_;
  std::map<Hash, Event> events_;
  std::map<OutPoint, std::set<Hash>> spenders_;  // among `events_`, without coinbases
  uint64_t next_order_ = 0;
};

/// The wallets of a node by their names.
class Wallets {
 public:
  static constexpr size_t count_max = 1'000, name_bytes_max = 200;

  /// What is passed outlives this.
  Wallets(OrderedMap& map, const Blockchain& chain);

  /// Tells the loaded wallets of transactions that leave this chain or its pool. The chain must not change after this
  /// object has ended.
  void watch(Blockchain& chain);

  /// Errors: already_exists, overloaded, invalid_argument, what the disk says.
  Result<Wallet*> create(const std::string& name, Random& random, Wallet::Keys keys = Wallet::Keys::own);
  /// Brings one back that was unloaded. Errors: already_exists, not_found.
  Result<Wallet*> load(const std::string& name);
  /// False where there is none. It is back when the node starts again.
  bool unload(const std::string& name) { return loaded_.erase(name) > 0; }
  const std::map<std::string, std::unique_ptr<Wallet>>& loaded() const { return loaded_; }
  std::vector<std::string> stored() const;

  // For backups.

  /// Of the wallet's keys in the map.
  static Bytes prefix(const std::string& name);
  /// None if the map has no such wallet.
  static Result<std::optional<Bytes>> stored_seed(const OrderedMap& map, const std::string& name);
  /// Stores and loads a wallet, which then looks ahead. One of that name must have the same seed: it is replaced, but
  /// for the own keys that `records` lack. The records' keys lack prefix(). Errors: those of create().
  Status put(const std::string& name, const std::vector<std::pair<Bytes, Bytes>>& records);

 private:
  OrderedMap& map_;
  const Blockchain& chain_;
  std::map<std::string, std::unique_ptr<Wallet>> loaded_;
};

}  // namespace asterism::bitcoin
