#include "node/traffic_window.h"

#include <gtest/gtest.h>

namespace asterism {
namespace {

class TrafficWindowTest : public testing::Test {
 protected:
  /// So many requests of that length in each second.
  void run(Duration time, int requests_s, Duration took = 1ms) {
    for (const Instant end = now_ + time; now_ < end;) {
      for (int i = 0; i < requests_s * (TrafficWindow::sample_every / 1s); ++i) traffic_.count(took, i % 2 == 0);
      now_ = now_ + TrafficWindow::sample_every;
      window_.sample(now_, traffic_);
    }
  }
  double rate(const char* key) const { return window_.rates(now_, traffic_).at(key).as_double(); }
  boost::json::array history(const char* key) const { return window_.history(now_).at(key).as_array(); }

  Instant now_{};
  Traffic traffic_;
  TrafficWindow window_{now_};
};

TEST_F(TrafficWindowTest, RatesAreThoseOfTheLastSecondsAtTheFirstQuestion) {
  run(60s, 100, 50ms);
  run(4s, 10);
  EXPECT_DOUBLE_EQ(rate("requests_s"), 10);
  EXPECT_DOUBLE_EQ(rate("errors_s"), 5);
  EXPECT_NEAR(rate("slow_ms"), 1, 0.07);
  run(2s, 0);
  EXPECT_EQ(rate("requests_s"), 0);
  EXPECT_EQ(rate("slow_ms"), 0);
}

TEST_F(TrafficWindowTest, ALongPollCountsWithoutALatency) {
  traffic_.count(std::nullopt, false);
  EXPECT_DOUBLE_EQ(rate("requests_s"), 1);
  EXPECT_EQ(rate("median_ms"), 0);
}

TEST_F(TrafficWindowTest, TheHistoryKeepsTheLastHour) {
  run(30min, 1);
  run(30min, 2);
  run(30min, 3, 8ms);
  const boost::json::array requests = history("requests");
  ASSERT_EQ(requests.size(), 360u);
  EXPECT_EQ(requests.front(), 20);
  EXPECT_EQ(requests.back(), 30);
  EXPECT_NEAR(history("slow_us").back().to_number<double>(), 8000, 500);
}

TEST_F(TrafficWindowTest, StepsThatAFrozenProcessMissedAreEmpty) {
  run(10s, 1);
  now_ = now_ + 33s;
  window_.sample(now_, traffic_);
  EXPECT_EQ(history("requests"), (boost::json::array{10, 0, 0, 0}));
  EXPECT_EQ(window_.history(now_).at("age_s"), 3.0);
}

}  // namespace
}  // namespace asterism
