#include "services/queues/aws/delivery_policy.h"

#include <gtest/gtest.h>

namespace asterism::queues::aws::delivery_policy_test {

using Seconds = std::vector<int64_t>;

Seconds delays(BytesView of_subscription, BytesView of_topic = "") {
  const DeliveryPolicy policy = DeliveryPolicy::from(of_subscription, of_topic).value();
  Seconds all;
  while (const auto delay = policy.delay_after(all.size() + 1)) all.push_back(*delay / 1s);
  return all;
}

TEST(DeliveryPolicy, RetriesPassFourPhases) {
  EXPECT_EQ(delays(""), (Seconds{20, 20, 20}));
  EXPECT_EQ(delays(R"({"healthyRetryPolicy": {"minDelayTarget": 2, "maxDelayTarget": 8, "numRetries": 8,
                       "numNoDelayRetries": 2, "numMinDelayRetries": 1, "numMaxDelayRetries": 2}})"),
            (Seconds{0, 0, 2, 2, 5, 8, 8, 8}));
  EXPECT_EQ(delays(R"({"healthyRetryPolicy": {"minDelayTarget": 1, "maxDelayTarget": 8, "numRetries": 4,
                       "backoffFunction": "exponential"}})"),
            (Seconds{1, 2, 4, 8}));
}

TEST(DeliveryPolicy, TheTopicGivesDefaultsOrOverrides) {
  constexpr BytesView own = R"({"healthyRetryPolicy": {"numRetries": 1}})";
  constexpr BytesView topic = R"({"http": {"defaultHealthyRetryPolicy": {"numRetries": 0}}})";
  EXPECT_EQ(delays("", topic).size(), 0);
  EXPECT_EQ(delays(own, topic).size(), 1);
  EXPECT_EQ(delays(own, R"({"http": {"disableSubscriptionOverrides": true}})").size(), 3);
  EXPECT_EQ(delays(own, R"({"http": {"defaultThrottlePolicy": {"maxReceivesPerSecond": 0}}})").size(), 1);
}

TEST(DeliveryPolicy, ValuesAreChecked) {
  for (const char* text :
       {R"({"healthyRetryPolicy": {"numRetries": 101}})", R"({"healthyRetryPolicy": {"minDelayTarget": 21}})",
        R"({"healthyRetryPolicy": {"numNoDelayRetries": 4}})", R"({"healthyRetryPolicy": {"backoffFunction": "x"}})",
        R"({"requestPolicy": {"headerContentType": "a/b\r\nc: d"}})"})
    EXPECT_FALSE(DeliveryPolicy::from(text)) << text;
}

}  // namespace asterism::queues::aws::delivery_policy_test
