#include "services/applications/simulation/workload.h"

#include <set>

#include "front/http/http_client.h"
#include "services/applications/effects.h"
#include "services/applications/erlang/term_json.h"
#include "services/applications/simulation/object_workload.h"
#include "services/applications/simulation/route_workload.h"

namespace asterism::applications {

namespace {

constexpr uint16_t simulated_own_port = 8080;
constexpr size_t adders = 2, probers = 6;

/// The count is kept in memory, so that an instance which should have ended gives wrong answers. So does a
/// new version whose `init` has not run.
constexpr std::string_view counter_source = R"(
local counter, count = {}, 0
function counter.init()
  count = state.get("count") or 0
  process.supervise{children = {{name = "epoch", run = function()
    process.serve{get = function() return app.epoch end}
  end}}}
end
function counter.add()
  state.put("count", count + 1)
  count = count + 1
  return count
end
function counter.http() return tostring(process.call("epoch", "get")) end
return counter
)";

/// Makes a version that cannot be loaded into a running instance.
constexpr std::string_view failing_upgrade = R"(counter.upgrade = function() error("as planned") end )";

class CounterWorkload final : public RouteWorkload {
 public:
  CounterWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict, Random& plan)
      : RouteWorkload(cluster, verdict), operates_(plan.chance(0.5)) {}

  std::string describe() const override { return operates_ ? "an application that is changed" : "an application"; }

  Task<void> set_up() override {
    if (!co_await insist("deploy", deployment("counter"))) co_return;
    // A second application has a count, and is removed.
    if (!co_await insist("deploy", deployment("other")) || !co_await insist("call", addition("other"))) co_return;
    co_await insist("stop", named({{"name", Term::binary("other")}}));
  }

  void start() override {
    for (size_t i = 0; i < adders; ++i) add_client(i, keep_adding(i % cluster_.clients()));
    for (size_t i = 0; i < probers; ++i) add_client(i, keep_probing(i % cluster_.clients()));
    if (operates_) add_client(0, operate());
  }

  Task<void> change_late() override {
    const Term name = named({{"name", Term::binary("other")}});
    for (size_t i = 0; i < attempts_max; ++i, co_await sleep_for(200ms))
      if (const auto gone = co_await post(0, "remove", name); gone || gone.error().code == ErrorCode::not_found)
        co_return;
    verdict_.fail("the stopped application cannot be removed");
  }

  Task<void> final_check() override {
    if (!co_await insist("start", named({{"name", Term::binary("counter")}}))) co_return;
    size_t attempts = 0;
    for (; attempts < attempts_max && !co_await add(0); ++attempts) co_await sleep_for(200ms);
    if (attempts == attempts_max) verdict_.fail("the application does not answer after all faults have ended");
    if (!co_await insist("deploy", deployment("other"))) co_return;
    const auto fresh = co_await insist("call", addition("other"));
    if (fresh && result_in(*fresh) > attempts_)
      verdict_.fail(
          fmt::format("a new application counts from {}: it has the state of a removed one", result_in(*fresh)));
  }

 private:
  static Term deployment(const std::string& name, std::string_view addition = "") {
    Bytes source(counter_source);
    source.insert(source.rfind("return counter"), addition);
    const Term files = named({{"main.lua", Term::binary(std::move(source))}});
    const Term port = name == "counter" ? Term::integer(simulated_own_port) : Term::nil();
    return named({{"name", Term::binary(name)},
                  {"release", named({{"files", files}, {"main", Term::binary("main")}, {"port", port}})}});
  }
  static Term addition(const std::string& name) {
    return named({{"name", Term::binary(name)}, {"function", Term::binary("add")}});
  }
  static int64_t result_in(const Term& answer) { return answer[1].number(); }

  Task<bool> add(size_t client) {
    const int64_t before = highest_;
    ++sent_;
    const auto answer = co_await post(client, "call", addition("counter"));
    if (!answer) co_return false;
    ++operations_;
    const int64_t count = result_in(*answer);
    if (count <= before || count > sent_ || !counts_.insert(count).second)
      verdict_.fail(
          fmt::format("an application counts {} after {} was acknowledged, of {} additions", count, highest_, sent_));
    highest_ = std::max(highest_, count);
    co_return true;
  }

  Task<void> keep_adding(size_t client) {
    for (; goes_on(); co_await sleep_for(random_.between(20, 200) * 1ms)) co_await add(client);
  }

  /// Asks the application's own port on any node.
  Task<void> keep_probing(size_t client) {
    for (; goes_on(); co_await sleep_for(random_.between(50, 300) * 1ms)) {
      const int64_t before = latest_epoch_;
      const auto response = co_await http_call(cluster_.client_machine(client).network(),
                                               {.to = some_address(simulated_own_port), .limit = 1s});
      if (!response || response->status != 200) continue;
      ++operations_;
      const int64_t epoch = term_from_json(response->body).value_or(Term()).number();
      if (epoch < before)
        verdict_.fail(fmt::format("two instances of an application run: epoch {} answers after {} did", epoch, before));
      latest_epoch_ = std::max(latest_epoch_, epoch);
    }
  }

  Task<void> operate() {
    const Term name = Term::binary("counter"), only_name = named({{"name", name}});
    for (; goes_on(); co_await sleep_for(random_.between(500, 3000) * 1ms)) {
      const uint64_t choice = random_.below(5);
      const Term node = Term::binary(fmt::format("n{}", cluster_.some_node(random_) + 1));
      if (choice == 0) (void)co_await post(0, "move", named({{"name", name}, {"node", node}}));
      if (choice == 1) (void)co_await post(0, "deploy", deployment("counter"));
      if (choice == 2) (void)co_await post(0, "rollback", only_name);
      if (choice == 4) (void)co_await post(0, "deploy", deployment("counter", failing_upgrade));
      if (choice != 3) continue;
      (void)co_await post(0, "stop", only_name);
      co_await sleep_for(random_.between(0, 600) * 1ms);
      (void)co_await post(0, "start", only_name);
    }
  }

  const bool operates_;
  int64_t sent_ = 0, highest_ = 0, latest_epoch_ = 0;
  std::set<int64_t> counts_;
};

}  // namespace

std::unique_ptr<simulation::Workload> make_application_workload(simulation::ClientView& cluster,
                                                                simulation::Verdict& verdict, Random& plan) {
  if (plan.chance(0.5)) return objects::make_object_workload(cluster, verdict);
  return simulation::make_workload<CounterWorkload>(cluster, verdict, plan);
}

}  // namespace asterism::applications
