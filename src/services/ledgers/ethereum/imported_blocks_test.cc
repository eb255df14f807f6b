#include "services/ledgers/ethereum/imported_blocks.h"

#include "services/ledgers/ethereum/genesis_file.h"
#include "services/ledgers/ethereum/test_developer_chain.h"

namespace asterism::ledgers::imported_blocks_test {

constexpr std::string_view cancun_genesis = R"({
  "config": {"chainId": 7, "homesteadBlock": 0, "londonBlock": 0, "shanghaiTime": 0, "cancunTime": 0},
  "gasLimit": "0x1c9c380", "difficulty": "0",
  "alloc": {"f39fd6e51aad88f6f4ce6ab8827279cfffb92266": {"balance": "1000000000000000000", "storage": {"01": "02"}}}})";

struct BegunChain : TestDeveloperChain {
  explicit BegunChain(std::string_view text) {
    const ParsedGenesis parsed = parse_genesis(text).value();
    EXPECT_TRUE(chain_.apply(encode_record(Command{.what = command::Begin{},
                                                   .genesis = Genesis{.chain_id = parsed.chain_id},
                                                   .rules = rules_,
                                                   .genesis_file = parsed.file})));
  }
};

TEST(GenesisFile, TheFirstBlockHasTheFieldsOfItsRevisionAndOnlyTheAllocatedAccounts) {
  BegunChain chain(cancun_genesis);
  const json::object first = chain.call("eth_getBlockByNumber", {"0x0", false}).as_object();
  EXPECT_TRUE(first.contains("excessBlobGas") && !first.contains("requestsHash"));
  EXPECT_EQ(chain.call("eth_chainId"), "0x7");
  EXPECT_EQ(number(chain.call("eth_getStorageAt", {hex(chain.account(0)), "0x1", "latest"})), 2);
  EXPECT_EQ(chain.balance(chain.account(1)), 0);
  for (const char* bad : {"", "[]", R"({"config":{}})", R"({"config":{},"alloc":{"xyz":{}}})",
                          R"({"config":{"cancunTime":0},"alloc":{},"excessBlobGas":"0xffffffffffff"})"})
    EXPECT_FALSE(parse_genesis(bad)) << bad;
}

TEST(ImportedBlocks, ABlockIsTakenOnceAndOnlyIfItsResultIsRight) {
  BegunChain builder(cancun_genesis), importer(cancun_genesis);
  const json::value sent = builder.send({{"from", hex(builder.account(0))}, {"data", storer}});
  const json::value block = builder.call("debug_getRawBlock", {"0x1"});
  Block wrong = builder.chain_.reader().block(1)->block;
  wrong.header.state_root = {};
  EXPECT_TRUE(importer.refusal("asterism_importBlock", {hex(encode_block(wrong))}).contains("invalid merkle root"));
  EXPECT_EQ(importer.call("asterism_importBlock", {block}), true);
  EXPECT_EQ(importer.call("asterism_importBlock", {block}), false);
  EXPECT_EQ(importer.receipt(sent), builder.receipt(sent));
  EXPECT_TRUE(TestDeveloperChain().refusal("asterism_importBlock", {block}).contains("--genesis"));
}

}  // namespace asterism::ledgers::imported_blocks_test
