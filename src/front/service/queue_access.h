// Lets other services send to SQS queues and SNS topics. Users and general errors are as in neighbours.h.
#pragma once

#include <vector>

#include "front/feeds/feeds.h"
#include "front/service/neighbours.h"

namespace asterism {

/// The provider of Neighbours::queue_feeds has this interface too. A call whose provider is destroyed never completes.
/// Errors: not_found, unauthorized, invalid_argument.
class QueueAccess {
 public:
  enum class Kind : uint8_t { sqs, sns };

  /// Returns the provider, or null if the queues service is not built.
  static QueueAccess* among(const Neighbours& neighbours) { return dynamic_cast<QueueAccess*>(neighbours.queue_feeds); }

  /// Checks that the queue or topic exists and is not FIFO, and that the user may send to it.
  virtual Task<Status> check_target(std::string user, Kind kind, std::string name) = 0;
  /// Completes when all messages are durable. After an error some may have been sent.
  virtual Task<Status> send_texts(std::string user, Kind kind, std::string name, std::vector<std::string> texts) = 0;

 protected:
  ~QueueAccess() = default;
};

}  // namespace asterism
