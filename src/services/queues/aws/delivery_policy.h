// The attribute DeliveryPolicy of SNS: how messages are posted to an HTTP subscriber, and retried. Pure.
#pragma once

#include <optional>
#include <string>

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "engine/base/time.h"

namespace asterism::queues::aws {

struct DeliveryPolicy {
  /// From the attributes of a subscription and its topic, which may be empty. A topic's policy is stored unchecked, and
  /// an invalid one counts as none. Errors: invalid_argument, for that of the subscription.
  static Result<DeliveryPolicy> from(BytesView of_subscription, BytesView of_topic = "");
  /// The time until the next attempt after so many failed ones, from 1. None: the retries are used up.
  std::optional<Duration> delay_after(uint64_t attempts) const;

  int64_t min_delay_s = 20, max_delay_s = 20;
  /// The total includes the other three. The remaining retries back off from the minimal to the maximal delay.
  int64_t retries = 3, no_delay_retries = 0, min_delay_retries = 0, max_delay_retries = 0;
  std::string backoff = "linear";
  int64_t posts_per_second = 0;  // 0: no limit
  std::string content_type = "text/plain; charset=UTF-8";
};

}  // namespace asterism::queues::aws
