#include "services/applications/objects/tenure.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/sim_network.h"
#include "front/service/test_service_member.h"
#include "services/applications/defects.h"
#include "services/applications/effects.h"
#include "services/applications/erlang/external.h"
#include "services/applications/service/application_node.h"
#include "services/applications/settings.h"

namespace asterism::applications::objects {
namespace tenure_test {

/// While `work` runs, its node's journal gets a line every 20 ms.
constexpr std::string_view source = R"(return {
  node = function() return app.node end,
  work = function(self, steps)
    for _ = 1, steps do print("runs") process.sleep(20) end
    state.put("done", (state.get("done") or 0) + 1)
    return state.get("done")
  end})";

struct ObjectMember final : TestServiceMember {
  ObjectMember(sim::Machine& on, MemberSetup chosen) : TestServiceMember(on, {}, std::move(chosen)) {
    for (const RpcMethod each : {method::object_call, method::give_up})
      rpc.handle(each, [this, each](RpcRequest request) { return node->objects().serve(each, std::move(request)); });
    boot([](ObjectMember& self) -> Task<Status> {
      CO_TRY_STATUS(co_await self.open());
      self.store.emplace(self);
      self.registry.emplace(self, std::bind_front(&Store::drop, &*self.store));
      CO_TRY_STATUS(co_await self.start_and_join());
      self.node.emplace(self.context(), *self.registry, *self.store, self.info(self.id.value - 1), false, 0);
      co_return Status();
    }(*this));
  }
  ~ObjectMember() override {
    calls.cancel();
    node.reset();
    if (registry) registry->stop();
    halt();
  }

  std::optional<Store> store;
  std::optional<RegistryGroup> registry;
  std::optional<ApplicationNode> node;
  TaskGroup calls{ports.executor};
};

class ObjectTenure : public testing::Test {
 protected:
  template <class T>
  using Outcome = std::shared_ptr<std::optional<Result<T>>>;

  void start(Defects defects = {}) {
    MemberSetup options;
    options.defects = std::move(defects);
    for (int i = 0; i < 3; ++i)
      simulation_.add_machine({}).set_process(
          [=](sim::Machine& on) { return std::make_unique<ObjectMember>(on, options); });
    for (int i = 0; i < 3; ++i) simulation_.machine(i).start();
    ASSERT_TRUE(simulation_.run_until([&] { return at(0).ready && at(1).ready && at(2).ready; }, 30s));
    const Term files = named({{"main.lua", Term::binary(Bytes(source))}});
    const Term release = named({{"files", files}, {"main", Term::binary("main")}, {"objects", Term::boolean(true)}});
    const command::Deploy deploy{.name = "app", .release = {release}, .objects_id = 7};
    ASSERT_TRUE(await(begin(0, at(0).registry->propose(deploy, Instant::never()))));
    const auto name = await(call(0, "node", 0));
    ASSERT_TRUE(name) << name.error().to_string();
    holder_ = name->text()[1] - '1';
    other_ = (holder_ + 1) % 3;
  }
  ObjectMember& at(size_t index) { return static_cast<ObjectMember&>(*simulation_.machine(index).process()); }

  template <class T>
  Outcome<T> begin(size_t node, Task<Result<T>> task) {
    auto outcome = std::make_shared<std::optional<Result<T>>>();
    at(node).calls.spawn([](Task<Result<T>> inner, Outcome<T> into) -> Task<void> {
      *into = co_await std::move(inner);
    }(std::move(task), outcome));
    return outcome;
  }
  template <class T>
  Result<T> await(const Outcome<T>& outcome) {
    if (!simulation_.run_until([&] { return outcome->has_value(); }, 60s))
      return fail(ErrorCode::timeout, "no outcome");
    return **outcome;
  }
  Outcome<Term> call(size_t node, const char* function, int64_t steps) {
    const Term arguments = Term::list({Term::binary("key"), Term::integer(steps)});
    return begin(node, at(node).node->servers().call("app", function, arguments, Instant::never()));
  }
  /// When the object has run on the node, in microseconds.
  std::vector<int64_t> times_at(size_t node) {
    const Bytes told = at(node).node->serve(method::inspect, {.from = {}, .payload = "app", .deadline = {}}).value();
    std::vector<int64_t> times;
    for (const Term& line : Inspection::from(decode_term(told).value()).lines)
      if (line.find("text")->text() == "runs") times.push_back(line.find("time_us")->number());
    return times;
  }

  /// Cuts the holder off during a long call. Returns the time from its last step to the first one of its successor.
  Duration gap_after_a_partition() {
    const auto cut_off = call(holder_, "work", 150);
    simulation_.run_for(290ms);
    const auto third = static_cast<uint32_t>((holder_ + 2) % 3);
    simulation_.network().partition({static_cast<uint32_t>(holder_)}, {static_cast<uint32_t>(other_), third});
    // A call that was sent to the holder has an unknown outcome.
    Result<Term> done = await(call(other_, "work", 1));
    if (!done) done = await(call(other_, "work", 1));
    EXPECT_EQ(done.value_or(Term()).number(), 1);
    EXPECT_FALSE(await(cut_off));
    const std::vector<int64_t> later = times_at(other_).empty() ? times_at(third) : times_at(other_);
    return (later.at(0) - times_at(holder_).back()) * 1us;
  }

  sim::Simulation simulation_{1};
  size_t holder_ = 0, other_ = 0;
};

TEST_F(ObjectTenure, AHolderThatIsCutOffStopsBeforeItsSuccessorStarts) {
  start();
  EXPECT_GT(gap_after_a_partition(), lease_time - own_lease_time);
}

TEST_F(ObjectTenure, WithoutItsLeaseBothWouldRun) {
  Defects defects;
  defects.plant(defect::run_without_lease);
  start(defects);
  EXPECT_LT(gap_after_a_partition(), 0s);
}

TEST_F(ObjectTenure, AHandOverFailsNoCallAndWaitsForNoLease) {
  start();
  const auto running = call(other_, "work", 25), waiting = call(holder_, "work", 25);
  simulation_.run_for(100ms);
  ASSERT_GT(at(holder_).host.hand_over(), 0u);
  EXPECT_EQ(await(running).value_or(Term()).number() + await(waiting).value_or(Term()).number(), 1 + 2);
  const std::vector<int64_t> later = times_at(other_).empty() ? times_at((holder_ + 2) % 3) : times_at(other_);
  ASSERT_EQ(later.size(), 25u);
  EXPECT_LT((later.front() - times_at(holder_).back()) * 1us, lease_time / 2);
}

TEST_F(ObjectTenure, IdleObjectsAreUnloaded) {
  start();
  const size_t busy = at(holder_).node->objects().loaded_objects();
  simulation_.run_for(ObjectHost::idle_limit + 1s);
  EXPECT_EQ(busy, 1u);
  EXPECT_EQ(at(holder_).node->objects().loaded_objects(), 0u);
  EXPECT_EQ(await(call(other_, "work", 0)).value_or(Term()).number(), 1);
}

}  // namespace tenure_test
}  // namespace asterism::applications::objects
