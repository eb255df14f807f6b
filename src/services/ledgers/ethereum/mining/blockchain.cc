#include "services/ledgers/ethereum/mining/blockchain.h"

#include <set>

#include "services/ledgers/defects.h"
#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/ethereum/fill.h"
#include "services/ledgers/ethereum/mining/work.h"

namespace asterism::ledgers::mining {
namespace {

template <class... Args>
std::unexpected<Error> refuse(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

uint64_t nonce_of(const TrieState& state, const Address& account) {
  return state.account(account).value_or(Account{}).nonce;
}

}  // namespace

Result<std::unique_ptr<Blockchain>> Blockchain::open(OrderedMap& map, const Clock& clock, const Address& coinbase,
                                                     Defects defects) {
  std::unique_ptr<Blockchain> chain(new Blockchain(map, clock, defects));
  TRY_STATUS(chain->restore(coinbase));
  return chain;
}

Status Blockchain::restore(const Address& coinbase) {
  TRY_STATUS(store_.open());
  const auto first = reader().block(0), head = reader().block(reader().head());
  if (!first || !head) return fail(ErrorCode::corrupt, "the chain's store lacks its first block or its latest");
  TreeBlock begin = to_tree_block(first->block);
  begin.whole.reset();
  tree_ = std::make_unique<Tree>(Rules(store_), std::move(begin));
  TRY(std::vector<TreeBlock> blocks, store_.blocks());
  for (TreeBlock& block : blocks) {
    if (tree_->find(block.parent) == nullptr) return fail(ErrorCode::corrupt, "the chain's store lacks a block");
    tree_->restore(std::move(block), std::nullopt);
  }
  if (tree_->find(head->hash) == nullptr) return fail(ErrorCode::corrupt, "the chain's store lacks its latest block");
  for (auto& [number, waits] : reader().waiting()) {
    const Hash hash = transaction_hash(waits.transaction);
    const size_t bytes = encode_transaction(waits.transaction).size();
    pool_.add({hash, waits.sender, std::move(waits.transaction), number, bytes});
  }
  if (ChainSettings settings = reader().settings(); !settings.position.coinbase) {
    settings.position.coinbase = coinbase;
    store_.apply(settings, {});
  }
  follow(tree_->resume(head->hash));
  return failure() ? fail(*failure()) : Status{};
}

Result<bool> Blockchain::add(Block block) {
  if (failure()) return fail(*failure());
  auto added = tree_->add(to_tree_block(std::move(block)), now_s());
  if (failure()) return fail(*failure());
  if (!added) return fail(added.error());
  follow(added->steps);
  return !added->is_waiting;
}

void Blockchain::follow(const Steps& steps) {
  if (steps.disconnect.empty() && steps.connect.empty()) return;
  forget_outdated();
  for (size_t i = steps.disconnect.size(); i-- > 0 && !defects_.has(defect::forget_undone_payments);) {
    const auto undone = block(steps.disconnect[i]->id);
    if (!undone) return;  // which the store remembers as its failure
    for (const Transaction& transaction : (*undone)->transactions) (void)take(transaction, Origin::undone_block);
  }
  for (const auto& follower : step_followers_) follower(steps);
}

/// What the chain has, or has something else in the place of.
void Blockchain::forget_outdated() {
  std::vector<Pool::Entry> outdated;
  for (const auto& [account, entries] : pool_.accounts()) {
    const uint64_t nonce = nonce_of(store_.state(), account);
    for (auto at = entries.begin(); at != entries.end() && at->first < nonce; ++at) outdated.push_back(at->second);
  }
  for (const Pool::Entry& entry : outdated) forget(entry);
}

void Blockchain::forget(const Pool::Entry& entry) {
  ChainSettings settings = reader().settings();
  --settings.waiting;
  store_.apply(settings, {{key::of(key::waiting, entry.number), std::nullopt}});
  pool_.remove(entry.hash);
}

/// Whether it could be in a block if its turn came, and the base fee were low enough.
Status Blockchain::check(Transaction transaction, const Address& sender, uint64_t nonce) const {
  transaction.nonce = nonce;
  BlockHeader header = header_after(tip().block, tip().block.time_s + block_interval_s);
  header.base_fee = 0;
  return check_transaction(transaction, sender, store_.state(), context_of(header, reader()), development_revision,
                           {.sender_may_have_code = true});
}

Result<Hash> Blockchain::take(const Transaction& transaction, Origin origin) {
  if (failure()) return fail(*failure());
  if (transaction.type == TransactionType::blob) return refuse("transactions with blobs are not taken");
  const auto sender = sender_of(transaction);
  if (!sender) return refuse("invalid sender: the signature is malformed");
  Pool::Entry entry{.hash = transaction_hash(transaction),
                    .sender = *sender,
                    .transaction = transaction,
                    .number = reader().settings().transactions_taken,
                    .bytes = encode_transaction(transaction).size()};
  if (entry.bytes > command_bytes_max) return refuse("larger than {} bytes", command_bytes_max);
  if (pool_.find(entry.hash) != nullptr || reader().find_transaction(entry.hash)) return refuse("already known");
  const uint64_t nonce = nonce_of(store_.state(), *sender);
  if (transaction.nonce < nonce) return refuse("nonce too low: next nonce {}, tx nonce {}", nonce, transaction.nonce);
  if (origin == Origin::someone) TRY_STATUS(check(transaction, *sender, nonce));
  TRY_STATUS(pool_.check(entry));

  if (const Pool::Entry* rival = pool_.find(*sender, transaction.nonce)) forget(Pool::Entry(*rival));
  ChainSettings settings = reader().settings();
  ++settings.waiting;
  Changes changes{
      {key::of(key::waiting, entry.number), encode_record(WaitingTransaction{entry.sender, entry.transaction})}};
  add_taken(entry.hash, settings, changes);
  store_.apply(settings, std::move(changes));
  const Pool::Entry& added = pool_.add(std::move(entry));
  for (const auto& follower : transaction_followers_) follower(added);
  return added.hash;
}

// What clients say.

Result<Bytes> Blockchain::apply(const command::Submit& send) {
  const Address& from = send.request.from;
  if (!send.key) return refuse("unknown account {}", "0x" + to_hex(from.view()));
  uint64_t nonce = nonce_of(store_.state(), from);
  while (pool_.find(from, nonce) != nullptr) ++nonce;
  TRY(Transaction transaction,
      complete(send.request, nonce, next_header(reader(), now_s()), reader(), store_.state(), false));
  transaction.signature = sign(signing_hash(transaction), *send.key).value_or(Signature{});
  TRY(const Hash hash, accept(transaction));
  return Bytes(hash.view());
}

Result<Bytes> Blockchain::apply(const command::Configure& change) {
  ChainSettings settings = reader().settings();
  settings.mines_at_once = change.mines_at_once.value_or(settings.mines_at_once);
  settings.position.coinbase = change.coinbase.value_or(settings.position.coinbase);
  store_.apply(settings, {});
  return Bytes{};
}

Result<Bytes> Blockchain::apply(const command::AddFilter& add) {
  ChainSettings settings = reader().settings();
  Changes changes;
  Bytes outcome = run(add, reader(), settings, changes);
  store_.apply(settings, std::move(changes));
  return outcome;
}

Result<Bytes> Blockchain::apply(const command::AdvanceFilter& advance) {
  Changes changes;
  Bytes outcome = run(advance, reader(), changes);
  store_.apply(reader().settings(), std::move(changes));
  return outcome;
}

Result<Bytes> Blockchain::apply(const command::RemoveFilter& remove) {
  Changes changes;
  Bytes outcome = run(remove, reader(), changes);
  store_.apply(reader().settings(), std::move(changes));
  return outcome;
}

// Mining.

bool Blockchain::has_recent_transactions() const {
  const BlockNode* node = &tip();
  for (uint64_t i = 0; i < confirmations && node != nullptr; ++i, node = node->parent)
    if (node->block.gas_used > 0) return true;
  return false;
}

/// Transactions by mining_rank(), as far as their accounts' nonces let them.
Result<Blockchain::Candidate> Blockchain::assemble() {
  if (failure()) return fail(*failure());
  const uint64_t latest = tip().block.time_s, now = now_s();
  const uint64_t time_s = now > latest ? now : latest + block_interval_s;
  if (time_s > now + ahead_s_max)
    return fail(ErrorCode::unavailable, "the chain is {} s ahead of the clock: mine more blocks later", time_s - now);
  BlockHeader header = header_after(tip().block, time_s);
  header.coinbase = reader().settings().position.coinbase;
  const uint256 base_fee = *header.base_fee;
  TrieState state = store_.state();
  std::map<MiningRank, const Pool::Entry*> ready;
  const auto look = [&](const Address& account) {
    if (const Pool::Entry* next = pool_.find(account, nonce_of(state, account)))
      ready.emplace(mining_rank(next->transaction, next->number), next);
  };
  for (const auto& [account, _] : pool_.accounts()) look(account);

  Candidate candidate{.is_wanted = !ready.empty() || has_recent_transactions()};
  BlockBuilder builder(std::move(header), reader(), state, store_.workspaces());
  std::vector<Pool::Entry> hopeless;
  while (!ready.empty()) {
    const Pool::Entry& entry = *ready.begin()->second;
    ready.erase(ready.begin());
    if (entry.transaction.gas_limit > builder.gas_left()) continue;
    if (builder.add(entry.transaction, entry.sender)) {
      look(entry.sender);
    } else if (entry.transaction.max_fee_per_gas >= base_fee) {
      hopeless.push_back(entry);  // it could be taken when it came, and cannot any more
    }
  }
  candidate.block = builder.finish().block;
  for (const Pool::Entry& entry : hopeless) forget(entry);
  if (failure()) return fail(*failure());
  return candidate;
}

}  // namespace asterism::ledgers::mining
