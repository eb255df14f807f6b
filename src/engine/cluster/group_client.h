// Reaches a consensus group from any node: commands and questions go to its leader, wherever it is.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/liveness.h"
#include "engine/cluster/raft_types.h"
#include "engine/group/stored_machine.h"
#include "engine/ports/random.h"

namespace asterism {

/// Used by one core.
class GroupClient {
 public:
  /// A request without an answer is sent again after this time, unless its node is still known as the leader: then the
  /// link or the group is slow, and a second copy would slow them more.
  static constexpr Duration attempt_limit = 3s;

  /// What the leader's machine says to a question. It knows everything that was acknowledged before.
  using Answer = std::function<Task<Result<Bytes>>(ShardId group, Bytes question)>;

  /// Registers its RPC handlers. All must outlive it.
  GroupClient(Executor& executor, Random& random, Rpc& rpc, const ClusterState& cluster, const Liveness& liveness,
              raft::Host& host, const Defects& defects);

  // For any group.

  /// One request to one node. An error has it sent again, to the same node or another one.
  using Attempt = std::function<Task<Result<Bytes>>(NodeId node)>;
  /// Tries the leader as far as this node knows it, and after failures the replicas in turn, until an attempt succeeds.
  /// Errors: not_found (no such group); an attempt's too_large; timeout, with the last attempt's message.
  Task<Result<Bytes>> call_leader(ShardId group, Attempt attempt, Instant deadline);
  /// For an attempt: gives up the call to that node with `timeout` by the rule of attempt_limit.
  Task<Result<Bytes>> while_it_leads(ShardId group, NodeId node, Task<Result<Bytes>> call, Instant deadline);
  /// As the group's replica here knows, or else as the metadata does. 0: none is known.
  NodeId known_leader(ShardId group) const;

  // For groups whose machines are a group::StoredMachine.

  /// For the groups whose scopes begin with `kind` and a slash.
  void answer(const std::string& kind, Answer answer) { answers_[kind] = std::move(answer); }

  /// Has a command take effect once, and returns its outcome. Errors: the command's own; timeout: it may or may not
  /// take effect, also where an attempt got no answer and the group has forgotten the outcomes of that time.
  Task<Result<Bytes>> propose(ShardId group, Bytes command, Instant deadline);
  /// The same for a client that may ask again elsewhere with the same id, within StoredMachine::outcomes_kept entries.
  Task<Result<Bytes>> propose(ShardId group, group::CommandId id, Bytes command, Instant deadline);
  /// Errors: those of the answer; timeout.
  Task<Result<Bytes>> ask(ShardId group, Bytes question, Instant deadline);

 private:
  struct Command {
    ShardId group;
    Bytes payload;
    group::LogIndex since{};    // every attempt's entry lies behind this one
    bool may_be_taken = false;  // an attempt got no answer
    bool refused = false;       // once, because `since` was old
  };

  NodeId choose_node(const GroupInfo& group, size_t attempt) const;
  Task<Result<Bytes>> call(ShardId group, NodeId node, RpcMethod method, Bytes request, Instant deadline);
  Task<Result<Bytes>> send_command(NodeId leader, Command& command, Instant deadline);
  Task<Result<Bytes>> serve_propose(RpcRequest request);
  Task<Result<Bytes>> serve_ask(RpcRequest request);

  Executor& executor_;
  Random& random_;
  Rpc& rpc_;
  const ClusterState& cluster_;
  const Liveness& liveness_;
  raft::Host& host_;
  const Defects& defects_;
  std::map<std::string, Answer> answers_;
  std::map<ShardId, group::LogIndex> committed_;  // as the leaders have said
};

}  // namespace asterism
