// The demo's part of queues: orders wait in a queue until they are packed.
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/demo_part.h"
#include "services/queues/cli/commands.h"

namespace asterism {
namespace {

class QueuesDemo final : public DemoPart {
 public:
  explicit QueuesDemo(RouteClient routes) : routes_(std::move(routes)) {}

  Task<Status> set_up() override {
    const auto existing = co_await call("show", {{"name", demo_name}});
    if (!existing && existing.error().code != ErrorCode::not_found) co_return fail(existing.error());
    const boost::json::value* mark = existing ? find_member(*existing, "arguments.mark") : nullptr;
    if (existing && (mark == nullptr || *mark != demo_mark))
      co_return fail(ErrorCode::already_exists, "the queue {} is not the demo's", demo_name);
    const boost::json::object arguments{{"mark", demo_mark}};
    CO_TRY_STATUS(co_await call("declare", {{"name", demo_name}, {"durable", true}, {"arguments", arguments}}));
    co_return Status();
  }

  Task<Status> serve(ShopOrders orders) override {
    for (const ShopOrder& order : orders) {
      CO_TRY_STATUS(
          co_await call("publish", {{"routing_key", demo_name}, {"payload", fmt::format("pack: {}", order.item)}}));
      if (++published_ % packed_at_once != 0) continue;
      CO_TRY_STATUS(
          co_await call("get", {{"name", demo_name}, {"count", packed_at_once}, {"ackmode", "ack_requeue_false"}}));
    }
    co_return Status();
  }

 private:
  static constexpr uint64_t packed_at_once = 20;

  Task<Result<boost::json::object>> call(const std::string& action, boost::json::object body) {
    return routes_.call({.path = "/queues/" + action, .body = std::move(body), .repeatable = true});
  }

  RouteClient routes_;
  uint64_t published_ = 0;
};

Result<std::unique_ptr<DemoPart>> open_queues_demo(const DemoAccess& access) {
  TRY(RouteClient routes, open_queues(access.core, access.data));
  return std::make_unique<QueuesDemo>(std::move(routes));
}

}  // namespace

DemoPartKind queues_demo() {
  return {.service = "queues",
          .makes = "the queue asterism_demo, in which orders wait to be packed",
          .look = "queue show asterism_demo",
          .open = open_queues_demo};
}

}  // namespace asterism
