// Reaches a consensus group from any node: commands and questions go to its leader, wherever it is.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cluster/cluster_state.h"
#include "cluster/rpc.h"
#include "ports/random.h"
#include "raft/stored_machine.h"

namespace asterism {

/// For groups whose machines are a raft::StoredMachine. Used by one core.
class GroupClient {
 public:
  /// What the leader's machine says to a question. It knows everything that was acknowledged before.
  using Answer = std::function<Task<Result<Bytes>>(ShardId group, Bytes question)>;

  /// Registers its RPC handlers. All must outlive it.
  GroupClient(NodeId self, Executor& executor, Random& random, Rpc& rpc, const ClusterState& cluster, raft::Host& host,
              const StateStore& store);

  /// For the groups whose scopes begin with `kind` and a slash.
  void answer(const std::string& kind, Answer answer) { answers_[kind] = std::move(answer); }

  /// Has a command take effect once, and returns its outcome. Errors: the command's own; timeout: it may or may not
  /// take effect, also where an attempt got no answer and the group has forgotten the outcomes of that time.
  Task<Result<Bytes>> propose(ShardId group, Bytes command, Instant deadline);
  /// The same for a client that may ask again elsewhere with the same id, within StoredMachine::outcomes_kept entries.
  Task<Result<Bytes>> propose(ShardId group, raft::CommandId id, Bytes command, Instant deadline);
  /// Errors: those of the answer; timeout.
  Task<Result<Bytes>> ask(ShardId group, Bytes question, Instant deadline);
  /// Of any group: as its replica here knows, or else as the metadata does. 0: none is known.
  NodeId known_leader(ShardId group) const;

 private:
  /// One try at one node. An error has it tried again; an outcome, which may be an error, ends the call.
  using Attempt = std::function<Task<Result<Result<Bytes>>>(NodeId leader)>;
  struct Command {
    ShardId group;
    Bytes payload;
    raft::LogIndex since{};     // every attempt's entry lies behind this one
    bool may_be_taken = false;  // an attempt got no answer
    bool refused = false;       // once, because `since` was old
  };

  Task<Result<Bytes>> call_leader(ShardId group, Attempt send, Instant deadline);
  Task<Result<Bytes>> call_while_it_leads(ShardId group, NodeId node, RpcMethod method, Bytes request,
                                          Instant deadline);
  bool must_wait(ShardId group) const { return store_.behind() || host_.is_full(group); }
  Task<Result<Result<Bytes>>> send_question(ShardId group, NodeId leader, BytesView request, Instant deadline);
  Task<Result<Result<Bytes>>> send_command(NodeId leader, Command& command, Instant deadline);
  Task<Result<Bytes>> serve_propose_since(RpcRequest request);
  NodeId find_leader(ShardId group, size_t attempt) const;
  Task<Result<Bytes>> serve_propose(RpcRequest request);
  Task<Result<Bytes>> serve_ask(RpcRequest request);

  const NodeId self_;
  Executor& executor_;
  Random& random_;
  Rpc& rpc_;
  const ClusterState& cluster_;
  raft::Host& host_;
  const StateStore& store_;
  std::map<std::string, Answer> answers_;
  std::map<ShardId, raft::LogIndex> committed_;  // as the leaders have said
};

}  // namespace asterism
