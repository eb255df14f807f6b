// Transactions that wait for a block of a mined chain.
#pragma once

#include <map>

#include "services/ledgers/evm/transaction.h"

namespace asterism::ledgers::mining {

/// Each account's are in the order of their nonces; between them some may be missing.
class Pool {
 public:
  static constexpr size_t transactions_max = 1'000, bytes_max = 16 << 20;

  struct Entry {
    Hash hash{};
    Address sender{};
    Transaction transaction{};
    uint64_t number = 0;  // grows from one that comes to the next
    size_t bytes = 0;
  };
  using Entries = std::map<uint64_t, Entry>;  // by nonce

  /// Whether there is room, and nothing that pays as much has its nonce. Errors: invalid_argument.
  Status check(const Entry& entry) const;
  /// One that it replaces must be removed before.
  const Entry& add(Entry entry);
  void remove(const Hash& hash);

  const Entry* find(const Hash& hash) const;
  const Entry* find(const Address& sender, uint64_t nonce) const;
  const std::map<Address, Entries>& accounts() const { return accounts_; }
  size_t size() const { return places_.size(); }
  size_t bytes() const { return bytes_; }

 private:
  std::map<Address, Entries> accounts_;
  std::map<Hash, std::pair<Address, uint64_t>> places_;
  size_t bytes_ = 0;
};

}  // namespace asterism::ledgers::mining
