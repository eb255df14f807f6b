#include "services/ledgers/ethereum/attempt_format.h"

#include <gtest/gtest.h>

namespace asterism::ledgers {

TEST(AttemptFormat, AnUnknownKeepsItsReleasedBytes) {
  const Result<Bytes> encoded = encode_attempt(Unknown{.blocks = {7}});
  ASSERT_FALSE(encoded);
  EXPECT_EQ(encoded.error().code, ErrorCode::not_found);
  EXPECT_EQ(encoded.error().message, "unknown of the other chain: " + Bytes("\0\0\0\1\7", 5));
  EXPECT_EQ(std::get<Unknown>(decode_attempt(encoded).value()).blocks, std::vector<uint64_t>{7});
}

TEST(AttemptFormat, OtherOutcomesPassUnchanged) {
  EXPECT_EQ(encode_attempt(Bytes("done")).value(), "done");
  EXPECT_EQ(std::get<Bytes>(decode_attempt(Bytes("done")).value()), "done");
  const Result<Attempt> failed = decode_attempt(encode_attempt(fail(ErrorCode::not_found, "no such filter")));
  ASSERT_FALSE(failed);
  EXPECT_EQ(failed.error().message, "no such filter");
}

}  // namespace asterism::ledgers
