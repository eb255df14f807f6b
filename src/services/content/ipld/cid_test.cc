#include "services/content/ipld/cid.h"

#include <gtest/gtest.h>

namespace asterism::content::cid_test {

constexpr std::string_view hello = "bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e";
constexpr std::string_view empty_directory = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn";

TEST(Multibase, WritesAndReadsEachAlphabet) {
  const Bytes bytes("\0yes mani !", 11);
  for (const std::string_view text : {"f00796573206d616e692021", "bab4wk4zanvqw42jaee", "BAB4WK4ZANVQW42JAEE",
                                      "k02lcpzo5yikidynfl", "z17paNL19xttacUY", "mAHllcyBtYW5pICE"}) {
    EXPECT_EQ(to_multibase(static_cast<Multibase>(text.front()), bytes), text);
    EXPECT_EQ(from_multibase(text).value(), bytes);
  }
  EXPECT_EQ(from_multibase("bAB4wk4zanvqw42jaEE").value(), bytes);
}

TEST(Multibase, RefusesWhatIsNoNumber) {
  for (const std::string_view text : {"", "?abc", "z0", "f123", "ba"}) EXPECT_FALSE(from_multibase(text)) << text;
  EXPECT_FALSE(from_multibase("z" + std::string(3000, '2')));
}

TEST(Cid, HasTheUsualTexts) {
  EXPECT_EQ(Cid::of(codec::raw, "hello world").text(), hello);
  const Cid v0 = Cid::parse(empty_directory).value();
  EXPECT_EQ(v0.text(), empty_directory);
  EXPECT_EQ(v0.v1().text(), "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354");
  EXPECT_EQ(Cid::decode(v0.bytes()).value(), v0);
  EXPECT_EQ(Cid::parse(v0.v1().text(Multibase::base36)).value(), v0.v1());
  EXPECT_TRUE(Cid::parse("bafkqaaa").value().hash.is_identity());
}

TEST(Cid, HasOneEncoding) {
  const Bytes bytes = Cid::parse(hello).value().bytes();
  EXPECT_FALSE(Cid::decode(bytes + "x"));
  EXPECT_FALSE(Cid::decode(bytes.substr(0, bytes.size() - 1)));
  EXPECT_FALSE(Cid::decode(Bytes("\x01\xd5\x00", 3) + bytes.substr(2)));
  EXPECT_FALSE(Cid::parse("z" + std::string(empty_directory)));
}

TEST(Multihash, VerifiesOnlyItsOwnContent) {
  for (const uint64_t function : {hash_function::identity, hash_function::sha2_256, hash_function::sha3_512}) {
    const Multihash hash = Multihash::of(function, "content").value();
    EXPECT_TRUE(hash.verify("content"));
    EXPECT_EQ(hash.verify("Content").error().code, ErrorCode::corrupt);
  }
  const Multihash shortened{.digest = sha256("content").substr(0, 4)};
  EXPECT_EQ(shortened.verify("content").error().code, ErrorCode::unsupported);
  EXPECT_EQ(Multihash{.function = 0x1e}.verify("").error().code, ErrorCode::unsupported);
}

}  // namespace asterism::content::cid_test
