// One end of a move: this cluster, a RabbitMQ, or an ActiveMQ.
#pragma once

#include <memory>

#include "engine/runtime/real/core.h"
#include "services/queues/cli/backlog.h"
#include "services/queues/cli/broker_url.h"
#include "services/queues/cli/move_options.h"
#include "services/queues/cli/queue_facts.h"

namespace asterism::queues::moving {

class BrokerSide {
 public:
  virtual ~BrokerSide() = default;

  /// Before all other calls. Returns whether the broker is an Asterism.
  virtual Task<Result<bool>> greet() = 0;
  virtual Task<Result<boost::json::object>> definitions() = 0;
  /// Returns notes for the user.
  virtual Task<Result<std::vector<std::string>>> define(boost::json::object file) = 0;
  /// The selected queues. Their policies may be unknown.
  virtual Task<Result<std::vector<QueueFacts>>> list() = 0;
  /// Of the queue with that virtual host and name. Errors also: not_found.
  virtual Task<Result<QueueFacts>> describe(const QueueFacts& queue) = 0;
  virtual Task<Result<std::unique_ptr<BacklogReader>>> read(const QueueFacts& queue) = 0;
  virtual Task<Result<std::unique_ptr<BacklogWriter>>> write(const QueueFacts& queue) = 0;

  BrokerAccess access;
};

// Each is defined in the file of its name. Their arguments must outlive the side.

/// `other`: the broker at the other end, whose protocol it speaks. Runs the core.
Result<std::unique_ptr<BrokerSide>> cluster_side(RealCore& core, const MoveOptions& options, BrokerKind other);
/// `plain` and `tls` take host names.
Result<std::unique_ptr<BrokerSide>> rabbitmq_side(const BrokerUrl& url, const MoveOptions& options, Network& plain,
                                                  Network& tls);
Result<std::unique_ptr<BrokerSide>> activemq_side(const BrokerUrl& url, const MoveOptions& options, Network& plain,
                                                  Network& tls);

}  // namespace asterism::queues::moving
