#include "services/ledgers/ethereum/block_builder.h"

#include <algorithm>
#include <map>

#include "services/ledgers/ethereum/print_tracer.h"

namespace asterism::ledgers {

MinedBlock first_block(const Hash& state_root, uint64_t gas_limit, uint64_t time_s, const uint256& base_fee) {
  MinedBlock first{.block = {.header = {.ommers_hash = hash_of(std::vector<BlockHeader>{}),
                                        .state_root = state_root,
                                        .transactions_root = empty_trie_root,
                                        .receipts_root = empty_trie_root,
                                        .gas_limit = gas_limit,
                                        .timestamp = time_s,
                                        .base_fee = base_fee,
                                        .withdrawals_root = empty_trie_root,
                                        .blob_gas_used = 0,
                                        .excess_blob_gas = 0,
                                        .parent_beacon_block_root = Hash{},
                                        .requests_hash = hash_of_requests({})},
                             .withdrawals = std::vector<Withdrawal>{}}};
  first.hash = hash_of(first.block.header);
  return first;
}

BlockHeader header_after(const BlockHeader& parent, const Hash& parent_hash) {
  static const Hash no_ommers = hash_of(std::vector<BlockHeader>{});
  static const Hash no_requests = hash_of_requests({});
  return {
      .parent_hash = parent_hash,
      .ommers_hash = no_ommers,
      .number = parent.number + 1,
      .gas_limit = parent.gas_limit,
      .timestamp = parent.timestamp + 1,
      .mix_hash = keccak256(parent_hash.view()),
      .base_fee = next_base_fee(parent.base_fee.value_or(0), parent.gas_used, std::max<uint64_t>(parent.gas_limit, 2)),
      .withdrawals_root = empty_trie_root,
      .blob_gas_used = 0,
      .excess_blob_gas = 0,
      .parent_beacon_block_root = Hash{},
      .requests_hash = no_requests};
}

BlockHeader next_header(const ChainReader& chain, uint64_t now_s) {
  const ChainPosition& position = chain.settings().position;
  const MinedBlock parent = chain.block(position.head).value_or(MinedBlock{});
  BlockHeader header = header_after(parent.block.header, parent.hash);
  const auto clock = static_cast<uint64_t>(static_cast<int64_t>(now_s) + position.clock_offset_s);
  header.coinbase = position.coinbase;
  header.gas_limit = position.gas_limit;
  const uint64_t earliest = chain.settings().rules ? parent.block.header.timestamp : header.timestamp;
  const std::optional<uint64_t> interval = chain.settings().timestamp_interval_s;
  header.timestamp = position.timestamp.value_or(interval ? earliest + *interval : std::max(clock, earliest));
  header.mix_hash = position.prev_randao.value_or(header.mix_hash);
  if (position.base_fee) header.base_fee = position.base_fee;
  return header;
}

BlockContext context_of(const BlockHeader& header, const ChainReader& chain) {
  BlockContext context =
      context_of(header, {.revision = development_revision,
                          .chain_id = chain.settings().chain_id(),
                          .blobs = blob_schedule(development_revision),
                          .block_hash = [&chain](uint64_t number) { return chain.block_hash(number); }});
  context.code_bytes_max = chain.settings().rules.value_or(DevelopmentRules{}).code_bytes_max;
  return context;
}

bool may_print(BytesView code) { return code.contains(console_address.view().substr(9)); }

BlockBuilder::BlockBuilder(BlockHeader header, BlockContext context, const ChainReader& chain, TrieState& state,
                           Workspaces& workspaces)
    : chain_(chain),
      state_(state),
      workspaces_(workspaces),
      prints_(chain.settings().prints),
      has_root_(!chain.settings().fork),
      mined_{.block = {.header = std::move(header), .withdrawals = std::vector<Withdrawal>{}}},
      context_(std::move(context)) {}

Result<Execution> BlockBuilder::add(const Transaction& transaction, const Address& sender, ExecutionOptions options) {
  if (transaction.gas_limit > gas_left() && !options.is_question)
    return fail(ErrorCode::invalid_argument, "gas limit of the block exceeded");
  PrintTracer tracer;
  const bool may_print_now = prints_ || (!transaction.to && may_print(transaction.data));
  if (options.tracer == nullptr && may_print_now) options.tracer = &tracer;
  options.sender_may_have_code = true;
  TRY(Execution execution, execute(transaction, sender, state_, context_, development_revision, workspaces_, options));
  state_.apply(execution.changes);
  gas_used_ += execution.gas_used;
  receipts_.push_back({.type = transaction.type,
                       .success = execution.outcome == Outcome::success,
                       .cumulative_gas_used = gas_used_,
                       .logs = execution.logs});
  mined_.block.transactions.push_back(transaction);
  mined_.outcomes.push_back({.sender = sender,
                             .success = execution.outcome == Outcome::success,
                             .gas_used = execution.gas_used,
                             .gas_price = execution.gas_price,
                             .created = execution.created,
                             .logs = std::move(execution.logs)});
  std::ranges::move(tracer.lines, std::back_inserter(printed_));
  return execution;
}

void BlockBuilder::add_waiting(const std::function<void(uint64_t number)>& settled, bool by_fees) {
  std::map<Address, std::map<uint64_t, std::pair<uint64_t, Transaction>>> accounts;
  for (auto& [number, waits] : chain_.waiting())
    accounts[waits.sender][waits.transaction.nonce] = {number, std::move(waits.transaction)};
  std::map<MiningRank, Address> ready;
  const auto look = [&](const Address& account) {
    auto& own = accounts[account];
    const uint64_t nonce = state_.account(account).value_or(Account{}).nonce;
    for (auto it = own.begin(); it != own.end() && it->first < nonce; it = own.erase(it)) settled(it->second.first);
    const auto next = own.find(nonce);
    if (next == own.end()) return;
    const auto& [number, transaction] = next->second;
    ready.emplace(by_fees ? mining_rank(transaction, number) : MiningRank({}, {}, number), account);
  };
  for (const auto& [account, own] : accounts) look(account);
  while (!ready.empty()) {
    const auto [rank, account] = *ready.begin();
    const uint64_t number = std::get<uint64_t>(rank);
    ready.erase(ready.begin());
    const Transaction transaction = accounts[account][state_.account(account).value_or(Account{}).nonce].second;
    if (transaction.gas_limit > gas_left()) continue;
    if (add(transaction, account)) {
      look(account);
    } else {
      settled(number);  // it could be taken when it came, and cannot any more
    }
  }
}

MinedBlock BlockBuilder::finish() {
  BlockHeader& header = mined_.block.header;
  for (const Receipt& receipt : receipts_) {
    const Bloom bloom = bloom_of(receipt.logs);
    for (size_t i = 0; i < bloom.bytes.size(); ++i) header.logs_bloom.bytes[i] |= bloom.bytes[i];
  }
  header.gas_used = gas_used_;
  header.transactions_root = root_of(mined_.block.transactions);
  header.receipts_root = root_of(receipts_);
  if (has_root_) header.state_root = state_.root();
  mined_.hash = hash_of(header);
  return std::move(mined_);
}

std::vector<OrderedMap::Change> records_of(MinedBlock& mined, const std::vector<std::string>& printed) {
  std::vector<OrderedMap::Change> changes;
  const auto change = [&](Bytes key, std::optional<Bytes> value) {
    changes.push_back({std::move(key), std::move(value)});
  };
  const uint64_t number = mined.block.header.number;
  change(key::of(key::state_root, number), std::nullopt);
  const Bloom& bloom = mined.block.header.logs_bloom;
  change(key::of(key::bloom, number), bloom ? std::optional(Bytes(bloom.view())) : std::nullopt);
  for (uint64_t i = 0; i < mined.block.transactions.size(); ++i) {
    change(key::of(key::place_of_transaction, transaction_hash(mined.block.transactions[i])),
           encode_record(TransactionPlace{number, i}));
  }
  change(key::of(key::printed, number),
         printed.empty() ? std::nullopt : std::optional(encode_record(PrintedLines{printed})));
  change(key::of(key::block_of_hash, mined.hash), encode_record(TransactionPlace{number, 0}));
  change(key::of(key::block, number), encode_record(mined));
  return changes;
}

}  // namespace asterism::ledgers
