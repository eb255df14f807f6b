#include "services/applications/objects/tenure.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/sim_network.h"
#include "front/groups/test_splits.h"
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
  set_timers = function(self, count, due_ms, busy_ms)
    for i = 1, count do timer.set(tostring(i), due_ms, busy_ms) end
  end,
  timer = function(self, name, busy_ms)
    self.runs = (self.runs or 0) + 1
    if name ~= tostring(self.runs) then self.is_out_of_order = true end
    if busy_ms > 0 then process.sleep(busy_ms) end
  end,
  fired = function(self) return self.is_out_of_order and -1 or self.runs or 0 end,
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
  /// Keys of objects that share one group.
  std::vector<Bytes> neighbours(size_t count) {
    std::vector<Bytes> keys;
    for (int i = 0; keys.size() < count; ++i)
      if (Bytes key = std::to_string(i); at(0).store->group_of(key) == at(0).store->group_of("key"))
        keys.push_back(std::move(key));
    return keys;
  }
  Outcome<Term> set_timers(const Bytes& key, int64_t count, Duration due_in, Duration busy) {
    const Term arguments =
        Term::list({Term::binary(key), Term::integer(count), Term::integer(due_in / 1ms), Term::integer(busy / 1ms)});
    return begin(holder_, at(holder_).node->servers().call("app", "set_timers", arguments, Instant::never()));
  }
  /// The timers that the object has begun; -1 if one came out of order.
  int64_t fired(const Bytes& key) {
    const Term arguments = Term::list({Term::binary(key)});
    const auto count =
        await(begin(holder_, at(holder_).node->servers().call("app", "fired", arguments, Instant::never())));
    return count ? count->number() : -2;
  }
  /// Whether a new timer of the object fires within that time.
  bool fires_within(const Bytes& key, Duration limit) {
    EXPECT_TRUE(await(set_timers(key, 1, 0s, 0s)));
    simulation_.run_for(limit);
    return fired(key) == 1;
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
    constexpr int64_t steps = 400;  // outlast an election and a lease
    const auto cut_off = call(holder_, "work", steps);
    simulation_.run_for(290ms);
    const auto third = static_cast<uint32_t>((holder_ + 2) % 3);
    simulation_.network().partition({static_cast<uint32_t>(holder_)}, {static_cast<uint32_t>(other_), third});
    // A call that was sent to the holder has an unknown outcome.
    Result<Term> done = await(call(other_, "work", 1));
    if (!done) done = await(call(other_, "work", 1));
    EXPECT_EQ(done.value_or(Term()).number(), 1);
    EXPECT_FALSE(await(cut_off));
    EXPECT_LT(std::ssize(times_at(holder_)), steps);
    const std::vector<int64_t> later = times_at(other_).empty() ? times_at(third) : times_at(other_);
    return (later.at(0) - times_at(holder_).back()) * 1us;
  }

  /// Keys of the first group, which splits first: those that stay and those that move, in turn.
  static std::vector<Bytes> splitting_keys(size_t count) {
    std::vector<Bytes> keys;
    for (int i = 0; keys.size() < count; ++i)
      if (Bytes key = std::to_string(i); group_set::group_of(key, 48) == keys.size() % 2 * 24) keys.push_back(key);
    return keys;
  }
  Outcome<Term> work(const Bytes& key, int64_t steps) {
    const Term arguments = Term::list({Term::binary(key), Term::integer(steps)});
    return begin(other_, at(other_).node->servers().call("app", "work", arguments, Instant::never()));
  }
  void split() {
    ASSERT_TRUE(await(begin(0, group_set::begin_split(at(0), "objects", Store::root_groups, Store::root_groups))));
    const auto has_split = [&](size_t node) { return at(node).store->count() > Store::root_groups; };
    ASSERT_TRUE(simulation_.run_until([&] { return has_split(0) && has_split(1) && has_split(2); }, 30s));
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

TEST_F(ObjectTenure, ASplitFailsNoCallAndMovesStateAndTimers) {
  start();
  const std::vector<Bytes> keys = splitting_keys(2);
  for (const Bytes& key : keys) ASSERT_TRUE(await(set_timers(key, 3, 20s, 0s)));
  std::vector<Outcome<Term>> calls;
  for (size_t i = 0; i < 20; ++i) calls.push_back(work(keys[i % 2], 25));
  split();
  EXPECT_FALSE(calls.back()->has_value()) << "the split has waited for all calls";
  for (size_t i = 0; i < calls.size(); ++i) EXPECT_EQ(await(calls[i]).value_or(Term()).number(), i / 2 + 1) << i;
  simulation_.run_for(20s);
  for (const Bytes& key : keys) EXPECT_EQ(fired(key), 3) << key;
  EXPECT_EQ(at(0).store->group_of(keys[1]), Store::root_groups);
  const proto::Usage usage = await(begin(0, at(0).store->usage(7, Instant::never()))).value();
  EXPECT_EQ(usage.objects(), 2U);
  EXPECT_EQ(usage.timers(), 0U);
}

TEST_F(ObjectTenure, ABackupThatMeetsASplitHasEachObjectOnce) {
  start();
  const std::vector<Bytes> keys = splitting_keys(2500);
  std::vector<proto::Object> objects(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    objects[i].set_key(keys[i]);
    objects[i].add_values()->set_encoded("x");
  }
  ASSERT_TRUE(await(begin(0, at(0).store->restore(7, "app", objects, Instant::never()))));
  std::multiset<Bytes> visited;
  const auto visitor = [&](const proto::Object& object) -> Task<Status> {
    while (at(0).store->count() == Store::root_groups) co_await sleep_for(1ms);
    visited.insert(object.key());
    co_return Status();
  };
  const auto backup = begin(0, at(0).store->visit(7, visitor));
  simulation_.run_for(1s);
  split();
  ASSERT_TRUE(await(backup));
  EXPECT_EQ(visited, std::multiset(keys.begin(), keys.end()));
  simulation_.run_for(5s);
  EXPECT_EQ(await(begin(0, at(0).store->usage(7, Instant::never()))).value().objects(), keys.size());
}

TEST_F(ObjectTenure, AnObjectWithManyDueTimersDelaysNoOther) {
  start();
  const std::vector<Bytes> keys = neighbours(2);
  ASSERT_TRUE(await(set_timers(keys[0], 1200, 0s, 500ms)));
  EXPECT_TRUE(fires_within(keys[1], 200ms));
}

TEST_F(ObjectTenure, MoreBusyObjectsThanPlacesTakeTurns) {
  start();
  std::vector<Bytes> keys = neighbours(TimerRunner::places_max + 11);
  const Bytes other = keys.back();
  keys.pop_back();
  std::vector<Outcome<Term>> calls;
  for (const Bytes& key : keys) calls.push_back(set_timers(key, 10, 0s, 1s));
  for (const auto& each : calls) ASSERT_TRUE(await(each));
  EXPECT_TRUE(fires_within(other, 3s));
  simulation_.run_for(15s);
  for (const Bytes& key : keys) EXPECT_EQ(fired(key), 10) << key;
}

TEST_F(ObjectTenure, TheTimersOfAnObjectFireOnceAndInOrder) {
  start();
  ASSERT_TRUE(await(set_timers("key", 1200, 0s, 0s)));
  simulation_.run_for(20s);
  EXPECT_EQ(fired("key"), 1200);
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
