// What one service does in the shop of `asterism demo`.
#pragma once

#include <memory>
#include <vector>

#include "engine/runtime/real/core.h"
#include "engine/runtime/task.h"
#include "front/command/shop.h"

namespace asterism {

/// The name of all that the demo makes, and what one part makes for another.
inline constexpr const char* demo_name = "asterism_demo";
inline constexpr const char* demo_orders_table = "asterism_demo.orders";
inline constexpr const char* demo_directory = "/asterism_demo";
inline constexpr const char* demo_catalogue_file = "/asterism_demo/catalogue.csv";
/// Tells the demo's things from a user's things of the same name. It never changes.
inline constexpr const char* demo_mark = "Made by asterism demo, which overwrites it.";

struct DemoAccess {
  RealCore& core;
  std::string data;
  std::string user, password_file;  // of a login; empty without one
  std::string owner;                // of what is made
};

class DemoPart {
 public:
  virtual ~DemoPart() = default;
  /// Creates what is missing. It is called again after an error that may pass. Errors: already_exists if a user's data
  /// has the demo's name; unsupported or invalid_argument if the cluster refuses.
  virtual Task<Status> set_up() = 0;
  /// Takes at least one order. After an error the next call tries again, with later orders.
  virtual Task<Status> serve(ShopOrders orders) = 0;
};

struct DemoPartKind {
  std::string_view service;  // as in its descriptor
  /// Services whose parts it builds on. They are registered before it.
  std::vector<std::string_view> needs{};
  std::string_view makes;  // for people
  std::string_view look;   // the arguments of a command that shows it
  size_t orders_at_once = 1;
  /// It may run the core. Errors: unavailable if the port that it needs is off.
  Result<std::unique_ptr<DemoPart>> (*open)(const DemoAccess& access);
};

}  // namespace asterism
