// The demo's part of swarms: the nodes seed the catalogue, and customers ask the tracker for its seeds.
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/demo_part.h"
#include "front/command/route_client.h"
#include "services/swarms/cli/commands.h"
#include "services/swarms/wire/magnet.h"
#include "services/swarms/wire/tracker_wire.h"

namespace asterism {
namespace {

class SwarmsDemo final : public DemoPart {
 public:
  SwarmsDemo(const DemoAccess& access, RouteClient routes, std::vector<NodeConfig> trackers)
      : core_(access.core), owner_(access.owner), routes_(std::move(routes)), trackers_(std::move(trackers)) {}

  /// Seeding the same file again changes nothing.
  Task<Status> set_up() override {
    CO_TRY(const boost::json::object begun, co_await ask("make", {{"path", demo_catalogue_file}, {"seed", true}}));
    while (true) {
      CO_TRY(const boost::json::object state, co_await ask("making", begun));
      if (state.contains("magnet")) {
        CO_TRY(const swarms::Magnet link, swarms::parse_magnet(exact_text_member(state, "magnet")));
        swarm_ = link.id();
        co_return Status();
      }
      co_await sleep_for(look_every);
    }
  }

  /// The trackers take turns; one that cannot be reached is passed over.
  Task<Status> serve(ShopOrders orders) override {
    // With port 0 the tracker does not list the customer as a peer.
    const swarms::Announce announce{
        .swarm = swarm_, .peer_id = fmt::format("{:020}", orders.front().number), .left = 1};
    Result<HttpResponse> response;
    for (size_t tried = 0; tried < trackers_.size(); ++tried) {
      turn_ = (turn_ + 1) % trackers_.size();
      response = co_await http_call(core_.network(), {.to = trackers_[turn_].service_address("tracker"),
                                                      .target = "/announce?" + swarms::announce_query(announce)});
      if (response) break;
    }
    if (!response) co_return fail(response.error());
    const auto answer = swarms::parse_announced(response->body);
    if (!answer) co_return fail(ErrorCode::unsupported, "the tracker refuses: {}", answer.error().message);
    co_return Status();
  }

 private:
  static constexpr Duration look_every = 20ms;

  Task<Result<boost::json::object>> ask(std::string route, boost::json::object body) {
    body["user"] = owner_;
    return routes_.call({.path = "/swarms/" + route, .body = std::move(body), .repeatable = true});
  }

  RealCore& core_;
  const std::string owner_;
  RouteClient routes_;
  const std::vector<NodeConfig> trackers_;
  size_t turn_ = 0;
  Bytes swarm_;
};

Result<std::unique_ptr<DemoPart>> open_swarms_demo(const DemoAccess& access) {
  TRY(OpenedService trackers, open_service(access.core, access.data, "tracker", "serve no tracker"));
  TRY(RouteClient routes, RouteClient::open(access.core, access.data, {.absent = "the nodes serve no swarms"}));
  return std::make_unique<SwarmsDemo>(access, std::move(routes), std::move(trackers.nodes));
}

}  // namespace

DemoPartKind swarms_demo() {
  return {.service = "swarms",
          .needs = {"files"},
          .makes = "the catalogue as a torrent, for which customers ask the tracker",
          .look = "torrent list",
          .orders_at_once = 3,
          .open = open_swarms_demo};
}

}  // namespace asterism
