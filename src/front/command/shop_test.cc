#include "front/command/shop.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

namespace asterism {
namespace {

TEST(Shop, AnOrderIsALineOfCsv) {
  const ShopOrder order{.number = 7, .customer = "ada", .item = "red torch", .cents = 905};
  EXPECT_EQ(order.csv(), "7,ada,red torch,9.05");
}

TEST(Shop, OrdersRepeatWithTheirNumberAndCoverTheCatalogue) {
  const std::string catalogue = shop_catalogue();
  std::set<std::string> items;
  for (uint64_t number = 0; number < 200; ++number) {
    EXPECT_EQ(shop_order(number).csv(), shop_order(number).csv());
    items.emplace(shop_order(number).item);
  }
  EXPECT_EQ(std::ssize(items), std::ranges::count(catalogue, '\n') - 1);
  for (const std::string& item : items) EXPECT_TRUE(catalogue.contains("\n" + item + ",")) << item;
}

}  // namespace
}  // namespace asterism
