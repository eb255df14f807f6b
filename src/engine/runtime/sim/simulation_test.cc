#include "engine/runtime/sim/simulation.h"

#include <gtest/gtest.h>

#include <map>

#include "engine/base/hash.h"
#include "engine/runtime/io.h"
#include "engine/runtime/sim/faults.h"
#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/sim_network.h"
#include "engine/runtime/timeout.h"

namespace asterism::sim {
namespace {

TEST(Simulation, EventsRunInOrderOfTimeThenOfScheduling) {
  Simulation simulation(1, {.ties = SimulationOptions::Ties::in_order});
  std::string order;
  auto add = [&](char c) { return [&order, c] { order += c; }; };
  simulation.after(2ms, add('c'));
  simulation.after(1ms, add('a'));
  simulation.after(1ms, add('b'));
  EventId cancelled = simulation.after(1ms, add('x'));
  simulation.cancel(cancelled);
  simulation.cancel(cancelled);
  simulation.run_for(1ms);
  EXPECT_EQ(order, "ab");
  EXPECT_EQ(simulation.now(), Instant{1'000'000});
  simulation.run_for(1s);
  EXPECT_EQ(order, "abc");
  EXPECT_FALSE(simulation.step());
}

TEST(Simulation, ShuffledTiesComeInOtherOrdersBySeed) {
  std::map<std::string, int> orders;
  for (uint64_t seed = 0; seed < 60; ++seed) {
    Simulation simulation(seed, {.ties = SimulationOptions::Ties::shuffled});
    std::string order;
    for (char c : {'a', 'b', 'c'}) simulation.after(1ms, [&order, c] { order += c; });
    simulation.run_for(1ms);
    ++orders[order];
  }
  EXPECT_EQ(orders.size(), 6u);
}

TEST(Simulation, RandomNumbersAreTheSameEverywhere) {
  SeededRandom random(42);
  const uint64_t first = random.next(), second = random.next();
  EXPECT_EQ(first, 1546998764402558742u);
  EXPECT_EQ(second, 6990951692964543102u);
  Duration sum{0};
  for (int i = 0; i < 10'000; ++i) sum += random_exponential(random, 1ms);
  EXPECT_NEAR(static_cast<double>(sum.count()) / 10'000 / 1e6, 1.0, 0.1);
}

TEST(Machine, ClocksDriftStepAndTimersFollow) {
  Simulation simulation(3);
  Machine& fast = simulation.add_machine({.drift_ppm = 100'000});
  Machine& exact = simulation.add_machine({});
  fast.start();
  exact.start();
  std::vector<std::pair<uint32_t, Instant>> woke;
  auto sleeper = [](Machine& machine, auto& out) -> Task<void> {
    co_await sleep_for(1100ms);
    out.emplace_back(machine.index(), machine.simulation().now());
  };
  for (Machine* machine : {&exact, &fast}) machine->spawn(sleeper(*machine, woke));
  const Instant fast_before = fast.clock().now();
  simulation.run_for(1s);
  EXPECT_EQ(fast.clock().now() - fast_before, 1100ms);
  simulation.run_for(1s);
  ASSERT_EQ(woke.size(), 2u);
  EXPECT_EQ(woke[0].first, fast.index());
  EXPECT_NEAR(static_cast<double>(woke[0].second.ns), 1e9, 1e6);
  const WallTime before = exact.clock().wall_now();
  exact.clock().step_wall(-5s);
  EXPECT_EQ(exact.clock().wall_now().us, before.us - 5'000'000);
}

TEST(Machine, AFrozenProcessDoesNotRunAndItsTimersAreLate) {
  Simulation simulation(4);
  Machine& machine = simulation.add_machine({});
  machine.start();
  std::vector<Instant> ticks;
  machine.spawn([](Machine& self, auto& out) -> Task<void> {
    while (true) {
      co_await sleep_for(10ms);
      out.push_back(self.simulation().now());
    }
  }(machine, ticks));
  simulation.run_for(105ms);
  const size_t before = ticks.size();
  EXPECT_GE(before, 9u);
  machine.freeze(1s);
  simulation.run_for(990ms);
  EXPECT_EQ(ticks.size(), before);
  simulation.run_for(20ms);
  EXPECT_GT(ticks.size(), before);
}

TEST(Machine, NothingOfACrashedProcessRunsAgain) {
  for (Crash kind : {Crash::kill, Crash::power}) {
    Simulation simulation(5);
    Machine& machine = simulation.add_machine({});
    int made = 0, alive = 0;
    uint64_t steps = 0;
    struct Busy : Process {
      Busy(Machine& on, int& alive_count, uint64_t& step_count) : machine(on), alive(alive_count), steps(step_count) {
        ++alive;
        machine.spawn(run());
      }
      ~Busy() override { --alive; }
      Task<void> run() {
        while (true) {
          ++steps;
          (void)(co_await make_directory(machine.disk(), "x")).has_value();
          co_await sleep_for(1us);
        }
      }
      Machine& machine;
      int& alive;
      uint64_t& steps;
    };
    machine.set_process([&](Machine& on) {
      ++made;
      return std::make_unique<Busy>(on, alive, steps);
    });
    machine.start();
    simulation.run_for(5ms);
    EXPECT_GT(steps, 10u);
    machine.crash(kind);
    EXPECT_EQ(alive, 0);
    const uint64_t then = steps;
    simulation.run_for(1s);
    EXPECT_EQ(steps, then);
    machine.start();
    simulation.run_for(5ms);
    EXPECT_GT(steps, then);
    machine.stop();
    EXPECT_TRUE(simulation.run_until([&] { return !machine.running(); }, 1s));
    EXPECT_EQ(alive, 0);
    EXPECT_EQ(made, 2);
  }
}

/// Each machine keeps a counter on its disk and tells its neighbours; clients of a sort.
struct Gossip : Process {
  Gossip(Machine& on, std::vector<Machine*>& everybody) : machine(on), all(everybody) {
    listener = std::move(machine.network().listen(machine.address(7000)).value());
    group.spawn(serve());
    group.spawn(talk());
  }
  Task<void> serve() {
    while (true) {
      auto stream = co_await accept(*listener);
      if (!stream) co_return;
      group.spawn(receive(std::move(*stream)));
    }
  }
  Task<void> receive(std::unique_ptr<Stream> stream) {
    while (true) {
      auto bytes = co_await read(*stream, 4096);
      if (!bytes || bytes->empty()) co_return;
      received += bytes->size();
    }
  }
  Task<Status> once(Machine& peer) {
    CO_TRY(auto stream, co_await connect(machine.network(), peer.address(7000)));
    for (int i = 0; i < 5; ++i) {
      CO_TRY_STATUS(co_await write(*stream, Bytes(1 + machine.random().below(3000), 'x')));
      co_await sleep_for(random_between(machine.random(), 1ms, 30ms));
    }
    co_return Status();
  }
  Task<void> talk() {
    SimDisk& disk = machine.disk();
    auto file = (co_await open(disk, "journal", OpenMode::append)).value_or(nullptr);
    if (!file) file = (co_await open(disk, "journal", OpenMode::create)).value_or(nullptr);
    while (file) {
      Machine& peer = *all[machine.random().below(all.size())];
      if (&peer == &machine) continue;
      const Status sent = co_await with_timeout(500ms, once(peer));
      machine.log("gossip").info("told {}: {}", peer.name(), sent ? "ok" : sent.error().to_string());
      (void)(co_await append(*file, Bytes("entry"))).has_value();
      (void)(co_await asterism::sync(*file)).has_value();
      if (sent) ++rounds;
    }
  }
  Machine& machine;
  std::vector<Machine*>& all;
  std::unique_ptr<Listener> listener;
  uint64_t received = 0, rounds = 0;
  TaskGroup group{machine.executor()};
};

struct GossipOutcome {
  uint64_t hash, events;
  bool converged;
  std::string faults, story;
};

GossipOutcome gossip(uint64_t seed) {
  Simulation simulation(seed);
  std::vector<Machine*> machines;
  for (int i = 0; i < 5; ++i) machines.push_back(&simulation.add_machine({}));
  for (Machine* machine : machines) {
    machine->set_process([&](Machine& on) { return std::make_unique<Gossip>(on, machines); });
    machine->start();
  }
  Nemesis nemesis(simulation, machines, FaultPlan::from(simulation.random(), 500ms), 2);
  nemesis.start();
  simulation.run_for(5s);
  nemesis.heal();
  std::vector<uint64_t> before;
  auto progress = [&](size_t i) { return static_cast<Gossip*>(machines[i]->process())->rounds; };
  for (size_t i = 0; i < machines.size(); ++i) before.push_back(progress(i));
  auto all_go_on = [&] {
    for (size_t i = 0; i < machines.size(); ++i)
      if (progress(i) < before[i] + 3) return false;
    return true;
  };
  const bool converged = simulation.run_until(all_go_on, 20s);
  return {simulation.trace_hash(), simulation.events_run(), converged, simulation.fault_summary(), simulation.story()};
}

TEST(Simulation, TheSameSeedRunsTheSameAndHealedMachinesGoOn) {
  std::map<uint64_t, uint64_t> hashes;
  uint64_t events = 0;
  std::string faults;
  for (uint64_t seed = 0; seed < 40; ++seed) {
    const GossipOutcome first = gossip(seed), second = gossip(seed);
    EXPECT_EQ(first.hash, second.hash) << seed;
    EXPECT_EQ(first.story, second.story) << seed;
    EXPECT_TRUE(first.converged) << first.story;
    hashes[first.hash] = seed;
    events += first.events;
    faults += first.faults;
  }
  EXPECT_EQ(hashes.size(), 40u) << "different seeds run alike";
  for (const char* kind : {"crash_kill", "crash_power", "freeze", "partition", "clog", "connection_reset",
                           "connection_refused", "half_open", "slow_disk", "clock_step", "clock_drift"})
    EXPECT_NE(faults.find(kind), std::string::npos) << kind << " never happened";
  RecordProperty("events", std::to_string(events));
}

TEST(Simulation, PrintsTraceHashesToCompareAcrossProcesses) {
  uint64_t all = 0;
  for (uint64_t seed = 100; seed < 110; ++seed) all = hash_combine(all, gossip(seed).hash);
  fmt::print("trace hash of seeds 100 to 109: {:016x}\n", all);
}

}  // namespace
}  // namespace asterism::sim
