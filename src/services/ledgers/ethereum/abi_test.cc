#include "services/ledgers/ethereum/abi.h"

#include <gtest/gtest.h>

namespace asterism::ledgers {
namespace abi_test {

using Texts = std::vector<std::string>;

TEST(Abi, EncodesCalls) {
  const std::string to = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8";
  EXPECT_EQ(to_hex(encode_call("transfer(address,uint256)(bool)", {to, "1000"}).value()),
            "a9059cbb00000000000000000000000070997970c51812dc3a010c7d01b50e0d17dc79c8"
            "00000000000000000000000000000000000000000000000000000000000003e8");
  EXPECT_EQ(encode_call("constructor()", {}).value(), "");
  EXPECT_EQ(encode_call("f(uint8)", {"x"}).error().message, "'x' is no uint8");
  EXPECT_EQ(encode_call("f(uint8)", {}).error().message, "f(uint8) takes 1 arguments, not 0");
  EXPECT_EQ(encode_call("f", {}).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(encode_call("f(uint8[])", {"1"}).error().code, ErrorCode::unsupported);
}

TEST(Abi, ReadsWhatItWrites) {
  const Texts values = {"hello", "-5", "true", "0x1234", "0x70997970C51812dc3A010C7d01b50e0d17dc79C8", "0xabcdef"};
  const std::string types = "(string,int256,bool,bytes2,address,bytes)";
  const Bytes encoded = encode_call("constructor" + types, values).value();
  EXPECT_EQ(decode_results("f()" + types, encoded).value(), values);
  EXPECT_EQ(decode_results("f()", encoded).value(), Texts{});
  for (size_t size = 0; size < encoded.size(); size += 32)
    EXPECT_FALSE(decode_results("f()" + types, BytesView(encoded).substr(0, size))) << size;
}

}  // namespace abi_test
}  // namespace asterism::ledgers
