#include "front/command/shop.h"

#include <fmt/format.h>

#include "engine/base/hash.h"

namespace asterism {
namespace {

struct ShopItem {
  std::string_view name;
  uint64_t cents;
};

constexpr ShopItem shop_items[] = {{"star chart", 1250}, {"red torch", 905},   {"planisphere", 1800},
                                   {"eyepiece", 4500},   {"binoculars", 7990}, {"tea", 420}};
constexpr std::string_view shop_customers[] = {"ada", "alan", "barbara", "edsger", "grace", "leslie", "radia", "tony"};
constexpr uint64_t pieces_in_order_max = 3;

std::string price_text(uint64_t cents) { return fmt::format("{}.{:02}", cents / 100, cents % 100); }

}  // namespace

std::string ShopOrder::total() const { return price_text(cents); }

std::string ShopOrder::csv() const { return fmt::format("{},{},{},{}", number, customer, item, total()); }

ShopOrder shop_order(uint64_t number) {
  const auto choose = [&](std::string_view what, uint64_t among) {
    return xxh3(fmt::format("{} {}", what, number)) % among;
  };
  const ShopItem& item = shop_items[choose("item", std::size(shop_items))];
  return {.number = number,
          .customer = shop_customers[choose("customer", std::size(shop_customers))],
          .item = item.name,
          .cents = item.cents * (1 + choose("pieces", pieces_in_order_max))};
}

std::string shop_catalogue() {
  std::string text = "item,price\n";
  for (const ShopItem& item : shop_items) text += fmt::format("{},{}\n", item.name, price_text(item.cents));
  return text;
}

}  // namespace asterism
