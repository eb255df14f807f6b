// A chain that begins from another one: three machines that fork the chain of a fourth.
#include <random>

#include "engine/runtime/io.h"
#include "front/http/websocket.h"
#include "services/ledgers/ethereum/test_ledger_cluster.h"

namespace asterism::ledgers {
namespace forked_chain_test {

/// Creates a contract that stores its second argument in the slot of its first. With one argument it walks: a slot's
/// value is the next slot, and an account whose balance and code count.
constexpr const char* walker =
    "0x60368060095f395ff3"
    "36604014602e57"                              // two arguments: store
    "5f5f356005"                                  // sum, place, steps
    "5b90548031813b01810183601f0201925090600190"  // sum = 31 * sum + next + its balance + the size of its code
    "0380600c5750505f5260205ff3"                  // until there are no steps left
    "5b6020355f355500";

std::string word(const json::value& address) {
  const std::string digits(address.as_string().subview(2));
  return std::string(64 - digits.size(), '0') + digits;
}

json::value padded(const json::value& number) { return json::value("0x" + word(number)); }

class ForkedChainTest : public LedgerClusterTest {
 protected:
  static constexpr size_t source = 0, fork = 1;

  ForkedChainTest() {
    add_cluster(1);
    contract_ = ask(source, "eth_getTransactionReceipt", {send(source, {{"data", walker}})}).at("contractAddress");
    places_ = {contract_};
    for (char last = '1'; last < '6'; ++last) places_.push_back(json::value("0x" + std::string(39, '7') + last));
    change_at_random({source}, 20);
    add_cluster(3, url(source));
  }

  json::value send(size_t machine, json::object transaction) {
    transaction["from"] = accounts_.at(0);
    return ask(machine, "eth_sendTransaction", {transaction});
  }
  /// The same transactions on each of these.
  void change_at_random(const std::vector<size_t>& machines, size_t times) {
    for (; times > 0; --times) {
      const json::value key = pick(), value = pick();
      const bool pays = random_() % 3 == 0;
      for (const size_t machine : machines) {
        if (pays) {
          send(machine, {{"to", key}, {"value", quantity(times)}, {"gas", "0x5208"}});
        } else {
          send(machine, {{"to", contract_}, {"data", "0x" + word(key) + (times % 4 == 0 ? word("0x0") : word(value))}});
        }
      }
    }
  }
  json::value pick() { return places_.at(1 + random_() % (places_.size() - 1)); }
  json::value walk(size_t machine, const json::value& from, const json::value& block = "latest") {
    return ask(machine, "eth_call", {json::object{{"to", contract_}, {"data", padded(from)}}, block});
  }
  json::value head(size_t machine) { return ask(machine, "eth_blockNumber"); }
  /// Adds a cluster that forks what `answer` says, and that the first machine serves.
  void fork_mock(HttpHandler answer) {
    constexpr uint16_t port = 80;
    HttpRouter router;
    router.add(HttpMethod::post, "/", std::move(answer));
    sim::Machine& mock = simulation_.machine(source);
    mock.spawn([](sim::Machine& m, HttpRouter routes, std::unique_ptr<HttpServer>& out) -> Task<void> {
      auto listener = m.network().listen(m.address(port));
      EXPECT_TRUE(listener);
      out = std::make_unique<HttpServer>(m.executor(), std::move(*listener), std::move(routes), m.log("mock"));
      co_return;
    }(mock, std::move(router), mock_));
    add_cluster(1, "http://" + mock.host() + "/");
  }

  std::mt19937_64 random_{5};
  json::value contract_;
  json::array places_;
  std::unique_ptr<HttpServer> mock_;
};

TEST_F(ForkedChainTest, ContractsAnswerAsOnTheOtherChain) {
  for (const json::value& place : places_) {
    EXPECT_EQ(walk(fork, place), walk(source, place));
    EXPECT_EQ(ask(fork + 1, "eth_getBalance", {place, "latest"}), ask(source, "eth_getBalance", {place, "latest"}));
  }
  EXPECT_NE(walk(fork, places_.at(1)), padded("0x0"));
  change_at_random({source, fork + 2}, 20);
  for (const json::value& place : places_) EXPECT_EQ(walk(fork, place), walk(source, place));
  const json::value before = walk(source, places_.at(2));
  change_at_random({fork}, 10);
  EXPECT_EQ(walk(source, places_.at(2)), before);
}

TEST_F(ForkedChainTest, BlocksGoOnFromTheFork) {
  const json::value at = head(source);
  ASSERT_EQ(head(fork), at);
  const json::value latest = ask(source, "eth_getBlockByNumber", {"latest", true});
  EXPECT_EQ(ask(fork, "eth_getBlockByNumber", {"latest", true}), latest);
  const json::value metadata = ask(fork, "hardhat_metadata");
  EXPECT_EQ(metadata.at("latestBlockHash"), latest.at("hash"));
  EXPECT_EQ(metadata.at("forkedNetwork"), (json::object{{"chainId", 31337},
                                                        {"forkBlockNumber", metadata.at("latestBlockNumber")},
                                                        {"forkBlockHash", latest.at("hash")}}));
  change_at_random({source}, 3);
  EXPECT_EQ(ask(fork, "eth_getBlockByNumber", {"latest", true}), latest);
  const json::value theirs = ask(source, "eth_getBlockByNumber", {"latest", false});
  EXPECT_TRUE(ask(fork, "eth_getBlockByHash", {theirs.at("hash"), false}).is_null()) << "it came after the fork";
  EXPECT_TRUE(ask(fork, "eth_getTransactionReceipt", {theirs.at("transactions").at(0)}).is_null());

  const json::value paid = send(fork, {{"to", places_.at(1)}, {"value", 1}});
  const json::value next = ask(fork, "eth_getTransactionReceipt", {paid});
  EXPECT_EQ(next.at("blockNumber"), quantity(parse_uint256(std::string_view(at.as_string())).value() + 1));
  EXPECT_EQ(ask(fork, "eth_getBlockByNumber", {"latest", false}).at("parentHash"), latest.at("hash"));

  // The other chain answers for blocks before the fork.
  const json::value earlier = latest.at("transactions").at(0).at("hash");
  EXPECT_EQ(ask(fork, "eth_getTransactionByHash", {earlier}), ask(source, "eth_getTransactionByHash", {earlier}));
  EXPECT_EQ(ask(fork, "eth_getTransactionReceipt", {earlier}), ask(source, "eth_getTransactionReceipt", {earlier}));
  EXPECT_EQ(ask(fork, "eth_getBlockByNumber", {"0x1", false}), ask(source, "eth_getBlockByNumber", {"0x1", false}));
  EXPECT_EQ(walk(fork, places_.at(1), "0x5"), walk(source, places_.at(1), "0x5"));
  EXPECT_TRUE(ask(fork, "eth_getBlockByNumber", {"0xffff", false}).is_null());
  // Contracts see it, too: this one returns the hash of a block.
  const json::object asker{{"to", places_.at(1)}, {"data", padded("0x2")}};
  EXPECT_EQ(
      ask(fork, "eth_call",
          {asker, "latest", json::object{{places_.at(1).as_string(), json::object{{"code", "0x5f35405f5260205ff3"}}}}}),
      ask(source, "eth_getBlockByNumber", {"0x2", false}).at("hash"));
}

TEST_F(ForkedChainTest, LogsOfBothAreOneList) {
  // Logs its argument.
  const char* const logger = "0x60098060095f395ff35f355f5260205fa000";
  const json::value made =
      ask(source, "eth_getTransactionReceipt", {send(source, {{"data", logger}})}).at("contractAddress");
  send(source, {{"to", made}, {"data", padded("0x1")}});
  ask(fork, "hardhat_reset", {json::object{{"forking", json::object{}}}});
  send(source, {{"to", made}, {"data", padded("0x2")}});
  send(fork, {{"to", made}, {"data", padded("0x3")}});
  const json::value logs =
      ask(fork, "eth_getLogs", {json::object{{"address", made}, {"fromBlock", "earliest"}, {"toBlock", "latest"}}});
  ASSERT_EQ(logs.as_array().size(), 2u);
  EXPECT_EQ(logs.at(0).at("data"), padded("0x1"));
  EXPECT_EQ(logs.at(1).at("data"), padded("0x3"));
}

TEST_F(ForkedChainTest, WhatIsKnownNeedsTheOtherChainNoMore) {
  const json::value before = walk(fork, places_.at(1));
  send(fork, {{"to", contract_}, {"data", "0x" + word(places_.at(2)) + word(places_.at(3))}});
  for (size_t i = 0; i < machines_; ++i) simulation_.machine(i).crash(sim::Crash::power);
  start(fork);
  EXPECT_EQ(walk(fork, places_.at(1)).as_string().size(), before.as_string().size());
  EXPECT_EQ(ask(fork, "eth_getStorageAt", {contract_, padded(places_.at(2)), "latest"}), padded(places_.at(3)));
  const std::string silent = refusal(fork, "eth_getBalance", {"0x" + std::string(40, '3'), "latest"});
  EXPECT_NE(silent.find(simulation_.machine(source).host()), std::string::npos) << silent;
}

/// Whatever the other chain says, the node goes on and says what is wrong.
TEST_F(ForkedChainTest, NonsenseOfTheOtherChainIsAnError) {
  std::string body;
  int status = 200;
  fork_mock([&](HttpRequest) -> Task<HttpResponse> { co_return HttpResponse::json(status, body); });
  const size_t other = machines_ - 1;
  for (const char* answer : {"", "[]", "7", "{}", R"({"error":null})", R"({"result":null})", R"({"result":[1]})",
                             R"({"result":{"hash":"0x12","number":-1}})", R"({"error":{"code":1}})",
                             R"({"error":{"message":"out of credit"}})"}) {
    body = answer;
    EXPECT_NE(refusal(other, "eth_blockNumber").find(simulation_.machine(source).host()), std::string::npos) << answer;
  }
  EXPECT_NE(refusal(other, "eth_getBalance", {accounts_.at(0)}).find("out of credit"), std::string::npos);
  status = 401;
  EXPECT_NE(refusal(other, "evm_mine").find("HTTP status 401, out of credit"), std::string::npos);
  status = 429;
  EXPECT_NE(refusal(other, "evm_mine").find("HTTP status 429"), std::string::npos);
}

/// As before, where a subscriber hears of the block at the fork.
TEST_F(ForkedChainTest, NonsenseOfTheOtherChainIsNoNews) {
  const std::string hash = "0x" + std::string(64, '1');
  const json::object block{{"hash", hash},     {"parentHash", hash},       {"number", "0x5"}, {"gasLimit", "0x1c9c380"},
                           {"gasUsed", "0x0"}, {"timestamp", "0x6b49d200"}};
  fork_mock([&](HttpRequest request) -> Task<HttpResponse> {
    const json::value asked = json::parse(request.body);
    const json::value result = asked.at("method") != "eth_getBlockByNumber" ? json::value("0x")
                               : asked.at("params").at(0) == "latest"       ? json::value(block)
                                                                            : json::array{1};
    co_return HttpResponse::json(200, json::serialize(json::object{{"result", result}}));
  });
  const size_t other = machines_ - 1;
  EXPECT_EQ(head(other), "0x5");

  Bytes request =
      "GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";
  for (const char* topic : {"logs", "newHeads"})
    request += encode_websocket(WebSocketKind::text,
                                fmt::format(R"({{"id":1,"method":"eth_subscribe","params":["{}"]}})", topic), 1);
  std::unique_ptr<Stream> subscriber;
  sim::Machine& client = simulation_.machine(source);
  client.spawn([](Network& network, asterism::Address to, Bytes bytes, std::unique_ptr<Stream>& out) -> Task<void> {
    out = (co_await connect(network, to)).value();
    EXPECT_TRUE(co_await write(*out, std::move(bytes)));
  }(client.network(), simulation_.machine(other).address(LedgerProcess::client_port), std::move(request), subscriber));
  simulation_.run_for(1s);
  ask(other, "hardhat_reset", {json::object{{"forking", json::object{}}}});
  simulation_.run_for(5s);
  EXPECT_EQ(head(other), "0x5");
  subscriber.reset();
}

TEST_F(ForkedChainTest, BeginsAnewWhereItIsToldBut) {
  EXPECT_EQ(ask(fork, "eth_getBalance", {accounts_.at(0), "latest"}), "0x21e19e0c9bab2400000");
  const auto forking = [](json::object options) { return json::array{json::object{{"forking", std::move(options)}}}; };
  ask(fork, "hardhat_reset", forking({{"blockNumber", 3}}));
  EXPECT_EQ(head(fork), "0x3");
  EXPECT_EQ(walk(fork, places_.at(1)), walk(source, places_.at(1), "0x3"));
  ask(fork, "anvil_reset", forking({{"jsonRpcUrl", url(source) + "/"}, {"blockNumber", "0x4"}}));
  EXPECT_EQ(head(fork), "0x4");
  EXPECT_NE(refusal(fork, "hardhat_reset", forking({{"jsonRpcUrl", url(fork)}})).find("--fork-url"), std::string::npos);
  EXPECT_NE(refusal(fork, "hardhat_reset", forking({{"blockNumber", 100'000}})).find("has no block"),
            std::string::npos);
  EXPECT_EQ(head(fork), "0x4");
  EXPECT_NE(refusal(source, "hardhat_reset", forking({{"blockNumber", 1}})).find("--fork-url"), std::string::npos);
  ask(fork, "hardhat_reset");
  EXPECT_EQ(head(fork), "0x0");
  EXPECT_EQ(ask(fork, "eth_getCode", {contract_, "latest"}), "0x");
}

}  // namespace forked_chain_test
}  // namespace asterism::ledgers
