#include "services/ledgers/evm/keccak.h"

#include <gtest/gtest.h>

namespace asterism::ledgers {
namespace keccak_test {

TEST(Keccak256, KnownAnswers) {
  EXPECT_EQ(keccak256(""), empty_keccak);
  EXPECT_EQ(to_hex(keccak256("abc").view()), "4e03657aea45a94fc7d47ba826c8d667c0d1e6e33a64a036ec44f58fa12d6c45");
  EXPECT_EQ(to_hex(keccak256("transfer(address,uint256)").view().substr(0, 4)), "a9059cbb");
}

TEST(Keccak256, BlocksThatArePaddedInTheirLastByte) {
  // One byte short of a block, a whole one and one more: the padding takes one byte, a block, and most of one.
  EXPECT_EQ(to_hex(keccak256(Bytes(135, 'a')).view()),
            "34367dc248bbd832f4e3e69dfaac2f92638bd0bbd18f2912ba4ef454919cf446");
  EXPECT_EQ(to_hex(keccak256(Bytes(136, 'a')).view()),
            "a6c4d403279fe3e0af03729caada8374b5ca54d8065329a3ebcaeb4b60aa386e");
  EXPECT_EQ(to_hex(keccak256(Bytes(137, 'a')).view()),
            "d869f639c7046b4929fc92a4d988a8b22c55fbadb802c0c66ebcd484f1915f39");
}

}  // namespace keccak_test
}  // namespace asterism::ledgers
