// eth_simulateV1, with the cases of its specification.
#include "services/ledgers/ethereum/test_developer_chain.h"

namespace asterism::ledgers {
namespace simulated_blocks_test {

const json::value ada = hex(to_address(0xada)), bob = hex(to_address(0xb0b));
/// Sends what it gets to 0xb0b, or with data reverts.
constexpr const char* forwarder = "0x36600f575f5f5f5f34610b0b5af1005b5f5ffd";

class SimulatedBlocksTest : public DeveloperChainTest {
 protected:
  json::value simulate(json::array blocks, json::object options = {}) {
    options["blockStateCalls"] = std::move(blocks);
    return call("eth_simulateV1", {options, "latest"});
  }
  int error_of(json::array blocks, json::object options = {}) {
    options["blockStateCalls"] = std::move(blocks);
    const json::value response = respond("eth_simulateV1", {options, "latest"});
    const json::value& code = member(member(response, "error"), "code");
    return code.is_null() ? 0 : code.to_number<int>();
  }
  static json::object with_ether(const json::value& account) {
    return {{std::string(account.as_string()), {{"balance", "0x1000"}}}};
  }
};

TEST_F(SimulatedBlocksTest, LaterBlocksInheritAGasLimit) {
  const json::object costly{{"calls", json::array{{{"from", ada}, {"data", "0x6104005ff3"}}}}};  // 1 KiB of code
  const json::object limiting{{"blockOverrides", json::object{{"gasLimit", 100'000}}}};
  EXPECT_EQ(simulate({json::object{}, costly}).at(1).at("calls").at(0).at("status"), "0x1");
  EXPECT_EQ(simulate({limiting, costly}).at(1).at("calls").at(0).at("status"), "0x0");
}

TEST_F(SimulatedBlocksTest, EachBlockSeesTheOnesBefore) {
  const json::value blocks = simulate(
      {{{"stateOverrides", with_ether(ada)}, {"calls", json::array{{{"from", ada}, {"to", bob}, {"value", "0x3e8"}}}}},
       {{"blockOverrides", {{"number", "0x4"}, {"time", begin_s + 100}, {"baseFeePerGas", "0x0"}}},
        {"calls", json::array{{{"from", bob}, {"to", ada}, {"value", "0x3e8"}},
                              {{"from", bob}, {"data", "0x435f5260205ff3"}}}}}});  // returns the number
  ASSERT_EQ(blocks.as_array().size(), 4);                                          // two are empty
  EXPECT_EQ(blocks.at(0).at("number"), "0x1");
  EXPECT_EQ(blocks.at(0).at("baseFeePerGas"), "0x0");
  EXPECT_EQ(blocks.at(0).at("calls").at(0).at("status"), "0x1");
  EXPECT_EQ(blocks.at(0).at("calls").at(0).at("gasUsed"), "0x5208");
  EXPECT_EQ(blocks.at(0).at("parentHash"), call("eth_getBlockByNumber", {"latest", false}).at("hash"));
  EXPECT_TRUE(blocks.at(2).at("calls").as_array().empty());
  EXPECT_EQ(blocks.at(3).at("parentHash"), blocks.at(2).at("hash"));
  EXPECT_EQ(number(blocks.at(3).at("timestamp")), begin_s + 100);
  EXPECT_EQ(number(blocks.at(3).at("calls").at(1).at("returnData")), 4);
  EXPECT_EQ(head(), 0);
  EXPECT_EQ(balance(to_address(0xb0b)), 0);
}

TEST_F(SimulatedBlocksTest, TransfersShowAmongTheLogs) {
  json::object accounts = with_ether(ada);
  const json::value contract = hex(to_address(0xcc));
  accounts[text(contract)] = {{"code", forwarder}};
  const json::array blocks{
      {{"stateOverrides", accounts},
       {"calls", json::array{{{"from", ada}, {"to", contract}, {"value", "0x3e8"}},
                             {{"from", ada}, {"to", contract}, {"value", "0x3e8"}, {"data", "0x01"}}}}}};
  const json::value calls = simulate(blocks, {{"traceTransfers", true}}).at(0).at("calls");
  const json::value& logs = calls.at(0).at("logs");
  ASSERT_EQ(logs.as_array().size(), 2);
  EXPECT_EQ(logs.at(0).at("address"), "0xeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee");
  EXPECT_EQ(logs.at(0).at("topics").at(0), "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef");
  EXPECT_EQ(number(logs.at(1).at("topics").at(1)), 0xcc);
  EXPECT_EQ(number(logs.at(1).at("topics").at(2)), 0xb0b);
  EXPECT_EQ(number(logs.at(1).at("data")), 0x3e8);
  EXPECT_EQ(logs.at(1).at("logIndex"), "0x1");
  EXPECT_EQ(calls.at(1).at("status"), "0x0");
  EXPECT_EQ(calls.at(1).at("error").at("code"), 3);
  EXPECT_TRUE(calls.at(1).at("logs").as_array().empty());
  EXPECT_TRUE(simulate(blocks).at(0).at("calls").at(0).at("logs").as_array().empty());
}

TEST_F(SimulatedBlocksTest, ValidationHoldsCallsToTheRulesOfTransactions) {
  const json::object paid{{"from", hex(account(0))}, {"to", bob}, {"maxFeePerGas", "0x77359400"}};
  json::object late = paid;
  late["nonce"] = "0x5";
  const json::object validation{{"validation", true}};
  const json::value found =
      simulate({{{"calls", json::array{paid, paid}}}}, {{"validation", true}, {"returnFullTransactions", true}}).at(0);
  EXPECT_NE(found.at("baseFeePerGas"), "0x0");
  EXPECT_EQ(found.at("transactions").at(1).at("nonce"), "0x1");
  EXPECT_EQ(found.at("transactions").at(1).at("from"), hex(account(0)));
  EXPECT_EQ(error_of({{{"calls", json::array{late}}}}, validation), -38011);
  EXPECT_EQ(error_of({{{"calls", json::array{late}}}}), 0);
  EXPECT_EQ(error_of({{{"calls", json::array{{{"from", hex(account(0))}, {"to", bob}}}}}}, validation), -38012);
}

TEST_F(SimulatedBlocksTest, RefusesWithTheSpecificationsCodes) {
  const auto with = [](json::object overrides) { return json::object{{"blockOverrides", std::move(overrides)}}; };
  const auto calls = [](json::object one) { return json::array{{{"calls", json::array{std::move(one)}}}}; };
  EXPECT_EQ(error_of(calls({{"from", ada}, {"to", bob}, {"value", "0x3e8"}})), -38014);
  EXPECT_EQ(error_of(calls({{"from", ada}, {"to", bob}, {"gas", "0x0"}})), -38013);
  EXPECT_EQ(error_of({with({{"number", "0x5"}}), with({{"number", "0x5"}})}), -38020);
  EXPECT_EQ(error_of({with({{"time", begin_s + 9}}), with({{"time", begin_s + 9}})}), -38021);
  EXPECT_EQ(error_of({with({{"number", "0x100"}})}), 0);
  EXPECT_EQ(error_of({with({{"number", "0x101"}})}), -38026);
  EXPECT_EQ(error_of({with({{"number", "0xffffffffffffffff"}})}), -38026);
  EXPECT_EQ(error_of({}), RpcError::invalid_parameters);
  // An endless loop takes the gas of all.
  const json::object endless{{"from", ada}, {"data", "0x5b5f56"}};
  EXPECT_EQ(error_of({{{"calls", json::array{endless}}}, {{"calls", json::array{endless, endless}}}}), -38026);
  EXPECT_EQ(error_of(calls({{"from", ada}, {"to", bob}, {"gas", 30'000'001}})), -38015);
  EXPECT_EQ(error_of({with({{"beaconRoot", "0x1"}})}), RpcError::invalid_parameters);
  EXPECT_EQ(error_of({with({})}, {{"validate", true}}), RpcError::invalid_parameters);
}

TEST_F(SimulatedBlocksTest, HasTheDefaultsOfGeth) {
  const json::object clears{{"from", ada}, {"data", "0x60015f555f5f55"}};  // sets a slot and clears it
  const json::value blocks =
      simulate({{{"calls", json::array{clears}}}, json::object{}}, {{"returnFullTransactions", true}});
  EXPECT_EQ(number(blocks.at(0).at("timestamp")), begin_s + 12);
  EXPECT_EQ(number(blocks.at(1).at("timestamp")), begin_s + 24);
  EXPECT_EQ(number(blocks.at(0).at("transactions").at(0).at("gas")), 50'000'000);
  const json::value& result = blocks.at(0).at("calls").at(0);
  const uint256 most = number(result.at("maxUsedGas"));
  EXPECT_EQ(number(result.at("gasUsed")), most - most / 5);
}

}  // namespace simulated_blocks_test
}  // namespace asterism::ledgers
