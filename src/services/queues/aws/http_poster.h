// Posts the messages of HTTP subscriptions to their endpoints.
#pragma once

#include <map>

#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"
#include "services/queues/broker/broker.h"

namespace asterism::queues::aws {

/// Every node leases messages from the queue of each subscription whose host it allows. So a dead node needs no
/// successor: its leases end. Made like a Service.
class HttpPoster {
 public:
  /// The broker must outlive it.
  explicit HttpPoster(Broker& broker);
  void start();
  void stop();

 private:
  Task<void> follow_topology();

  Broker& broker_;
  WaitQueue topology_news_;
  std::map<Bytes, TaskGroup> subscribers_;  // by the name of the queue; each has one task
  TaskGroup tasks_;
};

}  // namespace asterism::queues::aws
