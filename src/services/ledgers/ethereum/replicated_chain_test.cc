// The developers' chain on three simulated machines, asked over HTTP.
#include "services/ledgers/ethereum/replicated_chain.h"

#include "services/ledgers/ethereum/test_ledger_cluster.h"

namespace asterism::ledgers {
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

TEST_F(ReplicatedChainTest, ManyCallsAtOnceAreAnswered) {
  constexpr size_t calls = 500;
  pay(0);
  size_t ended = 0, answered = 0;
  for (size_t i = 0; i < calls; ++i) {
    sim::Machine& node = simulation_.machine(i % machines);
    const char* method = i % 2 == 0 ? "eth_getLogs" : "eth_call";
    HttpCall call{.to = node.address(LedgerProcess::client_port),
                  .method = HttpMethod::post,
                  .body = fmt::format(R"({{"id":1,"method":"{}","params":[{{}}]}})", method),
                  .limit = 40s};
    node.spawn([](Network& network, HttpCall asked, size_t& all, size_t& good) -> Task<void> {
      const auto response = co_await http_call(network, std::move(asked));
      good += response && response->body.contains("\"result\"") ? 1 : 0;
      ++all;
    }(node.network(), std::move(call), ended, answered));
  }
  ASSERT_TRUE(simulation_.run_until([&] { return ended == calls; }, 60s));
  EXPECT_EQ(answered, calls);
  EXPECT_EQ(RpcError::of({ErrorCode::overloaded, ""}).code, -32005);
}

TEST_F(ReplicatedChainTest, SignsTransactionsWithoutSendingThem) {
  const json::object payment{{"from", accounts_.at(0)}, {"to", accounts_.at(1)}, {"data", "0x1234567890"}};
  const json::value raw = ask(0, "eth_signTransaction", {payment});
  EXPECT_EQ(latest(0).at("number"), "0x0");
  const json::value receipt = ask(2, "eth_getTransactionReceipt", {ask(1, "eth_sendRawTransaction", {raw})});
  EXPECT_EQ(receipt.at("from"), accounts_.at(0));
  EXPECT_EQ(receipt.at("status"), "0x1");
  EXPECT_NE(refusal(0, "eth_signTransaction", {json::object{{"from", hex(to_address(1))}, {"gas", 60'000}}}), "");
}

TEST_F(ReplicatedChainTest, EveryNodeListsAnImpersonatedAccountOnce) {
  const json::value own = ask(0, "eth_accounts"), whale = hex(to_address(7));
  json::array with_whale = own.as_array();
  with_whale.push_back(whale);
  for (const json::value& account : {whale, own.at(3)}) ask(0, "anvil_impersonateAccount", json::array(1, account));
  EXPECT_EQ(ask(1, "eth_accounts"), with_whale);
  ask(1, "anvil_stopImpersonatingAccount", json::array(1, whale));
  EXPECT_EQ(ask(2, "eth_accounts"), own);
}

TEST_F(ReplicatedChainTest, SurplusParametersAreRefused) {
  for (const char* method : {"eth_blockNumber", "evm_snapshot", "eth_accounts"}) {
    EXPECT_EQ(respond(0, method, {1}).at("error").at("code"), RpcError::invalid_parameters) << method;
    EXPECT_EQ(refusal(0, method, {nullptr}), "") << method;
  }
}

using NewChainTest = LedgerClusterTest;

TEST_F(NewChainTest, KeepsNamesWhileTheLevelStillRises) {
  for (size_t cluster = 0; cluster < 8; ++cluster) {
    add_cluster(machines, "", {.waits_for_level = false});
    const size_t node = cluster * machines + cluster % machines;
    ask(node, "eth_sendTransaction", {json::object{{"from", accounts_.at(0)}, {"data", "0x6001600155"}}});
    EXPECT_EQ(refusal(node, "anvil_dumpState"), "") << cluster;
  }
}

TEST_F(NewChainTest, BeginsAsTheSettingsSay) {
  LedgerProcess::Options options;
  options.settings.set(ethereum_chain_id, "1337");
  options.settings.set(ethereum_base_fee, "7");
  options.settings.set(ethereum_mnemonic,
                       "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about");
  add_cluster(machines, "", options);
  add_cluster(1, url(0), options);
  const json::value own = "0x9858effd232b4033e47d90003d41ec34ecaeda94";
  const json::object payment{{"from", own}, {"to", accounts_.at(0)}, {"value", 1}};
  for (const size_t node : {size_t{0}, machines}) {
    EXPECT_EQ(ask(node, "eth_accounts").at(0), own);
    for (int round = 0; round < 2; ++round) {
      const json::value hash = ask(node, "eth_sendTransaction", {payment});
      EXPECT_EQ(ask(node, "eth_getTransactionByHash", {hash}).at("chainId"), "0x539");
      EXPECT_EQ(ask(node, "eth_getBlockByNumber", {"latest", false}).at("baseFeePerGas"), "0x7");
      EXPECT_EQ(ask(node, "eth_getBalance", {accounts_.at(0)}), "0x1");
      ask(node, "hardhat_reset");
    }
  }
}

}  // namespace replicated_chain_test
}  // namespace asterism::ledgers
