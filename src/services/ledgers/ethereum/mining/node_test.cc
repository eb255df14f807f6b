// Nodes on simulated machines that mine as untrusted peers.
#include "services/ledgers/ethereum/mining/node.h"

#include "services/ledgers/ethereum/mining/test_miner.h"
#include "services/ledgers/test_peer_network.h"

namespace asterism::ledgers::mining {
namespace node_test {

class Network : public TestPeerNetwork<Node> {
 public:
  using TestPeerNetwork::TestPeerNetwork;

  /// Until all of these nodes see it in a block.
  bool is_everywhere(const Hash& transaction, size_t from, size_t to) {
    return simulation.run_until(
        [&] {
          for (size_t i = from; i < to; ++i)
            if (!chain(i).reader().find_transaction(transaction)) return false;
          return true;
        },
        300s);
  }
  /// The members of the response.
  json::value call(size_t i, const std::string& method, json::array parameters = {}) {
    std::optional<Bytes> members;
    simulation.machine(i).spawn(
        [](Node& node, std::string name, json::array values, std::optional<Bytes>& out) -> Task<void> {
          out = co_await node.call(std::move(name), std::move(values));
        }(node(i), method, std::move(parameters), members));
    EXPECT_TRUE(simulation.run_until([&] { return members.has_value(); }, 300s)) << method;
    return json::parse("{" + members.value_or("") + "}");
  }
};

const Address bob = to_address(0xb0b);

TEST(MiningNode, ATransferIsFoundThroughAll) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    Network network(seed, 3);
    const Hash payment = network.chain(0).accept(pay(0, 0, bob, ether)).value();
    ASSERT_TRUE(network.is_everywhere(payment, 0, 3)) << "seed " << seed;
    ASSERT_TRUE(network.settle());
    for (size_t i = 0; i < 3; ++i) EXPECT_EQ(balance(network.chain(i), bob), ether);
    // Then all rest, some confirmations later.
    network.simulation.run_for(300s);
    ASSERT_TRUE(network.settle());
    const uint64_t height = network.chain(0).tip().height;
    EXPECT_GE(height, Blockchain::confirmations);
    network.simulation.run_for(300s);
    EXPECT_EQ(network.chain(0).tip().height, height);
  }
}

TEST(MiningNode, SidesOfACutNetworkAgreeAgain) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    Network network(seed, 4);
    ASSERT_TRUE(network.is_everywhere(network.chain(0).accept(pay(0, 0, bob, ether)).value(), 0, 4));
    ASSERT_TRUE(network.settle());
    network.node(0).connections().cut_off(true);
    const Hash kept = network.chain(0).accept(pay(1, 0, bob, ether)).value();
    const Hash undone = network.chain(0).accept(pay(0, 1, bob, ether)).value();
    const Hash rival = network.chain(1).accept(pay(0, 1, bob, 5 * ether)).value();
    ASSERT_TRUE(network.is_everywhere(kept, 0, 1));
    ASSERT_TRUE(network.is_everywhere(rival, 1, 4));
    EXPECT_FALSE(network.chain(1).reader().find_transaction(kept));
    // Three miners find more than one.
    ASSERT_TRUE(
        network.simulation.run_until([&] { return network.chain(1).tip().work > network.chain(0).tip().work; }, 300s));
    const uint256 balance_alone = balance(network.chain(0), bob);
    EXPECT_EQ(balance_alone, 3 * ether);

    network.node(0).connections().cut_off(false);
    ASSERT_TRUE(network.is_everywhere(kept, 0, 4)) << "seed " << seed;
    ASSERT_TRUE(network.settle());
    for (size_t i = 0; i < 4; ++i) {
      EXPECT_TRUE(network.chain(i).reader().find_transaction(rival));
      EXPECT_FALSE(network.chain(i).reader().find_transaction(undone));
      EXPECT_EQ(balance(network.chain(i), bob), 7 * ether);
    }
  }
}

TEST(MiningNode, LearnsALongBranchInParts) {
  Network network(1, 2);
  // Late blocks make the next ones easy.
  for (int i = 0; i < 8; ++i) {
    network.call(0, "evm_mine");
    network.simulation.run_for(60s);
  }
  ASSERT_TRUE(network.settle());
  const uint64_t common = network.chain(0).tip().height;
  network.node(0).connections().cut_off(true);
  const auto blocks = static_cast<int64_t>(2 * Peers::blocks_answered_max + 10);
  network.call(0, "hardhat_mine", {blocks});
  network.call(1, "hardhat_mine", {blocks / 2 + Peers::blocks_answered_max / 4});
  const uint64_t height = common + static_cast<uint64_t>(blocks);
  EXPECT_EQ(network.chain(0).tip().height, height);
  network.node(0).connections().cut_off(false);
  ASSERT_TRUE(network.settle());
  EXPECT_EQ(network.chain(1).tip().height, height);
}

TEST(MiningNode, GoesOnAfterACrash) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Network network(seed, 2);
    for (uint64_t round = 0; round < 3; ++round) {
      const json::value sent =
          network.call(0, "eth_sendRawTransaction", {"0x" + to_hex(encode_transaction(pay(0, round, bob, ether)))});
      ASSERT_TRUE(sent.as_object().contains("result")) << json::serialize(sent);
      network.simulation.run_for(Duration(network.simulation.random().below(5'000'000'000)));
      network.simulation.machine(0).crash(round % 2 == 0 ? sim::Crash::kill : sim::Crash::power);
      network.start(0);
      // An acknowledged transaction is there, in a block or in the pool.
      ASSERT_TRUE(network.is_everywhere(transaction_hash(pay(0, round, bob, ether)), 0, 2)) << "seed " << seed;
    }
    ASSERT_TRUE(network.settle());
    EXPECT_EQ(balance(network.chain(0), bob), 3 * ether);
  }
}

TEST(MiningNode, AnswersEthereumsClients) {
  Network network(1, 2);
  const auto result = [&](size_t i, const std::string& method, json::array parameters = {}) {
    const json::value answered = network.call(i, method, std::move(parameters));
    const json::value* found = answered.as_object().if_contains("result");
    EXPECT_NE(found, nullptr) << method << json::serialize(answered);
    return found != nullptr ? *found : json::value();
  };
  const auto error = [&](const std::string& method, json::array parameters = {}) {
    const json::value answered = network.call(0, method, std::move(parameters));
    const json::value* found = answered.as_object().if_contains("error");
    return found != nullptr ? std::string(found->at("message").as_string()) : "no error";
  };
  const json::value accounts = result(0, "eth_accounts");
  const json::value filter = result(1, "eth_newBlockFilter");
  const json::value payment =
      result(0, "eth_sendTransaction",
             {json::object{{"from", accounts.at(0)}, {"to", accounts.at(1)}, {"value", "0xde0b6b3a7640000"}}});
  ASSERT_TRUE(network.is_everywhere(from_bytes<Hash>([&] {
                                      Bytes bytes;
                                      EXPECT_TRUE(from_hex(std::string_view(payment.as_string()).substr(2), bytes));
                                      return bytes;
                                    }()),
                                    0, 2));
  const json::value receipt = result(1, "eth_getTransactionReceipt", {payment});
  EXPECT_EQ(receipt.at("status").as_string(), "0x1");
  const json::value block = result(1, "eth_getBlockByHash", {receipt.at("blockHash"), false});
  EXPECT_NE(block.at("difficulty").as_string(), "0x0");
  EXPECT_EQ(result(1, "eth_call", {json::object{{"to", accounts.at(1)}}, "latest"}).as_string(), "0x");
  EXPECT_FALSE(result(1, "eth_getFilterChanges", {filter}).as_array().empty());
  EXPECT_EQ(result(0, "net_peerCount").as_string(), "0x2");

  const std::string goes_back = "a mined chain does not support snapshots, reverts or changes of accounts";
  for (const char* method : {"evm_snapshot", "hardhat_reset"}) EXPECT_TRUE(error(method).starts_with(goes_back));
  EXPECT_TRUE(error("hardhat_setBalance", {accounts.at(0), "0x1"}).starts_with(goes_back));
  const std::string hands_off = "neither time nor accounts of a mined chain can be changed";
  EXPECT_TRUE(error("evm_increaseTime", {60}).starts_with(hands_off));
  EXPECT_TRUE(error("hardhat_impersonateAccount", {accounts.at(0)}).starts_with(hands_off));

  // Without its miner a node takes what others find.
  result(0, "evm_setAutomine", {false});
  result(1, "evm_setAutomine", {false});
  network.simulation.run_for(10s);
  const uint64_t height = network.chain(0).tip().height;
  network.simulation.run_for(60s);
  EXPECT_EQ(network.chain(0).tip().height, height);
  result(1, "evm_mine");
  ASSERT_TRUE(network.settle());
  EXPECT_EQ(network.chain(0).tip().height, height + 1);
}

}  // namespace node_test
}  // namespace asterism::ledgers::mining
