#include "engine/runtime/compute.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/machine.h"

namespace asterism::sim {
namespace {

struct SimComputeTest : testing::Test {
  SimComputeTest() { machine.start(); }
  Task<void> count(Duration cost) {
    auto work = [counter = runs]() -> Result<int> { return ++*counter; };
    results.push_back(co_await run_computation(machine.compute(), cost, std::move(work)));
  }
  Simulation simulation{1};
  Machine& machine = simulation.add_machine({});
  std::shared_ptr<int> runs = std::make_shared<int>(0);
  std::vector<Result<int>> results;
};

TEST_F(SimComputeTest, TakesVirtualTimeOnTwoThreads) {
  for (const Duration cost : {100s, 1s, 0s}) machine.spawn(count(cost));
  simulation.run_for(999ms);
  EXPECT_TRUE(results.empty());
  simulation.run_for(1100ms);
  EXPECT_EQ(results.size(), 2u);
  simulation.run_for(200s);
  EXPECT_EQ(results.at(2).value(), 3);
}

TEST_F(SimComputeTest, ACrashDropsTheWorkAndFreesTheThreads) {
  for (int i = 0; i < 2; ++i) machine.spawn(count(100s));
  simulation.run_for(1s);
  machine.crash(Crash::kill);
  EXPECT_EQ(runs.use_count(), 1);
  machine.start();
  machine.spawn(count(1s));
  simulation.run_for(3s);
  EXPECT_EQ(*runs, 1);
  simulation.run_for(300s);
  EXPECT_EQ(*runs, 1);
}

TEST_F(SimComputeTest, CancelledWorkIsSkipped) {
  TaskGroup group(machine.executor());
  group.spawn(count(1s));
  simulation.run_for(1ms);
  group.cancel();
  simulation.run_for(3s);
  EXPECT_EQ(*runs, 0);
  EXPECT_EQ(runs.use_count(), 1);
}

TEST_F(SimComputeTest, RejectsWorkOverTheBound) {
  for (size_t i = 0; i <= computations_max; ++i) machine.spawn(count(1s));
  simulation.run_for(500ms);
  ASSERT_EQ(results.size(), 1u);
  EXPECT_EQ(results[0].error().code, ErrorCode::overloaded);
}

}  // namespace
}  // namespace asterism::sim
