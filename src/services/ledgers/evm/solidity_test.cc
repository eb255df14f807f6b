#include "services/ledgers/evm/solidity.h"

#include <gtest/gtest.h>

#include "services/ledgers/evm/keccak.h"

namespace asterism::ledgers {
namespace solidity_test {

Bytes word_of(const uint256& value) { return Bytes(to_hash(value).view()); }
Bytes selector(BytesView signature) { return Bytes(keccak256(signature).view().substr(0, 4)); }
Bytes text(BytesView value) { return word_of(value.size()) + Bytes(value) + Bytes(32 - value.size() % 32, 0); }

TEST(Solidity, RevertsSayWhy) {
  EXPECT_EQ(revert_reason(selector("Error(string)") + word_of(32) + text("to nobody")), "to nobody");
  EXPECT_EQ(revert_reason(selector("Panic(uint256)") + word_of(0x12)), "division or modulo by zero");
  EXPECT_EQ(revert_reason(selector("Insufficient(uint256)") + word_of(7)), std::nullopt);
  EXPECT_EQ(revert_reason(""), std::nullopt);
}

TEST(Solidity, TextsThatReachBeyondTheirEndAreNone) {
  const Bytes error = selector("Error(string)");
  EXPECT_EQ(revert_reason(error), std::nullopt);
  EXPECT_EQ(revert_reason(error + word_of(32) + word_of(1)), std::nullopt);
  EXPECT_EQ(revert_reason(error + word_of(~uint256{}) + text("x")), std::nullopt);
  EXPECT_EQ(revert_reason(error + word_of(32) + word_of(~uint256{}) + word_of(0)), std::nullopt);
}

TEST(Solidity, ConsoleLinesAreFormatted) {
  const Address address = to_address(*parse_uint256("0x5aaeb6053f3e94c9b9a09f33669435e7ef1beaed"));
  EXPECT_EQ(console_line(selector("log()")), "");
  EXPECT_EQ(console_line(selector("log(uint256)") + word_of(42)), "42");
  EXPECT_EQ(console_line(selector("log(int256)") + word_of(-uint256{5})), "-5");
  EXPECT_EQ(console_line(selector("log(bytes2)") + word_of(uint256{0xabcd} << 240)), "0xabcd");
  EXPECT_EQ(console_line(selector("log(string,uint256,address)") + word_of(96) + word_of(42) +
                         word_of(to_uint256(address)) + text("paid %d (100%%) by")),
            "paid 42 (100%) by 0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed");
  EXPECT_EQ(console_line(selector("log(bool,string)") + word_of(1) + word_of(64) + text("%s")), "true %s");
  EXPECT_EQ(console_line(selector("log(uint256)")), std::nullopt);
  EXPECT_EQ(console_line(selector("transfer(address,uint256)") + word_of(1) + word_of(2)), std::nullopt);
}

}  // namespace solidity_test
}  // namespace asterism::ledgers
