// States that go from one chain to another.
#include "services/ledgers/ethereum/chain_dump.h"

#include "engine/base/gzip.h"
#include "services/ledgers/ethereum/test_developer_chain.h"

namespace asterism::ledgers {
namespace chain_dump_test {

const std::string seven = "0x" + std::string(63, '0') + "7";
const std::string zero_slot = "0x" + std::string(64, '0');

json::value dump_of(const json::value& state) { return hex(gzip(json::serialize(state))); }

class ChainDumpTest : public DeveloperChainTest {
 protected:
  json::value make_contract() {
    const json::value contract = receipt(send({{"from", hex(account(0))}, {"data", storer}})).at("contractAddress");
    send({{"from", hex(account(0))}, {"to", contract}, {"data", seven}});
    return contract;
  }
};

TEST_F(ChainDumpTest, AnotherChainGoesOnFromThere) {
  const json::value contract = make_contract();
  const json::value stranger = hex(to_address(0xaa));
  call("hardhat_setBalance", {stranger, "0x123"});
  call("hardhat_setStorageAt", {contract, "0x5", seven});
  call("hardhat_mine", {300});
  const json::value dump = call("anvil_dumpState");

  TestDeveloperChain other;
  other.send({{"from", hex(account(1))}, {"to", hex(account(2))}, {"value", "0x1"}});
  EXPECT_EQ(other.call("anvil_loadState", {dump}), true);
  for (const char* slot : {"0x0", "0x5"})
    EXPECT_EQ(text(other.call("eth_getStorageAt", {contract, slot, "latest"})), seven);
  EXPECT_EQ(other.call("eth_getCode", {contract, "latest"}), call("eth_getCode", {contract, "latest"}));
  EXPECT_EQ(other.balance(to_address(0xaa)), 0x123);
  EXPECT_EQ(other.balance(account(0)), balance(account(0)));
  EXPECT_EQ(other.head(), head());
  EXPECT_EQ(number(other.call("eth_getTransactionCount", {hex(account(0)), "latest"})), 2);
  // The account's nonce does not fall.
  EXPECT_EQ(number(other.call("eth_getTransactionCount", {hex(account(1)), "latest"})), 1);
  const json::value sent = other.send({{"from", hex(account(0))}, {"to", contract}, {"data", zero_slot}});
  EXPECT_EQ(text(other.receipt(sent).at("status")), "0x1");
  EXPECT_EQ(number(other.call("eth_getStorageAt", {contract, "0x0", "latest"})), 0);
}

TEST_F(ChainDumpTest, LargeStatesComeInParts) {
  json::object storage;
  for (uint64_t slot = 1; slot <= 5000; ++slot) storage[to_string(uint256{slot})] = quantity(slot * slot);
  const json::value contract = hex(to_address(0xbb));
  const std::string code = "0x" + std::string(200'000, '0');
  json::object accounts{{text(contract), {{"nonce", 1}, {"balance", "0x0"}, {"code", code}, {"storage", storage}}}};
  call("anvil_loadState", {dump_of({{"accounts", accounts}})});
  EXPECT_EQ(text(call("eth_getCode", {contract, "latest"})), code);
  for (const uint64_t slot : {1, 2500, 5000})
    EXPECT_EQ(number(call("eth_getStorageAt", {contract, quantity(slot), "latest"})), slot * slot);
  EXPECT_EQ(head(), 0);
}

TEST_F(ChainDumpTest, RefusesWhatIsNoStateOrTooLarge) {
  const std::string no_state = "no state of a chain as anvil_dumpState gives it";
  EXPECT_EQ(refusal("anvil_loadState", {"0x1234"}), no_state);
  EXPECT_EQ(refusal("anvil_loadState", {dump_of(json::array{})}), no_state);
  EXPECT_EQ(refusal("anvil_loadState", {hex(gzip(Bytes(dump_bytes_max + 1, ' ')))}), "the state is larger than 16 MiB");
  json::object accounts{{text(hex(account(0))), {{"nonce", "many"}, {"balance", "0x0"}, {"code", "0x"}}}};
  EXPECT_EQ(refusal("anvil_loadState", {dump_of({{"accounts", accounts}})}),
            "invalid number in anvil_loadState: \"many\"");
  EXPECT_FALSE(refusal("anvil_loadState").empty());
  EXPECT_EQ(balance(account(0)), balance(account(1)));
}

/// The commands of earlier releases stored no names.
TEST_F(ChainDumpTest, NeedsNamesThatTheChainHasStored) {
  TestDeveloperChain old;
  old.keeps_names_ = false;
  EXPECT_TRUE(old.call("hardhat_reset").as_bool());
  EXPECT_TRUE(old.call("anvil_dumpState").is_string());
  old.send({{"from", hex(account(0))}, {"to", hex(to_address(0xcc))}, {"value", "0x1"}});
  EXPECT_TRUE(old.refusal("anvil_dumpState").contains("hardhat_reset begins anew"));
}

}  // namespace chain_dump_test
}  // namespace asterism::ledgers
