#include "services/queues/admin/rates.h"

#include <gtest/gtest.h>

namespace asterism::queues::rates_test {

TEST(RateSamples, AverageSinceAnEarlierRequestForTheSameQueue) {
  RateSamples samples;
  const auto rate = [&](uint64_t id, uint64_t published, Duration at) {
    proto::QueueInfo queue;
    queue.mutable_definition()->mutable_queue()->set_id(id);
    queue.mutable_state()->set_published(published);
    return samples.rates_of(queue, Instant() + at).published;
  };
  EXPECT_EQ(rate(1, 100, 1s), 0);
  EXPECT_EQ(rate(1, 120, 3s), 10);
  EXPECT_EQ(rate(1, 150, 11s), 5);
  EXPECT_EQ(rate(1, 150, 21s), 0);
  EXPECT_EQ(rate(2, 900, 31s), 0);
  EXPECT_EQ(rate(2, 9000, 1h), 0);
}

}  // namespace asterism::queues::rates_test
