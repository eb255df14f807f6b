#include "services/content/web/conditions.h"

#include <gtest/gtest.h>

#include "services/content/web/test_requests.h"

namespace asterism::content::web::conditions_test {

int condition(const std::string& headers, std::string_view etag = "\"a\"") {
  return check_conditions(test_request("/", headers), etag);
}

std::string selected(const std::string& range, uint64_t size = 10, std::string_view method = "GET") {
  const Selection selection = select_range(test_request("/", "Range: " + range, method), "\"a\"", size);
  return fmt::format("{} {}+{}", selection.status, selection.range.offset, selection.range.size);
}

TEST(Conditions, Rfc9110_13_1_IfNoneMatchIsWeakAndIfMatchIsStrong) {
  EXPECT_EQ(condition(""), 200);
  EXPECT_EQ(condition("If-None-Match: \"b\", W/\"a\""), 304);
  EXPECT_EQ(condition("If-None-Match: \"b\"\r\nif-none-match: \"a\"", "W/\"a\""), 304);
  EXPECT_EQ(condition("If-None-Match: *"), 304);
  EXPECT_EQ(condition("If-None-Match: \"a.raw\""), 200);
  EXPECT_EQ(condition("If-Match: \"a\""), 200);
  EXPECT_EQ(condition("If-Match: W/\"a\"", "W/\"a\""), 412);
  EXPECT_EQ(condition("If-Match: \"b\"\r\nIf-None-Match: \"a\""), 412);
}

TEST(Conditions, Rfc9110_14_1_2_RangesAreCutToTheContent) {
  EXPECT_EQ(selected("bytes=2-4"), "206 2+3");
  EXPECT_EQ(selected("bytes=2-"), "206 2+8");
  EXPECT_EQ(selected("bytes=0-99999999999999999999999"), "206 0+10");
  EXPECT_EQ(selected("bytes=-3"), "206 7+3");
  EXPECT_EQ(selected("bytes=-30"), "206 0+10");
  EXPECT_EQ(selected("bytes=20-30, 5-6, 0-1"), "206 5+2");
  EXPECT_EQ(selected("bytes=10-"), "416 10+0");
  EXPECT_EQ(selected("bytes=-0"), "416 10+0");
}

TEST(Conditions, Rfc9110_14_2_OtherRangesAreIgnored) {
  for (const char* range : {"bytes=4-2", "bytes=-", "bytes=", "bytes=1-2,x", "bytes=+1-2", "lines=1-2"})
    EXPECT_EQ(selected(range), "200 0+10") << range;
  EXPECT_EQ(selected("bytes=0-", 0), "200 0+0");
  EXPECT_EQ(selected("bytes=1-2", 10, "HEAD"), "200 0+10");
  EXPECT_EQ(selected("bytes=1-2\r\nIf-Range: \"b\""), "200 0+10");
  EXPECT_EQ(selected("bytes=1-2\r\nIf-Range: \"a\""), "206 1+2");
}

}  // namespace asterism::content::web::conditions_test
