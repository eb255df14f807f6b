#include "engine/base/hash.h"

#include <gtest/gtest.h>

namespace asterism {
namespace hash_test {

// Tokens that Cassandra's Murmur3Partitioner gives (the vectors of the Python driver's tests).
TEST(Murmur3Token, MatchesCassandra) {
  EXPECT_EQ(murmur3_token("123"), -7468325962851647638);
  Bytes repeated;
  for (int i = 0; i < 10; ++i) repeated += Bytes("\x00\xff\x10\xfa\x99", 5);
  EXPECT_EQ(murmur3_token(repeated), 5837342703291459765);
  EXPECT_EQ(murmur3_token(Bytes(8, static_cast<char>(0xfe))), -8927430733708461935);
  EXPECT_EQ(murmur3_token(Bytes(8, 0x10)), 1446172840243228796);
  EXPECT_EQ(murmur3_token("9223372036854775807"), 7162290910810015547);
}

// The sum is that of the Python driver's murmur3() over the same keys.
TEST(Murmur3Token, MatchesForEveryPatternOfSignsInTheTail) {
  uint64_t sum = 0;
  for (int size = 1; size <= 33; ++size)
    for (int signs = 0; signs < 256; ++signs) {
      Bytes key;
      for (int i = 0; i < size; ++i) key += static_cast<char>((i * 37 + size) % 128 | (signs >> i % 8 & 1) << 7);
      sum = sum * 31 + static_cast<uint64_t>(murmur3_token(key));
    }
  EXPECT_EQ(sum, 13384572143041307092u);
}

TEST(Xxh3, MatchesReference) { EXPECT_EQ(xxh3(""), 0x2d06800538d394c2ULL); }

// RFC 3720, appendix B.4, whose bytes of the checksums are in the order of little endian.
TEST(Crc32c, MatchesTheStandard) {
  EXPECT_EQ(crc32c(""), 0u);
  EXPECT_EQ(crc32c("123456789"), 0xe3069283u);
  EXPECT_EQ(crc32c(Bytes(32, '\0')), 0x8a9136aau);
  EXPECT_EQ(crc32c(Bytes(32, '\xff')), 0x62a8ab43u);
  EXPECT_EQ(crc32c("56789", crc32c("1234")), crc32c("123456789"));
}

}  // namespace hash_test
}  // namespace asterism
