#include "engine/runtime/fiber.h"

#include <gtest/gtest.h>

#include "engine/runtime/task_group.h"

namespace asterism {
namespace {

class Fibers : public testing::Test {
 protected:
  struct SetClock final : Clock {
    Instant now() const override { return time; }
    WallTime wall_now() const override { return {}; }
    Duration thread_time() const override { return time - Instant() - blocked; }
    Instant time = Instant() + 1s;
    Duration blocked{0};
  };

  static Task<void> run_fiber(Executor& on, std::move_only_function<void()> function) {
    Fiber fiber(on, std::move(function));
    if (!fiber.resume()) co_await fiber.finish();
  }
  static Task<void> call(std::function<void()> function) {
    function();
    co_return;
  }
  void spawn(std::move_only_function<void()> function) { tasks.spawn(run_fiber(executor, std::move(function))); }
  void run_all() {
    while (tasks.size() > 0) {
      executor.run(64);
      if (executor.idle()) clock.time = executor.next_deadline().value_or(clock.time);
    }
  }

  SetClock clock;
  Executor executor{clock};
  TaskGroup tasks{executor};
  const uint64_t slice = executor.slice_work();
};

TEST_F(Fibers, GiveWayAfterASliceOfCountedWork) {
  uint64_t spent = 0;
  Fiber fiber(executor, [&] {
    for (; spent < 3 * slice + 5; ++spent) spend_work(1);
  });
  EXPECT_FALSE(fiber.resume());
  EXPECT_EQ(spent, slice - 1);
  EXPECT_FALSE(fiber.resume());
  EXPECT_FALSE(fiber.resume());
  EXPECT_TRUE(fiber.resume());
  EXPECT_FALSE(fiber.was_stopped());
  EXPECT_TRUE(spend_work(100 * slice)) << "outside a fiber it only counts";
}

TEST_F(Fibers, GiveWayByTheClockWhereWorkIsCountedTooLow) {
  const Instant began = clock.time;
  Fiber fiber(executor, [&] {
    for (; spend_work(1); clock.time = clock.time + 5 * work_unit) {
    }
  });
  EXPECT_FALSE(fiber.resume());
  EXPECT_LE(clock.time - began, 2ms);
}

TEST_F(Fibers, TakeTurnsWithOneAnotherAndWithShortWork) {
  std::string order;
  for (const char name : {'a', 'b'})
    spawn([&, name] {
      for (int i = 0; i < 3; ++i) {
        order += name;
        spend_work(slice);
      }
    });
  executor.run(64);
  tasks.spawn(call([&] { order += '-'; }));
  run_all();
  EXPECT_EQ(order, "aba-bab");
}

TEST_F(Fibers, UnwindWhenTheirTaskIsCancelled) {
  const auto owned = std::make_shared<int>();
  bool has_returned = false;
  spawn([&] {
    const std::vector<std::shared_ptr<int>> on_its_stack{owned};
    while (spend_work(10)) ++*on_its_stack[0];
    has_returned = true;
  });
  executor.run(64);
  EXPECT_EQ(owned.use_count(), 2);
  tasks.cancel();
  EXPECT_TRUE(has_returned);
  EXPECT_EQ(owned.use_count(), 1);
}

TEST_F(Fibers, NeverBeginOnceStopped) {
  Fiber fiber(executor, [] { ADD_FAILURE(); });
  fiber.stop();
  EXPECT_TRUE(fiber.resume());
  EXPECT_TRUE(fiber.was_stopped());
}

TEST_F(Fibers, HoldMuchMemoryOneAtATime) {
  std::string order;
  for (const char name : {'a', 'b', 'c'})
    spawn([&, name] {
      EXPECT_TRUE(claim_much_memory());
      for (int i = 0; i < 3; ++i) {
        order += name;
        spend_work(slice);
      }
    });
  run_all();
  EXPECT_EQ(order, "aaabbbccc");
}

TEST_F(Fibers, AreChargedToTheAccountThatSpawnedThem) {
  for (const LoopAccount account : {LoopAccount{1}, LoopAccount{2}}) {
    const ChargedTo charged(executor.meter(), account);
    spawn([&, account] {
      for (int i = 0; i < 4; ++i) {
        clock.time = clock.time + account * 1ms;
        spend_work(slice);
      }
    });
  }
  run_all();
  EXPECT_EQ(executor.meter().time_of(0), 0ms);
  EXPECT_EQ(executor.meter().time_of(1), 4ms);
  EXPECT_EQ(executor.meter().time_of(2), 8ms);
}

TEST_F(Fibers, AHoldNamesItsLongestPartAndCountsProcessorTimeAlone) {
  std::vector<LoopMeter::Timed> holds;
  executor.meter().on_hold([&](const LoopMeter::Timed& hold) { holds.push_back(hold); });
  const auto add_step = [&](LoopAccount account, std::string_view operation, Duration time, Duration blocked = 0s) {
    const ChargedTo charged(executor.meter(), account);
    tasks.spawn(call([=, this] {
      name_operation(operation);
      clock.time = clock.time + time;
      clock.blocked += blocked;
    }));
  };
  add_step(1, "short", 5ms);
  add_step(2, "long", 60ms);
  add_step(2, "later", 5ms);
  run_all();
  add_step(1, "waits for the disk", 500ms, 490ms);
  run_all();
  ASSERT_EQ(holds.size(), 1u);
  EXPECT_EQ(holds[0].account, 2);
  EXPECT_EQ(holds[0].operation, "long");
  EXPECT_EQ(holds[0].time, 65ms) << "the later step is in the next turn";
}

TEST_F(Fibers, TheMeterKeepsTheSlowestRequestsOfAMinute) {
  LoopMeter& meter = executor.meter();
  meter.note_request("quick", 10ms);
  for (int i = 1; i <= 7; ++i) meter.note_request(std::to_string(i), i * 100ms);
  ASSERT_EQ(meter.slow_requests().size(), LoopMeter::slow_requests_max);
  EXPECT_EQ(meter.slow_requests().front().operation, "7");
  EXPECT_EQ(meter.slow_requests().back().operation, "3");
  clock.time = clock.time + 61s;
  meter.note_request("new", 60ms);
  ASSERT_EQ(meter.slow_requests().size(), 1u);
  EXPECT_EQ(meter.slow_requests()[0].operation, "new");
}

}  // namespace
}  // namespace asterism
