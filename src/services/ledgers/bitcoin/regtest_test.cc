#include "services/ledgers/bitcoin/regtest.h"

#include <gtest/gtest.h>

#include <functional>

namespace asterism::bitcoin {
namespace regtest_test {

const Bytes anyone_script("\x51");   // OP_1
const Bytes nobody_script(1, '\0');  // OP_0

/// A chain whose blocks come a minute apart.
class RegtestTest : public testing::Test {
 protected:
  static constexpr uint32_t block_s = 60;

  uint32_t next_time_s() const { return chain.tip().block.header.time_s + block_s; }
  Block next_block(std::vector<Transaction> transactions = {}, int64_t fees = 0) const {
    return mine_regtest(chain.tip(), std::move(transactions), fees, anyone_script, next_time_s());
  }
  /// The reason why the chain refuses the block; empty where it takes it.
  std::string add(const Block& block) {
    const auto added = chain.add(block, next_time_s());
    return added ? "" : added.error().message;
  }
  /// Changes a block and does its work again.
  std::string add_changed(Block block, const std::function<void(Block&)>& change) {
    change(block);
    block.header.merkle_root = transactions_root(block).root;
    while (!has_work(block.header)) ++block.header.nonce;
    return add(block);
  }
  void mine(size_t count) {
    for (size_t i = 0; i < count; ++i) ASSERT_EQ(add(next_block()), "");
  }
  /// Spends the coinbase of that height.
  Transaction spend(uint64_t height, int64_t value = 50 * coin, uint32_t sequence = sequence_final) const {
    const Hash coinbase = txid(chain.at(height)->block.transactions[0]);
    return {.inputs = {{.previous = {coinbase, 0}, .script = {}, .sequence = sequence, .witness = {}}},
            .outputs = {{value, anyone_script}}};
  }

  UnspentOutputsInMemory outputs;
  ledgers::Chain<RegtestRules> chain{RegtestRules(outputs), regtest_genesis()};
};

TEST_F(RegtestTest, BeginsWhereOtherNodesDo) {
  EXPECT_EQ(id_to_text(chain.tip().id), "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206");
  EXPECT_TRUE(has_work(chain.tip().block.header));
}

TEST_F(RegtestTest, HeadersFitTheirParent) {
  mine(12);
  const Block block = next_block();
  EXPECT_EQ(add_changed(block, [](Block& b) { b.header.bits = 0x207ffffe; }), "bad-diffbits");
  EXPECT_EQ(add_changed(block, [](Block& b) { b.header.version = 3; }), "bad-version(0x00000003)");
  const uint32_t median_s = median_time_past(chain.tip());
  EXPECT_EQ(median_s, chain.at(7)->block.header.time_s);
  EXPECT_EQ(add_changed(block, [&](Block& b) { b.header.time_s = median_s; }), "time-too-old");
  EXPECT_EQ(add_changed(block, [](Block& b) { b.header.time_s += block_ahead_s_max + 1; }), "time-too-new");
  Block without_work = block;
  while (has_work(without_work.header)) ++without_work.header.nonce;
  EXPECT_EQ(add(without_work), "high-hash");
  EXPECT_EQ(add_changed(block, [&](Block& b) { b.header.time_s = median_s + 1; }), "");
}

TEST_F(RegtestTest, BodiesFitTheirHeader) {
  mine(1);
  const Block block = next_block();
  Block other_body = block;
  other_body.transactions[0].lock_time = 1;
  EXPECT_EQ(add(other_body), "bad-txnmrklroot");
  EXPECT_EQ(add_changed(block, [](Block& b) { b.transactions.clear(); }), "bad-cb-missing");
  EXPECT_EQ(add_changed(block, [](Block& b) { b.transactions[0].inputs[0].script = "\x51\x51"; }), "bad-cb-height");
  EXPECT_EQ(add_changed(block,
                        [](Block& b) {
                          b.transactions.push_back(b.transactions[0]);
                          b.transactions[1].lock_time = 1;
                        }),
            "bad-cb-multiple");
  EXPECT_EQ(add(block), "");
}

TEST_F(RegtestTest, TheRewardIsTheSubsidyAndTheFees) {
  mine(100);
  const std::vector<Transaction> transactions{spend(1, 49 * coin)};
  EXPECT_EQ(add(next_block(transactions, coin + 1)), "bad-cb-amount");
  EXPECT_EQ(add(next_block(transactions, coin)), "");
  EXPECT_EQ(regtest_subsidy(149), 50 * coin);
  EXPECT_EQ(regtest_subsidy(150), 25 * coin);
  EXPECT_EQ(regtest_subsidy(150 * 64), 0);
}

TEST_F(RegtestTest, InputsExistAreMatureAndSuffice) {
  mine(100);
  EXPECT_EQ(add(next_block({spend(2)})), "bad-txns-premature-spend-of-coinbase");
  EXPECT_EQ(add(next_block({spend(1, 50 * coin + 1)})), "bad-txns-in-belowout");
  EXPECT_EQ(add(next_block({spend(1), spend(1, coin)})), "bad-txns-inputs-missingorspent");
  const auto before = outputs.all();
  EXPECT_EQ(before.size(), 100);
  EXPECT_EQ(add(next_block({spend(1)})), "");
  EXPECT_EQ(add(next_block({spend(1, coin)})), "bad-txns-inputs-missingorspent");
  ASSERT_TRUE(chain.invalidate(chain.tip().id));
  EXPECT_EQ(outputs.all(), before);
}

TEST_F(RegtestTest, ScriptsAllowTheirSpending) {
  mine(100);
  Transaction to_nobody = spend(1);
  to_nobody.outputs[0].script = nobody_script;
  Transaction from_nobody = spend(1);
  from_nobody.inputs[0].previous = {txid(to_nobody), 0};
  EXPECT_EQ(add(next_block({to_nobody, from_nobody})),
            "mandatory-script-verify-flag-failed (Script evaluated without error but finished with a false/empty top "
            "stack element)");
  EXPECT_EQ(add(next_block({to_nobody})), "");
}

TEST_F(RegtestTest, SignatureOperationsAreLimited) {
  const Block block = next_block();
  const auto with_checks = [](size_t count) {
    return [=](Block& b) { b.transactions[0].outputs.push_back({.value = 0, .script = Bytes(count, '\xac')}); };
  };
  EXPECT_EQ(add_changed(block, with_checks(20'001)), "bad-blk-sigops");
  EXPECT_TRUE(outputs.all().empty());
  EXPECT_EQ(add_changed(block, with_checks(20'000)), "");
}

TEST_F(RegtestTest, CoinbasesCommitToWitnesses) {
  mine(100);
  const Bytes script = anyone_script;
  Transaction to_witness = spend(1);
  to_witness.outputs[0].script = Bytes("\0\x20", 2).append(sha256(script).view());
  Transaction from_witness = spend(1);
  from_witness.inputs[0].previous = {txid(to_witness), 0};
  from_witness.inputs[0].witness = {script};
  const Block block = next_block({to_witness, from_witness});
  EXPECT_EQ(add_changed(block, [](Block& b) { b.transactions[0].outputs.pop_back(); }), "bad-witness-merkle-match");
  EXPECT_EQ(add(block), "");
}

TEST_F(RegtestTest, LockTimesAreHeightsOrTimes) {
  mine(100);
  Transaction transaction = spend(1, coin, 0);
  const auto is_final_at = [&](uint32_t lock_time) {
    transaction.lock_time = lock_time;
    return is_final(transaction, chain.tip());
  };
  EXPECT_TRUE(is_final_at(100));
  EXPECT_FALSE(is_final_at(101));
  EXPECT_EQ(add(next_block({transaction})), "bad-txns-nonfinal");
  EXPECT_TRUE(is_final_at(median_time_past(chain.tip()) - 1));
  EXPECT_FALSE(is_final_at(median_time_past(chain.tip())));
  transaction.inputs[0].sequence = sequence_final;
  EXPECT_TRUE(is_final_at(median_time_past(chain.tip())));
}

TEST_F(RegtestTest, SequencesAskForAge) {
  mine(100);
  const auto error = [&](uint32_t sequence, uint32_t version = 2) {
    Transaction transaction = spend(1, coin, sequence);
    transaction.version = version;
    const auto fee = check_inputs(transaction, std::array{*outputs.find(transaction.inputs[0].previous)}, chain.tip());
    return fee ? "" : fee.error().message;
  };
  EXPECT_EQ(error(100), "");
  EXPECT_EQ(error(101), "bad-txns-nonfinal");
  EXPECT_EQ(error(101, 1), "");
  EXPECT_EQ(error(101 | 1u << 31), "");
  const uint32_t units = (median_time_past(chain.tip()) - chain.at(0)->block.header.time_s) / 512;
  EXPECT_EQ(error(units | 1u << 22), "");
  EXPECT_EQ(error((units + 1) | 1u << 22), "bad-txns-nonfinal");
}

}  // namespace regtest_test
}  // namespace asterism::bitcoin
