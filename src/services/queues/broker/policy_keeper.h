// Has the queues of the groups that this node leads follow the policies of the topology.
#pragma once

#include "services/queues/broker/groups.h"

namespace asterism::queues {

/// Rests while all replicas on this node follow the policies.
class PolicyKeeper {
 public:
  /// All must outlive it.
  PolicyKeeper(Member& member, QueueGroups& groups, Exchanges& exchanges);
  void stop() { tasks_.cancel(); }

  /// Waits until all groups that can be reached follow the policies that this node knows, for request_limit at most.
  Task<void> await_all();

 private:
  bool follows_policies(const proto::Head& head) const;
  bool lags(uint32_t group) const;
  Task<void> watch();
  Task<void> catch_up(uint32_t group);
  Task<Status> run_round(uint32_t group);
  Task<Status> alter_changed(uint32_t group, proto::Answer page, uint64_t digest);
  Task<Result<proto::Head>> head_of(uint32_t group, std::optional<Instant> deadline = {});

  QueueGroups& groups_;
  Exchanges& exchanges_;
  std::set<uint32_t> catching_up_;
  TaskGroup tasks_;
};

}  // namespace asterism::queues
