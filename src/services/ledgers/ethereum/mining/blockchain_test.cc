#include "services/ledgers/ethereum/mining/blockchain.h"

#include <gtest/gtest.h>

#include "services/ledgers/defects.h"
#include "services/ledgers/ethereum/mining/test_miner.h"

namespace asterism::ledgers::mining {
namespace blockchain_test {

class MinedChainTest : public testing::Test {
 protected:
  std::unique_ptr<Blockchain> open(OrderedMap& on) const {
    return Blockchain::open(on, clock, to_address(0xc0ffee)).value();
  }
  std::string accept(const Transaction& transaction) {
    const auto accepted = chain->accept(transaction);
    return accepted ? "" : accepted.error().message;
  }
  /// What the chain says to a block that `change` made wrong, with its work done.
  std::string refusal(const std::function<void(Block&)>& change) {
    Block block = chain->assemble().value().block;
    change(block);
    const Hash tip = chain->tip().id;
    const auto added = chain->add(seal(std::move(block)));
    EXPECT_EQ(chain->tip().id, tip);
    return added ? "" : added.error().message;
  }
  void reopen() {
    chain.reset();
    chain = open(map);
  }

  const Address ada = development_accounts()[0].address, bob = to_address(0xb0b), eve = to_address(0xe7e);
  TestClock clock;
  InMemoryMap map;
  std::unique_ptr<Blockchain> chain = open(map);
};

TEST_F(MinedChainTest, MinesWhatWaits) {
  EXPECT_FALSE(chain->assemble().value().is_wanted);
  EXPECT_EQ(accept(pay(0, 0, bob, ether)), "");
  EXPECT_EQ(accept(pay(0, 2, bob, ether)), "") << "it waits for the one before it";
  EXPECT_EQ(accept(pay(0, 0, bob, ether)), "already known");
  EXPECT_EQ(accept(pay(0, 0, eve, ether)), "replacement transaction underpriced");
  EXPECT_EQ(accept(pay(0, 3, bob, 20'000 * ether)).substr(0, 18), "insufficient funds");
  EXPECT_TRUE(chain->assemble().value().is_wanted);
  const Hash block = mine(*chain);
  EXPECT_EQ(chain->tip().id, block);
  EXPECT_EQ(balance(*chain, bob), ether);
  EXPECT_GT(balance(*chain, to_address(0xc0ffee)), uint256{});
  EXPECT_EQ(chain->pool().size(), 1);
  EXPECT_EQ(accept(pay(0, 0, eve, ether)).substr(0, 13), "nonce too low");
  EXPECT_EQ(accept(pay(0, 1, bob, ether)), "");
  mine(*chain);
  EXPECT_EQ(balance(*chain, bob), 3 * ether);
  EXPECT_EQ(chain->pool().size(), 0);
  EXPECT_EQ(chain->reader().settings().waiting, 0);
}

TEST_F(MinedChainTest, MinesConfirmationsAndThenRests) {
  ASSERT_EQ(accept(pay(0, 0, bob, ether)), "");
  uint64_t blocks = 0;
  for (; chain->assemble().value().is_wanted; ++blocks) mine(*chain);
  EXPECT_EQ(blocks, 1 + Blockchain::confirmations);
}

TEST_F(MinedChainTest, WaitsForALowerBaseFee) {
  ASSERT_EQ(accept(pay(0, 0, bob, ether, 700'000'000)), "") << "of 875,000,000";
  mine(*chain);
  EXPECT_EQ(balance(*chain, bob), uint256{});
  for (int i = 0; i < 3; ++i) mine(*chain);
  EXPECT_EQ(balance(*chain, bob), ether);
}

TEST_F(MinedChainTest, RefusesWhatDoesNotFollow) {
  ASSERT_EQ(accept(pay(0, 0, bob, ether)), "");
  mine(*chain);
  ASSERT_EQ(accept(pay(0, 1, bob, ether)), "");
  EXPECT_EQ(refusal([](Block& block) { block.header.difficulty = 1; }), "the block lacks work");
  const std::string header = "the block's header does not follow from its parent";
  EXPECT_EQ(refusal([](Block& block) { block.header.gas_limit += 1; }), header);
  EXPECT_EQ(refusal([](Block& block) { block.header.base_fee = 1; }), header);
  EXPECT_EQ(refusal([](Block& block) { block.header.mix_hash = {}; }), header);
  EXPECT_EQ(refusal([](Block& block) { block.transactions.clear(); }), header);
  EXPECT_EQ(refusal([](Block& block) { block.header.timestamp = 0; }), "the block is not younger than its parent");
  EXPECT_EQ(refusal([](Block& block) { block.withdrawals.reset(); }), "the block has ommers or withdrawals");
  const std::string outcome = "the block's header does not say what its transactions do";
  EXPECT_EQ(refusal([](Block& block) { block.header.state_root = {}; }), outcome);
  EXPECT_EQ(refusal([](Block& block) { block.header.gas_used += 1; }), outcome);
  EXPECT_EQ(refusal([](Block& block) { block.header.logs_bloom.bytes[0] = 1; }), outcome);
  EXPECT_EQ(refusal([&](Block& block) {
              block.transactions = {pay(0, 7, bob, ether)};
              block.header.transactions_root = root_of(block.transactions);
            }),
            "nonce too high: next nonce 1, tx nonce 7");
  EXPECT_EQ(refusal([&](Block& block) {
              const auto late = static_cast<uint64_t>(clock.time_s) + 2 * ahead_s_max;
              block.header = header_after(chain->tip().block, late);
            }),
            "the block is from the future");
  mine(*chain);
}

TEST_F(MinedChainTest, AReorganisationReturnsTransactionsToThePool) {
  mine(*chain);
  InMemoryMap other_map = map;
  const auto other = open(other_map);
  // Bob can pay only with the funds received.
  const Address carol = development_accounts()[2].address;
  ASSERT_EQ(accept(pay(0, 0, bob, ether)), "");
  ASSERT_EQ(accept(pay(1, 0, carol, ether)), "");
  mine(*chain);
  ASSERT_EQ(accept(pay(2, 0, eve, 10'000 * ether + ether / 2)), "");
  mine(*chain);
  EXPECT_EQ(balance(*chain, eve), 10'000 * ether + ether / 2);

  ASSERT_TRUE(other->accept(pay(0, 0, eve, 2 * ether)));
  std::vector<Hash> branch;
  for (int i = 0; i < 3; ++i) branch.push_back(mine(*other));
  size_t steps = 0;
  chain->on_steps([&](const Blockchain::Steps& taken) { steps += taken.disconnect.size() + taken.connect.size(); });
  for (const Hash& hash : branch) ASSERT_TRUE(chain->add(**other->block(hash)).value());
  EXPECT_EQ(steps, 2 + 3);
  EXPECT_EQ(chain->tip().id, branch.back());
  EXPECT_EQ(balance(*chain, bob), uint256{});
  EXPECT_EQ(balance(*chain, eve), 2 * ether);
  EXPECT_FALSE(chain->reader().find_transaction(transaction_hash(pay(0, 0, bob, ether))));
  EXPECT_EQ(chain->pool().size(), 2) << "what nothing contradicts";
  mine(*chain);
  EXPECT_EQ(balance(*chain, eve), 10'002 * ether + ether / 2);
  EXPECT_EQ(chain->pool().size(), 0);
}

TEST_F(MinedChainTest, GoesOnWhereItEnded) {
  ASSERT_EQ(accept(pay(0, 0, bob, ether)), "");
  mine(*chain);
  InMemoryMap other_map = map;
  const auto other = open(other_map);
  mine(*other);
  ASSERT_EQ(accept(pay(0, 1, bob, ether)), "");
  for (int i = 0; i < 2; ++i) mine(*chain);
  ASSERT_EQ(accept(pay(0, 2, bob, ether)), "");
  ASSERT_TRUE(chain->add(**other->block(other->tip().id)).value()) << "on another branch";
  const Hash tip = chain->tip().id;
  reopen();
  EXPECT_EQ(chain->tip().id, tip);
  EXPECT_EQ(chain->tip().height, 3);
  EXPECT_NE(chain->tree().find(other->tip().id), nullptr);
  EXPECT_EQ(chain->pool().size(), 1);
  mine(*chain);
  EXPECT_EQ(balance(*chain, bob), 3 * ether);
  // The other branch may still win.
  while (other->tip().height <= chain->tip().height) mine(*other);
  for (uint64_t height = 3; height <= other->tip().height; ++height)
    ASSERT_TRUE(chain->add(**other->block(other->tree().at(height)->id)).value());
  EXPECT_EQ(chain->tip().id, other->tip().id);
  reopen();
  EXPECT_EQ(chain->tip().id, other->tip().id);
}

TEST_F(MinedChainTest, MinesSomeHoursAheadOfTheClock) {
  for (int i = 0; i < 5; ++i) mine(*chain);
  EXPECT_EQ(chain->tip().block.time_s, static_cast<uint64_t>(clock.time_s) + 4 * block_interval_s);
  clock.time_s -= static_cast<int64_t>(ahead_s_max);
  EXPECT_EQ(chain->assemble().error().code, ErrorCode::unavailable);
}

/// Shows that the check of the reorganisation test can fail.
TEST_F(MinedChainTest, APlantedDefectForgetsUndonePayments) {
  Defects defects;
  defects.plant(defect::forget_undone_payments);
  InMemoryMap other_map = map;
  const auto other = Blockchain::open(other_map, clock, to_address(0xc0ffee), defects).value();
  ASSERT_TRUE(other->accept(pay(0, 0, bob, ether)));
  mine(*other);
  for (int i = 0; i < 2; ++i) {
    mine(*chain);
    ASSERT_TRUE(other->add(**chain->block(chain->tip().id)).value());
  }
  EXPECT_EQ(other->tip().id, chain->tip().id);
  EXPECT_EQ(other->pool().size(), 0);
}

}  // namespace blockchain_test
}  // namespace asterism::ledgers::mining
