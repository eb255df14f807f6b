#include "services/ledgers/ethereum/developer_chain.h"

#include <algorithm>

#include "engine/base/work.h"
#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/ethereum/fill.h"
#include "services/ledgers/ethereum/filters.h"
#include "services/ledgers/ethereum/imported_blocks.h"
#include "services/ledgers/ethereum/replay.h"

namespace asterism::ledgers {
namespace {

/// The state keeps what it has read: beyond this it is opened anew.
constexpr uint64_t state_bytes_max = 16 << 20;

template <class... Args>
std::unexpected<Error> refuse(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

}  // namespace

Status DeveloperChain::open() {
  reader_.reopen();
  settings_ = reader_.settings();
  state_ = reader_.empty() ? TrieState{} : reader_.state(reader_.head());
  state_opened_at_ = 0;
  if (reader_.failure()) return fail(*reader_.failure());
  return {};
}

Result<Attempt> DeveloperChain::apply(BytesView bytes) {
  if (bytes.size() > command_bytes_max) return refuse("larger than {} bytes", command_bytes_max);
  TRY(const Command command, decode_record<Command>(bytes));
  now_ms_ = command.now_ms;
  keeps_names_ = command.keeps_names;
  level_ = command.level;
  genesis_ = command.genesis;
  genesis_file_ = command.genesis_file;
  if (reader_.empty()) {
    const auto* beginning = std::get_if<command::Begin>(&command.what);
    begin(beginning != nullptr ? beginning->fork : std::nullopt);
  }
  if (command.rules && command.rules != settings_.rules) {
    settings_.rules = command.rules;
    commit();
  }
  Result<Bytes> outcome = std::visit([this](const auto& what) { return run(what); }, command.what);
  if (outcome) {
    commit();
  } else {
    changes_.clear();
    settings_ = reader_.settings();
  }
  if (reader_.unknown().any()) {
    Unknown unknown = reader_.unknown();
    map_.drop_changes();
    printed_.clear();
    TRY_STATUS(open());
    return unknown;
  }
  TRY_STATUS(stored_.apply(map_.take_changes()));
  if (reader_.failure()) return fail(*reader_.failure());
  if (reader_.loaded_bytes() - state_opened_at_ > state_bytes_max) {
    state_ = reader_.state(reader_.head());
    state_opened_at_ = reader_.loaded_bytes();
  }
  return outcome;
}

void DeveloperChain::commit() {
  if (reader_.failure()) return changes_.clear();
  change(Bytes(key::settings), encode_record(settings_));
  (void)map_.apply(changes_);
  changes_.clear();
  reader_.reload();
}

void DeveloperChain::add_records(MinedBlock& mined, const std::vector<std::string>& printed) {
  std::ranges::move(records_of(mined, printed), std::back_inserter(changes_));
  // Headers after a fork do not say it.
  if (settings_.fork) change(key::of(key::state_root, mined.block.header.number), Bytes(state_.root().view()));
}

void DeveloperChain::write_state() {
  state_.write([this](const Hash& hash, BytesView bytes) { change(key::of(key::node, hash), Bytes(bytes)); },
               keeps_names_);
}

// Beginnings.

void DeveloperChain::begin(const std::optional<command::Fork>& fork) {
  settings_.position = {};
  settings_.fork.reset();
  settings_.genesis = genesis_;
  settings_.genesis_file = fork ? std::nullopt : hash_of(genesis_file_);
  MinedBlock first;
  if (fork) {
    first = {.hash = fork->hash, .block = fork->block};
    const BlockHeader& header = first.block.header;
    settings_.fork = ForkPoint{fork->chain_id, header.number, fork->hash};
    settings_.position = {.head = header.number,
                          .clock_offset_s = static_cast<int64_t>(header.timestamp - now_s()),
                          .gas_limit = std::min(header.gas_limit, block_gas_max)};
    learn(fork->hash, fork->accounts);
  }
  commit();  // now the state is over the right one
  state_ = reader_.state(empty_trie_root);
  if (settings_.genesis_file) {
    first = begin_with_file(*genesis_file_);
  } else {
    state_.apply(genesis_ ? development_state(state_, genesis_->accounts) : development_state(state_));
    std::optional<uint256>& base_fee = settings_.position.base_fee;  // of the block after the first, too
    if (genesis_) base_fee = genesis_->base_fee;
    if (!fork) {
      base_fee = base_fee.value_or(first_base_fee);
      first = first_block(state_.root(), settings_.position.gas_limit, now_s(), *base_fee);
    }
  }
  write_state();
  add_records(first, {});
  ++settings_.blocks_mined;
  commit();
}

/// Fills the state, and returns the first block.
MinedBlock DeveloperChain::begin_with_file(GenesisFile file) {
  for (const command::SetAccount& account : file.accounts) state_.apply({{account.address, change_for(account)}});
  file.first.header.state_root = state_.root();
  settings_.position.gas_limit = std::min(file.first.header.gas_limit, block_gas_max);
  change(Bytes(key::schedule), encode_record(file.schedule));
  return {.hash = hash_of(file.first.header), .block = std::move(file.first)};
}

bool DeveloperChain::untouched() const {
  if (reader_.empty()) return true;
  const ChainSettings& settings = reader_.settings();
  return settings.blocks_mined == 1 && settings.transactions_taken == 0 && !settings.fork &&
         reader_.state_root(0) == reader_.block(0).value_or(MinedBlock{}).block.header.state_root;
}

Result<Bytes> DeveloperChain::run(const command::Begin& begin) {
  const bool is_other = genesis_ != settings_.genesis || hash_of(genesis_file_) != settings_.genesis_file;
  if ((begin.fork || (genesis_ && is_other)) && untouched()) begin_anew(begin.fork);
  return Bytes{};
}

Result<Bytes> DeveloperChain::run(const command::Learn& learned) {
  if (settings_.fork && settings_.fork->hash == learned.fork) learn(learned.fork, learned.learned);
  return Bytes{};
}

void DeveloperChain::learn(const Hash& fork, const Learned& learned) {
  for (const Learned::Account& account : learned.accounts) {
    const Hash code_hash = keccak256(account.code);
    if (!account.code.empty()) change(key::of(key::node, code_hash), account.code);
    settings_.prints |= may_print(account.code);
    change(key::of_forked(fork, account.address),
           encode_record(ForkedAccount{account.nonce, account.balance, code_hash}));
  }
  for (const Learned::Slot& slot : learned.slots)
    change(key::of_forked(fork, slot.account, slot.slot), encode_record(ForkedValue{slot.value}));
  for (const auto& [number, hash] : learned.blocks)
    change(key::of_forked(fork, number), encode_record(ForkedValue{to_uint256(hash)}));
}

// Transactions.

Result<Bytes> DeveloperChain::run(const command::SendSigned& send) {
  TRY(const Transaction transaction, decode_transaction(send.transaction));
  const std::optional<Address> sender = sender_of(transaction);
  if (!sender) return refuse("invalid sender: the signature is malformed");
  return take(transaction, *sender);
}

Result<Bytes> DeveloperChain::run(const command::Submit& submit) {
  TRY_STATUS(check_sender(submit.request.from, submit.key ? &*submit.key : nullptr));
  return complete_and_take(submit);
}

Result<Bytes> DeveloperChain::complete_and_take(const command::Submit& submit) {
  const Address& from = submit.request.from;
  const Hash* key = submit.key ? &*submit.key : nullptr;
  const uint64_t mined = state_.account(from).value_or(Account{}).nonce;
  const uint64_t nonce = submit.request.nonce.value_or(reader_.next_nonce(from, mined));
  // The gas of a transaction that names its nonce does not depend on the state, so that a retry is "already known".
  const bool estimates = settings_.mines_at_once && nonce == mined && !submit.request.nonce;
  TRY(Transaction transaction,
      complete(submit.request, nonce, next_header(reader_, now_s()), reader_, state_, estimates));
  return sign_and_take(std::move(transaction), from, key);
}

Status DeveloperChain::check_sender(const Address& from, const Hash* key) const {
  const bool acts =
      settings_.impersonates_all || std::ranges::find(settings_.impersonated, from) != settings_.impersonated.end();
  if (key == nullptr && !acts) return refuse("unknown account {}", "0x" + to_hex(from.view()));
  return {};
}

Result<Bytes> DeveloperChain::sign_and_take(Transaction transaction, const Address& from, const Hash* key) {
  // Without a key the signature only tells transactions of different accounts apart.
  transaction.signature = key != nullptr ? sign(signing_hash(transaction), *key).value_or(Signature{})
                                         : Signature{.r = to_uint256(from), .s = 1};
  return take(transaction, from);
}

Result<Bytes> DeveloperChain::take(const Transaction& transaction, const Address& sender) {
  if (transaction.type == TransactionType::blob) return refuse("transactions with blobs are not taken");
  const Hash hash = transaction_hash(transaction);
  if (reader_.find_transaction(hash) || reader_.find_waiting(hash)) return refuse("already known");
  const uint64_t nonce = state_.account(sender).value_or(Account{}).nonce;
  const bool now = settings_.mines_at_once && transaction.nonce == nonce;
  if (now) {
    BlockBuilder builder(next_header(reader_, now_s()), reader_, state_, workspaces_);
    TRY_STATUS(builder.add(transaction, sender));
    store(builder);
  } else {
    if (transaction.nonce < nonce) return refuse("nonce too low: next nonce {}, tx nonce {}", nonce, transaction.nonce);
    TRY_STATUS(wait(transaction, sender));
  }
  add_taken(hash, settings_, changes_);
  commit();
  if (replay::mines_all_ready(level_))
    mine_ready();
  else if (now && settings_.waiting > 0)
    mine_waiting(false, next_header(reader_, now_s()));
  return Bytes(hash.view());
}

/// Whether the transaction could be in the next block if its turn came.
Status DeveloperChain::check(const Transaction& transaction, const Address& sender, uint64_t nonce) {
  Transaction next = transaction;
  next.nonce = nonce;
  const BlockHeader header = next_header(reader_, now_s());
  TRY(std::ignore, execute(next, sender, state_, context_of(header, reader_), development_revision, workspaces_,
                           {.sender_may_have_code = true}));
  return {};
}

Status DeveloperChain::wait(const Transaction& transaction, const Address& sender) {
  TRY_STATUS(check(transaction, sender, state_.account(sender).value_or(Account{}).nonce));
  for (const auto& [place, other] : reader_.waiting()) {
    if (other.sender != sender || other.transaction.nonce != transaction.nonce) continue;
    // As nodes of the main network have it: a tenth more.
    if (transaction.max_fee_per_gas < other.transaction.max_fee_per_gas + other.transaction.max_fee_per_gas / 10)
      return refuse("replacement transaction underpriced");
    remove_waiting(place);
  }
  if (settings_.waiting >= waiting_max) return refuse("txpool is full: {} transactions wait for blocks", waiting_max);
  change(key::of(key::waiting, settings_.transactions_taken), encode_record(WaitingTransaction{sender, transaction}));
  ++settings_.waiting;
  return {};
}

/// Keeps the transaction for the snapshots that have it in their pool.
void DeveloperChain::remove_waiting(uint64_t place) {
  const Bytes stored = key::of(key::waiting, place);
  if (place < settings_.taken_at_snapshot.value_or(0)) {
    DepartedTransaction departed{place, reader_.read<WaitingTransaction>(stored).value_or(WaitingTransaction{})};
    change(key::of_departed(settings_.next_snapshot - 1, place), encode_record(departed));
  }
  change(stored, std::nullopt);
  --settings_.waiting;
}

// Blocks.

uint64_t DeveloperChain::latest_timestamp() const {
  return reader_.block(reader_.head()).value_or(MinedBlock{}).block.header.timestamp;
}

/// A block of those that wait and whose turn has come.
void DeveloperChain::mine_waiting(bool also_empty, BlockHeader header) {
  BlockBuilder builder(std::move(header), reader_, state_, workspaces_);
  builder.add_waiting([this](uint64_t place) { remove_waiting(place); }, replay::orders_by_fees(level_));
  if (builder.size() > 0 || also_empty) return store(builder);
  commit();
}

/// With automatic mining: blocks, until the turn of no waiting transaction has come.
void DeveloperChain::mine_ready() {
  for (uint64_t made = 0; made < blocks_at_once_max && settings_.mines_at_once && settings_.waiting > 0; ++made) {
    const uint64_t waited = settings_.waiting;
    mine_waiting(false, next_header(reader_, now_s()));
    if (settings_.waiting == waited) return;
  }
}

void DeveloperChain::store(MinedBlock mined, std::vector<std::string> printed) {
  ChainPosition& position = settings_.position;
  if (position.timestamp) position.clock_offset_s = static_cast<int64_t>(*position.timestamp - now_s());
  position.timestamp.reset();
  position.base_fee.reset();
  position.prev_randao.reset();
  position.head = mined.block.header.number;
  ++settings_.blocks_mined;

  write_state();
  for (const Transaction& transaction : mined.block.transactions)
    settings_.prints |= !transaction.to && may_print(transaction.data);
  add_records(mined, printed);
  std::ranges::move(printed, std::back_inserter(printed_));
  commit();
}

Result<Bytes> DeveloperChain::run(const command::Import& import) {
  const auto schedule = settings_.genesis_file ? reader_.read<ForkSchedule>(key::schedule) : std::nullopt;
  if (!schedule) return refuse("blocks are imported into a chain that began with asterism up --genesis FILE");
  const BlockHeader& header = import.block.header;
  if (reader_.number_of(hash_of(header))) return outcome_of(false);
  TrieState after = state_;
  Result<MinedBlock> mined = run_imported(import.block, *schedule, reader_, after, workspaces_);
  if (!mined) return refuse("block {} cannot be imported: {}", header.number, mined.error().message);
  state_ = std::move(after);
  store(std::move(*mined), {});
  return outcome_of(true);
}

Result<Bytes> DeveloperChain::run(const command::Mine& mine) {
  if (mine.blocks > blocks_at_once_max) return refuse("at most {} blocks at once", blocks_at_once_max);
  constexpr uint64_t block_work = 200;
  for (uint64_t i = 0; i < mine.blocks && spend_work(block_work); ++i) {
    BlockHeader header = next_header(reader_, now_s());
    if (mine.interval_s > 0 && !settings_.position.timestamp)
      settings_.position.timestamp = header.timestamp = latest_timestamp() + mine.interval_s;
    mine_waiting(true, std::move(header));
  }
  return Bytes{};
}

// What only developers can do.

AccountChange DeveloperChain::change_for(const command::SetAccount& wanted) {
  AccountChange changed{.account = state_.account(wanted.address).value_or(Account{})};
  Account& account = *changed.account;
  account.balance = wanted.balance.value_or(account.balance);
  account.nonce = wanted.nonce.value_or(account.nonce);
  if (wanted.code) {
    changed.code = std::make_shared<const Code>(*wanted.code);
    account.code_hash = keccak256(*wanted.code);
    settings_.prints |= may_print(*wanted.code);
  }
  changed.storage = wanted.storage;
  return changed;
}

Result<Bytes> DeveloperChain::run(const command::SetAccount& change_of) {
  if (change_of.code && change_of.code->size() > command_bytes_max) return refuse("the code is too large");
  AccountChange changed = change_for(change_of);
  const Account& account = *changed.account;
  if (account.is_empty() && !account.has_storage && changed.storage.empty()) changed = {};
  state_.apply({{change_of.address, changed}});
  write_state();
  change(key::of(key::state_root, reader_.head()), Bytes(state_.root().view()));
  return Bytes{};
}

Result<Bytes> DeveloperChain::run(const command::AddBalance& add) {
  const uint256 balance = state_.account(add.address).value_or(Account{}).balance;
  if (add.amount > ~balance) return refuse("the balance would have more than 256 bits");
  return run(command::SetAccount{.address = add.address, .balance = balance + add.amount});
}

Result<Bytes> DeveloperChain::run(const command::Load& load) {
  for (command::SetAccount account : load.accounts) {
    const uint64_t nonce = state_.account(account.address).value_or(Account{}).nonce;
    account.nonce = std::max(nonce, account.nonce.value_or(0));
    TRY(std::ignore, run(account));
  }
  int64_t& offset_s = settings_.position.clock_offset_s;
  offset_s = std::max(offset_s, static_cast<int64_t>(load.time_s - now_s()));
  commit();
  for (uint64_t made = 0; made < blocks_at_once_max && reader_.head() < load.head; ++made)
    mine_waiting(true, next_header(reader_, now_s()));
  return outcome_of(true);
}

/// With an interval, blocks ignore the clock. So a change of the clock sets the next block's timestamp.
Status DeveloperChain::jump_in_interval(const command::Configure& to) {
  std::optional<uint64_t>& next = settings_.position.timestamp;
  const uint64_t usual = latest_timestamp() + *settings_.timestamp_interval_s;
  if (to.time) next = std::max(*to.time, usual);
  if (to.later_by_s.value_or(0) <= 0) return {};
  const auto later_by_s = static_cast<uint64_t>(*to.later_by_s);
  if (next.value_or(usual) > INT64_MAX - later_by_s) return refuse("the timestamp would have more than 63 bits");
  next = next.value_or(usual) + later_by_s;
  return {};
}

Result<Bytes> DeveloperChain::run(const command::Configure& to) {
  const uint64_t latest = latest_timestamp();
  const bool may_share = settings_.rules && to.next_timestamp == latest;
  if (to.next_timestamp && *to.next_timestamp <= latest && !may_share)
    return refuse("Timestamp {} is lower than or equal to previous block's timestamp {}", *to.next_timestamp, latest);
  if (to.gas_limit.value_or(0) > block_gas_max) return refuse("a block has at most {} gas", block_gas_max);
  ChainPosition& position = settings_.position;
  const auto set = [](auto& setting, const auto& value) {
    if (value) setting = *value;
  };
  set(settings_.mines_at_once, to.mines_at_once);
  set(settings_.mining_interval_ms, to.mining_interval_ms);
  set(settings_.impersonates_all, to.impersonate_all);
  if (to.next_timestamp) position.timestamp = to.next_timestamp;
  if (to.next_base_fee) position.base_fee = to.next_base_fee;
  if (to.next_prev_randao) position.prev_randao = to.next_prev_randao;
  set(position.coinbase, to.coinbase);
  set(position.gas_limit, to.gas_limit);
  if (to.time) position.clock_offset_s = static_cast<int64_t>(*to.time - now_s());
  position.clock_offset_s += to.later_by_s.value_or(0);
  if (replay::jumps_in_intervals(level_) && settings_.timestamp_interval_s) TRY_STATUS(jump_in_interval(to));
  if (to.stop_impersonating) std::erase(settings_.impersonated, *to.stop_impersonating);
  if (to.impersonate && std::ranges::find(settings_.impersonated, *to.impersonate) == settings_.impersonated.end()) {
    if (settings_.impersonated.size() >= impersonated_max) return refuse("too many accounts are impersonated");
    settings_.impersonated.push_back(*to.impersonate);
  }
  if (replay::mines_all_ready(level_) && to.mines_at_once) {
    commit();
    mine_ready();
  }
  return outcome_of(static_cast<uint64_t>(position.clock_offset_s));
}

Bytes DeveloperChain::take_snapshot(std::optional<Hash> head_hash) {
  const uint64_t id = settings_.next_snapshot++;
  change(key::of(key::snapshot, id),
         encode_record(Snapshot{settings_.position, state_.root(), now_ms_, settings_.transactions_taken, head_hash}));
  if (id > snapshots_max) {
    change(key::of(key::snapshot, id - snapshots_max), std::nullopt);
    forget_departed(id - snapshots_max, id - snapshots_max + 1);
  }
  return outcome_of(id);
}

Result<Bytes> DeveloperChain::run(const command::TakeWholeSnapshot&) {
  settings_.taken_at_snapshot = settings_.transactions_taken;
  return take_snapshot(reader_.block_hash(reader_.head()));
}

Result<Bytes> DeveloperChain::run(const command::RevertWhole& revert) {
  const auto snapshot = reader_.read<Snapshot>(key::of(key::snapshot, revert.snapshot));
  if (!snapshot || !has_blocks_of(*snapshot)) return outcome_of(false);
  forget_departed(revert.snapshot, UINT64_MAX, snapshot->transactions_taken);
  return run(command::Revert{revert.snapshot});
}

/// The blocks that a rollback has taken stay stored above the head, until new ones overwrite them.
bool DeveloperChain::has_blocks_of(const Snapshot& snapshot) const {
  const uint64_t wanted = snapshot.position.head;
  if (wanted > reader_.head() + blocks_regained_max) return false;
  Hash hash = reader_.block_hash(std::min(wanted, reader_.head()));
  for (uint64_t number = reader_.head() + 1; number <= wanted; ++number) {
    const auto stored = reader_.read<MinedBlock>(key::of(key::block, number));
    if (!stored || stored->block.header.parent_hash != hash) return false;
    hash = stored->hash;
  }
  return hash == snapshot.head_hash.value_or(hash);
}

/// Of the snapshots in [from, to). Transactions whose place is below `returning_below` return to the pool.
void DeveloperChain::forget_departed(uint64_t from, uint64_t to, uint64_t returning_below) {
  reader_.scan(key::departed, from, to, [&](uint64_t snapshot, BytesView bytes) {
    Result<DepartedTransaction> departed = decode_record<DepartedTransaction>(bytes);
    if (!departed) return true;
    change(key::of_departed(snapshot, departed->place), std::nullopt);
    if (departed->place >= returning_below) return true;
    change(key::of(key::waiting, departed->place), encode_record(departed->waiting));
    ++settings_.waiting;
    return true;
  });
}

Result<Bytes> DeveloperChain::run(const command::Revert& revert) {
  const auto snapshot = reader_.read<Snapshot>(key::of(key::snapshot, revert.snapshot));
  if (!snapshot) return outcome_of(false);
  forget(key::snapshot, revert.snapshot, UINT64_MAX);
  ChainPosition position = snapshot->position;
  // The chain's clock goes on from where it was, too.
  position.clock_offset_s -= (static_cast<int64_t>(now_ms_) - static_cast<int64_t>(snapshot->taken_ms)) / 1000;
  go_back(position, snapshot->state_root, snapshot->transactions_taken);
  return outcome_of(true);
}

void DeveloperChain::go_back(const ChainPosition& position, const Hash& root, uint64_t transactions_taken) {
  settings_.position = position;
  change(key::of(key::state_root, position.head), Bytes(root.view()));
  for (const auto& [place, waits] : reader_.waiting()) {
    if (place < transactions_taken) continue;
    change(key::of(key::waiting, place), std::nullopt);
    --settings_.waiting;
  }
  take_filters_back(reader_, position.head, changes_);
  state_ = reader_.state(root);
}

Result<Bytes> DeveloperChain::run(const command::Reset& reset) {
  begin_anew(reset.fork);
  return Bytes{};
}

void DeveloperChain::begin_anew(const std::optional<command::Fork>& fork) {
  Bytes before(reader_.instance().view());
  ByteWriter(before).u64_be(now_ms_);
  change(Bytes(key::instance), encode_record(ChainInstance{keccak256(before)}));
  forget(key::snapshot, 0, UINT64_MAX);
  forget_departed(0, UINT64_MAX);
  go_back({.head = fork ? fork->block.header.number : 0}, empty_trie_root, 0);
  settings_ = {.blocks_mined = settings_.blocks_mined,
               .transactions_taken = settings_.transactions_taken,
               .next_snapshot = settings_.next_snapshot,
               .next_filter = settings_.next_filter,
               .rules = settings_.rules};
  begin(fork);
}

Result<Bytes> DeveloperChain::run(const command::Drop& drop) {
  for (const auto& [place, waits] : reader_.waiting()) {
    if (transaction_hash(waits.transaction) != drop.transaction) continue;
    remove_waiting(place);
    return outcome_of(true);
  }
  return outcome_of(false);
}

Result<Bytes> DeveloperChain::run(const command::DropAll&) {
  for (const auto& [place, waits] : reader_.waiting()) remove_waiting(place);
  return Bytes{};
}

Result<Bytes> DeveloperChain::run(const command::RollBack& roll_back) {
  const uint64_t most = reader_.head() - reader_.first();
  if (roll_back.blocks > most) return refuse("the chain can be rolled back by at most {} blocks", most);
  ChainPosition position = settings_.position;
  position.head -= roll_back.blocks;
  go_back(position, reader_.state_root(position.head), settings_.transactions_taken);
  return Bytes{};
}

Result<Bytes> DeveloperChain::run(const command::SetTimestampInterval& interval) {
  if (interval.seconds.value_or(0) > UINT32_MAX) return refuse("the interval has at most {} seconds", UINT32_MAX);
  return outcome_of(std::exchange(settings_.timestamp_interval_s, interval.seconds).has_value());
}

void DeveloperChain::forget(char kind, uint64_t from, uint64_t to) {
  reader_.scan(kind, from, to, [&](uint64_t id, BytesView) {
    change(key::of(kind, id), std::nullopt);
    return true;
  });
}

// Filters.

Result<Bytes> DeveloperChain::run(const command::AddFilter& add) {
  if (replay::evicts_only_when_full(level_))
    make_room_for_filter(reader_, changes_);
  else if (settings_.next_filter > filters_max)
    change(key::of(key::filter, settings_.next_filter - filters_max), std::nullopt);
  return ledgers::run(add, reader_, settings_, changes_);
}
Result<Bytes> DeveloperChain::run(const command::AdvanceFilter& advance) {
  return ledgers::run(advance, reader_, changes_);
}
Result<Bytes> DeveloperChain::run(const command::RemoveFilter& remove) {
  return ledgers::run(remove, reader_, changes_);
}

}  // namespace asterism::ledgers
