#include "services/ledgers/bitcoin/blockchain.h"
#include "services/ledgers/defects.h"

namespace asterism::bitcoin {
namespace {

constexpr char pool_kind = 'p';                // in the map, beside those of ChainStore
constexpr size_t coinbase_weight_max = 4'000;  // what is left for it, and the block's header

Bytes pool_key(uint64_t sequence) {
  Bytes key(1, pool_kind);
  ByteWriter(key).u64_be(sequence);
  return key;
}

}  // namespace

Blockchain::Blockchain(OrderedMap& map, const Clock& clock, Defects defects)
    : map_(map),
      clock_(clock),
      defects_(defects),
      store_(map),
      tree_(StoredRules(store_, defects), regtest_genesis()),
      pool_(store_, pool_bytes_max) {}

Result<std::unique_ptr<Blockchain>> Blockchain::open(OrderedMap& map, const Clock& clock, Defects defects) {
  std::unique_ptr<Blockchain> chain(new Blockchain(map, clock, defects));
  TRY_STATUS(chain->restore());
  return chain;
}

Status Blockchain::restore() {
  TRY(const auto headers, store_.headers());
  for (const BlockHeader& header : headers) {
    std::optional<Error> error;
    if (store_.is_marked(block_id(header))) error = {ErrorCode::invalid_argument, "the block was marked invalid"};
    tree_.restore({.header = header, .transactions = {}}, std::move(error));
  }
  TRY(const Hash tip, store_.tip());
  if (tree_.find(tip) == nullptr) return fail(ErrorCode::corrupt, "the ledger's store lacks its tip");
  tree_.resume(tip);
  restore_pool();
  return failure() ? fail(*failure()) : Status{};
}

void Blockchain::restore_pool() {
  std::vector<Transaction> transactions;
  std::vector<OrderedMap::Change> old;
  const Status read = map_.scan(Bytes(1, pool_kind), Bytes(1, pool_kind + 1), [&](BytesView key, BytesView value) {
    if (auto transaction = decode_transaction(value)) transactions.push_back(std::move(*transaction));
    old.push_back({Bytes(key), std::nullopt});
    return true;
  });
  if (read && !old.empty()) (void)map_.apply(old);
  pool_.observe([this](const PoolEntry& entry, bool came) { store_pool(entry, came); });
  take_back(std::move(transactions));
}

/// The pool may be lost: others have it too.
void Blockchain::store_pool(const PoolEntry& entry, bool came) {
  const OrderedMap::Change change{pool_key(entry.sequence),
                                  came ? std::optional(encode_transaction(entry.transaction)) : std::nullopt};
  (void)map_.apply({&change, 1});
}

Result<bool> Blockchain::add(Block block) {
  if (failure()) return fail(*failure());
  auto added = tree_.add(std::move(block), now_s());
  if (failure()) return fail(*failure());
  if (!added) return fail(added.error());
  TRY_STATUS(follow(added->steps));
  return !added->is_waiting;
}

Status Blockchain::invalidate(const Hash& id) {
  TRY(const Steps steps, tree_.invalidate(id));
  store_.mark(id, true);
  return follow(steps);
}

Status Blockchain::reconsider(const Hash& id) {
  TRY(const Steps steps, tree_.reconsider(id));
  for (const auto& node : tree_.nodes()) {
    if (!node.error && store_.is_marked(node.id)) store_.mark(node.id, false);
  }
  return follow(steps);
}

Status Blockchain::follow(const Steps& steps) {
  if (steps.disconnect.empty() && steps.connect.empty()) return {};
  std::vector<Transaction> returned;
  for (size_t i = steps.disconnect.size(); i-- > 0 && !defects_.has(defect::forget_undone_payments);) {
    TRY(const auto block, store_.block(steps.disconnect[i]->id));
    returned.insert(returned.end(), block->transactions.begin() + 1, block->transactions.end());
  }
  if (!steps.disconnect.empty()) {
    std::ranges::move(pool_.clear(), std::back_inserter(returned));
    take_back(std::move(returned));
  } else {
    for (const BlockNode* node : steps.connect) {
      TRY(const auto block, store_.block(node->id));
      for (const Transaction& transaction : block->transactions) pool_.confirm(transaction);
    }
  }
  for (const auto& follower : followers_) follower(steps);
  return {};
}

/// Those that are in the chain, or spend what it has spent, are left out.
void Blockchain::take_back(std::vector<Transaction> transactions) {
  for (Transaction& transaction : transactions) {
    auto candidate = pool_.check(std::move(transaction), Pool::Origin::returned, tip(), now_s());
    if (candidate) pool_.add(std::move(*candidate));
  }
}

Result<Hash> Blockchain::accept(Transaction transaction) {
  if (failure()) return fail(*failure());
  TRY(auto candidate, check(std::move(transaction)));
  return pool_.add(std::move(candidate)).id;
}

uint32_t Blockchain::next_time_s() const {
  return std::max(static_cast<uint32_t>(now_s()), median_time_past(tip()) + 1);
}

Block Blockchain::assemble(Bytes script) const {
  std::vector<Transaction> transactions;
  int64_t fees = 0;
  for (const PoolEntry* entry : pool_.select(block_weight_max - coinbase_weight_max)) {
    transactions.push_back(entry->transaction);
    fees += entry->fee;
  }
  return make_block(std::move(script), std::move(transactions), fees);
}

Block Blockchain::assemble(Bytes script, std::vector<Transaction> transactions) const {
  return make_block(std::move(script), std::move(transactions), 0);
}

/// The same block may have been marked invalid within this second: a later one is another.
Block Blockchain::make_block(Bytes script, std::vector<Transaction> transactions, int64_t fees) const {
  for (uint32_t time_s = next_time_s();; ++time_s) {
    Block block = mine_regtest(tip(), transactions, fees, script, time_s);
    if (tree_.find(block_id(block.header)) == nullptr) return block;
  }
}

}  // namespace asterism::bitcoin
