// Clients on a simulated network: what they type, and what Bitcoin Core would answer.
#include "ledger/bitcoin/rpc/server.h"

#include <gtest/gtest.h>

#include <random>
#include <sstream>

#include "gateway/http_client.h"
#include "runtime/io.h"
#include "runtime/sim/machine.h"

namespace asterism::bitcoin::rpc {
namespace server_test {

constexpr uint16_t port = 18443;

struct Served final : sim::Process {
  BitcoinNode node;
  Publisher publisher;
  Server server;

  explicit Served(sim::Machine& m)
      : node({.executor = m.executor(),
              .clock = m.clock(),
              .random = m.random(),
              .disk = m.disk(),
              .network = m.network(),
              .log = m.log("bitcoin"),
              .neighbours = [] { return std::vector<Address>(); },
              .background_compaction = false}),
        publisher(node, m.executor(), m.network(), m.log("zmq")),
        server(node, publisher, m.executor(), m.network(), m.disk(), m.random(), m.log("rpc")) {
    EXPECT_TRUE(server.listen(m.address(port)));
  }
};

class RpcTest : public testing::Test {
 protected:
  RpcTest() {
    machine.set_process([](sim::Machine& m) { return std::make_unique<Served>(m); });
    machine.start();
  }
  HttpResponse post(std::string body, std::string target = "/", HttpHeaders headers = {}) {
    std::optional<HttpResponse> response;
    HttpCall call{.to = machine.address(port), .method = HttpMethod::post, .target = std::move(target)};
    call.headers = std::move(headers);
    call.body = std::move(body);
    machine.spawn([](Network& network, HttpCall asked, std::optional<HttpResponse>& out) -> Task<void> {
      auto answered = co_await http_call(network, std::move(asked));
      out = answered ? std::move(*answered) : HttpResponse::text(0, answered.error().message);
    }(machine.network(), std::move(call), response));
    EXPECT_TRUE(simulation.run_until([&] { return response.has_value(); }, 60s));
    return std::move(*response);
  }
  /// The result as text, or the error's code and message.
  std::string ask(std::string_view method, std::string_view params = "[]", std::string target = "/") {
    const auto response =
        post(fmt::format(R"({{"id":7,"method":"{}","params":{}}})", method, params), std::move(target));
    const Json json = boost::json::parse(response.body);
    EXPECT_EQ(json.at("id").to_number<int>(), 7);
    const Json& error = json.at("error");
    EXPECT_EQ(response.status == 200, error.is_null()) << response.body;
    if (error.is_null()) return to_text(json.at("result"));
    return fmt::format("{} {}", error.at("code").to_number<int>(), std::string_view(error.at("message").get_string()));
  }
  std::string mine(int count) { return ask("generatetoaddress", fmt::format(R"([{},"{}"])", count, somebody)); }

  static constexpr std::string_view somebody = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
  sim::Simulation simulation{5};
  sim::Machine& machine = simulation.add_machine({});
};

TEST_F(RpcTest, SpeaksAsBitcoinsNodesDo) {
  EXPECT_EQ(ask("getblockcount"), "0");
  EXPECT_EQ(ask("getblockhash", "[0]"), "\"0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206\"");
  EXPECT_EQ(ask("getblockhash", "[1]"), "-8 Block height out of range");
  EXPECT_EQ(ask("getblockhash", R"({"height":0})"), ask("getblockhash", "[0]"));
  EXPECT_EQ(ask("getblockhash"), "-1 getblockhash height");
  EXPECT_TRUE(ask("getblockhash", R"(["x"])").starts_with("-3 "));
  EXPECT_TRUE(ask("getblockhash", R"({"depth":0})").starts_with("-8 "));
  EXPECT_EQ(ask("nothing"), "-32601 Method not found");
  EXPECT_TRUE(post(R"({"method":"getdifficulty"})").body.contains("4.656542373906925e-10"));
  EXPECT_EQ(post("{").status, 500);
  EXPECT_EQ(post(R"({"jsonrpc":"2.0","id":1,"method":"nothing"})").status, 200);
  EXPECT_EQ(post(R"([{"id":1,"method":"getblockcount"},{"id":2,"method":"getblockcount"}])").body,
            R"([{"result":0,"error":null,"id":1},{"result":0,"error":null,"id":2}])"
            "\n");
  EXPECT_EQ(post("{}", "/", {{"Origin", "http://elsewhere.example"}}).status, 403);
}

TEST_F(RpcTest, SaysWhichRulesHold) {
  mine(2);
  const std::string first = ask("getblockhash", "[1]");
  const Json info = boost::json::parse(ask("getdeploymentinfo", "[" + first + "]"));
  EXPECT_EQ(to_text(info.at("hash")), first);
  EXPECT_EQ(info.at("height").to_number<int>(), 1);
  EXPECT_EQ(to_text(info.at("deployments").at("csv")), R"({"type":"buried","active":true,"height":1})");
  for (const char* rule : {"bip34", "bip66", "bip65", "csv", "segwit", "taproot"})
    EXPECT_TRUE(info.at("deployments").at(rule).at("active").get_bool()) << rule;
  EXPECT_EQ(to_text(info.at("deployments").at("taproot").at("bip9").at("timeout")), "9223372036854775807");
  EXPECT_EQ(boost::json::parse(ask("getdeploymentinfo")).at("height").to_number<int>(), 2);
  EXPECT_EQ(ask("getdeploymentinfo", "[\"" + std::string(64, '0') + "\"]"), "-5 Block not found");
}

/// As LND reads it: what is between "/Satoshi:" and the last slash.
TEST_F(RpcTest, HasAVersionOfBitcoinCore) {
  const Json info = boost::json::parse(ask("getnetworkinfo"));
  EXPECT_TRUE(info.at("subversion").get_string().starts_with("/Satoshi:27.0.0/"));
  EXPECT_EQ(info.at("version").to_number<int>(), 270'000);
}

TEST_F(RpcTest, ATutorialWorks) {
  EXPECT_TRUE(ask("getnewaddress").starts_with("-18 "));
  EXPECT_EQ(ask("createwallet", R"(["demo"])"), R"({"name":"demo"})");
  const std::string mine_to = ask("getnewaddress");
  EXPECT_EQ(boost::json::parse(ask("generatetoaddress", "[101," + mine_to + "]")).get_array().size(), 101);
  EXPECT_EQ(ask("getbalance"), "50.00000000");
  const std::string id = ask("sendtoaddress", fmt::format(R"(["{}",0.29])", somebody));
  ASSERT_EQ(id.size(), 66) << id;
  EXPECT_EQ(ask("getrawmempool"), "[" + id + "]");
  mine(1);
  const Json sent = boost::json::parse(ask("gettransaction", "[" + id + "]"));
  EXPECT_EQ(to_text(sent.at("amount")), "-0.29000000");
  EXPECT_EQ(sent.at("confirmations").to_number<int>(), 1);
  const Json raw = boost::json::parse(ask("getrawtransaction", "[" + id + ",2]"));
  EXPECT_EQ(to_text(raw.at("fee")), to_text(-sent.at("fee").to_number<double>()));
  EXPECT_EQ(boost::json::parse(ask("listtransactions", R"(["*",1000])")).get_array().size(), 102);
  EXPECT_TRUE(ask("getbalance", "[]", "/wallet/other").starts_with("-18 "));
  EXPECT_EQ(ask("sendtoaddress", fmt::format(R"(["{}",1000])", somebody)), "-6 Insufficient funds");
}

TEST_F(RpcTest, RawTransactionsAreMadeSignedAndSent) {
  ask("createwallet", R"(["demo"])");
  ask("generatetoaddress", "[101," + ask("getnewaddress") + "]");
  const Json unspent = boost::json::parse(ask("listunspent")).at(0);
  const std::string made =
      ask("createrawtransaction", fmt::format(R"([[{{"txid":{},"vout":0}}],[{{"{}":49.9999}},{{"data":"00ff"}}]])",
                                              to_text(unspent.at("txid")), somebody));
  EXPECT_TRUE(ask("sendrawtransaction", "[" + made + "]").starts_with("-26 mandatory-script-verify-flag-failed"));
  const Json whole = boost::json::parse(ask("signrawtransactionwithwallet", "[" + made + "]"));
  EXPECT_TRUE(whole.at("complete").get_bool());
  const std::string hex = to_text(whole.at("hex"));
  EXPECT_TRUE(boost::json::parse(ask("testmempoolaccept", "[[" + hex + "]]")).at(0).at("allowed").get_bool());
  const std::string id = ask("sendrawtransaction", "[" + hex + "]");
  EXPECT_EQ(id.size(), 66) << id;
  EXPECT_EQ(boost::json::parse(ask("getmempoolentry", "[" + id + "]")).at("ancestorcount").to_number<int>(), 1);
  mine(1);
  EXPECT_TRUE(ask("sendrawtransaction", "[" + hex + "]").starts_with("-27 "));
  const std::string found = ask("scantxoutset", fmt::format(R"x(["start",["addr({})"]])x", somebody));
  EXPECT_EQ(to_text(boost::json::parse(found).at("total_amount")), "100.00000000");
}

TEST_F(RpcTest, WhatWasAnsweredSurvivesALossOfPower) {
  ask("createwallet", R"(["demo"])");
  const std::string address = ask("getnewaddress");
  ask("generatetoaddress", "[101," + address + "]");
  const std::string id = ask("sendtoaddress", fmt::format(R"(["{}",1])", somebody));
  const std::string balance = ask("getbalance"), tip = ask("getbestblockhash");
  machine.crash(sim::Crash::power);
  machine.start();
  EXPECT_EQ(ask("getbestblockhash"), tip);
  EXPECT_EQ(ask("getrawmempool"), "[" + id + "]");
  EXPECT_EQ(ask("getbalance"), balance);
  EXPECT_NE(ask("getnewaddress"), address);
}

TEST_F(RpcTest, BlocksAreSubmittedAndForksShown) {
  mine(2);
  const std::string tip = ask("getbestblockhash");
  const std::string hex = ask("getblock", "[" + tip + ",0]");
  EXPECT_EQ(ask("submitblock", "[" + hex + "]"), "\"duplicate\"");
  EXPECT_EQ(ask("invalidateblock", "[" + tip + "]"), "null");
  const Json made = boost::json::parse(ask("generateblock", fmt::format(R"(["{}",[],false])", somebody)));
  EXPECT_EQ(ask("submitblock", "[" + to_text(made.at("hex")) + "]"), "null");
  EXPECT_EQ(ask("getbestblockhash"), to_text(made.at("hash")));
  EXPECT_EQ(boost::json::parse(ask("getchaintips")).get_array().size(), 2);
  EXPECT_EQ(ask("reconsiderblock", "[" + tip + "]"), "null");
  EXPECT_EQ(ask("getbestblockhash"), tip);
  EXPECT_EQ(boost::json::parse(ask("getblocktemplate", R"([{"rules":["segwit"]}])")).at("height").to_number<int>(), 3);
  for (const int verbosity : {1, 2, 3}) {
    const Json block = boost::json::parse(ask("getblock", fmt::format("[{},{}]", tip, verbosity)));
    EXPECT_EQ(block.at("nTx").to_number<int>(), 1);
  }
}

TEST_F(RpcTest, ErrorsAreCutBetweenCharacters) {
  for (const std::string before : {"", "x", "xx"}) {
    std::string text = before;
    for (int i = 0; i < 100; ++i) text += "\u20ac";
    for (const char* method : {"getblock", "getblockcount", "validateaddress", "getaddressinfo", "disconnectnode"})
      EXPECT_FALSE(ask(method, R"([")" + text + R"("])").empty()) << method;  // which parses the response
    EXPECT_TRUE(ask("getblockhash", R"([")" + text + R"("])").ends_with("\u20ac..."));
  }
}

TEST_F(RpcTest, PeersMayCallThemselvesAnything) {
  ask("getblockcount");
  const Address address = machine.address(18444);
  ASSERT_TRUE(static_cast<Served&>(*machine.process()).node.listen(address));
  std::unique_ptr<Stream> peer;
  machine.spawn([](Network& network, Address to, std::unique_ptr<Stream>& out) -> Task<void> {
    out = (co_await connect(network, to)).value();
    EXPECT_TRUE(co_await write(*out, encode_message(Version{.agent = "/\xff/"})));
  }(machine.network(), address, peer));
  simulation.run_for(1s);
  EXPECT_EQ(boost::json::parse(ask("getpeerinfo")).at(0).at("subver"), "/\ufffd/");
  peer.reset();
}

TEST_F(RpcTest, TextsThatAreNoUtf8AreMalformed) {
  for (const char* bytes : {"\xff", "\xe2\x82", "\xc0\xaf", "\xed\xa0\x80", "\\ud800"}) {
    for (const char* place : {R"({"method":"getblock%"})", R"({"method":"getblock","params":["%"]})"}) {
      std::string request = place;
      request.replace(request.find('%'), 1, bytes);
      EXPECT_EQ(post(request).body, R"({"result":null,"error":{"code":-32700,"message":"Parse error"},"id":null})"
                                    "\n");
    }
  }
}

TEST_F(RpcTest, NoParametersEndTheNode) {
  ask("createwallet", R"(["demo"])");
  const std::string address = ask("getnewaddress");
  ask("generatetoaddress", "[101," + address + "]");
  const std::string tip = ask("getbestblockhash");
  const std::string payment = ask("sendtoaddress", "[" + address + ",1]");
  const std::string raw = ask("getrawtransaction", "[" + payment + "]");
  std::string text;
  for (int i = 0; i < 100; ++i) text += "\u20ac";
  const std::string pool[] = {"null",
                              "true",
                              "0",
                              "1",
                              "-1",
                              "1.5",
                              "1e300",
                              R"("")",
                              R"("add")",
                              R"("start")",
                              R"("127.0.0.1:1")",
                              R"("other")",
                              "\"" + text + "\"",
                              address,
                              tip,
                              payment,
                              raw,
                              "[]",
                              "[" + payment + "]",
                              "[" + raw + "]",
                              "{}",
                              "{" + address + ":1}",
                              "{" + address + ":-1e300}",
                              R"([{"txid":)" + payment + R"(,"vout":0,"scriptPubKey":"00"}])",
                              R"x([{"desc":"raw(00)"}])x",
                              "[[[[[[[[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]]]]]]]]"};
  std::vector<std::pair<std::string, size_t>> methods;  // with how many parameters they take
  std::istringstream lines(boost::json::parse(ask("help")).get_string().c_str());
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("waitfor")) continue;
    const auto spaces = static_cast<size_t>(std::ranges::count(line, ' '));
    methods.emplace_back(line.substr(0, line.find(' ')),
                         spaces - 2 * static_cast<size_t>(std::ranges::count(line, '(')));
  }
  EXPECT_GT(methods.size(), 60u);
  std::mt19937 random(7);
  for (int round = 0; round < 30; ++round) {
    for (const auto& [method, count] : methods) {
      std::string params;
      for (size_t left = count == 0 ? 0 : 1 + random() % count; left > 0; --left)
        params += (params.empty() ? "" : ",") + pool[random() % std::size(pool)];
      ASSERT_FALSE(ask(method, "[" + params + "]").empty()) << method << params;
    }
  }
}

TEST_F(RpcTest, NamesWhereNotificationsAre) {
  EXPECT_EQ(ask("getzmqnotifications"), "[]");
  ASSERT_TRUE(static_cast<Served&>(*machine.process()).publisher.listen(machine.address(28332)));
  const std::string answer = ask("getzmqnotifications");
  EXPECT_NE(answer.find(fmt::format(R"({{"type":"pubrawblock","address":"tcp://{}","hwm":10000}})",
                                    machine.address(28332).to_string())),
            std::string::npos)
      << answer;
}

}  // namespace server_test
}  // namespace asterism::bitcoin::rpc
