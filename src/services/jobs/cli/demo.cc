// The demo's part of jobs: it sums the orders by item, again and again.
#include <boost/json.hpp>

#include "engine/runtime/real/secret.h"
#include "front/command/ask_nodes.h"
#include "front/command/demo_part.h"
#include "front/command/route_client.h"
#include "services/jobs/cli/commands.h"
#include "services/jobs/records/job_table.h"

namespace asterism {
namespace {

class JobsDemo final : public DemoPart {
 public:
  JobsDemo(const DemoAccess& access, RouteClient routes)
      : core_(access.core), owner_(access.owner), routes_(std::move(routes)) {}

  Task<Status> set_up() override { co_return Status(); }

  Task<Status> serve(ShopOrders) override {
    CO_TRY(const boost::json::object listed, co_await routes_.call({.path = "/jobs/list", .repeatable = true}));
    if (core_.clock().now() < next_run_ || !has_room(array_member(listed, "jobs"))) co_return Status();
    const boost::json::array arguments{"sum",
                                       "-input",
                                       fmt::format("table:{}(item,total)", demo_orders_table),
                                       "-output",
                                       fmt::format("{}/sales", demo_directory),
                                       "-update",
                                       fmt::format("-Dmapreduce.job.name={}", demo_name)};
    const boost::json::object request{
        {"request", to_hex(secret_bytes(16))}, {"user", owner_}, {"arguments", arguments}};
    CO_TRY_STATUS(co_await routes_.call({.path = "/jobs/run", .body = request, .repeatable = true}));
    next_run_ = core_.clock().now() + run_every;
    co_return Status();
  }

 private:
  static constexpr Duration run_every = 30s;

  /// False while the last run goes on, and if a new job would evict a user's from the list. `jobs`: the newest first.
  static bool has_room(const boost::json::array& jobs) {
    const auto is_own = [](const boost::json::value& job) { return text_member(job.as_object(), "name") == demo_name; };
    const auto is_own_and_live = [&](const boost::json::value& job) {
      return is_own(job) && text_member(job.as_object(), "phase") != "ended";
    };
    if (std::ranges::any_of(jobs, is_own_and_live)) return false;
    return jobs.size() < jobs::kept_jobs_max || is_own(jobs.back());
  }

  RealCore& core_;
  const std::string owner_;
  RouteClient routes_;
  Instant next_run_{};
};

Result<std::unique_ptr<DemoPart>> open_jobs_demo(const DemoAccess& access) {
  TRY(RouteClient routes, RouteClient::open(access.core, access.data, {.absent = "the nodes run no jobs"}));
  return std::make_unique<JobsDemo>(access, std::move(routes));
}

}  // namespace

DemoPartKind jobs_demo() {
  return {.service = "jobs",
          .needs = {"tables", "files"},
          .makes = "a job that sums the table's orders by item, every 30 s",
          .look = "fs cat /asterism_demo/sales/part-00000",
          .orders_at_once = 10,
          .open = open_jobs_demo};
}

}  // namespace asterism
