#include "front/clients/large_requests.h"

#include <gtest/gtest.h>

#include "engine/base/memory_allowance.h"
#include "engine/runtime/task_group.h"

namespace asterism {
namespace large_requests_test {

using Claim = LargeRequests::Claim;
constexpr uint64_t mib = 1 << 20;

struct ManualClock final : Clock {
  Instant at{0};
  Instant now() const override { return at; }
  WallTime wall_now() const override { return {}; }
};

class LargeRequestsTest : public testing::Test {
 protected:
  void pass(Duration time) {
    clock.at = clock.at + time;
    executor.run(1000);
  }

  ManualClock clock;
  Executor executor{clock};
  LargeRequests requests{executor, 8 * mib};
  Claim first{&requests}, second{&requests}, third{&requests}, fourth{&requests};
};

TEST_F(LargeRequestsTest, ShareTheirBytesAndThenTakeTurnsInOrder) {
  EXPECT_TRUE(first.set(6 * mib));
  EXPECT_TRUE(second.set(100 * mib));
  EXPECT_FALSE(third.set(20 * mib));
  EXPECT_FALSE(fourth.set(20 * mib));
  EXPECT_TRUE(second.set(0));
  EXPECT_FALSE(second.set(100 * mib));
  EXPECT_FALSE(fourth.set(20 * mib));
  EXPECT_TRUE(third.set(20 * mib));
  EXPECT_TRUE(third.set(0));
  EXPECT_TRUE(fourth.set(20 * mib));
  EXPECT_EQ(requests.waiting(), 1);
}

TEST_F(LargeRequestsTest, APacerGivesOneTurnAtATime) {
  Event permitted;
  int demands = 0, ended_turns = 0;
  const auto pace = [&]() -> Task<void> {
    for (;; ++ended_turns) {
      co_await requests.await_demand();
      if (++demands == 1) co_await permitted.wait();
      co_await requests.give_turn();
    }
  };
  TaskGroup tasks(executor);
  tasks.spawn(pace());
  pass(1s);
  EXPECT_TRUE(third.set(8 * mib));
  EXPECT_FALSE(first.set(20 * mib));
  EXPECT_FALSE(second.set(20 * mib));
  pass(1min);
  EXPECT_EQ(demands, 1);
  EXPECT_EQ(requests.waiting(), 2);
  permitted.set();
  pass(0s);
  EXPECT_TRUE(first.set(20 * mib));
  EXPECT_TRUE(first.set(0));
  EXPECT_FALSE(second.set(20 * mib));
  pass(0s);
  EXPECT_EQ(ended_turns, 1);
  EXPECT_TRUE(second.set(20 * mib));
  pass(LargeRequests::turn_time(20 * mib));
  EXPECT_EQ(ended_turns, 2);
  EXPECT_EQ(demands, 2);
}

TEST_F(LargeRequestsTest, SmallRequestsAndThoseThatFitPassTheLine) {
  EXPECT_TRUE(first.set(100 * mib));
  EXPECT_FALSE(second.set(100 * mib));
  EXPECT_TRUE(third.set(8 * mib));
  EXPECT_TRUE(fourth.set(LargeRequests::small_bytes_max));
  EXPECT_FALSE(fourth.set(2 * mib));
  EXPECT_TRUE(third.set(0));
  EXPECT_EQ(requests.waiting(), 1);
  EXPECT_TRUE(fourth.set(2 * mib));
}

TEST_F(LargeRequestsTest, TheTurnOfAStalledClientLapses) {
  EXPECT_TRUE(first.set(10 * mib));
  EXPECT_FALSE(second.set(10 * mib));
  bool is_admitted = false;
  TaskGroup tasks(executor);
  tasks.spawn([](Claim& claim, bool& admitted) -> Task<void> {
    co_await claim.wait();
    admitted = true;
  }(second, is_admitted));
  pass(LargeRequests::turn_time(10 * mib) - 1ms);
  EXPECT_TRUE(first.set(10 * mib + 1));
  EXPECT_FALSE(is_admitted);
  pass(1ms);
  EXPECT_TRUE(is_admitted);
  EXPECT_FALSE(first.set(10 * mib + 2));
}

TEST_F(LargeRequestsTest, ATurnLapsesLaterWhileMemoryIsShort) {
  EXPECT_TRUE(first.set(10 * mib));
  EXPECT_FALSE(second.set(10 * mib));
  memory_allowance = least_memory_allowance;
  pass(LargeRequests::turn_time(10 * mib) + 14s);
  EXPECT_EQ(requests.waiting(), 1);
  pass(1s);
  EXPECT_EQ(requests.waiting(), 0);
  memory_allowance = whole_memory_allowance;
}

TEST_F(LargeRequestsTest, TheTurnMovesWithTheRequestAndEndsWithIt) {
  EXPECT_TRUE(first.set(10 * mib));
  std::optional<Claim> running(first.take());
  std::optional<Claim> leaving(std::in_place, &requests);
  EXPECT_FALSE(leaving->set(10 * mib));
  EXPECT_FALSE(second.set(10 * mib));
  leaving.reset();
  EXPECT_EQ(requests.waiting(), 1);
  running.reset();
  EXPECT_TRUE(second.set(10 * mib));
}

}  // namespace large_requests_test
}  // namespace asterism
