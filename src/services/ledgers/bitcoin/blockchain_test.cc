#include "services/ledgers/bitcoin/blockchain.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/test_wallet.h"

namespace asterism::bitcoin {
namespace blockchain_test {

class BlockchainTest : public testing::Test {
 protected:
  std::string accept(const Transaction& transaction) {
    const auto accepted = chain->accept(transaction);
    return accepted ? "" : accepted.error().message;
  }
  std::map<OutPoint, UnspentOutput> outputs() const {
    std::map<OutPoint, UnspentOutput> all;
    EXPECT_TRUE(chain->store().each_output([&](const OutPoint& place, const UnspentOutput& output) {
      all.emplace(place, output);
      return true;
    }));
    return all;
  }
  void reopen() {
    chain.reset();
    chain = Blockchain::open(map, clock).value();
  }
  Output pay(const Owner& owner, int64_t value) const { return {value, owner.script}; }

  const Owner ada{1}, bob{2};
  TestClock clock;
  InMemoryMap map;
  std::unique_ptr<Blockchain> chain = Blockchain::open(map, clock).value();
};

TEST_F(BlockchainTest, GoesOnWhereItEnded) {
  mine(*chain, ada, 101);
  const Transaction paid = ada.spend(*chain, 1, {pay(bob, 49 * coin)});
  ASSERT_EQ(accept(paid), "");
  mine(*chain, ada, 1);
  const Transaction waiting = bob.spend({txid(paid), 0}, paid.outputs[0], {pay(ada, 48 * coin)});
  ASSERT_EQ(accept(waiting), "");
  const auto before = outputs();
  const Hash tip = chain->tip().id;
  reopen();
  EXPECT_EQ(chain->tip().id, tip);
  EXPECT_EQ(chain->tip().height, 102);
  EXPECT_EQ(outputs(), before);
  EXPECT_NE(chain->pool().find(txid(waiting)), nullptr);
  mine(*chain, bob, 1);
  EXPECT_EQ(chain->store().block_of(txid(waiting)), chain->tip().id);
  EXPECT_TRUE(chain->pool().entries().empty());
}

TEST_F(BlockchainTest, ALongerBranchReturnsTransactionsToThePool) {
  mine(*chain, ada, 101);
  const Transaction kept = ada.spend(*chain, 1, {pay(bob, 49 * coin)});
  InMemoryMap other_map = map;
  const auto other = Blockchain::open(other_map, clock).value();
  ASSERT_EQ(accept(kept), "");
  mine(*chain, ada, 1);
  const Transaction after = bob.spend({txid(kept), 0}, kept.outputs[0], {pay(ada, 48 * coin)});
  ASSERT_EQ(accept(after), "");
  clock.time_s += 60;
  mine(*other, bob, 2);
  const auto expected_tip = other->tip().id;
  for (uint64_t height = 102; height <= 103; ++height) {
    ASSERT_TRUE(chain->add(*other->store().block(other->tree().at(height)->id).value()));
  }
  EXPECT_EQ(chain->tip().id, expected_tip);
  EXPECT_EQ(chain->pool().entries().size(), 2);
  mine(*chain, ada, 1);
  EXPECT_TRUE(chain->pool().entries().empty());
  EXPECT_TRUE(chain->store().find({txid(after), 0}));
}

TEST_F(BlockchainTest, BlocksCanBeMarkedInvalidAndBack) {
  mine(*chain, ada, 3);
  const Hash second = chain->tree().at(2)->id, third = chain->tip().id;
  ASSERT_TRUE(chain->invalidate(second));
  EXPECT_EQ(chain->tip().height, 1);
  reopen();
  EXPECT_EQ(chain->tip().height, 1);
  ASSERT_TRUE(chain->reconsider(second));
  EXPECT_EQ(chain->tip().id, third);
  reopen();
  EXPECT_EQ(chain->tip().id, third);
}

TEST_F(BlockchainTest, ADoubleSpendIsRefusedUnlessItReplaces) {
  mine(*chain, ada, 102);
  ASSERT_EQ(accept(ada.spend(*chain, 1, {pay(bob, 49 * coin)})), "");
  EXPECT_EQ(accept(ada.spend(*chain, 1, {pay(ada, 40 * coin)})), "txn-mempool-conflict");

  constexpr uint32_t replaceable = 0xfffffffd;
  const Transaction first = ada.spend(*chain, 2, {pay(bob, 50 * coin - 1000)}, replaceable);
  ASSERT_EQ(accept(first), "");
  EXPECT_EQ(accept(first), "txn-already-in-mempool");
  EXPECT_TRUE(accept(ada.spend(*chain, 2, {pay(ada, 50 * coin - 1001)})).starts_with("insufficient fee"));
  const Transaction second = ada.spend(*chain, 2, {pay(ada, 50 * coin - 2000)});
  ASSERT_EQ(accept(second), "");
  EXPECT_EQ(chain->pool().find(txid(first)), nullptr);
  EXPECT_EQ(chain->pool().entries().size(), 2);
}

TEST_F(BlockchainTest, ThePoolRefusesWhatNodesDoNotPassOn) {
  mine(*chain, ada, 101);
  EXPECT_EQ(accept(ada.spend(*chain, 1, {pay(bob, 50 * coin)})), "min relay fee not met, 0 < 110");
  EXPECT_EQ(accept(ada.spend(*chain, 1, {pay(bob, 293)})), "dust");
  EXPECT_EQ(accept(ada.spend(*chain, 1, {pay(bob, coin), {coin, "\x51"}})), "scriptpubkey");
  EXPECT_EQ(accept(ada.spend(*chain, 3, {pay(bob, coin)})), "bad-txns-premature-spend-of-coinbase");
  EXPECT_EQ(accept(bob.spend({}, pay(bob, coin), {pay(bob, coin - 1000)})), "bad-txns-inputs-missingorspent");
  Transaction changed = ada.spend(*chain, 1, {pay(bob, coin)});
  changed.outputs[0].value += 1;
  EXPECT_TRUE(accept(changed).starts_with("mandatory-script-verify-flag-failed"));
}

TEST_F(BlockchainTest, ChainsOfTransactionsAreBounded) {
  mine(*chain, ada, 101);
  Transaction last = ada.spend(*chain, 1, {pay(ada, 50 * coin - 1000)});
  for (size_t i = 0; i < pool_ancestors_max; ++i) {
    ASSERT_EQ(accept(last), "") << i;
    last = ada.spend({txid(last), 0}, last.outputs[0], {pay(ada, last.outputs[0].value - 1000)});
  }
  EXPECT_TRUE(accept(last).starts_with("too-long-mempool-chain"));
  mine(*chain, ada, 1);
  EXPECT_EQ(accept(last), "");
}

TEST_F(BlockchainTest, AChildPaysForItsParent) {
  mine(*chain, ada, 103);
  const Transaction parent = ada.spend(*chain, 1, {pay(ada, 50 * coin - 200)});
  const Transaction middle = ada.spend(*chain, 2, {pay(ada, 50 * coin - 1000)});
  const Transaction child = ada.spend({txid(parent), 0}, parent.outputs[0], {pay(ada, 49 * coin)});
  for (const Transaction& transaction : {middle, parent, child}) ASSERT_EQ(accept(transaction), "");
  const auto selected = chain->pool().select(block_weight_max);
  ASSERT_EQ(selected.size(), 3);
  EXPECT_EQ(selected[0]->transaction, parent);
  EXPECT_EQ(selected[1]->transaction, child);
  EXPECT_EQ(selected[2]->transaction, middle);
  EXPECT_EQ(chain->pool().select(weight(parent) + weight(middle) - 1).size(), 1);
}

}  // namespace blockchain_test
}  // namespace asterism::bitcoin
