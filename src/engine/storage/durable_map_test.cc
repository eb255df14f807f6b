#include "engine/storage/durable_map.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/machine.h"

namespace asterism {
namespace durable_map_test {

/// A machine that has such a map open while it runs.
struct Opened final : sim::Process {
  std::unique_ptr<DurableMap> map;
  TaskGroup tasks;
  explicit Opened(sim::Machine& machine) : tasks(machine.executor()) { tasks.spawn(open(machine)); }
  Task<void> open(sim::Machine& machine) {
    DurableMap::Options options{.directory = "one/two", .new_log_id = machine.random().next() | 1};
    options.memory_bytes = 64 << 10;
    options.background_compaction = false;
    auto opened = co_await DurableMap::open(machine.disk(), machine.executor(), options);
    EXPECT_TRUE(opened) << opened.error().to_string();
    if (opened) map = std::move(*opened);
  }
};

Bytes key(int number) { return fmt::format("{:06}", number); }

TEST(DurableMap, KeepsABeginningOfItsChanges) {
  constexpr int rounds = 8, changes = 300;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    sim::Simulation simulation(seed);
    sim::Machine& machine = simulation.add_machine({});
    machine.set_process([](sim::Machine& m) { return std::make_unique<Opened>(m); });
    const auto map = [&] { return static_cast<Opened*>(machine.process())->map.get(); };
    int there = 0;
    for (int round = 0; round < rounds; ++round) {
      machine.start();
      ASSERT_TRUE(simulation.run_until([&] { return map() != nullptr; }, 60s));
      // Each change moves the one key "last" and adds another.
      int last = 0;
      ASSERT_TRUE(map()->scan("0", "9", [&](BytesView found, BytesView) {
        EXPECT_EQ(found, key(last));
        return ++last > 0;
      }));
      ASSERT_GE(last, there) << "seed " << seed;
      if (last > 0) EXPECT_EQ(map()->get("last").value(), key(last - 1));
      const int end = last + changes;
      for (; last < end; ++last) {
        const OrderedMap::Change both[] = {{key(last), Bytes(400, 'x')}, {"last", key(last)}};
        ASSERT_TRUE(map()->apply(both));
        if (last % 50 == 0) simulation.run_for(3ms);
      }
      std::optional<Status> durable;
      machine.spawn([](DurableMap& of, std::optional<Status>& done) -> Task<void> { done = co_await of.durable(); }(
                                                                        *map(), durable));
      if (round % 2 == 0) {
        ASSERT_TRUE(simulation.run_until([&] { return durable.has_value(); }, 10s));
        ASSERT_TRUE(*durable);
        there = last;
      }
      machine.crash(round % 3 == 0 ? sim::Crash::kill : sim::Crash::power);
    }
    EXPECT_GE(there, changes);
  }
}

}  // namespace durable_map_test
}  // namespace asterism
