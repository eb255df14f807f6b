// Messages per second of queues, from the totals that earlier requests to this node have seen. Pure.
#pragma once

#include <map>

#include "engine/base/bytes.h"
#include "engine/base/time.h"
#include "services/queues/queue.pb.h"

namespace asterism::queues {

struct QueueRates {
  double published = 0, delivered = 0, acknowledged = 0;
};

class RateSamples {
 public:
  static constexpr Duration sampled_every = 5s, forgotten_after = 10min;

  /// The average since the latest sample that is sampled_every old, or since the first one. 0 at a queue's first call.
  QueueRates rates_of(const proto::QueueInfo& queue, Instant now);

 private:
  struct Sample {
    Instant at{};
    uint64_t published = 0, delivered = 0, acknowledged = 0;
  };
  struct Samples {
    uint64_t queue = 0;  // its id
    Sample older{}, newer{};
  };

  std::map<Bytes, Samples> samples_;  // by key::name
  Instant swept_at_{};
};

}  // namespace asterism::queues
