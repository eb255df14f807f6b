// Looks at the servers of all nodes, and deposes the primary: when it fails, or for an operator.
#pragma once

#include "front/service/service.h"
#include "services/databases/server/instance_group.h"

namespace asterism::databases {

struct Survey {
  Instance instance;
  /// Of the primary and the group's replicas. None: the node does not answer.
  std::map<NodeId, std::optional<proto::Report>> servers{};

  uint64_t lag_bytes(const proto::Report& standby) const {
    return instance.wal_end() - std::min(instance.wal_end(), standby.replayed());
  }
};

class Overseer {
 public:
  /// It watches the primary while this node leads the group, also if the service is off here.
  Overseer(const ServiceContext& context, InstanceGroup& group);
  void stop() { tasks_.cancel(); }

  /// Creates no group. The group and the nodes each have half of the time.
  Task<Result<Survey>> survey(Duration limit);
  /// Yields the new primary once it serves. Without a target it takes the standby with the least lag. It has no time
  /// limit of its own. Errors: invalid_argument if no such standby is ready.
  Task<Result<NodeId>> switch_over(NodeId target);

 private:
  Task<void> watch_primary();
  Task<std::optional<proto::Report>> report_of(NodeId node);
  Task<Result<Instance>> depose(uint64_t epoch, NodeId successor);

  const ServiceContext& context_;
  InstanceGroup& group_;
  TaskGroup tasks_;
};

}  // namespace asterism::databases
