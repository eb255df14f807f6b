// The developers' chain on three simulated machines, asked over HTTP.
#include "ledger/ethereum/replicated_chain.h"

#include "ledger/ethereum/test_ledger_cluster.h"

namespace asterism::ledger {
namespace replicated_chain_test {

constexpr size_t machines = 3;

class ReplicatedChainTest : public LedgerClusterTest {
 protected:
  ReplicatedChainTest() { add_cluster(machines); }

  json::value pay(size_t node) {
    return ask(node, "eth_sendTransaction",
               {json::object{{"from", accounts_.at(0)}, {"to", accounts_.at(1)}, {"value", "0x1"}}});
  }
  json::value latest(size_t node) { return ask(node, "eth_getBlockByNumber", {"latest", false}); }
};

TEST_F(ReplicatedChainTest, EveryNodeAnswersAlike) {
  for (size_t node = 0; node < machines; ++node) {
    const json::value hash = pay(node);
    for (size_t other = 0; other < machines; ++other)
      EXPECT_EQ(ask(other, "eth_getTransactionReceipt", {hash}).at("status"), "0x1");
    // This one runs away from the core.
    EXPECT_EQ(ask(node, "eth_call", {json::object{{"to", accounts_.at(1)}}, "latest"}), "0x");
  }
  EXPECT_EQ(latest(0).at("number"), "0x3");
  EXPECT_EQ(latest(0), latest(1));
  EXPECT_EQ(latest(1), latest(2));
}

TEST_F(ReplicatedChainTest, OpensAsItWasAfterThePowerWasGone) {
  for (size_t i = 0; i < 10; ++i) pay(i % machines);
  const json::value before = latest(0);
  for (size_t i = 0; i < machines; ++i) simulation_.machine(i).crash(sim::Crash::power);
  start();
  EXPECT_EQ(latest(1), before);
  pay(2);
  EXPECT_EQ(latest(0).at("parentHash"), before.at("hash"));
}

TEST_F(ReplicatedChainTest, FiltersAreTheClustersOwn) {
  const json::value filter = ask(0, "eth_newBlockFilter");
  pay(1);
  EXPECT_EQ(ask(2, "eth_getFilterChanges", {filter}), json::array{latest(0).at("hash")});
  EXPECT_EQ(ask(0, "eth_getFilterChanges", {filter}), json::array{});
}

TEST_F(ReplicatedChainTest, BlocksComeAtIntervals) {
  ask(0, "evm_setIntervalMining", {1000});
  simulation_.run_for(5500ms);
  const auto number = parse_uint256(std::string_view(latest(1).at("number").as_string())).value();
  EXPECT_GE(number, 4);
  EXPECT_LE(number, 6);
  ask(0, "evm_setIntervalMining", {0});
}

}  // namespace replicated_chain_test
}  // namespace asterism::ledger
