// The replicas of consensus groups that run on this node, as services use them.
#pragma once

#include <vector>

#include "engine/group/state_machine.h"
#include "engine/runtime/one_shot.h"

namespace asterism::group {

struct Committed {
  LogIndex index;
  Result<Bytes> outcome;
};

struct KnownLeader {
  NodeId node{};  // 0: unknown
  Term term{};
};

/// Used by one core.
class LocalGroups {
 public:
  /// Completes when the entry is applied here. Errors: not_leader (message: nothing was done), unavailable (nothing
  /// was done), overloaded, closed (leadership was lost: it may or may not be applied later).
  virtual Task<Result<Committed>> propose(ShardId group, Bytes payload) = 0;
  /// The same, proposed before this returns: entries are logged in the order of calls. Errors here, too_large among
  /// them, say that nothing was done; the others are sent.
  virtual Status propose(ShardId group, Buffer payload, OneShot<Committed>::Sender outcome) = 0;
  /// Whether a proposal of this size should wait: it would fail with `overloaded`, or the state store lags.
  virtual bool must_wait(ShardId group, size_t bytes) const = 0;
  /// Completes when this node has applied everything that was committed when it was called. Errors: not_leader,
  /// unavailable, overloaded.
  virtual Task<Status> read_barrier(ShardId group) = 0;
  /// Whether a read needs no barrier now: this node leads by a lease, and has applied all that is committed.
  virtual bool is_current(ShardId group) = 0;
  /// Calls `reader` while no entry is applied, on a fiber if the group's machine gives way, and adds its time to the
  /// group's load. Cancelling the task stops it. Errors: unavailable (the replica has ended or was replaced; drop what
  /// `reader` has found).
  virtual Task<Status> read(ShardId group, std::move_only_function<void()> reader) = 0;
  /// Waits while an entry or a read of the group has given way. The caller may use the machine up to its next co_await,
  /// so it must await this directly, not with a deadline.
  virtual Task<void> between_entries(ShardId group) = 0;
  /// Adds to the group's load the time of work that is no entry, such as the answer to a question.
  virtual void add_work(ShardId group, Duration time) = 0;

  virtual bool has_group(ShardId group) const = 0;
  /// A disk has failed: no group does anything any more. The node then knows the leaders that others have told it of,
  /// and that it leads the groups whose only voter it is.
  virtual bool stopped() const = 0;
  virtual KnownLeader known_leader(ShardId group) const = 0;
  NodeId leader(ShardId group) const { return known_leader(group).node; }
  virtual bool is_leader(ShardId group) const = 0;
  /// As is_leader(), and also while a stopped node is still named as the leader.
  virtual bool serves_reads(ShardId group) const = 0;
  /// Null where the group does not run here, or has none.
  virtual StoredMap* stored_map(ShardId group) const = 0;

  // Of groups that run here.

  virtual Term term(ShardId group) const = 0;
  /// Whether the replica is neither damaged nor making good a lost disk.
  virtual bool is_intact(ShardId group) const = 0;
  /// On the leader: the intact voters that lack no more than it sends without waiting. It may be among them itself.
  virtual std::vector<NodeId> voters_that_keep_up(ShardId group) const = 0;
  /// On the leader: the last entry that at least so many intact voters have on disk.
  virtual LogIndex stored_by(ShardId group, size_t voters) const = 0;
  /// On the leader: sends now what waits for followers that may lag (StateMachine::followers_may_lag).
  virtual void send_held_back(ShardId group) = 0;

 protected:
  ~LocalGroups() = default;
};

}  // namespace asterism::group
