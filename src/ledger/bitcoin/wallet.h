// A small wallet: keys, the outputs that they own, and payments.
#pragma once

#include <memory>

#include "ledger/bitcoin/blockchain.h"
#include "ledger/bitcoin/descriptor.h"
#include "ledger/bitcoin/signer.h"
#include "ports/random.h"

namespace asterism::bitcoin {

inline constexpr int64_t wallet_fee_rate = 20'000;  // in satoshis per 1,000 virtual bytes, by default

enum class AddressType : uint8_t { legacy, p2sh_segwit, bech32, bech32m };
/// By the names of Bitcoin's nodes, such as bech32.
std::optional<AddressType> parse_address_type(std::string_view name);

/// Keys are for regtest, where coins are worth nothing: they are unencrypted on the node's disk, and they are no more
/// random than Random is.
///
/// The wallet learns of the chain when it is asked to follow it; its outputs are those as of then. Only keys and labels
/// are stored: their history is read from the chain again. Used by one core.
class Wallet {
 public:
  struct Owned {
    std::string label;
    bool is_change = false;
    bool has_key = true;
    std::string descriptor{};  // where it was imported
  };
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
    uint64_t height = 0;  // 0: it waits in the pool
    uint64_t time_s = 0;
    int64_t spent = 0;   // of this wallet's outputs
    uint64_t order = 0;  // in which the wallet learned of them
  };

  /// Goes on with a wallet of that name where there is one in the map. What is passed outlives it.
  Wallet(std::string name, OrderedMap& map, const Blockchain& chain);

  const std::string& name() const { return name_; }
  /// Of a wallet that is new.
  void create(Random& random);
  /// The output's script of a new key. Errors: what the disk says.
  Result<Bytes> new_script(AddressType type, bool is_change, const std::string& label);
  Status import(const Descriptor& descriptor, const std::string& label);
  const Owned* owned(BytesView script) const;
  const KeyRing& keys() const { return keys_; }

  /// Reads up to `blocks_max` blocks that it does not know; true when it knows all, and the pool.
  Result<bool> follow(size_t blocks_max);

  /// Unspent, also by what is in the pool; coinbases that are too young among them.
  std::vector<Coin> coins() const;
  bool is_mature(const Coin& owned) const;
  /// Whether payments take it: its key is here, and it is mature and either confirmed or from our own payment.
  bool is_spendable(const Coin& owned) const {
    return owned.has_key && is_mature(owned) && (owned.height > 0 || owned.is_ours);
  }
  /// In the order of the chain, then of the pool.
  std::vector<const Event*> history() const;
  const Event* find(const Hash& transaction) const;

  struct Payment {
    Transaction transaction;
    int64_t fee = 0;
  };
  /// Signed, and not sent. The fee comes from the outputs where `outputs_pay`. Errors: not_found where the coins do not
  /// suffice.
  Result<Payment> pay(std::vector<Output> outputs, int64_t fee_rate, bool outputs_pay);

 private:
  struct Stored {
    Output output;
    uint64_t height = 0, spent_at = 0;  // 0: not spent in a block
    bool is_coinbase = false, is_ours = false;
  };

  Bytes key(char kind, uint32_t number = 0) const;
  Status put(Bytes key, Bytes value);
  void load();
  void add_key(uint32_t number, AddressType type, bool is_change, std::string label);
  void add_scripts(const Descriptor& descriptor, const std::string& label);
  void take_back(uint64_t height);
  void take(const Transaction& transaction, uint64_t height, uint64_t time_s);
  void read_pool();
  Hash private_key(uint32_t number) const;
  Payment sign(const std::vector<Coin>& from, std::vector<Output> outputs) const;

  const std::string name_;
  OrderedMap& map_;
  const Blockchain& chain_;
  Hash seed_;
  uint64_t birth_ = 0;  // the chain's height when it was made
  uint32_t keys_made_ = 0, imports_ = 0;
  KeyRing keys_;
  std::map<Bytes, Owned, std::less<>> scripts_;

  const BlockNode* at_ = nullptr;  // the last block that it knows
  uint64_t next_in_pool_ = 0;
  std::map<OutPoint, Stored> outputs_;
  std::map<Hash, Event> events_;
  uint64_t next_order_ = 0;
};

/// The wallets of a node by their names.
class Wallets {
 public:
  static constexpr size_t count_max = 1'000, name_bytes_max = 200;

  /// What is passed outlives this.
  Wallets(OrderedMap& map, const Blockchain& chain);

  /// Errors: already_exists, overloaded, invalid_argument, what the disk says.
  Result<Wallet*> create(const std::string& name, Random& random);
  /// Brings one back that was unloaded. Errors: already_exists, not_found.
  Result<Wallet*> load(const std::string& name);
  /// False where there is none. It is back when the node starts again.
  bool unload(const std::string& name) { return loaded_.erase(name) > 0; }
  const std::map<std::string, std::unique_ptr<Wallet>>& loaded() const { return loaded_; }
  std::vector<std::string> stored() const;

 private:
  OrderedMap& map_;
  const Blockchain& chain_;
  std::map<std::string, std::unique_ptr<Wallet>> loaded_;
};

}  // namespace asterism::bitcoin
