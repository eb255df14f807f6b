// Each parameter is honoured or refused.
#include "services/ledgers/ethereum/test_developer_chain.h"
#include "services/ledgers/evm/rlp.h"

namespace asterism::ledgers {
namespace rpc_call_test {

class ParametersTest : public DeveloperChainTest {
 protected:
  json::value code(const std::string& method, json::array parameters) {
    return member(member(respond(method, std::move(parameters)), "error"), "code");
  }
  static json::object payment(const json::object& more = {}) {
    json::object fields{{"from", hex(account(0))}, {"to", hex(account(1))}, {"value", 1}};
    for (const auto& [name, value] : more) fields[name] = value;
    return fields;
  }
  json::value sent(json::object transaction) {
    return call("eth_getTransactionByHash", {send(std::move(transaction))});
  }
  json::value deploy() { return receipt(send({{"from", hex(account(0))}, {"data", storer}})).at("contractAddress"); }
  /// Account 1 delegates to the contract.
  static json::array authorization(const Address& contract) {
    Bytes fields, message = "\5";
    rlp::write_number(fields, development_chain_id);
    rlp::write_bytes(fields, contract.view());
    rlp::write_number(fields, 0);
    rlp::write_list(message, fields);
    const Signature signature = sign(keccak256(message), development_accounts()[1].key).value();
    return {json::object{{"chainId", development_chain_id},
                         {"address", hex(contract)},
                         {"nonce", "0x0"},
                         {"yParity", signature.odd_y ? "0x1" : "0x0"},
                         {"r", quantity(signature.r)},
                         {"s", quantity(signature.s)}}};
  }
};

TEST_F(ParametersTest, AuthorizationsDelegate) {
  const Address answers = to_address(0x2a2a);
  call("hardhat_setCode", {hex(answers), "0x602a5f5260205ff3"});
  json::object delegating = payment({{"authorizationList", authorization(answers)}});
  EXPECT_EQ(number(call("eth_call", {delegating})), 42);
  delegating["gas"] = call("eth_estimateGas", {delegating});
  EXPECT_GT(number(delegating["gas"]), 21'000 + 25'000);
  const json::value mined = sent(delegating);
  EXPECT_EQ(mined.at("type"), "0x4");
  EXPECT_EQ(receipt(mined.at("hash")).at("status"), "0x1");
  EXPECT_EQ(text(call("eth_getCode", {hex(account(1))})), "0xef0100" + to_hex(answers.view()));
  EXPECT_EQ(number(call("eth_call", {mined, "0x0"})), 42);  // as a client runs it again
}

TEST_F(ParametersTest, BlockOverridesAreSeen) {
  const auto seen = [&](const std::string& instructions, const json::object& block) {
    const json::object asks{{"data", "0x" + instructions + "5f5260205ff3"}};
    const json::value traced = call("debug_traceCall", {asks, "latest", json::object{{"blockOverrides", block}}});
    EXPECT_EQ(traced.at("returnValue"), call("eth_call", {asks, "latest", nullptr, block}));
    return number(traced.at("returnValue"));
  };
  EXPECT_EQ(seen("43", {{"number", "0x77"}}), 0x77);
  EXPECT_EQ(seen("42", {{"time", "0x78"}}), 0x78);
  EXPECT_EQ(seen("45", {{"gasLimit", "0x79"}}), 0x79);
  EXPECT_EQ(seen("4a", {{"blobBaseFee", "0x7a"}}), 0x7a);
  for (const char* name : {"feeRecipient", "coinbase"}) EXPECT_EQ(seen("41", {{name, hex(to_address(5))}}), 5);
  for (const char* name : {"prevRandao", "random"}) EXPECT_EQ(seen("44", {{name, hex(to_hash(6))}}), 6);
  for (const char* name : {"baseFeePerGas", "baseFee"}) EXPECT_EQ(seen("48", {{name, "0x7"}}), 7);
  EXPECT_EQ(seen("600840", {{"number", "0x9"}, {"blockHash", json::object{{"8", hex(to_hash(3))}}}}), 3);
  const json::object after_block_9{{"data", "0x43600910600857fe5b"}};
  EXPECT_NE(refusal("eth_estimateGas", {after_block_9}), "");
  EXPECT_EQ(refusal("eth_estimateGas", {after_block_9, "latest", nullptr, json::object{{"number", "0xa"}}}), "");
}

TEST_F(ParametersTest, WhatIsNotUnderstoodIsInvalid) {
  const json::value hash = send(payment());
  const json::value block = call("eth_getBlockByNumber", {"latest", false}).at("hash");
  const std::string first = text(hex(account(0))), long_key = "0x" + std::string(66, '0');
  const std::pair<const char*, json::array> calls[] = {
      {"eth_call", {payment({{"gass", 1}})}},
      {"eth_call", {payment({{"data", "0x01"}, {"input", "0x02"}})}},
      {"eth_call", {payment({{"type", "0x3"}})}},
      {"eth_call", {payment({{"blobVersionedHashes", json::array{hash}}})}},
      {"eth_call", {payment(), "latest", "0x1"}},
      {"eth_call", {payment(), "latest", json::object{{first, json::object{{"balanse", "0x1"}}}}}},
      {"eth_call", {payment(), "latest", nullptr, json::object{{"numbr", "0x1"}}}},
      {"eth_sendTransaction", {payment({{"authorizationList", json::array{1}}})}},
      {"eth_getLogs", {json::object{{"blockHash", block}, {"fromBlock", "0x0"}}}},
      {"eth_getLogs", {json::object{{"fromBlock", "0x1"}, {"toBlock", "0x0"}}}},
      {"eth_getLogs", {json::object{{"fromBlock", "0x9"}, {"toBlock", "0x8"}}}},
      {"eth_getLogs", {json::object{{"adress", first}}}},
      {"eth_newFilter", {json::object{{"fromBlock", "0x1"}, {"toBlock", "0x0"}}}},
      {"eth_newPendingTransactionFilter", {true}},
      {"eth_getStorageAt", {first, long_key, "latest"}},
      {"eth_getProof", {first, json::array{long_key}, "latest"}},
      {"hardhat_setStorageAt", {first, long_key, "0x1"}},
      {"eth_feeHistory", {"0x1", "latest", json::array{50, 10}}},
      {"evm_mine", {json::object{{"block", 2}}}},
      {"debug_traceTransaction", {hash, json::object{{"limit", 5}}}},
      {"debug_traceTransaction",
       {hash, json::object{{"tracer", "callTracer"}, {"tracerConfig", json::object{{"withLogs", true}}}}}}};
  for (const auto& [method, parameters] : calls)
    EXPECT_EQ(code(method, parameters), RpcError::invalid_parameters) << method << json::serialize(parameters);
  EXPECT_EQ(call("eth_getLogs", {json::object{{"fromBlock", "0x8"}, {"toBlock", "0x9"}}}), json::array{});
}

TEST_F(ParametersTest, TransactionsThatFitNoBlockAreRefused) {
  EXPECT_EQ(refusal("eth_sendTransaction", {payment({{"chainId", "0x1"}})}),
            "chainId does not match node's (have=1, want=31337)");
  EXPECT_EQ(refusal("eth_call", {payment({{"chainId", "0x1"}})}), "invalid chain id: have 1, want 31337");
  EXPECT_TRUE(refusal("eth_sendTransaction", {payment({{"gas", 30'000'001}})}).starts_with("exceeds block gas limit"));
  EXPECT_TRUE(refusal("eth_sendTransaction", {payment({{"gasPrice", 1}, {"maxFeePerGas", 1}})}).starts_with("both"));
  EXPECT_EQ(head(), 0);
  for (const char* type : {"0x0", "0x1", "0x2"})
    EXPECT_EQ(sent(payment({{"type", type}, {"chainId", "0x7a69"}})).at("type"), type);
}

TEST_F(ParametersTest, MissingGasIsEstimated) {
  const json::value poor = hex(to_address(0x900d));
  call("hardhat_impersonateAccount", {poor});
  EXPECT_TRUE(refusal("eth_sendTransaction", {payment({{"from", poor}})}).starts_with("insufficient funds"));
  call("hardhat_setBalance", {poor, "1000000000000000"});
  EXPECT_EQ(number(sent(payment({{"from", poor}})).at("gas")), 21'000);
  EXPECT_EQ(number(sent(payment()).at("gas")), 21'000);
  call("evm_setAutomine", {false});
  const json::value first = send(payment({{"from", poor}})), second = send(payment({{"from", poor}}));
  call("evm_mine");
  EXPECT_EQ(receipt(first).at("status"), "0x1");
  EXPECT_EQ(receipt(second).at("status"), "0x1");
}

TEST_F(ParametersTest, FiltersEndAtTheirLastBlock) {
  const json::object logs{{"from", hex(account(0))}, {"to", deploy()}, {"data", hex(to_hash(7))}};
  const json::value filter = call("eth_newFilter", {json::object{{"fromBlock", 3}, {"toBlock", "0x4"}}});
  for (int i = 0; i < 4; ++i) send(logs);
  const json::value wanted = call("eth_getLogs", {json::object{{"fromBlock", 3}, {"toBlock", 4}}});
  EXPECT_EQ(wanted.as_array().size(), 2);
  EXPECT_EQ(call("eth_getFilterLogs", {filter}), wanted);
  EXPECT_EQ(call("asterism_filterChanges", {filter}).at("changes"), wanted);
}

TEST_F(ParametersTest, ThePoolIsListed) {
  call("evm_setAutomine", {false});
  const json::value hash = send(payment({{"gas", 21'000}, {"gasPrice", 2'000'000'000}}));
  send(payment({{"nonce", 5}}));
  const std::string sender = text(hex(account(0)));
  const json::value content = call("txpool_content");
  EXPECT_EQ(content.at("pending").at(sender).at("0"), call("eth_getTransactionByHash", {hash}));
  EXPECT_EQ(content.at("queued").at(sender).at("5").at("nonce"), "0x5");
  EXPECT_EQ(call("txpool_contentFrom", {sender}).at("queued"), content.at("queued").at(sender));
  EXPECT_EQ(text(call("txpool_inspect").at("pending").at(sender).at("0")),
            text(hex(account(1))) + ": 1 wei + 21000 gas \u00d7 2000000000 wei");
}

TEST_F(ParametersTest, RawFormsHashToTheirNames) {
  const json::value hash = send(payment());
  const json::value block = call("eth_getBlockByNumber", {"latest", false});
  RpcCall reader("", {});
  const json::value raw = call("eth_getRawTransactionByHash", {hash});
  EXPECT_EQ(hex(keccak256(reader.data(raw))), hash);
  EXPECT_EQ(call("debug_getRawTransaction", {hash}), raw);
  EXPECT_EQ(call("eth_getRawTransactionByBlockNumberAndIndex", {"0x1", "0x0"}), raw);
  EXPECT_EQ(call("eth_getRawTransactionByBlockHashAndIndex", {block.at("hash"), "0x1"}), nullptr);
  EXPECT_EQ(hex(keccak256(reader.data(call("debug_getRawHeader", {"0x1"})))), block.at("hash"));
  EXPECT_EQ(decode_block(reader.data(call("debug_getRawBlock", {block.at("hash")}))).value().transactions.size(), 1);
  EXPECT_EQ(text(call("debug_getRawReceipts", {"0x1"}).at(0)),
            "0x02f9010801825208b90100" + std::string(512, '0') + "c0");
}

TEST_F(ParametersTest, WholeBlocksAreTraced) {
  const json::value contract = deploy();
  call("evm_setAutomine", {false});
  const json::value stores = send(payment({{"to", contract}, {"data", "0x12345678aabb"}}));
  const json::value reverts =
      send({{"from", hex(account(0))}, {"data", "0x5f5f5f5f60045afa5f5ffd"}});  // after a precompile
  call("evm_mine");
  const json::value block = call("eth_getBlockByNumber", {"latest", false}).at("hash");
  for (const char* name : {"", "callTracer", "flatCallTracer", "4byteTracer", "prestateTracer"}) {
    const json::object options{{"tracer", name}};
    const json::value both = call("debug_traceBlockByNumber", {"latest", options});
    EXPECT_EQ(both, call("debug_traceBlockByHash", {block, options}));
    EXPECT_EQ(both.at(1).at("txHash"), reverts);
    EXPECT_EQ(both.at(1).at("result"), call("debug_traceTransaction", {reverts, options})) << name;
  }
  EXPECT_EQ(json::serialize(call("debug_traceTransaction", {stores, json::object{{"tracer", "4byteTracer"}}})),
            R"({"0x12345678-2":1})");
  json::object flat{{"tracer", "flatCallTracer"}};
  const json::value plain = call("debug_traceTransaction", {reverts, flat});
  EXPECT_EQ(plain.as_array().size(), 1);
  EXPECT_EQ(plain.at(0).at("error"), "execution reverted");
  flat["tracerConfig"] = {{"includePrecompiles", true}, {"convertParityErrors", true}};
  EXPECT_EQ(call("debug_traceTransaction", {reverts, flat}), call("trace_transaction", {reverts}));
  EXPECT_EQ(call("debug_traceBlockByNumber", {"0x0"}), json::array{});
}

TEST_F(ParametersTest, AnvilsOwnMethodsAnswer) {
  const Address account = to_address(0xadd);
  for (int i = 0; i < 2; ++i) call("anvil_addBalance", {hex(account), "0x5"});
  EXPECT_EQ(balance(account), 10);
  EXPECT_NE(refusal("anvil_addBalance", {hex(account), quantity(~uint256{})}), "");
  call("hardhat_setCoinbase", {hex(account)});
  EXPECT_EQ(call("eth_coinbase"), hex(account));
  call("evm_mine");
  const json::value info = call("anvil_nodeInfo");
  EXPECT_EQ(info.at("currentBlockHash"), call("eth_getBlockByNumber", {"0x1", false}).at("hash"));
  EXPECT_EQ(info.at("environment").at("gasPrice"), call("eth_gasPrice"));
}

TEST(DevelopmentAccounts, FollowFromTheirMnemonic) {
  const auto accounts = accounts_of_mnemonic("test test test test test test test test test test test junk");
  EXPECT_EQ(addresses_of(accounts.value()), addresses_of(development_accounts()));
  EXPECT_FALSE(accounts_of_mnemonic("test junk"));
}

TEST(CommandFormat, ReleasedCommandsKeepTheirBytes) {
  EXPECT_EQ(to_hex(encode_record(Command{.what = command::AddFilter{{.next = 2, .first = 3}}})), "01000a000000020300");
  EXPECT_EQ(encode_record(Command{.what = command::Send{{.chain_id = 5}}}).size(), 3 + 20 + 9 + 1);
}

}  // namespace rpc_call_test
}  // namespace asterism::ledgers
