// The developers' chain by the methods that clients call.
#include "services/ledgers/ethereum/fill.h"
#include "services/ledgers/ethereum/test_developer_chain.h"
#include "services/ledgers/ethereum/typed_data.h"

namespace asterism::ledgers {
namespace developer_chain_test {

TEST_F(DeveloperChainTest, HasTheWellKnownAccounts) {
  EXPECT_EQ(text(hex(account(0))), "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266");
  EXPECT_EQ(text(hex(account(9))), "0xa0ee7a142d267c1f36714e4a8f75612f20a79720");
  EXPECT_EQ(to_decimal(balance(account(3))), "10000000000000000000000");
  EXPECT_EQ(number(call("eth_getBlockByNumber", {"latest", false}).at("timestamp")), begin_s);
}

TEST_F(DeveloperChainTest, EachTransactionGetsABlock) {
  const json::value hash = send({{"from", hex(account(0))}, {"to", hex(account(1))}, {"value", "0x64"}});
  const json::value found = receipt(hash);
  EXPECT_EQ(text(found.at("status")), "0x1");
  EXPECT_EQ(number(found.at("gasUsed")), 21000);
  EXPECT_EQ(head(), 1);
  EXPECT_EQ(to_decimal(balance(account(1))), "10000000000000000000100");
  const json::value block = call("eth_getBlockByNumber", {"0x1", true});
  EXPECT_EQ(block.at("transactions").at(0).at("hash"), hash);
  EXPECT_EQ(call("eth_getBlockByHash", {block.at("hash"), true}), block);
  EXPECT_EQ(call("eth_getTransactionByHash", {hash}), block.at("transactions").at(0));
  EXPECT_EQ(refusal("eth_sendTransaction", {json::object{{"from", hex(Address{{1}})}}}),
            "unknown account 0x0100000000000000000000000000000000000000");
}

TEST_F(DeveloperChainTest, TakesSignedTransactionsOnce) {
  Transaction transaction =
      fill({.to = account(1), .value = 5}, 0, next_header(chain_.reader(), now_s_), development_chain_id);
  transaction.signature = sign(signing_hash(transaction), development_accounts()[0].key).value();
  const json::value raw = hex(encode_transaction(transaction));
  EXPECT_EQ(call("eth_sendRawTransaction", {raw}), hex(transaction_hash(transaction)));
  EXPECT_EQ(refusal("eth_sendRawTransaction", {raw}), "already known");
  transaction.value = 6;
  transaction.signature = sign(signing_hash(transaction), development_accounts()[0].key).value();
  EXPECT_EQ(refusal("eth_sendRawTransaction", {hex(encode_transaction(transaction))}),
            "nonce too low: next nonce 1, tx nonce 0");
  EXPECT_EQ(refusal("eth_sendRawTransaction", {"0x1234"}).empty(), false);
  EXPECT_EQ(head(), 1);
}

TEST_F(DeveloperChainTest, LaterTransactionsWaitForEarlierOnes) {
  const json::value second = send({{"from", hex(account(0))}, {"to", hex(account(1))}, {"nonce", 1}});
  EXPECT_EQ(head(), 0);
  EXPECT_TRUE(receipt(second).is_null());
  EXPECT_TRUE(call("eth_getTransactionByHash", {second}).at("blockHash").is_null());
  send({{"from", hex(account(0))}, {"to", hex(account(1))}, {"nonce", 0}});
  EXPECT_EQ(head(), 2);
  EXPECT_EQ(text(receipt(second).at("status")), "0x1");
  EXPECT_EQ(chain_.reader().settings().waiting, 0u);
}

TEST_F(DeveloperChainTest, BlocksAreMadeOnDemand) {
  call("evm_setAutomine", {false});
  for (size_t i = 0; i < 3; ++i) send({{"from", hex(account(i % 2))}, {"to", hex(account(2))}, {"value", 1}});
  EXPECT_EQ(head(), 0);
  EXPECT_EQ(number(call("eth_getTransactionCount", {hex(account(0)), "pending"})), 2);
  EXPECT_EQ(number(call("txpool_status").at("pending")), 3);
  call("evm_mine");
  EXPECT_EQ(call("eth_getBlockByNumber", {"latest", false}).at("transactions").get_array().size(), 3u);
  EXPECT_EQ(call("txpool_status").at("pending"), "0x0");
  call("hardhat_mine", {"0x3e8", "0xc"});
  EXPECT_EQ(head(), 1001);
  const uint256 last = number(call("eth_getBlockByNumber", {"latest", false}).at("timestamp"));
  EXPECT_EQ(last - number(call("eth_getBlockByNumber", {"0x3e8", false}).at("timestamp")), 12);
}

TEST_F(DeveloperChainTest, ABlockTakesTheHighestFeesFirstAsFarAsNoncesAllow) {
  call("evm_setAutomine", {false});
  const auto mined_order = [&] {
    json::array sent;
    for (const auto& [sender, gwei] : {std::pair(0, 2), {1, 5}, {0, 20}, {2, 5}, {3, 9}}) {
      const json::value from = hex(account(static_cast<size_t>(sender)));
      sent.push_back(
          send({{"from", from}, {"to", from}, {"gas", 21'000}, {"gasPrice", gwei * int64_t{1'000'000'000}}}));
    }
    call("evm_mine");
    std::string order;
    const json::value block = call("eth_getBlockByNumber", {"latest", false});
    for (const json::value& hash : block.at("transactions").as_array())
      order += std::to_string(std::ranges::find(sent, hash) - sent.begin());
    return order;
  };
  EXPECT_EQ(mined_order(), "41302");
  level_ = floor_feature_level;
  EXPECT_EQ(mined_order(), "01234");
}

TEST_F(DeveloperChainTest, AnIntervalOfMiningHasTheUnitOfItsPrefix) {
  const ChainSettings& settings = chain_.reader().settings();
  call("evm_setIntervalMining", {2});
  EXPECT_EQ(std::pair(settings.mining_interval_ms, settings.mines_at_once), std::pair(uint64_t{2}, true));
  call("anvil_setIntervalMining", {2});
  EXPECT_EQ(std::pair(settings.mining_interval_ms, settings.mines_at_once), std::pair(uint64_t{2000}, false));
}

TEST_F(DeveloperChainTest, PendingCallsSeeWhatWaits) {
  call("evm_setAutomine", {false});
  const json::value paid = hex(Address{{0x77}});
  send({{"from", hex(account(0))}, {"to", paid}, {"value", 9}});
  send({{"from", hex(account(0))}, {"to", paid}, {"value", 1}});
  // Returns the balance of the account that its argument names.
  const json::object asker{{"to", hex(account(5))}, {"data", hex(to_hash(to_uint256(Address{{0x77}})))}};
  const json::object code{{text(hex(account(5))), json::object{{"code", "0x5f35315f5260205ff3"}}}};
  EXPECT_EQ(call("eth_call", {asker, "pending", code}), hex(to_hash(10)));
  EXPECT_EQ(call("eth_call", {asker, "latest", code}), hex(to_hash(0)));
}

TEST_F(DeveloperChainTest, ContractsRunLogAndRevert) {
  const json::value made = receipt(send({{"from", hex(account(0))}, {"data", storer}}));
  const json::value& contract = made.at("contractAddress");
  ASSERT_EQ(text(made.at("status")), "0x1");
  EXPECT_EQ(text(call("eth_getCode", {contract, "latest"})).size(), 2 + 2 * 20u);
  const std::string seven = "0x" + std::string(63, '0') + "7";
  const json::value stored = receipt(send({{"from", hex(account(0))}, {"to", contract}, {"data", seven}}));
  EXPECT_EQ(text(stored.at("logs").at(0).at("data")), seven);
  EXPECT_EQ(text(call("eth_getStorageAt", {contract, "0x0", "latest"})), seven);
  EXPECT_EQ(number(call("eth_getStorageAt", {contract, "0x0", "0x1"})), 0);
  const json::value logs = call("eth_getLogs", {json::object{{"address", contract}, {"fromBlock", "earliest"}}});
  EXPECT_EQ(logs, stored.at("logs"));
  EXPECT_TRUE(
      call("eth_getLogs", {json::object{{"address", hex(account(0))}, {"fromBlock", "0x0"}}}).get_array().empty());

  // Clients ask with code that no account has: what it returns would become a contract.
  EXPECT_EQ(call("eth_call", {json::object{{"data", storer}}, "latest"}), call("eth_getCode", {contract, "latest"}));

  const json::value refused = respond("eth_call", {json::object{{"to", contract}}, "latest"});
  EXPECT_EQ(refused.at("error").at("code"), 3);
  EXPECT_EQ(refused.at("error").at("data"), "0x");
  EXPECT_EQ(refusal("eth_estimateGas", {json::object{{"to", contract}}}), "execution reverted");
  EXPECT_EQ(text(receipt(send({{"from", hex(account(0))}, {"to", contract}})).at("status")), "0x0");
}

TEST_F(DeveloperChainTest, EstimatesSuffice) {
  const json::object creation{{"from", hex(account(0))}, {"data", storer}};
  const json::value gas = call("eth_estimateGas", {creation});
  json::object exact = creation;
  exact["gas"] = gas;
  const json::value made = receipt(send(exact));
  EXPECT_EQ(text(made.at("status")), "0x1");
  EXPECT_LE(number(gas), number(made.at("gasUsed")) * 102 / 100);
  EXPECT_EQ(
      number(call("eth_estimateGas", {json::object{{"to", hex(account(1))}, {"value", 1}, {"from", hex(account(0))}}})),
      21000);
}

TEST_F(DeveloperChainTest, GoesBackToSnapshots) {
  send({{"from", hex(account(0))}, {"to", hex(account(1))}, {"value", 1}});
  call("hardhat_setBalance", {hex(account(5)), "0x7"});
  const json::value before = call("eth_getBlockByNumber", {"latest", false});
  const json::value snapshot = call("evm_snapshot");
  const json::value later = send({{"from", hex(account(0))}, {"to", hex(account(1))}, {"value", 1}});
  call("hardhat_setBalance", {hex(account(5)), "0x8"});
  now_s_ += 1000;
  EXPECT_EQ(call("evm_revert", {snapshot}), true);
  EXPECT_EQ(call("eth_getBlockByNumber", {"latest", false}), before);
  EXPECT_EQ(balance(account(5)), 7);
  EXPECT_TRUE(receipt(later).is_null());
  EXPECT_EQ(call("evm_revert", {snapshot}), false);
  call("evm_mine");
  EXPECT_LT(number(call("eth_getBlockByNumber", {"latest", false}).at("timestamp")), begin_s + 10);
  call("hardhat_reset");
  EXPECT_EQ(head(), 0);
  EXPECT_EQ(to_decimal(balance(account(1))), "10000000000000000000000");
}

TEST_F(DeveloperChainTest, ARevertNeedsTheBlocksOfItsSnapshot) {
  const auto pay = [&](int value) { send({{"from", hex(account(0))}, {"to", hex(account(1))}, {"value", value}}); };
  for (const int mined_again : {0, 1, 2, 3}) {
    pay(1);
    pay(2);
    const json::value at_snapshot = call("eth_getBlockByNumber", {"latest", false});
    const json::value snapshot = call("evm_snapshot");
    call("anvil_rollback", {2});
    for (int i = 0; i < mined_again; ++i) pay(3);
    const json::value before = call("eth_getBlockByNumber", {"latest", false});
    EXPECT_EQ(call("evm_revert", {snapshot}), mined_again == 0);
    EXPECT_EQ(call("eth_getBlockByNumber", {"latest", false}), mined_again == 0 ? at_snapshot : before);
  }
}

TEST_F(DeveloperChainTest, EachSnapshotHasItsPool) {
  const auto pay = [&](size_t from) { return send({{"from", hex(account(from))}, {"to", hex(account(9))}}); };
  const auto pool = [&] { return call("eth_getBlockByNumber", {"pending", false}).at("transactions"); };
  call("evm_setAutomine", {false});
  const json::value first = pay(0), dropped = pay(1);
  const json::value outer = call("evm_snapshot");
  call("hardhat_dropTransaction", {dropped});
  const json::value second = pay(2);
  const json::value inner = call("evm_snapshot");
  pay(3);
  call("evm_mine");
  pay(4);
  EXPECT_EQ(call("evm_revert", {inner}), true);
  EXPECT_EQ(pool(), (json::array{first, second}));
  call("anvil_dropAllTransactions");
  EXPECT_EQ(call("evm_revert", {outer}), true);
  EXPECT_EQ(pool(), (json::array{first, dropped}));
  EXPECT_EQ(chain_.reader().settings().waiting, 2u);
  call("evm_mine");
  EXPECT_EQ(receipt(dropped).at("status"), "0x1");
  call("hardhat_reset");
  chain_.reader().scan(key::departed, 0, UINT64_MAX, [](uint64_t, BytesView) {
    ADD_FAILURE() << "a transaction is kept without a snapshot";
    return false;
  });
}

TEST_F(DeveloperChainTest, TheEarlierCommandsOfSnapshotsKeepNoPool) {
  call("evm_setAutomine", {false});
  send({{"from", hex(account(0))}, {"to", hex(account(1))}});
  ASSERT_EQ(apply(command::TakeSnapshot{}).value(), outcome_of(uint64_t{1}));
  call("evm_mine");
  EXPECT_EQ(apply(command::Revert{1}).value(), outcome_of(true));
  EXPECT_EQ(chain_.reader().settings().waiting, 0u);
  EXPECT_FALSE(chain_.reader().settings().taken_at_snapshot);
}

TEST_F(DeveloperChainTest, QuickBlocksShareATimestampUnlessAnIntervalIsSet) {
  const auto time_after = [&](int payments) {
    while (payments-- > 0) send({{"from", hex(account(0))}, {"to", hex(account(1))}});
    return number(call("eth_getBlockByNumber", {"latest", true}).at("transactions").at(0).at("blockTimestamp"));
  };
  EXPECT_EQ(time_after(300), begin_s);
  call("anvil_setBlockTimestampInterval", {12});
  EXPECT_EQ(time_after(2), begin_s + 24);
  EXPECT_EQ(call("anvil_removeBlockTimestampInterval"), true);
  EXPECT_EQ(time_after(2), begin_s + 24);
  now_s_ += 100;
  EXPECT_EQ(time_after(1), begin_s + 100);
}

TEST_F(DeveloperChainTest, CommandsWithoutRulesBuildAndStoreWhatTheyAlwaysDid) {
  InMemoryMap map;
  DeveloperChain old(map);
  ASSERT_TRUE(old.open());
  ASSERT_TRUE(old.apply(encode_record(Command{.now_ms = begin_s * 1000, .what = command::Mine{3}})));
  EXPECT_EQ(old.reader().block(3)->block.header.timestamp, begin_s + 3);
  EXPECT_FALSE(old.reader().settings().rules);
  EXPECT_EQ(to_hex(encode_record(Command{.what = command::Mine{3}})), "010003030000");
}

TEST_F(DeveloperChainTest, ThePendingStateCountsWaitingTransactionsUntilTheyAreDropped) {
  const json::value payee = hex(to_address(0xb0b));
  call("evm_setAutomine", {false});
  send({{"from", hex(account(0))}, {"to", payee}, {"value", "0x7"}});
  EXPECT_EQ(call("eth_getBalance", {payee, "pending"}), "0x7");
  EXPECT_EQ(call("eth_getBalance", {payee, "latest"}), "0x0");
  call("anvil_dropAllTransactions");
  EXPECT_EQ(call("eth_getBalance", {payee, "pending"}), "0x0");
  EXPECT_EQ(call("txpool_status").at("pending"), "0x0");
}

TEST_F(DeveloperChainTest, AnUnsignedTransactionIsMinedAndRolledBack) {
  const Address stranger = to_address(0xada), payee = to_address(0xb0b);
  call("anvil_setBalance", {hex(stranger), "0xffffffffffffffff"});
  const json::object payment{{"from", hex(stranger)}, {"to", hex(payee)}, {"value", "0x7"}};
  const json::value first = call("eth_sendUnsignedTransaction", {payment});
  const json::value second = call("eth_sendUnsignedTransaction", {payment});
  EXPECT_NE(refusal("eth_sendTransaction", {payment}), "");
  const json::object from_nobody{{"to", hex(payee)}};
  EXPECT_EQ(refusal("eth_sendUnsignedTransaction", {from_nobody}), "the transaction must name its sender in from");
  EXPECT_NE(refusal("anvil_rollback", {3}), "");
  call("anvil_rollback");
  EXPECT_EQ(head(), 1);
  EXPECT_EQ(balance(payee), 7);
  EXPECT_TRUE(receipt(first).is_object() && receipt(second).is_null());
}

TEST_F(DeveloperChainTest, ACallWithoutAPriceSeesNoBaseFee) {
  json::object returns_fee{{"from", hex(account(0))}, {"data", "0x485f5260205ff3"}, {"maxFeePerBlobGas", "0x0"}};
  EXPECT_EQ(number(call("eth_call", {returns_fee})), 0);
  returns_fee["gasPrice"] = "0xffffffff";
  EXPECT_EQ(number(call("eth_call", {returns_fee})), first_base_fee);
}

TEST_F(DeveloperChainTest, TheRulesMayAllowLargerContracts) {
  const json::object returns_30000_zeros{{"from", hex(account(0))}, {"data", "0x6175305ff3"}};
  EXPECT_EQ(receipt(send(returns_30000_zeros)).at("status"), "0x0");
  rules_->code_bytes_max = 30'000;
  EXPECT_EQ(receipt(send(returns_30000_zeros)).at("status"), "0x1");
}

TEST_F(DeveloperChainTest, TimeTravels) {
  call("evm_increaseTime", {3600});
  call("evm_mine");
  EXPECT_EQ(number(call("eth_getBlockByNumber", {"latest", false}).at("timestamp")), begin_s + 3600);
  call("evm_setNextBlockTimestamp", {begin_s + 10'000});
  EXPECT_EQ(number(call("eth_getBlockByNumber", {"pending", false}).at("timestamp")), begin_s + 10'000);
  call("evm_mine");
  now_s_ += 5;
  call("evm_mine");
  EXPECT_EQ(number(call("eth_getBlockByNumber", {"latest", false}).at("timestamp")), begin_s + 10'005);
  EXPECT_NE(refusal("evm_setNextBlockTimestamp", {begin_s}), "");
}

TEST_F(DeveloperChainTest, ActsForAccountsWithoutTheirKeys) {
  const json::value stranger = hex(Address{{0x12, 0x34}});
  call("hardhat_setBalance", {stranger, "0xde0b6b3a7640000"});
  call("hardhat_impersonateAccount", {stranger});
  const json::value hash = send({{"from", stranger}, {"to", hex(account(0))}, {"value", 9}});
  EXPECT_EQ(receipt(hash).at("from"), stranger);
  call("hardhat_stopImpersonatingAccount", {stranger});
  EXPECT_NE(refusal("eth_sendTransaction", {json::object{{"from", stranger}}}), "");
}

TEST_F(DeveloperChainTest, FiltersHearOfWhatIsNew) {
  send({{"from", hex(account(0))}, {"to", hex(account(1))}});
  const json::value blocks = call("eth_newBlockFilter"), transactions = call("eth_newPendingTransactionFilter");
  const json::value hash = send({{"from", hex(account(0))}, {"to", hex(account(1))}});
  const json::value found = call("asterism_filterChanges", {blocks});
  EXPECT_EQ(found.at("changes"), json::array{call("eth_getBlockByNumber", {"latest", false}).at("hash")});
  EXPECT_EQ(call("asterism_filterChanges", {transactions}).at("changes"), json::array{hash});
  EXPECT_TRUE(apply(command::AdvanceFilter{1, 2, 3}));
  EXPECT_TRUE(call("asterism_filterChanges", {blocks}).at("changes").get_array().empty());
  EXPECT_EQ(call("eth_uninstallFilter", {blocks}), true);
  EXPECT_EQ(refusal("asterism_filterChanges", {blocks}), "filter not found");
}

TEST_F(DeveloperChainTest, OpensAtItsLatestBlock) {
  send({{"from", hex(account(0))}, {"data", storer}});
  send({{"from", hex(account(0))}, {"to", hex(account(1))}, {"value", 3}});
  DeveloperChain again(map_);
  ASSERT_TRUE(again.open());
  EXPECT_EQ(again.reader().head(), 2u);
  // Both go on in the same way.
  InMemoryMap copy = map_;
  DeveloperChain other(copy);
  ASSERT_TRUE(other.open());
  const Bytes next = encode_record(
      Command{.now_ms = now_s_ * 1000, .what = command::Send{{.from = account(2), .to = account(0), .value = 1}}});
  EXPECT_EQ(std::get<Bytes>(chain_.apply(next).value()), std::get<Bytes>(other.apply(next).value()));
  EXPECT_EQ(other.reader().block(3)->hash, chain_.reader().block(3)->hash);
}

TEST_F(DeveloperChainTest, TracesStepsAndCalls) {
  const json::value contract = receipt(send({{"from", hex(account(0))}, {"data", storer}})).at("contractAddress");
  const std::string seven = "0x" + std::string(63, '0') + "7";
  const json::value hash = send({{"from", hex(account(0))}, {"to", contract}, {"data", seven}});
  const json::value steps = call("debug_traceTransaction", {hash});
  EXPECT_EQ(quantity(steps.at("gas").to_number<uint64_t>()), receipt(hash).at("gasUsed"));
  EXPECT_EQ(steps.at("failed"), false);
  uint64_t cost = 0;
  for (const json::value& step : steps.at("structLogs").get_array()) cost += step.at("gasCost").to_number<uint64_t>();
  EXPECT_EQ(cost + 21000 + 31 * 4 + 16, steps.at("gas").to_number<uint64_t>());
  const json::value calls = call("debug_traceTransaction", {hash, json::object{{"tracer", "callTracer"}}});
  EXPECT_EQ(calls.at("to"), contract);
  json::object options{{"tracer", "prestateTracer"}};
  const json::value found = call("debug_traceTransaction", {hash, options});
  const std::string zero = "0x" + std::string(64, '0');
  EXPECT_EQ(text(found.at(text(contract)).at("storage").at(zero)), zero);
  EXPECT_EQ(found.at(text(hex(account(0)))).at("nonce"), 1);
  options["tracerConfig"] = {{"diffMode", true}};
  const json::value change = call("debug_traceTransaction", {hash, options});
  EXPECT_EQ(change.at("post").at(text(contract)), (json::object{{"storage", {{zero, seven}}}}));
  EXPECT_EQ(change.at("post").at(text(hex(account(0)))).at("nonce"), 2);
  EXPECT_EQ(change.at("pre").at(text(hex(account(0)))).at("nonce"), 1);
  EXPECT_EQ(calls.at("type"), "CALL");
  EXPECT_EQ(calls.at("gasUsed"), receipt(hash).at("gasUsed"));
}

TEST_F(DeveloperChainTest, CallsLieFlatInParitysTraces) {
  // Its init code calls another account with one wei, then makes the contract.
  const std::string maker = "0x5f5f5f5f600160bb5af1506001600155" + std::string("00");
  const json::value hash = send({{"from", hex(account(0))}, {"data", maker}, {"value", "0x5"}});
  const json::value traces = call("trace_transaction", {hash});
  ASSERT_EQ(traces.as_array().size(), 2);
  EXPECT_EQ(traces.at(0).at("type"), "create");
  EXPECT_EQ(traces.at(0).at("subtraces"), 1);
  EXPECT_EQ(traces.at(0).at("result").at("address"), receipt(hash).at("contractAddress"));
  EXPECT_EQ(traces.at(1).at("traceAddress"), json::array{0});
  EXPECT_EQ(traces.at(1).at("action").at("to"), hex(to_address(0xbb)));
  EXPECT_EQ(traces.at(1).at("action").at("value"), "0x1");
  EXPECT_EQ(call("trace_block", {"latest"}), traces);
  EXPECT_TRUE(call("trace_block", {"earliest"}).as_array().empty());

  call("evm_setAutomine", {false});
  const json::value first = send({{"from", hex(account(1))}, {"to", hex(account(2))}, {"value", "0x1"}});
  const json::value reverts = send({{"from", hex(account(2))}, {"data", "0x5f5ffd"}});
  call("evm_mine");
  const json::value both = call("trace_block", {"latest"});
  ASSERT_EQ(both.as_array().size(), 2);
  EXPECT_EQ(both.at(0).at("transactionHash"), first);
  EXPECT_EQ(both.at(1).at("transactionHash"), reverts);
  EXPECT_EQ(both.at(1).at("transactionPosition"), 1);
  EXPECT_EQ(both.at(1).at("error"), "Reverted");
  EXPECT_EQ(call("trace_transaction", {reverts}).at(0), both.at(1));
  EXPECT_TRUE(call("trace_transaction", {hex(Hash{{1}})}).is_null());
}

TEST_F(DeveloperChainTest, SaysWhichChainItIs) {
  call("evm_mine");
  const json::value first = call("hardhat_metadata");
  EXPECT_TRUE(text(first.at("clientVersion")).starts_with("HardhatNetwork/"));
  EXPECT_EQ(first.at("chainId"), 31337);
  EXPECT_EQ(first.at("latestBlockNumber"), 1);
  EXPECT_EQ(first.at("latestBlockHash"), call("eth_getBlockByNumber", {"latest", false}).at("hash"));
  EXPECT_EQ(text(first.at("instanceId")).size(), 2 + 64u);
  EXPECT_FALSE(first.as_object().contains("forkedNetwork"));
  const json::value snapshot = call("evm_snapshot");
  call("evm_mine");
  call("evm_revert", {snapshot});
  EXPECT_EQ(call("anvil_metadata"), first);
  call("hardhat_reset");
  const json::value second = call("hardhat_metadata");
  call("hardhat_reset");
  EXPECT_NE(second.at("instanceId"), first.at("instanceId"));
  EXPECT_NE(call("hardhat_metadata").at("instanceId"), second.at("instanceId"));
}

TEST_F(DeveloperChainTest, SaysWhetherTransactionsGetTheirBlocksAtOnce) {
  EXPECT_EQ(call("hardhat_getAutomine"), true);
  call("evm_setAutomine", {false});
  EXPECT_EQ(call("hardhat_getAutomine"), false);
}

TEST_F(DeveloperChainTest, AFilterOfBlocksSkipsNone) {
  const json::value filter = call("eth_newBlockFilter");
  call("hardhat_mine", {10'001});
  const json::value found = call("asterism_filterChanges", {filter});
  EXPECT_EQ(found.at("changes").at(0), call("eth_getBlockByNumber", {"0x1", false}).at("hash"));
  EXPECT_EQ(found.at("changes").get_array().size(), 10'000u);
  EXPECT_EQ(found.at("to"), 10'001);
}

TEST_F(DeveloperChainTest, AutomaticMiningTakesWhatWaits) {
  for (const bool is_stamped : {true, false}) {
    if (!is_stamped) level_.reset();
    const json::object payment{{"from", hex(account(0))}, {"to", hex(account(1))}};
    call("evm_setAutomine", {false});
    const json::value first = send(payment);
    call("evm_setAutomine", {true});
    for (const json::value& hash : {first, send(payment), send(payment)})
      EXPECT_EQ(receipt(hash).is_object(), is_stamped);
    EXPECT_EQ(head(), uint256{3});
  }
}

TEST_F(DeveloperChainTest, AFilterGivesManyLogsInParts) {
  const json::value filter = call("eth_newFilter", {json::object{}});
  // Each logs 1,000 times.
  const json::object logger{{"from", hex(account(0))}, {"data", "0x6103e85b5f5fa0600190038060035700"}};
  for (int i = 0; i < 11; ++i) send(logger);
  const json::value first = call("asterism_filterChanges", {filter});
  EXPECT_EQ(first.at("changes").get_array().size(), 10'000u);
  ASSERT_EQ(first.at("to"), 11);
  EXPECT_TRUE(apply(command::AdvanceFilter{1, 1, 11}));
  const json::value rest = call("asterism_filterChanges", {filter});
  EXPECT_EQ(rest.at("changes").get_array().size(), 1000u);
  EXPECT_EQ(rest.at("to"), 12);
}

TEST_F(DeveloperChainTest, OnlyInstalledFiltersEvictTheOldest) {
  const json::value first = call("eth_newBlockFilter");
  for (int i = 0; i < 1000; ++i) call("eth_uninstallFilter", {call("eth_newBlockFilter")});
  for (int i = 0; i < 999; ++i) call("eth_newBlockFilter");
  EXPECT_EQ(refusal("asterism_filterChanges", {first}), "");
  call("eth_newBlockFilter");
  EXPECT_EQ(refusal("asterism_filterChanges", {first}), "filter not found");
}

TEST_F(DeveloperChainTest, AnswersAreBoundedBeforeTheyAreMade) {
  call("hardhat_mine", {"0x400"});
  json::array percentiles(100, 50);
  EXPECT_EQ(call("eth_feeHistory", {"0x400", "latest", percentiles}).at("reward").at(1023).get_array().size(), 100u);
  percentiles.emplace_back(50);
  EXPECT_EQ(refusal("eth_feeHistory", {"0x400", "latest", percentiles}), "at most 100 percentiles");

  json::array keys(1024, "0x0");
  EXPECT_EQ(call("eth_getProof", {hex(account(0)), keys, "latest"}).at("storageProof").get_array().size(), 1024u);
  keys.emplace_back("0x0");
  EXPECT_EQ(refusal("eth_getProof", {hex(account(0)), keys, "latest"}), "at most 1024 keys of storage");

  // Logs a MiB of zeros.
  for (size_t i = 0; i < 17; ++i) send({{"from", hex(account(0))}, {"data", "0x621000005fa000"}, {"gas", "0xf00000"}});
  EXPECT_EQ(refusal("eth_getLogs", {json::object{{"fromBlock", "earliest"}}}),
            "the logs are too large: ask for fewer blocks at a time");
}

TEST_F(DeveloperChainTest, SignsMessagesAndTypedData) {
  const json::value signature = call("personal_sign", {"0x68656c6c6f", hex(account(0))});
  EXPECT_EQ(text(signature).size(), 2 + 2 * 65u);
  // The example of EIP-712.
  const json::value data = json::parse(R"({
    "types": {
      "EIP712Domain": [{"name": "name", "type": "string"}, {"name": "version", "type": "string"},
                       {"name": "chainId", "type": "uint256"}, {"name": "verifyingContract", "type": "address"}],
      "Person": [{"name": "name", "type": "string"}, {"name": "wallet", "type": "address"}],
      "Mail": [{"name": "from", "type": "Person"}, {"name": "to", "type": "Person"},
               {"name": "contents", "type": "string"}]
    },
    "primaryType": "Mail",
    "domain": {"name": "Ether Mail", "version": "1", "chainId": 1,
               "verifyingContract": "0xCcCCccccCCCCcCCCCCCcCcCccCcCCCcCcccccccC"},
    "message": {"from": {"name": "Cow", "wallet": "0xCD2a3d9F938E13CD947Ec05AbC7FE734Df8DD826"},
                "to": {"name": "Bob", "wallet": "0xbBbBBBBbbBBBbbbBbbBbbbbBBbBbbbbBbBbbBBbB"},
                "contents": "Hello, Bob!"}})");
  EXPECT_EQ(hex(typed_data_hash(data).value()), "0xbe609aee343fb3c4b28e1df9e632fca64fcfaede20f02e86244efddf30957bd2");
}

}  // namespace developer_chain_test
}  // namespace asterism::ledgers
