#include "services/queues/aws/allowed_hosts.h"

#include <gtest/gtest.h>

namespace asterism::queues::aws::allowed_hosts_test {

TEST(AllowedHosts, HostAndPortMustBothMatch) {
  constexpr std::string_view list = "hooks.test, *.Shop.test:8443,127.0.0.1:81,[::1]:82";
  ASSERT_TRUE(check_allowed_hosts(list));
  for (const char* url : {"http://hooks.test/a?b", "https://HOOKS.test", "https://a.b.shop.test:8443",
                          "http://127.0.0.1:81", "http://[0::1]:82"}) {
    EXPECT_TRUE(is_allowed_host(list, *parse_url(url))) << url;
    EXPECT_FALSE(is_allowed_host("", *parse_url(url))) << url;
  }
  for (const char* url : {"http://hooks.test:81", "http://a.hooks.test", "http://hooks.test.other.test",
                          "https://shop.test:8443", "https://myshop.test:8443", "https://a.shop.test",
                          "https://other.test%00.shop.test:8443", "http://127.0.0.1", "http://127.0.0.2:81"})
    EXPECT_FALSE(is_allowed_host(list, *parse_url(url))) << url;
}

TEST(AllowedHosts, MalformedEntriesAreRefused) {
  for (const char* list : {"*", "*.", "a,,b", "http://a", "a/path", "a:0", "user@a", "a b"})
    EXPECT_FALSE(check_allowed_hosts(list)) << list;
}

}  // namespace asterism::queues::aws::allowed_hosts_test
