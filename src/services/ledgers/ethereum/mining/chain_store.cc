#include "services/ledgers/ethereum/mining/chain_store.h"

#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/ethereum/mining/work.h"

namespace asterism::ledgers::mining {
namespace {

// Beside the keys of chain_records.h: a block of any branch by its hash, and a TreeBlock by the order of its coming.
constexpr char any_block = 'k', in_order = 'i';

/// The state keeps what it has read: beyond this it is opened anew.
constexpr uint64_t state_bytes_max = 16 << 20;

}  // namespace

TreeBlock to_tree_block(Block block) {
  const BlockHeader& header = block.header;
  TreeBlock made{.hash = hash_of(header),
                 .parent = header.parent_hash,
                 .difficulty = header.difficulty,
                 .base_fee = header.base_fee.value_or(0),
                 .number = header.number,
                 .time_s = header.timestamp,
                 .gas_used = header.gas_used};
  made.whole = std::make_shared<const Block>(std::move(block));
  return made;
}

Status ChainStore::open() {
  if (reader_.empty() && !reader_.failure()) begin();
  reopen_state();
  return failure_ ? fail(*failure_) : Status{};
}

/// The first block is the same on all nodes, so that untrusted peers share a chain.
void ChainStore::begin() {
  TrieState state(reader_, empty_trie_root);
  state.apply(development_state(state));
  MinedBlock first = first_block(state.root(), gas_limit, 0);
  first.block.header.difficulty = first_difficulty;
  first.hash = hash_of(first.block.header);
  Changes changes = records_of(first, {});
  changes.push_back({key::of(any_block, first.hash), encode_block(first.block)});
  state.write([&](const Hash& hash, BytesView bytes) { changes.push_back({key::of(key::node, hash), Bytes(bytes)}); });
  apply({.blocks_mined = 1}, std::move(changes));
}

void ChainStore::reopen_state() {
  state_ = reader_.state(reader_.head());
  state_opened_at_ = reader_.loaded_bytes();
  if (reader_.failure()) note(*reader_.failure());
}

void ChainStore::apply(const ChainSettings& settings, Changes changes) {
  if (reader_.failure()) note(*reader_.failure());
  if (failure_) return;
  changes.push_back({Bytes(key::settings), encode_record(ChainSettings(settings))});
  if (const Status applied = map_.apply(changes); !applied) note(applied.error());
  reader_.reload();
}

Result<std::shared_ptr<const Block>> ChainStore::block(const Hash& hash) const {
  const auto stored = map_.get(key::of(any_block, hash));
  if (!stored) {
    note(stored.error());
    return fail(stored.error());
  }
  if (!*stored) return fail(ErrorCode::not_found, "the block is unknown");
  auto decoded = decode_block(**stored);
  if (decoded) return std::make_shared<const Block>(std::move(*decoded));
  note({ErrorCode::corrupt, "a block of the chain cannot be read"});
  return fail(*failure_);
}

Result<std::vector<TreeBlock>> ChainStore::blocks() {
  std::vector<TreeBlock> blocks;
  Status status;
  TRY_STATUS(map_.scan(Bytes(1, in_order), Bytes(1, in_order + 1), [&](BytesView, BytesView value) {
    auto block = decode_record<TreeBlock>(value);
    if (block) blocks.push_back(std::move(*block));
    if (!block) status = fail(block.error());
    return block.has_value();
  }));
  TRY_STATUS(status);
  blocks_ = blocks.size();
  return blocks;
}

void ChainStore::put(const TreeBlock& block) {
  apply(reader_.settings(), {{key::of(any_block, block.hash), encode_block(*block.whole)},
                             {key::of(in_order, blocks_++), encode_record(TreeBlock(block))}});
}

Status ChainStore::connect(const Hash& hash) {
  TRY(const auto whole, block(hash));
  BlockHeader header = whole->header;
  header.logs_bloom = {};  // as the transactions make it
  TrieState state = state_;
  BlockBuilder builder(std::move(header), reader_, state, workspaces_);
  ChainSettings settings = reader_.settings();
  for (const Transaction& transaction : whole->transactions) {
    const auto sender = sender_of(transaction);
    if (!sender) return fail(ErrorCode::invalid_argument, "a transaction's signature is malformed");
    TRY_STATUS(builder.add(transaction, *sender));
    settings.prints |= !transaction.to && may_print(transaction.data);
  }
  MinedBlock mined = builder.finish();
  if (reader_.failure()) {
    note(*reader_.failure());
    return fail(*failure_);
  }
  if (mined.hash != hash)
    return fail(ErrorCode::invalid_argument, "the block's header does not say what its transactions do");

  Changes changes = records_of(mined, builder.printed());
  state.write([&](const Hash& node, BytesView bytes) { changes.push_back({key::of(key::node, node), Bytes(bytes)}); });
  std::ranges::move(builder.printed(), std::back_inserter(printed_));
  settings.position.head = mined.block.header.number;
  ++settings.blocks_mined;
  apply(settings, std::move(changes));
  state_ = std::move(state);
  if (reader_.loaded_bytes() - state_opened_at_ > state_bytes_max) reopen_state();
  return {};
}

void ChainStore::disconnect() {
  ChainSettings settings = reader_.settings();
  --settings.position.head;
  Changes changes;
  take_filters_back(reader_, settings.position.head, changes);
  apply(settings, std::move(changes));
  reopen_state();
}

}  // namespace asterism::ledgers::mining
