// Reads the messages of a queue without taking them: those that it had at open(), the highest priority first, with the
// unacknowledged ones and without the delayed.
#pragma once

#include <deque>

#include "services/queues/broker/groups.h"

namespace asterism::queues {

/// Checks no permission. Errors: not_found, timeout.
class Browser {
 public:
  explicit Browser(QueueGroups& groups) : groups_(groups) {}

  /// Errors also: invalid_argument (the selector).
  Task<Status> open(proto::QueueName queue, Bytes selector);
  bool is_at_end() const { return page_.empty() && tails_.empty(); }
  /// None: read_more(), unless it is at its end.
  std::optional<Bytes> take();
  Task<Status> read_more();

 private:
  QueueGroups& groups_;
  proto::QueueName queue_;
  std::optional<Selector> selector_;
  std::vector<uint64_t> tails_;  // of the lanes that are left
  Bytes from_;
  std::deque<Bytes> page_;
};

}  // namespace asterism::queues
