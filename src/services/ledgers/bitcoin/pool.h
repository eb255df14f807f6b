// Transactions that wait for a block.
#pragma once

#include <functional>
#include <set>

#include "services/ledgers/bitcoin/regtest.h"

namespace asterism::bitcoin {

inline constexpr int64_t relay_fee_rate = 1'000;  // the least, in satoshis per 1,000 virtual bytes
inline constexpr size_t pool_ancestors_max = 25, pool_descendants_max = 25;  // with the transaction itself
inline constexpr size_t replaced_max = 100;                                  // by one transaction

struct PoolEntry {
  Transaction transaction;
  Hash id{}, witness_id{};
  int64_t fee = 0;
  size_t weight = 0;
  size_t signature_operations_cost = 0;
  uint64_t time_s = 0;
  uint64_t height = 0;                   // of the chain when it came
  uint64_t sequence = 0;                 // what Pool::next_sequence() was
  std::set<Hash> parents{}, children{};  // in the pool

  size_t size() const { return (weight + witness_scale - 1) / witness_scale; }  // in virtual bytes
};

/// What a set of transactions pays and takes.
struct PoolPackage {
  size_t count = 0;
  size_t size = 0;
  int64_t fee = 0;
};

/// Every transaction in it could be in the next block, after its parents. Messages of errors are the names that
/// Bitcoin's nodes give to reasons.
class Pool {
 public:
  /// `outputs` are those of the chain, and outlive the pool.
  Pool(const UnspentOutputs& outputs, size_t bytes_max) : outputs_(outputs), bytes_max_(bytes_max) {}

  /// Hears of each transaction that comes, and of each that leaves for whatever reason.
  using Observer = std::function<void(const PoolEntry& entry, bool came)>;
  void observe(Observer observer) { observers_.push_back(std::move(observer)); }

  /// New ones must be what nodes pass on (policy.h), and pay for it. Those that were in a block, or in the pool before,
  /// need only be valid.
  enum class Origin : uint8_t { someone, returned };
  struct Candidate {
    PoolEntry entry;
    std::set<Hash> replaced{};  // by it, with their descendants
  };
  /// Whether the pool would take it now. Errors: not_found where outputs are missing, already_exists, invalid_argument.
  Result<Candidate> check(Transaction transaction, Origin origin, const BlockNode& tip, uint64_t now_s) const;
  const PoolEntry& add(Candidate candidate);

  /// It is in a block: what spends the same leaves.
  void confirm(const Transaction& transaction);
  /// Everything, in the order in which it came.
  std::vector<Transaction> clear();

  const PoolEntry* find(const Hash& id) const;
  /// The entry that spends this output, or nullptr.
  const PoolEntry* spender(const OutPoint& out_point) const;
  const std::map<Hash, PoolEntry>& entries() const { return entries_; }
  /// In the order in which they came, by PoolEntry::sequence.
  const std::map<uint64_t, const PoolEntry*>& in_order() const { return in_order_; }
  size_t bytes() const { return bytes_; }  // virtual ones
  size_t bytes_max() const { return bytes_max_; }
  /// The number of the next change: each transaction that comes or leaves takes one.
  uint64_t next_sequence() const { return next_sequence_; }
  /// In the pool, without itself.
  std::set<Hash> ancestors(const PoolEntry& entry) const { return walk(entry, &PoolEntry::parents); }
  std::set<Hash> descendants(const PoolEntry& entry) const { return walk(entry, &PoolEntry::children); }
  PoolPackage package(const PoolEntry& entry, const std::set<Hash>& others) const;

  /// The most profitable transactions that a block has room for, parents first.
  std::vector<const PoolEntry*> select(size_t weight_max) const;

 private:
  class WithPool;

  std::set<Hash> walk(const PoolEntry& entry, std::set<Hash> PoolEntry::* next) const;
  Result<std::set<Hash>> find_replaced(const PoolEntry& entry) const;
  Status check_replacement(const PoolEntry& entry, const std::set<Hash>& replaced) const;
  Status check_chain(const PoolEntry& entry, const std::set<Hash>& replaced) const;
  void remove(const Hash& id);
  void remove_with_descendants(const Hash& id);
  void tell(const PoolEntry& entry, bool came) const;

  const UnspentOutputs& outputs_;
  const size_t bytes_max_;
  std::map<Hash, PoolEntry> entries_;
  std::map<uint64_t, const PoolEntry*> in_order_;
  std::map<OutPoint, Hash> spenders_;
  std::vector<Observer> observers_;
  size_t bytes_ = 0;
  uint64_t next_sequence_ = 1;
};

}  // namespace asterism::bitcoin
