// Runs at a group's leader, and forwards each dead letter that the group's queues keep as soon as its targets have
// room.
#pragma once

#include "services/queues/broker/groups.h"

namespace asterism::queues {

/// The forwarder is idle while no queue of the replicas on this node keeps a dead letter.
class LetterForwarder {
 public:
  /// The arguments must outlive the forwarder.
  LetterForwarder(Member& member, QueueGroups& groups, Exchanges& exchanges);
  void stop() { tasks_.cancel(); }

 private:
  struct Keeper {
    uint32_t group = 0;
    uint64_t queue = 0;
    auto operator<=>(const Keeper&) const = default;
  };
  class Round;

  Task<void> watch();
  bool has_letters(Keeper keeper) const;
  Task<void> forward_all(Keeper keeper);
  void warn(const Error& obstacle);

  Member& member_;
  QueueGroups& groups_;
  Exchanges& exchanges_;
  std::set<Keeper> forwarding_;  // the queues for which forward_all() is running
  std::optional<Instant> warned_at_;
  TaskGroup tasks_;
};

}  // namespace asterism::queues
