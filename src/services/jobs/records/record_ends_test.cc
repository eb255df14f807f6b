#include "services/jobs/records/record_ends.h"

#include <gtest/gtest.h>

namespace asterism::jobs {
namespace record_ends_test {

TEST(RecordEnds, AreTheSameWhereverTheFilePauses) {
  const std::vector<Bytes> records{"\xef\xbb\xbf\"a\nb\",c\n", "5\" disk,\"x\"\"\n\"\r\n", "\"bad\"ly,1\n",
                                   "\"\n\",\"\r\"\n"};
  RecordEnds ends({}, 0);
  uint64_t start = 0;
  for (const Bytes& record : records) {
    for (const char byte : record) {
      EXPECT_EQ(ends.last(), start);
      ends.feed({&byte, 1});
    }
    EXPECT_EQ(ends.last_start(), start);
    start += record.size();
  }
  EXPECT_EQ(ends.last(), start);
}

TEST(RecordEnds, AnOpenQuoteIsNoMissingLineFeed) {
  for (const auto& [text, is_open] : {std::pair{"a,b", false},
                                      {"a,\"b\"", false},
                                      {"a,b\"", false},
                                      {"", false},
                                      {"a,\"b", true},
                                      {"a,\"b\n", true},
                                      {"a,\"b\"\"", true}}) {
    RecordEnds ends({}, 7);
    ends.feed(text);
    EXPECT_EQ(ends.is_within_field(), is_open) << text;
    EXPECT_EQ(ends.last(), 7u) << text;
  }
}

}  // namespace record_ends_test
}  // namespace asterism::jobs
