// Blocks from their making to their check by another node.
#include "services/ledgers/evm/execute_block.h"

#include "services/ledgers/evm/test_chain.h"

namespace asterism::ledgers {
namespace execute_block_test {

const Hash key = keccak256("key");

class BlockTest : public ChainTest {
 protected:
  BlockTest() {
    world_.apply({{address_of_key(key).value(), {.account = Account{.balance = ether}}}});
    rules_.revision = Revision::cancun;
    rules_.blobs = blob_schedule(rules_.revision);
    rules_.block_hash = [](uint64_t) { return Hash{}; };
  }

  /// One payment and one withdrawal, with the header that belongs to them.
  Block make_block() {
    Block block;
    block.header = {.coinbase = producer,
                    .number = 1,
                    .gas_limit = 30'000'000,
                    .timestamp = 12,
                    .extra_data = "made by hand",
                    .base_fee = 7,
                    .blob_gas_used = 0,
                    .excess_blob_gas = 0,
                    .parent_beacon_block_root = Hash{}};
    Transaction payment = transaction(bob, {});
    payment.nonce = 0;
    payment.chain_id = 1;
    payment.value = 5;
    payment.signature = sign(signing_hash(payment), key).value();
    block.transactions = {payment};
    block.withdrawals = {{.index = 1, .validator = 2, .address = bob, .amount_gwei = 3}};
    TrieState state = world_;
    const BlockContext context = context_of(block.header, rules_);
    const Execution paid =
        execute(payment, sender_of(payment).value(), state, context, rules_.revision, workspaces_).value();
    state.apply(paid.changes);
    const std::vector<Receipt> receipts = {
        {.type = payment.type, .success = true, .cumulative_gas_used = paid.gas_used, .logs = paid.logs}};
    EXPECT_TRUE(end_block(block, receipts, context, rules_.revision, state, workspaces_));
    block.header.gas_used = paid.gas_used;
    block.header.ommers_hash = hash_of(block.ommers);
    block.header.transactions_root = root_of(block.transactions);
    block.header.receipts_root = root_of(receipts);
    block.header.withdrawals_root = root_of(*block.withdrawals);
    block.header.state_root = state.root();
    return block;
  }
  std::string refusal(const Block& block) {
    TrieState state = world_;
    const auto receipts = execute_block(block, rules_, state, workspaces_);
    return receipts ? "" : receipts.error().message;
  }

  BlockRules rules_;
};

TEST_F(BlockTest, WhatOneMakesAnotherAccepts) {
  const Block block = make_block();
  const Bytes bytes = encode_block(block);
  const Result<Block> received = decode_block(bytes);
  ASSERT_TRUE(received) << received.error().to_string();
  EXPECT_EQ(*received, block);
  EXPECT_FALSE(decode_block(bytes.substr(0, bytes.size() - 1)));
  const auto receipts = execute_block(*received, rules_, world_, workspaces_);
  ASSERT_TRUE(receipts) << receipts.error().to_string();
  EXPECT_EQ(receipts->size(), 1);
  EXPECT_EQ(world_.account(bob)->balance, 3'000'000'005);
}

TEST_F(BlockTest, HighSignaturesAreOfFrontierAlone) {
  Block block = make_block();
  Transaction& payment = block.transactions[0];
  payment.type = TransactionType::legacy;
  const Signature low = sign(signing_hash(payment), key).value();
  payment.signature = {.r = low.r, .s = secp256k1_order - low.s, .odd_y = !low.odd_y};
  EXPECT_EQ(refusal(block), "invalid transaction v, r, s values");
  rules_.revision = Revision::frontier;
  EXPECT_EQ(refusal(block), "invalid receipt root hash");  // there a receipt has the state after the transaction
}

TEST_F(BlockTest, EachCommitmentOfTheHeaderIsChecked) {
  const Block good = make_block();
  EXPECT_EQ(refusal(good), "");
  const auto with = [&](auto change) {
    Block block = good;
    change(block);
    return refusal(block);
  };
  EXPECT_EQ(with([](Block& block) { ++block.header.gas_used; }), "invalid gas used");
  EXPECT_EQ(with([](Block& block) { block.header.logs_bloom.bytes[0] = 1; }), "invalid bloom");
  EXPECT_EQ(with([](Block& block) { block.header.receipts_root = {}; }), "invalid receipt root hash");
  EXPECT_EQ(with([](Block& block) { block.header.transactions_root = {}; }), "invalid transaction root hash");
  EXPECT_EQ(with([](Block& block) { block.header.ommers_hash = {}; }), "invalid ommers hash");
  EXPECT_EQ(with([](Block& block) { block.header.withdrawals_root = {}; }), "invalid withdrawals root hash");
  EXPECT_EQ(with([](Block& block) { block.header.state_root = {}; }), "invalid merkle root");
  EXPECT_EQ(with([](Block& block) { block.withdrawals->at(0).amount_gwei = 4; }), "invalid withdrawals root hash");
  EXPECT_EQ(with([](Block& block) { block.header.gas_limit = 20'000; }), "gas limit reached");
}

TEST_F(BlockTest, TheNextBaseFeeFollowsTheLoad) {
  EXPECT_EQ(next_base_fee(1000, 15'000'000, 30'000'000), 1000);
  EXPECT_EQ(next_base_fee(1000, 30'000'000, 30'000'000), 1125);
  EXPECT_EQ(next_base_fee(1000, 0, 30'000'000), 875);
  EXPECT_EQ(next_base_fee(1, 30'000'000, 30'000'000), 2);
}

}  // namespace execute_block_test
}  // namespace asterism::ledgers
