#include <gtest/gtest.h>

#include "engine/runtime/channel.h"
#include "engine/runtime/in_parallel.h"
#include "engine/runtime/one_shot.h"
#include "engine/runtime/periodic.h"
#include "engine/runtime/run_to_end.h"
#include "engine/runtime/task_group.h"
#include "engine/runtime/test_cancel.h"
#include "engine/runtime/timeout.h"

namespace asterism {
namespace {

struct HandClock : Clock {
  Instant at{0};
  Instant now() const override { return at; }
  WallTime wall_now() const override { return {at.ns / 1000}; }
};

struct RuntimeTest : testing::Test {
  HandClock clock;
  Executor executor{clock};
  TaskGroup group{executor};

  void run() { executor.run(1000); }
  void advance(Duration by) {
    clock.at = clock.at + by;
    run();
  }
};

struct Tracker {
  int& destroyed;
  ~Tracker() { ++destroyed; }
};

Task<int> add(int a, int b) { co_return a + b; }

TEST_F(RuntimeTest, TaskReturnsItsValue) {
  int sum = 0;
  group.spawn([](int& out) -> Task<void> { out = co_await add(2, 3); }(sum));
  EXPECT_EQ(sum, 0);
  run();
  EXPECT_EQ(sum, 5);
  EXPECT_EQ(group.size(), 0u);
}

TEST_F(RuntimeTest, SleepWakesAtItsInstantInOrder) {
  std::vector<int> order;
  auto sleeper = [](std::vector<int>& out, int ms) -> Task<void> {
    co_await sleep_for(std::chrono::milliseconds(ms));
    out.push_back(ms);
  };
  for (int ms : {30, 10, 20, 40, 5}) group.spawn(sleeper(order, ms));
  run();
  EXPECT_EQ(executor.next_deadline(), Instant{5'000'000});
  advance(25ms);
  EXPECT_EQ(order, (std::vector<int>{5, 10, 20}));
  group.cancel();
  EXPECT_EQ(executor.next_deadline(), std::nullopt);
}

TEST_F(RuntimeTest, CancellingDestroysTheWholeStackOfFrames) {
  int destroyed = 0;
  auto inner = [](int& count) -> Task<void> {
    Tracker tracker{count};
    co_await sleep_for(1h);
  };
  group.spawn([](auto nested, int& count) -> Task<void> {
    Tracker tracker{count};
    co_await nested(count);
  }(inner, destroyed));
  run();
  EXPECT_EQ(destroyed, 0);
  group.cancel();
  EXPECT_EQ(destroyed, 2);
}

TEST_F(RuntimeTest, CancellingAQueuedTaskTakesItOffTheQueue) {
  bool ran = false;
  group.spawn([](bool& flag) -> Task<void> {
    flag = true;
    co_return;
  }(ran));
  group.cancel();
  run();
  EXPECT_FALSE(ran);
}

TEST_F(RuntimeTest, DeadlineDestroysTheTaskAndYieldsTimeout) {
  int destroyed = 0;
  std::optional<Result<int>> result;
  auto slow = [](int& count) -> Task<Result<int>> {
    Tracker tracker{count};
    co_await sleep_for(1s);
    co_return 1;
  };
  group.spawn([](auto task, std::optional<Result<int>>& out) -> Task<void> {
    out = co_await with_timeout(10ms, std::move(task));
  }(slow(destroyed), result));
  run();
  EXPECT_FALSE(result);
  advance(10ms);
  ASSERT_TRUE(result);
  EXPECT_EQ(result->error().code, ErrorCode::timeout);
  EXPECT_EQ(destroyed, 1);
}

TEST_F(RuntimeTest, DeadlinePassesResultsThatComeInTime) {
  std::optional<Result<int>> result;
  auto quick = []() -> Task<Result<int>> {
    co_await sleep_for(5ms);
    co_return 7;
  };
  group.spawn([](auto task, std::optional<Result<int>>& out) -> Task<void> {
    out = co_await with_timeout(10ms, std::move(task));
  }(quick(), result));
  run();
  advance(5ms);
  ASSERT_TRUE(result && *result);
  EXPECT_EQ(**result, 7);
  EXPECT_EQ(executor.next_deadline(), std::nullopt);
}

TEST_F(RuntimeTest, ChannelHoldsPushersBackAndDrainsAfterClose) {
  Channel<int> channel(2);
  std::vector<int> got;
  bool all_pushed = false;
  group.spawn([](Channel<int>& to, bool& done) -> Task<void> {
    for (int i = 0; i < 5; ++i) EXPECT_TRUE(co_await to.push(i));
    done = true;
    to.close();
  }(channel, all_pushed));
  run();
  EXPECT_FALSE(all_pushed);
  EXPECT_EQ(channel.size(), 2u);
  group.spawn([](Channel<int>& from, std::vector<int>& out) -> Task<void> {
    while (auto value = co_await from.pop()) out.push_back(*value);
  }(channel, got));
  run();
  EXPECT_EQ(got, (std::vector<int>{0, 1, 2, 3, 4}));
  EXPECT_EQ(group.size(), 0u);
}

TEST_F(RuntimeTest, OneShotYieldsClosedWhenItsSenderDies) {
  OneShot<int> one_shot;
  std::optional<Result<int>> result;
  group.spawn([](OneShot<int>& from, std::optional<Result<int>>& out) -> Task<void> { out = co_await from.receive(); }(
                                                                          one_shot, result));
  run();
  {
    auto sender = one_shot.sender();
  }
  run();
  ASSERT_TRUE(result);
  EXPECT_EQ(result->error().code, ErrorCode::closed);
}

TEST_F(RuntimeTest, SemaphorePermitsComeBack) {
  Semaphore semaphore(1);
  int got = 0;
  auto user = [](Semaphore& from, int& count) -> Task<void> {
    auto permit = co_await from.acquire();
    ++count;
    co_await sleep_for(1ms);
  };
  group.spawn(user(semaphore, got));
  group.spawn(user(semaphore, got));
  run();
  EXPECT_EQ(got, 1);
  advance(1ms);
  EXPECT_EQ(got, 2);
  group.cancel();
  EXPECT_EQ(semaphore.available(), 1u);
}

TEST_F(RuntimeTest, WhatIsPostedLastWaitsForOneLookAtWhatIsNew) {
  std::vector<std::string> order;
  struct Noting final : Ready {
    Noting(std::vector<std::string>& to, std::string as) : out(to), name(std::move(as)) {}
    void run() override { out.push_back(name); }
    std::vector<std::string>& out;
    std::string name;
  };
  Noting answers(order, "answers"), request(order, "request"), news(order, "news"), behind(order, "behind");
  executor.post_last(answers);
  executor.post(request);
  EXPECT_EQ(executor.run(2), 2u);
  EXPECT_EQ(order, (std::vector<std::string>{"request", "answers"}));

  order.clear();
  executor.post(request);
  EXPECT_EQ(executor.run(2), 1u);
  executor.post_last(answers);
  EXPECT_FALSE(executor.idle());
  EXPECT_EQ(executor.run(2), 1u);

  // Posted while others run, it waits for the next run, and there for what is new, but not for what is behind.
  order.clear();
  struct Answering final : Ready {
    Answering(Executor& in, Ready& then) : executor(in), answer(then) {}
    void run() override { executor.post_last(answer); }
    Executor& executor;
    Ready& answer;
  } answering(executor, answers);
  executor.post(answering);
  EXPECT_EQ(executor.run(2), 1u);
  EXPECT_TRUE(order.empty());
  executor.post(news);
  executor.post_behind(behind);
  EXPECT_EQ(executor.run(9), 3u);
  EXPECT_EQ(order, (std::vector<std::string>{"news", "answers", "behind"}));
}

TEST_F(RuntimeTest, AccountsTakeTurnsAtLongWork) {
  std::string order;
  const auto work = [](std::string& out, char name) -> Task<void> {
    for (int slice = 0; slice < 3; ++slice) {
      co_await long_turn();
      out += name;
    }
  };
  for (const char name : {'a', 'b', 'c', 'X'}) {
    const ChargedTo service(executor.meter(), name == 'X' ? 2 : 1);
    group.spawn(work(order, name));
  }
  while (!executor.idle()) run();
  EXPECT_EQ(order, "aXbXcXabcabc");
}

TEST_F(RuntimeTest, SlowStepsEndARunEarly) {
  const auto slow = [](Instant& now) -> Task<void> {
    now = now + 2ms;
    co_return;
  };
  for (int task = 0; task < 100; ++task) group.spawn(slow(clock.at));
  const Instant began = clock.at;
  executor.run(256);
  EXPECT_LE(clock.at - began, 20ms);
  while (!executor.idle()) run();
  EXPECT_EQ(clock.at - began, 200ms);
}

TEST_F(RuntimeTest, EachRunEndsWithOneLongTurn) {
  std::vector<std::string> order;
  group.spawn([](std::vector<std::string>& out) -> Task<void> {
    for (int i = 0; i < 3; ++i) {
      co_await long_turn();
      out.push_back("long");
    }
  }(order));
  const auto yielding = [](std::vector<std::string>& out) -> Task<void> {
    for (int i = 0; i < 2; ++i) {
      co_await yield_now();
      out.push_back("behind");
    }
  };
  group.spawn(yielding(order));
  run();
  EXPECT_EQ(order, (std::vector<std::string>{"behind", "behind", "long"}));
  EXPECT_FALSE(executor.idle());
  order.clear();
  group.spawn([](std::vector<std::string>& out) -> Task<void> {
    out.push_back("short");
    co_return;
  }(order));
  EXPECT_EQ(executor.run(1), 2u);
  EXPECT_EQ(order, (std::vector<std::string>{"short", "long"}));
  group.cancel();
  EXPECT_TRUE(executor.idle());
}

TEST_F(RuntimeTest, WhoCameTogetherGoesThroughStagesTogether) {
  std::vector<std::string> order;
  const auto request = [](std::vector<std::string>& out, std::string name) -> Task<void> {
    out.push_back(name + "1");
    co_await next_stage();
    out.push_back(name + "2");
  };
  for (const char* name : {"a", "b", "c"}) group.spawn(request(order, name));
  run();
  EXPECT_EQ(order, (std::vector<std::string>{"a1", "b1", "c1", "a2", "b2", "c2"}));
  order.clear();
  group.spawn(request(order, "alone"));
  EXPECT_EQ(executor.run(1), 1u);
  EXPECT_EQ(order, (std::vector<std::string>{"alone1", "alone2"}));
}

TEST_F(RuntimeTest, JoinWaitsForTheLastTask) {
  TaskGroup workers(executor);
  bool joined = false;
  workers.spawn([]() -> Task<void> { co_await sleep_for(3ms); }());
  group.spawn([](TaskGroup& of, bool& flag) -> Task<void> {
    co_await of.join();
    flag = true;
  }(workers, joined));
  run();
  EXPECT_FALSE(joined);
  advance(3ms);
  EXPECT_TRUE(joined);
}

Task<void> wait_in_five_ways(Event& event, int& resumed) {
  co_await sleep_for(1ms);
  ++resumed;
  co_await yield_now();
  ++resumed;
  co_await long_turn();
  ++resumed;
  co_await next_stage();
  ++resumed;
  co_await event.wait();
  ++resumed;
}

TEST_F(RuntimeTest, CancelAtStopsTwiceAtEachSuspension) {
  std::vector<int> progress;
  for_each_cancel_point([&](size_t point) {
    Event event;
    int resumed = 0;
    bool cancelled = false;
    auto keep = [](Task<bool> task, bool& out) -> Task<void> { out = co_await std::move(task); };
    group.spawn(keep(cancel_at(point, wait_in_five_ways(event, resumed)), cancelled));
    run();
    advance(1ms);
    event.set();
    run();
    EXPECT_EQ(group.size(), 0u);
    progress.push_back(resumed);
    return cancelled;
  });
  EXPECT_EQ(progress, (std::vector<int>{0, 0, 1, 1, 2, 2, 3, 3, 4, 4, 5}));
}

TEST(NextMultiple, IsSharedByPeriodsThatDivideIt) {
  EXPECT_EQ(next_multiple(Instant{} + 130ms, 100ms), Instant{} + 200ms);
  EXPECT_EQ(next_multiple(Instant{} + 10ms, 200ms), Instant{} + 200ms);
}

TEST(NextMultiple, IsNeverNow) { EXPECT_EQ(next_multiple(Instant{} + 200ms, 200ms), Instant{} + 400ms); }

TEST_F(RuntimeTest, RunToEndOutlivesItsCallerAndDestroysTheResult) {
  for_each_cancel_point([&](size_t point) {
    Semaphore semaphore(1);
    bool ended = false, cancelled = false;
    const auto work = [&]() -> Task<Semaphore::Permit> {
      co_await sleep_for(1ms);
      ended = true;
      co_return co_await semaphore.acquire();
    };
    const auto call = [&]() -> Task<void> { cancelled = co_await cancel_at(point, run_to_end(group, work())); };
    group.spawn(call());
    run();
    advance(1ms);
    EXPECT_TRUE(ended);
    EXPECT_EQ(semaphore.available(), 1u);
    return cancelled;
  });
}

TEST_F(RuntimeTest, InParallelIsBoundedAndBeginsNothingAfterAnError) {
  std::vector<size_t> begun;
  std::optional<Status> outcome;
  const auto each = [&](size_t number) -> Task<Status> {
    begun.push_back(number);
    co_await sleep_for(number == 3 ? 5ms : 1ms);
    co_return number < 3 ? Status() : fail(ErrorCode::io, "{}", number);
  };
  const auto call = [&]() -> Task<void> { outcome = co_await in_parallel_until_error<Status>(100'000, 3, each); };
  group.spawn(call());
  run();
  EXPECT_EQ(begun, (std::vector<size_t>{0, 1, 2}));
  advance(1ms);
  advance(1ms);
  EXPECT_FALSE(outcome) << "the call of 3 is still under way";
  advance(5ms);
  EXPECT_EQ(begun, (std::vector<size_t>{0, 1, 2, 3, 4, 5}));
  EXPECT_EQ(outcome.value().error().message, "4");
}

}  // namespace
}  // namespace asterism
