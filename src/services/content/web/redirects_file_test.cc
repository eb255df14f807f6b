#include "services/content/web/redirects_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/content/unixfs/content_path.h"

namespace asterism::content::web::redirects_file_test {

std::string outcome(const std::string& file, const std::string& path) {
  const auto rules = parse_redirects(file);
  if (!rules) return rules.error().message;
  const auto rule = match_redirects(*rules, {.segments = *split_path(path), .ends_with_slash = path.ends_with('/')});
  if (!rule) return rule.error().message;
  return *rule ? fmt::format("{} {}", (*rule)->status, (*rule)->to) : "none";
}

TEST(RedirectsFile, TheFirstMatchingRuleCounts) {
  const std::string file =
      "\xef\xbb\xbf# a comment\r\n\r\n\t/a/  /one \r\n/a /two 302\n/%C4%85 /ę 308\n/b/* /404.html 404";
  EXPECT_EQ(outcome(file, "/a"), "301 /one");
  EXPECT_EQ(outcome(file, "/ą/"), "308 /%C4%99");
  EXPECT_EQ(outcome(file, "/b/c/d"), "404 /404.html");
  EXPECT_EQ(outcome(file, "/a/b"), "none");
}

TEST(RedirectsFile, PlaceholdersAreReplacedOnceAndEncoded) {
  EXPECT_EQ(outcome("/:a/:ab/:a-b /:ab/:a-x/:a/:a-b/:c", "/1/2/3"), "301 /2/1-x/1/3/:c");
  EXPECT_EQ(outcome("/:a/:b /x?a=:a&b=:b", "/:b/c&d"), "301 /x?a=%3Ab&b=c%26d");
  EXPECT_EQ(outcome("/old/* https://a.test:8/:splat", "/old/b/c/"), "301 https://a.test:8/b/c/");
  EXPECT_EQ(outcome("/old/* /:splat", "/old//\\a.test"), "301 /%5Ca.test");
  EXPECT_THAT(outcome("/:a /:a:a:a", "/" + std::string(10'000, 'x')), testing::HasSubstr("more than 16384 bytes"));
}

TEST(RedirectsFile, AnErrorNamesItsLine) {
  for (const std::string line :
       {"/a", "/a /b 301 x", "a /b", "/a b", "/a javascript:x", "/a /b 301!", "/a /b 418", "/*/a /b", "/:a/:a /b"})
    EXPECT_THAT(outcome("/x /y\n\n" + line, "/x"), testing::StartsWith("could not parse _redirects: line 3: ")) << line;
  EXPECT_EQ(outcome(std::string(redirects_bytes_max, '\n'), "/x"), "none");
  EXPECT_THAT(outcome(std::string(redirects_bytes_max + 1, '\n'), "/x"), testing::HasSubstr("cannot exceed"));
}

TEST(RedirectsFile, TheRequestsParametersReplaceThoseOfTheRule) {
  EXPECT_EQ(merge_query("/a", {}), "/a");
  EXPECT_EQ(merge_query("/a?x=1&y=2#z", {{"x", "a b"}}), "/a?x=a%20b&y=2#z");
  EXPECT_EQ(merge_query("/a#z?x=1", {{"x", "2"}}), "/a?x=2#z?x=1");
}

}  // namespace asterism::content::web::redirects_file_test
