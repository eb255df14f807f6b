// Random branches: however the chain came to its tip, its unspent outputs are those of a chain that never left a
// branch.
#include <gtest/gtest.h>

#include <random>

#include "services/ledgers/bitcoin/regtest.h"

namespace asterism::bitcoin {
namespace reorganisation_test {

const Bytes anyone_script("\x51");  // OP_1

/// A block that was connected right after its parent, on a state of its own.
struct Straight {
  BlockNode node;
  UnspentOutputsInMemory outputs;
};

template <class Rules>
class Branches {
 public:
  explicit Branches(uint64_t seed) : random_(seed) {
    blocks_.push_back({.node = {.id = chain_.tip().id, .block = regtest_genesis()}, .outputs = {}});
    for (uint64_t i = 0; i < coinbase_maturity + 3; ++i) deliver(mine(blocks_.back()));
  }

  /// Whether the outputs were right after each of so many blocks, and the chain has the longest branch at the end.
  bool hold(size_t steps) {
    for (size_t i = 0; i < steps; ++i) {
      const size_t recent = std::min<size_t>(blocks_.size() - coinbase_maturity, 8);
      late_.push_back(mine(blocks_[blocks_.size() - 1 - below(recent)]));
      // Some blocks are late, and come after their children.
      while (!late_.empty() && below(3) != 0) {
        std::swap(late_[below(late_.size())], late_.back());
        deliver(late_.back());
        late_.pop_back();
        if (!is_right()) return false;
      }
    }
    for (const Block& block : late_) deliver(block);
    uint64_t height = 0;
    for (const Straight& straight : blocks_) height = std::max(height, straight.node.height);
    return is_right() && chain_.tip().height == height;
  }

  size_t disconnected() const { return disconnected_; }
  size_t spent() const { return spent_; }
  size_t refused() const { return refused_; }

 private:
  size_t below(size_t limit) { return random_() % limit; }

  bool is_right() const {
    const auto is_tip = [&](const Straight& straight) { return straight.node.id == chain_.tip().id; };
    const auto found = std::ranges::find_if(blocks_, is_tip);
    return found != blocks_.end() && found->outputs.all() == outputs_.all();
  }

  void deliver(const Block& block) {
    const auto added = chain_.add(block, block.header.time_s);
    if (added) disconnected_ += added->steps.disconnect.size();
  }

  /// Spends some of what the branch has, now and then what a transaction before it in the block created.
  std::vector<Transaction> spend(const Straight& parent, int64_t& fees) {
    std::vector<Transaction> transactions;
    for (const auto& [place, unspent] : parent.outputs.all()) {
      const bool is_mature = !unspent.is_coinbase || unspent.height + coinbase_maturity <= parent.node.height + 1;
      if (!is_mature || below(2) == 0) continue;
      OutPoint from = place;
      int64_t value = unspent.output.value;
      for (size_t i = 0, count = 1 + below(2); i < count; ++i) {
        const int64_t fee = std::min<int64_t>(value, static_cast<int64_t>(below(1000)));
        const int64_t first = (value - fee) / 2;
        fees += fee;
        value -= fee + first;
        transactions.push_back({.inputs = {{.previous = from, .script = {}, .witness = {}}},
                                .outputs = {{first, anyone_script}, {value, anyone_script}}});
        from = {txid(transactions.back()), 1};
        ++spent_;
      }
      if (transactions.size() > 4) break;
    }
    return transactions;
  }

  /// A block on this one. Some take a satoshi too much: they are no parents, and no chain may contain them.
  Block mine(const Straight& parent) {
    int64_t fees = 0;
    auto transactions = spend(parent, fees);
    const bool is_greedy = parent.node.height > coinbase_maturity && below(8) == 0;
    const auto time_s = static_cast<uint32_t>(parent.node.block.header.time_s + 1 + below(1000));
    Block block = mine_regtest(parent.node, std::move(transactions), fees + is_greedy, anyone_script, time_s);
    UnspentOutputsInMemory outputs = parent.outputs;
    const bool is_valid = RegtestRules(outputs).connect(block, parent.node).has_value();
    EXPECT_EQ(is_valid, !is_greedy);
    if (!is_valid) {
      ++refused_;
      return block;
    }
    BlockNode node{
        .id = block_id(block.header), .block = block, .parent = &parent.node, .height = parent.node.height + 1};
    blocks_.push_back({.node = std::move(node), .outputs = std::move(outputs)});
    return block;
  }

  std::mt19937_64 random_;
  UnspentOutputsInMemory outputs_;
  ledgers::Chain<Rules> chain_{Rules(outputs_), regtest_genesis()};
  std::deque<Straight> blocks_;  // the valid ones
  std::vector<Block> late_;
  size_t disconnected_ = 0, spent_ = 0, refused_ = 0;
};

constexpr uint64_t seeds = 10;
constexpr size_t steps = 60;

TEST(BitcoinReorganisation, LeavesTheOutputsOfAStraightChain) {
  size_t disconnected = 0, spent = 0, refused = 0;
  for (uint64_t seed = 0; seed < seeds; ++seed) {
    Branches<RegtestRules> branches(seed);
    EXPECT_TRUE(branches.hold(steps)) << "seed " << seed;
    disconnected += branches.disconnected();
    spent += branches.spent();
    refused += branches.refused();
  }
  // The seeds do reach what this is about.
  EXPECT_GT(disconnected, 10 * seeds);
  EXPECT_GT(spent, 10 * seeds);
  EXPECT_GT(refused, seeds);
}

/// Brings back all that a block spent but for one output.
class ForgetfulRules : public RegtestRules {
 public:
  explicit ForgetfulRules(UnspentOutputs& outputs) : RegtestRules(outputs), outputs_(outputs) {}

  void disconnect(const Block& block, const Undo& undo) {
    RegtestRules::disconnect(block, undo);
    if (block.transactions.size() > 1) outputs_.remove(block.transactions[1].inputs[0].previous);
  }

 private:
  UnspentOutputs& outputs_;
};

TEST(BitcoinReorganisation, FindsAPlantedBug) {
  for (uint64_t seed = 0; seed < seeds; ++seed) {
    EXPECT_FALSE(Branches<ForgetfulRules>(seed).hold(steps)) << "seed " << seed;
  }
}

}  // namespace reorganisation_test
}  // namespace asterism::bitcoin
