// The demo's shop: its catalogue, and an endless row of orders. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace asterism {

struct ShopOrder {
  uint64_t number = 0;
  std::string_view customer, item;
  uint64_t cents = 0;

  /// "12.50"
  std::string total() const;
  /// "7,ada,star chart,12.50"
  std::string csv() const;
};
using ShopOrders = std::span<const ShopOrder>;

/// The same number always gives the same order.
ShopOrder shop_order(uint64_t number);
/// As CSV with a header.
std::string shop_catalogue();

}  // namespace asterism
