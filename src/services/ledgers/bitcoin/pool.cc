#include "services/ledgers/bitcoin/pool.h"

#include "services/ledgers/bitcoin/policy.h"
#include "services/ledgers/bitcoin/signature_operations.h"

namespace asterism::bitcoin {
namespace {

constexpr size_t package_bytes_max = 101'000;              // of a transaction with its ancestors, or its descendants
constexpr uint32_t replaceable_sequence_max = 0xfffffffd;  // BIP 125: one such input, and others may replace it
constexpr size_t signature_operations_cost_max_in_pool = signature_operations_cost_max / 5;

std::unexpected<Error> not_accepted(std::string_view reason) { return fail(ErrorCode::invalid_argument, "{}", reason); }

int64_t fee_for(size_t size) { return static_cast<int64_t>(size) * relay_fee_rate / 1'000; }

/// Which of two pays more for its size.
bool pays_more(int64_t fee, size_t size, int64_t other_fee, size_t other_size) {
  return static_cast<double>(fee) * static_cast<double>(other_size) >
         static_cast<double>(other_fee) * static_cast<double>(size);
}

}  // namespace

/// The chain's outputs and those of the pool, as if they were in the next block.
class Pool::WithPool final : public UnspentOutputs {
 public:
  WithPool(const Pool& pool, uint64_t height) : pool_(pool), height_(static_cast<uint32_t>(height)) {}

  std::optional<UnspentOutput> find(const OutPoint& out_point) const override {
    const PoolEntry* entry = pool_.find(out_point.transaction);
    if (entry == nullptr) return pool_.outputs_.find(out_point);
    const auto& outputs = entry->transaction.outputs;
    if (out_point.index >= outputs.size()) return std::nullopt;
    return UnspentOutput{.output = outputs[out_point.index], .height = height_, .is_coinbase = false};
  }
  void add(const OutPoint&, UnspentOutput) override { ASSERT(false); }
  void remove(const OutPoint&) override { ASSERT(false); }

 private:
  const Pool& pool_;
  const uint32_t height_;
};

Result<Pool::Candidate> Pool::check(Transaction transaction, Origin origin, const BlockNode& tip,
                                    uint64_t now_s) const {
  TRY_STATUS(check_transaction(transaction));
  if (transaction.is_coinbase()) return not_accepted("coinbase");
  if (origin == Origin::someone) TRY_STATUS(check_standard(transaction));
  if (!is_final(transaction, tip)) return not_accepted("non-final");
  PoolEntry entry{.transaction = std::move(transaction)};
  entry.id = txid(entry.transaction);
  entry.witness_id = wtxid(entry.transaction);
  entry.weight = weight(entry.transaction);
  entry.time_s = now_s;
  entry.height = tip.height;
  if (entries_.contains(entry.id)) return fail(ErrorCode::already_exists, "txn-already-in-mempool");
  for (uint32_t i = 0; i < entry.transaction.outputs.size(); ++i) {
    if (outputs_.find({entry.id, i})) return fail(ErrorCode::already_exists, "txn-already-known");
  }

  const WithPool outputs(*this, tip.height + 1);
  std::vector<UnspentOutput> spent;
  for (const Input& input : entry.transaction.inputs) {
    auto found = outputs.find(input.previous);
    if (!found) return fail(ErrorCode::not_found, "bad-txns-inputs-missingorspent");
    spent.push_back(std::move(*found));
    if (entries_.contains(input.previous.transaction)) entry.parents.insert(input.previous.transaction);
  }
  TRY(std::set<Hash> replaced, find_replaced(entry));
  entry.signature_operations_cost = bitcoin::signature_operations_cost(entry.transaction, spent);
  if (entry.signature_operations_cost > signature_operations_cost_max_in_pool)
    return not_accepted("bad-txns-too-many-sigops");
  const bool is_new = origin == Origin::someone;
  if (!is_old_enough(entry.transaction, spent, tip)) return not_accepted("non-BIP68-final");
  TRY(entry.fee, check_inputs(entry.transaction, spent, tip));
  if (is_new && entry.fee < fee_for(entry.size())) {
    return fail(ErrorCode::invalid_argument, "min relay fee not met, {} < {}", entry.fee, fee_for(entry.size()));
  }
  if (!replaced.empty()) TRY_STATUS(check_replacement(entry, replaced));
  if (is_new) TRY_STATUS(check_chain(entry, replaced));
  TRY_STATUS(check_scripts(entry.transaction, spent, is_new ? verify::standard : verify::consensus));
  if (bytes_ + entry.size() > bytes_max_) return fail(ErrorCode::overloaded, "mempool full");
  return Candidate{.entry = std::move(entry), .replaced = std::move(replaced)};
}

Result<std::set<Hash>> Pool::find_replaced(const PoolEntry& entry) const {
  std::set<Hash> replaced;
  for (const Input& input : entry.transaction.inputs) {
    const PoolEntry* other = spender(input.previous);
    if (other == nullptr) continue;
    const auto allows = [](const Input& theirs) { return theirs.sequence <= replaceable_sequence_max; };
    if (std::ranges::none_of(other->transaction.inputs, allows)) return not_accepted("txn-mempool-conflict");
    replaced.insert(other->id);
    replaced.merge(descendants(*other));
    if (replaced.size() > replaced_max) return not_accepted("too many potential replacements");
  }
  return replaced;
}

/// BIP 125: it must pay for what it replaces, and for its own way through the network.
Status Pool::check_replacement(const PoolEntry& entry, const std::set<Hash>& replaced) const {
  int64_t fees = 0;
  std::set<Hash> parents;
  for (const Hash& id : replaced) {
    const PoolEntry& other = entries_.at(id);
    fees += other.fee;
    parents.insert(other.parents.begin(), other.parents.end());
    if (entry.parents.contains(id)) return not_accepted("bad-txns-spends-conflicting-tx");
    const bool is_direct = std::ranges::any_of(entry.transaction.inputs,
                                               [&](const Input& input) { return spender(input.previous) == &other; });
    if (is_direct && !pays_more(entry.fee, entry.size(), other.fee, other.size())) {
      return not_accepted("insufficient fee, rejecting replacement: its rate is not higher");
    }
  }
  if (!std::ranges::includes(parents, entry.parents)) return not_accepted("replacement-adds-unconfirmed");
  if (entry.fee < fees + fee_for(entry.size())) {
    return fail(ErrorCode::invalid_argument, "insufficient fee, rejecting replacement: {} < {} + {}", entry.fee, fees,
                fee_for(entry.size()));
  }
  return {};
}

/// Long chains of transactions would make each change of the pool dear.
Status Pool::check_chain(const PoolEntry& entry, const std::set<Hash>& replaced) const {
  const std::set<Hash> before = ancestors(entry);
  if (before.size() + 1 > pool_ancestors_max || package(entry, before).size > package_bytes_max) {
    return not_accepted("too-long-mempool-chain, too many unconfirmed ancestors");
  }
  for (const Hash& id : before) {
    const PoolEntry& ancestor = entries_.at(id);
    std::set<Hash> after = descendants(ancestor);
    std::erase_if(after, [&](const Hash& other) { return replaced.contains(other); });
    if (after.size() + 2 > pool_descendants_max || package(ancestor, after).size + entry.size() > package_bytes_max) {
      return not_accepted("too-long-mempool-chain, too many descendants");
    }
  }
  return {};
}

const PoolEntry& Pool::add(Candidate candidate) {
  for (const Hash& id : candidate.replaced) {
    if (entries_.contains(id)) remove_with_descendants(id);
  }
  PoolEntry& entry = candidate.entry;
  entry.sequence = next_sequence_++;
  bytes_ += entry.size();
  for (const Hash& parent : entry.parents) entries_.at(parent).children.insert(entry.id);
  for (const Input& input : entry.transaction.inputs) spenders_[input.previous] = entry.id;
  const Hash id = entry.id;
  const PoolEntry& added = entries_.emplace(id, std::move(entry)).first->second;
  in_order_.emplace(added.sequence, &added);
  tell(added, true);
  return added;
}

void Pool::confirm(const Transaction& transaction) {
  const Hash id = txid(transaction);
  if (entries_.contains(id)) return remove(id);
  for (const Input& input : transaction.inputs) {
    if (const PoolEntry* other = spender(input.previous)) remove_with_descendants(other->id);
  }
}

std::vector<Transaction> Pool::clear() {
  std::vector<Transaction> transactions;
  for (const auto& [_, entry] : in_order_) {
    ++next_sequence_;
    tell(*entry, false);
    transactions.push_back(entry->transaction);
  }
  in_order_.clear();
  entries_.clear();
  spenders_.clear();
  bytes_ = 0;
  return transactions;
}

/// Its children stay: their parent is in a block.
void Pool::remove(const Hash& id) {
  const auto found = entries_.find(id);
  in_order_.erase(found->second.sequence);
  const PoolEntry entry = std::move(found->second);
  entries_.erase(found);
  bytes_ -= entry.size();
  for (const Hash& parent : entry.parents) entries_.at(parent).children.erase(id);
  for (const Hash& child : entry.children) entries_.at(child).parents.erase(id);
  for (const Input& input : entry.transaction.inputs) spenders_.erase(input.previous);
  ++next_sequence_;
  tell(entry, false);
}

void Pool::remove_with_descendants(const Hash& id) {
  for (const Hash& descendant : descendants(entries_.at(id))) remove(descendant);
  remove(id);
}

void Pool::tell(const PoolEntry& entry, bool came) const {
  for (const Observer& observer : observers_) observer(entry, came);
}

const PoolEntry* Pool::find(const Hash& id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

const PoolEntry* Pool::spender(const OutPoint& out_point) const {
  const auto found = spenders_.find(out_point);
  return found == spenders_.end() ? nullptr : &entries_.at(found->second);
}

std::set<Hash> Pool::walk(const PoolEntry& entry, std::set<Hash> PoolEntry::* next) const {
  std::set<Hash> found;
  std::vector<const PoolEntry*> left{&entry};
  while (!left.empty()) {
    const PoolEntry* at = left.back();
    left.pop_back();
    for (const Hash& id : at->*next) {
      if (found.insert(id).second) left.push_back(&entries_.at(id));
    }
  }
  return found;
}

PoolPackage Pool::package(const PoolEntry& entry, const std::set<Hash>& others) const {
  PoolPackage package{.count = 1, .size = entry.size(), .fee = entry.fee};
  for (const Hash& id : others) {
    const PoolEntry& other = entries_.at(id);
    ++package.count;
    package.size += other.size();
    package.fee += other.fee;
  }
  return package;
}

/// Repeatedly takes the transaction that pays most together with the ancestors that it still needs.
std::vector<const PoolEntry*> Pool::select(size_t weight_max) const {
  const auto rate = [](const PoolPackage& package) {
    return static_cast<double>(package.fee) / static_cast<double>(package.size);
  };
  std::map<Hash, PoolPackage> left;
  std::set<std::pair<double, Hash>> by_rate;
  for (const auto& [id, entry] : entries_) {
    left[id] = package(entry, ancestors(entry));
    by_rate.emplace(rate(left[id]), id);
  }
  std::vector<const PoolEntry*> selected;
  size_t cost_left = signature_operations_cost_max;
  while (!by_rate.empty()) {
    const Hash best = by_rate.rbegin()->second;
    std::vector<const PoolEntry*> together{&entries_.at(best)};
    for (const Hash& id : ancestors(*together[0])) {
      if (left.contains(id)) together.push_back(&entries_.at(id));
    }
    std::ranges::sort(together, {}, &PoolEntry::sequence);
    size_t needed_weight = 0, needed_cost = 0;
    for (const PoolEntry* entry : together) {
      needed_weight += entry->weight;
      needed_cost += entry->signature_operations_cost;
    }
    if (needed_weight > weight_max || needed_cost > cost_left) {
      by_rate.erase(std::prev(by_rate.end()));  // it may still come along with another one
      continue;
    }
    weight_max -= needed_weight;
    cost_left -= needed_cost;
    for (const PoolEntry* entry : together) {
      by_rate.erase({rate(left.at(entry->id)), entry->id});
      left.erase(entry->id);
      selected.push_back(entry);
      for (const Hash& id : descendants(*entry)) {
        const auto after = left.find(id);
        if (after == left.end()) continue;
        const bool was_there = by_rate.erase({rate(after->second), id}) > 0;
        after->second.size -= entry->size();
        after->second.fee -= entry->fee;
        if (was_there) by_rate.emplace(rate(after->second), id);
      }
    }
  }
  return selected;
}

}  // namespace asterism::bitcoin
