// What a broker tells of a queue, and whether its messages can move without a loss.
#pragma once

#include <boost/json/object.hpp>
#include <string>

namespace asterism::queues::moving {

struct QueueFacts {
  static constexpr uint64_t unlimited = INT64_MAX;

  /// From the JSON of the management API, with the queue's arguments and its policy.
  static QueueFacts from(const boost::json::object& queue);

  std::string vhost{}, name{};
  /// Unlimited if the broker does not tell them.
  uint64_t ready = unlimited, ready_bytes = unlimited;
  uint64_t unacknowledged = 0, delayed = 0, dead_letters = 0;
  /// Beyond these the queue drops messages in silence. A limit at which it refuses messages does not count.
  uint64_t max_length = unlimited, max_bytes = unlimited, ttl_ms = unlimited;
  bool is_policy_known = true;
  bool is_exclusive = false, is_auto_delete = false, is_stream = false;
  bool expires = false;           // it is deleted when nobody uses it
  bool deletes_returned = false;  // it has a delivery limit, and no dead-letter exchange
  bool refuses_get = false;       // a quorum queue with a single active consumer
};

/// How a move could lose messages, and what to do about it. Empty if it cannot.
std::string risk_of_move(const QueueFacts& source, const QueueFacts& target);

}  // namespace asterism::queues::moving
