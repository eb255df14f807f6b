// Nodes on simulated machines that know one another by Bitcoin's protocol only.
#include "services/ledgers/bitcoin/node.h"

#include "services/ledgers/bitcoin/test_wallet.h"
#include "services/ledgers/test_peer_network.h"

namespace asterism::bitcoin {
namespace node_test {

using Network = ledgers::TestPeerNetwork<BitcoinNode>;

int64_t coins(const Blockchain& chain) {
  int64_t sum = 0;
  EXPECT_TRUE(chain.store().each_output([&](const OutPoint&, const UnspentOutput& output) {
    sum += output.output.value;
    return true;
  }));
  return sum;
}

int64_t coins_made(uint64_t height) {
  int64_t sum = 0;
  for (uint64_t i = 1; i <= height; ++i) sum += regtest_subsidy(i);
  return sum;
}

TEST(BitcoinNode, SidesOfACutNetworkAgreeAgain) {
  constexpr size_t nodes = 5, left = 2;
  const Owner ada{1}, bob{2};
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Network network(seed, nodes);
    mine(network.chain(0), ada, 110);
    ASSERT_TRUE(network.settle());
    network.simulation.network().partition({0, 1}, {2, 3, 4});
    network.simulation.run_for(40s);

    // Each side pays and mines; both spend the output of the second block.
    std::vector<Transaction> short_side, long_side;
    for (uint64_t height = 1; height <= 2; ++height) {
      short_side.push_back(ada.spend(network.chain(0), height, {{49 * coin, bob.script}}));
    }
    for (uint64_t height = 2; height <= 4; ++height) {
      long_side.push_back(ada.spend(network.chain(4), height, {{48 * coin, ada.script}}));
    }
    for (const Transaction& transaction : short_side) ASSERT_TRUE(network.chain(0).accept(transaction));
    for (const Transaction& transaction : long_side) ASSERT_TRUE(network.chain(3).accept(transaction));
    mine(network.chain(0), bob, 2);
    mine(network.chain(3), ada, 3);
    ASSERT_TRUE(network.settle(0, left));
    ASSERT_TRUE(network.settle(left, nodes));
    ASSERT_FALSE(network.agree(0, nodes));

    network.simulation.network().heal();
    ASSERT_TRUE(network.settle()) << "seed " << seed;
    EXPECT_EQ(network.chain(0).tip().height, 113);
    // Transactions without a conflict are in the pools again; the double spend is gone.
    const Hash kept = txid(short_side[0]), undone = txid(short_side[1]);
    ASSERT_TRUE(network.simulation.run_until(
        [&] {
          for (size_t i = 0; i < nodes; ++i) {
            if (network.chain(i).pool().find(kept) == nullptr) return false;
          }
          return true;
        },
        60s));
    mine(network.chain(4), bob, 1);
    ASSERT_TRUE(network.settle());
    for (size_t i = 0; i < nodes; ++i) {
      const Blockchain& chain = network.chain(i);
      EXPECT_TRUE(chain.pool().entries().empty());
      EXPECT_EQ(coins(chain), coins_made(114));
      EXPECT_TRUE(chain.store().block_of(kept));
      EXPECT_FALSE(chain.store().block_of(undone));
      for (const Transaction& transaction : long_side) EXPECT_TRUE(chain.store().block_of(txid(transaction)));
    }
  }
}

TEST(BitcoinNode, GoesOnAfterACrash) {
  const Owner ada{1};
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    Network network(seed, 2);
    uint64_t least = 0;
    for (int round = 0; round < 4; ++round) {
      mine(network.chain(0), ada, 30);
      const uint64_t height = network.chain(0).tip().height;
      network.simulation.run_for(Duration(network.simulation.random().below(30'000'000)));
      network.simulation.machine(0).crash(round % 2 == 0 ? sim::Crash::kill : sim::Crash::power);
      network.start(0);
      // Whole blocks, with the outputs that belong to them.
      const uint64_t now = network.chain(0).tip().height;
      EXPECT_GE(now, least);
      EXPECT_LE(now, height);
      EXPECT_EQ(coins(network.chain(0)), coins_made(now));
      network.simulation.run_for(1s);
      least = network.chain(0).tip().height;
    }
    ASSERT_TRUE(network.settle());
  }
}

TEST(BitcoinNode, CallsAMissingNeighbourNowAndThen) {
  Network network(1, 2);
  network.simulation.machine(1).crash(sim::Crash::kill);
  network.simulation.run_for(std::chrono::hours(1));
  const uint64_t calls = network.simulation.counted(sim::Fault::connection_refused);
  EXPECT_GE(calls, 100);
  EXPECT_LE(calls, 150);
  network.start(1);
  mine(network.chain(0), Owner{1}, 1);
  EXPECT_TRUE(network.settle());
}

TEST(BitcoinNode, IsCutOff) {
  Network network(1, 2);
  mine(network.chain(0), Owner{1}, 1);
  ASSERT_TRUE(network.settle());
  network.node(0).connections().cut_off(true);
  mine(network.chain(0), Owner{1}, 1);
  network.simulation.run_for(300s);
  EXPECT_TRUE(network.node(0).peers().all().empty());
  EXPECT_EQ(network.chain(1).tip().height, 1);
  network.node(0).connections().cut_off(false);
  EXPECT_TRUE(network.settle());
  EXPECT_EQ(network.chain(1).tip().height, 2);
}

}  // namespace node_test
}  // namespace asterism::bitcoin
