// What the nodes say of their replicas of consensus groups, asked now: the metadata knows only where they lie.
#pragma once

#include "engine/cluster/member.h"
#include "engine/raft/types.h"

namespace asterism {

struct ReplicaState {
  NodeId node{};
  bool runs = false;
  bool has_leader = false, recovering = false, damaged = false;
  bool may_lose_entries = false;  // see GroupKeeper
  group::Term term{}, last_term{};
  group::LogIndex last_index{};
  raft::Configuration configuration{}, committed_configuration{};
};

struct Survey {
  std::set<NodeId> answered;
  std::map<ShardId, std::vector<ReplicaState>> groups;

  /// Null where the node has not listed the group.
  const ReplicaState* find(ShardId group, NodeId node) const;
};

/// Used by one core.
class GroupSurvey {
 public:
  /// Registers its RPC handler. The member must outlive it.
  explicit GroupSurvey(Member& member);

  /// troubled: the replicas that do not run, have no leader, recover or are damaged. leading: those that lead.
  enum class Replicas : uint8_t { troubled = 0, leading = 1 };
  /// Asks all nodes that are up and whose groups run, this one too.
  Task<Survey> ask(Replicas which, Instant deadline);

 private:
  ReplicaState own_state(ShardId group) const;
  Bytes answer(Replicas which) const;
  Task<void> ask_node(NodeId node, Replicas which, Instant deadline, Survey& survey);

  Member& member_;
};

}  // namespace asterism
