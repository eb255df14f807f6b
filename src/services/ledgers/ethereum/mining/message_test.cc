#include "services/ledgers/ethereum/mining/message.h"

#include <gtest/gtest.h>

namespace asterism::ledgers::mining {
namespace message_test {

TEST(MiningMessage, LiesInBytes) {
  const Hello hello{
      .first_block = Hash{{1}}, .nonce = 7, .head = {.block = Hash{{2}}, .work = 300, .ends_answer = true}};
  const Bytes encoded = encode_message(hello);
  for (size_t size = 0; size < encoded.size(); ++size) {
    const auto part = parse_message(BytesView(encoded).substr(0, size));
    ASSERT_TRUE(part);
    EXPECT_FALSE(*part);
  }
  const auto parsed = parse_message(encoded + "more").value().value();
  EXPECT_EQ(parsed.bytes, encoded.size());
  const auto& same = std::get<Hello>(parsed.message);
  EXPECT_EQ(same.first_block, hello.first_block);
  EXPECT_EQ(same.nonce, 7);
  EXPECT_EQ(same.head.block, hello.head.block);
  EXPECT_EQ(same.head.work, uint256{300});
  EXPECT_TRUE(same.head.ends_answer);
}

TEST(MiningMessage, RefusesWhatIsNone) {
  EXPECT_FALSE(parse_message(Bytes("\0\0\0\0", 4)));
  EXPECT_FALSE(parse_message(Bytes("\x7f\0\0\0", 4))) << "before it has come";
  EXPECT_FALSE(parse_message(Bytes("\0\0\0\1\x63", 5)));
  EXPECT_FALSE(parse_message("GET / HTTP/1.1\r\n\r\n"));
}

}  // namespace message_test
}  // namespace asterism::ledgers::mining
