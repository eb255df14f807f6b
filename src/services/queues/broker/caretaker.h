// What the leader of a group does that its state machine cannot: it drops the holders of nodes that have died, routes
// dead letters, and unbinds deleted queues. Every node frees the disk of a backlog that has gone.
#pragma once

#include "services/queues/broker/dead_letter_route.h"
#include "services/queues/broker/exchanges.h"
#include "services/queues/broker/groups.h"

namespace asterism::queues {

/// Rests while the replicas on this node have no holders, errands or backlog.
class Caretaker {
 public:
  /// All must outlive it.
  Caretaker(Member& member, QueueGroups& groups, Exchanges& exchanges);
  void stop() { tasks_.cancel(); }

 private:
  struct Held {
    uint32_t group = 0;
    uint64_t holder = 0;
  };
  /// The commands that the first errands of a group need, or a queue that must be unbound before.
  struct Round : ForwardingRound {
    std::optional<proto::QueueName> to_unbind{};
  };

  Task<void> watch_holders();
  Task<void> drop_dead(NodeId node, std::vector<Held> held);
  Task<void> reclaim_disk();
  Task<Status> reclaim();
  Task<void> watch_errands();
  bool has_errands(uint32_t group) const;
  Task<void> run_errands(uint32_t group);
  Task<Status> run_round(uint32_t group);
  Result<Round> plan_round(const Records& records, uint64_t end) const;
  Status plan_dead_letter(const Records& records, uint64_t number, const proto::Errand& errand, Round& round) const;

  Member& member_;
  QueueGroups& groups_;
  Exchanges& exchanges_;
  std::map<NodeId, Instant> down_since_;
  std::set<NodeId> checking_;
  std::set<uint32_t> running_errands_;
  TaskGroup tasks_;
};

}  // namespace asterism::queues
