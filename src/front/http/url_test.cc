#include "front/http/url.h"

#include <gtest/gtest.h>

namespace asterism {
namespace url_test {

TEST(Url, HasWhatARequestNeeds) {
  EXPECT_EQ(parse_url("https://rpc.example.org/v3/key?x=%20").value(),
            (Url{true, {"rpc.example.org", 443}, "rpc.example.org", "/v3/key?x=%20"}));
  EXPECT_EQ(parse_url("http://127.0.0.1:8545").value(), (Url{false, {"127.0.0.1", 8545}, "127.0.0.1:8545", "/"}));
  EXPECT_EQ(parse_url("http://127.0.0.1:8545").value(), parse_url("HTTP://127.0.0.1:8545/").value());
  EXPECT_EQ(parse_url("https://[::1]:1?x").value(), (Url{true, {"::1", 1}, "[::1]:1", "/?x"}));
}

TEST(Url, ANameMayBeginLikeAnAddress) {
  EXPECT_EQ(parse_url("http://10.0.0.1.example.org:81/a").value(),
            (Url{false, {"10.0.0.1.example.org", 81}, "10.0.0.1.example.org:81", "/a"}));
  EXPECT_EQ(parse_url("http://1.2.3.4x").value(), (Url{false, {"1.2.3.4x", 80}, "1.2.3.4x", "/"}));
  EXPECT_EQ(parse_url("http://[::1]/a").value().host, "[::1]");
  EXPECT_FALSE(parse_url("http://10.0.0.1.example.org%0d%0a/"));
}

TEST(Url, RefusesWithoutRepeatingIt) {
  for (const char* text : {"", "example.org/secret", "ws://example.org/secret", "http:///secret", "http://a b/secret",
                           "http://u:secret@example.org", "http://example.org:70000/secret", "http://example.org:0",
                           "http://example.org/\r\nsecret"}) {
    const auto url = parse_url(text);
    ASSERT_FALSE(url) << text;
    EXPECT_EQ(url.error().code, ErrorCode::invalid_argument);
    EXPECT_EQ(url.error().message.find("secret"), std::string::npos);
  }
}

}  // namespace url_test
}  // namespace asterism
