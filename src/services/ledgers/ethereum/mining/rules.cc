#include "services/ledgers/ethereum/mining/rules.h"

#include "services/ledgers/ethereum/mining/work.h"

namespace asterism::ledgers::mining {
namespace {

constexpr size_t extra_bytes_max = 32;

std::unexpected<Error> invalid_block(std::string_view why) { return fail(ErrorCode::invalid_argument, "{}", why); }

}  // namespace

BlockHeader header_after(const TreeBlock& parent, uint64_t time_s) {
  BlockHeader header = ledgers::header_after({.number = parent.number,
                                              .gas_limit = gas_limit,
                                              .gas_used = parent.gas_used,
                                              .timestamp = parent.time_s,
                                              .base_fee = parent.base_fee},
                                             parent.hash);
  header.timestamp = time_s;
  header.difficulty = next_difficulty(parent.difficulty, parent.time_s, time_s);
  return header;
}

Status Rules::check(const Block& block, const BlockNode& parent, uint64_t now_s) const {
  const BlockHeader& header = block.whole->header;
  if (header.timestamp <= parent.block.time_s) return invalid_block("the block is not younger than its parent");
  if (header.timestamp > now_s + ahead_s_max) return fail(ErrorCode::unavailable, "the block is from the future");
  BlockHeader expected = header_after(parent.block, header.timestamp);
  if (header.difficulty != expected.difficulty || !has_work(block.hash, header.difficulty))
    return invalid_block("the block lacks work");
  expected.transactions_root = root_of(block.whole->transactions);
  // What its miner chose, and what follows from running it.
  expected.coinbase = header.coinbase;
  expected.extra_data = header.extra_data;
  expected.nonce = header.nonce;
  expected.state_root = header.state_root;
  expected.receipts_root = header.receipts_root;
  expected.logs_bloom = header.logs_bloom;
  expected.gas_used = header.gas_used;
  if (expected != header) return invalid_block("the block's header does not follow from its parent");
  if (header.extra_data.size() > extra_bytes_max) return invalid_block("the block's extra data are too long");
  const bool has_others = !block.whole->ommers.empty() || block.whole->withdrawals != std::vector<Withdrawal>{};
  if (has_others) return invalid_block("the block has ommers or withdrawals");
  for (const Transaction& transaction : block.whole->transactions)
    if (transaction.type == TransactionType::blob) return invalid_block("the block has transactions with blobs");
  return {};
}

Rules::Block Rules::keep(const Hash&, Block block) {
  store_.put(block);
  block.whole.reset();
  return block;
}

Result<Rules::Undo> Rules::connect(const Block& block, const BlockNode&) {
  TRY_STATUS(store_.connect(block.hash));
  return Undo{};
}

void Rules::disconnect(const Block&, const Undo&) { store_.disconnect(); }

}  // namespace asterism::ledgers::mining
