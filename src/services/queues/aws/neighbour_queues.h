// Lets other services send to SQS and SNS, through the same actions that clients use.
#pragma once

#include <memory>

#include "front/service/queue_access.h"
#include "services/queues/broker/broker.h"

namespace asterism::queues::aws {

struct Endpoint;

class NeighbourQueues : public QueueAccess {
 public:
  Task<Status> check_target(std::string user, Kind kind, std::string name) override;
  Task<Status> send_texts(std::string user, Kind kind, std::string name, std::vector<std::string> texts) override;

 protected:
  /// The broker must outlive it.
  explicit NeighbourQueues(Broker& broker);
  ~NeighbourQueues();

 private:
  /// Sends the texts. If `texts` is empty, only checks the target.
  Task<Status> act(std::string user, Kind kind, std::string name, std::vector<std::string> texts);

  const std::unique_ptr<Endpoint> endpoint_;
  TaskGroup calls_;  // the calls end with the broker, which their callers may outlive
};

}  // namespace asterism::queues::aws
