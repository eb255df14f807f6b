// The demo's part of keys: each customer's cart expires, and a sorted set ranks the best sellers.
#include <boost/json.hpp>

#include "front/command/demo_part.h"
#include "services/keys/cli/commands.h"
#include "services/keys/cli/keys_client.h"

namespace asterism {
namespace {

class KeysDemo final : public DemoPart {
 public:
  explicit KeysDemo(KeysClient client) : client_(std::move(client)) {}

  Task<Status> set_up() override {
    CO_TRY(const boost::json::array mark, co_await client_.run_all({KeysCommand{"MGET", demo_name}}));
    if (mark[0].at(0) == demo_mark) co_return Status();
    CO_TRY(const boost::json::array found,
           co_await client_.run_all({KeysCommand{"EXISTS", demo_name}, KeysCommand{"KEYS", key("*")}}));
    if (found[0] != 0 || !found[1].as_array().empty())
      co_return fail(ErrorCode::already_exists, "the keys {0} and {0}:* are not the demo's", demo_name);
    CO_TRY_STATUS(co_await client_.run_all({KeysCommand{"SET", demo_name, demo_mark}}));
    co_return Status();
  }

  Task<Status> serve(ShopOrders orders) override {
    std::vector<KeysCommand> commands;
    for (const ShopOrder& order : orders) {
      const Bytes cart = key(fmt::format("cart:{}", order.customer));
      commands.push_back({"HINCRBY", cart, Bytes(order.item), "1"});
      commands.push_back({"EXPIRE", cart, cart_lifetime_s, "NX"});
      commands.push_back({"ZINCRBY", key("best_sellers"), "1", Bytes(order.item)});
    }
    CO_TRY_STATUS(co_await client_.run_all(std::move(commands)));
    co_return Status();
  }

 private:
  static constexpr const char* cart_lifetime_s = "120";

  static Bytes key(std::string_view name) { return fmt::format("{}:{}", demo_name, name); }

  KeysClient client_;
};

Result<std::unique_ptr<DemoPart>> open_keys_demo(const DemoAccess& access) {
  TRY(KeysClient client, KeysClient::open(access.core, access.data));
  return std::make_unique<KeysDemo>(std::move(client));
}

}  // namespace

DemoPartKind keys_demo() {
  return {.service = "keys",
          .makes = "the keys asterism_demo:*, with carts that expire and the best sellers",
          .look = "keys scan 'asterism_demo:*'",
          .open = open_keys_demo};
}

}  // namespace asterism
