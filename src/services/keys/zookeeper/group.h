// The consensus group of the tree, as any node reaches it; and the expiry of sessions, on its leader.
#pragma once

#include "front/groups/group_set.h"
#include "front/service/discard_counter.h"
#include "services/keys/zookeeper/expiry.h"

namespace asterism::keys::zookeeper {

/// Lives as a GroupSet does. The first command or question creates the group.
class Group {
 public:
  static constexpr std::string_view name = "zookeeper";

  explicit Group(Member& member);

  /// 0 if this node knows of no such group yet.
  ShardId id() const { return set_.id(0); }
  /// Asks the metadata's leader, since another node may have created it a moment ago. Errors: unavailable, timeout.
  Task<Result<bool>> exists(Instant deadline);
  bool is_leader() const { return set_.is_leader(0); }
  /// Null if this node has no replica. It must not be used after a co_await.
  std::shared_ptr<GroupMachine> machine() const { return set_.machine(0); }

  /// As GroupSet::propose: the command is queued by this call.
  Task<Result<proto::Outcome>> propose(const proto::Command& command, Instant deadline);
  /// A linearizable read. Errors: those of GroupSet::query; unavailable (a new leader is not ready to renew sessions).
  Task<Result<proto::Answer>> ask(const proto::Question& question, Instant deadline);
  /// Whether a znode has changed behind the zxid; false at the deadline. Errors: those of GroupSet::wait.
  Task<Result<bool>> wait_for_change(int64_t zxid, Instant deadline);
  Task<std::vector<std::string>> verify(Instant deadline) { return set_.verify(deadline); }
  /// That this node has let expire.
  uint64_t expired_sessions() const { return expired_sessions_.total(); }

 private:
  class Machine;

  const Tree* tree() const;
  bool keeps_time() const;
  void start_keeping_time();
  Task<void> keep_time();
  Task<void> take_over();
  Task<void> expire_overdue();

  Member& member_;
  Expiry expiry_;
  DiscardCounter expired_sessions_;
  /// Of this node's latest takeover, in which expiry_ began.
  uint64_t token_ = 0;
  group::Term term_{};
  WaitQueue takeover_wanted_;
  GroupSet set_;
  TaskGroup tasks_;
};

}  // namespace asterism::keys::zookeeper
