// Whatever clients write, they get JSON-RPC back and the node goes on.
#include "services/ledgers/ethereum/served_chain.h"

#include <random>

#include "services/ledgers/ethereum/test_ledger_cluster.h"

namespace asterism::ledgers {
namespace served_chain_test {

/// Beside those of query.h.
constexpr const char* other_methods[] = {"asterism_news",
                                         "eth_getFilterChanges",
                                         "eth_newFilter",
                                         "eth_newBlockFilter",
                                         "eth_newPendingTransactionFilter",
                                         "eth_uninstallFilter",
                                         "eth_sendTransaction",
                                         "eth_sendRawTransaction",
                                         "eth_sign",
                                         "eth_signTransaction",
                                         "anvil_addBalance",
                                         "eth_signTypedData_v4",
                                         "personal_sign",
                                         "web3_sha3",
                                         "evm_mine",
                                         "hardhat_mine",
                                         "evm_snapshot",
                                         "evm_revert",
                                         "hardhat_reset",
                                         "evm_increaseTime",
                                         "evm_setTime",
                                         "evm_setNextBlockTimestamp",
                                         "hardhat_setNextBlockBaseFeePerGas",
                                         "hardhat_setPrevRandao",
                                         "hardhat_setCoinbase",
                                         "evm_setBlockGasLimit",
                                         "evm_setAutomine",
                                         "hardhat_setBalance",
                                         "hardhat_setNonce",
                                         "hardhat_setCode",
                                         "hardhat_setStorageAt",
                                         "hardhat_impersonateAccount",
                                         "hardhat_stopImpersonatingAccount",
                                         "anvil_autoImpersonateAccount",
                                         "hardhat_dropTransaction",
                                         "anvil_loadState"};

std::string repeat(std::string_view text, size_t times) {
  std::string all;
  for (size_t i = 0; i < times; ++i) all += text;
  return all;
}

class ServedChainTest : public LedgerClusterTest {
 protected:
  ServedChainTest() { add_cluster(1); }
};

TEST_F(ServedChainTest, ErrorsAreCutBetweenCharacters) {
  for (const char* before : {"", "x", "xx"}) {
    const std::string id = before + repeat("\u20ac", 100);
    const std::string refused = refusal(0, "eth_getFilterChanges", {id});
    EXPECT_TRUE(refused.starts_with("invalid number in eth_getFilterChanges: \"" + id.substr(0, 90))) << refused;
    EXPECT_TRUE(refused.ends_with("\u20ac...")) << refused;
  }
}

TEST_F(ServedChainTest, TextsThatAreNoUtf8AreMalformed) {
  for (const char* bytes : {"\xff", "\xe2\x82", "\xc0\xaf", "\xed\xa0\x80", "\xf5\x80\x80\x80", "\\ud800"}) {
    const std::string text = repeat("x", 50) + bytes;
    for (const std::string& request :
         {R"({"id":1,"method":")" + text + R"(","params":[]})",
          R"({"id":1,"method":"eth_getFilterChanges","params":[")" + text + R"("]})",
          R"({"id":1,"method":"eth_call","params":[{")" + text + R"(":1}]})", R"({"id":")" + text + R"("})"}) {
      EXPECT_EQ(post(0, request), R"({"jsonrpc":"2.0","id":null,"error":{"code":-32700,"message":"parse error"}})")
          << request;
    }
  }
}

TEST_F(ServedChainTest, WordsOfContractsMayBeAnyBytes) {
  const std::string zeros(62, '0');
  const std::string reverts =
      "0x6064806009"
      "5f395ffd"  // with what follows: Error(string) of one byte that is no UTF-8
      "08c379a0" +
      zeros + "20" + zeros + "01" + "ff" + zeros;
  const json::value answer = respond(0, "eth_call", {json::object{{"data", reverts}}, "latest"});
  EXPECT_EQ(answer.at("error").at("message"), "execution reverted: \ufffd");
}

TEST_F(ServedChainTest, ACallNeverSeesTheLimitOfItsFirstAttempt) {
  const auto word_of = [&](const std::string& code) {
    const json::value answer = respond(0, "eth_call", {json::object{{"data", code + "5f5260205ff3"}}, "latest"});
    return std::stoull(std::string(answer.at("result").as_string()).substr(50), nullptr, 16);
  };
  EXPECT_EQ(word_of("0x6007"), 7U);
  EXPECT_GT(word_of("0x5a"), 10'000'000U);                     // GAS
  EXPECT_EQ(word_of("0x61ffff5b6001900380600357600701"), 7U);  // counts down from 65,535
  // Whether BLAKE2 with 200,000 rounds has succeeded in a call that got all gas.
  EXPECT_EQ(word_of("0x62030d4060e01b5f525f5f60d55f60095afa"), 1U);
}

TEST_F(ServedChainTest, NoParametersEndTheNode) {
  json::value nested = "0x1";
  for (int i = 0; i < 25; ++i) nested = json::array{nested};
  const json::value code = "0x60148060095f395ff3366007575f5ffd5b5f35805f555f5260205fa000";
  const json::object pays{{"from", accounts_.at(0)}, {"to", accounts_.at(1)}, {"value", "0x1"}};
  const json::object creates{{"from", accounts_.at(0)}, {"data", code}};
  const json::array pool{
      nullptr,
      true,
      0,
      1,
      -1,
      1.5,
      1e300,
      "",
      "0x",
      "0x1",
      "latest",
      "pending",
      "earliest",
      "0xffffffffffffffff",
      "0x" + repeat("f", 64),
      "0x" + repeat("0", 64),
      repeat("\u20ac", 100),
      accounts_.at(0),
      accounts_.at(1),
      code,
      nested,
      json::array{},
      json::array{accounts_.at(0), "0x1"},
      json::object{},
      pays,
      creates,
      json::object{{"from", accounts_.at(0)}, {"gas", "0xffffffffffffffff"}, {"maxFeePerGas", "0x" + repeat("f", 64)}},
      json::object{{"fromBlock", "earliest"}, {"address", json::array{}}, {"topics", json::array{nullptr, nested}}},
      json::object{{"tracer", "callTracer"}, {"tracerConfig", json::object{{"withLog", true}}}},
      json::object{{"blockStateCalls", json::array{json::object{{"calls", json::array{pays, creates}}}, nested}}},
      json::object{{accounts_.at(0).as_string(), json::object{{"balance", "0x0"}, {"code", code}}}},
      json::object{{"types", json::object{{"EIP712Domain", json::array{}}}}, {"primaryType", 1}, {"domain", nested}}};
  std::vector<std::string> methods(std::begin(other_methods), std::end(other_methods));
  for (const auto group : {block_methods(), pool_methods(), state_methods(), trace_methods(), simulation_methods()})
    for (const QueryMethod& method : group) methods.emplace_back(method.name);
  std::mt19937 random(7);
  for (int round = 0; round < 10; ++round) {
    for (const std::string& method : methods) {
      json::array parameters;
      for (size_t left = random() % 4; left > 0; --left) parameters.push_back(pool[random() % pool.size()]);
      const json::value answer = respond(0, method, parameters);
      const json::object& members = answer.as_object();
      ASSERT_NE(members.contains("result"), members.contains("error")) << method << json::serialize(parameters);
    }
  }
}

}  // namespace served_chain_test
}  // namespace asterism::ledgers
