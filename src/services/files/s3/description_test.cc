#include "services/files/s3/description.h"

#include <gtest/gtest.h>

namespace asterism::s3::description_test {

TEST(S3StoredHeaders, LeaveOutWhatDescribesTheRequest) {
  const Checked<Pairs> stored = headers_to_store({{"authorization", "secret"},
                                                  {"content-type", "text/csv"},
                                                  {"content-encoding", "aws-chunked, gzip"},
                                                  {"x-amz-meta-by", "ada"}});
  ASSERT_TRUE(stored);
  EXPECT_EQ(*stored, (Pairs{{"content-type", "text/csv"}, {"content-encoding", "gzip"}, {"x-amz-meta-by", "ada"}}));
  EXPECT_EQ(decode_pairs(encode_pairs(*stored)), *stored);
}

TEST(S3StoredHeaders, MetadataCountsWithoutItsPrefix) {
  EXPECT_TRUE(headers_to_store({{"x-amz-meta-a", std::string(metadata_bytes_max - 1, 'x')}}));
  EXPECT_FALSE(headers_to_store({{"x-amz-meta-a", std::string(metadata_bytes_max, 'x')}}));
}

TEST(S3StoredHeaders, ANameCannotEndTheHeaderOfALaterAnswer) {
  EXPECT_FALSE(headers_to_store({{"x-amz-meta-a\r\nset-cookie", "1"}}));
}

TEST(S3Tags, ComeBackFromTheirDocument) {
  const Checked<Pairs> tags = parse_tags("z=%3Cb%3E+%26&&a");
  ASSERT_TRUE(tags);
  EXPECT_EQ(*tags, (Pairs{{"a", ""}, {"z", "<b> &"}}));
  const Checked<XmlElement> document = parse_document(tags_document(*tags), "Tagging");
  ASSERT_TRUE(document);
  EXPECT_EQ(parse_tags(*document, object_tags_max).value_or(Pairs()), *tags);
}

TEST(S3Tags, KeysDifferAndAreLimitedInCharacters) {
  std::string longest;
  for (int i = 0; i < 128; ++i) longest += "%C3%A9";
  EXPECT_TRUE(parse_tags(longest));
  EXPECT_FALSE(parse_tags(longest + "e"));
  EXPECT_FALSE(parse_tags("a=1&a=2"));
  EXPECT_FALSE(parse_tags("=1"));
  EXPECT_FALSE(parse_tags("a=%FF"));
}

}  // namespace asterism::s3::description_test
