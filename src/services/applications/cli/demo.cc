// The demo's part of applications: one that counts the orders of each item.
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/demo_part.h"
#include "front/command/route_client.h"
#include "services/applications/cli/commands.h"

namespace asterism {
namespace {

constexpr const char* demo_application_source = R"(local shop = {}

function shop.mark()
  return app.settings.mark
end

function shop.sold()
  return state.get("sold") or {}
end

function shop.sell(items)
  local sold = shop.sold()
  for _, item in ipairs(items) do
    sold[item] = (sold[item] or 0) + 1
  end
  state.put("sold", sold)
end

return shop
)";

class ApplicationsDemo final : public DemoPart {
 public:
  explicit ApplicationsDemo(RouteClient routes) : routes_(std::move(routes)) {}

  Task<Status> set_up() override {
    CO_TRY(std::string state, co_await ask_state());
    if (state.empty()) CO_TRY_STATUS(co_await deploy());
    for (int look = 0; look < looks_max && (state.empty() || state == "starting" || state == "moving"); ++look) {
      co_await sleep_for(look_every);
      CO_TRY(state, co_await ask_state());
    }
    if (state != "running") co_return fail(ErrorCode::already_exists, "the application {} is {}", demo_name, state);
    const auto mark = co_await call("mark", {});
    if (!mark)
      co_return fail(mark.error().code, "the application {} does not answer as the demo's: {}", demo_name,
                     mark.error().message);
    if (exact_text_member(*mark, "result") == demo_mark) co_return Status();
    co_return fail(ErrorCode::already_exists, "the application {} is not the demo's", demo_name);
  }

  Task<Status> serve(ShopOrders orders) override {
    boost::json::array items, arguments;
    for (const ShopOrder& order : orders) items.emplace_back(order.item);
    arguments.emplace_back(std::move(items));
    CO_TRY_STATUS(co_await call("sell", std::move(arguments)));
    co_return Status();
  }

 private:
  static constexpr Duration look_every = 50ms;
  static constexpr int looks_max = 600;

  /// Empty if there is no such application.
  Task<Result<std::string>> ask_state() {
    CO_TRY(const boost::json::object listed,
           co_await routes_.call({.path = "/applications", .method = HttpMethod::get, .repeatable = true}));
    for (const boost::json::value& each : array_member(listed, "applications"))
      if (text_member(each.as_object(), "name") == demo_name) co_return text_member(each.as_object(), "state");
    co_return std::string();
  }

  Task<Result<boost::json::object>> deploy() {
    boost::json::object release{{"main", "main"}};
    release["files"].emplace_object()["main.lua"] = demo_application_source;
    release["settings"].emplace_object()["mark"] = demo_mark;
    return routes_.call({.path = "/applications/deploy", .body = {{"name", demo_name}, {"release", release}}});
  }

  Task<Result<boost::json::object>> call(const char* function, boost::json::array arguments) {
    boost::json::object body{{"name", demo_name}, {"function", function}};
    body["arguments"] = std::move(arguments);
    return routes_.call({.path = "/applications/call", .body = std::move(body)});
  }

  RouteClient routes_;
};

Result<std::unique_ptr<DemoPart>> open_applications_demo(const DemoAccess& access) {
  TRY(RouteClient routes, RouteClient::open(access.core, access.data, {.absent = "the nodes run no applications"}));
  return std::make_unique<ApplicationsDemo>(std::move(routes));
}

}  // namespace

DemoPartKind applications_demo() {
  return {.service = "applications",
          .makes = "the application asterism_demo, which counts the orders of each item",
          .look = "app call asterism_demo sold",
          .orders_at_once = 2,
          .open = open_applications_demo};
}

}  // namespace asterism
