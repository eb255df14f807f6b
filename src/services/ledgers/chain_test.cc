#include "services/ledgers/chain.h"

#include <gtest/gtest.h>

namespace asterism::ledgers {
namespace chain_test {

struct ToyBlock {
  uint64_t number = 0;
  uint64_t parent = 0;
  uint64_t work = 1;
  bool is_valid = true;

  bool operator==(const ToyBlock&) const = default;
};

Hash id_of(uint64_t number) { return to_hash(number); }

/// Their state is the list of connected blocks.
struct ToyRules {
  using Block = ToyBlock;
  using Undo = uint64_t;

  std::vector<uint64_t>& state;

  Hash id(const Block& block) const { return id_of(block.number); }
  Hash parent(const Block& block) const { return id_of(block.parent); }
  uint256 work(const Block& block) const { return block.work; }
  Status check(const Block& block, const BlockNode<Block>&, uint64_t now_s) const {
    if (block.number > now_s) return fail(ErrorCode::invalid_argument, "too early");
    return {};
  }
  Result<Undo> connect(const Block& block, const BlockNode<Block>&) {
    if (!block.is_valid) return fail(ErrorCode::invalid_argument, "block {} is bad", block.number);
    state.push_back(block.number);
    return block.number;
  }
  void disconnect(const Block& block, const Undo& undo) {
    EXPECT_EQ(undo, block.number);
    EXPECT_EQ(state.back(), block.number);
    state.pop_back();
  }
};

using State = std::vector<uint64_t>;

class ChainTest : public testing::Test {
 protected:
  auto add(ToyBlock block) { return chain.add(block, 1000); }

  State state;
  Chain<ToyRules> chain{ToyRules{state}, ToyBlock{}};
};

TEST_F(ChainTest, TheFirstOfEqualBranchesStaysUntilAnotherHasMoreWork) {
  ASSERT_TRUE(add({.number = 1, .parent = 0}));
  ASSERT_TRUE(add({.number = 2, .parent = 1}));
  ASSERT_TRUE(add({.number = 11, .parent = 0}));
  ASSERT_TRUE(add({.number = 12, .parent = 11}));
  EXPECT_EQ(state, (State{1, 2}));
  const auto added = add({.number = 13, .parent = 12});
  ASSERT_TRUE(added);
  EXPECT_EQ(state, (State{11, 12, 13}));
  ASSERT_EQ(added->steps.disconnect.size(), 2);
  EXPECT_EQ(added->steps.disconnect[0]->id, id_of(2));
  ASSERT_EQ(added->steps.connect.size(), 3);
  EXPECT_EQ(added->steps.connect[0]->id, id_of(11));
  EXPECT_EQ(chain.at(2)->id, id_of(12));
  EXPECT_EQ(chain.at(4), nullptr);
}

TEST_F(ChainTest, WorkCountsAndNotLength) {
  ASSERT_TRUE(add({.number = 1, .parent = 0}));
  ASSERT_TRUE(add({.number = 2, .parent = 1}));
  ASSERT_TRUE(add({.number = 11, .parent = 0, .work = 3}));
  EXPECT_EQ(state, State{11});
}

TEST_F(ChainTest, BlocksWaitForTheirParent) {
  EXPECT_TRUE(add({.number = 3, .parent = 2})->is_waiting);
  EXPECT_TRUE(add({.number = 2, .parent = 1})->is_waiting);
  EXPECT_EQ(chain.find(id_of(2)), nullptr);
  EXPECT_EQ(add({.number = 1, .parent = 0})->steps.connect.size(), 3);
  EXPECT_EQ(state, (State{1, 2, 3}));
}

TEST_F(ChainTest, OfTooManyWaitingBlocksTheOldestIsForgotten) {
  for (uint64_t i = 0; i <= chain.waiting_max; ++i) ASSERT_TRUE(add({.number = 100 + i, .parent = 1}));
  ASSERT_TRUE(add({.number = 1, .parent = 0}));
  EXPECT_EQ(chain.find(id_of(100)), nullptr);
  EXPECT_EQ(state, (State{1, 101}));
}

TEST_F(ChainTest, AnInvalidBlockLeavesTheChainAsItWas) {
  ASSERT_TRUE(add({.number = 1, .parent = 0}));
  ASSERT_TRUE(add({.number = 11, .parent = 0, .is_valid = false}));
  const auto added = add({.number = 12, .parent = 11});
  ASSERT_FALSE(added);
  EXPECT_EQ(added.error().message, "a block before it is invalid: block 11 is bad");
  EXPECT_EQ(state, State{1});
  EXPECT_FALSE(add({.number = 13, .parent = 12}));
  EXPECT_EQ(chain.find(id_of(13)), nullptr);
}

TEST_F(ChainTest, ARefusedBlockMayComeAgain) {
  EXPECT_FALSE(chain.add({.number = 5, .parent = 0}, 4));
  EXPECT_TRUE(chain.add({.number = 5, .parent = 0}, 5));
  EXPECT_EQ(chain.add({.number = 5, .parent = 0}, 5).error().code, ErrorCode::already_exists);
}

TEST_F(ChainTest, LeavesABranchThatIsMarkedInvalid) {
  ASSERT_TRUE(add({.number = 1, .parent = 0}));
  ASSERT_TRUE(add({.number = 2, .parent = 1}));
  ASSERT_TRUE(add({.number = 3, .parent = 2}));
  ASSERT_TRUE(add({.number = 12, .parent = 1}));
  EXPECT_EQ(chain.invalidate(id_of(2))->disconnect.size(), 2);
  EXPECT_EQ(state, (State{1, 12}));
  EXPECT_FALSE(chain.invalidate(id_of(0)));
  EXPECT_FALSE(chain.invalidate(id_of(77)));
}

}  // namespace chain_test
}  // namespace asterism::ledgers
