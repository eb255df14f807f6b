// What clients ask of one service on one node. `status`, `top`, the console and /metrics show it for every service.
#pragma once

#include <optional>

#include "engine/base/metrics.h"

namespace asterism {

/// The node counts the bytes on a service's ports, and the requests to its routes. A service counts the requests on its
/// own ports, with count() or with HttpServerOptions::traffic. All numbers only grow.
struct Traffic {
  uint64_t requests = 0;
  uint64_t errors = 0;  // requests that were answered with an error, whoever caused it
  uint64_t received_bytes = 0, sent_bytes = 0;
  LatencyHistogram time;
  Duration loop_time{0};  // of the event loop, also for work that no client has asked for; the node fills it in

  /// `took` is empty for a request that waits on purpose, such as a long poll.
  void count(std::optional<Duration> took, bool failed) {
    ++requests;
    errors += failed;
    if (took) time.record(*took);
  }
  void count_http(Duration took, int status) {
    constexpr int asks_for_login = 401;
    count(took, status >= 400 && status != asks_for_login);
  }
  Traffic& operator+=(const Traffic& other) {
    requests += other.requests;
    errors += other.errors;
    received_bytes += other.received_bytes;
    sent_bytes += other.sent_bytes;
    time += other.time;
    loop_time += other.loop_time;
    return *this;
  }
};

}  // namespace asterism
