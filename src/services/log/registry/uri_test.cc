#include "services/log/registry/uri.h"

#include <gtest/gtest.h>

namespace asterism::log::registry {

TEST(ResolveUri, FollowsRfc3986) {
  const std::pair<const char*, const char*> cases[] = {{"money.json", "https://shop.test/v1/bills/money.json"},
                                                       {"./money.json#/a", "https://shop.test/v1/bills/money.json"},
                                                       {"../money.json", "https://shop.test/v1/money.json"},
                                                       {"../../../money.json", "https://shop.test/money.json"},
                                                       {"..", "https://shop.test/v1/"},
                                                       {"/a/./b", "https://shop.test/a/b"},
                                                       {"//other.test/a", "https://other.test/a"},
                                                       {"urn:shop:money", "urn:shop:money"},
                                                       {"?v=3", "https://shop.test/v1/bills/bill.json?v=3"},
                                                       {"#part", "https://shop.test/v1/bills/bill.json?v=2"}};
  for (const auto& [reference, resolved] : cases)
    EXPECT_EQ(resolve_uri("https://shop.test/v1/bills/bill.json?v=2", reference), resolved);
  EXPECT_EQ(resolve_uri("https://shop.test", "a"), "https://shop.test/a");
  EXPECT_EQ(resolve_uri("bills/bill.json", "money.json"), "bills/money.json");
  EXPECT_EQ(resolve_uri("", "./money.json"), "money.json");
}

}  // namespace asterism::log::registry
