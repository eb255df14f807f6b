// Reads the messages of a queue without taking them: those that it had at open(), the highest priority first, with the
// unacknowledged ones and without the delayed.
#pragma once

#include <deque>

#include "services/queues/broker/large_bodies.h"

namespace asterism::queues {

/// Checks no permission. Errors: not_found, timeout.
class Browser {
 public:
  struct Found {
    Bytes message{};
    bool lacks_body = false;
    Buffer large_body{};
  };

  /// Both must outlive it.
  Browser(QueueGroups& groups, LargeBodyReader& large_bodies) : groups_(groups), large_bodies_(large_bodies) {}

  /// Errors also: invalid_argument (the selector).
  Task<Status> open(proto::QueueName queue, Bytes selector);
  bool is_at_end() const { return page_.empty() && tails_.empty(); }
  /// None: read_more(), unless it is at its end.
  std::optional<Found> take();
  Task<Status> read_more();

 private:
  Task<Status> read_large_body();

  QueueGroups& groups_;
  LargeBodyReader& large_bodies_;
  proto::QueueName queue_;
  std::optional<Selector> selector_;
  std::vector<uint64_t> tails_;  // of the lanes that are left
  Bytes from_;
  std::deque<Found> page_;
};

}  // namespace asterism::queues
