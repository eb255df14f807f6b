#include "services/content/web/media_types.h"

#include <gtest/gtest.h>

namespace asterism::content::web::media_types_test {

using namespace std::string_view_literals;

TEST(MediaTypes, ByName) {
  EXPECT_EQ(media_type_of_name("app.min.MJS"), "text/javascript; charset=utf-8");
  for (const char* name : {"html", "a.", "a.ht", "a.html htm", "a.html.bak"}) EXPECT_EQ(media_type_of_name(name), "");
}

TEST(MediaTypes, ByBytes) {
  EXPECT_EQ(sniff_media_type("\x89PNG\r\n\x1a\n...."), "image/png");
  EXPECT_EQ(sniff_media_type("\0\0\0 ftypavif"sv), "image/avif");
  EXPECT_EQ(sniff_media_type("\0\0\0 ftypisom"sv), "video/mp4");
  EXPECT_EQ(sniff_media_type("a\0b"sv), "application/octet-stream");
  EXPECT_EQ(sniff_media_type("\n<!DOCTYPE HTML>"), "text/html");
  EXPECT_EQ(sniff_media_type("<?xml version=\"1.0\"?><svg>"), "image/svg+xml");
  EXPECT_EQ(sniff_media_type("[1, 2]\n"), "application/json");
  EXPECT_EQ(sniff_media_type("{\n  \"a\": \"" + std::string(1000, 'x')), "application/json");
  for (const char* text : {"", "[section]\n", "<article of mine", "see <html>"})
    EXPECT_EQ(sniff_media_type(text), "text/plain; charset=utf-8") << text;
}

TEST(MediaTypes, Rfc6266_NoNameLeavesItsQuotes) {
  EXPECT_EQ(content_disposition(true, ""), "attachment");
  EXPECT_EQ(content_disposition(false, "т\"\r\n\\.x"),
            "inline; filename=\"_____.x\"; filename*=UTF-8''%D1%82%22%0D%0A%5C.x");
}

}  // namespace asterism::content::web::media_types_test
