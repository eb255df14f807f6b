#include "services/applications/simulation/object_workload.h"

#include <set>

#include "services/applications/effects.h"
#include "services/applications/simulation/route_workload.h"

namespace asterism::applications::objects {

namespace {

constexpr size_t simulated_objects = 3, object_adders = 2, object_readers = 6;

/// The count is kept in memory, so that an instance which should have ended gives wrong answers. So does an
/// addition that runs twice. The handler of every
/// third timer fails at first.
constexpr std::string_view object_source = R"(
local counter = {}
function counter:init() self.count = state.get("count") or 0 end
function counter:add(number)
  if state.get("added/" .. number) then return -1 end
  state.write{count = self.count + 1, ["added/" .. number] = true}
  self.count = self.count + 1
  if number % 2 == 0 then process.sleep(30) end
  return self.count
end
function counter:read() return self.count end
function counter:remind(number, ms) timer.set(tostring(number), ms, number) end
function counter:timer(name, number)
  if number % 3 == 0 and not state.get("failed/" .. name) then
    state.put("failed/" .. name, true)
    error("as planned")
  end
  state.put("rang/" .. name, true)
end
function counter:has_rung(number) return state.get("rang/" .. number) and 1 or 0 end
return counter
)";

class ObjectWorkload final : public RouteWorkload {
 public:
  ObjectWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict) : RouteWorkload(cluster, verdict) {}

  std::string describe() const override { return "objects of an application"; }

  Task<void> set_up() override {
    // A second application has a count, and is removed.
    for (const char* name : {"counters", "other"})
      if (!co_await insist("deploy", deployment(name))) co_return;
    if (co_await insist("call", call_of("other", "add", {0, 0})))
      co_await insist("stop", named({{"name", Term::binary("other")}}));
  }

  void start() override {
    for (size_t i = 0; i < object_adders; ++i) add_client(i, keep_counting(i % cluster_.clients(), true));
    for (size_t i = 0; i < object_readers; ++i) add_client(i, keep_counting(i % cluster_.clients(), false));
    add_client(0, keep_reminding());
    add_client(0, keep_deploying());
  }

  /// Leaves timers for the restart of all nodes.
  Task<void> change_late() override {
    const Term name = named({{"name", Term::binary("other")}});
    for (size_t i = 0; i < attempts_max; ++i, co_await sleep_for(200ms))
      if (const auto gone = co_await post(0, "remove", name); gone || gone.error().code == ErrorCode::not_found) break;
    for (size_t i = 0; i < simulated_objects; ++i) co_await remind(5000);
  }

  Task<void> final_check() override {
    for (const int64_t number : timers_) {
      const Term question = call_of("counters", "has_rung", {number % int64_t{simulated_objects}, number});
      for (size_t attempt = 0; !verdict_.failed(); ++attempt) {
        const auto rang = co_await insist("call", question);
        if (!rang || result_of(*rang) == 1) break;
        if (attempt == attempts_max)
          verdict_.fail(fmt::format("the acknowledged timer {} of an object never runs", number));
        co_await sleep_for(500ms);
      }
    }
    for (size_t object = 0; object < simulated_objects && !verdict_.failed(); ++object) {
      const auto answer = co_await insist("call", call_of("counters", "read", {static_cast<int64_t>(object)}));
      if (answer) check(object, result_of(*answer), counters_[object].highest);
    }
    if (verdict_.failed() || !co_await insist("deploy", deployment("other"))) co_return;
    const auto fresh = co_await insist("call", call_of("other", "read", {0}));
    if (fresh && result_of(*fresh) != 0) verdict_.fail("a new application has the objects of a removed one");
  }

 private:
  struct Counter {
    int64_t sent = 0, highest = 0;  // additions; the highest answer
    std::set<int64_t> added;        // the answers to additions
  };

  static Term deployment(const std::string& name) {
    const Term files = named({{"main.lua", Term::binary(Bytes(object_source))}});
    const Term release = named({{"files", files}, {"main", Term::binary("main")}, {"objects", Term::boolean(true)}});
    return named({{"name", Term::binary(name)}, {"release", release}});
  }
  static Term call_of(const char* name, const char* function, const std::vector<int64_t>& numbers) {
    std::vector<Term> arguments;
    for (const int64_t number : numbers) arguments.push_back(Term::integer(number));
    return named({{"name", Term::binary(name)},
                  {"function", Term::binary(function)},
                  {"arguments", Term::list(std::move(arguments))}});
  }
  static int64_t result_of(const Term& answer) { return answer[1].number(); }

  void check(size_t object, int64_t count, int64_t least) {
    Counter& counter = counters_[object];
    if (count < least || count > counter.sent)
      verdict_.fail(fmt::format("object {} counts {}, where {} to {} is right", object, count, least, counter.sent));
    counter.highest = std::max(counter.highest, count);
  }

  Task<void> keep_counting(size_t client, bool adds) {
    for (; goes_on(); co_await sleep_for(random_.between(20, 200) * 1ms)) {
      const size_t object = random_.below(simulated_objects);
      Counter& counter = counters_[object];
      const int64_t least = counter.highest + (adds ? 1 : 0);
      if (adds) ++counter.sent;
      const Term request = call_of("counters", adds ? "add" : "read", {static_cast<int64_t>(object), counter.sent});
      const auto answer = co_await post(client, "call", request);
      if (!answer) continue;
      ++operations_;
      check(object, result_of(*answer), least);
      if (adds && !counter.added.insert(result_of(*answer)).second)
        verdict_.fail(fmt::format("two additions have made object {} count {}", object, result_of(*answer)));
    }
  }

  Task<void> remind(int64_t ms) {
    const int64_t number = ++reminders_;
    if (co_await post(0, "call", call_of("counters", "remind", {number % int64_t{simulated_objects}, number, ms})))
      timers_.push_back(number);
  }
  Task<void> keep_reminding() {
    for (; goes_on(); co_await sleep_for(random_.between(200, 1500) * 1ms))
      co_await remind(static_cast<int64_t>(random_.between(0, 4000)));
  }
  Task<void> keep_deploying() {
    for (; goes_on(); co_await sleep_for(random_.between(1000, 6000) * 1ms))
      if (random_.chance(0.5)) (void)co_await post(0, "deploy", deployment("counters"));
  }

  std::array<Counter, simulated_objects> counters_;
  int64_t reminders_ = 0;
  std::vector<int64_t> timers_;  // that were acknowledged
};

}  // namespace

std::unique_ptr<simulation::Workload> make_object_workload(simulation::ClientView& cluster,
                                                           simulation::Verdict& verdict) {
  return std::make_unique<ObjectWorkload>(cluster, verdict);
}

}  // namespace asterism::applications::objects
