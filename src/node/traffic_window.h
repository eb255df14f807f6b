// Rates and latencies of a Traffic: those of the last seconds, and the curve of the last hour.
#pragma once

#include <boost/json/object.hpp>
#include <deque>

#include "front/clients/traffic.h"

namespace asterism {

class TrafficWindow {
 public:
  static constexpr Duration sample_every = 2s;
  static constexpr Duration history_step = 10s;
  static constexpr size_t history_steps_max = 360;

  /// `begun`: when the traffic was zero.
  explicit TrafficWindow(Instant begun) : older_{begun}, newer_{begun}, step_begin_{begun} {}

  /// Call it every `sample_every`.
  void sample(Instant now, const Traffic& traffic);
  /// Since the last sample but one: requests_s, errors_s, received_bytes_s, sent_bytes_s, loop_percent, median_ms and
  /// slow_ms, which is the 99th percentile. The latencies are 0 without a timed request.
  boost::json::object rates(Instant now, const Traffic& traffic) const;
  /// The arrays `requests` and `slow_us` have an item for each `step_s` seconds. The last step ended `age_s` ago.
  boost::json::object history(Instant now) const;

 private:
  struct Sample {
    Instant at;
    Traffic traffic{};
  };
  struct Step {
    uint64_t requests = 0;
    Duration slow{0};
  };

  Sample older_, newer_, step_begin_;
  std::deque<Step> steps_;
};

}  // namespace asterism
