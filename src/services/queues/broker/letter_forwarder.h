// What the leader of a group does for the dead letters that its queues keep: it forwards each when its targets have
// room.
#pragma once

#include "services/queues/broker/groups.h"

namespace asterism::queues {

/// Rests while no queue of the replicas on this node keeps a dead letter.
class LetterForwarder {
 public:
  /// All must outlive it.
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
  std::set<Keeper> forwarding_;  // each has a task
  std::optional<Instant> warned_at_;
  TaskGroup tasks_;
};

}  // namespace asterism::queues
