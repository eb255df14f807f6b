#include "engine/runtime/compute.h"

#include <sys/resource.h>

#include <future>
#include <thread>

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/test_core.h"

namespace asterism {
namespace {

struct RealComputeTest : TestCore {
  Task<void> compute(std::move_only_function<Result<int>()> work) {
    result = co_await run_computation(core.compute(), 1ms, std::move(work));
  }
  Result<int> result = -1;
  std::promise<void> release;
  std::shared_future<void> released = release.get_future();
};

TEST_F(RealComputeTest, StartsAThreadOfLowPriorityOnFirstUse) {
  const auto threads = list_folder("/proc/self/task").value();
  const int own_priority = getpriority(PRIO_PROCESS, 0);
  run(compute([] { return gettid(); }));
  EXPECT_EQ(std::count(threads.begin(), threads.end(), std::to_string(result.value())), 0);
  EXPECT_GE(getpriority(PRIO_PROCESS, static_cast<id_t>(*result)), 10);
  EXPECT_EQ(getpriority(PRIO_PROCESS, 0), own_priority);
}

TEST_F(RealComputeTest, AFullQueueRejectsWorkAndDelaysNoSync) {
  size_t ended = 0;
  for (size_t i = 0; i < computations_max; ++i)
    core.compute().run(1ms, [gate = released] { gate.wait(); }, [&](Status status) { ended += status.has_value(); });
  run(compute([] { return 1; }));
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, ErrorCode::overloaded);
  const auto disk = core.open_disk(folder).value();
  bool synced = false;
  disk->sync_directory("", [&](Status status) { synced = status.has_value(); });
  EXPECT_TRUE(core.run_until([&] { return synced; }, 20s));
  release.set_value();
  EXPECT_TRUE(core.run_until([&] { return ended == computations_max; }, 20s));
}

TEST_F(RealComputeTest, TheSnapshotOutlivesACancelledTaskAndIsDestroyedOnTheCore) {
  bool started = false;
  std::optional<std::thread::id> destroyed_on;
  int value = 7;
  std::shared_ptr<int> snapshot(&value, [&](int*) { destroyed_on = std::this_thread::get_id(); });
  group.spawn(compute([&, gate = released, owned = std::move(snapshot)] {
    core.wake_with([&] { started = true; });
    gate.wait();
    return *owned;
  }));
  EXPECT_TRUE(core.run_until([&] { return started; }, 20s));
  group.cancel();
  EXPECT_FALSE(destroyed_on);
  release.set_value();
  EXPECT_TRUE(core.run_until([&] { return destroyed_on == std::this_thread::get_id(); }, 20s));
  EXPECT_EQ(result.value(), -1);
}

}  // namespace
}  // namespace asterism
