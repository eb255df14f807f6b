// What the leader of a GroupSet's group does unasked: it runs timers that are due, and delivers the outbox. Internal to
// GroupSet.
#pragma once

#include "front/groups/group_caller.h"

namespace asterism::group_set {

/// Proposes the Entry that the bytes have from `offset` on, with this node's time and level, and returns its Reply
/// without the index. Errors: those of group::LocalGroups::propose and of the machine.
Task<Result<Bytes>> commit_entry(Member& member, ShardId group, Bytes bytes, size_t offset, Instant deadline);

/// Every replica has one. While a timer is due or a command is in the outbox, a follower checks repeatedly whether it
/// has become the leader. Otherwise it sleeps. Used by one core.
class Errands {
 public:
  /// All must outlive it.
  Errands(Member& member, Caller& caller, GroupMachine& machine);

 private:
  Task<void> run_timers();
  Task<Status> tend_first_timer();
  Task<void> start_couriers();
  Task<void> run_courier(uint32_t target);
  Task<Status> deliver(uint32_t target);
  Task<Status> commit(const Entry& entry);

  Member& member_;
  Caller& caller_;
  GroupMachine& machine_;
  const ShardId id_;
  std::set<uint32_t> couriers_;  // the targets for which run_courier() runs
  TaskGroup tasks_;
};

}  // namespace asterism::group_set
